// A sports club goes from an empty server to a scanned season ticket, and renews it for the next season.

import assert from "node:assert/strict";
import { test } from "node:test";

import { until } from "../support/program.mjs";
import { smtpServer } from "../support/smtp.mjs";
import { go, inspect, picture, press, rig, tab } from "./browser.mjs";
import { offline, phone, scan } from "./door.mjs";

const CLICKS_MAX = 40;
const CODE = /S[0-9A-F]{56}/;
const time = (ahead) => `${new Date(Date.now() + ahead * 86_400_000).toISOString().slice(0, 10)}T15:00`;
const follow = (page, name) => page.getByRole("link", { name }).first().click();

async function type(within, fields) {
  for (const [label, text] of Object.entries(fields)) {
    await within
      .getByLabel(new RegExp(`^${label}`))
      .filter({ visible: true })
      .first()
      .fill(text);
  }
}

/** Fills in New event and the prices, and returns the IDs of the matches. */
async function createSeason(page, name, ahead, drawHall) {
  await page.getByRole("radio", { name: /^Sports club/ }).click();
  await page.getByRole("radio", { name: /^Try it in test mode/ }).click();
  await type(page, { "Event name": name, Organiser: "Riverside", Venue: "Riverside Arena" });
  for (const [at, opponent] of ["United", "City", "Rovers", "Town"].entries()) {
    await type(page, {
      [`Match ${at + 1}`]: `Riverside v ${opponent}`,
      [`Start of match ${at + 1}`]: time(ahead + 7 * at),
    });
  }
  await drawHall?.();
  await page.getByLabel("Match 4", { exact: true }).waitFor();
  await inspect(page, "club-new");
  await press(page, "Create event");
  await page.getByRole("heading", { name: "Season ticket prices" }).waitFor();
  for (const [label, price] of [
    [/^Single date: .*Adult/, "30"],
    [/^Season ticket: .*Adult/, "99.99"],
    [/^Single date: .*Child/, "10"],
    [/^Season ticket: .*Child/, "25"],
  ]) {
    for (const field of await page.getByLabel(label).all()) await field.fill(price);
  }
  await inspect(page, "club-prices");
  await press(page, "Save prices");
  await page.getByRole("link", { name: "Prices of single dates" }).waitFor();
  const { events } = await rig.node.call("GET", `/v1/events/${/events\/(\d+)/.exec(page.url())[1]}/season`);
  return events.map(({ event_id }) => event_id);
}

async function pay(shop) {
  await shop.click("#continue");
  await shop.fill("[name=name]", "Ada");
  await shop.fill("[name=email]", "ada@example.org");
  assert.match(await shop.innerText("#pay"), /99\.99/);
  await picture(shop, "club-checkout");
  await shop.click("#pay");
  await shop.click("button[value=pay]:not(#pay)");
  await shop.getByText("one code for all dates").waitFor();
  return shop.innerText(".ticket h2");
}

async function pickSeat(page, steps) {
  const map = page.locator("canvas[role=application]:not([aria-busy=true])");
  for (const key of [...Array(steps).fill("ArrowDown"), "Enter"]) await map.press(key);
}

async function sellAtCounter(page, buyer) {
  await press(page, "Continue");
  const dialog = page.getByRole("dialog");
  for (const [name, text] of Object.entries({ ...buyer, cash: "200" })) {
    await dialog.locator(`[name=${name}]`).fill(text);
  }
  await inspect(page, "club-payment");
  await press(dialog, /^Sell for/);
  return page.locator(".ticket").first().getAttribute("data-code");
}

test("a club is set up in 40 clicks, admits a season ticket to every match, and renews it", async (t) => {
  const { node } = rig;
  const page = await tab(t, { key: null, timezoneId: "UTC", origins: [node.shop] });
  const dialog = page.getByRole("dialog").last();
  let clicks = 0;
  await page.exposeFunction("countClick", () => clicks++);
  await page.addInitScript(() => addEventListener("pointerdown", () => window.countClick(), true));
  await page.goto(node.link);
  await follow(page, /^New event/);
  const matches = await createSeason(page, "This season", 2, async () => {
    await follow(page, "Draw a hall");
    await follow(page, /^Theatre with balcony/);
    await type(page, { "Hall name": "Arena" });
    await press(page, "Save and continue");
  });
  await follow(page, "Open the checklist");
  await press(page, /^Start test sales/);
  await page.getByRole("heading", { name: "Tickets are on sale" }).waitFor();
  assert.ok(clicks <= CLICKS_MAX, `${clicks} clicks`);
  t.diagnostic(`${clicks} clicks`);

  const { port, messages } = await smtpServer(t);
  const server = { host: "127.0.0.1", port, security: "none", sender: "office@riverside.example" };
  await node.call("PUT", "/v1/mail-server?organiser=Riverside", server);
  const inbox = () =>
    messages.map((text) => text.replaceAll("=\r\n", "")).filter((text) => text.includes("ada@example.org"));
  const shop = await tab(t, { key: null, origins: [node.shop] });
  await shop.goto(`${node.shop}/en/e/${matches[1]}`);
  await shop.locator("#dates").getByText("Riverside v Town").waitFor();
  await follow(shop, "Buy a season ticket");
  await shop.getByText("99.99").first().waitFor();
  await picture(shop, "club-shop");
  await press(shop, "Choose seats on the map");
  await pickSeat(shop, 3);
  await picture(shop, "club-map");
  const seat = await pay(shop);
  await picture(shop, "club-ticket");
  assert.match(await until("the email arrives", async () => inbox()[0]), /Riverside v Town[^]*99\.99/);

  await go(page, `#/events/${matches[2]}/orders`);
  await page.locator("tbody a[href*='/orders/']").first().click();
  const lost = await page.locator(".ticket").getAttribute("data-code");
  assert.match(lost, CODE);
  assert.match(await scan(await phone(t, matches[0], "North"), lost), /✓ Enter/);
  await press(page, /^Reissue/);
  await inspect(page, "club-reissue");
  await press(dialog, /^Reissue/);
  const code = await page.locator(`.ticket:not([data-code="${lost}"])`).getAttribute("data-code");
  const isValid = async (id) => (await node.call("POST", `/v1/events/${id}/tickets/check`, { code })).is_good;
  await until("the reissue reaches the last match", () => isValid(matches[3]));
  const door = await phone(t, matches[3], "South");
  await offline(door);
  assert.doesNotMatch(await scan(door, lost), /✓ Enter/);
  assert.match(await scan(door, code), /✓ Enter/);
  await picture(door, "club-door");
  await press(page, /^Transfer/);
  await dialog.locator("[name=holder]").fill("A Friend");
  await dialog.locator("[name=email]").fill("friend@example.org");
  await press(dialog, /^Transfer/);
  await until("the code no longer admits to that match", async () => !(await isValid(matches[2])));
  assert.ok(await isValid(matches[1]));

  await go(page, `#/events/${matches[1]}/sell`);
  await follow(page, /^Season ticket/);
  await page.getByText("The map shows what is available").waitFor();
  await pickSeat(page, 6);
  await inspect(page, "club-counter");
  assert.match(await sellAtCounter(page, { name: "Grace" }), CODE);
  await inspect(page, "club-sold");
  await page.evaluate(() => (window.print = () => {}));
  await press(page, "Print receipt");
  assert.match(await page.locator(".sheet").textContent(), /This season.*1 × .*Total.99\.99.*Cash.*99\.99/s);
  const counterOrder = await page.locator(".card a[href*='/orders/']").getAttribute("href");

  // The next season is neither published nor on sale.
  await go(page, "#/new");
  const next = await createSeason(page, "Next season", 300);
  await press(page, "Offer renewals");
  await type(dialog, { "Renew until": time(100) });
  await press(dialog, "Continue");
  await page.getByText("who can renew at the counter: 1").waitFor();
  await inspect(page, "club-invite");
  await press(dialog, "Keep seats and invite holders");
  await page.getByRole("button", { name: "End renewals now" }).waitFor();
  await press(page, "Add fixtures");
  await type(dialog, { "Match 1": "Riverside v Athletic", "Start of match 1": time(340) });
  await inspect(page, "club-add");
  await press(dialog, "Add fixtures");
  await page.getByRole("link", { name: "Riverside v Athletic" }).waitFor();
  for (const field of await page.getByLabel(/^Season ticket: .*Adult/).all()) await field.fill("99.99");
  const saveButton = await page.getByRole("button", { name: "Save prices" }).elementHandle();
  await saveButton.click();
  await saveButton.waitForElementState("hidden");
  const [invitation] = await until("the invitation arrives", async () => /http\S+\/renew\/\w+/.exec(inbox().join()));
  // One each for the purchase, the reissue, the gift and the invitation.
  assert.equal(inbox().length, 4);
  await shop.goto(invitation);
  await picture(shop, "club-renew");
  assert.equal(await pay(shop), seat);
  await shop.goto(invitation);
  await shop.getByText("already been renewed").waitFor();

  await go(page, counterOrder);
  await inspect(page, "club-order");
  await follow(page, "Renew");
  await page.getByText("Renewal: Grace").waitFor();
  assert.match(await sellAtCounter(page, {}), CODE);
  await go(page, `#/events/${next[0]}/season`);
  await inspect(page, "club-season");
  assert.equal((await node.call("GET", `/v1/events/${next[0]}/season`)).renewals.renewed, 2);

  await go(page, counterOrder);
  await press(page, /^Refund/);
  await dialog.locator("label:has([value=none])").click();
  await dialog.locator("[name=reason]").fill("Stadium ban");
  await press(dialog, /^Cancel 1/);
  await dialog.waitFor({ state: "hidden" });
  for (const id of matches) {
    const order = await node.call("GET", `/v1/events/${id}/orders/${counterOrder.split("/").at(-1)}`);
    assert.deepEqual(order.tickets, []);
  }
});

test("an existing series gets a season ticket, and its imported holders keep their seats", async (t) => {
  const { node } = rig;
  const [old, next] = [await node.theatre("Cup"), await node.theatre("Next cup")];
  const page = await tab(t);
  for (const id of [old, next]) {
    await node.call("POST", `/v1/events/${id}/series`, { every: "day", count: 2 });
    await go(page, `#/series/${id}`);
    await follow(page, "Season tickets");
    await press(page, "Offer a season ticket");
    await inspect(page, "club-offer");
    await press(page.getByRole("dialog"), "Save");
    await page.getByRole("heading", { name: "Season ticket prices" }).waitFor();
  }
  assert.equal((await node.call("GET", `/v1/events/${next}/season`)).has_one_code, true);
  await node.call("POST", `/v1/events/${old}/imports?kind=season-tickets`, "Barcode,Seat,Price\nOLD-1,Balcony A1,90");
  const blocked = async () => (await node.call("GET", `/v1/events/${next}`)).seats.blocked;
  const before = await blocked();
  await node.call("POST", `/v1/events/${next}/season/renewals`, { previous_season: "Cup", until: time(5) });
  assert.equal(await blocked(), before + 1);
  await page.reload();
  await press(page, "End renewals now");
  await press(page.getByRole("dialog"), "End renewals now");
  await page.getByText("Renewals from Cup ended").waitFor();
  assert.equal(await blocked(), before);
});
