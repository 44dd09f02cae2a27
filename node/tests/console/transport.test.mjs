// A coach line goes from an empty server to a scanned ticket, and changes while it sells.

import assert from "node:assert/strict";
import { test } from "node:test";

import { go, inspect, picture, press, rig, tab } from "./browser.mjs";
import { pair, scan } from "./door.mjs";

const CLICKS_MAX = 40;

async function type(within, fields) {
  for (const [label, text] of Object.entries(fields)) {
    const control = within
      .getByLabel(new RegExp(`^${label}`))
      .filter({ visible: true })
      .last();
    await control.click();
    await control.fill(text);
  }
}

test("a coach line is set up in 40 clicks, admits a through ticket, and gets a larger coach", async (t) => {
  const { node } = rig;
  const page = await tab(t, { key: null, timezoneId: "UTC", origins: [node.shop] });
  let clicks = 0;
  await page.exposeFunction("countClick", () => clicks++);
  await page.addInitScript(() => addEventListener("pointerdown", () => window.countClick(), true));
  const times = [30, 90, 150].map((minutes) => new Date(Date.now() + minutes * 60000).toISOString().slice(0, 16));

  await page.goto(node.link);
  await page
    .getByRole("link", { name: /^New event/ })
    .first()
    .click();
  await page.getByRole("radio", { name: /^Ferry, coach or train/ }).click();
  await page.getByRole("radio", { name: /^Try it in test mode/ }).click();
  await type(page, { "Event name": "Coast Express", Organiser: "Coast Coaches" });
  await page.selectOption("[name=currency]", "GBP");
  await page.fill("[name=start]:visible", times[0]);
  await page.locator("label:has([name=every][value=day]):visible").click();
  await page.fill("[name=count]:visible", "2");
  await type(page, { "Stop 1$": "Leeds", Departs: times[0].slice(11) });
  await press(page, "Add stop");
  await type(page, {
    "Stop 2$": "York",
    Departs: times[1].slice(11),
    "Stop 3$": "Whitby",
    Arrives: times[2].slice(11),
  });
  await type(page, { "Leeds – York": "10", "York – Whitby": "15", "Leeds – Whitby": "18", "Child pays": "50" });
  await type(page, { "Vehicle 1": "Coach", Passengers: "18" });
  await page.getByLabel("Seat numbers").selectOption("4");
  // The draft brings back the stops, fares and vehicles.
  await page.reload();
  await page.getByLabel("Seat numbers").waitFor();
  await inspect(page, "transport-new");
  await press(page, /^Create/);
  await press(page, /^Start test sales/);
  await page.getByRole("heading", { name: "Tickets are on sale" }).waitFor();
  assert.ok(clicks <= CLICKS_MAX, `${clicks} clicks`);
  t.diagnostic(`${clicks} clicks`);
  const id = Number(/series\/(\d+)/.exec(page.url())[1]);

  // Two adults and a child travel the whole line.
  await go(page, `#/events/${id}/prices`);
  await page.locator(".terms-bill", { hasText: "£45.00" }).waitFor();

  await go(page, `#/events/${id}/sell`);
  await press(page, /^\+ Coach/);
  const pay = page.locator(".counter .primary.large", { hasText: "£18.00" });
  const [response] = await Promise.all([page.waitForResponse("**/counter/orders"), pay.click()]);
  const [{ code }] = (await response.json()).tickets;

  async function change(button, fields, name) {
    await press(page, button);
    await type(page.getByRole("dialog"), fields);
    await page.getByLabel("Also change the other upcoming dates").check();
    await inspect(page, `transport-${name}`);
    await press(page, "Review changes");
    await press(page, "Apply to 2 events");
  }
  await go(page, `#/events/${id}/products`);
  await change("Change vehicles", { Passengers: "49" }, "vehicles");
  await page.getByText("1 / 49").waitFor();
  await change("Edit stops and fares", { "Leeds – Whitby": "19.50", "Stop 2$": "York Station" }, "fares");
  await page.getByRole("row", { name: /Leeds.*£10\.00.*£19\.50/ }).waitFor();
  await inspect(page, "transport-products");
  for (const { event_id } of (await node.call("GET", "/v1/events")).events) {
    assert.equal((await node.call("GET", `/v1/events/${event_id}`)).seats.total, 2 * 49);
  }
  await go(page, `#/events/${id}`);
  await picture(page, "transport-overview");

  const shop = await tab(t, { key: null, origins: [node.shop] });
  await shop.goto(`${node.shop}/en/e/${id}/tickets`);
  await picture(shop, "transport-shop");
  assert.match(await shop.locator("main").innerText(), /Adult\s+£19\.50\s+Child\s+£9\.75/);
  const phone = await tab(t, { key: null });
  await pair(phone, id, "Main", node);
  assert.match(await scan(phone, code), /✓ Enter.*Leeds – Whitby/s);
});
