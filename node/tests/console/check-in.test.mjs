// The Check-in page: finding a buyer, undoing a scan, the people inside, and pairing a phone.

import assert from "node:assert/strict";
import { test } from "node:test";

import { until } from "../support/program.mjs";
import { figure, go, inspect, press, rig, tab } from "./browser.mjs";
import { openDoor, scan } from "./door.mjs";

async function start(t, role) {
  const id = await rig.node.theatre("Tosca");
  await rig.node.call("PUT", `/v1/events/${id}/policy`, 'entry.doors = "north"');
  const { tickets } = await rig.node.sell(id, 2, { name: "Zoë Müller" });
  const { key } = await rig.node.call("POST", "/v1/keys", { role, organiser: "Opera" });
  const page = await tab(t, { key });
  await go(page, `#/events/${id}/gate`);
  return { page, tickets };
}

test("door staff find a buyer, undo a scan and check everybody out", async (t) => {
  const { page, tickets } = await start(t, "scanner");
  const inside = (count) => until(`${count} inside`, async () => (await figure(page, "Inside now")) === String(count));
  const enter = async (text) => {
    await page.fill("[name=ticket]", text);
    await page.press("[name=ticket]", "Enter");
  };
  await enter(tickets[0].code);
  await inside(1);
  await press(page, "Undo");
  await inside(0);

  await enter("uell");
  await page.getByText("Choose a ticket below").waitFor();
  const rows = page.locator(".door-matches li");
  assert.equal(await rows.count(), 2);
  await press(rows.first(), "Check in");
  await rows.first().getByText("Inside").waitFor();
  await inside(1);
  assert.match(await page.getByRole("group", { name: "People inside by area" }).innerText(), /Stalls\s+1/);
  await inspect(page, "check-in");

  await press(page, "Check everybody out");
  await press(page.getByRole("dialog"), "Check everybody out");
  await inside(0);
  assert.equal(await page.getByRole("button", { name: "Pair a phone" }).count(), 0);
});

test("an organiser pairs a phone, is told about HTTPS, and revokes the pairing", async (t) => {
  const { page, tickets } = await start(t, "organiser");
  const dialog = page.getByRole("dialog");
  await press(page, "Pair a phone");
  await dialog.getByLabel("Phone name").fill("Sam's phone");
  await dialog.getByLabel(/^Doors/).fill("Nord");
  await dialog.getByRole("status").getByText("Nord").waitFor();
  await dialog.getByLabel(/^Doors/).fill("North 1");
  await inspect(page, "pairing-form");
  await press(dialog, "Show the code");
  await dialog.getByText("Phones cannot reach").waitFor();
  const guide = await dialog.getByRole("link", { name: "Set up HTTPS for phones" }).getAttribute("href");
  await inspect(page, "pairing-code");

  const phone = await tab(t, { key: null });
  await openDoor(phone, await dialog.locator(".pairing-link code").innerText());
  assert.match(await scan(phone, tickets[0].typed_number), /✓/);
  await dialog.getByText("The phone is paired.").waitFor();
  await press(dialog, "Close");
  await press(page, "Revoke");
  await press(dialog, "Revoke");
  await page.getByText("No phone is paired").waitFor();

  await go(page, guide);
  await page.getByText("public_url").waitFor();
  await inspect(page, "phone-guide");
});
