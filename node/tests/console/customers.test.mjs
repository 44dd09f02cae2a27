// Customers: from an order to its customer, merging, the report of returning buyers, correction and erasure.

import assert from "node:assert/strict";
import { test } from "node:test";

import { go, inspect, press, rig, tab } from "./browser.mjs";

test("a manager merges a duplicate, finds the returning buyer, corrects the address and erases", async (t) => {
  const [tosca, aida] = [await rig.node.theatre("Tosca"), await rig.node.theatre("Aida")];
  const name = "<b>Ada</b> Byron";
  const { order_id } = await rig.node.sell(tosca, 2, { name, email: "ada@buyer.example" });
  await rig.node.sell(aida, 1, { name, email: "ada@work.example" });
  const page = await tab(t);
  const dialog = page.locator("dialog[open]");
  await go(page, "#/customers");
  await page.getByText("2 customers").waitFor();
  await inspect(page, "customers");

  await go(page, `#/events/${tosca}/orders/${order_id}`);
  await page.getByRole("link", { name: "Customer history" }).click();
  await press(page, "Merge a duplicate");
  await dialog.getByText("ada@work.example").waitFor();
  await inspect(page, "customer-merge");
  await press(dialog, "Choose");
  await press(dialog, "Merge");
  await page.getByText("Merged with ada@work.example").waitFor();
  assert.equal(await page.locator("main tbody tr").count(), 2);
  await inspect(page, "customer");

  await go(page, `#/events/${tosca}/reports?report=returning-buyers`);
  await inspect(page, "returning-buyers");
  await page.getByRole("link", { name }).click();
  await press(page, "Correct email address");
  await dialog.locator("[name=email]").fill("ada@new.example");
  await press(dialog, "Save");
  await page.locator("td", { hasText: "ada@new.example" }).nth(1).waitFor();

  await press(page, "Erase personal data");
  await press(dialog, "Erase personal data");
  await page.getByText("No customers found").waitFor();
});

test("a manager tags buyers by rule and by hand, and filters by the tag", async (t) => {
  const [norma, other] = [await rig.node.theatre("Norma"), await rig.node.theatre("Carmen")];
  await rig.node.sell(norma, 1, { name: "Bo Lind", email: "bo@buyer.example" });
  await rig.node.sell(other, 1, { name: "Cem Kaya", email: "cem@buyer.example" });
  const page = await tab(t);
  const dialog = page.locator("dialog[open]");
  await go(page, "#/tags");
  await press(page, "New tag");
  await dialog.locator("[name=name]").fill("<i>Bel canto");
  await press(dialog, "Save");
  await press(page, "Add a rule");
  assert.match(await dialog.locator("select").textContent(), /Norma, Sun, 1 Feb 2099, 19:30 CET/);
  await dialog.locator("select").selectOption({ index: 2 });
  await dialog.locator("[name=product]").fill("stalls");
  await inspect(page, "tag-rule");
  await press(dialog, "Add");
  await page.getByRole("link", { name: "1 customer" }).waitFor();
  await inspect(page, "tags");

  await go(page, "#/customers?q=cem@buyer.example");
  await page.getByRole("link", { name: "Cem Kaya" }).click();
  await press(page, "Add a tag");
  await dialog.locator("[name=name]").fill(" <I>BEL  CANTO");
  await press(dialog, "Add");
  await page.getByRole("link", { name: "<i>Bel canto" }).click();
  await page.getByText("2 customers").waitFor();
  await inspect(page, "customers-by-tag");

  await go(page, "#/tags");
  await press(page, "Delete tag");
  await press(dialog, "Delete");
  await page.getByText("No tags").waitFor();
});
