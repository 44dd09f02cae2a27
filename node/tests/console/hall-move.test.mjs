// An organiser moves a performance to a smaller hall.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import test from "node:test";

import { go, inspect, press, rig, tab } from "./browser.mjs";

const STUDIO = `[[section]]
name = "Front"
rows = 1
seats = 4
[[section]]
name = "Back"
rows = 4
seats = 10
wheelchair = "1/1"
companion = "1/2"`;

test("an organiser adjusts the proposed seats, and the old ticket admits to the new one", async (t) => {
  const { node } = rig;
  const id = await node.theatre("Tosca");
  const { plan } = await node.call("POST", "/v1/plans/convert", STUDIO);
  await node.call("PUT", `/v1/halls/${randomUUID()}`, { name: "Studio", organiser: "Opera", version: 0, plan });
  const order = await node.sell(id, 1);
  for (const size of [3, 2]) await node.sell(id, size);

  const page = await tab(t, { key: await node.organiser("Opera") });
  await go(page, `#/events/${id}`);
  await page.getByRole("link", { name: "Move to another hall" }).click();
  await page.getByLabel("New hall").selectOption("Studio");
  await page.getByLabel("Address").fill("1 Quay Street");
  await press(page, "Propose seats");
  await page.getByText("cannot move yet").waitFor();
  assert.ok(await page.getByRole("button", { name: "Review and confirm" }).isDisabled());
  await inspect(page, "hall-move-unplaced");

  await page.getByLabel("Sell the new “Back” as").selectOption({ index: 0 });
  await page.getByText("cannot move yet").waitFor({ state: "detached" });
  const first = page.locator(".move-parties li", { hasText: "Order 1" });
  await first.getByRole("button").click();
  for (const key of ["ArrowRight", "PageDown", "ArrowDown"]) await page.locator("canvas").press(key);
  await inspect(page, "hall-move-adjust");
  await page.locator("canvas").press("Enter");
  await first.getByText("Back, Row 2, Seat 1").waitFor();

  await press(page, "Review and confirm");
  await page.getByRole("dialog").waitFor();
  await inspect(page, "hall-move-confirm");
  await press(page, "Move and notify buyers");
  await page.getByText("The event has moved to Studio.").waitFor();
  const scan = { gate: "north", code: order.tickets[0].code };
  const { passes, place } = await node.call("POST", `/v1/events/${id}/gate/redeem`, scan);
  assert.deepEqual([passes, place], [true, "Back/2/1"]);
});
