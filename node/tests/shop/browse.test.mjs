// Finding an event: one price from the list to the provider, search, reminders, pictures, embedding and crawlers.

import assert from "node:assert/strict";

import { httpServer } from "../support/http.mjs";
import { check, checkOut, hold, inspect, press, soon, until } from "./harness.mjs";

const DAY = 86400;
const HALL = 'name = "Hall"\n[[section]]\nname = "Floor"\nrows = 2\nseats = 10';
const prices = (amount, more = "") => `currency = "EUR"
type = { id = "adult" }
prices = { Floor = ${amount} }
fee = [{ name = "Service", amount = 15, per = "ticket" }, { name = "Order", amount = 5, per = "order" }]
${more}`;

const titles = (page) => page.locator(".event-card h3").allInnerTexts();
const markup = async (page) => JSON.parse(await page.locator("script[type='application/ld+json']").textContent());

check(3, "one price from the list to the provider", async ({ language, cluster, url, tab }) => {
  const name = `Oneprice${language}`;
  const starts = soon(90 * DAY);
  const id = await cluster.event({
    name,
    starts,
    plan: HALL,
    prices: prices(100, 'rule = { id = "first-five", kind = "first", until_sold = 5, price = 40 }'),
    policy: '[returns]\nrefund_tiers = [{ before = "48 h", percent = 80 }]',
  });
  const page = await tab();
  await page.goto(url(`/search?q=${name}&price=59.99`));
  assert.deepEqual(await titles(page), []);
  await until("the list has the price", async () => {
    await page.goto(url(`/search?q=${name}&price=60`));
    return (await titles(page)).length === 1;
  });
  assert.equal(await page.innerText(".event-card .price"), "€60.00");

  await press(page, name);
  assert.equal(await page.innerText("#price"), "€60.00");
  assert.match(await page.innerText("main"), /€120\.00/, "the next tier is announced");
  assert.doesNotMatch(await page.innerText("main"), /\b(40|100)\.00/);
  const { offers, startDate } = await markup(page);
  assert.deepEqual([offers.price, offers.priceCurrency], ["60.00", "EUR"]);
  assert.match(startDate, /\+0[12]:00$/);
  assert.deepEqual(await page.context().cookies(), []);

  await hold(page, url(`/e/${id}/tickets`), 1);
  assert.match(await page.innerText("#pay"), /€60\.00/);
  const terms = page.locator(".terms").first();
  const lastDay = new Date(Date.parse(starts) - 2000 * DAY).toLocaleDateString("en", {
    timeZone: "Europe/Berlin",
    day: "numeric",
  });
  assert.match(await terms.innerText(), new RegExp(`\\b${lastDay}(日| [A-Z])`));
  assert.ok((await terms.boundingBox()).y < (await page.locator("#pay").boundingBox()).y);
  await checkOut(page);
  assert.match(await page.innerText("body"), /\b60\.00\b/);
});

check(
  3,
  "events are found, shared and embedded",
  async ({ t, language, cluster, url, tab, text }) => {
    assert.equal(
      (await fetch(url("/"))).headers.get("cache-control"),
      "public, max-age=1",
      "an empty shop soon shows its first event",
    );
    const page = await tab();
    const day = (days) => soon(days * DAY).slice(0, 10);
    const small = (name, days, more) =>
      cluster.event({ name, starts: `${day(days)}T18:30:00Z`, plan: HALL, prices: prices(10), ...more });
    const odd = "</script><b>Tom & Jerry</b>";
    const musical = await cluster.event({
      name: "Les Misérables",
      starts: `${day(10)}T18:30:00Z`,
      policy: "config/policies/theatre.toml",
      top: 'address = "Kantstraße 12, 10623 Berlin"',
      listing: {
        kind: "musical",
        texts: {
          en: { description: "A story of justice and mercy in Paris.\n\nThree hours, with one interval." },
          zh: { names: { Stalls: "池座" } },
        },
      },
    });
    await cluster.ctl("series", "create", musical, "--every", "day", "--count", 3);
    await cluster.ctl("series", "set", musical, "--publish", "--state", "open");
    const concert = await small(odd, 20, {
      listing: { kind: "concert", city: "São Paulo", media: [{ url: "https://example.org/poster.jpg" }] },
    });
    const fair = await small("Autumn fair", 30, {
      top: `ends_at = ${day(36)}T16:00:00Z`,
      listing: { kind: "exhibition" },
    });
    const gala = await small("Gala", 40, { open: false, top: `sale_opens_at = ${soon(840)}` });
    const draft = await small("Draft", 5, { open: false, listing: { draft: true } });
    await small("Test", 5, { top: "test_mode = true" });
    const past = await small("Past", 5);
    await cluster.call("PATCH", `/v1/events/${past}`, { starts_at: soon(-DAY / 2) });
    await page.setContent('<body style="height: 100vh; background: linear-gradient(gold, teal)">');
    await cluster.ctl("events", "listing", fair, "--image", cluster.write(await page.screenshot(), "png"));
    const { hold_id } = await cluster.call("POST", `/v1/events/${concert}/counter/holds`, {
      lines: [{ quantity: 19 }],
    });
    await cluster.call("POST", `/v1/events/${concert}/counter/orders`, { hold_id, payment_reference: "cash" });

    await until("the sale counts as popular", async () => {
      await page.goto(url("/"));
      return (await titles(page))[0] === odd;
    });
    assert.deepEqual(await titles(page), [odd, "Gala", "Les Misérables", odd, "Autumn fair", "Gala"]);
    await inspect(page, "home");
    await page.fill("input[name=q]", "miserables");
    await press(page.getByRole("search"), text("browse.search.submit"));
    await page.waitForURL(/search/);
    await inspect(page, "search");
    await press(page, "Les Misérables");
    await page.getByRole("heading", { name: text("browse.event.dates") }).waitFor();
    assert.equal((await page.innerText("main")).includes("池座"), language === "zh");
    const amount = async (selector) => Number(/(?<=€)[\d.]+/.exec(await page.innerText(selector))[0]);
    assert.ok((await amount("#concession")) < (await amount("#price")), "a child's price is named, but not advertised");
    await inspect(page, "event");
    await page.context().grantPermissions(["clipboard-read", "clipboard-write"]);
    await page.click("#share");
    await page.getByText(text("browse.event.copied")).waitFor();
    assert.equal(await page.evaluate(() => navigator.clipboard.readText()), url(`/e/${musical}`));

    for (const [query, expected] of [
      ["place=sao+paulo", [odd]],
      ["kind=Exhibition", ["Autumn fair"]],
      [`from=${day(32)}&to=${day(32).replaceAll("-", "/")}`, ["Autumn fair"]],
      ["price=30,00&sort=popular", [odd, "Autumn fair"]],
      [`q=${{ en: "exhibitions", zh: "展览" }[language]}+berlin`, ["Autumn fair"]],
      ["kind=concert&place=berlin", []],
    ]) {
      await page.goto(url(`/search?${query}`));
      assert.deepEqual(await titles(page), expected, query);
    }
    await inspect(page, "search-empty");
    await press(page.locator(".applied"), /berlin/);
    await page.waitForURL(url("/search?kind=concert"));
    assert.equal((await page.goto(url("/search?q=gala&from=soon&price=cheap"))).status(), 422);
    assert.deepEqual(
      await page.locator("[aria-invalid], [name=q]").evaluateAll((all) => all.map((input) => input.value)),
      ["gala", "soon", "cheap"],
    );
    await inspect(page, "search-invalid");

    await page.goto(url(`/e/${concert}`));
    assert.deepEqual([await page.innerText("h1"), (await markup(page)).name], [odd, odd]);
    await page.goto(url(`/e/${fair}`));
    await until("the cover has loaded", () =>
      page
        .locator(".hero img")
        .last()
        .evaluate((image) => image.naturalWidth > 0),
    );
    await inspect(page, "event-picture");
    assert.equal((await fetch(url(`/e/${draft}`))).status, 404);
    const read = async (address) => (await fetch(address)).text();
    assert.ok(
      (await read(url(`/e/${fair}/event.ics`))).includes(`\r\nDTSTART:${day(30).replaceAll("-", "")}T183000Z\r\n`),
    );
    const sitemap = await read(/Sitemap: (.+)/.exec(await read(`${cluster.shop}/robots.txt`))[1]);
    assert.deepEqual(
      [fair, draft, past].map((id) => sitemap.includes(`${url(`/e/${id}`)}<`)),
      [true, false, false],
    );

    await page.goto(url(`/e/${gala}`));
    await inspect(page, "event-announced");
    await page.click("#buy");
    await page.fill("input[name=email]", "ada@example,org");
    await page.locator("main form").evaluate((form) => form.submit());
    await page.getByText(text("browse.reminder.invalid")).waitFor();
    await inspect(page, "reminder");
    await page.fill("input[name=email]", "ada@example.org");
    await press(page, text("browse.action.remind"));
    await page.getByText(text("browse.reminder.done")).waitFor();
    assert.ok((await cluster.email("ada@example.org", /Gala/)).links.includes(url(`/e/${gala}`)));

    await cluster.call("PUT", `/v1/events/${gala}/policy`, "notifications = []");
    await until("without email, the button is a calendar entry", async () =>
      /id="buy" href="[^"]+sale\.ics"/.test(await read(url(`/e/${gala}`))),
    );
    assert.match(await read(url(`/e/${gala}/sale.ics`)), /BEGIN:VALARM/);

    await cluster.ctl("returns", "cancel-event", gala, "--name", "Gala");
    await until("the page shows the cancellation", async () =>
      (await read(url(`/e/${gala}`))).includes("EventCancelled"),
    );
    await page.goto(url(`/e/${gala}`));
    await page.reload();
    assert.equal(await page.locator("#buy, #price").count(), 0);
    await inspect(page, "event-cancelled");

    for (const [name, path] of [
      ["embed-list", "/embed?limit=3"],
      ["embed-button", `/embed/${fair}`],
    ]) {
      await page.goto(url(path));
      await inspect(page, name);
      const site = await httpServer(t, (_, response) =>
        response.end(`<!doctype html><iframe src="${url(path)}" height="600"></iframe>`),
      );
      await page.goto(site);
      await page.frameLocator("iframe").locator(`a[href$="/e/${fair}"]`).click();
      await page.waitForURL(url(`/e/${fair}`));
    }
  },
  { cluster: {} },
);

check(
  3,
  "drafts stay hidden, and a published shop has no sandbox for live events",
  async ({ language, cluster, url, text }) => {
    const read = async (address) => (await fetch(address)).text();
    const small = (more) => cluster.event({ plan: HALL, prices: prices(10), ...more });
    const live = await small();
    const trial = await small({ top: "test_mode = true" });
    const draft = await small({ name: "Surprise", open: false, listing: { draft: true } });
    for (const id of [live, draft]) await cluster.ctl("events", "change", id, "--season", `Winter ${language}`);
    for (const path of ["tickets", "places", "season", "waitlist", "resale"]) {
      assert.equal((await fetch(url(`/e/${draft}/${path}`))).status, 404, path);
    }
    const seats = async (path) => (await fetch(new URL(path, url("/")))).status;
    assert.equal(await seats(`/seats/${live}`), 200);
    for (const path of [`/seats/${draft}`, `/season-seats/${draft}`, `/season-seats/${live}`]) {
      assert.equal(await seats(path), 404, path);
    }
    assert.doesNotMatch(await read(url(`/e/${live}/season`)), /Surprise/);
    assert.doesNotMatch(
      (await fetch(url(`/embed/${draft}`))).headers.get("content-security-policy"),
      /frame-ancestors 'none'/,
    );
    assert.ok((await read(url(`/embed/${live}?code=SPRING`))).includes(`/e/${live}?code=SPRING"`));
    assert.equal((await fetch(url(`/e/${live}/remind`))).url, url(`/e/${live}`));

    const published = await cluster.instance({ publicUrl: "https://tickets.example" });
    assert.match(await read(url(`/e/${trial}`, published.url)), /id="buy"/);
    const unpayable = await read(url(`/e/${live}`, published.url));
    assert.doesNotMatch(unpayable, /id="buy"/);
    assert.ok(unpayable.includes(text("browse.notice.not_online")));
    await published.kill();
  },
  // The public URL would bar the sandbox from the other checks' events too.
  { cluster: {} },
);
