// Staff map a statement without headings, and the organiser's next file needs no mapping.

import assert from "node:assert/strict";
import { test } from "node:test";

import { Node, read } from "../support/node.mjs";
import { go, inspect, press, tab } from "./browser.mjs";

const statement = (day) =>
  ["<b>Gift</b>;40,00;EUR;Valmis;140,00", "Donation;5,00;EUR;Valmis;145,00", "Late;9,00;EUR;Odottaa;"]
    .map((row) => `2026-09-${day};${row}`)
    .join("\n");

test("mapping", async (t) => {
  const node = await Node.start();
  t.after(() => node.stop());
  await node.theatre("Aida");
  const office = await tab(t, { node, key: await node.organiser("Opera") });
  const dialog = office.getByRole("dialog").last();
  await go(office, "#/bank");
  await press(office, "Upload statement");
  const buffer = Buffer.from(statement("04"));
  await dialog.locator("input[type=file]").setInputFiles({ name: "bank.csv", mimeType: "text/csv", buffer });
  await dialog.getByText("Choose a column for: Booking date, Amount, Reference or message.").waitFor();
  async function choose(label, option) {
    const control = await dialog.getByLabel(label, { exact: true }).elementHandle();
    await control.selectOption(option);
    // The next proposal replaces the control.
    await control.waitForElementState("hidden");
  }
  for (const [column, field] of Object.entries({ 1: "date", 2: "text", 3: "amount", 5: "status", 6: "balance" })) {
    await choose(`Column ${column}`, field);
  }
  await choose("Valmis", "booked");
  await dialog.getByText("Say what the marked columns and values mean.").waitFor();
  await inspect(office, "mapping-undecided");
  await choose("Odottaa", "not_booked");
  await press(dialog, "Upload statement");
  await dialog.getByText("Bank bookings to decide: 2").waitFor();
  await dialog.getByText("The bookings match the file's balances.").waitFor();
  await inspect(office, "mapping-result");

  const next = (organiser) =>
    node.call("POST", `/v1/bank/statements?organiser=${organiser}&dry_run=true`, statement("05"));
  const { counts, skipped } = await next("Opera");
  assert.deepEqual([counts, skipped], [{ no_match: 2 }, { not_booked: 1 }]);
  await node.call("POST", "/v1/events?name=Gig&organiser=Club", read("config/plans/theatre.json"));
  assert.deepEqual((await next("Club")).mapping.missing, ["date", "amount", "text"]);
});
