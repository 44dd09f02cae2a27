// One basket for several events: one payment, one email, and no choice that gets lost.

import assert from "node:assert/strict";

import { check, checkOut, hold, inspect, pay, press, read, soon, until } from "./harness.mjs";

const english = { languages: ["en"] };
const transfer = 'bank_transfer = { account_holder = "Hall", iban = "DE89370400440532013000", pay_within = "7 days" }';
const priced = (amount, currency = "EUR") => `currency = "${currency}"
type = [{ id = "adult" }, { id = "child" }]
[prices]
${["Stalls front", "Stalls", "Boxes", "Balcony"].map((name) => `"${name}" = { adult = ${amount}, child = 0 }`).join("\n")}`;

const costs = (page, amount) => page.locator("#total", { hasText: `${amount}.00` }).waitFor();
const emails = (cluster, address) => cluster.messages().filter(({ all }) => all.includes(address));

/** Creates the events, puts two tickets for each into the basket, and returns their IDs. */
async function fill({ cluster, url }, page, events) {
  const ids = [];
  for (const event of events) ids.push(await cluster.event({ prices: priced(20), ...event }));
  for (const id of ids) await hold(page, url(`/e/${id}/tickets`));
  return ids;
}

async function order(page, email) {
  await page.fill("[name=name]", "Ada");
  await page.fill("[name=email]", email);
  await page.click("#pay");
}

check(37, "a trip and its return have one payment and one email", async ({ cluster, language, url, tab, text }) => {
  const [plan, prices, policy] = ["plans", "prices", "policies"].map((directory) => `config/${directory}/railway.toml`);
  const reverse = (source) =>
    source.replace(/^stops = (\[.*\])/m, (_, stops) => `stops = ${JSON.stringify(JSON.parse(stops).reverse())}`);
  const starts = (days) => `"${soon(days * 86400).slice(0, 10)} 06:24"`;
  const out = await cluster.event({ name: `Southbound ${language}`, plan, prices, policy, starts: starts(9) });
  const back = await cluster.event({
    name: `Northbound ${language}`,
    plan: reverse(read(plan)),
    prices,
    policy: reverse(read(policy)).replace(/through = \[[^\]]*\]/, ""),
    starts: starts(11),
  });
  const [page, email] = [await tab(), `return-${language}@example.org`];
  const choose = async (id, stops) => {
    await page.goto(url(`/e/${id}/tickets?${stops}`));
    await page.fill('input[aria-label^="Second,"][name$=".adult"]', "1");
    await page.click("#continue");
  };
  await choose(out, "from=Kassel&to=Mannheim");
  await page.fill("[name=email]", email);
  await press(page, text("basket.other_trip"));
  await page.waitForURL(/search/);
  await choose(back, "from=Mannheim&to=Kassel");
  assert.equal(await page.inputValue("[name=email]"), email);
  assert.match(await page.innerText("#summary"), /Kassel.+Mannheim[^]+Mannheim.+Kassel/);
  await inspect(page, "basket-return");
  await checkOut(page, { email });
  await pay(page);
  await inspect(page, "basket-order");
  await page.click("#bought-with a");
  await page.getByText("Mannheim – Kassel").first().waitFor();
  const { links } = await cluster.email(email, /Southbound[^]+Northbound/);
  assert.equal(new Set(links).size, 2);
  await page.goto(url("/basket"));
  await page.getByText(text("basket.empty")).waitFor();
  assert.equal(emails(cluster, email).length, 1);
});

check(37, "parts are changed and removed without scripts, and the rest says why it is apart", async (context) => {
  const { url, tab, text } = context;
  const page = await tab({ javaScriptEnabled: false });
  const ids = await fill(context, page, [{ prices: priced(5, "USD") }, {}, { prices: priced(30) }, {}]);
  await costs(page, 140);
  await page.getByText(text("basket.apart.currency")).waitFor();
  await page.selectOption("#part1-type0", "child");
  await page.locator("[name=part2-remove]").first().click();
  await costs(page, 90);
  await page.click("#drop");
  await costs(page, 50);
  await page.click("#part1-add");
  await page.click("#continue");
  await costs(page, 70);

  await checkOut(page);
  await hold(page, url(`/e/${ids[3]}/tickets`), 4);
  await page.getByText(text("basket.not_changed")).waitFor();
  await costs(page, 70);
  await page.goto(url("/"));
  await press(page, text("basket.title"));
  await page.getByText(text("basket.apart.currency")).waitFor();
  await inspect(page, "baskets");
  await press(page, text("basket.check_out"));
  await page.click("#switch");
  await checkOut(page);
  await pay(page);
  await press(page, text("basket.view"));
  await costs(page, 10);
});

check(
  37,
  "a free basket asks each event's questions",
  async (context) => {
    const page = await context.tab();
    const policy = 'question = [{ id = "plate", label = "Number plate", kind = "text", required = true }]';
    await fill(context, page, [{ prices: priced(0) }, { prices: priced(0), policy }]);
    await page.getByLabel("Number plate").fill("B-AL 1815");
    await order(page, "free-basket@example.org");
    await page.click("#bought-with a");
    await page.getByText("B-AL 1815").waitFor({ state: "attached" });
  },
  english,
);

check(
  37,
  "one transfer keeps all parts, and cancelling it releases them",
  async (context) => {
    const { cluster, tab, text } = context;
    const [page, other, email] = [await tab(), await tab(), "basket-transfer@example.org"];
    await fill(context, page, [{ policy: transfer }, { name: "Second night", policy: transfer }]);
    await page.check("[name=provider][value=bank_transfer]");
    await order(page, email);
    await other.goto((await cluster.email(email, /80\.00[^]+Second night/)).links[0]);
    await costs(other, 80);
    await inspect(other, "basket-transfer");
    await page.getByText(text("pending.transfer.other_way")).click();
    await page.click("#release");
    await cluster.email(email, /Reservation ended/);
    await until("both parts are reserved again", async () => {
      await page.click("#again");
      return page.isVisible("#pay");
    });
    await costs(page, 80);
  },
  english,
);

check(
  37,
  "one email has the tickets of events that different nodes lead",
  async (context) => {
    const [page, email] = [await context.tab(), "nodes@example.org"];
    await fill(context, page, [{}, {}, {}, {}]);
    await checkOut(page, { email });
    await pay(page);
    assert.equal(new Set((await context.cluster.email(email, /160\.00/)).links).size, 4);
    assert.equal(emails(context.cluster, email).length, 1);
  },
  { cluster: { nodes: 3 }, ...english },
);

check(
  37,
  "a buyer whose basket fails after payment is told of the refund",
  async (context) => {
    const { cluster, tab } = context;
    const [page, email] = [await tab(), "failed-basket@example.org"];
    const ids = await fill(context, page, [{}, { name: "Rained off" }]);
    await checkOut(page, { email });
    await cluster.ctl("returns", "cancel-event", ids[1], "--name", "Rained off");
    await page.click("button[value=pay]");
    await cluster.email(email, /refunding your payment of €80\.00/);
    await page.click("#part1-drop");
    await checkOut(page, { email });
    await pay(page);
  },
  english,
);
