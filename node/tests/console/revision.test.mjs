// Seating plans and capacities change during the sale.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { test } from "node:test";

import { until } from "../support/program.mjs";
import { go, inspect, picture, press, rig, tab } from "./browser.mjs";

const call = (...request) => rig.node.call(...request);
const total = async (id) => (await call("GET", `/v1/events/${id}`)).seats.total;
const available = (page, count) =>
  page.locator(".figures > div", { hasText: new RegExp(`^Available${count}$`) }).waitFor();

async function sketch(...sections) {
  const text = sections.map((section) => `[[section]]\n${section.replaceAll("; ", "\n")}\n`).join("");
  return (await call("POST", "/v1/plans/convert?name=Studio", text)).plan;
}

async function onSale(name, plan) {
  const about = { name, organiser: name, starts_at: "2099-02-01T19:30:00Z", test_mode: true, plan };
  const { event_id: id } = await call("POST", "/v1/events", about);
  await call(
    "PUT",
    `/v1/events/${id}/prices`,
    "currency = 'EUR'\ntype.id = 'adult'\nprices = { Stalls = 20, Floor = 9 }",
  );
  await call("POST", `/v1/events/${id}/open`);
  return id;
}

test("a row is added in the editor, and nothing else changes", async (t) => {
  const [id, page] = [await rig.node.theatre("Tosca"), await tab(t)];
  await rig.node.sell(id, 2);
  const rows = async () =>
    (await call("GET", `/v1/events/${id}/layout`)).sections.map(({ rows = [] }) =>
      rows.map(({ label, seats }) => [label, ...seats.map((seat) => ({ ...seat, x: 0, y: 0 }))]),
    );
  const before = await rows();
  await go(page, `#/events/${id}`);
  await page.getByRole("link", { name: "Edit seating plan" }).click();
  await press(page.locator(".hall-list").last(), /^Stalls/);
  await press(page, "Add a row at the back");
  await inspect(page, "revision-editor");
  await press(page, "Review changes");
  await press(page, "Apply changes");
  await page.getByRole("link", { name: "Edit seating plan" }).waitFor();
  const after = await rows();
  assert.equal(after[0].pop().length, before[0].at(-1).length);
  assert.deepEqual(after, before);
});

test("a saved hall reaches its series and the open seat maps", async (t) => {
  const { node } = rig;
  const id = await onSale(
    "Recital",
    await sketch("name = 'Stalls'; rows = 6; seats = 10", "name = 'Floor'; rows = 2; seats = 6"),
  );
  await call("POST", `/v1/events/${id}/series`, { every: "day", count: 2 });
  await node.sell(id, 2);
  const [page, overview, shop] = [await tab(t), await tab(t), await tab(t, { key: null, origins: [node.shop] })];
  await go(overview, `#/events/${id}`);
  await shop.goto(`${node.shop}/en/e/${id}/tickets?view=map`);
  await shop.waitForSelector("#map:not([aria-busy])");

  const plan = await sketch("name = 'Stalls'; rows = 4; seats = 12", "name = 'Gallery'; rows = 1; seats = 9");
  await call("PUT", `/v1/halls/${randomUUID()}`, { name: "Studio", organiser: "Recital", plan });
  await go(page, "#/halls");
  await press(page, "Apply to events");
  await page.getByRole("checkbox", { name: /^Recital/, checked: true }).waitFor();
  await inspect(page, "revision-events");
  await press(page, "Review changes");
  await page.getByRole("group", { name: "Prices for the new band Gallery" }).getByRole("textbox").fill("12.50");
  await inspect(page, "revision-review");
  await Promise.all([
    shop.waitForEvent("load"),
    overview.evaluate(() => new Promise((done) => addEventListener("opened", () => done()))),
    press(page, "Apply to 2 events"),
  ]);
  await page.getByText("2 events were changed").waitFor();
  await available(overview, 55);
  await picture(overview, "revision-overview");
  await shop.getByText("12.50").filter({ visible: true }).first().waitFor();
  await shop.locator("#map:not([aria-busy])").waitFor();
  await picture(shop, "revision-shop");
  assert.doesNotMatch(await shop.locator(".map-legend").innerText(), /Floor/);
  // The keyboard skips the retired section.
  for (const key of ["ArrowRight", "PageDown"]) await shop.press("#map", key);
  await shop
    .locator("#map-status")
    .getByText(/Gallery/)
    .waitFor();

  // A date that is added now has other indices, and still gets the same house seat.
  const { performances } = await call("POST", `/v1/events/${id}/series`, { every: "day", count: 3 });
  for (const key of ["ArrowRight", "ArrowDown", "Enter"]) await overview.getByRole("application").press(key);
  await press(overview, /^Block 1/);
  await overview.fill("[name=purpose]", "Press");
  await Promise.all([overview.waitForResponse("**/series/edits"), overview.press("[name=purpose]", "Enter")]);
  await call("POST", `/v1/events/${performances.at(-1).event_id}/unblock`, { names: ["Stalls/2/1"] });

  // A cancelled section is not sold out.
  const { products } = await call("GET", `/v1/events/${id}/products`);
  const { sections } = products.find(({ name }) => name === "Gallery");
  await call("POST", `/v1/events/${id}/sections/status`, { sections, status: "cancelled" });
  await until("the shop says so", async () => {
    await shop.goto(`${node.shop}/en/e/${id}/tickets?view=best`);
    return /Gallery\s+Not on sale/.test(await shop.locator("main").innerText());
  });
});

test("a capacity rises and falls, but not below its orders", async (t) => {
  const [id, page] = [await onSale("Gig", await sketch("name = 'Floor'; places = 10")), await tab(t)];
  const { hold_id } = await call("POST", `/v1/events/${id}/counter/holds`, { lines: [{ quantity: 3, section: 0 }] });
  const { order_id } = await call("POST", `/v1/events/${id}/counter/orders`, { hold_id, payment_reference: "cash" });
  for (const capacity of [50, 4, 2]) {
    await go(page, `#/events/${id}?capacity=${capacity}`);
    await press(page, "Change capacity");
    await page.getByLabel("Floor").fill(String(capacity));
    await press(page, "Review changes");
    if (capacity < 3) break;
    await press(page, "Apply changes");
    await available(page, capacity - 3);
  }
  await page.getByRole("link", { name: `Order ${order_id}` }).waitFor();
  await inspect(page, "revision-refused");
  assert.equal(await total(id), 4);
});

test("a date in another hall is neither revised nor copied with the others", async (t) => {
  const plan = await sketch("name = 'Stalls'; rows = 2; seats = 5");
  const [id, page] = [await onSale("Lieder", { ...plan, name: "Salon" }), await tab(t)];
  const { performances } = await call("POST", `/v1/events/${id}/series`, { every: "day", count: 4 });
  const [inAnnex, away] = performances.slice(2).map(({ event_id }) => event_id);
  await call("PATCH", `/v1/events/${id}/series/details`, { venue: "Opera" });
  const annex = { ...(await sketch("name = 'Stalls'; rows = 9; seats = 9")), name: "Annex" };
  await call("POST", `/v1/events/${inAnnex}/plan/moves`, { plan: annex, venue: "Opera", plan_version: 0 });
  await call("POST", `/v1/events/${away}/plan/moves`, { plan: annex, venue: "Park", plan_version: 0 });

  await go(page, `#/events/${id}`);
  await page.getByRole("link", { name: "Edit seating plan" }).click();
  await press(page.locator(".hall-list").last(), /^Stalls/);
  await press(page, "Add a row at the back");
  await page.getByLabel("Also change the other upcoming dates").check();
  await press(page, "Review changes");
  await press(page, "Apply to 2 events");
  await page.getByText("2 events were changed").waitFor();
  assert.deepEqual([await total(id), await total(inAnnex)], [15, 81]);

  await go(page, `#/series/${id}`);
  await press(page, "Add dates");
  assert.notEqual(await page.locator("[name=original]").inputValue(), String(away));
  await inspect(page, "revision-add-dates");
});
