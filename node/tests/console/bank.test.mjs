// Staff upload one statement for two events, and decide the bookings that it leaves open.

import assert from "node:assert/strict";
import { test } from "node:test";

import { Node, read } from "../support/node.mjs";
import { go, inspect, press, tab } from "./browser.mjs";

const POLICY = '[bank_transfer]\naccount_holder = "Opera"\niban = "DE89370400440532013000"\npay_within = "7 days"';

test("bank book", async (t) => {
  const node = await Node.start();
  t.after(() => node.stop());

  async function order(name) {
    const about = new URLSearchParams({ name, organiser: "Opera", starts_at: "2099-02-01T19:30:00+01:00" });
    const { event_id: id } = await node.call("POST", `/v1/events?${about}`, read("config/plans/theatre.json"));
    const api = `/v1/events/${id}`;
    const prices = (await node.call("GET", `${api}/terms`)).categories.map((category) => `"${category}" = 40`);
    await node.call(
      "PUT",
      `${api}/prices`,
      `currency = "EUR"\ntype = { id = "Adult" }\n[prices]\n${prices.join("\n")}`,
    );
    await node.call("PUT", `${api}/policy`, POLICY);
    await node.call("PUT", `${api}/listing`, { kind: "opera", city: "Berlin", zone: "Europe/Berlin" });
    await node.call("POST", `${api}/open`);
    const page = await tab(t, { node, key: null, origins: [node.shop] });
    await page.goto(`${node.shop}/en/e/${id}/tickets?quantity=2`);
    await page.click("#continue");
    await page.fill("input[name=name]", "Buyer");
    await page.fill("input[name=email]", "buyer@example.org");
    await page.click("#pay");
    const received = async () => (await node.call("GET", `${api}/bank-transfers?search=RF`)).transfers[0].received;
    return { id, reference: await page.innerText("#reference"), received };
  }

  const [aida, tosca] = [await order("Aida"), await order("Tosca")];
  const office = await tab(t, { node, key: await node.organiser("Opera") });
  const dialog = office.getByRole("dialog").last();
  const booking = (text) => office.locator("main .charge", { hasText: text });
  const listed = (count) => office.getByText(`To decide (${count})`).waitFor();
  async function choose(...rows) {
    await press(office, "Upload statement");
    const buffer = Buffer.from(["Date,Wieviel,Reference", ...rows].join("\n"));
    await dialog.locator("input[type=file]").setInputFiles({ name: "bank.csv", mimeType: "text/csv", buffer });
  }

  await go(office, "#/bank");
  const rows = [`80,${aida.reference.slice(0, 18)}`, `50,${tosca.reference}`, "35,<b>Rest</b>", "9,Rent", "7,Gift"];
  await choose(...rows.map((row) => `2026-09-04,${row}`));
  await dialog.getByLabel("Wieviel").selectOption("amount");
  await inspect(office, "bank-upload");
  await press(dialog, "Upload statement");
  await dialog.getByText("Bank bookings to decide: 3").waitFor();
  await inspect(office, "bank-result");
  await press(dialog, "Close");
  await listed(3);
  await choose(`2026-09-07,-80,Reversal ${aida.reference}`);
  await press(dialog, "Upload statement");
  await press(dialog, "Close");
  await go(office, "#/");
  await office.getByText("Bank bookings to decide: 4").click();
  await listed(4);
  await inspect(office, "bank-open");

  await press(booking("<b>Rest</b>"), "Assign to order");
  await dialog.locator("[name=event_id]").selectOption(String(tosca.id));
  await dialog.getByRole("searchbox").fill("buyer@example.org");
  await dialog
    .locator("option:checked", { hasText: tosca.reference.replaceAll(" ", "") })
    .waitFor({ state: "attached" });
  await dialog.locator("[name=amount]").fill("30");
  await inspect(office, "bank-assign");
  await press(dialog, "Assign to order");
  await press(booking("€5.00 unassigned"), "Record as paid back");
  await press(dialog, "Record as paid back");
  await listed(3);
  await press(office, "Accept reversal");
  await press(dialog, "Accept reversal");
  await listed(2);
  assert.deepEqual([await aida.received(), await tosca.received()], [0, 8000]);

  await press(office, "Dismiss all unmatched");
  await press(dialog, "Dismiss all unmatched");
  await listed(0);
  await office.getByRole("link", { name: "All bookings" }).click();
  await press(booking("€9.00"), "Reopen");
  await listed(1);
  await inspect(office, "bank-all");
});
