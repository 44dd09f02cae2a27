// Returns, exchanges, gifts, resale and vouchers: the provider moves what the page quoted, and old codes stop working.

import assert from "node:assert/strict";

import { buy, check, checkOut, hold, inspect, pay, press, read, scan, soon, source, until } from "./harness.mjs";

const THEATRE = {
  prices: `currency = "EUR"
    type = { id = "adult" }
    fee = { name = "Booking fee", amount = 2, per = "ticket" }
    prices = { "Stalls front" = 80, Stalls = 60, Boxes = 50, Balcony = 30 }`,
  policy: `transfer = "face value"
    returns = { refund_tiers = [{ before = "30 days", percent = 80 }, { before = "2 days", percent = 50 }], exchange = { before = "2 h", fee = 3 } }`,
};

const day = (ahead) => soon(ahead * 86400).slice(0, 10);

async function statement({ provider }) {
  const response = await fetch(`${provider.url}/v1/statement`, {
    headers: { authorization: `Bearer ${provider.secret}` },
  });
  const rows = (await response.text())
    .trim()
    .split("\n")
    .map((row) => row.split(","));
  return rows.map(([, kind, , , amount]) => `${kind} ${(amount.replace(/\D/g, "") / 100).toFixed(2)}`);
}

/** Asserts that an action makes exactly these transactions at the provider. */
async function moves(cluster, expected, action) {
  const before = (await statement(cluster)).length;
  await action();
  await until(
    `the provider has ${expected}`,
    async () => (await statement(cluster)).length >= before + expected.length,
  );
  assert.deepEqual((await statement(cluster)).slice(before), expected);
}

async function codes(page) {
  await page.waitForSelector(".ticket .qr svg");
  const found = [];
  for (const code of await page.locator(".ticket .qr svg").all()) found.push(await scan(code));
  return found;
}

const valid = (cluster, id, all) => Promise.all(all.map((code) => cluster.accepts(id, code)));

async function quotes(page, amount) {
  assert.equal((await page.innerText("#quoted")).replace(/\s/, " "), `€${amount}`);
}

/** Clicks, and waits for the next page. */
async function go(page, selector = "#continue") {
  await Promise.all([page.waitForEvent("load"), page.click(selector)]);
}

async function confirm(page, done) {
  await page.click("#confirm");
  await page.waitForURL(new RegExp(`done=${done}`));
}

/** Sends the page's form, as the first click of a double click does. */
const send = (page) =>
  page
    .locator("main form")
    .evaluate((form) =>
      fetch(form.action, { method: "POST", redirect: "manual", body: new URLSearchParams(new FormData(form)) }).then(
        () => {},
      ),
    );

/** Creates an event with a waiting room that admits visitors. */
async function withQueue(cluster, event) {
  const id = await cluster.event({
    ...event,
    open: false,
    tables: `${event.tables ?? ""}\n[queue]\nlobby_at = "${soon(-1)}"\nopens_at = "${soon(1800)}"`,
  });
  await until(
    "the opening is moved",
    async () =>
      (await cluster.fetch("PUT", `/v1/events/${id}/queue/times`, { lobby_at: soon(-60), opens_at: soon(1) })).ok,
  );
  await until(
    "the lobby has closed",
    async () => (await cluster.call("GET", `/v1/events/${id}/queue`)).phase !== "gathering",
  );
  return id;
}

async function join(page, event) {
  await page.goto(`${event}/queue`);
  await go(page, "#join");
}

const waits = (page, url, expected) =>
  until(
    `${url} leads to the queue: ${expected}`,
    async () => (await page.request.get(url)).url().includes("/q/") === expected,
  );

/** Refunds an amount on the event's only order. */
async function goodwill(cluster, id, amount) {
  const order = await until(
    "the order is listed",
    async () => JSON.parse(await cluster.ctl("--json", "orders", "list", "--event", id)).orders[0]?.order_id,
  );
  await moves(cluster, [`refund ${amount}`], () =>
    cluster.ctl("returns", "goodwill", id, order, amount, "--reason", "Late start"),
  );
}

/** Buys one ticket, and opens the quote for reselling it at face value. */
async function resell(page, url) {
  await buy(page, url, { quantity: 1 });
  await go(page, "a[href$='/resell?place=1']");
  await go(page);
}

check(13, "a return refunds its quote, and asks again if that has shrunk", async ({ cluster, url, tab, text }) => {
  const [id, page] = [await cluster.event(THEATRE), await tab()];
  await buy(page, url(`/e/${id}/tickets`));
  const old = await codes(page);
  await go(page, "a[href$='/return']");
  assert.match(await page.innerText(".terms"), /128\.00[^]+80\.00[^]+3\.00/);
  await go(page);
  await page.getByText(text("after.select_one")).waitFor();
  await page.check("[name=ticket][value='2']");
  await inspect(page, "return-select");
  await go(page);
  await quotes(page, "64.00");

  await page.locator("[name=refund]").evaluate((field) => (field.value = "6401"));
  await go(page, "#confirm");
  await page.getByText(text("after.refund_changed")).waitFor();
  await inspect(page, "return-quote");
  await moves(cluster, ["refund 64.00"], async () => {
    await send(page);
    await confirm(page, "returned");
  });
  assert.deepEqual(await valid(cluster, id, old), [true, false]);
});

check(13, "an exchange for another date charges or refunds its quote", async ({ cluster, url, tab, text }) => {
  const [id, page] = [await cluster.event({ ...THEATRE, name: `Series ${cluster.dates}` }), await tab()];
  await cluster.ctl("series", "create", id, "--every", "day", "--count", 2);
  await cluster.ctl("series", "set", id, "--publish", "--state", "open");
  await buy(page, url(`/e/${id}/tickets`));
  const [order, old] = [page.url().split("?")[0], await codes(page)];
  const choose = async (ticket, category) => {
    await until("the other date is listed", async () => {
      await page.goto(`${order}/exchange?ticket=${ticket}`);
      return page.isVisible("#dates");
    });
    await go(page, "#dates a[href*='date=']");
    await page.check(`[name=category][value='${category}']`);
    await inspect(page, "exchange-date");
    await go(page);
  };
  await choose(1, 0);
  await quotes(page, "3.00");
  await inspect(page, "exchange-date-quote");
  await moves(cluster, ["charge 3.00"], () => page.click("#confirm").then(() => pay(page)));
  assert.deepEqual(await valid(cluster, id, old), [false, true]);
  await choose(2, 3);
  await moves(cluster, ["refund 37.60"], () => confirm(page, "exchanged"));
  await page.goto(order);
  assert.equal(await page.getByText(text("orders.successor"), { exact: true }).count(), 2);
});

check(
  13,
  "an exchange refunds or charges its quote, also at the buyer's limit",
  async ({ cluster, url, tab, text }) => {
    const [id, page] = [await cluster.event({ ...THEATRE, tables: "[rules]\nbuyer_limit = 2" }), await tab()];
    await buy(page, url(`/e/${id}/tickets`));
    const all = await codes(page);
    await go(page, "a[href$='/exchange']");
    await page.check("[name=ticket][value='1']");
    await go(page);
    await page.check("[name=category][value='3']");
    await page.locator("#price-note").waitFor();
    await inspect(page, "exchange-seats");
    await go(page);
    await quotes(page, "37.60");
    await moves(cluster, ["refund 37.60"], () => confirm(page, "exchanged"));
    all.push(...(await codes(page)));

    const upgrade = async () => {
      await go(page, "a[href$='/exchange']");
      await page.check("[name=category][value='1']");
      await go(page);
      await quotes(page, "33.00");
    };
    await upgrade();
    await inspect(page, "exchange-quote");
    await page.click("#confirm");
    await page.click("button[value=give-up]");
    await page.getByText(text("after.exchange.unchanged")).waitFor();
    await inspect(page, "exchange-unpaid");
    assert.deepEqual(await valid(cluster, id, all), [false, true, true]);

    await go(page, "#back");
    await upgrade();
    await moves(cluster, ["charge 33.00"], () => page.click("#confirm").then(() => pay(page)));
    assert.deepEqual(await valid(cluster, id, [...all, ...(await codes(page))]), [false, true, false, true]);
  },
);

/** Opens the quote for exchanging the only ticket for a given seat in the front row. */
async function moveForward(page, order) {
  await page.goto(`${order}/exchange?view=list&seat=0.0`);
  await go(page);
  await quotes(page, "3.00");
}

check(
  13,
  "the new seat is reserved during payment, or else the slower buyer is refunded",
  async ({ cluster, url, tab, text }) => {
    const [page, rival] = [await tab(), await tab()];
    for (const limit of [2, 1]) {
      const id = await cluster.event({ ...THEATRE, tables: `[rules]\nbuyer_limit = ${limit}` });
      const [order] = (await buy(page, url(`/e/${id}/tickets`), { quantity: 1 })).split("?");
      const old = await codes(page);
      await rival.goto(url(`/e/${id}/tickets?view=list&seat=0.0`));
      await moveForward(page, order);
      await page.click("#confirm");
      await page.click("button[value=give-up]");
      await page.getByText(text("after.not_paid")).waitFor();
      await moveForward(page, order);
      await send(page);
      await page.context().clearCookies({ name: "deal" });
      await go(page, "#confirm");
      await go(rival);
      assert.equal(rival.url().includes("/c/"), limit === 1);
      if (limit === 2) {
        await moves(cluster, ["charge 3.00"], () => pay(page));
      } else {
        await moves(cluster, ["charge 3.00", "refund 3.00"], () => page.click("button[value=pay]"));
        await page.getByText(text("after.too_late")).waitFor();
        await inspect(page, "exchange-refunded");
      }
      assert.deepEqual(await valid(cluster, id, old), [limit === 1]);
    }
  },
  { languages: ["en"] },
);

check(
  13,
  "emails link to an order and its gift after an instance's secret is replaced",
  async ({ cluster, url, tab }) => {
    const [id, page, instance] = [await cluster.event(THEATRE), await tab(), await cluster.instance()];
    await buy(page, url(`/e/${id}/tickets`, instance.url), { email: "giver@example.org" });
    await go(page, "a[href$='/give?place=2']");
    await page.fill("[name=name]", "Lei");
    await page.fill("[name=email]", "lei@example.org");
    await go(page);
    await confirm(page, "gift_offered");
    const link = async (address, pattern) =>
      (await cluster.email(address, pattern)).links.find((one) => /\/[ot]\//.test(one));
    await page.goto(await link("lei@example.org", /\/t\//));
    await go(page, "#accept");
    const old = [await link("giver@example.org", /\/o\//), await link("lei@example.org", /\/t\//)];

    await instance.kill();
    instance.env.ONSALE_SHOP_SECRETS = "a secret that is in no node's configuration";
    await instance.start();
    for (const one of old) assert.equal((await fetch(one)).status, 404);
    await cluster.call("POST", `/v1/events/${id}/postpone`, {
      starts_at: soon(200 * 86400),
      answer_until: soon(20 * 86400),
    });
    await page.goto(await link("giver@example.org", /event\.moved/));
    assert.equal((await codes(page)).length, 1);
    await page.goto(await link("lei@example.org", /event\.moved/));
    assert.ok(await cluster.accepts(id, await scan(page.locator("#rotating svg"))));
  },
  { cluster: {}, languages: ["en"] },
);

check(13, "only the recipient of a gift gets its new code", async ({ cluster, language, url, tab, text }) => {
  const [id, page, friend] = [await cluster.event(THEATRE), await tab(), await tab()];
  const [giver, recipient, name] = [`giver-${language}@example.org`, `recipient-${language}@example.org`, "李雷 <b>&"];
  const [order] = (await buy(page, url(`/e/${id}/tickets`), { email: giver })).split("?");
  const [old, oldLink] = [
    await codes(page),
    await page
      .locator("a[href*='/t/']")
      .last()
      .evaluate((link) => link.href),
  ];
  for (const path of ["give?place=2", "resell?place=2", "exchange"]) {
    await friend.goto(`${order}/${path}`);
    assert.match(friend.url(), /\/sign-in/);
  }

  await go(page, "a[href$='/give?place=2']");
  await page.fill("[name=name]", name);
  await page.fill("[name=email]", "lei@example");
  await go(page);
  assert.equal(await page.getAttribute("[name=email]", "aria-invalid"), "true");
  await inspect(page, "give");
  await page.fill("[name=email]", recipient);
  await go(page);
  await page.getByText(name).waitFor();
  await inspect(page, "give-review");
  await moves(cluster, [], () => confirm(page, "gift_offered"));

  const link = (await cluster.email(recipient, /\/t\//)).links.find((one) => one.includes("/t/"));
  await friend.goto(link);
  assert.deepEqual(await valid(cluster, id, old), [true, true]);
  assert.equal(await friend.locator(".qr").count(), 0);
  await inspect(friend, "gift-invitation");
  await go(friend, "#accept");
  await page.goto(order);
  assert.deepEqual(await valid(cluster, id, [...old, await scan(friend.locator("#rotating svg"))]), [
    true,
    false,
    true,
  ]);
  assert.deepEqual(await codes(page), [old[0]]);
  const seen = [
    await page.content(),
    ...cluster
      .messages()
      .filter(({ data }) => data.to === giver)
      .map(({ all }) => all),
  ];
  assert.ok(seen.length > 1 && !seen.join().includes(link.split("/").at(-1)));
  await page.goto(oldLink);
  assert.equal(await page.locator(".qr").count(), 0);
  for (const path of ["return?ticket=2", "exchange?ticket=2", "resell?place=2", "give?place=2"]) {
    await page.goto(`${order}/${path}`);
    await page.getByText(text("after.given_away")).waitFor();
  }

  // A ticket's link may be shared, so a return needs the recipient's sign-in. The money goes to the giver's card.
  await friend.goto(link);
  await go(friend, "#gift");
  await go(friend, "#sign-in");
  await friend.fill("[name=email]", recipient);
  await go(friend, "main .button.primary");
  await friend.goto((await cluster.email(recipient, /sign_in/)).links[0]);
  await go(friend, "main .button.primary");
  await inspect(friend, "gift-options");
  await moves(cluster, ["refund 64.00"], () => go(friend, "#refund"));
});

check(13, "a resale charges the buyer and refunds the seller as quoted", async ({ cluster, url, tab, text }) => {
  const [id, seller, buyer] = [await cluster.event(THEATRE), await tab(), await tab()];
  await buy(seller, url(`/e/${id}/tickets`), { quantity: 1 });
  const all = await codes(seller);
  const open = () => go(seller, "a[href$='/resell?place=1']");
  await open();
  await go(seller);
  await confirm(seller, "offered");
  await open();
  await inspect(seller, "resell-withdraw");
  await confirm(seller, "withdrawn");
  all.push(...(await codes(seller)));

  await open();
  await seller.fill("[name=price]", "80.01");
  await go(seller);
  assert.match(await seller.innerText(".field .error"), /80\.00/);
  await inspect(seller, "resell");
  await seller.fill("[name=price]", "55,5");
  await go(seller);
  await quotes(seller, "55.50");
  await inspect(seller, "resell-quote");
  await confirm(seller, "offered");

  await buyer.goto(url(`/e/${id}/resale`));
  await inspect(buyer, "resale");
  await go(buyer, "#offers a");
  await quotes(buyer, "55.50");
  await inspect(buyer, "resale-checkout");
  const offer = buyer.url();
  await moves(cluster, ["charge 55.50", "refund 55.50"], async () => {
    await checkOut(buyer, { email: "second-hand@example.org" });
    await buyer.goto(offer);
    await press(buyer, text("checkout.resume"));
    await pay(buyer);
  });
  assert.deepEqual(await valid(cluster, id, [...all, ...(await codes(buyer))]), [false, false, true]);
});

check(
  13,
  "a seller is asked again if the refund shrinks",
  async ({ cluster, url, tab, text }) => {
    const [id, page] = [await cluster.event(THEATRE), await tab()];
    await resell(page, url(`/e/${id}/tickets`));
    await goodwill(cluster, id, "41.00");
    await go(page, "#confirm");
    await page.getByText(text("after.refund_changed")).waitFor();
    assert.match(await page.getByText(text("after.resell.profit")).innerText(), /39\.00.+41\.00/);
    await confirm(page, "offered");
    await page.goto(url(`/e/${id}/resale/1-1`));
    await moves(cluster, ["charge 80.00", "refund 39.00"], () => checkOut(page).then(() => pay(page)));
  },
  { languages: ["en"] },
);

check(
  13,
  "a resale offer waits for the buyer's turn and counts towards the limit",
  async ({ cluster, url, tab, text }) => {
    const [id, seller, buyer] = [
      await withQueue(cluster, { ...THEATRE, tables: "[rules]\nbuyer_limit = 1" }),
      await tab(),
      await tab(),
    ];
    const [event, tickets, offer] = ["", "/tickets", "/resale/1-1"].map((path) => url(`/e/${id}${path}`));
    await join(seller, event);
    await waits(seller, tickets, false);
    await resell(seller, tickets);
    await confirm(seller, "offered");
    await cluster.ctl("queue", "pause", id);
    await join(buyer, event);
    await waits(buyer, offer, true);
    await cluster.ctl("queue", "resume", id);
    await waits(buyer, tickets, false);
    await hold(buyer, tickets, 1);
    await buyer.goto(offer);
    await buyer.fill("[name=name]", "Ada Lovelace");
    await buyer.fill("[name=email]", "ada@example.org");
    await go(buyer, "#pay");
    await buyer.getByText(text("sign_in.at_limit")).waitFor();
  },
  { languages: ["en"] },
);

check(
  13,
  "a voucher pays for one order, and its rest for part of the next",
  async ({ cluster, url, tab }) => {
    const [id, page] = [await cluster.event(THEATRE), await tab()];
    await cluster.call("POST", `/v1/events/${id}/ledger/transfers`, {
      kind: "voucher_sold",
      amount: "100",
      code: "GIFT-ABCD-EFGH",
      reference: "v",
    });
    for (const expected of [[], ["charge 64.00"]]) {
      await page.goto(url(`/e/${id}/tickets?quantity=1`));
      await go(page);
      await page.click("details:has([name=code]) summary");
      await page.fill("[name=code]", "gift abcd efgh");
      await page.press("[name=code]", "Enter");
      await page.locator("#pay", { hasNotText: "82.00" }).waitFor();
      await page.fill("[name=name]", "Ada Lovelace");
      await page.fill("[name=email]", "ada@example.org");
      await moves(cluster, expected, () => page.click("#pay").then(() => expected.length && pay(page)));
      assert.deepEqual(await valid(cluster, id, await codes(page)), [true]);
    }
  },
  { languages: ["en"] },
);

const OTHER_KINDS = {
  slot: {
    event: {
      name: "Museum with exchanges",
      starts: `${day(1)}T23:00:00Z`,
      plan: read("config/plans/museum.toml").replace(/^days = .*/m, `days = [${[2, 3].map(day).join()}]`),
      prices: "config/prices/museum.toml",
      policy: 'time_zone = "Europe/Berlin"\nslots = { early = "5 days", lasts = "30 min" }',
    },
    time: "14:00",
    tickets: ["Entry, Adult"],
    filter: ["day", day(3)],
    choice: /^11:00/,
    due: "0.00",
    shown: new RegExp(`Entry, ${Number(day(3).slice(8))} \\w+ \\d{4}, 11:00`),
  },
  pass: {
    event: {
      plan: "config/plans/festival.toml",
      prices: "config/prices/festival.toml",
      policy: `pass = [{ section = "Weekend", includes = ["Friday", "Saturday", "Sunday"] }]
        addition = [{ section = "Camping", with = ["Friday", "Weekend"] }]
        entry = [{ sections = ["Friday", "Saturday", "Sunday", "Weekend", "VIP weekend", "Terrace"], times = 1 }, { sections = "Camping", doors = "camp" }]`,
    },
    tickets: ["Friday, Adult", "Camping, Adult"],
    choice: /^Weekend/,
    due: "100.00",
    shown: "Weekend",
  },
  trip: {
    event: {
      name: "Train with exchanges",
      plan: "config/plans/railway.toml",
      prices: "config/prices/railway.toml",
      policy: "config/policies/railway.toml",
      starts: `"${day(9)} 06:24"`,
    },
    query: "?from=Kassel&to=Frankfurt",
    tickets: ["Second, Adult"],
    filter: ["to", "Mannheim"],
    choice: /Second/,
    due: "12.00",
    shown: "Coach 2 (Kassel – Mannheim), Row 1, Seat 1",
    hasQueue: true,
  },
};

for (const [kind, { event, query = "", time, tickets, filter, choice, due, shown, hasQueue }] of Object.entries(
  OTHER_KINDS,
)) {
  check(
    13,
    `a ${kind} is exchanged for another`,
    async ({ cluster, url, tab }) => {
      const [id, page] = [await (hasQueue ? withQueue(cluster, event) : cluster.event(event)), await tab()];
      if (hasQueue) await join(page, url(`/e/${id}`)).then(() => waits(page, url(`/e/${id}/tickets`), false));
      await page.goto(url(`/e/${id}/tickets${query}`));
      if (time) await Promise.all([page.waitForEvent("load"), press(page, time)]);
      for (const name of tickets) await page.getByRole("spinbutton", { name, exact: true }).fill("1");
      await go(page);
      await checkOut(page);
      await pay(page);
      const old = await codes(page);
      await page.goto(`${page.url().split("?")[0]}/exchange?${tickets.map((_, at) => `ticket=${at + 1}`).join("&")}`);
      if (filter) {
        await Promise.all([page.waitForEvent("load"), page.selectOption(`select[name=${filter[0]}]`, filter[1])]);
      }
      await page.getByRole("radio", { name: choice }).first().check();
      await inspect(page, `exchange-${kind}`);
      await go(page);
      await quotes(page, due);
      await page.getByText(shown).waitFor();
      const expected = Number(due) ? [`charge ${due}`] : [];
      await moves(cluster, expected, () => page.click("#confirm").then(() => expected.length && pay(page)));
      assert.deepEqual(
        await valid(cluster, id, [...old, ...(await codes(page))]),
        [false, true].flatMap((is) => tickets.map(() => is)),
      );
    },
    { languages: ["en"] },
  );
}

check(
  13,
  "a pass is not returned without its add-on",
  async ({ cluster, url, tab, text }) => {
    const [plan, prices, policy] = ["plans", "prices", "policies"].map(
      (directory) => `config/${directory}/festival.toml`,
    );
    const page = await tab();
    await page.goto(url(`/e/${await cluster.event({ plan, prices, policy })}/tickets`));
    await page.getByRole("spinbutton").first().fill("1");
    await page.getByRole("spinbutton").last().fill("1");
    await go(page);
    await checkOut(page);
    await pay(page);
    await page.goto(`${page.url().split("?")[0]}/return?ticket=1`);
    await page.getByText(text("after.add_on_alone")).waitFor();
  },
  { languages: ["en"] },
);

check(
  13,
  "a season ticket is returned as a whole",
  async ({ cluster, url, tab, text }) => {
    const [id] = await cluster.apply(
      cluster.write(`name = "Spring concerts"
    plan = "${source("config/plans/theatre.json")}"
    prices = "${source("config/prices/season.toml")}"
    open = true
    season = [{ name = "Bach", starts_at = "${day(20)}T18:30:00Z" }, { name = "Ravel", starts_at = "${day(30)}T18:30:00Z" }]`),
    );
    const page = await tab();
    await page.goto(url(`/e/${id}/season`));
    await go(page);
    await checkOut(page);
    await pay(page);
    const old = await codes(page);
    for (const [path, warning] of [
      ["/give", "after.give.season"],
      ["/invoice", "orders.invoice.season"],
    ]) {
      await go(page, `a[href*='${path}']`);
      await page.getByText(text(warning)).waitFor();
      await page.goBack();
    }
    await go(page, "a[href$='/return']");
    await quotes(page, "90.00");
    await inspect(page, "return-season");
    await goodwill(cluster, id, "10.00");
    await go(page, "#confirm");
    await page.getByText(text("after.refund_changed")).waitFor();
    await quotes(page, "80.00");
    await moves(cluster, ["refund 80.00"], () => send(page).then(() => confirm(page, "returned")));
    assert.deepEqual(await valid(cluster, id, old), [false]);
  },
  { languages: ["en"] },
);
