// The details of a series, their overrides, and copies of an event.

import assert from "node:assert/strict";
import { test } from "node:test";

import { go, inspect, press, rig, tab } from "./browser.mjs";

/** Returns a list that collects the page's writes. */
function writesOf(page) {
  const writes = [];
  page.on("request", (one) => one.method() !== "GET" && writes.push(one.url().replace(/.*events\/\d+/, "")));
  return writes;
}

test("one request corrects a series, and an override stays until it is removed", async (t) => {
  const { node } = rig;
  const id = await node.theatre("Twelth Night");
  const path = `/v1/events/${id}`;
  await node.sell(id, 1);
  const { performances } = await node.call("POST", `${path}/series`, { every: "day", count: 4 });
  await node.call("PATCH", `/v1/events/${performances[2].event_id}`, { name: "Gala" });
  const all = async (field) => (await node.call("GET", `${path}/series`)).events.map((one) => one[field]);
  const page = await tab(t);
  await go(page, `#/series/${id}`);
  const writes = writesOf(page);
  await press(page, "Edit series");
  const dialog = page.getByRole("dialog");
  await dialog.locator("[name=name]").fill("Twelfth Night");
  await dialog.locator("[name=venue]").fill("Großes Haus");
  await dialog.getByLabel("Same place").check();
  await inspect(page, "series-edit");
  await press(dialog, "Save");
  await page.getByRole("heading", { name: "Twelfth Night" }).waitFor();
  assert.deepEqual(writes, ["/series/details"]);
  assert.deepEqual(await all("name"), ["Twelfth Night", "Twelfth Night", "Gala", "Twelfth Night"]);
  assert.deepEqual(await all("venue"), Array(4).fill("Großes Haus"));
  assert.equal((await node.call("GET", `${path}/returns`)).fate, "as planned");
  await inspect(page, "series-overrides");

  await page.getByRole("link", { name: "Differs from the series" }).click();
  await press(page, "Use series details");
  await inspect(page, "series-reset");
  await press(dialog, "Save");
  await page.getByRole("heading", { name: "Twelfth Night" }).waitFor();
  assert.deepEqual(await all("name"), Array(4).fill("Twelfth Night"));

  // A real move offers refunds.
  await node.call("PATCH", `${path}/series/details`, { venue: "Zelt" });
  assert.equal((await node.call("GET", `${path}/returns`)).fate, "postponed");
});

test("one request copies last year's event, with its entry times", async (t) => {
  const { node } = rig;
  const id = await node.theatre("Gala 2020", { open: false });
  await node.call("PATCH", `/v1/events/${id}`, { starts_at: "2020-02-01T19:30:00+01:00" });
  await node.call("PUT", `/v1/events/${id}/policy`, "entry.from = 2020-02-01T18:30:00+01:00");
  const page = await tab(t);
  await go(page, `#/events/${id}/details`);
  const writes = writesOf(page);
  await press(page, "Copy event");
  const dialog = page.getByRole("dialog");
  await dialog.locator("[name=name]").fill("Gala 2099");
  await dialog.locator("[name=start]").fill("2099-02-07T20:00");
  await inspect(page, "copy");
  await dialog.getByRole("button", { name: /^Copy/ }).click();
  await page.getByRole("heading", { name: "Gala 2099" }).waitFor();
  assert.deepEqual(writes, ["/copy"]);
  const { source } = await node.call("GET", `/v1/${/events\/\d+/.exec(page.url())[0]}/policy`);
  assert.equal(source, "entry.from = 2099-02-07T19:00:00+01:00");
});
