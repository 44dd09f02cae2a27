// One evening at a theatre, from the opening float to the closing count, and the till's less usual paths.

import assert from "node:assert/strict";
import { test } from "node:test";

import { read } from "../support/node.mjs";
import { until } from "../support/program.mjs";
import { go, inspect, press, rig, tab, texts } from "./browser.mjs";
import { contact, offline, online, phone, scan } from "./door.mjs";

const PRICES =
  'currency = "EUR"\ntax = 7\ntype = { id = "adult" }\nprices = { "Stalls front" = "47.30", Stalls = 35, Boxes = 30, Balcony = "19.95" }';
const POLICY = '[returns]\nrefund_tiers = [{ before = "1 h", percent = 50 }]\nexchange = { before = "1 h", fee = 2 }';

async function show(name, hours, organiser = "Opera") {
  const starts_at = new Date(Date.now() + hours * 3600000).toISOString().replace(/\.\d+/, "");
  const { event_id: id } = await rig.node.call(
    "POST",
    `/v1/events?${new URLSearchParams({ name, organiser, starts_at })}`,
    read("config/plans/theatre.json"),
  );
  await rig.node.call("PUT", `/v1/events/${id}/prices`, PRICES);
  await rig.node.call("PUT", `/v1/events/${id}/policy`, POLICY);
  await rig.node.call("POST", `/v1/events/${id}/open`);
  return id;
}

/** Invites a team member, and signs them in. */
async function staff(t, role, name, { organiser = "Opera", ...options } = {}) {
  const { node } = rig;
  const { link } = await node.call("POST", "/v1/team", {
    email: `${role}@${organiser}.example`,
    name,
    roles: [role],
    organiser,
    console_url: node.url,
  });
  const [page, data] = [
    await tab(t, { key: null, ...options }),
    { token: link.split("=").at(-1), new_password: "correct horse battery" },
  ];
  await page.request.post(`${node.url}/v1/password`, {
    data,
    headers: { "x-onsale-console": "1" },
    failOnStatusCode: true,
  });
  return page;
}

/** Sells on the Sell page, and returns the order with the address of its page. */
async function sell(page, id, count, name, { method = "cash", band, isFree } = {}) {
  await go(page, `#/events/${id}/sell`);
  if (isFree) await page.getByLabel("Complimentary").check();
  if (band) await page.getByRole("combobox").filter({ hasText: band }).selectOption({ label: band });
  await page.locator(".quick").getByText(String(count), { exact: true }).click();
  const confirm = page.getByRole("button", { name: new RegExp(`^(Sell|Issue) ${count} `) });
  await confirm.waitFor();
  if (!isFree) await page.getByLabel("Payment method").selectOption(method);
  await page.getByRole("textbox", { name: /^Name/ }).fill(name);
  const [response] = await Promise.all([page.waitForResponse("**/counter/orders"), confirm.click()]);
  await page.getByText("Sold: order").waitFor();
  const order = await response.json();
  return { ...order, href: `#/events/${id}/orders/${order.order_id}` };
}

const amountOf = (page, name) =>
  page.locator("main .line", { hasText: name }).first().locator("> :last-child").innerText();

test("an evening ends with a till that is right to the cent", async (t) => {
  const [tonight, tomorrow] = [await show("Tosca", 3), await show("Norma", 27)];
  const [clerk, manager] = [await staff(t, "box-office", "Clara"), await staff(t, "organiser", "Max")];
  const dialog = clerk.getByRole("dialog");
  await go(clerk, "#/till");
  await press(clerk, "Open till");
  await dialog.getByLabel("Opening float").fill("150");
  await inspect(clerk, "till-opening");
  await press(dialog, "Open till");
  await clerk.getByText("Expected cash").waitFor();

  // Sales and complimentary tickets.
  const ada = await sell(clerk, tonight, 3, "Ada Byron");
  const ben = await sell(clerk, tonight, 2, "Ben Okri", { method: "card" });
  const eve = await sell(clerk, tonight, 1, "Eve Arnold", { band: "Balcony" });
  const critic = await sell(clerk, tonight, 2, "The Gazette", { isFree: true });
  await sell(clerk, tomorrow, 2, "Zoë Müller");
  await sell(clerk, tomorrow, 1, "Wang Fang");

  // A void, an exchange for a better seat, and half the price of one ticket back.
  const mistake = await sell(clerk, tonight, 1, "");
  await go(clerk, mistake.href);
  await press(clerk, "Void sale");
  await press(dialog, "Void sale · €47.30");
  await clerk.getByText("This order has no valid tickets").waitFor();
  assert.match(await clerk.locator(".timeline li", { hasText: texts("en")["timeline.voided"] }).innerText(), /Clara/);
  await go(clerk, eve.href);
  await press(clerk, "Exchange");
  await press(dialog, "Best available");
  await press(dialog, "Exchange 1 ticket · take €29.35");
  await dialog.getByRole("link", { name: "Open the new order" }).click();
  const exchanged = await clerk.locator(".ticket", { hasText: "Stalls" }).getAttribute("data-code");
  assert.equal(
    await clerk.getByRole("link", { name: texts("en")["timeline.old_order"] }).getAttribute("href"),
    eve.href,
  );
  await go(clerk, ada.href);
  await press(clerk, "Refund tickets");
  await dialog.getByLabel("All tickets").uncheck();
  await dialog.getByRole("checkbox").last().check();
  await press(dialog, "Refund 1 ticket · €23.65");
  await clerk.getByText("Pay €23.65 back to the buyer (Cash).").waitFor();

  // The south door loses its network, and admits a ticket that the north door has seen.
  const [north, south] = [await phone(t, tonight, "North 1"), await phone(t, tonight, "South")];
  await offline(south);
  for (const { code } of [ada.tickets[0], ...critic.tickets]) assert.match(await scan(north, code), /✓/);
  for (const code of [exchanged, ben.tickets[0].typed_number, ada.tickets[0].code]) {
    assert.match(await scan(south, code), /✓/);
  }
  for (const door of [north, south]) {
    for (const { code } of [mistake.tickets[0], eve.tickets[0], ada.tickets[2]]) {
      assert.match(await scan(door, code), /✕/);
    }
  }
  await online(south);
  assert.match(await south.locator("#conflicts li").innerText(), /Ada Byron/);
  await contact(north);
  assert.match(await scan(north, ben.tickets[0].code), /✕/);
  const gate = await rig.node.call("GET", `/v1/events/${tonight}/gate`);
  assert.deepEqual([gate.inside, gate.conflicts.length], [5, 1]);

  // Tomorrow's show is cancelled. One buyer comes for her money, and the answer to that payout is lost.
  await go(manager, `#/events/${tomorrow}/details`);
  await press(manager, "Cancel event");
  await manager.getByLabel("Type the event name to confirm").fill("Norma");
  await press(manager.getByRole("dialog"), /^Refund \d/);
  await until(
    "both refunds are owed",
    async () => (await rig.node.call("GET", `/v1/events/${tomorrow}/refunds-owed`)).count === 2,
  );
  await go(clerk, "#/till");
  await clerk.getByText("2 refunds · €141.90").waitFor();
  await inspect(clerk, "till-refunds");
  await clerk.getByLabel("Name or order number").fill("muller");
  await press(clerk, "Pay out");
  await clerk.route("**/payout", async (route) => {
    if (route.request().method() === "GET" || (await dialog.locator(".unknown").count())) return route.continue();
    await route.fetch();
    await route.abort();
  });
  await press(dialog, "Pay out €94.60");
  await press(dialog, "Retry");
  await clerk.getByText("1 refund · €47.30").waitFor();

  // Some cash goes into the safe, and the rest is counted.
  await press(clerk, "Add or remove cash");
  await dialog.getByLabel("Amount").fill("100");
  await dialog.getByLabel("Note").fill("To the <safe>");
  await press(dialog, "Add or remove cash");
  assert.equal(await amountOf(clerk, "To the <safe>"), "-€100.00");
  await press(clerk, "Close till");
  await dialog.getByLabel("Counted cash").fill("264.84");
  await dialog.getByText("€0.01 short").waitFor();
  await inspect(clerk, "till-closing");
  await dialog.getByLabel("Counted cash").fill("264,85");
  await press(dialog, "Close till");
  assert.equal(await amountOf(clerk, "Difference"), "Balanced");

  await go(manager, "#/till/sessions");
  await manager.getByRole("link", { name: "Clara" }).click();
  const names = ["Cash taken", "Cash paid out", "Expected cash", "Counted cash", "Card, net"];
  assert.deepEqual(await Promise.all(names.map((name) => amountOf(manager, name))), [
    "€380.40",
    "-€165.55",
    "€264.85",
    "€264.85",
    "€94.60",
  ]);
  await manager.getByText("These takings agree with the ledger").click();
  await manager.getByText("Individual payments").click();
  await inspect(manager, "till-closed");
  await manager.evaluate(() => void (window.print = () => {}));
  await press(manager, "Print report");
  assert.match(await manager.locator(".sheet.measured").textContent(), /Counted cash€264\.85.*Clara · Card€94\.60/);
  await manager.pdf({ preferCSSPageSize: true, path: `${process.env.PICTURES}/till-report.pdf` });
  const ledgers = await Promise.all([tonight, tomorrow].map((id) => rig.node.call("GET", `/v1/events/${id}/ledger`)));
  const counter = ledgers.flatMap(({ balances }) => balances).filter(({ account }) => account.startsWith("partner:"));
  assert.equal(
    counter.reduce((sum, { amount }) => sum + amount, 0),
    38040 - 16555 + 9460 - 4730,
  );
});

test("a colleague's sale during the count is noticed, in Chinese", async (t) => {
  const [organiser, zh] = ["Studio", texts("zh")];
  const id = await show("魔笛", 3, organiser);
  const [clerk, colleague] = [
    await staff(t, "box-office", "王芳", { organiser, locale: "zh-CN" }),
    await staff(t, "organiser", "Max", { organiser }),
  ];
  const dialog = clerk.getByRole("dialog");
  await go(clerk, `#/events/${id}/sell`);
  await press(clerk, zh["till.open"]);
  await dialog.getByLabel(zh["till.float"]).fill("５０");
  await press(dialog, zh["till.open"]);
  await clerk.getByText("钱箱：王芳").waitFor();
  await go(clerk, "#/till");
  await press(clerk, zh["till.close"]);
  await dialog.getByLabel(zh["till.counted"]).fill("50");

  await go(colleague, "#/till");
  await press(colleague, "Use the till “王芳”");
  await colleague.getByText("Expected cash").waitFor();
  await sell(colleague, id, 1, "");
  await press(dialog, zh["till.close"]);
  await dialog.getByText(zh["detail.till.changed"]).waitFor();
  await press(dialog, zh["till.close"]);
  assert.equal(await amountOf(clerk, zh["till.difference"]), "短款 €47.30");
  await inspect(clerk, "till-short-zh");
});

test("closing names an unavailable event, and asks for consent", async (t) => {
  const { till_id } = await rig.node.call("POST", "/v1/tills", { currency: "EUR", float: 5000 });
  const page = await tab(t);
  const dialog = page.getByRole("dialog");
  // A single node cannot lose an event. The API's tests stop one of three.
  await page.route(
    `**/tills/${till_id}`,
    async (route) =>
      route.fulfill({ json: { ...(await (await route.fetch()).json()), unavailable: [{ name: "Lulu" }] } }),
    { times: 2 },
  );
  await go(page, "#/till");
  await press(page, "Close till");
  await dialog.getByText("Lulu is unavailable.").waitFor();
  await dialog.getByLabel("Counted cash").fill("50");
  await dialog.getByLabel("Allow an incomplete closing").check();
  await inspect(page, "till-incomplete");
  const [request] = await Promise.all([page.waitForRequest("**/close"), press(dialog, "Close till")]);
  assert.equal(request.postDataJSON().allow_incomplete, true);
  assert.equal(await amountOf(page, "Difference"), "Balanced");
});

test("amounts are read as people type them", async () => {
  const { minorUnits } = await import(
    `data:text/javascript,${encodeURIComponent(read("node/interfaces/http/console/till/amount.js"))}`
  );
  const cents = (typed) => minorUnits(typed, 2);
  assert.deepEqual(
    ["1234.5", "1,234.50", "1.234,50", " € 1 234,5", "１２３４。５０元"].map(cents),
    Array(5).fill(123450),
  );
  assert.deepEqual(
    [cents("0"), cents(".05"), cents("20,-"), cents("1,200"), minorUnits("5,000", 0), minorUnits("1.005", 3)],
    [0, 5, 2000, 120000, 5000, 1005],
  );
  assert.deepEqual(["", ".", "-5", "1e3", "0.005", "1,2,3", "ten", "9".repeat(20)].map(cents), Array(8).fill(NaN));
});
