// Referral links, the outcome of a group, and the counts of the funnel.

import assert from "node:assert/strict";

import { buy, check, checkOut, hold, inspect, pay, soon, until } from "./harness.mjs";

const ENGLISH = { languages: ["en"] };
const SEATED = {
  plan: '[[section]]\nname = "Stalls"\nrows = 10\nseats = 10',
  prices: `currency = "EUR"
    type = [{ id = "adult" }, { id = "child" }]
    prices = { Stalls = { adult = 20, child = 10 } }
    rule = { id = "half", kind = "percent", off = 50, codes = ["BOTH"] }`,
  policy: 'referrals = [{ code = "Café" }, { code = "both" }]',
};

const rows = async (cluster, id, report) => (await cluster.call("GET", `/v1/events/${id}/${report}`)).rows;

/** Returns the revenue of each link that has any. */
const revenue = async (cluster, id) =>
  Object.fromEntries(
    (await rows(cluster, id, "referral-links")).filter((row) => row[4]).map((row) => [row[0], row[6]]),
  );

check(
  "referral",
  "a link survives a queue, a language, a basket and another browser",
  async ({ cluster, url, tab }) => {
    const tables = `[queue]\nlobby_at = "${soon(-60)}"\nopens_at = "${soon(4)}"`;
    const [queued, other] = [await cluster.event({ ...SEATED, tables, open: false }), await cluster.event(SEATED)];
    const page = await tab({ javaScriptEnabled: false });
    for (const code of ["CAFÉ", "unknown"]) {
      const response = await page.goto(`${cluster.shop}/r/${queued}/${code}`);
      assert.equal(response.url(), url(`/e/${queued}`));
      assert.equal(await response.headerValue("set-cookie"), null);
    }
    await page.goto(url(`/e/${queued}/tickets?group=7`));
    await page.goto(url(`/e/${queued}/queue/join`));
    await page.click("#join");
    await until("the visitor is admitted", async () =>
      (await page.goto(url(`/e/${queued}/tickets`))).url().includes("/tickets"),
    );
    assert.match(page.url(), /group=7/, "a group's invitation survives the queue too");
    await hold(page, `${cluster.shop}/zh/e/${queued}/tickets`, 1);
    await hold(page, url(`/e/${other}/tickets`));
    const phone = await tab();
    await phone.goto(page.url());
    await checkOut(phone);
    await pay(phone);
    assert.deepEqual(await revenue(cluster, queued), { Café: "20.00" });
    await until("the other event has its order", async () => (await revenue(cluster, other)).Café === "40.00");

    const foreign = await cluster.event({ ...SEATED, top: 'organiser = "Another"' });
    await buy(page, url(`/e/${foreign}/tickets`));
    assert.deepEqual(await revenue(cluster, foreign), {});
  },
  ENGLISH,
);

check("referral", "a typed code replaces a link, and can be a promo code too", async ({ cluster, url, tab, text }) => {
  const [id, page] = [await cluster.event(SEATED), await tab()];
  await page.goto(url(`/r/${id}/both`));
  for (const [typed, code] of [
    ["CAFE", "Café"],
    ["Both", "both"],
  ]) {
    await hold(page, url(`/e/${id}/tickets`));
    await page.click("#codes summary");
    await page.fill("[name=code]", typed);
    await page.click("#apply");
    await page.getByText(text("referral.noted", { code })).waitFor();
    await inspect(page, "referral");
    await checkOut(page);
    await pay(page);
  }
  assert.deepEqual(await revenue(cluster, id), { Café: "40.00", both: "20.00" });
});

check(
  "group",
  "a group that misses its deadline is refunded",
  async ({ cluster, url, tab, text }) => {
    const id = await cluster.event({ ...SEATED, policy: 'groups = { types = "child", buyers = 2, within = "8 s" }' });
    const page = await tab();
    await page.goto(url(`/e/${id}/tickets`));
    await page.fill('[name="n.c0.child"]', "1");
    await page.click("#continue");
    await checkOut(page, { email: "alone@example.org" });
    await page.click("button[value=pay]");
    const invitation = await page.getAttribute("#invitation", "href");
    await page.getByText(text("checkout.group.order")).click();
    await page.getByText(text("orders.group_invite")).waitFor();
    await page.getByText("Your group needs 1 more buyer").waitFor();
    await cluster.email("alone@example.org", /refund/i);
    await until("the order is cancelled", async () => (await rows(cluster, id, "buying-groups"))[0][7] === "cancelled");
    assert.deepEqual((await rows(cluster, id, "buying-groups"))[0].slice(2, 5), ["failed", 1, 2]);
    await page.goto(invitation);
    await page.getByText(text("kinds.group_closed")).waitFor();
  },
  ENGLISH,
);

check(
  "funnel",
  "the counts of two instances add up, and outlive each node",
  async ({ cluster, url, tab }) => {
    const [id, page] = [await cluster.event(SEATED), await tab()];
    for (const instance of [await cluster.instance(), await cluster.instance()]) {
      await page.goto(url(`/e/${id}`, instance.url));
      await buy(page, url(`/e/${id}/tickets`, instance.url));
      instance.killSignal = "SIGTERM";
      await instance.kill();
    }
    for (const node of cluster.nodes) {
      await node.kill();
      const funnel = await until("the funnel is read", () => rows(cluster, id, "shop-funnel").catch(() => null));
      assert.deepEqual(
        funnel.map(([, count]) => count),
        [2, 2, 2, 2],
      );
      await node.start();
    }
  },
  { ...ENGLISH, cluster: { nodes: 3 } },
);

check(
  "referral",
  "the picker's promo field takes a referral code",
  async ({ cluster, url, tab, text }) => {
    const id = await cluster.event({ ...SEATED, plan: '[[section]]\nname = "Stalls"\nplaces = 10' });
    const page = await tab();
    await page.goto(url(`/e/${id}/tickets?code=cafe`));
    await page.getByText(text("referral.noted", { code: "cafe" })).waitFor();
    await page.fill('[name^="n."][name$=".adult"]', "1");
    await page.click("#continue");
    await checkOut(page);
    await pay(page);
    assert.deepEqual(await revenue(cluster, id), { Café: "20.00" });
  },
  ENGLISH,
);
