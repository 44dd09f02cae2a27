// Opens every page once with real data, and fails on a script error or on a problem that the page shows.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { test } from "node:test";

import { EVENT_PAGES, PAGES } from "../../interfaces/http/console/pages.js";
import { read } from "../support/node.mjs";
import { scriptErrors } from "../support/script-errors.mjs";
import { files, go, rig, tab } from "./browser.mjs";
import { pair, scan } from "./door.mjs";
import { phone, sharedRoom } from "./place.mjs";

/** Creates a series with a sale, a till, a hall and a waiting room. Returns the addresses of all pages. */
async function populate(node) {
  const id = await node.theatre("Aida");
  const queued = await node.theatre("Norma", { open: false });
  const hall = randomUUID();
  await node.call("PUT", `/v1/halls/${hall}`, {
    name: "Playhouse",
    version: 0,
    plan: JSON.parse(read("config/plans/theatre.json")),
  });
  await node.call("POST", `/v1/events/${id}/series`, { dates: ["2099-02-02T19:30"] });
  await node.call("POST", `/v1/events/${id}/block`, { names: ["Stalls/D"], purpose: "press" });
  await node.call("POST", `/v1/events/${queued}/queue`, { lobby_at: "2020-01-01", opens_at: "2099-01-01" });
  await node.call("POST", "/v1/partners", { name: "Web shop" });
  await node.call("POST", "/v1/keys", { log_in: "ada@example.org", role: "organiser", organiser: "Opera" });
  await node.call("POST", "/v1/tills", { name: "Window 1", currency: "EUR", float: 10000, test_mode: true });
  const order = await node.sell(id, 2, { name: "Ada Lovelace", email: "ada@example.org" });
  await node.call("POST", `/v1/events/${id}/gate/redeem`, { gate: "north", code: order.tickets[0].code });
  return [
    ...PAGES.map(({ part }) => (part === "series" ? `#/series/${id}/` : `#/${part}`)),
    ...EVENT_PAGES.map(({ part }) => `#/events/${id}/${part}`),
    `#/events/${id}/orders/${order.order_id}`,
    `#/events/${queued}/queue`,
    "#/halls/new",
    `#/halls/${hall}`,
  ];
}

/** Returns the addresses of a page's own tabs and reports. */
async function subpages(page, address) {
  const links = await page.locator("main nav a:not([aria-current])").evaluateAll((all) => all.map(({ hash }) => hash));
  // These pages' links only change their filters.
  return ["#/accounting", "#/statement"].includes(address) ? [] : links.filter((hash) => hash.startsWith(address));
}

test("every page of the console opens without an error", async (t) => {
  const addresses = new Set(await populate(rig.node));
  const page = await tab(t);
  const errors = await scriptErrors(page);
  const unloaded = new Set(files("node/interfaces/http/console/pages", ".js"));
  page.on("request", (request) => unloaded.delete(`node/interfaces/http${new URL(request.url()).pathname}`));
  for (const address of addresses) {
    await go(page, address);
    // Maps are painted in the next frame.
    await page.evaluate(() => new Promise(requestAnimationFrame));
    for (const problem of await page.locator(".problem").allInnerTexts()) errors.push(`${address}: ${problem}`);
    for (const subpage of await subpages(page, address)) addresses.add(subpage);
  }
  await page.context().clearCookies();
  await page.reload();
  await page.getByLabel("Email or username").waitFor();
  t.diagnostic(`opened ${addresses.size} addresses`);
  assert.deepEqual(errors, []);
  assert.deepEqual([...unloaded], []);
});

test("the door page admits a ticket without an error", async (t) => {
  const id = await rig.node.theatre("Carmen");
  const { tickets } = await rig.node.sell(id, 1);
  const page = await tab(t, { key: null });
  const errors = await scriptErrors(page);
  await pair(page, id, "north");
  await scan(page, tickets[0].code);
  assert.deepEqual(errors, []);
  assert.equal((await rig.node.call("GET", `/v1/events/${id}/gate`)).entered, 1);
});

test("the visitor's page verifies a position without an error", async (t) => {
  const { file, linkOf } = await sharedRoom();
  const { page, open } = await phone(t);
  const errors = await scriptErrors(page);
  assert.match(await open(await linkOf(0), file), /^yes: /);
  assert.deepEqual(errors, []);
});
