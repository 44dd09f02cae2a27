// Gift cards, from putting them on sale to spending them in a basket, with a transfer and at the counter.

import { read } from "./reader.mjs";
import assert from "node:assert/strict";
import { test } from "node:test";

import { Cluster } from "../shop/cluster.mjs";
import { go, inspect, picture, press, tab } from "./browser.mjs";

const EMAIL = "ada@example.org";
const CODE = /(?:[2-9A-Z]{4}-){3}[2-9A-Z]{4}/;
const SHOW = {
  plan: '[[section]]\nname = "Hall"\nrows = 5\nseats = 10',
  prices: 'currency = "EUR"\ntax = 7\ntype = { id = "adult" }\nprices = { Hall = 30 }',
  policy: 'bank_transfer = { account_holder = "Hall", iban = "DE89370400440532013000", pay_within = "7 days" }',
  top: 'organiser = "Playhouse"',
};

async function order(shop, total) {
  await shop.locator("#pay", { hasText: total }).waitFor();
  await shop.fill("[name=name]", "Ada Byron");
  await shop.fill("[name=email]", EMAIL);
  await shop.click("#pay");
}

async function pay(shop, total) {
  await order(shop, total);
  await shop.click("button[value=pay]:not(#pay)");
  await shop.locator(".ticket .qr").first().waitFor();
}

test("a gift card is bought online, and pays in parts for other events", async (t) => {
  const cluster = await Cluster.start();
  t.after(() => cluster.stop());
  const [node] = cluster.nodes;
  const page = await tab(t, { node });
  const dialog = page.locator("dialog[open]");
  const visitor = () => tab(t, { node, key: null, origins: [cluster.shop, cluster.provider.url] });

  await go(page, "#/gift-cards");
  await press(page, "Sell gift cards");
  await dialog.locator("[name=currency]").selectOption("EUR");
  // The organiser has no event yet.
  await dialog.locator("[name=organiser][required]").fill("Playhouse");
  await inspect(page, "gift-cards-new");
  await press(dialog, "Put on sale");
  await page.waitForURL(/#\/events\/\d+/);
  const seller = /events\/(\d+)/.exec(page.url())[1];
  await go(page, `#/events/${seller}`);
  await page.locator(`a[href="#/events/${seller}/prices"]`).first().waitFor();
  assert.doesNotMatch(await page.innerText("main"), /Waiting room|Check-in|another hall|300,000/);
  const [first, second] = [await cluster.event(SHOW), await cluster.event(SHOW)];

  const shop = await visitor();
  await shop.goto(`${cluster.shop}/en/e/${seller}`);
  await picture(shop, "gift-cards-shop");
  await shop.goto(`${cluster.shop}/en/e/${seller}/tickets`);
  await picture(shop, "gift-cards-picker");
  await shop.locator('input[aria-label*="€50"]').fill("1");
  await shop.click("#continue");
  await shop.fill("[name=to_email0]", "friend@buyer.example");
  await shop.fill("[name=to_message0]", "Enjoy <b>the show</b> at win.example");
  await pay(shop, /50\.00/);
  await picture(shop, "gift-cards-order");
  const [code] = CODE.exec(await shop.innerText("main"));
  assert.doesNotMatch((await cluster.email(EMAIL, new RegExp(code))).all, /at the entrance/);
  const present = (await cluster.email("friend@buyer.example", new RegExp(code))).all;
  assert.match(present, /Enjoy <b>the show<\/b> at win\. example/);
  assert.doesNotMatch(present, /\/o\//);
  await shop.getByText("Sent to friend@buyer.example").waitFor();
  await press(shop, "Check balance");
  await shop.getByText("Balance: €50.00").waitFor();
  await picture(shop, "gift-cards-balance");

  async function enterCode(buyer, events) {
    for (const id of events) {
      await buyer.goto(`${cluster.shop}/en/e/${id}/tickets?quantity=1`);
      await buyer.click("#continue");
      await buyer.locator("#pay").waitFor();
    }
    await buyer.locator("summary", { hasText: "gift card" }).last().click();
    await buyer.locator("input[name$=code]:not([name^=billing])").last().fill(code.toLowerCase());
    await buyer.locator("button[id$=apply]").last().click();
  }
  await enterCode(shop, [first, second]);
  await shop.locator("#pay", { hasText: /10\.00/ }).waitFor();
  await picture(shop, "gift-cards-basket");
  await shop.check("[value=bank_transfer]");
  await order(shop, /10\.00/);
  await shop.getByText(/DE89/).first().waitFor();
  await picture(shop, "gift-cards-transfer");
  const other = await visitor();
  await enterCode(other, [second]);
  await other.getByText(/reserved for another order/).waitFor();

  const transfers = `/v1/events/${first}/bank-transfers`;
  const [{ order_id }] = (await node.call("GET", transfers)).transfers;
  await node.call("POST", `${transfers}/${order_id}/receipts`, {});
  await cluster.email(EMAIL, /Paid by gift card/);
  await node.call("POST", `/v1/events/${first}/orders/${order_id}/refund`, {
    reason: "ill",
  });
  await cluster.email(EMAIL, /credited to your gift card/);
  await other.locator("#apply").click();
  await order(other, "Pay with gift card");
  await other.locator(".ticket .qr").first().waitFor();
  await node.call("POST", `/v1/events/${second}/orders/${order_id}/refund`, {
    reason: "ill",
  });

  await go(page, `#/events/${first}/sell?best=1`);
  await page.locator("summary", { hasText: "Gift voucher" }).click();
  await page.getByLabel("Gift voucher").fill(code);
  await page.getByLabel("Cash received").fill("10");
  const [sold] = await Promise.all([page.waitForResponse(/counter\/orders/), press(page, "Sell 1 ticket · €10.00")]);
  await go(page, `#/events/${first}/orders/${(await sold.json()).order_id}`);
  await press(page, "Credit to a gift card");
  await dialog.locator("[name=reason]").fill("ill");
  await press(dialog, "Credit to a gift card");
  await dialog.getByText("Gift card €10.00").waitFor();
  await inspect(page, "gift-cards-refund");
  await press(dialog, "Close");

  await go(page, "#/gift-cards");
  await page.getByText("€30.00").waitFor();
  await inspect(page, "gift-cards");
  await page.getByLabel("Gift card code").focus();
  await read(page, code, { layout: "german", capsLock: "linux" });
  await dialog.waitFor();
  await inspect(page, "gift-cards-card");
  await press(dialog, "Block card");
  await page.getByText("Blocked").waitFor();

  await page.getByRole("link", { name: "Sell at the counter" }).click();
  await page.getByRole("button", { name: /€25/ }).last().click();
  await press(page, /Sell 1 ticket/);
  await page.locator(".ticket", { hasText: CODE }).waitFor();
  await inspect(page, "gift-cards-counter");
});
