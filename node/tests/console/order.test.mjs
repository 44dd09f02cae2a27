// The order page: contact details, resending, the timeline, and printed tickets and receipts.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { until } from "../support/program.mjs";
import { smtpServer } from "../support/smtp.mjs";
import { go, inspect, press, rig, tab, texts } from "./browser.mjs";

const prices = (more = "") => `currency = "EUR"
${more}
type = { id = "adult", name = { en = "Adult", zh = "成人" } }
prices = { "Stalls front" = 107, Stalls = 107, Boxes = 107, Balcony = 107 }
fee = { name = "Booking", per = "order", amount = "1.19", tax = 19 }`;

const step = (page, hasText) => page.locator(".timeline li", { hasText });
const confirmations = (page, state) => step(page, "Email: order confirmation").getByText(state, { exact: true });

/** Opens an order as the clerk Cleo. */
async function openOrder(t, id, { order_id }, options) {
  const { partner_id } = await rig.node.call("POST", "/v1/partners", { name: `Counter ${id}` });
  const { key } = await rig.node.call("POST", "/v1/keys", {
    role: "box-office",
    organiser: "Opera",
    partner_id,
    all_orders: true,
    holder: "Cleo",
  });
  const page = await tab(t, { key, ...options });
  await page.addInitScript(() => (window.print = () => {}));
  await go(page, `#/events/${id}/orders/${order_id}`);
  return page;
}

async function fillIn(page, fields, confirm) {
  for (const [name, value] of Object.entries(fields)) await page.fill(`dialog [name=${name}]`, value);
  await press(page.locator("dialog"), confirm);
}

/** Presses a button that prints. Returns all text on the paper, and the width of each page in millimetres. */
async function printed(page, within, button, file) {
  await press(within, button);
  await page.waitForSelector(".sheet.measured", { state: "attached" });
  await page.emulateMedia({ media: "print" });
  const text = (await page.innerText("body")).replace(/\s+/g, " ");
  const pdf = await page.pdf({ preferCSSPageSize: true, path: join(process.env.PICTURES, `${file}.pdf`) });
  await page.emulateMedia({ media: "screen" });
  return {
    text,
    widths: [...pdf.toString("latin1").matchAll(/MediaBox \[0 0 ([\d.]+)/g)].map(([, points]) =>
      Math.round((points * 25.4) / 72),
    ),
  };
}

test("a clerk corrects an address and resends, and the timeline says what went out", async (t) => {
  const id = await rig.node.theatre("Tosca");
  const order = await rig.node.sell(id, 2, { name: "<b>Ada</b>", email: "typo@buyer.example" });
  const page = await openOrder(t, id, order);
  await confirmations(page, "Not sent").waitFor();
  await press(page, "Resend tickets");
  await page.locator("dialog", { hasText: "sends no email" }).waitFor();
  await press(page.locator("dialog"), "Close");

  await until(
    "the first email is passed over",
    async () => (await rig.node.call("GET", `/v1/events/${id}/notifications`)).destinations[0].waiting === 0,
  );
  const { port, messages } = await smtpServer(t);
  await rig.node.call("PUT", "/v1/mail-server?organiser=Opera", {
    host: "127.0.0.1",
    port,
    security: "none",
    sender: "office@opera.example",
  });
  await until("the first mail server sends the email that was passed over", () => messages.length === 1);
  await press(page, "Edit contact details");
  await fillIn(page, { email: "ada@buyer,example" }, "Save");
  await page.getByText("must be an email address").waitFor();
  await inspect(page, "order-contact");
  await fillIn(page, { email: " ada@buyer.example " }, "Save");
  await confirmations(page, "Sent").nth(1).waitFor();
  await page.getByText("<b>Ada</b>").waitFor();
  const code = await page.locator(".ticket").first().getAttribute("data-code");
  assert.notEqual(code, order.tickets[0].code, "the wrong address keeps no valid code");

  await page.route("**/resend", (route) => route.fetch().then(() => route.abort()), { times: 1 });
  await press(page, "Resend tickets");
  await press(page, texts("en")["unknown.again"]);
  await confirmations(page, "Sent").nth(2).waitFor();
  assert.equal(await step(page, "Email:").count(), 3, "a lost answer sends no second email");
  assert.deepEqual(
    messages.map((message) => /\w+(?=@buyer\.example)/.exec(message)[0]),
    ["typo", "ada", "ada"],
  );
  assert.equal(await page.locator(".ticket").first().getAttribute("data-code"), code);

  await press(page.locator(".ticket").first(), "Link wristband");
  await fillIn(page, { medium: "04A224" }, "Link wristband");
  await step(page, "Wristband of ticket 1-1").waitFor();
  await rig.node.call("POST", `/v1/events/${id}/gate/redeem`, { gate: "north", medium: "04A224" });
  await press(page.locator(".ticket").nth(1), "Transfer ticket");
  await fillIn(page, { holder: "Bo", email: "bo@buyer.example" }, "Transfer ticket");
  await step(page, "Ticket 1-1 checked in at north").waitFor();
  await until("Bo gets the ticket", () => messages.some((message) => message.includes("bo@buyer.example")));
  for (const what of ["Contact details saved", "Tickets resent", "Ticket 1-2 transferred"]) {
    assert.match(await step(page, what).innerText(), /Cleo/);
  }
  await inspect(page, "order");

  const manager = await tab(t, { key: await rig.node.organiser("Opera") });
  await go(manager, `#/events/${id}/orders/${order.order_id}`);
  await manager.getByText("Privacy requests").click();
  await press(manager, "Erase personal data");
  await fillIn(manager, {}, "Erase personal data");
  await manager.getByText("No email address").waitFor();
  assert.doesNotMatch(await manager.innerText("main"), /Ada|buyer\.example/);
  assert.equal(await confirmations(manager, "Sent").count(), 3);
});

test("a clerk who corrects an address can move the buyer's other orders too", async (t) => {
  const [id, contact] = [await rig.node.theatre("Fidelio"), { name: "Lea Nord", email: "lost@buyer.example" }];
  const [order, other] = [await rig.node.sell(id, 1, contact), await rig.node.sell(id, 1, contact)];
  const page = await openOrder(t, id, order);
  await press(page, "Edit contact details");
  await page.getByLabel("Move these orders to the new address too").check();
  await fillIn(page, { email: "lea@buyer.example" }, "Save");
  await page.getByText("lea@buyer.example").waitFor();
  const { details } = await rig.node.call("GET", `/v1/events/${id}/orders/${other.order_id}/contact`);
  assert.equal(details.email, "lea@buyer.example");
});

test("an erasure leads to the orders that have only the buyer's name, and erases them too", async (t) => {
  const [id, name] = [await rig.node.theatre("Otello"), "Yolanda Vexley"];
  const order = await rig.node.sell(id, 1, { name, email: "yolanda@buyer.example" });
  const nameOnly = await rig.node.sell(id, 1, { name });
  const page = await tab(t, { key: await rig.node.organiser("Opera") });
  for (const [{ order_id }, others] of [
    [order, [nameOnly.order_id]],
    [nameOnly, []],
  ]) {
    await go(page, `#/events/${id}/orders/${order_id}`);
    await page.getByText("Privacy requests").click();
    await press(page, "Erase personal data");
    await page.getByText("This cannot be undone").waitFor();
    assert.deepEqual(await page.locator("dialog[open] li a").allInnerTexts(), others);
    await fillIn(page, {}, "Erase personal data");
    await page.getByText("Privacy requests").waitFor({ state: "detached" });
  }
  assert.deepEqual((await rig.node.call("POST", "/v1/subjects/search", { name })).entries, []);
});

test("tickets and the receipt print alone, on A4 and on 80 mm", async (t) => {
  const id = await rig.node.theatre("Aida");
  await rig.node.call("PUT", `/v1/events/${id}/prices`, prices("tax = 7"));
  await rig.node.call("PUT", "/v1/profile?organiser=Opera", {
    name: "City Opera",
    address: "1 High Street",
    vat_number: "DE123456789",
  });
  const order = await rig.node.sell(id, 4, { tendered: 45000 });
  const page = await openOrder(t, id, order);
  const a4 = await printed(page, page, "Print tickets", "tickets-a4");
  assert.deepEqual(a4.widths, [210, 210]);
  assert.match(a4.text, /^City Opera Aida .*19:30.* Row \w+, Seat \d+ Adult · €107\.00 Order 1/);
  for (const { typed_number } of order.tickets) assert.ok(a4.text.includes(typed_number));

  await page.getByLabel("Paper").selectOption("roll");
  await page.reload();
  assert.deepEqual((await printed(page, page, "Print tickets", "tickets-80")).widths, [80, 80, 80, 80]);
  assert.deepEqual((await printed(page, page.locator(".ticket").nth(2), "Print", "ticket-80")).widths, [80]);
  const receipt = await printed(page, page, "Print receipt", "receipt-80");
  assert.deepEqual(receipt.widths, [80]);
  assert.match(receipt.text, /^Receipt City Opera 1 High Street VAT number DE123456789 .* 4 × Adult \(7%\) €428\.00/);
  assert.doesNotMatch(receipt.text, /× Booking/);
  assert.match(receipt.text, /Total €429\.19 Includes tax 7% on €400\.00 €28\.00 Includes tax 19% on €1\.00 €0\.19/);
  assert.match(receipt.text, /Cash received €450\.00 Change €20\.81/);

  await rig.node.call("POST", `/v1/events/${id}/orders/${order.order_id}/refund`, { places: [1], reason: "ill" });
  assert.match(
    (await printed(page, page, "Print receipt", "receipt-refund")).text,
    /3 × Adult.*on €300\.00 €21\.00.*Refund to be collected/,
  );
});

test("a Chinese receipt adds tax that the prices do not include", async (t) => {
  const id = await rig.node.theatre("Turandot");
  await rig.node.call("PUT", `/v1/events/${id}/prices`, prices("tax = { rate = 10, included = false }"));
  const page = await openOrder(t, id, await rig.node.sell(id, 1), { locale: "zh-CN" });
  await inspect(page, "order-zh");
  const { text } = await printed(page, page, "打印收据", "receipt-zh");
  assert.match(text, /1 × 成人 \(10%\) €107\.00 .* €10\.70 .* €0\.23 \S+ €119\.12/);
});

test("a season ticket is corrected on every date, one date is postponed, and the buyer's data is exported", async (t) => {
  const id = await rig.node.theatre("Ring");
  const { performances } = await rig.node.call("POST", `/v1/events/${id}/series`, { every: "day", count: 3 });
  const dates = performances.map(({ event_id }) => event_id);
  await rig.node.call(
    "POST",
    `/v1/events/${id}/imports?kind=season-tickets`,
    "Barcode,Seat,Price,Email\nOLD-1,Balcony A1,90,typo@season.example",
  );
  const page = await tab(t, { key: await rig.node.organiser("Opera") });
  await go(page, `#/events/${dates[1]}/details`);
  await press(page, "Postpone event");
  await fillIn(page, { start: "2099-04-12T19:30", until: "2099-04-01T12:00" }, "Postpone event");
  await page.getByText("This event was postponed.").waitFor();

  await go(page, `#/events/${dates[1]}/orders`);
  await page.locator("tbody a[href*='/orders/']").first().click();
  await press(page, "Edit contact details");
  await fillIn(page, { email: "sam@season.example" }, "Save");
  await page.getByText("sam@season.example").waitFor();
  await step(page, texts("en")["timeline.event_moved"]).first().waitFor();
  for (const date of dates) {
    const { details } = await rig.node.call("GET", `/v1/events/${date}/orders/${page.url().split("/").at(-1)}/contact`);
    assert.equal(details.email, "sam@season.example");
  }
  await page.getByText("Privacy requests").click();
  const [download] = await Promise.all([page.waitForEvent("download"), press(page, texts("en")["buyer.export"])]);
  assert.match(readFileSync(await download.path(), "utf8"), /sam@season\.example/);
  await inspect(page, "order-season");
});
