// An online event, from its link in the console to the buyer who joins.

import assert from "node:assert/strict";
import { test } from "node:test";

import { Cluster } from "../shop/cluster.mjs";
import { until } from "../support/program.mjs";
import { go, inspect, press, tab } from "./browser.mjs";

const EMAIL = "viewer@example.org";

test("only the holder of a valid ticket is led to an online event's current link", async (t) => {
  const cluster = await Cluster.start();
  t.after(() => cluster.stop());
  const [node] = cluster.nodes;
  const id = await cluster.event({
    plan: '[[section]]\nname = "Stream"\nplaces = 50',
    prices: 'currency = "EUR"\ntype = [{ id = "adult" }]\nprices = { Stream = { adult = 10 } }',
    top: 'organiser = "Playhouse"',
    tables: '[online]\nnote = "Passcode 4711"',
  });
  const shop = await tab(t, { node, key: null, origins: [cluster.shop, cluster.provider.url] });
  await shop.goto(`${cluster.shop}/en/e/${id}`);
  const markup = JSON.parse(await shop.locator("script[type='application/ld+json']").textContent());
  assert.equal(markup.eventAttendanceMode, "https://schema.org/OnlineEventAttendanceMode");
  assert.match(await shop.locator(".hero .facts").innerText(), /Online/);
  assert.doesNotMatch(await shop.content(), /The playhouse|Passcode/);

  await shop.goto(`${cluster.shop}/en/e/${id}/tickets?quantity=1`);
  await shop.click("#continue");
  await shop.fill("input[name=name]", "Ada Byron");
  await shop.fill("input[name=email]", EMAIL);
  await shop.click("#pay");
  await shop.click("button[value=pay]:not(#pay)");
  await shop.getByText("Passcode 4711").waitFor();
  const onPage = cluster.shop + (await shop.getByRole("link", { name: "Join online" }).getAttribute("href"));
  const emailed = (await cluster.email(EMAIL, /\/j\//)).links.find((link) => link.includes("/j/"));
  /** Returns the status, or where the shop sends the visitor. It never leaves the shop. */
  async function follow(link) {
    const response = await fetch(link, { redirect: "manual" });
    const location = response.headers.get("location");
    return location?.startsWith("/") ? follow(cluster.shop + location) : (location ?? response.status);
  }
  const targets = () => Promise.all([onPage, emailed].map(follow));
  assert.deepEqual(await targets(), [200, 200]);

  const page = await tab(t, { node });
  const dialog = page.getByRole("dialog");
  await go(page, `#/events/${id}/products`);
  await page.getByText("There is no link yet").waitFor();
  await press(page, "Change the online link");
  await dialog.locator("[name=url]").fill("https://stream.example/first");
  await inspect(page, "online-link");
  await press(dialog, "Save");
  await dialog.waitFor({ state: "detached" });
  assert.deepEqual(await targets(), Array(2).fill("https://stream.example/first"));
  await cluster.ctl("events", "online", id, "--link", "https://stream.example/second");
  assert.deepEqual(await targets(), Array(2).fill("https://stream.example/second"));

  const [address] = shop.url().split("?");
  const calendar = (await (await fetch(`${address}/event.ics`)).text()).replaceAll("\r\n ", "");
  assert.ok(calendar.includes(`URL:${onPage}`) && calendar.includes("LOCATION:Online"), calendar);
  for (const text of [calendar, await (await fetch(address)).text()]) assert.doesNotMatch(text, /stream\.example/);

  const order_id = await until(
    "the order is listed",
    async () => JSON.parse(await cluster.ctl("--json", "orders", "list", "--event", id)).orders[0]?.order_id,
  );
  await cluster.call("POST", `/v1/events/${id}/orders/${order_id}/tickets/1/reissue`);
  assert.deepEqual(await targets(), [410, 410]);
  await shop.reload();
  const renewed = cluster.shop + (await shop.getByRole("link", { name: "Join online" }).getAttribute("href"));
  assert.equal(await follow(renewed), "https://stream.example/second");
  await cluster.call("POST", `/v1/events/${id}/orders/${order_id}/refund`, { reason: "ill" });
  assert.equal(await follow(renewed), 410);
});
