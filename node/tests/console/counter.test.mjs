// Selling at the counter: the keyboard, change, complimentary tickets and reservations.

import assert from "node:assert/strict";
import { test } from "node:test";

import { until } from "../support/program.mjs";
import { go, inspect, press, rig, tab, texts } from "./browser.mjs";

const seats = async (id) => (await rig.node.call("GET", `/v1/events/${id}`)).seats;
const inDays = (days) => new Date(Date.now() + days * 86_400_000).toISOString();

let counter;

async function clerk(t, options) {
  counter ??= await rig.node.call("POST", "/v1/partners", { name: "Counter" });
  const { key } = await rig.node.call("POST", "/v1/keys", {
    role: "box-office",
    organiser: "Opera",
    partner_id: counter.partner_id,
    all_orders: true,
  });
  return tab(t, { key, ...options });
}

test("a sale with change takes under ten seconds by keyboard alone", async (t) => {
  const [page, id] = [await clerk(t), await rig.node.theatre("Tosca")];
  await go(page, `#/events/${id}/sell`);
  await page.evaluate(() => void (window.print = () => (window.hasPrinted = true)));
  const startedAt = Date.now();
  await page.keyboard.type("2150\n", { delay: 250 });
  await page.getByText("Sold: order 1 · €140.40").waitFor();
  await page.keyboard.press("p");
  await until("the tickets are printed", () => page.evaluate(() => window.hasPrinted));
  const tookMs = Date.now() - startedAt;
  t.diagnostic(`from the first key to printing, at four keys a second: ${tookMs} ms`);
  assert.ok(tookMs < 10_000);
  assert.match(await page.locator(".sell-change").innerText(), /Change due\s+€9\.60/);
  await page.evaluate(() => dispatchEvent(new Event("afterprint")));
  await inspect(page, "counter-sold");

  // The clerk begins the next sale while its page loads.
  await page.route("**/tariff", (route) => page.keyboard.type("17").then(() => route.continue()), { times: 1 });
  await page.keyboard.press("Enter");
  await page.getByText("Best seats").waitFor();
  await page.keyboard.type("0,5\n");
  await page.getByText("an amount of at least €78.00").waitFor();
  assert.match(await page.locator(".sell-change").innerText(), /Still to pay\s+€7\.50/);
  await inspect(page, "counter-short");
  const [request] = await Promise.all([page.waitForRequest("**/counter/orders"), page.keyboard.type("c\n")]);
  await page.getByText("Sold: order 2").waitFor();
  assert.deepEqual([request.postDataJSON().payment_reference, request.postDataJSON().tendered], ["card", undefined]);
});

test("a gift voucher pays its part once, and the change is on the rest", async (t) => {
  const [page, id, code] = [await clerk(t), await rig.node.theatre("Otello"), "GIFT-2345-6789"];
  await rig.node.call("POST", `/v1/events/${id}/ledger/transfers`, {
    kind: "voucher_sold",
    reference: "gift",
    amount: "50.00",
    code,
  });
  async function enterVoucher() {
    await go(page, `#/events/${id}/sell?best=1`);
    await page.locator("summary", { hasText: "Gift voucher" }).click();
    await page.getByLabel("Gift voucher").fill(code.toLowerCase());
    await page.getByLabel("Cash received").fill("30");
  }
  await enterVoucher();
  await press(page, "Sell 1 ticket · €28.00");
  await page.getByText("Sold: order 1").waitFor();
  assert.match(await page.locator(".sell-change").innerText(), /€2\.00/);
  await enterVoucher();
  await page.getByText("This voucher is used up").waitFor();
});

test("twenty complimentary tickets and a house seat go out before a waiting room opens", async (t) => {
  const [page, id] = [await clerk(t), await rig.node.theatre("Aida", { open: false })];
  await rig.node.call("POST", `/v1/events/${id}/block`, { names: ["Stalls/C/1-2"], purpose: "Director" });
  await rig.node.call("POST", `/v1/events/${id}/queue`, { lobby_at: inDays(-1), opens_at: inDays(1) });
  await go(page, `#/events/${id}/sell`);
  await press(page, "2 best seats");
  await page.getByText("The event is not on sale", { exact: true }).waitFor();
  await page.getByLabel("Complimentary").check();
  await page.getByLabel("Other quantity").fill("20");
  await page.keyboard.press("Enter");
  await page.getByRole("button", { name: "Issue 20 complimentary tickets" }).waitFor();
  await inspect(page, "counter-complimentary");
  await page.keyboard.type("Press\n");
  await page.getByText("Sold: order 1 · €0.00").waitFor();

  await press(page, "Next customer");
  await press(page, "Add a seat to the cart: Director");
  await press(page, /^Sell 1 ticket/);
  await page.getByText("Sold: order 2").waitFor();
  assert.equal((await seats(id)).sold, 21);
});

test("a manager's reservation survives a lost answer, and a clerk changes and sells it", async (t) => {
  const [manager, id] = [
    await tab(t, { key: await rig.node.organiser("Opera") }),
    await rig.node.theatre("Norma", { starts: inDays(90) }),
  ];
  for (const name of ["Bob", "Zoë <b>Müller</b>"]) {
    await go(manager, `#/events/${id}/sell?best=3`);
    await press(manager, "Reserve");
    await manager.getByRole("dialog").getByLabel("Name").fill(name);
    await manager.getByRole("dialog").getByLabel("Phone").fill("+442079460000");
    if (name === "Bob") await inspect(manager, "counter-reserve");
    await manager.route("**/reservation", async (route) => (await route.fetch(), route.abort()), { times: 1 });
    await press(manager, "Reserve 3 tickets");
    await manager.getByText("Result not confirmed").waitFor();
    await (name === "Bob" ? press(manager, "Retry") : manager.reload());
    await manager.getByRole("button", { name: `Collect: ${name}` }).waitFor();
  }
  await press(manager, "Collect: Bob");
  await manager.getByText("Reservation for Bob").waitFor();
  await go(manager, "#/");

  const [page, zh] = [await clerk(t, { locale: "zh-CN" }), texts("zh")];
  await go(page, `#/events/${id}/sell`);
  await page.keyboard.type("fmuller\n", { delay: 100 });
  await press(page, /^移除 /);
  await page.getByRole("button", { name: /^售出 2 张/ }).waitFor();
  await inspect(page, "counter-collect-zh");
  await page.locator("summary", { hasText: zh["sell.more"] }).click();
  await page.locator("[type=email]").fill("zoe@example.org");
  const [response] = await Promise.all([page.waitForResponse("**/counter/orders"), press(page, /^售出 2 张/)]);
  const { details } = await rig.node.call("GET", `/v1/events/${id}/orders/${(await response.json()).order_id}/contact`);
  assert.deepEqual([details.email, details.phone], ["zoe@example.org", "+442079460000"]);
  await press(page, zh["sell.next"]);
  const { rows } = await rig.node.call("GET", `/v1/reports/orders?event=${id}`);
  assert.deepEqual([rows.map((row) => row[2]), (await seats(id)).held], [["Zoë <b>Müller</b>"], 3]);

  await press(page, `${zh["reserve.cancel"]}: Bob`);
  await press(page.getByRole("dialog"), zh["reserve.cancel"]);
  await page.getByText(zh["reserve.none"]).waitFor();
  assert.equal((await seats(id)).held, 0);
});

test("the change stays in view on a laptop when the cart is long", async (t) => {
  const [page, id] = [await clerk(t, { viewport: { width: 1366, height: 650 } }), await rig.node.theatre("Macbeth")];
  await go(page, `#/events/${id}/sell`);
  await page.keyboard.type("6500");
  const button = await page.getByRole("button", { name: /^Sell 6 tickets/ }).boundingBox();
  const change = await page.locator(".sell-change").boundingBox();
  assert.ok(
    change.y > 0 && change.y + change.height <= button.y && button.y + button.height <= 650,
    JSON.stringify({ change, button }),
  );
});

test("a print key during the sale is kept, and the printed seat finds the order", async (t) => {
  const [page, id] = [await clerk(t), await rig.node.theatre("Nabucco")];
  await go(page, `#/events/${id}/sell`);
  await page.evaluate(() => void (window.print = () => {}));
  await page.route("**/counter/orders", (route) => page.keyboard.press("p").then(() => route.continue()));
  await page.keyboard.type("1100\n");
  const printed = await page.locator(".slip-seat").textContent();
  for (const seat of [printed, printed.replace(/, Row (.+), Seat (.+)/, " $1 排 $2 座")]) {
    await go(page, `#/events/${id}/orders?q=${encodeURIComponent(seat)}`);
    await page.getByRole("link", { name: "#1", exact: true }).waitFor();
  }
});
