// A theatre from a sketch on the labelled map, and its house seats from the manager to the clerk.

import assert from "node:assert/strict";
import test from "node:test";

import { until } from "../support/program.mjs";
import { go, inspect, press, rig, tab } from "./browser.mjs";

const SKETCH = `[[section]]
name = "Balcony"
rows = 4
seats = 20
[[section]]
name = "Stalls"
rows = 10
seats = 24
first_row = "A"
aisle_after = 12
bands = [{ category = "Premium", seats = "A-D" }]
wheelchair = "A/1"
companion = "A/2"`;

/** Puts two performances on sale, and returns their IDs. */
async function run(name) {
  const { node } = rig;
  const { plan } = await node.call("POST", "/v1/plans/convert", SKETCH);
  const { event_id: id } = await node.call("POST", "/v1/events", {
    name,
    plan,
    organiser: "Opera",
    starts_at: new Date(Date.now() + 3e9),
  });
  await node.call(
    "PUT",
    `/v1/events/${id}/prices`,
    'currency = "EUR"\ntype = { id = "adult" }\nprices = { Premium = 45, Stalls = 30, Balcony = 20 }',
  );
  const { performances } = await node.call("POST", `/v1/events/${id}/series`, { every: "day", count: 2 });
  await node.call("PATCH", `/v1/events/${id}/series`, { state: "open" });
  return [id, performances.at(-1).event_id];
}

const counts = async (id) => (await rig.node.call("GET", `/v1/events/${id}`)).seats;
const blocked = (ids, expected) =>
  until(
    `${expected} are blocked`,
    async () => String((await Promise.all(ids.map(counts))).map((it) => it.blocked)) === String(expected),
  );

/** Walks to the first seat of the stalls. */
async function enterStalls(page) {
  await page.locator("canvas").press("ArrowRight");
  await page.getByText("Balcony, Row 1, Seat 1").waitFor();
  await page.locator("canvas").press("PageDown");
}

test("an organiser keeps seats in a whole series, and releases them for one night", async (t) => {
  const [page, ids] = [await tab(t, { key: await rig.node.organiser("Opera") }), await run("Twelfth Night")];
  await page.addInitScript(() => {
    const { fillText } = CanvasRenderingContext2D.prototype;
    window.written = new Set();
    CanvasRenderingContext2D.prototype.fillText = function (...given) {
      window.written.add(given[0]);
      fillText.apply(this, given);
    };
  });
  await go(page, `#/events/${ids[0]}`);
  await enterStalls(page);
  await page.getByText("Stalls, Row A, Seat 1 · Premium · Wheelchair place · Available").waitFor();
  for (const key of ["ArrowDown", "Enter", "ArrowRight", "ArrowRight", "ArrowRight", "Shift+Enter"]) {
    await page.locator("canvas").press(key);
  }
  await press(page, "Block 4 seats");
  await page.getByLabel("Reason").fill("<Press>");
  await inspect(page, "house-seats-block");
  await press(page.getByRole("dialog"), "Block 4 seats");
  await blocked(ids, [4, 4]);
  await page.getByText("Row B, Seat 4 · Premium · Blocked: <Press>").waitFor();
  await inspect(page, "house-seats-overview");
  await press(page, "Show on the map: <Press>");
  await until("the map is labelled", () =>
    page.evaluate(() => ["Stage", "Stalls", "Balcony", "B", "7", "<Press>"].every((text) => window.written.has(text))),
  );

  await press(page, "Release <Press>");
  await press(page.getByRole("dialog"), "Release 4 seats");
  await blocked(ids, [0, 4]);

  const { tickets } = await rig.node.sell(ids[1], 1);
  assert.match(tickets[0].place, /^Stalls\/A\/1[23]$/, "the best seat is front and centre");
  await press(page, "Block seats by name");
  await page
    .getByRole("dialog")
    .getByLabel(/^Seats/)
    .fill("stalls, Row a, Seats 12, 13");
  await page.getByLabel("Reason").fill("Director");
  await press(page.getByRole("dialog"), "Block seats by name");
  await page
    .getByRole("dialog", { name: "Some performances were not changed" })
    .getByText(/Row A, Seat 1[23]/)
    .waitFor();
  await blocked(ids, [2, 4]);
  await inspect(page, "house-seats-partly");
});

test("a clerk sells house seats, and those that leave the cart stay blocked", async (t) => {
  const [id] = await run("Hamlet");
  await rig.node.call("POST", `/v1/events/${id}/block`, { names: ["Stalls/A/1-4"], purpose: "Access line" });
  const { partner_id } = await rig.node.call("POST", "/v1/partners", { name: "Box office" });
  const { key } = await rig.node.call("POST", "/v1/keys", {
    role: "box-office",
    organiser: "Opera",
    partner_id,
    all_orders: true,
  });
  const [page, before] = [await tab(t, { key }), await counts(id)];
  await go(page, `#/events/${id}/sell`);
  await page.getByText("Premium · €45.00").waitFor();
  await enterStalls(page);
  await page.getByText("Blocked: Access line").waitFor();
  await press(page, "Show on the map: Access line");
  await inspect(page, "house-seats-zoomed");
  await page.locator("canvas").press("Enter");
  await page.getByText("House seat: Access line").waitFor();
  await press(page, "Add a seat to the cart: Access line");
  await page.getByRole("button", { name: /^Sell 2 tickets/ }).waitFor();
  await inspect(page, "house-seats-sell");
  await press(page, /^Remove .*Seat 1$/);
  await press(page, /^Sell 1 ticket/);
  await until("the seat is sold", async () => (await counts(id)).sold);
  assert.deepEqual(await counts(id), { ...before, sold: 1, blocked: 3 });

  const chinese = await tab(t, { key, locale: "zh-CN" });
  await go(chinese, `#/events/${id}/sell`);
  await press(chinese, "将一个座位加入购物车：Access line");
  await chinese.getByText("预留座位：Access line").waitFor();
  await inspect(chinese, "house-seats-sell-zh");
});
