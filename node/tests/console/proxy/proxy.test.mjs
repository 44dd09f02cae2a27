// The console and the shop over HTTPS, behind real proxies. `.ci/full/proxy` runs it.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";

import { checkOut, pay, press } from "../../shop/harness.mjs";
import { launch } from "../../support/chromium.mjs";
import { each, read } from "../../support/node.mjs";
import { PATIENCE_MS, until } from "../../support/program.mjs";
import { edit, haproxy, nginx, OFFICE, onsale, PLAIN, SHOP, shop, status } from "./servers.mjs";

const [NGINX, HAPROXY] = ["nginx.conf", "haproxy.cfg"].map((name) => read(`config/deploy/${name}`));
const example = (language) => read("docs/operator/deploy.md").split(`\`\`\`${language}\n`)[1].split("```")[0];

const SETUPS = [
  { name: "nginx as documented", start: () => nginx(NGINX), isDocumented: true },
  { name: "HAProxy as documented", start: () => haproxy(HAPROXY), isDocumented: true },
  {
    name: "nginx with defaults",
    start: () => nginx(edit(NGINX, [/^ *(proxy_(?!pass)|client_max|keepalive).*| http2/gm, ""])),
  },
  {
    name: "HAProxy with defaults",
    start: () => haproxy(edit(HAPROXY, [/^ *(http-request|option) .*| alpn .*/gm, ""])),
  },
  {
    name: "nginx with a path",
    start: () => nginx(edit(NGINX, [/location \/ \{[^}]*:7200[^}]*\}/g, example("nginx")])),
    path: "/onsale",
  },
  { name: "HAProxy with a path", start: () => haproxy(HAPROXY + example("haproxy")), path: "/onsale" },
];

let browser, node, event;

before(async () => {
  browser = await launch("--no-proxy-server");
  node = await onsale();
  event = await node.theatre("First night");
});

after(() => Promise.all([browser?.close(), node?.kill()]));

/** Opens a tab that must request nothing outside `base`, and must get only secure cookies. */
async function visit(base, work) {
  const context = await browser.newContext({ ignoreHTTPSErrors: true, locale: "en-GB" });
  const errors = [];
  context.setDefaultTimeout(PATIENCE_MS);
  context.on("weberror", (error) => errors.push(error.error().stack));
  context.on(
    "request",
    (request) =>
      [base, "data:", "blob:"].some((start) => request.url().startsWith(start)) || errors.push(request.url()),
  );
  try {
    await work(await context.newPage());
    assert.deepEqual(
      [...new Set((await context.cookies()).map(({ secure }) => secure))],
      [true],
      "all cookies are secure",
    );
    assert.deepEqual(errors, []);
  } finally {
    await context.close();
  }
}

const useConsole = (base) =>
  visit(base, async (page) => {
    await page.addInitScript(() => {
      globalThis.beats = 0;
      globalThis.EventSource = class extends EventSource {
        constructor(url) {
          super(url);
          this.addEventListener("beat", () => globalThis.beats++);
        }
      };
    });
    await page.goto(base);
    await press(page, "Use an API key");
    await page.getByLabel("API key").fill(node.key);
    await press(page, "Sign in");
    await press(page, "Events");
    await page.getByRole("link", { name: "First night" }).first().click();
    await until("live data arrives", () => page.evaluate(() => globalThis.beats >= 3));
    await node.sell(event, 1);
    await page.goto(`${base}/#/orders`);
    const [download] = await Promise.all([
      page.waitForEvent("download"),
      page.getByRole("link", { name: /CSV/ }).first().click(),
    ]);
    assert.match(
      Buffer.concat(await (await download.createReadStream()).toArray()).toString(),
      /^\ufeffnumber,state,.*First night/s,
    );
  });

const useShop = () =>
  visit(SHOP, async (page) => {
    await page.goto(`${SHOP}/e/${event}`);
    await page.click("#buy");
    await page.click("#continue");
    await checkOut(page);
    await pay(page);
    await page.waitForSelector(".ticket .qr");
  });

for (const [start, site] of [
  [nginx, NGINX],
  [haproxy, HAPROXY],
]) {
  test(`${start.name} prefers the shops that can sell, and falls back to all`, async (t) => {
    const [keys, shops] = [[], []];
    for (const at of [0, 1]) {
      keys.push(await node.call("POST", "/v1/keys", { partner_id: 60000 }));
      shops.push(await shop(keys[at].key));
      t.after(shops[at].stop);
    }
    const servers = (line) =>
      [
        `#${line}`,
        ...shops.map(({ address }, at) => line.replace("127.0.0.1:7600", address).replace("node1", `shop${at}`)),
      ].join("\n");
    t.after((await start(edit(site, [/^.*:7600.*/gm, servers]))).stop);

    const handled = () =>
      Promise.all(
        shops.map(async ({ metrics }) =>
          Number(/"\/sign-out",status="3xx"\} (\d+)/.exec(await (await fetch(metrics)).text())?.[1] ?? 0),
        ),
      );
    const formsReach = (...expected) =>
      until(`the shops handle ${expected} forms`, async () => {
        await new Promise((resolve) => setTimeout(resolve, 500));
        const earlier = await handled();
        for (let sent = 0; sent < 4; sent++) {
          assert.equal(await status(`${SHOP}/en/sign-out`, { method: "POST", body: "a=1" }), 303);
        }
        return (await handled()).every((count, at) => count - earlier[at] === expected[at]);
      });
    await formsReach(2, 2);
    await node.call("DELETE", `/v1/keys/${keys[0].key_id}`);
    await formsReach(0, 4);
    assert.equal(await status(`${SHOP}/healthz/sales`), 200);
    await node.call("DELETE", `/v1/keys/${keys[1].key_id}`);
    await formsReach(2, 2);
    assert.equal(await status(`${SHOP}/healthz/sales`), 503);
  });
}

for (const [at, { name, start, path = "", isDocumented }] of SETUPS.entries()) {
  test(name, async (t) => {
    const proxy = await start();
    t.after(proxy.stop);
    await t.test("the console has live data and exports", () => useConsole(OFFICE + path));
    if (!path) await t.test("the shop sells a ticket", useShop);
    if (!isDocumented) return;

    await t.test("each buyer has their own rate limit", async () => {
      const [busy, other] = [`127.0.${at}.2`, `127.0.${at}.3`];
      // The header that the client itself sends must not count.
      const burst = (localAddress) =>
        Promise.all(
          each(50, () =>
            status(`${SHOP}/en/sign-out`, { method: "POST", localAddress, headers: { "x-forwarded-for": other } }),
          ),
        );
      await until("one buyer is limited", async () => (await burst(busy)).includes(429));
      assert.deepEqual(
        (await burst(other)).filter((code) => code === 429 || code >= 500),
        [],
      );
    });
    await t.test("a large plan is accepted", async () => {
      const body = read("config/plans/theatre.json") + " ".repeat(2 << 20);
      assert.equal(
        await status(`${OFFICE}/v1/events?name=Large&test_mode=true`, {
          method: "POST",
          body,
          headers: { authorization: `Bearer ${node.key}` },
        }),
        201,
      );
    });
    await t.test("metrics and order links stay private", async () => {
      assert.equal(await status(`${OFFICE}/metrics`), 401);
      assert.match((await fetch(PLAIN, { redirect: "manual" })).headers.get("location"), /^https:/);
      assert.match(proxy.log(), / GET 200 /);
      assert.doesNotMatch(proxy.log(), /\/o\//);
    });
  });
}
