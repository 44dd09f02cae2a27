// Opens every page once with real data, and fails on a script error. A new route fails until it is opened or exempted.

import assert from "node:assert/strict";
import { readdirSync } from "node:fs";

import { scriptErrors } from "../support/script-errors.mjs";
import { buy, check, checkOut, read, soon, source } from "./harness.mjs";

/** The routes that serve a file or JSON or only redirect, and the sandbox, which `first-sale.test.mjs` opens. */
const EXEMPT =
  /\.(ics|js|json)$|\/(apple|google|export|payment|xml)$|\/preview\/\{token\}\/\{name\}$|^\/[jr]\/|^\/sandbox\//;

/** Returns the shop's GET routes below a language, as its source code declares them. */
function pageRoutes() {
  const directory = "node/interfaces/shop/src";
  return readdirSync(source(directory), { recursive: true })
    .filter((name) => name.endsWith(".rs") && !name.includes("tests"))
    .flatMap((name) => [
      ...read(`${directory}/${name}`).matchAll(/routes\.(?:get|get_and_post|public)\(\s*"(\/[^"]*)"/g),
    ])
    .map(([, route]) => route)
    .filter((route) => !EXEMPT.test(route));
}

async function open(page, address) {
  assert.equal((await page.goto(address)).status(), 200, address);
}

/** Clicks, and waits for the next page. */
const follow = (page, selector) => Promise.all([page.waitForEvent("load"), page.locator(selector).first().click()]);
const submit = (page) => follow(page, "main form[method=post] .button.primary");

async function browse(page, { cluster, url }, id) {
  for (const path of ["", "/search", "/join", "/embed", `/embed/${id}`, "/legal/terms"]) await open(page, url(path));
  for (const path of ["", "/waitlist", "/gift-card", "/tickets?view=list", "/tickets?view=map"]) {
    await open(page, url(`/e/${id}${path}`));
  }
  await page.waitForSelector("#map:not([aria-busy])");

  const draft = await cluster.event({ open: false, listing: { draft: true } });
  await open(page, (await cluster.call("GET", `/v1/events/${draft}/checklist`)).preview_url);
  const festival = await cluster.event({ plan: "config/plans/festival.toml", prices: "config/prices/festival.toml" });
  await open(page, url(`/e/${festival}/places`));
  const [plan, prices, policy] = ["plans", "prices", "policies"].map((directory) => `config/${directory}/railway.toml`);
  await open(page, url(`/e/${await cluster.event({ plan, prices, policy })}/return`));
  const [first] = await cluster.apply(
    cluster.write(`name = "Winter concerts"
      plan = "${source("config/plans/theatre.json")}"
      prices = "${source("config/prices/season.toml")}"
      open = true
      season = [{ name = "Haydn", starts_at = "${soon(20 * 86400)}" }, { name = "Mahler", starts_at = "${soon(30 * 86400)}" }]`),
  );
  await open(page, url(`/e/${first}/season`));
  await open(page, url(`/e/${first}/season?view=map`));
  await open(page, url(`/e/${first}/renew/${"1".repeat(32)}`));
}

async function queue(page, { cluster, url }) {
  const id = await cluster.event({
    open: false,
    tables: `[queue]\nlobby_at = "${soon(-1)}"\nopens_at = "${soon(86400)}"`,
  });
  for (const path of ["remind", "queue/join", "queue"]) await open(page, url(`/e/${id}/${path}`));
  await follow(page, "#join");
  await open(page, `${page.url()}/proof`);
}

/** Buys a seat through the waiting list, without the cookies of the browser that joined, and offers it as a gift. */
async function waitAndGive(page, { cluster, url }) {
  const id = await cluster.event({ policy: 'waiting_list.reserve_for = "2 hours"' });
  await cluster.call("POST", `/v1/events/${id}/pause`);
  await open(page, url(`/e/${id}/waitlist`));
  await page.fill("[name=email]", "waiting@example.org");
  await follow(page, "#join");
  await cluster.call("POST", `/v1/events/${id}/resume`);
  await page.context().clearCookies();
  await open(page, (await cluster.email("waiting@example.org", /reserved for you/)).links[0]);
  await follow(page, "#buy");
  await checkOut(page);
  await page.click("button[value=pay]");
  await page.waitForURL(/\/o\//);
  await follow(page, "a[href$='/give?place=1']");
  await page.fill("[name=name]", "Lei");
  await page.fill("[name=email]", "invited@example.org");
  await follow(page, "#continue");
  await follow(page, "#confirm");
  await open(page, (await cluster.email("invited@example.org", /Ada Lovelace/)).links[0]);
}

async function signIn(page, { cluster, url }, email) {
  await open(page, url("/sign-in"));
  await page.fill("[name=email]", email);
  await submit(page);
  await open(page, (await cluster.email(email, /sign_in/)).links[0]);
  await submit(page);
  await open(page, url("/orders/erase"));
  await open(page, url("/orders/subscriptions"));
  await open(page, url("/basket"));
}

async function afterSale(page, { url }, id, order) {
  await open(page, order);
  await follow(page, "a[href*='/t/']");
  await open(page, `${order}/not-mine`);
  await open(page, `${order}/add-ons`);
  for (const path of ["contact", "return", "give?place=1", "invoice"]) await open(page, `${order}/${path}`);
  await page.fill("[name=invoice_to]", "1 High Street");
  await submit(page);
  await page.evaluate(() => fetch(`${location.pathname}/pdf`).then((response) => response.blob()));

  await open(page, `${order}/exchange`);
  await page.check("[name=category][value='3']");
  await follow(page, "#continue");

  await open(page, `${order}/resell?place=1`);
  await follow(page, "#continue");
  await follow(page, "#confirm");
  await page.context().clearCookies();
  await open(page, url(`/e/${id}/resale`));
  await follow(page, "#offers a");
  await checkOut(page);
  await follow(page, "button[value=give-up]");
}

async function subscribe(page, { cluster, url }) {
  const [id, email] = [await cluster.event({ top: 'organiser = "Opera"' }), "subscriber@example.org"];
  await buy(page, url(`/e/${id}/tickets`), { quantity: 1, email, optIn: true });
  const link = (await cluster.email(email)).links.find((it) => it.includes("/subscribe/"));
  await open(page, link);
  await submit(page);
  await follow(page, "a[href*='/unsubscribe/']");
}

async function exchangeDate(page, { cluster, url }) {
  const id = await cluster.event({ name: "Two evenings" });
  await cluster.ctl("series", "create", id, "--every", "day", "--count", 2);
  await cluster.ctl("series", "set", id, "--publish", "--state", "open");
  const { events } = await cluster.call("GET", "/v1/events");
  const other = events.find(({ event_id, name }) => name === "Two evenings" && event_id !== Number(id));
  const order = await buy(page, url(`/e/${id}/tickets`), { quantity: 1 });
  await open(page, `${order.split("?")[0]}/exchange?ticket=1&date=${other.event_id}`);
  await follow(page, "#continue");
}

/** Buys a membership in euros, which has the right of withdrawal. */
async function withdraw(page, { cluster, url }) {
  const plan = '[[section]]\nname = "Card"\nplaces = 100';
  const prices = 'currency = "EUR"\ntype = { id = "adult" }\nprices = { Card = 50 }';
  const [id] = await cluster.apply(
    cluster.write(`name = "Friends"
      plan = "${cluster.write(plan)}"
      prices = "${cluster.write(prices)}"
      policy = "${cluster.write("[returns]")}"
      open = false`),
  );
  await cluster.call("PUT", `/v1/events/${id}/membership-plan`, { class: "club", months: 12, tickets_per_event: 2 });
  await cluster.call("POST", `/v1/events/${id}/open`);
  await open(page, url(`/e/${id}/places`));
  await page.locator("[name='n.0.adult']").evaluate((field) => (field.value = "1"));
  await follow(page, "#continue");
  await checkOut(page, { email: "member@example.org" });
  await page.click("button[value=pay]");
  await page.waitForURL(/\/o\//);
  await follow(page, "a[href$='/withdraw']");
}

async function openEveryPage(shop) {
  const { cluster, url, tab } = shop;
  const page = await tab();
  const errors = await scriptErrors(page);
  const opened = [];
  page.on("response", (response) => response.ok() && opened.push(new URL(response.url()).pathname));

  const id = await cluster.event({ policy: "config/policies/theatre.toml" });
  const email = "every-page@example.org";
  await withdraw(page, shop);
  await browse(page, shop, id);
  await queue(page, shop);
  await waitAndGive(page, shop);
  await exchangeDate(page, shop);
  await subscribe(page, shop);
  const order = await buy(page, url(`/e/${id}/tickets`), { quantity: 1, email });
  await signIn(page, shop, email);
  await afterSale(page, shop, id, order.split("?")[0]);

  assert.deepEqual(errors, []);
  const routes = pageRoutes();
  assert.ok(routes.includes("/e/{event}"), "the routes are no longer found in the source code");
  const pattern = (route) => new RegExp(`^/en${route.replace(/\/$/, "").replace(/\{\w+\}/g, "[^/]+")}$`);
  assert.deepEqual(
    routes.filter((route) => !opened.some((path) => pattern(route).test(path))),
    [],
  );
}

check(16, "every page opens without an error", openEveryPage, { cluster: {}, languages: ["en"] });
