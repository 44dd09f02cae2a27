// The forms for prices and rules, as an organiser uses them.

import assert from "node:assert/strict";
import { test } from "node:test";

import { read } from "../support/node.mjs";
import { until } from "../support/program.mjs";
import { go, inspect, press, rig, tab } from "./browser.mjs";
import { control, formTab, setTerms } from "./terms.mjs";

const [PRICES, POLICY] = ["prices", "policies"].map((kind) => read(`config/${kind}/theatre.toml`));

const day = (ahead) => new Date(Date.now() + ahead * 86400000).toISOString().slice(0, 10);
const api = (method, id, tail, body) => rig.node.call(method, `/v1/events/${id}${tail}`, body);
const terms = (id) => api("GET", id, "/terms");
const shows = (page, text) => page.locator(".terms-example:visible", { hasText: text }).waitFor();
const saved = (page) => page.getByText("No unsaved changes").waitFor();

/** Creates a run on consecutive days, and returns the IDs of its performances. */
async function run(count, files = {}) {
  const about = new URLSearchParams({
    name: "Twelfth Night",
    organiser: "Opera",
    time_zone: "Europe/London",
    starts_at: `${day(60)}T19:30`,
    test_mode: true,
  });
  const { event_id: id } = await rig.node.call("POST", `/v1/events?${about}`, read("config/plans/theatre.json"));
  for (const [part, text] of Object.entries(files)) await api("PUT", id, `/${part}`, text);
  return count > 1
    ? (await api("POST", id, "/series", { every: "day", count })).performances.map((one) => one.event_id)
    : [id];
}

async function editor(t, id, options) {
  const page = await tab(t, { key: await rig.node.organiser("Opera"), ...options });
  await go(page, `#/events/${id}/prices`);
  return page;
}

test("a series is priced in the forms, sells as the example says, and reports its promo code", async (t) => {
  const ids = await run(3);
  const page = await editor(t, ids[0]);
  await inspect(page, "terms-first");
  await setTerms(page, { dates: 3 });
  await shows(page, /pays£136\.00.*gets back£130\.00/);
  await press(page, "Add a tier");
  await shows(page, /£130\.00.*£65\.00/);
  await inspect(page, "terms-refunds");
  await page
    .getByLabel(/^Time before/)
    .nth(1)
    .fill("200");
  await shows(page, /later get more back/);
  await formTab(page, "Tax and fees").click();
  await control(page, "How it is charged").selectOption("Added to the prices");
  await shows(page, /Tax£27\.20.*pays£163\.20/);
  await inspect(page, "terms-fees");
  await press(page, "Discard");
  await page.getByRole("dialog").locator(".danger").click();
  await saved(page);

  for (const id of ids.slice(1)) {
    await api("POST", id, "/open");
    const { hold_id, price } = await api("POST", id, "/counter/holds", {
      lines: [{ quantity: 2, category: 0 }],
      codes: ["friends"],
    });
    assert.equal(price.total, 7500);
    await api("POST", id, "/counter/orders", { hold_id, payment_reference: "cash" });
  }
  await formTab(page, "Promo codes").click();
  await page.getByText("Try another order").click();
  for (const type of ["Child", "Concession"]) await control(page.locator(".terms-example"), type).fill("0");
  await shows(page, /pays£75\.00/);
  await page.getByRole("row", { name: "FRIENDS Promotion 2 – £16.00" }).waitFor();
  await inspect(page, "terms-codes");
  await press(page, "Generate codes");
  await press(page.getByRole("dialog"), "Generate codes");
  await page.getByText("Showing 25 of 51 codes.").waitFor();
  await press(page, "Withdraw codes");
  await press(page.getByRole("dialog"), "Withdraw codes");
  await page.getByText("Codes withdrawn: 50").waitFor();
});

test("a promo code is shared by a series, and shows its total use", async (t) => {
  const rule = "[[rule]]\nid = 'Radio'\nkind = 'amount'\noff = 5\ncodes = 'ONAIR'\n";
  const ids = await run(2, { prices: PRICES.split("[[rule]]")[0] + rule });
  for (const id of ids) {
    await api("POST", id, "/open");
    await api("POST", id, "/counter/holds", { lines: [{ quantity: 1, category: 0 }], codes: ["onair"] });
  }
  const page = await editor(t, ids[0]);
  const dialog = page.getByRole("dialog");
  await formTab(page, "Promo codes").click();
  await press(page, "Share between events");
  await dialog.getByLabel("Orders in total").fill("3");
  await dialog.getByLabel("Budget for this discount").fill("12,50");
  await inspect(page, "terms-share");
  await press(dialog, "Save sharing");
  const row = page.getByRole("row", { name: /Radio.*All dates of the series 2 2 of 3 €10\.00 of €12\.50/ });
  await row.waitFor();
  await inspect(page, "terms-shared");
  await press(row, "Change limits");
  await dialog.getByLabel("Limits count for").selectOption("Each event separately");
  await press(dialog, "Save sharing");
  await dialog.waitFor({ state: "detached" });
  assert.deepEqual((await api("GET", ids[1], "/codes/shared")).offers, []);
});

test("forms and files show each other's unsaved changes, and keep the rest", async (t) => {
  const [id] = await run(1, { prices: PRICES, policy: POLICY });
  const page = await editor(t, id);
  await control(page, "Stalls, Adult").fill("sixty");
  await formTab(page, "Entry").click();
  await press(page, "Save");
  await page.getByText("Enter an amount such as").waitFor();
  await inspect(page, "terms-error");
  await page.keyboard.type("64");
  await formTab(page, "Advanced").click();
  const edited = PRICES.replace("adult = 62", "adult = 64");
  assert.equal(await control(page, "Price list").inputValue(), edited);
  await control(page, "Price list").fill(edited.replace("tax = 7", "tax = "));
  await page.getByText("Line 11:").waitFor();
  await inspect(page, "terms-files");
  await control(page, "Price list").fill(edited.replace("tax = 7", "tax = 9 # New"));
  await formTab(page, "Tax and fees").click();
  assert.equal(await control(page, "Tax rate").inputValue(), "9");
  await control(page, "Tax rate").fill("10");
  await press(page, "Save");
  await saved(page);
  const { prices, policy } = await terms(id);
  assert.deepEqual([prices.text, policy.text], [edited.replace("tax = 7", "tax = 10 # New"), POLICY]);
});

test("a colleague's edit and a date's own price are replaced only on request", async (t) => {
  const list = read("node/interfaces/http/console/sample/prices.toml");
  const ids = await run(3, { prices: list });
  const page = await editor(t, ids[0]);
  const stalls = () =>
    Promise.all(ids.map(async (id) => Object.values((await terms(id)).prices.values.prices.Stalls).join()));
  await api("PUT", ids[0], "/prices", list.replace("child = 31", "child = 33"));
  await api("PUT", ids[2], "/prices", list.replace("adult = 62", "adult = 45"));
  await control(page, "Stalls, Adult").fill("64");
  await press(page, "Save for all 3 dates");
  await page.getByRole("row", { name: "Prices › Stalls › Adult 45 64" }).waitFor();
  await inspect(page, "terms-conflict");
  await press(page, "Keep the saved values");
  await saved(page);
  assert.deepEqual(await stalls(), ["64,33,0", "64,31,0", "45,31,0"]);

  await api("PUT", ids[0], "/prices", list);
  await control(page, "Stalls, Adult").fill("66");
  await press(page, "This date only");
  await press(page, "Replace them with mine");
  await saved(page);
  assert.deepEqual(await stalls(), ["66,31,0", "64,31,0", "45,31,0"]);

  await press(page, "Choose dates…");
  await inspect(page, "terms-dates");
  await press(page.getByRole("dialog"), "Save");
  await until("all dates have the same prices", async () => (await stalls()).every((prices) => prices === "66,31,0"));
});

test("door times, the sales window and the waiting room reach each date", async (t) => {
  const ids = await run(2, { prices: read("node/interfaces/http/console/sample/prices.toml") });
  const page = await editor(t, ids[0]);
  await formTab(page, "Entry").click();
  await press(page, "Add an entry rule");
  await shows(page, /Too early.*scanning outAlready used/);
  await page.getByText("Allow re-entry after scanning out").click();
  await shows(page, /Already inside.*scanning outAdmitted/);
  await inspect(page, "terms-entry");
  await formTab(page, "Sales window").click();
  await control(page, "Sales open").fill(`${day(10)}T10:00`);
  await press(page, "Close 1 hour before");
  await shows(page, /10:00Tickets are on sale.*18:30Sales end/);
  await press(page, "Save for all 2 dates");
  await saved(page);
  await inspect(page, "terms-window");
  const { policy, window } = await terms(ids[1]);
  assert.deepEqual(policy.values.entry, [{ from: `${day(61)}T18:30`, in_and_out: true }]);
  assert.deepEqual(window, { sale_opens_at: `${day(10)}T10:00`, sale_closes_at: `${day(61)}T18:30` });

  await formTab(page, "Waiting room").click();
  await page.getByLabel("Maximum visitors per minute").fill("50");
  await shows(page, /About 4 min/);
  await inspect(page, "terms-room");
  await press(page, "Save for all 2 dates");
  await press(page, "Enable the waiting room");
  await page.getByText("The waiting room is enabled").waitFor();
  const queue = await api("GET", ids[1], "/queue");
  assert.deepEqual(
    [queue.per_minute, Date.parse(queue.opens_at)],
    [50, Date.parse((await api("GET", ids[1], "")).sale_opens_at)],
  );

  await api("PUT", ids[0], "/queue", { paused: true, closed: false, per_minute: 70, hold_ms: 250 });
  await page.getByLabel("Maximum visitors per minute").fill("60");
  await press(page, "This date only");
  await press(page, "Replace them with mine");
  await page.getByText("Saved for 1 date").waitFor();
  const { paused, per_minute } = await api("GET", ids[0], "/queue");
  assert.deepEqual([paused, per_minute], [true, 60]);
});

test("ticket types, offers and refund terms are added, changed and removed", async (t) => {
  const [id] = await run(1, { prices: PRICES, policy: POLICY });
  const page = await editor(t, id);
  const row = (name) => page.getByRole("group", { name, exact: true });
  await press(page, "Other type");
  await control(page, "Boxes, New type").fill("20,50");
  await control(row("Ticket type 4"), "Name").fill("Über 65");
  await press(page, "Remove: Ticket type 3");
  await press(page, "Show the field");
  await row("Entry rule 2").getByText("a ticket type that was removed").waitFor();
  await inspect(page, "terms-options");
  await press(page, "Remove: Entry rule 2");
  await row("Entry rule 2").waitFor({ state: "detached" });
  await page.getByText("More options").click();
  await page.getByRole("checkbox", { name: "Über 65" }).click();
  await formTab(page, "Promo codes").click();
  await control(page, "Promo code").fill("");
  await press(page, "Add a discount");
  await control(row("Discount 5"), "Type of discount").selectOption("cheapest");
  await shows(page, "Group discount-€");
  await formTab(page, "Tax and fees").click();
  await control(page, "Type of fee").selectOption("share.order");
  await formTab(page, "Refunds").click();
  await page.getByText("All sales are final").click();
  await shows(page, "cannot return");
  await page.getByText("Any time").click();
  await shows(page, "Until the event ends");
  await press(page, "Save");
  await saved(page);
  const {
    prices: { values: prices },
    policy: { values: policy },
  } = await terms(id);
  assert.deepEqual(prices.prices.Boxes, { adult: "55", child: "55", "über 65": "20,50" });
  assert.deepEqual(
    [prices.fee[0].amount, prices.rule[4].uses_per_code, prices.rule[4].best_of],
    ["2%", "unlimited", "discount"],
  );
  assert.deepEqual(policy.entry, [{ types: ["adult", "child", "über 65"], in_and_out: true }]);
});

test("every form opens in Chinese without changing anything", async (t) => {
  const [id] = await run(1, { prices: PRICES, policy: POLICY });
  const page = await editor(t, id, { locale: "zh-CN" });
  for (const name of ["fees", "codes", "refunds", "entry", "window", "room", "files", "prices"]) {
    await page.locator(`a[href$="tab=${name}"]`).click();
    await page.locator(`a[href$="tab=${name}"][aria-current]`).waitFor();
    if (["codes", "refunds"].includes(name)) await inspect(page, `terms-zh-${name}`);
  }
  await page.getByText("没有未保存的修改").waitFor();
});
