// A festival goes from an empty server to a scanned ticket, and its products change while it sells.

import assert from "node:assert/strict";
import { test } from "node:test";

import { go, inspect, picture, press, rig, tab } from "./browser.mjs";
import { offline, pair, scan } from "./door.mjs";
import { control } from "./terms.mjs";

const CLICKS_MAX = 40;
const day = (ahead) => new Date(Date.now() + ahead * 86_400_000).toISOString().slice(0, 10);
const weekday = (ahead) => new Date(day(ahead)).toLocaleDateString("en", { weekday: "long", timeZone: "UTC" });

async function type(within, fields) {
  for (const [label, text] of Object.entries(fields)) {
    await within
      .getByLabel(new RegExp(`^${label}`))
      .filter({ visible: true })
      .first()
      .fill(text);
  }
}

test("a festival is set up in 40 clicks, admits its first buyer, and changes while it sells", async (t) => {
  const { node } = rig;
  const page = await tab(t, { key: null, timezoneId: "UTC", origins: [node.shop] });
  let clicks = 0;
  await page.exposeFunction("countClick", () => clicks++);
  await page.addInitScript(() => addEventListener("pointerdown", () => window.countClick(), true));
  const dialog = page.getByRole("dialog");
  const row = (name) => page.getByRole("row").filter({ has: page.getByText(name, { exact: true }) });
  async function save() {
    await press(dialog, "Save");
    await dialog.waitFor({ state: "detached" });
  }

  await page.goto(node.link);
  await page
    .getByRole("link", { name: /^New event/ })
    .first()
    .click();
  await page.getByRole("radio", { name: /^Festival or conference/ }).click();
  await page.getByRole("radio", { name: /^Try it in test mode/ }).click();
  await type(page, { "Event name": "Lakeside Festival", Organiser: "Lakeside", Venue: "The Meadow" });
  await type(page, {
    "First day": day(0),
    "Last day": day(2),
    "Doors open": "00:00",
    "Last entry": "00:00",
    Visitors: "500",
  });
  await type(page.getByRole("group", { name: "Day ticket" }), { Adult: "40", Child: "15" });
  await type(page.getByRole("group", { name: "Pass for all days" }), { Adult: "95" });
  await press(page, "Add a workshop or add-on");
  await type(dialog, { Name: "Camping", Capacity: "100", Adult: "20" });
  await dialog.getByLabel("3-day pass").check();
  await inspect(page, "festival-add-on");
  await save();
  // The draft brings back the add-on.
  await page.reload();
  await page.getByText("Camping", { exact: true }).waitFor();
  await inspect(page, "festival-new");
  await press(page, "Create event");
  await press(page, /^Start test sales/);
  await page.getByRole("heading", { name: "Tickets are on sale" }).waitFor();
  assert.ok(clicks <= CLICKS_MAX, `${clicks} clicks`);
  t.diagnostic(`${clicks} clicks`);
  const id = Number(/events\/(\d+)/.exec(page.url())[1]);

  const shop = await tab(t, { key: null, origins: [node.shop] });
  const choose = (name, count) => shop.getByRole("spinbutton", { name: `${name}, Adult` }).fill(count);
  await shop.goto(`${node.shop}/en/e/${id}/tickets`);
  await choose("Camping", "1");
  await choose(weekday(1), "1");
  await shop.click("#continue");
  await shop.getByRole("alert").waitFor();
  await choose("3-day pass", "1");
  await picture(shop, "festival-shop");
  await shop.click("#continue");
  await shop.fill("[name=name]", "Ada");
  await shop.fill("[name=email]", "ada@example.org");
  await shop.click("#pay");
  await shop.click("button[value=pay]:not(#pay)");
  await shop.locator(".ticket .qr").nth(2).waitFor();
  await picture(shop, "festival-tickets");

  const { rows } = await node.call("GET", `/v1/reports/tickets?event=${id}`);
  const numbers = Object.fromEntries(rows.map(([number, place]) => [place.split(":")[0], number]));
  const phone = await tab(t, { key: null });
  await pair(phone, id, "Main", node);
  assert.match(await scan(phone, numbers["3-day pass"]), /✓ Enter.*3-day pass · Adult/s);
  await picture(phone, "festival-door");
  assert.doesNotMatch(await scan(phone, numbers[weekday(1)]), /✓ Enter/);
  assert.match(await scan(phone, numbers.Camping), /go to Camping/i);
  await offline(phone);
  assert.match(await scan(phone, numbers.Camping), /go to Camping/i);

  await go(page, `#/events/${id}/products`);
  await press(page, `Edit ${weekday(1)}`);
  await type(dialog, { Capacity: "1" });
  await press(dialog, "Save");
  const refusal = page.getByRole("dialog", { name: "This change cannot be saved" });
  await refusal.waitFor();
  await inspect(page, "festival-refused");
  await press(refusal, "Close");
  await dialog.getByRole("alert").waitFor();
  await type(dialog, { Name: "Headline day", Capacity: "800", Adult: "55" });
  await save();
  assert.match(await row("Headline day").innerText(), /55\.00.*2 \/ 800/s);

  await press(page, "Add a workshop or add-on");
  await type(dialog, {
    Name: "Drumming",
    Capacity: "20",
    Adult: "0",
    "Doors open": `${day(1)}T14:00`,
    "Last entry": `${day(1)}T15:00`,
  });
  await save();
  await row("Drumming").waitFor();
  await press(page, "Add a day or area");
  await type(dialog, {
    Name: "Encore",
    Capacity: "300",
    Adult: "25",
    "Doors open": `${day(3)}T12:00`,
    "Last entry": `${day(3)}T22:00`,
  });
  await dialog.getByLabel("3-day pass").check();
  await inspect(page, "festival-day");
  await press(dialog, "Save");
  await press(page, "Save anyway");
  assert.match(await row("Encore").innerText(), /1 \/ 300/);
  await press(page, "Stop selling Camping");
  await dialog.locator("button:not([type=button])").click();
  await row("Camping").getByText("Not on sale").waitFor();
  await inspect(page, "festival-products");
});

test("New event survives changes of kind and reloads", async (t) => {
  const page = await tab(t);
  await go(page, "#/new");
  for (const name of [/^Museum/, /^Ferry/, /^Performances/]) {
    await page.getByRole("radio", { name }).click();
    await page.reload();
    await page.getByRole("radio", { name, checked: true }).waitFor();
  }
  assert.equal(await page.locator("[name=every]:checked").count(), 1);
});

test("entry rules for several nights admit a ticket on each of them", async (t) => {
  const [id, page] = [await rig.node.theatre("Two nights", { starts: `${day(9)}T18:00:00Z` }), await tab(t)];
  await go(page, `#/events/${id}/prices?tab=entry`);
  for (const night of [1, 2]) {
    await press(page, "Add an entry rule");
    const rule = page.getByRole("group", { name: `Entry rule ${night}` });
    await control(rule, "Doors open").fill(`${day(8 + night)}T17:00`);
    await control(rule, "Last entry").fill(`${day(9 + night)}T02:30`);
  }
  await inspect(page, "festival-entry-rules");
  await press(page.locator(".terms-save"), /^Save/);
  await page.getByText("No unsaved changes").waitFor();
  assert.equal((await rig.node.call("GET", `/v1/events/${id}/products`)).products[0].entry, "once_a_day");
  assert.equal((await rig.node.call("GET", `/v1/events/${id}/terms`)).policy.values.day_begins_at_hour, "3");
});
