// What an organiser and a clerk do.

import assert from "node:assert/strict";
import { test } from "node:test";

import { until } from "../support/program.mjs";
import { figure, go, picture, press, rig, tab } from "./browser.mjs";

const summary = (id) => rig.node.call("GET", `/v1/events/${id}`);
const idOf = (page) => /events\/(\d+)/.exec(page.url())[1];

test("500 visitors wait in the room of a copy, and buy", async (t) => {
  const [page, id] = [await tab(t), await rig.node.theatre("Aida")];
  await go(page, `#/events/${id}`);
  await press(page, "Simulate 500 buyers");
  await page.getByRole("heading", { name: "Aida (rehearsal)" }).waitFor();
  await until("visitors wait and buy", async () => Number(await figure(page, "Sold")) > 150);
  assert.ok(Number(await figure(page, "Admitted")) > 100);
  await picture(page, "rehearsal-now");
  await page.getByLabel("Show").first().selectOption("time");
  await page.getByText("Not sold").waitFor();
  await picture(page, "rehearsal-time-to-sale");
  await go(page, `#/events/${idOf(page)}/queue`);
  await press(page, "Set admission rate");
  await page.getByLabel("Maximum visitors per minute").fill("120");
  await press(page.getByRole("dialog"), "Set admission rate");
  await until(
    "the pace is set",
    async () => (await rig.node.call("GET", `/v1/events/${idOf(page)}/queue`)).per_minute === 120,
  );
  await press(page, "Pause admission");
  await page.getByText("Admission paused").waitFor();
  await picture(page, "rehearsal-queue");
  assert.equal((await summary(id)).orders, 0);
  const funnel = (await rig.node.call("GET", `/v1/events/${idOf(page)}/reports/funnel`)).rows.map(([, count]) => count);
  assert.deepEqual(
    funnel,
    funnel.toSorted((a, b) => b - a),
  );
  assert.equal(funnel.length, 6);
});

test("a clerk sells, finds and refunds by keyboard alone", async (t) => {
  const [page, id] = [await tab(t), await rig.node.theatre("Tosca")];
  const { keyboard } = page;
  const tabTo = (pattern) =>
    until(`focus on ${pattern}`, async () => {
      await keyboard.press("Tab");
      return pattern.test(
        await page.evaluate(
          () =>
            document.activeElement.ariaLabel ??
            (document.activeElement.labels?.[0] ?? document.activeElement).textContent,
        ),
      );
    });
  await go(page, `#/events/${id}`);
  await keyboard.type("gs");
  await page.getByText("Best seats").waitFor();
  await tabTo(/^Seat map/);
  for (const key of ["ArrowRight", "ArrowDown", "ArrowRight"]) await keyboard.press(key);
  await page.getByText(/Stalls, Row B, Seat \d+ .* Available/).waitFor();
  await keyboard.press("Enter");
  await page.getByRole("button", { name: /Sell 1 ticket/ }).waitFor();
  await tabTo(/^Name/);
  await keyboard.type("Zoë <b>Müller</b>\n");
  await page.getByText("Sold: order 1").waitFor();

  await keyboard.type("/MÜLLER\n");
  await page.getByText("Zoë <b>Müller</b>").waitFor();
  await keyboard.press("Enter");
  await page.locator(".card-head", { hasText: "Order 1" }).getByText("Paid").waitFor();
  await tabTo(/^Refund tickets$/);
  await keyboard.press("Enter");
  await page.getByRole("button", { name: "Refund 1 ticket · €78.00" }).waitFor();
  await picture(page, "refund");
  await tabTo(/^Reason/);
  await keyboard.type("ill\n");
  await page.getByText("Pay €78.00 back to the buyer (Cash).").waitFor();
  assert.equal((await summary(id)).seats.sold, 0);
});

test("refunding many takes the orders that were counted, and no others", async (t) => {
  const [page, id] = [await tab(t), await rig.node.theatre("Salome")];
  for (const name of ["School A", "Somebody", "School B"]) await rig.node.sell(id, 1, { name });
  await go(page, `#/events/${id}/orders?q=school`);
  await press(page, "Refund all matching orders");
  await page.getByLabel("Reason").fill("no bus");
  await rig.node.sell(id, 1, { name: "School C" });
  await press(page, "Refund 2 orders, €156.00");
  await page.getByRole("dialog").waitFor({ state: "detached" });
  const { rows } = await rig.node.call("GET", `/v1/reports/orders?event=${id}&state=paid`);
  assert.deepEqual(
    rows.map((row) => row[2]),
    ["School C", "Somebody"],
  );
});

test("a double click, a lost answer and a reload each make one order", async (t) => {
  const [page, id] = [await tab(t), await rig.node.theatre("Carmen")];
  const sell = page.getByRole("button", { name: /Sell 2 tickets/ });
  await go(page, `#/events/${id}/sell?best=2`);
  await sell.dblclick();
  await page.getByText("Sold: order 1").waitFor();

  await go(page, `#/events/${id}/sell?best=2`);
  await page.route("**/counter/orders", async (route) => (await route.fetch(), route.abort()), { times: 1 });
  await sell.click();
  await page.getByText("Result not confirmed").waitFor();
  await picture(page, "unknown-outcome");
  // A node that has just come back has no leader yet, which says nothing of the first try.
  await page.route(
    "**/counter/orders",
    (route) => route.fulfill({ status: 503, json: { status: 503, reason: "NO_LEADER", retry: "later" } }),
    { times: 1 },
  );
  await Promise.all([page.waitForResponse("**/counter/orders"), press(page, "Retry")]);
  await page.waitForSelector("form[aria-busy]", { state: "detached" });
  await press(page, "Retry");
  await page.getByText("Sold: order 2").waitFor();

  await go(page, `#/events/${id}/sell?best=2`);
  let isPlaced = false;
  await page.route("**/counter/orders", async (route) => (isPlaced = (await route.fetch()).ok()), { times: 1 });
  await sell.click();
  await until("the order is placed, and its answer is not there", () => isPlaced);
  await page.reload();
  await page.getByText("Sold: order 3").waitFor();

  await go(page, `#/events/${id}/sell?best=4`);
  await page
    .getByLabel(/^Ticket type/)
    .last()
    .selectOption("child");
  await page.getByText("€39.00").waitFor();
  await page.getByText("Email and promo code").click();
  await page.getByLabel("Promo code", { exact: true }).fill("x".repeat(60));
  await page.keyboard.press("Tab");
  await page.getByText("Check the details you entered").waitFor();
  await until("the cart is held again", async () => (await summary(id)).seats.held === 4);
  await go(page, "#/");
  await until("the cart that was left is released", async () => (await summary(id)).seats.held === 0);
  const { orders, seats } = await summary(id);
  assert.deepEqual([orders, seats.sold], [3, 6]);
});

test("a browser in Shanghai makes and shows an event by Berlin's clocks", async (t) => {
  const page = await tab(t, { timezoneId: "Asia/Shanghai" });
  await go(page, "#/new");
  await page.getByLabel(/^Organiser/).fill("Opera");
  await page.getByLabel("Sell real tickets").check();
  await page.getByLabel("Standing or unreserved").check();
  await page.getByLabel("Event name").fill("Lesung");
  await page.getByLabel("Venue time zone").selectOption("Europe/Berlin");
  await page.getByLabel(/^Capacity/).fill("240");
  await page.getByLabel("Date and time").fill("2099-03-29T02:30");
  await press(page, "Create event");
  await page.getByText("2099-03-29 02:30 does not exist in Europe/Berlin").waitFor();
  await picture(page, "create");
  await page.getByLabel("Date and time").fill("2099-07-01T19:30");
  await press(page, "Create event");
  const start = page.locator(".heading time");
  assert.match(await start.innerText(), /1 Jul 2099.* 19:30 CEST/);
  assert.match(await start.getAttribute("title"), /2 Jul 2099.* 0?1:30/);
  const event = await summary(idOf(page));
  assert.deepEqual([event.starts_at, event.seats.total], ["2099-07-01T17:30:00Z", 240]);
});

test("an organiser blocks seats, publishes texts, and copies the event with all of it", async (t) => {
  const [page, id] = [await tab(t), await rig.node.theatre("Norma")];
  await rig.node.call("POST", `/v1/events/${id}/block`, { names: ["Stalls/C"] });
  await go(page, `#/events/${id}`);
  await page.locator("canvas").press("ArrowRight");
  await page.getByText("Stalls, Row A").waitFor();
  await page.locator("canvas").press("Enter");
  await press(page, "Block 1 seat");
  await page.getByLabel("Reason").fill("press");
  await press(page.getByRole("dialog"), "Block 1 seat");
  await page.getByText("Select seats to block").waitFor();

  await go(page, `#/events/${id}/details`);
  await press(page, "Add a language");
  await page.getByLabel("For example: en or zh").fill("zh");
  await page.getByLabel("Title").fill("诺尔玛");
  await press(page, "Save");
  await page.getByText("Saved").waitFor();
  await page.waitForSelector("main:not([aria-busy])");
  await press(page, "Copy event");
  await page.getByRole("dialog").getByLabel("Start").fill("2099-02-02T19:30");
  await press(page.getByRole("dialog"), "Copy event");
  await page.getByText("Not published", { exact: true }).waitFor();
  const ids = [id, idOf(page)];
  const both = (tail) =>
    Promise.all(
      ids.map(async (one) => ({
        ...(await rig.node.call("GET", `/v1/events/${one}${tail}`)),
        event_id: 0,
        draft: false,
        draft_access: undefined,
      })),
    );
  for (const tail of ["/blocked", "/layout", "/plan", "/prices", "/listing"]) {
    assert.deepEqual(...(await both(tail)), tail);
  }
  await go(page, "#/events?q=诺尔");
  await page.getByText("2 events").waitFor();
});

test("hold time is edited in minutes, and saving keeps odd seconds", async (t) => {
  const [page, id] = [await tab(t), await rig.node.theatre("Fidelio")];
  await rig.node.call("PUT", `/v1/events/${id}/rules`, { ...(await summary(id)).rules, hold_ttl_s: 100 });
  const hold = page.getByLabel("Hold time (minutes)");
  for (const [minutes, seconds] of [
    ["1.67", 100],
    ["7.5", 450],
  ]) {
    await go(page, `#/events/${id}/details`);
    assert.equal(await hold.inputValue(), "1.67");
    await hold.fill(minutes);
    const before = await hold.elementHandle();
    await hold.press("Enter");
    await before.waitForElementState("hidden");
    assert.equal((await summary(id)).rules.hold_ttl_s, seconds);
  }
});

test("the page greys while its node is dead, and is right again afterwards", async (t) => {
  const [page, id] = [await tab(t), await rig.node.theatre("Otello")];
  await rig.node.sell(id, 3);
  await go(page, `#/events/${id}`);
  await page.getByText("Seats by section").click();
  await page.locator(".map tbody tr").first().waitFor();
  await rig.node.kill();
  const killedAt = Date.now();
  await page.getByText("No response from the server since").waitFor();
  t.diagnostic(`grey after ${Date.now() - killedAt} ms`);
  assert.match(await page.locator(".map").evaluate((map) => getComputedStyle(map).filter), /grayscale/);
  await picture(page, "stale");
  await rig.node.start();
  await until("the node is back", () =>
    fetch(`${rig.node.url}/readyz`).then(
      ({ ok }) => ok,
      () => false,
    ),
  );
  await rig.node.sell(id, 2);
  const onMap = async () =>
    (await page.locator(".map td[data-label=Sold]").allInnerTexts()).reduce((sum, text) => sum + Number(text), 0);
  await until(
    "figures and map are those of the API",
    async () => (await figure(page, "Sold")) === "5" && (await onMap()) === 5,
  );
  assert.equal(await page.locator("body.stale").count(), 0);
});
