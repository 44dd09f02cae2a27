// The accounting report and Home's revenue, as an organiser sees them.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { read } from "../support/node.mjs";
import { figure, go, inspect, press, rig, tab } from "./browser.mjs";

const prices = (currency) => `currency = "${currency}"
tax = 7
type = { id = "adult" }
prices = { "Stalls front" = "133.75", Stalls = "133.75", Boxes = "133.75", Balcony = "133.75" }
fee = { name = "Booking", amount = "11.90", per = "order", tax = 19 }
rule = { id = "early", kind = "percent", off = 20 }`;

const inDays = (days) => new Date(Date.now() + days * 86400000).toISOString().slice(0, 10);

async function create(name, currency, days) {
  const about = new URLSearchParams({
    name,
    organiser: "Opera",
    starts_at: `${inDays(days)}T19:30`,
    time_zone: "Europe/Berlin",
  });
  const { event_id: id } = await rig.node.call("POST", `/v1/events?${about}`, read("config/plans/theatre.json"));
  await rig.node.call("PUT", `/v1/events/${id}/prices`, prices(currency));
  return id;
}

async function sell(id) {
  await rig.node.call("POST", `/v1/events/${id}/open`);
  return `/v1/events/${id}/orders/${(await rig.node.sell(id, 2)).order_id}`;
}

const lines = async (page) =>
  (await page.locator(".accounting-statement .line").allInnerTexts()).map((text) => text.replace(/\s+/g, " "));

test("an organiser reports on a series, a period and two currencies, without test money", async (t) => {
  const { node } = rig;
  const key = await node.organiser("Opera");
  const page = await tab(t, { key });
  await go(page, "#/accounting");
  await page.getByText("No transactions").waitFor();
  await node.sell(await node.theatre("Rehearsal"), 2);
  await go(page, "#/accounting");
  await page.getByText("These events are in test mode").waitFor();

  const first = await create("Twelfth Night", "EUR", 30);
  const { performances } = await node.call("POST", `/v1/events/${first}/series`, { every: "day", count: 3 });
  const orders = [];
  for (const { event_id } of performances) orders.push(await sell(event_id));
  await node.call("POST", `/v1/events/${first}/ledger/close`, {});
  await node.call("POST", `${orders[0]}/refund`, { places: [1], reason: "ill" });
  await go(page, "#/");
  assert.match(await figure(page, "Last 7 days"), /^€570\.70\s+5 tickets$/);
  assert.equal(await page.getByText(/in 7 days · on course for \d+%/).count(), 3);
  await inspect(page, "revenue");

  await sell(await create("<b>On tour</b>", "GBP", 40));
  await go(page, "#/accounting");
  await page.getByRole("link", { name: "<b>On tour</b>" }).waitFor();
  assert.deepEqual(
    (await lines(page)).filter((line) => line.startsWith("Gross")),
    ["Gross €570.70", "Gross £225.90"],
  );
  await inspect(page, "accounting-currencies");

  await press(page, "Choose events");
  await page.getByLabel("Twelfth Night, all 3 performances").check();
  await inspect(page, "accounting-events");
  await press(page.getByRole("dialog"), "Show report");
  await page.getByRole("heading", { name: "Summary", exact: true }).waitFor();
  assert.deepEqual(await lines(page), [
    "Sales €677.70",
    "Refunds -€107.00",
    "Gross €570.70",
    "VAT 7% -€35.00",
    "VAT 19% -€5.70",
    "Net €530.00",
    "Ticket income €500.00",
    "Fee income €30.00",
    "Net €530.00",
    "Discounts, already deducted €160.50",
  ]);
  await inspect(page, "accounting");

  for (const label of ["From", "To"]) await page.getByLabel(label, { exact: true }).fill(inDays(31));
  await press(page, "Show report");
  await page.getByText("No transactions").waitFor();
  await page.getByLabel("Dates refer to").selectOption("performance");
  await press(page, "Show report");
  assert.equal(await figure(page, "Gross"), "€225.90");
  const [download] = await Promise.all([
    page.waitForEvent("download"),
    page.getByRole("link", { name: "Export CSV" }).click(),
  ]);
  assert.match(
    readFileSync(await download.path(), "utf8"),
    new RegExp(`^.*\r\n"Twelfth Night",${inDays(31)}T19:30.*,225.90,14.00,1.90,15.90,210.00,.*\r\n$`),
  );

  await go(page, `#/events/${first}/reports?report=settlement`);
  const owed = page.locator("tbody td[data-label=Owed]").first();
  assert.equal(await owed.innerText(), "€100.00");
  await page.getByLabel("Period", { exact: true }).selectOption({ index: 1 });
  await owed.getByText("€200.00").waitFor();
  await inspect(page, "settlement");

  const chinese = await tab(t, { key, locale: "zh-CN" });
  await go(chinese, `#/accounting?series=${first}&by=month`);
  assert.equal(await figure(chinese, "含税收入"), "€570.70");
  await inspect(chinese, "accounting-zh");
});

test("an operator records that an organiser has paid the fees in its till", async (t) => {
  const event = await create("Matinee", "EUR", 50);
  await sell(event);
  const page = await tab(t);
  await go(page, `#/accounting?events=${event}`);
  await press(page, "Show open payouts");
  await page.getByText("Organiser pays €10.00").waitFor();
  await inspect(page, "open-payouts");
  await go(page, `#/events/${event}/reports?report=settlement`);
  await inspect(page, "payouts");
  await press(page, "Record payment");
  await page.getByLabel("Bank reference").fill("BANK-1");
  await inspect(page, "record-payout");
  await press(page.getByRole("dialog"), "Record payment");
  await page.getByText("Settled", { exact: true }).waitFor();
});

test("periods end on the right day", async (t) => {
  const page = await tab(t);
  await go(page, "#/accounting");
  const days = await page.evaluate(async () => {
    const { periodDays } = await import("/console/accounting/days.js");
    return ["month", "last-quarter", "last-year"].map((name) =>
      Object.values(periodDays(name, "2028-02-10")).join(" "),
    );
  });
  assert.deepEqual(days, ["2028-02-01 2028-02-29", "2027-10-01 2027-12-31", "2027-01-01 2027-12-31"]);
});

test("a ledger account is named with its provider or tax rate", async (t) => {
  const page = await tab(t);
  await go(page, "#/events");
  const text = await page.evaluate(async () => {
    const { reportTable } = await import("/console/table.js");
    const columns = [{ name: "account", kind: "text" }];
    const rows = [["provider:sandbox"], ["tax:7"]];
    return reportTable({ about: { report: "settlement" }, columns, rows, totals: [null] }, "Accounts").textContent;
  });
  assert.match(text, /Held by sandbox.*VAT 7%/);
});
