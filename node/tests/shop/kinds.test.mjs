// Standing places, passes, time slots, trips, seasons and group offers, each from its picker to the gate.

import assert from "node:assert/strict";

import { buy, check, checkOut, inspect, pay, press, read, scan, soon, source } from "./harness.mjs";

const day = (ahead) => soon(ahead * 86400).slice(0, 10);
const stepper = (page, product, type = "adult") => page.locator(`input[aria-label^="${product},"][name$=".${type}"]`);
const showsTotal = (page, amount) => page.locator("#total").getByText(amount).waitFor();

const FLOOR = '[[section]]\nname = "Floor"\nplaces = 8';
const floorPrices = (adult) => `currency = "EUR"
  type = [{ id = "adult" }, { id = "fan", codes = ["FANCLUB"] }]
  prices = { Floor = { adult = ${adult}, fan = 10 } }
  fee = [{ name = "Service", amount = 1, per = "order" }]`;

function train(cluster, language) {
  const [plan, prices, policy] = ["plans", "prices", "policies"].map((directory) => `config/${directory}/railway.toml`);
  return cluster.event({ name: `Train 71 (${language})`, plan, prices, policy, starts: `"${day(9)} 06:24"` });
}

function season(cluster, language) {
  const prices = `${read("config/prices/season.toml")}\n[[rule]]\nid = "patron"\nkind = "percent"\noff = 50\ncodes = ["PATRON"]`;
  return cluster.apply(
    cluster.write(`name = "Winter concerts (${language})"
    venue = "The playhouse"
    another = true
    plan = "${source("config/plans/theatre.json")}"
    prices = "${cluster.write(prices)}"
    open = true
    season = [{ name = "Haydn", starts_at = "${day(20)}T18:30:00Z" }, { name = "Mahler", starts_at = "${day(30)}T18:30:00Z" }]`),
  );
}

async function applyCode(page, code) {
  if (!(await page.isVisible("input[name=code]"))) await page.click("details:has(.promo) > summary");
  await page.fill("input[name=code]", code);
  await page.click("button[name=apply]");
  await page.waitForURL(new RegExp(`code=${code}`));
}

const FESTIVAL = {
  name: "Summer festival",
  plan: "config/plans/festival.toml",
  prices: "config/prices/festival.toml",
  policy: `tables = "Terrace"
    pass = [{ section = "Weekend", includes = ["Friday", "Saturday", "Sunday"] }]
    addition = [{ section = "Camping", with = ["Weekend"] }]
    entry = [{ sections = ["Friday", "Saturday", "Sunday", "Weekend", "VIP weekend", "Terrace"], times = 1, doors = "main" }, { sections = "Camping", doors = "main" }]
    batch = [{ sections = "Sunday", from = ${day(9)}T10:00:00Z }]
    groups = { types = "crew", buyers = 2, within = "48 h" }`,
};

async function goToProvider(page, total, contact) {
  await page.click("#continue");
  assert.ok((await page.innerText("#pay")).includes(total), `the total is ${total}`);
  await checkOut(page, contact);
}

/** Checks in every ticket on an order's page, and returns their number. */
async function checkIn(page, cluster, id) {
  await page.waitForSelector(".ticket .qr");
  const codes = await page.locator(".ticket .qr").all();
  for (const code of codes) {
    const verdict = await cluster.call("POST", `/v1/events/${id}/gate/redeem`, {
      gate: "main",
      code: await scan(code),
    });
    assert.equal(verdict.passes, true, JSON.stringify(verdict));
  }
  return codes.length;
}

async function finish(page, cluster, id, total) {
  await goToProvider(page, total);
  await pay(page);
  return checkIn(page, cluster, id);
}

check(14, "standing tickets need no scripts", async ({ cluster, url, tab }) => {
  const id = await cluster.event({ plan: FLOOR, prices: floorPrices(18) });
  const page = await tab({ javaScriptEnabled: false });
  await page.goto(url(`/e/${id}/tickets`));
  await inspect(page, "standing");
  assert.equal(await finish(page, cluster, id, "19.00"), 1);
});

check(14, "a code unlocks a ticket type, and a higher price needs consent", async ({ cluster, url, tab, text }) => {
  const id = await cluster.event({ plan: FLOOR, prices: floorPrices(18) });
  const page = await tab();
  await page.goto(url(`/e/${id}/tickets`));
  await stepper(page, "Floor").fill("2");
  await applyCode(page, "wrong");
  await page.getByText(text("refusal.UNKNOWN_CODE")).waitFor();
  await applyCode(page, "fanclub");
  await stepper(page, "Floor", "fan").fill("1");
  await showsTotal(page, "47.00");
  await inspect(page, "unlocked");
  await cluster.call("PUT", `/v1/events/${id}/prices`, floorPrices(20));
  await page.click("#continue");
  await page.getByText(text("seats.price_changed", { total: "€51.00", shown: "€47.00" })).waitFor();
  await goToProvider(page, "51.00");
});

check(14, "a pass is bought with camping, which is refused alone", async ({ cluster, url, tab }) => {
  const id = await cluster.event(FESTIVAL);
  const page = await tab();
  await page.goto(url(`/e/${id}/tickets`));
  await inspect(page, "passes");
  await page.click("[data-table] [data-step='1']");
  await showsTotal(page, "852.00");
  await page.click("[data-table] [data-step='-1']");
  await stepper(page, "Camping").fill("1");
  await page.click("#continue");
  await page.getByRole("alert").waitFor();
  await stepper(page, "Weekend", "youth").fill("1");
  assert.equal(await finish(page, cluster, id, "159.00"), 2);
});

check(14, "camping is bought later, once for each pass", async ({ cluster, url, tab, text }) => {
  const id = await cluster.event(FESTIVAL);
  const page = await tab();
  await page.goto(url(`/e/${id}/tickets`));
  await stepper(page, "Weekend").fill("2");
  await finish(page, cluster, id, "364.00");
  await page.click("a[href$='/add-ons']");
  await stepper(page, "Camping").fill("1");
  const offer = page.url();
  await inspect(page, "later-add-ons");
  await page.click("#continue");
  assert.notEqual(await page.inputValue("[name=email]"), "");
  // A second choice replaces the first, which would otherwise count against the passes.
  await page.goto(offer);
  await stepper(page, "Camping").fill("2");
  assert.equal(await finish(page, cluster, id, "74.00"), 2);
  await inspect(page, "later-add-ons-order");
  await page.goto(offer);
  await page.getByText(text("kinds.later_none")).waitFor();
});

check(14, "a day ticket shows its own day", async ({ cluster, language, url, tab }) => {
  const id = await cluster.event({
    ...FESTIVAL,
    name: `Day tickets (${language})`,
    starts: `${day(20)}T10:11:00Z`,
    policy: FESTIVAL.policy.replace(
      /entry = .*/,
      `entry = [{ sections = "Friday" }, { sections = "Saturday", from = ${day(21)}T10:22:00Z, until = ${day(21)}T22:00:00Z }]`,
    ),
  });
  const page = await tab({ javaScriptEnabled: false });
  const showsSaturday = async (selector) => assert.match(await page.innerText(selector), /1[12]:22/);
  await page.goto(url(`/e/${id}/tickets`));
  await stepper(page, "Saturday").fill("1");
  await page.click("#continue");
  await showsSaturday(".event-header");
  await checkOut(page);
  await pay(page);
  await showsSaturday(".ticket");
  const link = async (selector) => new URL(await page.getAttribute(selector, "href"), page.url()).href;
  const calendar = await (await page.request.get(await link("a[href$='event.ics']"))).text();
  const date = day(21).replaceAll("-", "");
  assert.deepEqual(calendar.match(/DT(START|END):\w+/g), [`DTSTART:${date}T102200Z`, `DTEND:${date}T220000Z`]);
  await page.goto(await link(".ticket a[href*='/t/']"));
  await showsSaturday(".ticket");
  await page.goto(url("/orders"));
  await showsSaturday("main a[href*='/o/']");
});

check(14, "a free event mentions no money, and a shortage names its section", async ({ cluster, url, tab, text }) => {
  const id = await cluster.event({
    plan: `${FLOOR}\n[[section]]\nname = "Balcony"\nplaces = 1`,
    prices: 'currency = "EUR"\ntype = [{ id = "adult" }]\nprices = { Floor = { adult = 0 }, Balcony = { adult = 0 } }',
  });
  const page = await tab();
  const mentionsNoMoney = async () =>
    assert.doesNotMatch(await page.innerText("main"), /\bfees\b|refund|税|服务费|票款|退款/i);
  for (const path of [`/e/${id}`, `/e/${id}/tickets`]) {
    await page.goto(url(path));
    await mentionsNoMoney();
  }
  // The page is as it was when more were left.
  await stepper(page, "Balcony").evaluate((input) => input.setAttribute("max", "2"));
  for (const section of ["Floor", "Balcony"]) await stepper(page, section).fill("2");
  await page.click("#continue");
  const problem = text("refusal.SOLD_OUT_few", { free: 1 });
  await page.getByText(text("kinds.shortage", { names: "Balcony", problem }), { exact: true }).waitFor();
  await stepper(page, "Balcony").fill("1");
  await page.click("#continue");
  await page.waitForSelector("#checkout");
  await mentionsNoMoney();
});

check(14, "a time slot is chosen from a calendar", async ({ cluster, language, url, tab }) => {
  const id = await cluster.event({
    name: `Museum (${language})`,
    starts: `${day(1)}T23:00:00Z`,
    plan: read("config/plans/museum.toml").replace(/^days = .*/m, `days = [${[2, 3, 4, 40].map(day).join()}]`),
    prices: "config/prices/museum.toml",
    policy: 'time_zone = "Europe/Berlin"\nslots = { early = "5 days", lasts = "30 min" }',
  });
  await cluster.call("PUT", `/v1/events/${id}/listing`, {
    texts: { [language]: { title: "Museum", names: { Entry: "Visit" } } },
  });
  const page = await tab();
  await page.goto(url(`/e/${id}/tickets`));
  await page.locator(`main a[href*="day=${day(3)}"]`).click();
  await page.waitForURL(/day=/);
  assert.equal(await stepper(page, "Yearly card").inputValue(), "0");
  await press(page, "14:00");
  await stepper(page, "Visit").fill("1");
  await inspect(page, "slots");
  await page.click("#continue");
  assert.match(await page.innerText("#pay"), /16\.00/);
  assert.match(await page.innerText(".event-header"), /14:00/);
  await checkOut(page);
  await pay(page);
  assert.equal(await checkIn(page, cluster, id), 1);
  assert.match(await page.innerText(".ticket"), /Visit[^-\n]+14:00/);
});

check(14, "a trip has its own fare and times", async ({ cluster, language, url, tab, text }) => {
  const id = await train(cluster, language);
  const page = await tab();
  await page.goto(url(`/e/${id}/tickets?from=Kassel&to=Hannover`));
  await page.getByText(text("kinds.bad_trip")).waitFor();
  await page.selectOption("select[name=to]", "Mannheim");
  await stepper(page, "Second").fill("1");
  assert.match(await page.innerText(".stops"), /Kassel\s+08:37[^]+Mannheim\s+10:46/);
  await showsTotal(page, "42.00");
  await inspect(page, "trip");
  assert.equal(await finish(page, cluster, id, "42.00"), 1);
});

check(
  14,
  "a season ticket avoids seats that are sold on one of its dates",
  async ({ cluster, language, url, tab, text }) => {
    const ids = await season(cluster, language);
    const page = await tab();
    await buy(page, url(`/e/${ids[1]}/tickets`), { quantity: 4 });
    await page.goto(url(`/e/${ids[1]}`));
    await press(page, text("kinds.season_link"));
    await page.getByText("90.00").first().waitFor();
    await applyCode(page, "patron");
    const price = await page.locator(".choice .price").first().innerText();
    assert.ok(parseFloat(price.replace("€", "")) < 90, price);
    await inspect(page, "season");
    assert.equal(await finish(page, cluster, ids[0], price), 1);
    await page.getByText(text("after.return.season_hint")).waitFor();
    await page.goto(
      await page
        .locator("main nav a.chip")
        .last()
        .evaluate((link) => link.href),
    );
    await page.locator("#season-total", { hasText: price }).waitFor();
    assert.equal(await checkIn(page, cluster, ids[1]), 1);
  },
);

check(14, "an invited friend completes a group", async ({ cluster, url, tab, text }) => {
  const id = await cluster.event(FESTIVAL);
  const join = async (page, email) => {
    await stepper(page, "Weekend", "crew").fill("1");
    await goToProvider(page, "152.00", { email });
    await page.click("button[value=pay]");
  };
  const [founder, friend] = [await tab(), await tab()];
  await founder.goto(url(`/e/${id}`));
  await founder.getByText(text("kinds.group_prices")).waitFor();
  await founder.goto(url(`/e/${id}/tickets`));
  await founder.getByText(/the whole order|整个订单/).waitFor();
  await join(founder, "founder@example.org");
  await friend.goto(await founder.getAttribute("#invitation", "href"));
  await friend.getByText(text("kinds.invited")).waitFor();
  assert.equal(await stepper(friend, "Weekend").count(), 0);
  await inspect(friend, "invitation");
  await join(friend, "friend@example.org");
  assert.equal(await checkIn(friend, cluster, id), 1);
});

check(
  15,
  "a shop with empty caches sells passes, trips and seasons while browsing is shed",
  async ({ cluster, language, url, tab }) => {
    const [festival, trip, [concert]] = [
      await cluster.event(FESTIVAL),
      await train(cluster, language),
      await season(cluster, language),
    ];
    await cluster.ctl("shed", "browsing", "--for", "10m");
    const page = await tab();
    for (const [path, product, total] of [
      [`${festival}/tickets`, "Weekend", "182.00"],
      [`${trip}/tickets?from=Kassel&to=Mannheim`, "Second", "42.00"],
      [`${concert}/season`, null, "90.00"],
    ]) {
      await page.goto(url(`/e/${path}`));
      if (product) await stepper(page, product).fill("1");
      await goToProvider(page, total);
    }
  },
  { cluster: {}, languages: ["en"] },
);

check(14, "an event with only final tickets promises no refund", async ({ cluster, language, url, tab }) => {
  const id = await cluster.event({
    name: `Final (${language})`,
    plan: FLOOR,
    prices: 'currency = "EUR"\n[[type]]\nid = "adult"\n[prices]\nFloor = 20',
    policy: '[returns]\nrefund_tiers = [{ before = "1 h" }]\nnever = "adult"',
  });
  const page = await tab();
  await page.goto(url(`/e/${id}`));
  // One line names the final type, and the other is about passing tickets on.
  assert.equal(await page.locator(".terms li").count(), 2);
});
