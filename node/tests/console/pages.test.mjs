// Every page: for screen readers, on a phone, with longer texts, and for each role.

import assert from "node:assert/strict";
import { before, test } from "node:test";

import { read } from "../support/node.mjs";
import { until } from "../support/program.mjs";
import { files, go, picture, press, rig, tab, texts, violations } from "./browser.mjs";

/** By name: the page's address, and a call of the API that it cannot do without. */
let pages, id, queued, order;

async function populate() {
  const { node } = rig;
  const earlier = await node.theatre("Aida", { starts: "2099-01-11T19:30:00+01:00" });
  [id, queued] = [await node.theatre("Aida"), await node.theatre("Die Zauberflöte 魔笛", { open: false })];
  await node.call("POST", "/v1/partners", { name: "Web shop" });
  await node.call("POST", "/v1/keys", { log_in: "ada@example.org", role: "organiser", organiser: "Opera" });
  await node.call("POST", `/v1/events/${queued}/queue`, { lobby_at: "2020-01-01", opens_at: "2099-01-01" });
  await node.call("POST", `/v1/events/${id}/block`, { names: ["Stalls/D"], purpose: "press" });
  for (const [quantity, name] of [
    [4, "王芳"],
    [1, ""],
    [6, "Jan de Vries"],
  ]) {
    for (const event of [earlier, id]) await node.sell(event, quantity, { name });
  }
  order = await node.sell(id, 2, { name: "Zoë Müller", email: "zoe@example.org" });
  await node.call("POST", `/v1/events/${id}/gate/redeem`, { gate: "north", code: order.tickets[0].code });
  await node.call("POST", `/v1/events/${earlier}/pause`);
  const [at, of] = [`#/events/${id}`, `/v1/events/${id}`];
  const reports = ["sales", "sections", "pace", "funnel", "heat", "settlement"];
  pages = {
    home: ["#/", "/v1/attention"],
    catalogue: ["#/events", "/v1/catalogue"],
    "all-orders": ["#/orders", "/v1/reports/orders"],
    cluster: ["#/cluster", "/v1/groups"],
    access: ["#/access", "/v1/keys"],
    halls: ["#/halls", `${of}/terms`],
    accounting: ["#/accounting", "/v1/reports/accounting"],
    bank: ["#/bank", "/v1/bank/bookings"],
    invoices: ["#/invoices", "/v1/invoices"],
    till: ["#/till", "/v1/tills"],
    takings: ["#/till/takings", "/v1/takings"],
    account: ["#/account", "/v1/session"],
    api: ["#/api", "/v1/session"],
    now: [at, `${of}/seats`],
    sell: [`${at}/sell?best=2`, `${of}/orders/${order.order_id}/tickets`],
    orders: [`${at}/orders`, "/v1/reports/orders"],
    order: [`${at}/orders/${order.order_id}`, `${of}/orders/${order.order_id}`],
    "no-queue": [`${at}/queue`, of],
    queue: [`#/events/${queued}/queue`, `/v1/events/${queued}/queue`],
    prices: [`${at}/prices`, `${of}/prices`],
    payments: [`${at}/payments`, `${of}/payments`],
    gate: [`${at}/gate`, `${of}/gate`],
    emails: [`${at}/emails`, `${of}/emails`],
    details: [`${at}/details`, `${of}/listing`],
    ...Object.fromEntries(
      reports.map((name) => [`report-${name}`, [`${at}/reports?report=${name}`, `${of}/reports/${name}`]]),
    ),
  };
}

let populated;
before(() => (populated = until("the node runs", () => rig.node).then(populate)));

/** Opens each page, and returns what `look` finds wrong there. */
async function onEach(page, name, look) {
  await populated;
  const found = [];
  for (const [which, [hash]] of Object.entries(pages)) {
    await go(page, hash);
    if (which === "api") await page.getByText("POST /v1/events/{event_id}/counter/holds").click();
    const errors = [...(await page.locator("main .problem").allInnerTexts()), ...(await look())];
    found.push(...errors.map((error) => `${which}: ${error}`));
    if (name) await picture(page, `${name}-${which}`);
  }
  return found;
}

for (const [colorScheme, locale] of [
  ["light", "en-GB"],
  ["dark", "en-GB"],
  ["light", "zh-CN"],
  ["dark", "zh-CN"],
]) {
  test(`axe finds no fault on any page: ${colorScheme}, ${locale}`, async (t) => {
    const page = await tab(t, { colorScheme, locale });
    const axe = () => violations(page);
    const isPictured = (colorScheme === "light") === (locale === "en-GB");
    assert.deepEqual(await onEach(page, isPictured && `${colorScheme}-${locale.slice(0, 2)}`, axe), []);
    await page.keyboard.press("?");
    await page.getByRole("dialog").waitFor();
    assert.deepEqual(await axe(), []);
  });
}

/** Finds sideways scrolling, text that is cut or sticks out of its control, and controls too small for a thumb. */
const misfits = (page, least = 0) =>
  page.evaluate((least) => {
    const shown = (selector) =>
      [...document.querySelectorAll(selector)].filter((one) => one.checkVisibility() && !one.matches(".skip"));
    const cut = shown("html, button, .button, nav a, .badge, h1, h2, dd, dt, .card, .field > span").filter(
      (one) => one.scrollWidth > one.clientWidth + 1,
    );
    const scrolled = least ? shown(".table").filter((one) => one.scrollWidth > one.clientWidth + 1) : [];
    const small = shown("button, .button, nav a, select, input:not([type=checkbox], [type=radio])").filter(
      (one) => Math.min(one.offsetWidth, one.offsetHeight) < least,
    );
    return [...cut, ...scrolled, ...small].map((one) => one.outerHTML.slice(0, 120));
  }, least);

test("every page fits 360 pixels, with targets of 44", async (t) => {
  const page = await tab(t, { viewport: { width: 360, height: 740 }, hasTouch: true });
  assert.deepEqual(await onEach(page, "phone", () => misfits(page, 44)), []);
});

test("both languages have the same texts, and the scripts name no other", () => {
  // `.ci/messages.py` checks the translations of the API's sentences.
  const placeholders = (text) => new Set(JSON.stringify(text).match(/\["\w+"\]/g));
  const parameters = (all) =>
    Object.entries(all)
      .filter(([key]) => !key.startsWith("detail."))
      .map(([key, text]) => [key, placeholders(text)]);
  assert.deepEqual(new Map(parameters(texts("zh"))), new Map(parameters(texts("en"))));
  const named = files("node/interfaces/http", ".js").flatMap((path) =>
    [...read(path).matchAll(/\bt\(\s*"([^"]+)"/g)].map((match) => match[1]),
  );
  assert.ok(named.length > 300);
  const en = texts("en");
  assert.deepEqual(
    named.filter((key) => !(key.replace(/[- ]/g, ".") in en)),
    [],
  );
});

test("nothing is cut when texts are 1.4 times as long", async (t) => {
  const page = await tab(t, { viewport: { width: 360, height: 740 } });
  const allLonger = (all) => Object.fromEntries(Object.entries(all).map(([key, text]) => [key, longer(text)]));
  const longer = (text) =>
    typeof text === "string"
      ? text.replace(/\p{L}+/gu, (word) => word + word.slice(0, Math.round(word.length * 0.4)))
      : text.map((part) =>
          typeof part === "string" ? longer(part) : part[1] ? part.with(1, allLonger(part[1])) : part,
        );
  const json = allLonger(texts("en"));
  await page.route("**/text/en.json", (route) => route.fulfill({ json }));
  assert.deepEqual(await onEach(page, null, () => misfits(page)), []);
});

for (const role of ["organiser", "box-office", "scanner", "sre", "auditor", "operator"]) {
  test(`the role ${role} is offered the pages and actions that the API allows it, and no others`, async (t) => {
    await populated;
    const organiser = ["organiser", "box-office", "scanner"].includes(role) ? "Opera" : undefined;
    const { key, key_id } = await rig.node.call("POST", "/v1/keys", {
      role,
      organiser,
      ...(role === "box-office" && { partner_id: 1, all_orders: true }),
    });
    const page = await tab(t, { key });
    /** The bodies are invalid, so a caller with the right gets a validation error and nothing changes. */
    const isAllowed = async (method, path) =>
      (await rig.node.fetch(method, path, method === "GET" ? undefined : "[", key)).status !== 403;
    const [of, gone] = [`/v1/events/${id}`, "00000000-0000-7000-8000-000000000000"];
    const actions = {
      home: [[/^New event$/, "POST", "/v1/events"]],
      now: [
        [/^Pause$/, "POST", `/v1/events/${queued}/pause`],
        [/^End sales$/, "POST", `${of}/block`],
        [/500 buyers/, "POST", `${of}/rehearsal`],
      ],
      sell: [[/^Sell 2/, "POST", `${of}/counter/orders`]],
      order: [
        [/^Refund tickets$/, "POST", `${of}/orders/${gone}/counter-refund`],
        [/^Goodwill refund$/, "POST", `${of}/orders/${gone}/goodwill`],
        [/^Reissue ticket$/, "POST", `${of}/orders/${gone}/tickets/1/reissue`],
      ],
      queue: [[/^Set admission rate$/, "PUT", `${of}/queue`]],
      prices: [[/^Save$/, "PATCH", `${of}/terms`]],
      payments: [[/^Upload statement$/, "POST", `${of}/bank-transfers/statement`]],
      gate: [[/^Check in$/, "POST", `${of}/gate/redeem`]],
      details: [
        [/^Save$/, "PUT", `${of}/listing`],
        [/^Cancel event$/, "POST", `${of}/cancel`],
        [/^Copy/, "POST", "/v1/events"],
      ],
      "report-settlement": [[/^Close period$/, "POST", `${of}/ledger/close`]],
      cluster: [[/^Drain$/, "POST", "/v1/nodes/x/drain"]],
      access: [
        [/^Create API key$/, "POST", "/v1/keys"],
        [/^Add a partner$/, "POST", "/v1/partners"],
      ],
    };
    const refused = [];
    page.on("response", (response) => response.status() === 403 && refused.push(response.url()));
    for (const [name, [hash, needed]] of Object.entries(pages)) {
      await go(page, hash);
      const mayOpen = await isAllowed("GET", needed);
      assert.deepEqual(
        await page.locator("main .problem strong").allInnerTexts(),
        mayOpen ? [] : ["You do not have permission to do this"],
        name,
      );
      for (const [label, method, path] of actions[name] ?? []) {
        assert.equal(
          (await page
            .getByRole("button", { name: label })
            .or(page.getByRole("link", { name: label }))
            .count()) > 0,
          await isAllowed(method, path),
          `${name}: ${label}`,
        );
      }
    }
    assert.deepEqual(refused, []);
    await go(page, pages.now[0]);
    await rig.node.call("DELETE", `/v1/keys/${key_id}`);
    await page.getByText("Your session has ended").waitFor();
  });
}

test("the API viewer tries a call with the user's rights", async (t) => {
  await populated;
  const bens = await tab(t, { key: await rig.node.organiser("Opera") });
  await go(bens, "#/api");
  await bens.getByLabel("Search endpoints").fill("get /v1/session");
  await bens.getByText("GET /v1/session").click();
  await press(bens, "Send request");
  assert.match(await bens.locator("pre").innerText(), /^200 OK.*"role": "organiser"/s);
  await picture(bens, "api-tried");
});
