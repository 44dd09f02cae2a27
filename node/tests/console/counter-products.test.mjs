// Selling and exchanging time slots, passes, tables, add-ons, group tickets and trips at the counter.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { go, inspect, press, rig, tab } from "./browser.mjs";

const day = (ahead) => new Date(Date.now() + ahead * 86_400_000).toISOString().slice(0, 10);
const example = (name) =>
  ["plans", "prices", "policies"].map((kind) =>
    readFileSync(new URL(`../../../config/${kind}/${name}.toml`, import.meta.url), "utf8"),
  );

async function onSale(name, [sketch, prices, policy], dates = { starts_at: `${day(9)}T06:24:00Z` }) {
  const { plan } = await rig.node.call("POST", "/v1/plans/convert", sketch);
  const about = { name, organiser: name, ...dates, time_zone: "UTC", test_mode: true, plan };
  const { event_id } = await rig.node.call("POST", "/v1/events", about);
  await rig.node.call("PUT", `/v1/events/${event_id}/prices`, prices);
  await rig.node.call("PUT", `/v1/events/${event_id}/policy`, policy);
  await rig.node.call("POST", `/v1/events/${event_id}/open`);
  return event_id;
}

const admits = async (id, { code }) =>
  (await rig.node.call("POST", `/v1/events/${id}/gate/redeem`, { code, gate: "main" })).passes;

/** Sells the cart once it has this total, and returns the response. */
async function pay(page, total) {
  const confirm = page.locator(".counter button.primary.large", { hasText: total });
  const [response] = await Promise.all([page.waitForResponse("**/counter/orders"), confirm.click()]);
  return response.json();
}

async function openExchange(page, id, { order_id }) {
  await go(page, `#/events/${id}/orders/${order_id}`);
  await press(page, "Exchange");
  return page.getByRole("dialog");
}

/** Confirms an exchange, and returns the new order. */
async function confirmExchange(page, label) {
  const [response] = await Promise.all([page.waitForResponse("**/exchange"), press(page.getByRole("dialog"), label)]);
  const { event_id, order_id } = await response.json();
  await page.getByRole("link", { name: "Open the new order" }).click();
  return rig.node.call("GET", `/v1/events/${event_id}/orders/${order_id}/tickets`);
}

test("a walk-up sale starts at the current slot without the plan, and moves to another slot", async (t) => {
  const sketch = `[[section]]\nname = "Entry"\nplaces = 60\ndays = [${[-2, 1, 2].map(day)}]\ntimes = ["12:00", "15:00"]`;
  const prices = 'currency = "EUR"\ntype = { id = "adult" }\nprices = { Entry = 12 }';
  const id = await onSale("Museum", [sketch, prices, 'time_zone = "UTC"\nslots = { lasts = "30 min" }'], {
    starts_at: `${day(-2)}T12:00:00Z`,
    ends_at: `${day(2)}T16:00:00Z`,
  });
  const [page, requests] = [await tab(t), []];
  page.on("request", (request) => requests.push(request.url()));
  await go(page, `#/events/${id}/sell`);
  await press(page, "2 tickets");
  await page
    .locator(".sell-lines")
    .getByText(`${day(1)} 12:00`)
    .nth(1)
    .waitFor();
  await press(page, /^15:00/);
  await page
    .locator(".sell-lines")
    .getByText(`${day(1)} 15:00`)
    .nth(1)
    .waitFor();
  await inspect(page, "counter-slots");
  const dialog = await openExchange(page, id, await pay(page, "€24.00"));
  await press(dialog, /^12:00/);
  await inspect(page, "counter-slots-exchange");
  const { tickets } = await confirmExchange(page, "Exchange 2 tickets");
  assert.ok(tickets.every(({ place }) => place.includes(`${day(1)} 12:00`)));
  assert.deepEqual(
    requests.filter((url) => /layout|seats(%3A|:|$)/.test(url)),
    [],
  );
});

test("a day ticket becomes a pass, keeps its parking, and gets camping later", async (t) => {
  const names = ["Saturday", "Sunday", "Weekend", "Parking", "Camping"];
  const id = await onSale("Festival", [
    names.map((name) => `[[section]]\nname = "${name}"\nplaces = 50\n`).join(""),
    'currency = "EUR"\ntype = { id = "adult" }\nprices = { Saturday = 50, Sunday = 50, Weekend = 80, Parking = 5, Camping = 20 }',
    `pass = { section = "Weekend", includes = ["Saturday", "Sunday"] }
    addition = [{ section = "Parking" }, { section = "Camping", with = "Weekend" }]
    entry = [{ sections = ["Saturday", "Sunday", "Weekend"], times = 1, doors = "main" }, { sections = ["Parking", "Camping"], doors = "main" }]`,
  ]);
  const page = await tab(t);
  await go(page, `#/events/${id}/sell`);
  for (const name of [/^\+ Saturday/, /^\+ Parking/]) await press(page, name);
  await inspect(page, "counter-products");
  await press(await openExchange(page, id, await pay(page, "€55.00")), /^\+ Weekend/);
  await inspect(page, "counter-upgrade");
  const upgraded = await confirmExchange(page, /^Exchange 2 tickets.*€30\.00/);
  await page.getByRole("link", { name: "Sell add-ons" }).click();
  await press(page, /^\+ Camping/);
  await page.locator(".sell-lines .item").waitFor();
  await inspect(page, "counter-later");
  await press(page, /^\+ Camping/);
  await page.getByText("An add-on would have no ticket").waitFor();
  assert.equal(await page.locator(".sell-products button").count(), 1);
  const later = await pay(page, "€20.00");
  for (const ticket of [...upgraded.tickets, ...later.tickets]) assert.ok(await admits(id, ticket));
  await go(page, `#/events/${id}/orders/${upgraded.order_id}`);
  await page.getByRole("link", { name: "Order 3" }).waitFor();
  await inspect(page, "counter-linked");
});

test("tables and buying groups are sold whole", async (t) => {
  const policy = 'tables = "Terrace"\ngroups = { types = "crew", buyers = 3, within = "48 h" }';
  const [page, id] = [await tab(t), await onSale("Gala", example("festival").with(2, policy))];
  await go(page, `#/events/${id}/sell`);
  await press(page, "6 best seats");
  await press(page.locator(".sell-lines"), /^Remove/);
  await page.getByText("Choose a quantity").waitFor();
  await page.locator("canvas").focus();
  await page.keyboard.press("ArrowRight");
  // The map learns of the release from the live stream, later than the cart does.
  await page.locator(".map .under", { hasText: "Available" }).waitFor();
  await page.keyboard.press("Enter");
  await page.locator(".sell-lines .item").nth(5).waitFor();
  await page.keyboard.press("Escape");

  const [where, type] = await page.locator(".sell-choice select").all();
  await where.selectOption({ label: "Weekend" });
  await type.selectOption("crew");
  await press(page, "2 best seats");
  await pay(page, "€304.00");
  await page.getByText("at least 3 people together").waitFor();
  await inspect(page, "counter-group");
  await press(page, "+ Weekend");
  assert.ok(await admits(id, (await pay(page, "€456.00")).tickets[0]));
});

test("a through ticket costs the through fare, and moves to a later departure and another stop", async (t) => {
  const [id, later] = [
    await onSale("Train", example("railway")),
    await onSale("Train", example("railway"), `${day(10)}T06:24:00Z`),
  ];
  const page = await tab(t);
  await go(page, `#/events/${id}/sell`);
  await press(page, /^\+ Coach 3/);
  await page.locator(".sell-lines").getByText("Coach 3 (Hamburg – Basel)").waitFor();
  await page.locator(".sell-trip select").last().selectOption("Frankfurt");
  await inspect(page, "counter-trip");
  const dialog = await openExchange(page, id, await pay(page, "€72.00"));
  await dialog.getByLabel("Departure").selectOption(String(later));
  await inspect(page, "counter-departure");
  const moved = await confirmExchange(page, "Exchange 1 ticket");
  assert.match(moved.tickets[0].place, /^Coach 3 \(Hamburg – Frankfurt\)/);
  await (await openExchange(page, later, moved)).locator(".sell-trip select").last().selectOption("Basel");
  const longer = await confirmExchange(page, /^Exchange 1 ticket.*€36\.00/);
  assert.ok(await admits(later, longer.tickets[0]));
});
