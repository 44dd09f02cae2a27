// Finding orders again, and showing tickets at the door.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createHash, createHmac } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";

import { googleWallet } from "../support/google-wallet.mjs";
import { buy, check, checkOut, Cluster, each, inspect, pay, press, scan, soon, source, until } from "./harness.mjs";

const POLICY = "config/policies/theatre.toml";

/** Imports one of the shop's scripts. */
const script = (name) =>
  import(`data:text/javascript;base64,${readFileSync(source(`node/interfaces/shop/static/${name}`), "base64")}`);

async function submit(page) {
  await Promise.all([page.waitForEvent("load"), page.click("main form[method=post] .button.primary")]);
}

/** Asks for a sign-in email on the current page, and returns its link and code. */
async function askForEmail(page, cluster, email) {
  await page.fill("input[name=email]", email);
  await submit(page);
  const { links, data } = await cluster.email(email.toLowerCase(), /sign_in/);
  return { link: links[0], code: /[0-9A-Z]{5}-[0-9A-Z]{5}/.exec(data.text)[0] };
}

async function erase(page, url, text) {
  await page.goto(url("/orders/erase"));
  await page.check("input[name=confirm]");
  await press(page, text("orders.data.erase"));
  await page.getByText(text("orders.done.erased")).waitFor();
}

const enters = async (cluster, id, code) =>
  (await cluster.call("POST", `/v1/events/${id}/gate/redeem`, { gate: "north", code })).passes;

check(12, "a sign-in on another device lists all orders", async ({ language, cluster, url, tab, text }) => {
  const [email, unknown] = ["twelve", "nobody"].map((name) => `${name}-${language}@example.org`);
  const buyer = await tab();
  await buy(buyer, url(`/e/${await cluster.event({ name: "Tosca" })}/tickets`), { email });
  await buy(buyer, url(`/e/${await cluster.event({ name: "Aida" })}/tickets`), { email });
  await press(buyer, text("orders.exchange"));
  await buyer.waitForURL(/\/exchange/);
  for (const box of await buyer.locator("main input[name=ticket][type=checkbox]").all()) await box.check();
  while (buyer.url().includes("/exchange")) {
    await Promise.all([buyer.waitForEvent("load"), buyer.locator("main form .button.primary").last().click()]);
  }

  const [page, stranger] = [await tab(), await tab()];
  for (const one of [page, stranger]) await one.goto(url("/orders"));
  await inspect(page, "orders-signed-out");
  const { link, code } = await askForEmail(page, cluster, email.toUpperCase());
  const own = await askForEmail(stranger, cluster, unknown);
  assert.equal((await stranger.innerText("main")).replaceAll(unknown, email), await page.innerText("main"));

  await stranger.fill("input[name=code]", code);
  await submit(stranger);
  await stranger.getByText(text("sign_in.bad_code")).waitFor();
  await inspect(stranger, "sign-in-code");
  assert.equal((await fetch(stranger.url().replace("/code/", "/link/"), { method: "POST" })).status, 404);
  await stranger.fill("input[name=code]", own.code.toLowerCase().replace("-", " "));
  await submit(stranger);
  await stranger.getByText(text("orders.none")).waitFor();

  const scanned = await fetch(link);
  assert.ok(scanned.ok && !scanned.headers.getSetCookie().join().includes("account="));
  await page.goto(link);
  await inspect(page, "sign-in-link");
  await submit(page);
  assert.deepEqual((await page.locator(".order-entry .grow b").allInnerTexts()).sort(), ["Aida", "Aida", "Tosca"]);
  await inspect(page, "orders");
  await page.locator(".order-entry", { hasText: text("orders.ending.exchanged.label") }).click();
  await inspect(page, "order-exchanged");
  await press(page, text("orders.successor"));
  await page.locator("article.ticket").nth(1).waitFor();

  const order = page.url();
  const exported = await (await page.request.get(url("/orders/export"))).json();
  assert.equal(exported.orders.length, 3);
  assert.equal(exported.personal_data[0].data.name, "Ada Lovelace");
  await page.goto(url("/orders/erase"));
  await inspect(page, "orders-erase");
  await erase(page, url, text);
  await page.goto(order);
  assert.equal(await page.locator("article.ticket").count(), 2);
  assert.doesNotMatch(await page.content(), /Lovelace|twelve-/);
});

check(
  12,
  "an address that staff correct ends the old link, and opens the order by sign-in",
  async ({ language, cluster, url, tab, text }) => {
    const [typo, email] = ["slip", "fixed"].map((name) => `${name}-${language}@example.org`);
    const [id, page] = [await cluster.event({ policy: POLICY }), await tab()];
    const order = await buy(page, url(`/e/${id}/tickets`), { email: typo, quantity: 1 });
    const { subject: orderId } = await cluster.email(typo);
    await cluster.call("PATCH", `/v1/events/${id}/orders/${orderId}/contact`, { email });
    await page.goto(order);
    await page.getByText(text("orders.replaced_link")).waitFor();
    assert.doesNotMatch(JSON.stringify(await cluster.call("POST", "/v1/subjects/export", { email: typo })), /fixed-/);

    await page.goto((await cluster.email(email)).links[0]);
    await page.fill("input[name=code]", (await askForEmail(page, cluster, email)).code);
    await submit(page);
    await page.click("main a[href*='/o/']");
    assert.ok(await cluster.accepts(id, await scan(page.locator(".qr"))));
  },
);

check(12, "a corrected address ends the old links and codes", async ({ language, cluster, url, tab, text }) => {
  const [typo, email] = ["typo", "right"].map((name) => `${name}-${language}@example.org`);
  const [id, page, stranger] = [await cluster.event({ policy: POLICY }), await tab(), await tab()];
  const order = await buy(page, url(`/e/${id}/tickets`), { email: typo, quantity: 1 });
  await stranger.goto(order);
  const [code, ticket] = [await scan(stranger.locator(".qr")), await stranger.getAttribute("a[href*='/t/']", "href")];
  await press(stranger, text("orders.contact.change"));
  await stranger.getByText(text("sign_in.for_order")).waitFor();
  await inspect(stranger, "sign-in");
  await stranger.goto(order);
  await press(stranger, text("orders.disown.title"));
  await stranger.goto((await askForEmail(stranger, cluster, typo)).link);
  await submit(stranger);
  await inspect(stranger, "not-mine");
  await submit(stranger);
  assert.equal((await cluster.call("GET", `/v1/open-orders?event=${id}`)).orders[0].is_disowned, true);

  await press(page, text("orders.contact.change"));
  await page.fill("input[name=email]", email);
  await inspect(page, "order-contact");
  await submit(page);
  await stranger.goto(order);
  await stranger.getByText(text("orders.replaced_link")).waitFor();
  assert.equal((await stranger.goto(cluster.shop + ticket)).status(), 410);
  await inspect(stranger, "ticket-gone");
  assert.equal(await cluster.accepts(id, code), false);
  await stranger.goto((await cluster.email(email)).links[0]);
  assert.ok(await cluster.accepts(id, await scan(stranger.locator(".qr"))));

  const total = await page.innerText(".total dd");
  await press(page, text("orders.invoice.request"));
  await page.fill("[name=billing_company]", "<b>Engines</b> Ltd");
  await page.fill("[name=invoice_to]", "1 High Street");
  await page.fill("[name=billing_postcode]", "1000");
  await page.fill("[name=billing_city]", "Bruxelles");
  await page.fill("[name=billing_country]", "Belgium");
  await page.fill("[name=billing_reference]", "PO 4711");
  await inspect(page, "invoice-form");
  await submit(page);
  await page.getByText("<b>Engines</b> Ltd", { exact: true }).waitFor();
  assert.match(await page.innerText(".invoice"), /1 High Street\n1000 Bruxelles\nBE\b.*PO 4711/s);
  assert.equal(await page.innerText(".total dd"), total);
  await inspect(page, "invoice");

  // A correction adds a credit note and an invoice, and the first document keeps its number.
  const current = page.url().replace(/\/invoice.*/, "");
  const number = async (position) =>
    Number(/(?:INV|REC|TEST)-(\d+)/.exec(await (await fetch(`${current}/invoice/${position}`)).text())[1]);
  const first = await number(1);
  await page.goto(`${current}/invoice`);
  await page.fill("[name=invoice_to]", "2 High Street");
  await submit(page);
  assert.deepEqual(
    await Promise.all([1, 2, 3].map(number)),
    [1, 2, 3].map((position) => first + position - 1),
  );

  await page.goto(url("/orders"));
  await page.goto((await askForEmail(page, cluster, email)).link);
  await submit(page);
  await erase(page, url, text);
  assert.deepEqual([(await fetch(order)).status, (await fetch(current)).status], [422, 200]);
});

check(
  12,
  "a correction and an erasure reach both orders of a partial exchange",
  async ({ cluster, url, tab, text }) => {
    const page = await tab();
    const order = await buy(page, url(`/e/${await cluster.event()}/tickets`), { email: "split@example.org" });
    await page.goto(`${order.split("?")[0]}/exchange?ticket=1`);
    while (page.url().includes("/exchange")) await submit(page);
    const correct = async (email) => {
      await page.fill("input[name=email]", email);
      await submit(page);
    };
    await press(page, text("orders.contact.change"));
    await correct("successor@example.org");
    await page.goto(url("/orders"));
    await page.goto((await askForEmail(page, cluster, "successor@example.org")).link);
    await submit(page);
    await erase(page, url, text);

    await page.goto(order);
    await page.getByText(text("orders.replaced_link")).waitFor();
    assert.deepEqual((await cluster.call("POST", "/v1/subjects/search", { email: "split@example.org" })).entries, []);
  },
  { languages: ["en"] },
);

check(
  12,
  "one client cannot flood an inbox",
  async ({ cluster, url }) => {
    const ask = (email) => fetch(url("/sign-in"), { method: "POST", body: new URLSearchParams({ email }) });
    for (let count = 0; count < 10; count++) await ask("ada@example.org");
    for (let count = 0; count < 20; count++) await ask(`b.ob+${count}@example.org`);
    await ask("last@example.org");
    await cluster.email("last@example.org");
    await until("the emails are delivered", () => cluster.messages().length >= 16);
    assert.deepEqual(
      ["ada", "b.ob"].map((name) => cluster.messages().filter(({ data }) => data.to.startsWith(name)).length),
      [3, 12],
    );
  },
  { cluster: { shop: "" }, languages: ["en"] },
);

check(14, "a ticket rotates offline, and prints with a Chinese name", async ({ language, cluster, url, tab, text }) => {
  const [id, instance, page] = [await cluster.event({ policy: POLICY }), await cluster.instance(), await tab()];
  const order = await buy(page, url(`/e/${id}/tickets`, instance.url), {
    name: "李雷",
    email: `door-${language}@example.org`,
  });
  await inspect(page, "order");
  const sheets = execFileSync("pdftotext", ["-", "-"], { input: await page.pdf({ format: "A4" }), encoding: "utf8" })
    .split("\f")
    .slice(0, -1);
  assert.deepEqual(
    sheets.map((sheet) => sheet.includes("李雷")),
    [true, true],
  );

  // The phone's clock is ten minutes slow.
  await page.clock.setSystemTime(Date.now() - 600_000);
  await press(page, text("orders.ticket.open"));
  await page.getByText(text("orders.ticket.saved")).waitFor();
  await inspect(page, "ticket");
  await instance.kill();
  await page.context().setOffline(true);
  await page.reload();
  const code = () => scan(page.locator("#rotating svg"));
  const first = await code();
  await page.clock.fastForward(15_000);
  const second = await until("the code changes", () => code().then((next) => next !== first && next));
  assert.ok(await enters(cluster, id, second));

  for (const start of [order, url("/orders", instance.url)]) {
    await page.goto(start);
    await page.getByText(text("orders.offline")).waitFor();
    await page.click(".order-entry");
    await page.locator("#rotating svg").waitFor();
  }
});

check(
  14,
  "a rotating-only ticket has no static code, and opens without scripts",
  async ({ cluster, url, tab, text }) => {
    const [id, page] = [
      await cluster.event({ policy: "rotating_code_only = true" }),
      await tab({ javaScriptEnabled: false }),
    ];
    await buy(page, url(`/e/${id}/tickets`), { quantity: 1, email: "rotating@example.org" });
    await page.getByText(text("orders.ticket.rotating_only")).waitFor();
    assert.equal(await page.locator(".qr").count(), 0);
    await press(page, text("orders.ticket.open"));
    const code = await scan(page.locator(".qr svg"));
    assert.ok(await enters(cluster, id, code));

    // The browser's encoders agree with the server's libraries.
    const [pattern, key, periodMs, drawnMs] = await Promise.all(
      ["pattern", "key", "period-ms", "drawn-ms"].map((name) => page.getAttribute("#rotating", `data-${name}`)),
    );
    const { qrPath } = await script("qr.js");
    assert.equal((await script("totp.js")).rotatingCode(pattern, key, Number(periodMs), Number(drawnMs)), code);
    assert.equal(qrPath(code), await page.getAttribute(".qr path", "d"));
  },
  { languages: ["en"] },
);

check(
  14,
  "the browser's encoders agree with OpenSSL and ZBar",
  async () => {
    const [{ rotatingCode }, { qrPath }] = await Promise.all(["totp.js", "qr.js"].map(script));
    for (let round = 0; round < 1000; round++) {
      const [key, counter] = [createHash("sha1").update(String(round)).digest(), round * 1_000_003];
      const hash = createHmac("sha1", key).update(counter.toString(16).padStart(16, "0"), "hex").digest();
      const password = String((hash.readUInt32BE(hash[19] & 15) & 0x7fffffff) % 1e8).padStart(8, "0");
      assert.equal(
        rotatingCode("{totp_value_0}.{totp_timestamp_seconds}", key.toString("hex"), 15_000, counter * 15_000 + 14_999),
        `${password}.${counter * 15}`,
      );
    }
    const [modules, scale] = [37, 4];
    for (let length = 32; length <= 53; length++) {
      const code = createHash("sha256").update(String(length)).digest("hex").slice(0, length);
      const rows = qrPath(code)
        .split(/M4 \d+\.5/)
        .slice(1)
        .map((row) => row.replace(/([hm])(\d+)( 0)?/g, (_, kind, count) => (kind === "h" ? "1" : "0").repeat(count)));
      const lines = each(modules, (y) =>
        `0000${rows[y - 4] ?? ""}`.padEnd(modules, "0").replace(/./g, "$& ".repeat(scale)).repeat(scale),
      );
      const input = `P1 ${modules * scale} ${modules * scale}\n${lines.join("\n")}\n`;
      assert.equal(
        execFileSync("zbarimg", ["--quiet", "--raw", "--nodbus", "pbm:-"], { input, encoding: "utf8" }).trim(),
        code,
      );
    }
  },
  { cluster: null, languages: ["en"] },
);

check(
  14,
  "a trip's ticket and email have its departure and translated stops",
  async ({ cluster, url, tab }) => {
    const [plan, prices, policy] = ["plans", "prices", "policies"].map(
      (directory) => `config/${directory}/railway.toml`,
    );
    const listing = {
      texts: { zh: { title: "73 次列车", names: { Kassel: "卡塞尔", Mannheim: "曼海姆", "Coach 1": "一号车厢" } } },
    };
    const id = await cluster.event({
      name: "Train 73",
      plan,
      prices,
      policy,
      listing,
      starts: `"${soon(9 * 86400).slice(0, 10)} 06:24"`,
    });
    const page = await tab();
    await page.goto(url(`/e/${id}/tickets?from=Kassel&to=Mannheim`));
    await page.getByRole("spinbutton").first().fill("1");
    await page.click("#continue");
    await checkOut(page, { email: "trip@example.org" });
    await pay(page);
    for (const shown of [await page.innerText("article.ticket"), (await cluster.email("trip@example.org")).data.text]) {
      for (const part of [/卡塞尔 . 曼海姆/, /一号车厢/, /08:37/]) assert.match(shown, part);
    }
    for (const link of [`${page.url().split("?")[0]}/return`, url("/orders")]) {
      await page.goto(link);
      assert.match(await page.innerText("main"), /08:37/);
    }
  },
  { languages: ["zh"] },
);

check(
  14,
  "wallet passes are plain links",
  async ({ t, cluster: shared, url, tab }) => {
    const [key, certificate] = ["pass.key", "pass.pem"].map((name) => join(shared.directory, name));
    execFileSync(
      "openssl",
      ["req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=Pass", "-keyout", key, "-out", certificate],
      { stdio: "ignore" },
    );
    const google = await googleWallet(t);
    const account = {
      token_uri: google.url,
      client_email: "passes@shop.example",
      private_key: readFileSync(key, "utf8"),
    };
    const wallet = {
      google_issuer_id: "3388",
      google_api_url: google.url,
      google_key_file: shared.write(JSON.stringify(account), "json"),
      apple_pass_type_id: "pass.example.shop",
      apple_team_id: "EXAMPLE123",
      apple_signer: ["openssl", "cms", "-sign", "-binary", "-outform", "DER", "-signer", certificate, "-inkey", key],
    };
    const cluster = await Cluster.start({
      config: `[wallet]\n${Object.entries(wallet)
        .map(([name, value]) => `${name} = ${JSON.stringify(value)}`)
        .join("\n")}`,
    });
    t.after(() => cluster.stop());
    const page = await tab();
    await buy(page, url(`/e/${await cluster.event()}/tickets`, cluster.shop), { quantity: 1 });
    await inspect(page, "order-wallets");
    const pass = async (name) =>
      fetch(cluster.shop + (await page.getAttribute(`a[href$='/${name}']`, "href")), { redirect: "manual" });
    const apple = await pass("apple");
    assert.equal(apple.headers.get("content-type"), "application/vnd.apple.pkpass");
    assert.match(await apple.text(), /^PK.*signature/s);
    assert.match((await pass("google")).headers.get("location"), /^https:\/\/pay\.google\.com\//);
  },
  { languages: ["en"] },
);
