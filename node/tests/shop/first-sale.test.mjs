// The README's quick start: an empty directory, the console's sample event, and a ticket from the shop.

import assert from "node:assert/strict";

import { check, checkOut, Cluster, freeAddresses, inspect, pay, press, scan, until } from "./harness.mjs";

check(
  1,
  "a visitor buys two seats of the sample event in five clicks",
  async ({ t, language, tab }) => {
    const cluster = new Cluster();
    t.after(() => cluster.stop());
    // Only the node's own ports are set, so that the check can run beside another node.
    const [peer, partner, http] = await freeAddresses(3);
    const file = cluster.write(
      `[node]\npeer_address = "${peer}"\npartner_address = "${partner}"\nhttp_address = "${http}"`,
    );
    const node = await cluster.program(["serve", "--config", file], `http://${http}/readyz`).start();
    const printed = (pattern) => until(`the node prints ${pattern}`, () => pattern.exec(node.output)?.[1]);

    const office = await tab({ locale: "en-GB" });
    await office.goto(await printed(/onsale: open (\S+)\n/));
    await press(office, /Sample theatre/);
    await office.waitForURL(/\/sell/);
    const [, id] = /events\/(\d+)/.exec(office.url());
    await office.close();

    const page = await tab();
    await page.goto(await printed(/onsale: shop: (\S+)\n/));
    assert.match(page.url(), new RegExp(`/${language}/?$`));
    await press(page, /First night/);
    await page.click("#buy");
    await page.click("#continue");
    await checkOut(page);
    await inspect(page, "sandbox");
    await pay(page);

    await page.waitForSelector(".ticket .qr");
    const codes = await page.locator(".ticket .qr").all();
    assert.equal(codes.length, 2);
    const headers = { authorization: `Bearer ${await printed(/shown once\): (\S+)\n/)}` };
    for (const code of codes) {
      const body = JSON.stringify({ gate: "main", code: await scan(code) });
      const verdict = await (
        await fetch(`http://${http}/v1/events/${id}/gate/redeem`, { method: "POST", headers, body })
      ).json();
      assert.equal(verdict.passes, true, JSON.stringify(verdict));
    }
  },
  { cluster: null },
);
