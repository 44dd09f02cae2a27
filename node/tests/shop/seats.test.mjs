// Choosing seats: by keyboard, on the live map and from the list.

import assert from "node:assert/strict";

import { check, inspect, press, until } from "./harness.mjs";

const chosen = (page) =>
  page.locator("input[name=seat]:checked").evaluateAll((inputs) => inputs.map((input) => input.value));

/** Returns the indexes of the stalls' seats that are held or sold. */
async function stalls(cluster, id, state) {
  const bytes = Buffer.from((await cluster.call("GET", `/v1/events/${id}/seats`)).sections[0][state], "base64");
  return [...Array(bytes.length * 8).keys()].filter((seat) => bytes[seat >> 3] & (1 << (seat & 7)));
}

async function keys(page, ...names) {
  for (const name of names) await page.keyboard.press(name);
}

/** Presses Tab until an element has the focus, and then the given keys. */
async function tabTo(page, selector, ...names) {
  await page.waitForSelector(selector);
  for (
    let presses = 0;
    !(await page.evaluate((wanted) => document.activeElement.matches(wanted), selector));
    presses++
  ) {
    assert.ok(presses < 80, `Tab does not reach ${selector}`);
    await keys(page, "Tab");
  }
  await keys(page, ...names);
}

async function openMap(page, url) {
  await page.goto(url);
  await page.waitForSelector("#map:not([aria-busy])");
}

async function proceed(page) {
  await Promise.all([page.waitForEvent("load"), page.click("#continue")]);
  return page.url().includes("/c/");
}

check(4, "a wheelchair place and two seats beside it are bought by keyboard", async ({ cluster, url, tab, text }) => {
  const [id, page] = [await cluster.event(), await tab()];
  await page.goto(url(`/e/${id}`));
  await tabTo(page, "#buy", "Enter");
  await tabTo(page, "[name=quantity]", "Control+a", "3");
  await tabTo(page, "[name=category]", "ArrowUp");
  await inspect(page, "best-seats");
  await tabTo(page, "#continue", "Enter");
  await tabTo(page, "[name=name]", ..."Ada");
  await tabTo(page, "[name=email]", ..."ada@example.org");
  await tabTo(page, "#pay", "Enter");
  await tabTo(page, "button[value=pay]", "Enter");
  await page.waitForURL(/\/o\//);
  assert.deepEqual(await stalls(cluster, id, "sold"), [332, 333, 334]);

  const late = await tab();
  await late.goto(url(`/e/${id}/tickets?wheelchair=1`));

  // The list keeps the other companion seat for its wheelchair place.
  await page.goto(url(`/e/${id}/tickets?view=list`));
  await tabTo(page, ".rows details:last-child summary", "Enter");
  await tabTo(page, "[value='0.361']", "Space", "Tab", "Space", "Enter");
  await page.waitForSelector(".notice.danger");
  await inspect(page, "seat-list");
  await tabTo(page, "[value='0.363']", "Space", "Enter");
  await page.waitForURL(/\/c\//);
  assert.deepEqual(await stalls(cluster, id, "held"), [361, 362, 363]);
  assert.equal(await proceed(late), false);
  await late.getByText(text("seats.no_wheelchair_place")).waitFor();
});

check(5, "a held seat turns grey in another browser within three seconds", async ({ cluster, url, tab, text }) => {
  const [id, buyer, watcher] = [await cluster.event(), await tab(), await tab()];
  for (const page of [buyer, watcher]) await openMap(page, url(`/e/${id}/tickets?view=map`));
  await inspect(buyer, "seat-map");
  // The first key centres the first seat.
  for (const page of [buyer, watcher]) await page.press("#map", "ArrowRight");
  await keys(buyer, "ArrowRight", "Enter");
  await buyer.getByText(text("seats.single")).waitFor();
  await buyer.click("#map");
  assert.deepEqual([await chosen(buyer), await buyer.innerText("#advice")], [["0.1", "0.0"], ""]);
  await buyer.click("#seat-view summary");
  await buyer.waitForSelector("#seat-view canvas");
  await inspect(buyer, "seat-view");

  const isGrey = () => {
    const canvas = document.querySelector("#map");
    const [red, green] = canvas.getContext("2d").getImageData(canvas.width / 2 - 9, canvas.height / 2, 1, 1).data;
    return red === green && red < 255;
  };
  assert.equal(await watcher.evaluate(isGrey), false);
  await Promise.all([
    buyer.waitForResponse((response) => response.status() === 303),
    buyer.click("#continue", { noWaitAfter: true }),
  ]);
  await watcher.waitForFunction(isGrey, null, { timeout: 3000, polling: 50 });
  await watcher.locator("#map-status").getByText(text("seats.unavailable")).waitFor();

  await buyer.waitForURL(/\/c\//);
  await buyer.goBack();
  await buyer.getByText(text("seats.replaces")).waitFor();
  await buyer.waitForSelector("#map:not([aria-busy])");
  assert.deepEqual(await chosen(buyer), ["0.0", "0.1"]);
});

check(
  5,
  "of two who take a seat at once, one gets it and the other keeps the rest",
  async ({ cluster, url, tab, text }) => {
    const [id, pages, own] = [await cluster.event(), [await tab(), await tab()], ["0.3", "0.5"]];
    for (const [at, page] of pages.entries()) {
      await openMap(page, url(`/e/${id}/tickets?view=map&seat=0.4&seat=${own[at]}`));
      // Neither map learns of the other's hold before its form is sent.
      await page.route(`**/seats/${id}`, (route) => route.abort());
    }
    const outcomes = await Promise.all(pages.map(proceed));
    assert.deepEqual(outcomes.toSorted(), [false, true]);
    const loser = outcomes.indexOf(false);
    assert.deepEqual(await chosen(pages[loser]), [own[loser]]);
    await pages[loser].getByText(text("seats.nearest")).waitFor();
    await pages[loser].locator("#chosen input").last().check();
    assert.ok(await proceed(pages[loser]));
    assert.equal((await stalls(cluster, id, "held")).length, 4);
  },
);

check(
  2,
  "the list keeps seats across sections and a wrong code, without scripts",
  async ({ cluster, url, tab, text }) => {
    const [id, page] = [await cluster.event(), await tab({ javaScriptEnabled: false })];
    await page.goto(url(`/e/${id}/tickets?view=list&code=WRONG`));
    await proceed(page);
    await page.getByText(text("seats.empty")).waitFor();
    await page.click(".rows summary");
    await page.check("[value='0.0']");
    await page.selectOption("[name=part]", "3");
    await press(page, text("seats.show"));
    await page.waitForURL(/part=3/);
    await page.click(".rows summary");
    await page.check("[value='3.2']");
    assert.equal(await proceed(page), false);
    assert.deepEqual([await chosen(page), await page.inputValue("[name=code]")], [["3.2", "0.0"], "WRONG"]);
    await page.fill("[name=code]", "");
    assert.ok(await proceed(page));
    assert.deepEqual(await stalls(cluster, id, "held"), [0]);
  },
);

check(3, "a price that rose is shown before the last seats are held", async ({ cluster, url, tab, text }) => {
  const prices = (amount) => `currency = "EUR"\n[[type]]\nid = "adult"\n[prices]\nHall = "${amount}"`;
  const id = await cluster.event({
    plan: 'name = "Studio"\n[[section]]\nname = "Hall"\nrows = 1\nseats = 2',
    prices: prices("10.00"),
  });
  const page = await tab();
  await page.goto(url(`/e/${id}/tickets`));
  await page.locator("#total").getByText("€20.00").waitFor();
  await cluster.ctl("prices", "set", id, cluster.write(prices("12.00")));
  assert.equal(await proceed(page), false);
  await page.getByText(text("seats.price_changed", { total: "€24.00", shown: "€20.00" })).waitFor();
  assert.match(await page.textContent("#picker"), /€12\.00/);
  assert.ok(await proceed(page));
  const late = await tab();
  await until(
    "nothing is left",
    async () => (await late.goto(url(`/e/${id}/tickets`))) && late.getByText(text("seats.none_left")).isVisible(),
  );
  await inspect(late, "no-tickets");
});

const BOWL = {
  plan: "config/plans/bowl.json",
  prices:
    'currency = "EUR"\ntype = { id = "adult" }\n[prices]\nClub = {}\n"Category 1" = 90\n"Category 2" = 70\n"Category 3" = 55\n"Category 4" = 40\nStanding = 25',
};

check(5, "taps lead from a stadium to a section and a seat, or to its terrace", async ({ cluster, url, tab, text }) => {
  const [id, page] = [await cluster.event({ name: "Derby", ...BOWL }), await tab({ hasTouch: true })];
  await openMap(page, url(`/e/${id}/tickets?view=map`));
  const { width, height } = await page.locator("#map").boundingBox();
  await page.tap("#map", { position: { x: width / 2, y: height / 2 + width / 4 } });
  await page
    .locator("#map-status")
    .getByText(/^Lower 11\d · €90.00$/)
    .waitFor();
  await page.waitForSelector(".overview");
  await page.tap("#map");
  // Turning the phone keeps the seat in the centre.
  await page.setViewportSize({ width: 740, height: 360 });
  await page.waitForFunction(() => document.querySelector("#map").width > 360);
  await page.tap("#map");
  await page.locator("#total").getByText("€90.00").waitFor();

  await page.setViewportSize({ width: 360, height: 740 });
  await press(page, text("seats.zoom_fit"));
  await page.waitForSelector(".overview", { state: "hidden" });
  await page.tap("#map", { position: { x: width / 8, y: height / 2 } });
  await page.locator("label:has(:checked)").getByText("West Terrace").waitFor();

  // The club's seats are not for sale.
  await press(page, text("seats.list"));
  assert.doesNotMatch(await page.textContent("[name=part]"), /Club 213/);
});

check(15, "a fresh instance sells standing places while browsing is shed", async ({ t, cluster, url, tab, text }) => {
  const [id, page] = [await cluster.event({ name: "Replay", ...BOWL }), await tab()];
  await cluster.ctl("shed", "browsing", "--for", "10m");
  try {
    const fresh = await cluster.instance();
    t.after(() => fresh.kill());
    await page.goto(url(`/e/${id}/tickets?view=map`, fresh.url));
    await page.getByText(text("seats.no_map")).waitFor();
    await page.getByLabel("West Terrace").check();
    assert.ok(await proceed(page));
    await page.locator("#pay").getByText("€50.00").waitFor();
  } finally {
    await cluster.ctl("shed", "--off");
  }
});

check(
  5,
  "the organiser's photo replaces the sketch of the view",
  async ({ cluster, url, tab, text }) => {
    const page = await tab();
    const { upload_id: upload } = await cluster.call("POST", "/v1/uploads", await page.screenshot());
    const id = await cluster.event({ listing: { media: [{ upload, caption: "balcony" }] } });
    await openMap(page, url(`/e/${id}/tickets?view=map&seat=3.0`));
    await page.click("#seat-view summary");
    await page.getByText(text("seats.photo")).waitFor();
    await page.waitForFunction(() => document.querySelector("#seat-view img").naturalWidth > 0);
  },
  { languages: ["en"] },
);
