// What all pages share: navigation, branding, lists, translated errors, and addresses under a path prefix.

import assert from "node:assert/strict";
import { request } from "node:http";
import { test } from "node:test";

import { httpServer } from "../support/http.mjs";
import { go, inspect, press, rig, tab, texts } from "./browser.mjs";

const PHONE = { viewport: { width: 390, height: 844 } };

test("empty pages say what will appear on them", async (t) => {
  const page = await tab(t, { key: await rig.node.organiser("Newcomer") });
  for (const [part, text] of [
    ["", "Welcome to your box office"],
    ["events", "No events yet"],
    ["orders", "No orders yet"],
  ]) {
    await go(page, `#/${part}`);
    await page.getByText(text).waitFor();
    await inspect(page, `empty-${part}`);
  }
});

test("the organiser's name and colour are shown legibly until sign-out", async (t) => {
  await rig.node.theatre("Aida");
  const page = await tab(t, { key: await rig.node.organiser("Opera") });
  const markColour = () => page.locator(".brand .mark").evaluate((mark) => getComputedStyle(mark).backgroundColor);
  await go(page, "#/events");
  const usual = await markColour();
  for (const color of ["#ffee00", "#000000", "#b3123f"]) {
    await rig.node.call("PUT", "/v1/profile?organiser=Opera", { name: `Opera & ${color}`, color });
    await page.evaluate(() => dispatchEvent(new Event("branding")));
    await page.getByRole("link", { name: `Opera & ${color}` }).waitFor();
    await inspect(page, `brand-${color.slice(1)}`);
  }
  assert.equal(await markColour(), "rgb(179, 18, 63)");
  await press(page, "Sign out");
  await page.getByRole("link", { name: "Onsale" }).waitFor();
  assert.equal(await markColour(), usual);
});

test("a laptop shows all of an event's tabs, and the account", async (t) => {
  const page = await tab(t, { viewport: { width: 1280, height: 800 } });
  await go(page, `#/events/${await rig.node.theatre("Macbeth")}`);
  assert.ok(await page.locator(".tabs").evaluate((row) => row.scrollWidth <= row.clientWidth));
  const { y, height } = await page.getByRole("button", { name: "Sign out" }).boundingBox();
  assert.ok(y + height <= 800);
});

test("a phone has a menu, short lists, and arrows to the tabs that do not fit", async (t) => {
  const [page, id] = [await tab(t, PHONE), await rig.node.theatre("Twelfth Night")];
  await rig.node.call("POST", `/v1/events/${id}/series`, { every: "day", count: 3 });
  await go(page, `#/events/${id}`);
  assert.equal(await page.locator(".tabs-more.left").isVisible(), false);
  await page.locator(".tabs-more.right").click();
  await page.locator(".tabs-more.left").waitFor();
  await press(page, "Menu");
  await inspect(page, "menu");
  const menu = page.getByRole("navigation", { name: "Main" });
  await menu.getByRole("link", { name: "Events" }).click();
  const rows = page.locator(".event-list li", { hasText: "Twelfth Night" });
  assert.match(await rows.innerText(), /3 dates/);
  assert.equal(await menu.isVisible(), false);
  await go(page, "#/events?q=twelfth");
  assert.equal(await rows.count(), 3);
  assert.ok((await rows.first().boundingBox()).height < 100);
});

test("an event without a waiting room causes no failed request, and a cancelled one says so", async (t) => {
  const [page, id] = [await tab(t), await rig.node.theatre("Tosca")];
  const failed = [];
  page.on("response", (response) => response.status() >= 400 && failed.push(response.url()));
  for (const part of ["sell", "queue", "prices", ""]) await go(page, `#/events/${id}/${part}`);
  assert.deepEqual(failed, []);
  await rig.node.call("POST", `/v1/events/${id}/cancel`, { name: "Tosca" });
  await page.locator(".heading .badge", { hasText: "Cancelled" }).waitFor();
});

test("a ticket's refund names its seat, and the order keeps its date and reason", async (t) => {
  const [page, id] = [await tab(t), await rig.node.theatre("Carmen")];
  await go(page, `#/events/${id}/orders/${(await rig.node.sell(id, 3, { name: "Ada Example" })).order_id}`);
  const seat = await page.locator(".ticket .place").nth(1).innerText();
  await press(page, "Refund tickets");
  await page.getByRole("dialog").getByLabel("All tickets").uncheck();
  await page.getByRole("dialog").getByLabel(`${seat} Adult`).check();
  await page.getByLabel("Reason").fill("Blocked <view>");
  await inspect(page, "refund-ticket");
  await press(page, /Refund 1 ticket/);
  await page
    .locator(".timeline li", { hasText: seat })
    .filter({ hasText: "Reason: Blocked <view>" })
    .locator("time")
    .waitFor();
  await inspect(page, "refunded-order");
});

test("unsaved changes are kept until the user discards them", async (t) => {
  const [page, id] = [await tab(t), await rig.node.theatre("Norma")];
  await go(page, `#/events/${id}/details`);
  await page.getByLabel("Event name").fill("Norma II");
  await page.getByRole("link", { name: "Home" }).click();
  await press(page, "Keep editing");
  assert.match(page.url(), /details$/);
  assert.equal(await page.getByLabel("Event name").inputValue(), "Norma II");
  await page.getByRole("link", { name: "Home" }).click();
  await press(page, "Discard changes");
  await page.getByRole("heading", { name: "Home" }).waitFor();
});

test("dates, errors and the scanner are in Chinese", async (t) => {
  const [page, id, zh] = [await tab(t, { locale: "zh-CN" }), await rig.node.theatre("魔笛"), texts("zh")];
  await go(page, `#/events/${id}/sell?best=1`);
  assert.match(await page.locator(".heading time").innerText(), /日周. 19:30 GMT\+1$/);
  await page.getByText(zh["sell.more"]).click();
  await page.getByLabel(zh["sell.code"], { exact: true }).fill("NOSUCH");
  await page.keyboard.press("Tab");
  await page.getByText("该优惠码不适用于此活动").waitFor();

  const [{ code }] = (await rig.node.sell(id, 1)).tickets;
  await rig.node.call("POST", `/v1/events/${id}/gate/redeem`, { gate: "北门", code });
  await page.goto(`${rig.node.url}/gate`);
  await page.getByLabel(zh["scanner.gate"]).fill("南门");
  await page.locator("#event").selectOption(String(id));
  await press(page, zh["scanner.start"]);
  await page.getByLabel(zh["scanner.text"]).fill(code);
  await page.keyboard.press("Enter");
  await page.getByText(/已于 \d+ 秒前从 北门 入场/).waitFor();
  await inspect(page, "scanner-zh");
});

test("the console and the scanner work under a path prefix", async (t) => {
  const proxy = await httpServer(t, (incoming, outgoing) => {
    const { method, headers } = incoming;
    const forwarded = request(rig.node.url + incoming.url.replace(/^\/office/, ""), { method, headers }, (response) =>
      response.pipe(outgoing.writeHead(response.statusCode, response.headers)),
    );
    incoming.pipe(forwarded).on("error", () => outgoing.destroy());
  });
  // The tab fails the test if it requests anything outside this URL.
  const url = `${proxy}/office`;
  const [page, id] = [await tab(t, { node: { url, key: rig.node.key } }), await rig.node.theatre("Otello")];
  await rig.node.sell(id, 1, { email: "ada@example.org" });
  await go(page, `#/events/${id}`);
  await rig.node.call("POST", `/v1/events/${id}/pause`);
  await page.locator(".heading .badge", { hasText: "Paused" }).waitFor();
  for (const hash of await page.locator("nav a").evaluateAll((links) => links.map((link) => link.hash))) {
    await go(page, hash);
    const targets = await page
      .locator("a[href]")
      .evaluateAll((links) => links.filter((link) => link.host === location.host).map((link) => link.href));
    assert.deepEqual(
      [...(await page.locator(".problem").allInnerTexts()), ...targets.filter((href) => !href.includes(url))],
      [],
      hash,
    );
  }
  await page.goto(`${url}/gate`);
  assert.equal(await page.evaluate(async () => (await navigator.serviceWorker.ready).scope), `${url}/gate`);
  await page.locator("#event").selectOption(String(id));
});
