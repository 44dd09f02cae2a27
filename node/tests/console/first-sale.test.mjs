// From the first start of a node to a scanned ticket. It needs a node of its own, because any use of a key ends the
// link.

import assert from "node:assert/strict";
import { test } from "node:test";

import { picture, press, rig, tab } from "./browser.mjs";

const idOf = (page) => /events\/(\d+)/.exec(page.url())[1];

test("two clicks lead from the first start to a ticket that opens the gate", async (t) => {
  const page = await tab(t, { key: null });
  await page.goto(rig.node.link);
  await page.getByText("Get started").waitFor();
  assert.doesNotMatch(page.url(), /enter/);
  await picture(page, "first-1-start");
  await press(page, /Sample theatre/);
  await page.getByText("two-or-more").first().waitFor();
  await picture(page, "first-2-cart");
  await press(page, /Sell 2 tickets/);
  const code = await page.locator(".ticket").first().getAttribute("data-code");
  t.diagnostic(`from the process's start to the ticket: ${Date.now() - rig.startedAt} ms`);
  assert.match(await page.locator(".ticket .place").first().innerText(), /^Stalls, Row [A-Z], Seat \d+$/);
  await picture(page, "first-3-sold");
  assert.equal((await rig.node.call("POST", `/v1/events/${idOf(page)}/tickets/check`, { code })).is_good, true);

  await press(page, "Scan this ticket");
  await press(page, "Check in");
  await page.getByText("Welcome").waitFor();
  await picture(page, "first-4-gate");

  const second = await tab(t, { key: null });
  await second.goto(rig.node.link);
  await second.getByText("this link has already been used").waitFor();
  await picture(second, "sign-in");
  await press(second, "Use an API key");
  await second.getByLabel("API key").fill(rig.node.key);
  await press(second, "Sign in");
  await second.locator(".event-list").getByRole("link", { name: "First night" }).waitFor();
  assert.equal(await second.evaluate(() => document.cookie + JSON.stringify(localStorage)), "{}");
  await press(second, "Sign out");
  await second.getByLabel("Email or username").waitFor();
  assert.equal(await second.evaluate(async () => (await fetch("/v1/events")).status), 401);
});
