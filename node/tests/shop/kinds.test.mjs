// Standing places, passes, time slots, trips, seasons and group offers, each from its picker to the gate.

import assert from "node:assert/strict";

import { buy, check, checkOut, inspect, pay, press, read, scan, soon, source } from "./harness.mjs";

const day = (ahead) => soon(ahead * 86400).slice(0, 10);
const stepper = (page, label) => page.getByRole("spinbutton", { name: label, exact: true });

const FESTIVAL = {
  name: "Summer festival",
  plan: "config/plans/festival.toml",
  prices: "config/prices/festival.toml",
  policy: `tables = "Terrace"
    pass = [{ section = "Weekend", includes = ["Friday", "Saturday", "Sunday"] }]
    addition = [{ section = "Camping", with = ["Weekend"] }]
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
    const verdict = await cluster.call("POST", `/v1/events/${id}/gate/redeem`, { gate: "main", code: await scan(code) });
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
  const id = await cluster.event({ plan: '[[section]]\nname = "Floor"\nplaces = 8', prices: 'currency = "EUR"\ntype = { id = "adult" }\nprices = { Floor = 19 }' });
  const page = await tab({ javaScriptEnabled: false });
  await page.goto(url(`/e/${id}/tickets`));
  await inspect(page, "standing");
  assert.equal(await finish(page, cluster, id, "19.00"), 1);
});

check(14, "a pass is bought with camping, which is refused alone", async ({ cluster, url, tab }) => {
  const id = await cluster.event(FESTIVAL);
  const page = await tab();
  await page.goto(url(`/e/${id}/tickets`));
  await inspect(page, "passes");
  await stepper(page, "Camping, Adult").fill("1");
  await page.click("#continue");
  await page.getByRole("alert").waitFor();
  await stepper(page, "Weekend, Youth").fill("1");
  assert.equal(await finish(page, cluster, id, "159.00"), 2);
});

check(14, "a time slot is chosen from a calendar", async ({ cluster, url, tab }) => {
  const id = await cluster.event({
    starts: `${day(1)}T23:00:00Z`,
    plan: read("config/plans/museum.toml").replace(/^days = .*/m, `days = [${[2, 3, 4, 40].map(day).join()}]`),
    prices: "config/prices/museum.toml",
    policy: 'time_zone = "Europe/Berlin"\nslots = { early = "5 days", lasts = "30 min" }',
  });
  const page = await tab();
  await page.goto(url(`/e/${id}/tickets`));
  await page.locator(`main a[href*="day=${day(3)}"]`).click();
  await page.waitForURL(/day=/);
  await press(page, "14:00");
  await stepper(page, "Entry, Adult").fill("1");
  await inspect(page, "slots");
  assert.equal(await finish(page, cluster, id, "16.00"), 1);
  assert.match(await page.innerText(".ticket"), /14:00/);
});

check(14, "a trip has its own fare and times", async ({ cluster, url, tab, text }) => {
  const [plan, prices, policy] = ["plans", "prices", "policies"].map((directory) => `config/${directory}/railway.toml`);
  const id = await cluster.event({ name: "Train 71", plan, prices, policy, starts: `"${day(9)} 06:24"` });
  const page = await tab();
  await page.goto(url(`/e/${id}/tickets?from=Kassel&to=Hannover`));
  await page.getByText(text("kinds.bad_trip")).waitFor();
  await page.selectOption("select[name=to]", "Mannheim");
  await stepper(page, "Second, Adult").fill("1");
  assert.match(await page.innerText(".stops"), /Kassel\s+08:37[^]+Mannheim\s+10:46/);
  await page.getByText("42.00").waitFor();
  await inspect(page, "trip");
  assert.equal(await finish(page, cluster, id, "42.00"), 1);
});

check(14, "a season ticket avoids seats that are sold on one of its dates", async ({ cluster, language, url, tab, text }) => {
  const ids = await cluster.apply(cluster.write(`name = "Winter concerts (${language})"
    plan = "${source("config/plans/theatre.json")}"
    prices = "${source("config/prices/season.toml")}"
    open = true
    season = [{ name = "Haydn", starts_at = "${day(20)}T18:30:00Z" }, { name = "Mahler", starts_at = "${day(30)}T18:30:00Z" }]`));
  const page = await tab();
  await buy(page, url(`/e/${ids[1]}/tickets`), { quantity: 4 });
  await page.goto(url(`/e/${ids[1]}`));
  await press(page, text("kinds.season_link"));
  await page.getByText("90.00").first().waitFor();
  await inspect(page, "season");
  assert.equal(await finish(page, cluster, ids[0], "90.00"), 1);
  await page.goto(await page.locator("main nav a.chip").last().evaluate((link) => link.href));
  assert.equal(await checkIn(page, cluster, ids[1]), 1);
});

check(14, "an invited friend completes a group", async ({ cluster, url, tab, text }) => {
  const id = await cluster.event(FESTIVAL);
  const join = async (page, email) => {
    await stepper(page, "Weekend, Crew").fill("1");
    await goToProvider(page, "152.00", { email });
    await page.click("button[value=pay]");
  };
  const [founder, friend] = [await tab(), await tab()];
  await founder.goto(url(`/e/${id}/tickets`));
  await join(founder, "founder@example.org");
  await friend.goto(await founder.getAttribute("#invitation", "href"));
  await friend.getByText(text("kinds.invited")).waitFor();
  await inspect(friend, "invitation");
  await join(friend, "friend@example.org");
  assert.equal(await checkIn(friend, cluster, id), 1);
});
