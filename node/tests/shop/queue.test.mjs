// The waiting room, high demand and the waiting list.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { request } from "node:http";

import { httpServer } from "../support/http.mjs";
import { crowd, JOIN, LEAVE } from "./crowd.mjs";
import { buy, check, checkOut, Cluster, each, freeAddresses, inspect, pay, soon, until } from "./harness.mjs";

const CROWD = 100000;

/** Creates an event whose lobby is open. */
async function lobby(cluster, settings = "", event = {}) {
  const id = await cluster.event({
    ...event,
    open: false,
    tables: `[queue]\nlobby_at = "${soon(-1)}"\nopens_at = "${soon(1800)}"\n${settings}`,
  });
  const state = () => cluster.call("GET", `/v1/events/${id}/queue`);
  const draw = async () => {
    await until(
      "the opening is moved",
      async () =>
        (await cluster.fetch("PUT", `/v1/events/${id}/queue/times`, { lobby_at: soon(-60), opens_at: soon(1) })).ok,
    );
    await until("the lobby has closed", async () => (await state()).phase !== "gathering");
  };
  return { id, state, draw };
}

const heading = (page, name) => page.getByRole("heading", { level: 1, name, exact: true }).waitFor();

/** Polls at once, as a phone does when it wakes up, until something is visible. */
const wake = (page, selector) =>
  until(`${selector} is visible`, async () => {
    await page.evaluate(() => dispatchEvent(new Event("online"))).catch(() => {});
    return page
      .locator(selector)
      .waitFor({ timeout: 500 })
      .then(
        () => true,
        () => false,
      );
  });

async function calls(cluster, method) {
  const lines = (await (await cluster.fetch("GET", "/metrics")).text()).split("\n");
  return lines
    .filter((line) => line.startsWith("onsale_rpc_requests_total{") && line.includes(`method="${method}"`))
    .reduce((sum, line) => sum + Number(line.split(" ").at(-1)), 0);
}

async function takeSeats(page) {
  await page.click("#enter");
  await page.click("#continue");
  await page.waitForURL(/\/c\//);
}

check(
  11,
  "a place among 100,000 survives a reload, a minute offline and another device",
  async ({ cluster, url, tab, text }) => {
    const { id, state, draw } = await lobby(cluster, "beacon = true\nfair = false");
    await cluster.ctl("queue", "pause", id);
    const simulate = await crowd(cluster, id);
    await until("the crowd has joined", async () => (await simulate(JOIN, CROWD), (await state()).waiting === CROWD));

    const page = await tab();
    await page.goto(url(`/e/${id}/tickets`));
    await page.waitForURL(/\/queue$/);
    assert.deepEqual(await page.context().cookies(), []);
    await inspect(page, "queue-join");
    await page.click("#join");
    await heading(page, text("queue.lobby.title"));
    await inspect(page, "queue-lobby");

    await cluster.ctl("queue", "message", id, "Back <b>soon</b>");
    await draw();
    await cluster.ctl("queue", "beacon", id, "5a".repeat(32));
    await wake(page, "#verified");
    await heading(page, text("queue.paused.title"));
    assert.equal(await page.innerText("#message"), "Back <b>soon</b>");
    const [link, ahead] = [page.url(), await page.innerText("#ahead")];
    const engine = await (await fetch(`${link}/status.json?check=1`)).json();
    assert.equal(ahead, engine.place.toLocaleString("en"), "the phone computes the engine's draw");
    await inspect(page, "queue-waiting");

    // Later arrivals stand behind the crowd, whatever the draw.
    const join = () => fetch(url(`/e/${id}/queue/join`), { method: "POST", body: new URLSearchParams({ party: "1" }) });
    const distant = (await Promise.all(each(8, join))).map((response) => response.url);
    assert.equal(new Set(distant).size, 8);
    await page.clock.install();
    await page.reload();
    await page.context().setOffline(true);
    await page.clock.runFor(60000);
    await page.waitForSelector("#offline");

    const [started, statuses, rooms] = [
      Date.now(),
      await calls(cluster, "status_many"),
      await calls(cluster, "get_room"),
    ];
    assert.ok(statuses > 0 && rooms > 0);
    for (let round = 0; round < 10; round++) {
      const urls = distant.flatMap((place) => [place, `${place}/status.json`, url(`/e/${id}/room.json`)]);
      await Promise.all(urls.map(async (address) => assert.match(await (await fetch(address)).text(), /"waiting":/)));
    }
    assert.equal(await calls(cluster, "status_many"), statuses);
    assert.ok((await calls(cluster, "get_room")) - rooms <= 2 + (Date.now() - started) / 1000);
    assert.match((await fetch(url(`/e/${id}/room.json`))).headers.get("cache-control"), /public/);

    await page.clock.setSystemTime(Date.now());
    await page.context().setOffline(false);
    await until("the page is online", async () => (await wake(page, "#verified"), page.isHidden("#offline")));
    assert.equal(await page.innerText("#ahead"), ahead);
    await page.close();
    const [plain, other] = [await tab({ javaScriptEnabled: false }), await tab()];
    for (const device of [plain, other]) {
      await device.goto(link);
      assert.equal(await device.innerText("#ahead"), ahead);
    }

    const last = await tab();
    await last.goto(distant[0]);
    await last.waitForSelector("#reach");
    await inspect(last, "queue-out-of-reach");
    await last.close();

    await until(
      "most of the crowd has given up",
      async () => (await simulate(LEAVE, CROWD - 10), (await state()).waiting === 19),
    );
    await cluster.ctl("queue", "resume", id);
    await wake(other, "#enter");
    await other.getByRole("link", { name: text("queue.turn.bought") }).waitFor();
    await inspect(other, "queue-turn");
    await plain.click("#refresh");
    await plain.waitForSelector("#enter");
    await takeSeats(other);
    await checkOut(other);
    await pay(other);
  },
);

check(11, "a missed turn joins again", async ({ cluster, language, url, tab, text }) => {
  const { id, state, draw } = await lobby(cluster, "pass_ttl_s = 1");
  const page = await tab();
  await page.goto(url(`/e/${id}/queue`));
  await page.click("#join");
  await page.fill("input[name=email]", `late-${language}@example.org`);
  await page.click("#notify");
  await page.getByText(text("queue.notify.done")).waitFor();
  await page.goto("about:blank");
  await draw();
  await until("the pass has expired", async () => (await state()).no_shows === 1);
  await cluster.ctl("queue", "pause", id);

  await page.goto(url(`/e/${id}/tickets`));
  await heading(page, text("queue.missed.title"));
  await inspect(page, "queue-missed");
  await page.click("#again");
  await page.click("#join");
  await page.getByText(text("queue.draw.late", { place: 2 })).waitFor();
  await cluster.ctl("queue", "resume", id);
  await until("the visitor is admitted again", async () => (await state()).released === 2);
});

check(11, "an impatient visitor takes one place, with scripts or without", async ({ cluster, url, tab, text }) => {
  const { id, state } = await lobby(cluster);
  const [page, plain] = [await tab(), await tab({ javaScriptEnabled: false })];
  await page.goto(url(`/e/${id}/queue`));
  const submissions = await page.$eval("#join", (button) => {
    let count = 0;
    addEventListener("submit", (event) => (count += Number(!event.defaultPrevented)));
    button.click();
    button.click();
    return count;
  });
  assert.equal(submissions, 1);
  await heading(page, text("queue.lobby.title"));
  await page.goto(url(`/e/${id}/queue`));
  await page.click("#join");
  await heading(page, text("queue.lobby.title"));

  await plain.goto(url(`/e/${id}/queue`));
  assert.ok(await plain.isHidden("#join"));
  await plain.click("#to-form");
  const body = new URLSearchParams({ _key: await plain.inputValue("input[name=_key]"), party: "2" });
  const withoutCookies = await Promise.all(each(2, () => fetch(plain.url(), { method: "POST", body })));
  await plain.click("#join");
  await heading(plain, text("queue.lobby.title"));
  assert.deepEqual(
    withoutCookies.map((response) => response.url),
    [plain.url(), plain.url()],
  );
  assert.equal((await state()).joined, 2);
});

check(
  11,
  "high demand takes a sign-in and names, and each document once",
  async ({ cluster, language, url, tab, text }) => {
    const { id, state, draw } = await lobby(cluster, "high_demand = true");
    const anonymous = await fetch(url(`/e/${id}/queue/join`), {
      method: "POST",
      body: new URLSearchParams({ holder0: "Eve", document0: "X1" }),
    });
    assert.match(anonymous.url, /sign-in/);

    async function enter(email, name, document) {
      const page = await tab();
      await page.goto(url(`/e/${id}/queue`));
      await page.click("#sign-in");
      await page.fill("input[name=email]", email);
      await page.press("input[name=email]", "Enter");
      const pattern = /\b[A-Z0-9]{5}-[A-Z0-9]{5}\b/;
      await page.fill("input[name=code]", pattern.exec((await cluster.email(email, pattern)).all)[0]);
      await page.press("input[name=code]", "Enter");
      await page.fill("input[name=holder0]", name);
      await page.fill("input[name=document0]", document);
      await page.click("#join");
      return page;
    }
    const fan = await enter(`fan.${language}@example.org`, "李雷", "E1234567");
    await heading(fan, text("queue.lobby.title"));
    await fan.locator("details:has(#proof) summary").click();
    await fan.click("#proof");
    const visitor = await fan.textContent("#visitor");
    assert.equal(
      createHash("sha256")
        .update(await fan.textContent("#source"), "hex")
        .digest("hex")
        .slice(0, 32),
      visitor,
    );
    await inspect(fan, "queue-proof");
    const alias = await enter(`fan.${language}+2@example.org`, "Eve", "X1");
    await alias.getByText(text("refusal.NAMES_DIFFER")).waitFor();
    const tout = await enter(`tout.${language}@example.org`, "Eve", "ｅ123 4567");
    await tout.getByText(text("queue.names.queued", { name: "Eve" })).waitFor();
    assert.equal(await tout.inputValue("input[name=holder0]"), "Eve");
    await inspect(tout, "queue-names");
    assert.equal((await state()).joined, 1);

    await (
      await crowd(cluster, id)
    )(JOIN, 1);
    await draw();
    const evidence = await cluster.call("GET", `/v1/events/${id}/queue/evidence`);
    const listed = evidence.content.visitors.map((line) => line.visitor);
    assert.deepEqual(listed, [visitor], "a partner's join without names takes no place");
    const page = await tab();
    await page.goto(
      (await cluster.email(`fan.${language}@example.org`, /\/q\//)).links.find((link) => link.includes("/q/")),
    );
    await takeSeats(page);
    assert.equal(await page.locator("input[name=document0]").count(), 0);
    await checkOut(page);
    await pay(page);
    assert.match(await page.innerText("article.ticket"), /李雷/);
  },
);

check(
  11,
  "a sign-in leaves the slow lane, and an inbox has one place",
  async ({ cluster, language, url, tab, text }) => {
    const { id, state } = await lobby(cluster);
    async function signInAndJoin(page, email) {
      await page.click("#sign-in");
      await page.fill("input[name=email]", email);
      await page.press("input[name=email]", "Enter");
      const pattern = /\b[A-Z0-9]{5}-[A-Z0-9]{5}\b/;
      await page.fill("input[name=code]", pattern.exec((await cluster.email(email, pattern)).all)[0]);
      await page.press("input[name=code]", "Enter");
      await page.click("#join");
      await heading(page, text("queue.lobby.title"));
      assert.equal(await page.locator("#sign-in").count(), 0);
    }
    const waiting = async () => {
      const { lanes, slow_lane_waiting } = await state();
      return [lanes[0].waiting, slow_lane_waiting];
    };
    const [page, other] = [await tab(), await tab()];
    await page.goto(url(`/e/${id}/queue`));
    await inspect(page, "queue-fair");
    await page.click("#join");
    await page.getByText(text("queue.slow")).waitFor();
    await inspect(page, "queue-slow-lane");
    assert.deepEqual(await waiting(), [0, 1]);

    await signInAndJoin(page, `fair.${language}@example.org`);
    assert.deepEqual(await waiting(), [1, 0]);
    await other.goto(url(`/e/${id}/queue`));
    await signInAndJoin(other, `fair.${language}+2@example.org`);
    assert.deepEqual(await waiting(), [1, 0]);
  },
);

check(11, "a busy address meets a proof of work, and can leave", async ({ cluster, url, tab, text }) => {
  const { id, state } = await lobby(cluster);
  await until("joins are challenged", async () =>
    (await (await fetch(url(`/e/${id}/queue/join`), { method: "POST", body: new URLSearchParams() })).text()).includes(
      'id="challenge"',
    ),
  );
  const page = await tab();
  let resolve;
  const inspected = new Promise((done) => (resolve = done));
  await page.route("**/proof-of-work.js", (route) => inspected.then(() => route.fallback()));
  await page.goto(url(`/e/${id}/queue?code=FRIENDS`));
  await page.fill("input[name=party]", "3");
  await page.click("#join");
  await heading(page, text("queue.challenge.title"));
  await inspect(page, "queue-challenge");
  resolve();
  await heading(page, text("queue.lobby.title"));
  await page.getByText(text("queue.tickets", { n: 3 })).waitFor();

  await page.locator("details:has(#leave) summary").click();
  await page.click("#leave");
  await heading(page, text("queue.left.title"));
  await page.goto(page.url().split("?")[0]);
  await heading(page, text("queue.left.title"));
  assert.equal((await state()).left, 1);
  assert.match(await page.getAttribute("#again", "href"), /&code=FRIENDS$/);
});

check(
  11,
  "a CAPTCHA loads on demand, can be repeated, and gives way to a proof of work in an outage",
  async ({ t, url, tab, text }) => {
    const [service] = await freeAddresses(1);
    const cluster = await Cluster.start({
      config: `[[access.captchas]]\nservice = "turnstile"\naddress = "http://${service}/turnstile"\nsite_key = "site"\nsecret = "test"\nasks = "everybody"`,
    });
    t.after(() => cluster.stop());
    await cluster.program(["sandbox-captcha", "--listen", service, "--secret", "test"], `http://${service}`).start();
    const { id, state } = await lobby(cluster);

    for (const tokens of [["bad.1", "good.1"], ["gateway.1"]]) {
      const page = await tab();
      // A script on the shop's own origin stands in for the service's widget.
      await page.addInitScript(() =>
        document.addEventListener("readystatechange", () =>
          document.querySelector("[data-script]")?.setAttribute("data-script", "/widget.js"),
        ),
      );
      await page.route("**/widget.js?*", (route) =>
        route.fulfill({
          contentType: "text/javascript",
          body: `turnstile = { render: (_, { sitekey, callback }) => sitekey === "site" && callback("${tokens.shift()}") }; showWidget();`,
        }),
      );
      await page.goto(url(`/e/${id}/queue`, cluster.shop));
      await page.fill("input[name=email]", "human@example.org");
      const [asked] = await Promise.all([page.waitForResponse(/\/join$/), page.click("#join")]);
      assert.match(asked.headers()["content-security-policy"], /https:\/\/challenges\.cloudflare\.com/);
      await page.waitForURL(/\/join$/);
      if (tokens.length > 1) {
        await page.click("#start");
        await page.getByText(text("queue.challenge.refused")).waitFor();
        await inspect(page, "queue-captcha");
      }
      assert.equal(tokens.length, 1);
      await page.click("#start");
      await page.getByText(text("queue.notify.done")).waitFor();
    }
    assert.equal((await state()).joined, 2);
  },
  { cluster: null },
);

check(
  11,
  "the waiting list gets an email when tickets are available again",
  async ({ cluster, language, url, tab, text }) => {
    const id = await cluster.event({
      policy: "waiting_list = { notify_only = true }",
      tables: "[[rules.channels]]\nchannel = 60000\ncap = 2",
    });
    const [page, email] = [await tab(), `list-${language}@example.org`];
    await buy(page, url(`/e/${id}/tickets`));
    await until("the event is sold out", async () =>
      (await (await fetch(url(`/e/${id}`))).text()).includes("/waitlist"),
    );
    await page.goto(url(`/e/${id}`));
    await page.click("a[href$='/waitlist']");
    await page.fill("input[name=email]", email);
    await inspect(page, "waitlist");
    await page.click("#join");
    await heading(page, text("queue.sold_out.title"));
    await inspect(page, "waitlist-done");
    assert.ok(!cluster.messages().some(({ all }) => all.includes(email)));

    const { rules } = await cluster.call("GET", `/v1/events/${id}`);
    await cluster.call("PUT", `/v1/events/${id}/rules`, { ...rules, channels: [] });
    const { links } = await cluster.email(email);
    assert.ok(links.includes(url(`/e/${id}`)), String(links));

    await cluster.ctl("events", "close", id);
    await until(
      "the list has closed with the sale",
      async () => (await fetch(url(`/e/${id}/waitlist`))).url === url(`/e/${id}`),
    );
  },
);

check(11, "the waiting list promises no email if the event sends none", async ({ cluster, url, text }) => {
  const id = await cluster.event({ policy: "notifications = []" });
  const response = await fetch(url(`/e/${id}/waitlist`), {
    method: "POST",
    body: new URLSearchParams({ email: "silent@example.org" }),
  });
  const html = await response.text();
  assert.ok(html.includes(text("queue.waitlist.unavailable")) && !html.includes('id="join"'));
});

check(
  11,
  "a party that is too large for the remaining tickets gets no estimate",
  async ({ cluster, url, tab, text }) => {
    const { id, state, draw } = await lobby(cluster, "", {
      plan: 'name = "Club"\n[[section]]\nname = "Floor"\ncategory = "Floor"\nplaces = 3',
      prices: 'currency = "EUR"\n[[type]]\nid = "adult"\n[prices]\nFloor = 10',
    });
    const join = async (party) =>
      (await fetch(url(`/e/${id}/queue/join`), { method: "POST", body: new URLSearchParams({ party }) })).url;
    const large = await join("4");
    await draw();
    await join("1");
    await until("the smaller party is admitted", async () => (await state()).released === 1);
    await until("the room has a pace", async () => (await (await fetch(url(`/e/${id}/room.json`))).json()).wait_us);
    for (const javaScriptEnabled of [false, true]) {
      const page = await tab({ javaScriptEnabled });
      await page.goto(large);
      await page.waitForSelector(javaScriptEnabled ? "#verified" : "#skipped");
      assert.equal(await page.innerText("#wait"), text("queue.wait.unknown"));
    }
  },
);

check(
  11,
  "pages and the queue stay live behind a CDN that lengthens lifetimes",
  async ({ t, cluster, url, tab }) => {
    const cdn = await httpServer(t, (incoming, outgoing) => {
      const { method, headers } = incoming;
      const forwarded = request(shop.url + incoming.url, { method, headers }, (reply) => {
        const lifetime = reply.headers["cache-control"].replace(/max-age=\d+/, "max-age=14400");
        reply.pipe(outgoing.writeHead(reply.statusCode, { ...reply.headers, "cache-control": lifetime }));
      });
      incoming.pipe(forwarded).on("error", () => outgoing.destroy());
    });
    const shop = await cluster.instance({ publicUrl: cdn });
    const id = await cluster.event({ open: false });
    const page = await tab();
    // Without a waiting room, this redirects to the event's page. The browser must rely on neither later.
    await page.goto(url(`/e/${id}/queue`, cdn));
    await page.goto("about:blank");
    await cluster.ctl("queue", "enable", id, "--lobby-at", soon(-1), "--opens-at", soon(25));
    await until("the event links to its queue", async () =>
      (await (await fetch(url(`/e/${id}`, cdn))).text()).includes("/queue"),
    );
    await page.goto(url(`/e/${id}`, cdn), { waitUntil: "commit" });
    await page.locator('a[href$="/queue"]').first().click();
    await page.click("#join");
    await wake(page, "#enter");
  },
  { cluster: {}, languages: ["en"] },
);
