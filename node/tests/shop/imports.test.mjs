// What another system has sold, as its buyers find it in the shop.

import assert from "node:assert/strict";

import { check, hold, until } from "./harness.mjs";

const go = (page, selector) => Promise.all([page.waitForEvent("load"), page.locator(selector).first().click()]);

check(
  13,
  "imported orders and season tickets are found and returned, and imported vouchers pay",
  async ({ cluster, url, tab }) => {
    const [id, page, email] = [await cluster.event({ name: "Migrated" }), await tab(), "migrated@example.org"];
    const upload = (query, file) => cluster.call("POST", `/v1/events/${id}/imports?kind=${query}`, file);
    const scan = async (code) =>
      (await cluster.call("POST", `/v1/events/${id}/gate/redeem`, { gate: "north", code })).reason;
    await cluster.call("POST", `/v1/events/${id}/series`, { every: "day", count: 2 });
    await upload("guests&send_tickets=true", "Name,Email\nBo Lee,invited@example.org");
    await cluster.email("invited@example.org", /Migrated/);

    await page.goto(url("/orders"));
    await page.fill("input[name=email]", email);
    await go(page, "main form[method=post] .button.primary");
    await page.goto((await cluster.email(email, /sign_in/)).links[0]);
    await go(page, "main form[method=post] .button.primary");
    for (const [kind, code] of [
      ["orders", "OLD-1"],
      ["season-tickets", "OLD-2"],
    ]) {
      await upload(kind, `Barcode,Seat,Price,Email\n${code},Balcony A1,41.50,${email}`);
      await page.goto(url("/orders"));
      await go(page, ".order-entry");
      await go(page, "a[href$='/return']");
      if (await page.isVisible("#continue")) await go(page, "#continue");
      assert.match(await page.innerText("main"), /41\.50/);
      await go(page, "#confirm");
      await until("the barcode has ended", async () => (await scan(code)) === "canceled");
    }

    await upload("vouchers", "Code,Balance\nGV-4821,200");
    await hold(page, url(`/e/${id}/tickets`), 1);
    await page.click("details:has([name=code]) summary");
    await page.fill("[name=code]", "gv 4821");
    const before = await page.innerText("#pay");
    await page.press("[name=code]", "Enter");
    await page.locator("#pay", { hasNotText: before }).waitFor();
    await page.fill("[name=name]", "Ada Lovelace");
    await page.click("#pay");
    await page.waitForURL(/\/o\//);
  },
  { languages: ["en"] },
);
