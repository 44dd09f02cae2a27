// Goods, from their set-up in the console to a purchase with a ticket and their collection at the counter.

import assert from "node:assert/strict";
import { test } from "node:test";

import { Cluster } from "../shop/cluster.mjs";
import { go, inspect, picture, press, tab } from "./browser.mjs";

const EMAIL = "ada@example.org";
const SHOW = {
  plan: '[[section]]\nname = "Hall"\nrows = 5\nseats = 10',
  prices: 'currency = "EUR"\ntype = { id = "adult" }\nprices = { Hall = 30 }',
  top: 'organiser = "Playhouse"',
};

test("a shirt is bought with a ticket and collected once", async (t) => {
  const cluster = await Cluster.start();
  t.after(() => cluster.stop());
  const [node] = cluster.nodes;
  const page = await tab(t, { node });
  const dialog = page.locator("dialog[open]");
  const enter = async (fields) => {
    for (const [name, value] of Object.entries(fields)) await dialog.locator(`[name="${name}"]`).fill(value);
  };

  await go(page, "#/goods");
  await press(page, "Sell goods");
  await dialog.locator("[name=currency]").selectOption("EUR");
  await enter({ organiser: "Playhouse", tax: "19", instructions: "In the foyer" });
  await enter({ article: "Programme", "price.0": "4" });
  await inspect(page, "goods-new");
  await press(dialog, "Start selling");
  await press(page, "Add an article");
  await press(dialog, "Add a variant");
  await enter({ article: "Shirt", "variant.0": "M", "price.0": "20", "stock.0": "1" });
  await enter({ "variant.1": "L", "price.1": "22", "stock.1": "5" });
  await press(dialog, "Save");
  await page.getByRole("row", { name: /Shirt · L/ }).waitFor();
  const show = await cluster.event(SHOW);

  const buyer = await tab(t, { node, key: null, origins: [cluster.shop, cluster.provider.url] });
  await buyer.goto(`${cluster.shop}/en/e/${show}/tickets?quantity=1`);
  await buyer.click("#continue");
  const shirts = buyer.getByRole("group", { name: "Shirt" });
  await shirts.waitFor();
  await picture(buyer, "goods-checkout");
  await shirts.getByRole("button", { name: /L · / }).click();
  await buyer.locator("#pay", { hasText: /52\.00/ }).waitFor();
  await buyer.fill("[name=name]", "Ada Byron");
  await buyer.fill("[name=email]", EMAIL);
  await buyer.click("#pay");
  await buyer.click("button[value=pay]:not(#pay)");
  await buyer.locator("#bought-with a", { hasText: "Merchandise" }).click();
  const code = await buyer.innerText("#collection-code");
  assert.equal(await buyer.locator(".qr").count(), 0);
  assert.match((await cluster.email(EMAIL, new RegExp(code))).all, /In the foyer/);

  await page.fill("[name=code]", code.toLowerCase());
  await press(page, "Find order");
  const order = page.locator(`[role=status] [data-collection="${code}"]`);
  await press(order, "Hand over");
  await order.getByText("Collected", { exact: true }).waitFor();
  await page.getByText("Nothing is waiting.").waitFor();
  assert.equal(await order.getByRole("button", { name: "Hand over" }).count(), 0);
  await inspect(page, "goods");

  await buyer.reload();
  assert.match(await buyer.innerText("#collection"), /1 × Shirt · L[^]*Collected on/);
});
