// The basket and the checkout, also for buyers who are impatient, slow or gone.

import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:http2";

import { check, checkOut, hold, inspect, pay, scan, soon, source, until } from "./harness.mjs";

const prices = `currency = "EUR"
tax = 7
type = [{ id = "adult" }, { id = "child" }]
fee = [{ name = "Booking fee", amount = 2 }, { name = "Postage", amount = 4, per = "order", by_post = true }]
rule = { id = "friends", kind = "amount", off = 10, codes = "FRIENDS" }
[prices]
${["Stalls front", "Stalls", "Boxes", "Balcony"].map((name) => `"${name}" = { adult = 40, child = 20 }`).join("\n")}`;

const costs = (page, amount) => page.locator("#pay", { hasText: `€${amount}.00` }).waitFor();
const seats = (page) => page.locator("#tickets ul").first().locator("b").allInnerTexts();

/** Returns the number of the provider's transactions of one kind. */
async function transactions({ provider }, kind) {
  const statement = await fetch(`${provider.url}/v1/statement`, {
    headers: { authorization: `Bearer ${provider.secret}` },
  });
  return (await statement.text()).split(`,${kind},`).length - 1;
}

/** Returns the fields of a protobuf message as pairs of number and value. */
function decode(bytes) {
  let at = 0;
  const varint = () => (bytes[at] < 128 ? bytes[at++] : bytes[at++] - 128 + 128 * varint());
  const fields = [];
  while (at < bytes.length) {
    const [tag, value] = [varint(), varint()];
    fields.push([tag >> 3, tag & 7 ? bytes.subarray(at, (at += value)) : value]);
  }
  return fields;
}

/** Calls WatchSeats from the first revision, and counts the seats that enter each state. */
async function watchSeats(t, cluster, id) {
  const { key } = await cluster.call("POST", "/v1/keys", { partner_id: 60000 });
  const session = connect(`http://${cluster.nodes[0].partners}`);
  t.after(() => session.destroy());
  const stream = session.request({
    ":method": "POST",
    ":path": "/onsale.channel.v1.SeatsService/WatchSeats",
    "content-type": "application/grpc",
    te: "trailers",
    authorization: `Bearer ${key}`,
  });
  const varint = (n) => (n < 128 ? [n] : [128 + (n % 128), ...varint(Math.floor(n / 128))]);
  const request = [8, ...varint(id)];
  stream.end(Buffer.from([0, 0, 0, 0, request.length, ...request]));
  const counts = { freed: 0, held: 0, sold: 0 };
  let rest = Buffer.alloc(0);
  stream.on("data", (chunk) => {
    for (
      rest = Buffer.concat([rest, chunk]);
      rest.length >= 5 && rest.length >= 5 + rest.readUInt32BE(1);
      rest = rest.subarray(5 + rest.readUInt32BE(1))
    ) {
      for (const [, bytes] of decode(rest.subarray(5, 5 + rest.readUInt32BE(1))).filter(([field]) => field === 2)) {
        const change = new Map(decode(bytes));
        counts[Object.keys(counts)[change.get(7) - 1]] += change.get(5);
      }
    }
  });
  assert.equal((await once(stream, "response"))[0]["grpc-message"], undefined);
  return counts;
}

/** Returns a function that sends what a button would send now, and resolves to the redirect. */
async function record(page, button) {
  const [action, data] = await page.$eval(button, (it) => [
    it.form.action,
    String(new URLSearchParams(new FormData(it.form, it))),
  ]);
  const headers = { origin: new URL(action).origin, "content-type": "application/x-www-form-urlencoded" };
  return async () => {
    const response = await page.request.post(action, { data, headers, maxRedirects: 0 });
    assert.equal(response.status(), 303);
    return new URL(response.headers().location, action).href;
  };
}

check(2, "a buyer without scripts and cookies pays and prints", async ({ cluster, url, tab, text }) => {
  const id = await cluster.event({ prices });
  const page = await tab({ javaScriptEnabled: false });
  const click = async (selector) => {
    await page.waitForSelector(selector);
    await page.context().clearCookies();
    await page.click(selector);
  };
  // A redirect brings along the cookies that it has just set.
  const reloadAt = async (path) => {
    await page.waitForURL(path);
    await page.context().clearCookies();
    await page.reload();
  };
  await page.goto(url(`/e/${id}`));
  await click("#buy");
  await click("#continue");
  await reloadAt(/\/c\//);
  await page.fill("[name=name]", "Ada <b>Lovelace</b>");
  await page.fill("[name=email]", "ada@example.org");
  await page.selectOption("#type1", "child");
  await click("#pay");
  await page.getByText(text("checkout.total_changed", { was: "€84.00", now: "€64.00" })).waitFor();
  assert.equal(await page.inputValue("[name=name]"), "Ada <b>Lovelace</b>");
  await click("#pay");
  await click("button[value=pay]");
  await reloadAt(/\/o\//);
  await page.emulateMedia({ media: "print" });
  const codes = await page.locator("article.ticket .qr").all();
  assert.equal(codes.length, 2);
  for (const code of codes) assert.ok(await cluster.accepts(id, await scan(code)));
});

check(6, "changing the basket frees no seat and loses no input", async ({ t, cluster, url, tab, language }) => {
  const id = await cluster.event({ prices, policy: 'notifications = ["mail", "paper"]' });
  const [page, seen] = [await tab(), await watchSeats(t, cluster, id)];
  await hold(page, url(`/e/${id}/tickets`));
  await page.fill("[name=name]", "李雷");
  await page.fill("[name=email]", "lei@example.org");
  await page.click("#add");
  await page.click("#continue");
  await costs(page, 126);
  await page.waitForLoadState();
  await page.selectOption("#type1", "child");
  await costs(page, 106);
  await page.click("#codes summary");
  await page.fill("[name=code]", "foes");
  await page.click("#apply");
  await page.fill("[name=code][aria-invalid=true]", " friends");
  await page.press("[name=code]", "Enter");
  await costs(page, 96);
  await page.waitForLoadState();
  await page.click("[name=delivery][value=post]");
  await costs(page, 100);
  await page.click("#pay");
  await page.waitForSelector("[name=address][aria-invalid=true]");
  await page.waitForLoadState();
  assert.equal(
    await page.evaluate(() => getComputedStyle(document.documentElement).scrollPaddingTop),
    "144px",
    "focused fields clear the timer",
  );
  // axe counts a control that has scrolled halfway under the timer as too small.
  await page.evaluate(() => scrollTo(0, 0));
  await inspect(page, "checkout");
  await page.fill("[name=address]", `1 Basket Road\n${language}`);
  await page.click("#pay");
  await page.getByRole("heading", { name: "€100.00" }).waitFor();
  await pay(page);
  await until("the seats are sold", () => seen.sold === 3);
  assert.deepEqual(seen, { freed: 0, held: 3, sold: 3 });
  await until("the tickets are posted", () =>
    cluster.messages("paper").some(({ all }) => all.includes("李雷") && all.includes(`1 Basket Road, ${language}`)),
  );
});

check(
  6,
  "a real-name basket needs documents, and survives a cancelled payment",
  async ({ cluster, url, tab, text }) => {
    const id = await cluster.event({ prices });
    await cluster.ctl("privacy", "set", id, "--real-names", true);
    const page = await tab();
    await hold(page, url(`/e/${id}/tickets`), 3);
    const fields = {
      name: "Ada",
      email: "ada@example.org",
      holder1: "Ada",
      document1: "X 123",
      holder2: "Bob",
      document2: "--",
    };
    for (const [name, value] of Object.entries(fields)) await page.fill(`[name=${name}]`, value);
    await page.click("[name=remove][value='0']");
    await costs(page, 84);
    await page.click("#pay");
    await page.fill("[name=document1][aria-invalid=true]", "X456");
    await inspect(page, "checkout-names");
    await page.click("#pay");
    await page.click("button[value=give-up]");
    await page.getByText(text("checkout.not_paid")).waitFor();
    await page.click("#pay");
    await pay(page);
    await page.locator("article.ticket", { hasText: "Bob" }).waitFor();
  },
);

check(
  6,
  "a season's basket leads back to its picker, and reports a lost connection",
  async ({ cluster, url, tab, text, language }) => {
    const [id] = await cluster.apply(
      cluster.write(`name = "Spring concerts (${language})"
    plan = "${source("config/plans/theatre.json")}"
    prices = "${cluster.write(prices)}"
    open = true
    season = [{ name = "Bach", starts_at = "${soon(20 * 86400)}" }, { name = "Ravel", starts_at = "${soon(30 * 86400)}" }]`),
    );
    const page = await tab();
    await page.goto(url(`/e/${id}/season?n.adult=2&n.child=1`));
    await page.click("#continue");
    await costs(page, 212);
    const chosen = await seats(page);
    await inspect(page, "checkout-season");
    await page.context().setOffline(true);
    await page.click("#extend");
    await page.getByText(text("checkout.not_sent")).waitFor();
    await page.context().setOffline(false);
    await page.click("#choose-again");
    await page.click("#continue");
    await costs(page, 212);
    assert.deepEqual(await seats(page), chosen);
  },
);

check(
  6,
  "one client holds only a few unpaid tickets",
  async ({ cluster, url, tab, text }) => {
    const picker = url(`/e/${await cluster.event({ prices })}/tickets`);
    const page = await tab();
    let basket;
    for (let baskets = 0; baskets < 3; baskets++) {
      await hold(page, picker, 9);
      basket = page.url();
      await page.context().clearCookies();
    }
    await page.goto(`${picker}?quantity=9`);
    await page.click("#continue");
    await page.getByText(text("sign_in.at_limit")).waitFor();
    await page.goto(basket);
    await checkOut(page);
    await pay(page);
    await hold(page, picker, 9);
  },
  { cluster: { shop: "" }, languages: ["en"] },
);

check(
  6,
  "one client gets only a part of a small free hall",
  async ({ cluster, url, tab }) => {
    const id = await cluster.event({
      plan: '[[section]]\nname = "Hall"\nrows = 3\nseats = 10',
      prices: 'currency = "EUR"\ntype = { id = "adult" }\nprices = { Hall = 0 }',
    });
    const page = await tab();
    for (const outcome of ["article.ticket", "#limit"]) {
      await hold(page, url(`/e/${id}/tickets`), 10);
      await page.fill("[name=name]", "Ada");
      await page.fill("[name=email]", "ada@example.org");
      await page.click("#pay");
      await page.waitForSelector(outcome);
    }
  },
  { cluster: { shop: "" }, languages: ["en"] },
);

check(6, "a refusal keeps the buyer's choices, and new terms need consent", async ({ cluster, url, tab, text }) => {
  const id = await cluster.event({ policy: 'notifications = ["mail", "paper"]' });
  const page = await tab({ javaScriptEnabled: false });
  await page.goto(url(`/e/${id}/tickets?category=3&code=${"X".repeat(60)}`));
  await page.click("#continue");
  const unknown = await page.getByRole("alert").innerText();
  await page.fill("[name=code]", "PRESS-2027");
  await page.click("#continue");
  await page.getByText(text("checkout.code_needs_more")).waitFor();
  await page.click("#add");
  assert.equal(await page.inputValue("[name=category]:checked"), "3");
  await page.click("#continue");
  await page.selectOption("#type1", "child");
  await page.check("[value=post]");
  await page.click("#codes summary");
  await page.fill("[name=code]", "foes");
  await page.click("#apply");
  await page.getByText(unknown).waitFor();
  assert.deepEqual([await page.inputValue("#type1"), await page.isChecked("[value=post]")], ["child", true]);

  await page.goto(url(`/e/${id}/tickets?wheelchair=1`));
  await page.click("#continue");
  await page
    .locator("#tickets li", { hasText: text("seats.wheelchair") })
    .locator("[name=remove]")
    .click();
  await page.getByText(text("checkout.companion_first")).waitFor();
  await page.fill("[name=name]", "Ada");
  await page.fill("[name=email]", "ada@example.org");
  await cluster.ctl("policy", "set", id, cluster.write('returns = { never = "adult" }'));
  await page.click("#pay");
  await page.getByText(text("checkout.conditions_changed")).waitFor();
  await checkOut(page);
});

check(
  6,
  "a buyer whose provider is down starts again with the same details",
  async ({ cluster, url, tab, text }) => {
    const page = await tab();
    await hold(page, url(`/e/${await cluster.event({ prices })}/tickets`));
    await checkOut(page, { name: "Ada" });
    await cluster.provider.kill();
    await page.goBack();
    await page.waitForSelector("#resume");
    await page.click("#release");
    await page.getByText(text("checkout.cancelled_hint")).waitFor();
    await page.click("#again");
    await page.waitForFunction(() => document.querySelector("[name=name]")?.value === "Ada");
    await page.goto(url("/orders"));
    assert.equal(await page.evaluate(() => sessionStorage.length), 0);
  },
  { cluster: {}, languages: ["en"] },
);

check(7, "impatience leaves one hold, one order and one charge", async ({ t, cluster, url, tab }) => {
  const id = await cluster.event({ prices });
  const [page, seen, charges] = [await tab(), await watchSeats(t, cluster, id), await transactions(cluster, "charge")];
  const tabs = [page, await page.context().newPage()];
  const twice = (sends) => Promise.all([...sends, ...sends].map((send) => send()));
  for (const one of tabs) await one.goto(url(`/e/${id}/tickets`));
  const holds = await Promise.all(tabs.map((one) => record(one, "#continue")));
  assert.equal(new Set(await twice(holds)).size, 1);
  for (const one of tabs) {
    await one.dblclick("#continue");
    await one.waitForURL(/\/c\//);
    await one.goBack();
    await one.click("#continue");
    await one.waitForURL(/\/c\//);
    await one.reload();
    await one.fill("[name=name]", "Ada");
    await one.fill("[name=email]", "ada@example.org");
  }
  const basket = page.url();
  const payments = await Promise.all(tabs.map((one) => record(one, "#pay")));
  assert.equal(new Set(await twice(payments)).size, 1);
  await page.dblclick("#pay");
  await page.waitForSelector("button[value=pay]");
  await page.goBack();
  await page.waitForSelector("#resume");
  await inspect(page, "checkout-open-payment");
  await page.click("#resume");
  await pay(page);
  await tabs[1].click("#pay");
  await tabs[1].waitForURL(page.url());
  for (const link of [basket, ...(await twice([...holds, ...payments]))]) {
    assert.equal((await page.request.get(link)).url(), page.url());
  }
  await until("the seats are sold", () => seen.sold === 2);
  assert.deepEqual(seen, { freed: 0, held: 2, sold: 2 });
  assert.equal(await transactions(cluster, "charge"), charges + 1);
});

check(
  8,
  "a buyer who pays and vanishes gets the tickets by email",
  async ({ cluster, url, tab }) => {
    const id = await cluster.event({ prices, starts: `${new Date().getFullYear() + 2}-02-01T18:30:00Z` });
    const [page, shop] = [await tab(), await cluster.instance()];
    await hold(page, url(`/e/${id}/tickets`, shop.url));
    await checkOut(page, { email: "gone@example.org" });
    const provider = page.url();
    await page.close();
    await shop.kill();
    await fetch(provider, { method: "POST", body: "do=pay", redirect: "manual" });
    await shop.start();
    const email = await cluster.email("gone@example.org");
    assert.match(email.data.text, /19:30/);
    assert.match(email.data.text, /The playhouse/);
    const other = await tab();
    await other.goto(email.links.find((link) => link.includes("/o/")));
    assert.ok(await cluster.accepts(id, await scan(other.locator("article.ticket .qr").first())));
  },
  { cluster: { webhooks: false } },
);

check(8, "an invited buyer who pays and vanishes completes the group", async ({ cluster, url, tab }) => {
  const id = await cluster.event({ prices, policy: 'groups = { types = "adult", buyers = 2, within = "48 h" }' });
  const [founder, friend] = [await tab(), await tab()];
  const begin = async (page, picker) => {
    await page.goto(picker);
    await page.getByRole("spinbutton").first().fill("1");
    await page.click("#continue");
    await checkOut(page);
  };
  await begin(founder, url(`/e/${id}/tickets`));
  await founder.click("button[value=pay]");
  await begin(friend, await founder.getAttribute("#invitation", "href"));
  await inspect(founder, "checkout-group");
  await fetch(friend.url(), { method: "POST", body: "do=pay", redirect: "manual" });
  await until("the group is complete", async () => (await fetch(founder.url())).url.includes("/o/"));
  await founder.reload();
  assert.ok(await cluster.accepts(id, await scan(founder.locator("article.ticket .qr").first())));
});

check(9, "the warning is announced and extends ten times", async ({ cluster, url, tab, text }) => {
  const id = await cluster.event({ prices });
  const page = await tab();
  await page.clock.install();
  await hold(page, url(`/e/${id}/tickets`));
  await page.fill("[name=name]", "Ada");
  const left = async () => Number(await page.getAttribute("#timer", "data-left-ms"));
  for (let extensions = 0; extensions < 10; extensions++) {
    const before = await left();
    await page.clock.fastForward(before - 115_000);
    await page.getByRole("alert").getByText(text("checkout.warning")).waitFor();
    await page.click("#extend");
    await page.waitForSelector("#warning:empty", { state: "attached" });
    assert.ok((await left()) > before + 420_000);
  }
  assert.equal(await page.inputValue("[name=name]"), "Ada");
});

check(9, "after expiry one click takes the same seats", async ({ cluster, url, tab }) => {
  const id = await cluster.event({ prices, tables: "[rules]\nhold_ttl_s = 8" });
  const page = await tab();
  await page.goto(url(`/e/${id}/tickets?view=list&seat=0.40&seat=0.41`));
  await page.click("#continue");
  await page.fill("[name=name]", "Ada");
  const chosen = await seats(page);
  await page.waitForSelector("#again");
  await inspect(page, "checkout-expired");
  await page.click("#again");
  assert.equal(await page.inputValue("[name=name]"), "Ada");
  assert.deepEqual(await seats(page), chosen);
});

check(
  9,
  "money that comes after a release is shown as refunded",
  async ({ cluster, url, tab, text }) => {
    const { provider } = cluster;
    const setDown = (is_down) =>
      fetch(`${provider.url}/v1/switches`, {
        method: "PUT",
        headers: { authorization: `Bearer ${provider.secret}`, "content-type": "application/json" },
        body: JSON.stringify({ is_down }),
      });
    const page = await tab();
    await hold(page, url(`/e/${await cluster.event({ prices })}/tickets`));
    await checkOut(page);
    const basket = new URL(page.url()).searchParams.get("back");
    const other = await page.context().newPage();
    await other.goto(basket);
    await inspect(other, "checkout-checking");
    // The node cannot close the provider's page now.
    await setDown(true);
    await other.click("main summary");
    await other.click("#release");
    await other.waitForSelector("[data-wait=settling]");
    await page.click("button[value=pay]");
    await page.waitForURL(/\/c\//);
    await setDown(false);
    // A restarted node asks the provider at once, not after 30 seconds.
    await cluster.nodes[0].kill();
    await cluster.nodes[0].start();
    await page.getByText(text("checkout.refunded", { amount: "€84.00" })).waitFor();
    assert.equal(await transactions(cluster, "refund"), 1);
    await inspect(page, "checkout-refunded");
  },
  { cluster: {} },
);
