// The README's quick start: an empty directory, the console's sample event, and a ticket from the shop.

import assert from "node:assert/strict";

import { addressSettings, Node, nodeAddresses, temporaryDirectory } from "../support/node.mjs";
import { check, checkOut, inspect, pay, press, scan } from "./harness.mjs";

check(
  1,
  "a visitor buys two seats of the sample event in five clicks",
  async ({ t, language, tab }) => {
    // Only the node's own ports are set, so that the check can run beside another node.
    const [addresses] = await nodeAddresses();
    const node = await new Node(temporaryDirectory(), addresses, `[node]\n${addressSettings(addresses)}`).start();
    t.after(() => node.stop());

    const office = await tab({ locale: "en-GB" });
    await office.goto(node.link);
    await press(office, /Sample theatre/);
    await office.waitForURL(/\/sell/);
    const [, id] = /events\/(\d+)/.exec(office.url());
    await office.close();

    const page = await tab();
    await page.goto(await node.printed(/onsale: shop: (\S+)\n/));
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
    for (const code of codes) {
      const verdict = await node.call("POST", `/v1/events/${id}/gate/redeem`, { gate: "main", code: await scan(code) });
      assert.equal(verdict.passes, true, JSON.stringify(verdict));
    }
  },
  { cluster: null },
);
