// A museum goes from an empty server to a scanned ticket, and its calendar changes while it sells.

import assert from "node:assert/strict";
import { test } from "node:test";

import { go, inspect, picture, press, rig, tab } from "./browser.mjs";
import { pair, scan } from "./door.mjs";

const CLICKS_MAX = 40;
/** A zone in which the museum is open now. */
const timeZone = ["Asia/Tokyo", "Europe/Moscow", "America/Sao_Paulo", "Pacific/Honolulu"][
  Math.floor(new Date().getUTCHours() / 6)
];
const today = Date.parse(new Date().toLocaleDateString("sv-SE", { timeZone }));
const day = (ahead) => new Date(today + ahead * 86_400_000).toISOString().slice(0, 10);
const format = (ahead, options) => new Date(day(ahead)).toLocaleDateString("en", { ...options, timeZone: "UTC" });
const weekday = (ahead) => format(ahead, { weekday: "short" });

async function type(within, fields) {
  for (const [label, text] of Object.entries(fields)) {
    await within
      .getByLabel(new RegExp(`^${label}`))
      .filter({ visible: true })
      .first()
      .fill(text);
  }
}

test("a year of slots is set up in 40 clicks, admits a walk-up visitor, and changes while it sells", async (t) => {
  const { node } = rig;
  const page = await tab(t, { key: null, timezoneId: timeZone, locale: "en-US", origins: [node.shop] });
  let clicks = 0;
  await page.exposeFunction("countClick", () => clicks++);
  await page.addInitScript(() => addEventListener("pointerdown", () => window.countClick(), true));

  await page.goto(node.link);
  await page
    .getByRole("link", { name: /^New event/ })
    .first()
    .click();
  await page.getByRole("radio", { name: /^Museum or scenic spot/ }).click();
  await page.getByRole("radio", { name: /^Try it in test mode/ }).click();
  await type(page, { "Event name": "City Museum", Organiser: "City Museum", Venue: "Old Mint" });
  await type(page, { "Last day": day(364), "First entry": "08:00", "Minutes between": "15", Adult: "16", Child: "0" });
  await page.getByRole("checkbox", { name: weekday(2) }).uncheck();
  await press(page, "Add closing days");
  await type(page, { "Closed on": day(4), Until: day(5) });
  await press(page, "Add prices for some weekdays");
  const rate = page.locator(".slot-row").last();
  for (const name of ["Sat", "Sun", weekday(1)]) await rate.getByRole("checkbox", { name }).click();
  await type(rate, { Adult: "21" });
  // The draft brings back unticked days and added rows.
  await page.reload();
  await page.getByRole("button", { name: "Create event" }).waitFor();
  await inspect(page, "museum-new");
  await press(page, "Create event");
  await press(page, /^Start test sales/);
  await page.getByRole("heading", { name: "Tickets are on sale" }).waitFor();
  assert.ok(clicks <= CLICKS_MAX, `${clicks} clicks`);
  t.diagnostic(`${clicks} clicks`);
  const id = Number(/events\/(\d+)/.exec(page.url())[1]);
  const slotsOn = async (ahead) => (await node.call("GET", `/v1/events/${id}/slots?day=${day(ahead)}`)).slots;
  const counts = (...days) => Promise.all(days.map(async (ahead) => (await slotsOn(ahead)).length));
  assert.deepEqual(await counts(1, 2, 3, 4, 5, 364, 365), [37, 0, 37, 0, 0, 37, 0]);

  await go(page, `#/events/${id}/sell`);
  await press(page, /^2( best| tickets|$)/);
  await page.getByRole("button", { name: /Sell 2 tickets/ }).waitFor();
  await inspect(page, "museum-counter");
  await press(page, /Sell 2 tickets/);
  const code = await page.locator(".ticket").first().getAttribute("data-code");
  const phone = await tab(t, { key: null });
  await pair(phone, id, "Main", node);
  assert.match(await scan(phone, code), /✓ Enter/);

  const shop = await tab(t, { key: null, origins: [node.shop] });
  await shop.goto(`${node.shop}/en/e/${id}`);
  await shop.getByText("until your time slot starts").first().waitFor();
  await picture(shop, "museum-shop-event");
  await shop.goto(`${node.shop}/en/e/${id}/places?day=${day(1)}`);
  await shop.locator(".times a").first().click();
  assert.match(await shop.locator(".product .price").first().innerText(), /21/);
  await picture(shop, "museum-shop");
  await shop.click("#continue");
  await shop.fill("[name=name]", "Ada");
  await shop.fill("[name=email]", "ada@example.org");
  await shop.click("#pay");
  await shop.click("button[value=pay]:not(#pay)");
  await shop.locator(".ticket .qr").waitFor();
  assert.match(await shop.textContent(".ticket-facts"), /Entry\d+:\d\d – \d+:\d\d/);
  await picture(shop, "museum-ticket");

  await go(page, `#/events/${id}/products`);
  if (day(1).endsWith("-01")) await press(page, "Next month");
  await page.getByTitle(format(1, { dateStyle: "full" })).click();
  await page.getByRole("heading", { name: format(1, { dateStyle: "full" }) }).waitFor();
  await inspect(page, "museum-products");
  const [dialog, calendar] = [page.getByRole("dialog"), page.locator(".slot-calendar")];
  async function change(name, fields = {}, within = calendar) {
    const before = await calendar.elementHandle();
    await press(within, name);
    await dialog.locator("form").waitFor();
    await type(dialog, fields);
    await picture(page, `museum-${name.toLowerCase().replaceAll(" ", "-")}`);
    await dialog.locator("button:not([type=button])").click();
    await before.waitForElementState("hidden");
  }
  await change("Add slots", { "Last entry": "19:00" });
  await change("Extend calendar");
  assert.deepEqual(await counts(1, 365, 366), [45, 37, 0]);
  await change("Change capacity", { Visitors: "80" });
  await press(calendar, /^08:15/);
  await change("Change capacity", { Visitors: "5" }, dialog);
  assert.deepEqual(
    (await slotsOn(1)).slice(0, 3).map((slot) => slot.available),
    [79, 5, 80],
  );
  await change("Weekday prices", { Adult: "12" });
  await shop.goto(`${node.shop}/en/e/${id}/places?day=${day(365)}`);
  await shop.locator(".times a").last().click();
  assert.match(await shop.locator(".product .price").first().innerText(), /12/);
  await change("Change hours", { "First day": day(3), "Last day": day(6), "Last entry": "09:00" });
  assert.deepEqual(await counts(3, 4, 6, 10), [5, 0, 5, 37]);
  await change("Stop selling");
  assert.ok((await slotsOn(1)).every((slot) => !slot.is_on_sale));
  await change("Cancel and refund");
  assert.ok((await slotsOn(1)).every((slot) => slot.status === "cancelled"));
  await go(page, `#/events/${id}/`);
  await inspect(page, "museum-overview");
});
