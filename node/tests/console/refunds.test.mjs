// Voids, refunds and exchanges at the counter. The best seats cost 80.00, and the balcony 30.00.

import assert from "node:assert/strict";
import { test } from "node:test";

import { until } from "../support/program.mjs";
import { smtpServer } from "../support/smtp.mjs";
import { go, inspect, press, rig, tab } from "./browser.mjs";

const PRICES =
  'currency = "EUR"\ntype = { id = "adult" }\nprices = { "Stalls front" = 80, Stalls = 60, Boxes = 50, Balcony = 30 }';
const HALF = '[returns]\nrefund_tiers = [{ before = "1 h", percent = 50 }]\n';

async function show(name, days, policy = `${HALF}exchange = { before = "1 h", fee = 2 }`) {
  const id = await rig.node.theatre(name, { starts: new Date(Date.now() + days * 86400000).toISOString() });
  await rig.node.call("PUT", `/v1/events/${id}/prices`, PRICES);
  await rig.node.call("PUT", `/v1/events/${id}/policy`, policy);
  return id;
}

async function clerk(t, options) {
  const { partner_id } = await rig.node.call("POST", "/v1/partners", { name: `Counter ${Date.now()}` });
  const { key } = await rig.node.call("POST", "/v1/keys", {
    role: "box-office",
    organiser: "Opera",
    partner_id,
    all_orders: true,
  });
  return tab(t, { key, ...options });
}

const openOrder = async (page, id, count) =>
  go(page, `#/events/${id}/orders/${(await rig.node.sell(id, count, { name: "Ada Example" })).order_id}`);
const seats = async (id) => (await rig.node.call("GET", `/v1/events/${id}`)).seats;

test("a clerk voids a sale, and refunds one ticket of three by the policy", async (t) => {
  const [page, id] = [await clerk(t), await show("Tosca", 30)];
  const dialog = page.getByRole("dialog");
  await openOrder(page, id, 2);
  await press(page, "Void sale");
  await press(dialog, "Void sale · €160.00");
  await page.getByText("This order has no valid tickets").waitFor();

  await openOrder(page, id, 3);
  await press(page, "Refund tickets");
  await dialog.getByLabel("All tickets").uncheck();
  await dialog.getByText("Select at least one ticket.").waitFor();
  await dialog.getByRole("checkbox").nth(2).check();
  assert.equal(await dialog.getByRole("radio").count(), 0);
  await press(dialog, "Refund 1 ticket · €40.00");
  await page.getByText("Pay €40.00 back to the buyer (Cash).").waitFor();
  await page.locator(".timeline").getByText("Refund · €40.00").waitFor();
  assert.equal((await seats(id)).sold, 2);
});

test("a manager overrides the policy with a reason", async (t) => {
  const [page, id] = [await tab(t, { key: await rig.node.organiser("Opera") }), await show("Carmen", 30, HALF)];
  const dialog = page.getByRole("dialog");
  await openOrder(page, id, 2);
  await press(page, "Refund tickets");
  await dialog.getByRole("checkbox").first().uncheck();
  await dialog.locator("label", { hasText: "In full" }).click();
  await dialog.getByLabel("Reason").fill("Blocked <view>");
  await dialog.getByRole("button", { name: "Refund 1 ticket · €80.00" }).waitFor();
  await inspect(page, "refund-tickets");
  await press(dialog, "Refund 1 ticket · €80.00");
  await page
    .locator(".timeline li", { hasText: "Reason: Blocked <view>" })
    .filter({ hasText: "Seat" })
    .locator("time")
    .waitFor();

  await press(page, "Exchange");
  await dialog.getByRole("combobox").filter({ hasText: "Any price band" }).selectOption({ label: "Balcony" });
  await press(dialog, "Best available");
  await dialog.getByText("allows no exchange").waitFor();
  await dialog.getByLabel("Override the policy").check();
  await dialog.getByLabel("Reason").fill("Too loud");
  await press(dialog, "Exchange 1 ticket · return €50.00");
  await dialog.getByText("Pay €50.00 back to the buyer (Cash).").waitFor();
});

test("an exchange for another date happens once although its answer is lost", async (t) => {
  const [page, friday, saturday] = [await clerk(t), await show("Norma", 30), await show("Norma", 31)];
  const dialog = page.getByRole("dialog");
  const sunday = await show("Norma", 32);
  const { plan } = await rig.node.call("POST", "/v1/plans/convert", '[[section]]\nname = "Card"\nplaces = 10');
  await rig.node.call("POST", "/v1/events", { name: "Year card", organiser: "Opera", test_mode: true, plan });
  await rig.node.call("POST", `/v1/events/${sunday}/cancel`, { name: "Norma" });
  await until("Sunday is listed as cancelled", async () =>
    (await rig.node.call("GET", "/v1/catalogue?q=Norma")).events.some(({ phase }) => phase === "cancelled"),
  );
  await openOrder(page, friday, 2);
  await press(page, "Exchange");
  await dialog.getByText("Select 2 more seats.").waitFor();
  assert.equal(await dialog.locator(`option[value="${sunday}"]`).count(), 0);
  assert.equal(await dialog.locator("option", { hasText: "Year card" }).count(), 0);
  await dialog.getByLabel("Performance").selectOption(String(saturday));
  await dialog.getByLabel("Promo code").waitFor();
  await press(dialog, "Best available");
  await dialog.getByRole("button", { name: "Exchange 2 tickets · take €4.00" }).waitFor();
  await inspect(page, "exchange-tickets");
  await page.route("**/exchange", (route) => route.fetch().then(() => route.abort()), { times: 1 });
  await press(dialog, "Exchange 2 tickets · take €4.00");
  await dialog.locator(".problem.unknown button").click();
  await dialog.getByText("Take €4.00 from the buyer (Cash).").waitFor();
  await dialog.getByRole("link", { name: "Open the new order" }).click();
  await page.waitForURL(new RegExp(`/events/${saturday}/orders/`));
  assert.deepEqual([(await seats(friday)).sold, (await seats(saturday)).sold], [0, 2]);
  await page.goBack();
  await page.locator(".badge", { hasText: "Exchanged" }).waitFor();
  await go(page, `#/events/${friday}/orders`);
  await page.locator(".badge", { hasText: "Cancelled or exchanged" }).waitFor();
});

test("a refusal is explained in Chinese, and an abandoned exchange releases its seats", async (t) => {
  const [page, friday, saturday] = [
    await clerk(t, { locale: "zh-CN" }),
    await show("Aida", 30, HALF),
    await show("Aida", 31),
  ];
  const dialog = page.getByRole("dialog");
  await openOrder(page, friday, 1);
  await press(page, "换票");
  await dialog.getByRole("combobox").first().selectOption(String(saturday));
  await dialog.getByLabel("优惠码").waitFor({ state: "visible" });
  await press(dialog, "最佳可售座位");
  await dialog.getByText("这些门票目前不可换").waitFor();
  assert.equal((await seats(saturday)).held, 1);
  await page.keyboard.press("Escape");
  await until("the seat is released", async () => (await seats(saturday)).held === 0);
});

async function openImported(page, id, query, file) {
  await rig.node.call("POST", `/v1/events/${id}/imports?${query}`, file);
  const { order_id } = await until(
    "the order is listed",
    async () => (await rig.node.call("GET", `/v1/orders?event=${id}`)).orders[0],
  );
  await go(page, `#/events/${id}/orders/${order_id}`);
}

async function chooseDate(page, id) {
  await press(page, "Exchange");
  await page.getByText("Select 1 more seat.").waitFor();
  const map = await page.getByRole("button", { name: "Best available" }).elementHandle();
  await page.getByRole("dialog").getByLabel("Performance").selectOption(String(id));
  await map.waitForElementState("hidden");
  await press(page, "Best available");
}

test("an imported guest moves to another date for free", async (t) => {
  const [page, friday, saturday] = [await clerk(t), await show("Faust", 30), await show("Faust", 31)];
  await openImported(page, friday, "kind=guests", "Name\nAda Example\n");
  await chooseDate(page, saturday);
  await press(page, "Exchange 1 ticket");
  await page.getByText("Tickets exchanged").waitFor();
  assert.deepEqual([(await seats(friday)).sold, (await seats(saturday)).sold], [0, 1]);
});

test("one date of an imported season ticket moves only with an override", async (t) => {
  const [page, dates] = [
    await tab(t, { key: await rig.node.organiser("Opera") }),
    [await show("Ring", 30), await show("Ring", 31), await show("Ring", 32)],
  ];
  for (const id of dates.slice(0, 2)) await rig.node.call("PATCH", `/v1/events/${id}`, { season: "Ring" });
  await openImported(page, dates[0], "kind=season-tickets", "Order,Section,Row,Seat,Price\nS1,Stalls,C,1,140\n");
  await chooseDate(page, dates[2]);
  await page.getByText("only with a manager's override").waitFor();
  await page.getByLabel("Override the policy").check();
  await page.getByRole("dialog").getByLabel("Reason").fill("Away that week");
  await press(page, "Exchange 1 ticket · take €10.00");
  await page.getByText("Take €10.00 from the buyer (Cash).").waitFor();
  assert.deepEqual(
    (await Promise.all(dates.map(seats))).map(({ sold }) => sold),
    [0, 1, 1],
  );
});

test("a performance in another currency is refused before any amount is shown", async (t) => {
  const [page, home, abroad] = [await clerk(t), await show("Lulu", 30), await show("Lulu", 31)];
  await rig.node.call("PUT", `/v1/events/${abroad}/prices`, PRICES.replace("EUR", "USD"));
  await openOrder(page, home, 1);
  await press(page, "Exchange");
  await page.getByRole("dialog").getByLabel("Performance").selectOption(String(abroad));
  await page.getByText("not sold in the order's currency").waitFor();
});

test("the email of a date exchange says that the old tickets are void, and what was paid", async (t) => {
  const { port, messages } = await smtpServer(t);
  await rig.node.call("PUT", "/v1/mail-server?organiser=Opera", {
    host: "127.0.0.1",
    port,
    security: "none",
    sender: "office@opera.example",
  });
  const [old, event_id] = [await show("Lulu", 30), await show("Wozzeck", 31)];
  const { order_id } = await rig.node.sell(old, 1, { email: "ada@buyer.example" });
  const { hold_id, price } = await rig.node.call("POST", `/v1/events/${event_id}/counter/holds`, {
    lines: [{ quantity: 1 }],
  });
  await rig.node.call("POST", `/v1/events/${old}/orders/${order_id}/exchange`, {
    other_event: { event_id, hold_id, total: price.total },
  });
  const email = await until("the email arrives", async () =>
    messages.map((message) => message.replaceAll("=\r\n", "")).find((text) => text.includes("Wozzeck")),
  );
  assert.match(email, /gave back are no longer valid/);
  // The body is quoted-printable.
  assert.match(email.replaceAll("=E2=82=AC", "€"), /including any fee: €2\.00/);
});
