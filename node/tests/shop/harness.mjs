// Runs each check in Chromium at the size of a phone, in English and Chinese. The checks share a browser and a node.
// A script error, a violation of the content security policy or a request to another host fails the check.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";

import { format, parse } from "../../interfaces/assets/place/messages.js";
import { launch, require } from "../support/chromium.mjs";
import { PATIENCE_MS } from "../support/program.mjs";
import { Cluster, source } from "./cluster.mjs";

export { each, freeAddresses, read } from "../support/node.mjs";
export { until } from "../support/program.mjs";
export { Cluster, soon, source } from "./cluster.mjs";

const PHONE = { width: 360, height: 740 };
const LOCALES = { en: "en-GB", zh: "zh-CN", de: "de-DE", es: "es-ES", fr: "fr-FR", ja: "ja-JP" };
export const EVERY_LANGUAGE = { languages: Object.keys(LOCALES) };
const { CHECKS, LANGUAGES = Object.keys(LOCALES), PICTURES, SOURCES } = process.env;

let browser, shared;
const withoutScripts = new WeakSet();

after(async () => {
  await (await browser)?.close();
  await (await shared)?.stop();
});

/** Serves a script or stylesheet from its source file, so that an edit needs no build. */
function fromSources(route) {
  const name = route.request().url().split("/").at(-1);
  const path = ["node/interfaces/shop/static", "node/interfaces/assets/map", "node/interfaces/assets/place"]
    .map((directory) => source(`${directory}/${name}`))
    .find(existsSync);
  return path ? route.fulfill({ path }) : route.fallback();
}

async function newTab(t, language, options = {}) {
  const context = await (
    await (browser ??= launch())
  ).newContext({
    viewport: PHONE,
    locale: LOCALES[language],
    timezoneId: "America/New_York",
    reducedMotion: "reduce",
    ...options,
  });
  const errors = [];
  if (options.javaScriptEnabled === false) withoutScripts.add(context);
  if (SOURCES) await context.route("**/a/*/*", fromSources);
  context.setDefaultTimeout(PATIENCE_MS);
  context.on("weberror", (error) => errors.push(error.error().stack));
  context.on(
    "console",
    (line) => line.type() === "error" && !line.text().startsWith("Failed to load resource") && errors.push(line.text()),
  );
  context.on(
    "request",
    (request) =>
      /^(data:|blob:|http:\/\/127\.0\.0\.1:)/.test(request.url()) || errors.push(`requests ${request.url()}`),
  );
  t.after(async () => {
    for (const page of t.passed ? [] : context.pages()) {
      t.diagnostic(`${page.url()}\n${await page.innerText("body", { timeout: 2000 }).catch(String)}`);
    }
    await context.close();
    assert.deepEqual(errors, []);
  });
  return context.newPage();
}

/** Returns a text of the shop. If a placeholder has no value, it returns a pattern instead. */
function translate(language, key, values = {}) {
  const isCommon = key.startsWith("common.");
  const directory = source(`node/${isCommon ? "formats/locale" : "interfaces/shop"}/text/${language}`);
  const files = readdirSync(directory).map((name) => readFileSync(join(directory, name), "utf8"));
  const text = parse(files.join("\n"))[(isCommon ? key : `shop.${key}`).replaceAll(".", "-")];
  assert.equal(typeof text, "string", `there is no text ${key}`);
  const parts = format(text, values, language).split(/\{\w+\}/);
  return parts.length === 1
    ? parts[0]
    : new RegExp(parts.map((part) => part.replace(/[$()*+.?[\\\]^{|}]/g, "\\$&")).join(".+"));
}

/** The numbers of the checks that will run. */
export const selected = new Set();

/**
 * Declares a check. `cluster` has the options of a cluster for this check alone, or is null for none.
 * The variables CHECKS and LANGUAGES select checks, as in `CHECKS=2,7 LANGUAGES=zh`.
 */
export function check(number, title, body, { cluster: options, languages = ["en", "zh"] } = {}) {
  if (CHECKS && !CHECKS.split(",").includes(String(number))) return;
  for (const language of languages.filter((code) => LANGUAGES.includes(code))) {
    selected.add(String(number));
    test(`${number} ${language}: ${title}`, async (t) => {
      const cluster = await (options === undefined ? (shared ??= Cluster.start()) : options && Cluster.start(options));
      if (options) t.after(() => cluster.stop());
      await body({
        t,
        language,
        cluster,
        url: (path, origin = cluster.shop) => `${origin}/${language}${path}`,
        tab: (settings) => newTab(t, language, settings),
        text: (key, values) => translate(language, key, values),
      });
    });
  }
}

/** Clicks the button or link with this name. */
export function press(within, name) {
  const options = { name, exact: typeof name === "string" };
  return within.getByRole("button", options).or(within.getByRole("link", options)).first().click();
}

/**
 * Fails if axe-core finds anything or the page scrolls sideways at 320 pixels. With PICTURES, it also saves
 * screenshots.
 */
export async function inspect(page, name) {
  await page.waitForLoadState();
  const size = page.viewportSize();
  const language = await page.getAttribute("html", "lang");
  const hasScripts = !withoutScripts.has(page.context());
  if (hasScripts) await page.evaluate(require("axe-core").source);
  for (const colorScheme of ["dark", "light"]) {
    await page.emulateMedia({ colorScheme });
    for (const width of PICTURES ? [1280, 360] : []) {
      mkdirSync(PICTURES, { recursive: true });
      await page.setViewportSize({ ...PHONE, width });
      await page.screenshot({
        path: join(PICTURES, `${name}-${language}-${width}-${colorScheme}.png`),
        fullPage: true,
      });
    }
    if (!hasScripts) continue;
    const rules =
      colorScheme === "dark" ? { runOnly: ["color-contrast"] } : { rules: { "target-size": { enabled: true } } };
    const violations = await page.evaluate(
      async (rules) => (await globalThis.axe.run({ ...rules, preload: false, resultTypes: ["violations"] })).violations,
      rules,
    );
    assert.deepEqual(
      violations.flatMap(({ id, nodes }) =>
        nodes.map((node) => `${name}, ${colorScheme}, ${id}: ${node.html} ${node.failureSummary}`),
      ),
      [],
    );
  }
  await page.setViewportSize({ ...PHONE, width: 320 });
  assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 320, `${name} scrolls sideways`);
  await page.setViewportSize(size);
}

/** Decodes the QR code in a screenshot of an element. */
export async function scan(element) {
  return execFileSync("zbarimg", ["--quiet", "--raw", "--nodbus", "-Sdisable", "-Sqrcode.enable", "png:-"], {
    input: await element.screenshot(),
    encoding: "utf8",
  }).trim();
}

/** Takes the best available seats on the picker at `url`, and waits for the checkout. */
export async function hold(page, url, quantity = 2) {
  await page.goto(`${url}?quantity=${quantity}`);
  await page.click("#continue");
  await page.waitForURL(/\/c\//);
}

/** Fills in the checkout, and waits for the provider's page. */
export async function checkOut(page, { name = "Ada Lovelace", email = "ada@example.org", optIn } = {}) {
  if (optIn) await page.check("[name=opt_in]");
  await page.fill("input[name=name]", name);
  await page.fill("input[name=email]", email);
  await page.click("#pay");
  await page.waitForSelector("button[value=pay]:not(#pay)");
}

/** Pays on the provider's page, and waits for the order. */
export async function pay(page) {
  await page.click("button[value=pay]");
  await page.waitForURL(/\/o\//);
}

/** Buys the best available seats on the picker at `url`, and returns the order's URL. */
export async function buy(page, url, { quantity, ...contact } = {}) {
  await hold(page, url, quantity);
  await checkOut(page, contact);
  await pay(page);
  return page.url();
}
