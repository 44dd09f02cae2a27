// The shop with failing servers, a slow phone and an engine that sheds load.

import assert from "node:assert/strict";
import { once } from "node:events";
import { request } from "node:http";
import { buffer } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";

import { httpServer } from "../support/http.mjs";
import { check, checkOut, EVERY_LANGUAGE, hold, pay, until } from "./harness.mjs";

const BOWL = {
  plan: "config/plans/bowl.json",
  prices:
    'currency = "EUR"\ntype = { id = "adult" }\n[prices]\nClub = 150\n"Category 1" = 90\n"Category 2" = 70\n"Category 3" = 55\n"Category 4" = 40\nStanding = 25',
};

/** Starts a load balancer that takes the instances in turn, and the next one if a connection fails. */
async function balancer(t, instances) {
  let turn = 0;
  return httpServer(t, async (incoming, outgoing) => {
    const [body, first] = [await buffer(incoming), turn++];
    for (const step of instances.keys()) {
      const { url } = instances[(first + step) % instances.length];
      const sent = request(url + incoming.url, {
        method: incoming.method,
        headers: incoming.headers,
        agent: false,
      }).end(body);
      const [response] = await once(sent, "response").catch(() => []);
      if (response) return response.pipe(outgoing.writeHead(response.statusCode, response.headers));
    }
    outgoing.writeHead(502).end();
  });
}

check(
  10,
  "a checkout survives the loss of an instance and the leader",
  async ({ t, cluster, url, tab }) => {
    const instances = [];
    const publicUrl = await balancer(t, instances);
    while (instances.length < 2) instances.push(await cluster.instance({ publicUrl }));
    const [id, page, errors] = [await cluster.event(), await tab(), []];
    page.on(
      "response",
      (response) =>
        response.url().startsWith(publicUrl) &&
        response.status() >= 400 &&
        errors.push(`${response.status()} ${response.url()}`),
    );
    await hold(page, url(`/e/${id}/tickets`, publicUrl));
    await page.fill("input[name=name]", "李雷");
    await page.fill("input[name=email]", "failover@example.org");

    const { leader } = await cluster.call("GET", `/v1/events/${id}`);
    await Promise.all([instances[0].kill(), cluster.nodes[leader - 1].kill()]);
    await page.click("#pay");
    await pay(page);

    await page.locator("article.ticket").nth(1).waitFor();
    await cluster.email("failover@example.org", /李雷/);
    assert.deepEqual(errors, []);
    const statement = await fetch(`${cluster.provider.url}/v1/statement`, {
      headers: { authorization: `Bearer ${cluster.provider.secret}` },
    });
    assert.equal((await statement.text()).match(/,charge,/g).length, 1);
    const { seats } = await cluster.call("GET", `/v1/events/${id}?linearizable=true`);
    assert.deepEqual([seats.sold, seats.held], [2, 0]);
  },
  { cluster: { nodes: 3 } },
);

check(
  10,
  "an instance serves stale pages without its node, and sells again when it returns",
  async ({ cluster, url, tab }) => {
    const [id, instance, page] = await Promise.all([cluster.event(), cluster.instance(), tab()]);
    await page.goto(url(`/e/${id}`, instance.url));
    await hold(page, url(`/e/${id}/tickets`, instance.url));
    await page.fill("input[name=name]", "Patient Buyer");
    await page.fill("input[name=email]", "patient@example.org");
    await cluster.nodes[0].kill();
    await page.click("#pay");
    await page.waitForSelector("form[data-retry-after]");
    assert.equal((await fetch(url(`/e/${id}`, instance.url))).status, 200);
    await cluster.nodes[0].start();
    await pay(page);
    await cluster.email("patient@example.org", /Patient Buyer/);
  },
  { cluster: {}, languages: ["en"] },
);

/** Returns the compressed sizes of the page with its styles and of its scripts, and the time of its first content. */
function measure(page) {
  return page.evaluate(async () => {
    const contentMs = await new Promise((resolve) => {
      new PerformanceObserver((list) =>
        list.getEntriesByName("first-contentful-paint").forEach((paint) => resolve(paint.startTime)),
      ).observe({ type: "paint", buffered: true });
    });
    const sizes = new Map(performance.getEntriesByType("resource").map((entry) => [entry.name, entry.encodedBodySize]));
    const bytes = (extension) =>
      [...sizes].reduce((sum, [name, size]) => sum + (name.endsWith(extension) ? size : 0), 0);
    return {
      pageBytes: performance.getEntriesByType("navigation")[0].encodedBodySize + bytes(".css"),
      scriptBytes: bytes(".js"),
      contentMs,
    };
  });
}

check(15, "the bowl stays within its budgets on a slow phone", staysWithinBudgets, EVERY_LANGUAGE);

async function staysWithinBudgets({ t, cluster, url, tab }) {
  const id = await cluster.event({ name: "Cup final", ...BOWL });
  const slowTab = async () => {
    const page = await tab();
    const session = await page.context().newCDPSession(page);
    await session.send("Network.enable");
    await session.send("Network.emulateNetworkConditions", {
      offline: false,
      latency: 150,
      downloadThroughput: 200_000,
      uploadThroughput: 93_750,
    });
    return page;
  };
  const assertLight = async (page, name) => {
    await page.waitForLoadState();
    const measured = await measure(page);
    t.diagnostic(`${name}: ${JSON.stringify(measured)}`);
    assert.ok(measured.pageBytes <= 14_000, `${name} has ${measured.pageBytes} bytes`);
    return measured;
  };

  // Each attempt has an empty browser cache. A busy machine can only add time, so one quick attempt proves the budget.
  const mapPath = `/e/${id}/tickets?view=map`;
  for (const path of ["", "/search", `/e/${id}`, mapPath]) {
    await until(`${path} loads in time`, async () => {
      const page = await slowTab();
      await page.goto(url(path), { waitUntil: "commit" });
      const mapMs =
        path === mapPath
          ? await (
              await page.waitForFunction(() => document.querySelector("#map:not([aria-busy])") && performance.now())
            ).jsonValue()
          : 0;
      const { contentMs, scriptBytes } = await assertLight(
        page,
        mapMs ? `the map, usable after ${Math.round(mapMs)} ms` : path || "/",
      );
      assert.ok(scriptBytes <= 20_000, `${path} has ${scriptBytes} bytes of scripts`);
      if (path !== mapPath) assert.deepEqual(await page.context().cookies(), []);
      await page.close();
      return contentMs <= 1500 && mapMs <= 3000;
    });
  }

  const [page, requests] = [await slowTab(), []];
  page.on(
    "request",
    (sent) => sent.isNavigationRequest() && sent.url().startsWith(cluster.shop) && requests.push(sent.method()),
  );
  await page.goto(url(`/e/${id}`));
  await page.click("#buy");
  await page.waitForURL(/tickets/);
  await assertLight(page, "the picker");
  await page.click("#continue");
  await page.waitForURL(/\/c\//);
  await assertLight(page, "the checkout");
  await checkOut(page);
  assert.deepEqual(requests, ["GET", "GET", "POST", "GET", "POST"]);
  await pay(page);
  await assertLight(page, "the order");
}

check(15, "pages and checkouts continue while browsing is shed", async ({ t, cluster, url, tab }) => {
  const [id, page] = [await cluster.event({ name: "Rush" }), await tab()];
  await page.goto(url(""));
  await page.goto(url(`/e/${id}`));
  const expired = sleep(10_500);
  await hold(page, url(`/e/${id}/tickets`));
  await cluster.ctl("shed", "browsing", "--for", "10m");
  try {
    const fresh = await cluster.instance();
    t.after(() => fresh.kill());
    assert.equal((await fetch(url("/search", fresh.url))).status, 503);
    assert.equal((await fetch(url(`/legal/terms?event=${id}`, fresh.url))).status, 200);
    await page.goto(page.url().replace(cluster.shop, fresh.url));
    await checkOut(page);
    await pay(page);
    await page.locator("article.ticket .qr svg").nth(1).waitFor();

    await expired;
    assert.equal((await fetch(url(""))).status, 200);
    for (const origin of [cluster.shop, fresh.url]) {
      assert.match(await (await fetch(url(`/e/${id}`, origin))).text(), /<h1>Rush<.*id="buy"/s);
    }
  } finally {
    await cluster.ctl("shed", "--off");
  }
});
