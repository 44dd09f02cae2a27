// Chromium for the tests. Each tab is watched: a violation of the content policy, an error of a script or a request to
// another host fails the test in which it happens.

import assert from "node:assert/strict";
import { mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { after, before } from "node:test";

import { launch, require } from "../support/chromium.mjs";
import { Node } from "../support/node.mjs";
import { PATIENCE_MS } from "../support/program.mjs";

export const rig = {};

/** The node of each tab. */
const nodes = new WeakMap();

/** Lists the files below a directory of the repository whose names end like this. */
export const files = (directory, ending) =>
  readdirSync(new URL(`../../../${directory}`, import.meta.url), { recursive: true })
    .filter((name) => name.endsWith(ending))
    .sort()
    .map((name) => `${directory}/${name}`);

/** Returns all texts of the console in a language, as the node serves them. */
export const texts = (language) => rig.texts[language];

before(async () => {
  rig.browser = await launch();
  rig.startedAt = Date.now();
  rig.node = await Node.start();
  const load = (language) => rig.node.call("GET", `/console/text/${language}.json`);
  rig.texts = { en: await load("en"), zh: await load("zh") };
  mkdirSync(process.env.PICTURES, { recursive: true });
});

after(() => Promise.all([rig.browser?.close(), rig.node?.stop()]));

/** Opens a tab that is closed with the test. With `key: null` nobody is signed in. It may also call the `origins`. */
export async function tab(
  test,
  { node = rig.node, key = node.key, origins = [], browser = rig.browser, ...options } = {},
) {
  const context = await browser.newContext({
    viewport: { width: 1360, height: 860 },
    locale: "en-GB",
    timezoneId: "Europe/Berlin",
    ...options,
  });
  const page = await context.newPage();
  const [errors, allowed] = [[], ["data:", "blob:", node.url, ...origins]];
  nodes.set(page, node);
  page.setDefaultTimeout(PATIENCE_MS);
  page.on("pageerror", (error) => errors.push(error.stack));
  // The browser logs each refusal of the API; the page shows those that matter.
  page.on(
    "console",
    (line) => line.type() === "error" && !line.text().startsWith("Failed to load resource") && errors.push(line.text()),
  );
  page.on(
    "request",
    (request) => allowed.some((start) => request.url().startsWith(start)) || errors.push(`asks ${request.url()}`),
  );
  await page.addInitScript(() =>
    addEventListener("securitypolicyviolation", (event) => console.error(`violates ${event.violatedDirective}`)),
  );
  test.after(async () => {
    await context.close();
    assert.deepEqual(errors, []);
  });
  if (key) {
    await context.request.post(`${node.url}/v1/session`, {
      data: { key },
      headers: { "x-onsale-console": "1" },
      failOnStatusCode: true,
    });
  }
  return page;
}

/** Goes to an address of the console, and waits until its page is there. */
export async function go(page, hash) {
  const { url } = nodes.get(page) ?? rig.node;
  if (!page.url().startsWith(url)) await page.goto(`${url}/#/nowhere`);
  await page.waitForSelector("main:not([aria-busy]) h1");
  await page.evaluate(
    (hash) =>
      new Promise((opened) => {
        addEventListener("opened", opened, { once: true });
        if (location.hash === hash) dispatchEvent(new Event("hashchange"));
        location.hash = hash;
      }),
    hash,
  );
}

/** Saves a picture of the page. Of a very long page it takes only the visible part, which is much faster. */
export const picture = async (page, name) =>
  page.screenshot({
    path: join(process.env.PICTURES, `${name}.png`),
    fullPage: await page.evaluate(() => document.documentElement.scrollHeight < 5000),
  });

/** Returns the page's violations of WCAG 2.2 at level AA. */
export async function violations(page) {
  if (!(await page.evaluate(() => "axe" in window))) await page.evaluate(`${require("axe-core").source};0`);
  return page.evaluate(async () => {
    const runOnly = ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa"];
    const { violations } = await window.axe.run({ runOnly, resultTypes: ["violations"], preload: false });
    return violations.map(({ id, nodes }) => `${id}: ${nodes[0].html}`);
  });
}

const VIEWS = [
  [1280, "light"],
  [390, "dark"],
  [390, "light"],
  [1280, "dark"],
].slice(0, process.env.VIEWS === "all" ? 4 : 2);

/**
 * Checks the page's present state for accessibility and sideways scrolling, on a desktop and a phone, and takes
 * pictures.
 */
export async function inspect(page, name) {
  const [viewport, isDark] = [
    page.viewportSize(),
    await page.evaluate(() => matchMedia("(prefers-color-scheme: dark)").matches),
  ];
  const show = async (size, colorScheme) => {
    await page.setViewportSize(size);
    await page.emulateMedia({ colorScheme });
    await page.evaluate(() => new Promise((drawn) => requestAnimationFrame(() => requestAnimationFrame(drawn))));
  };
  const errors = [];
  for (const [width, colorScheme] of VIEWS) {
    const view = `${name}-${width}-${colorScheme}`;
    await show({ width, height: 840 }, colorScheme);
    await picture(page, view);
    const wide = await page
      .locator("html, dialog")
      .evaluateAll((all) => all.filter((one) => one.scrollWidth > one.clientWidth + 1).map((one) => one.localName));
    errors.push(
      ...[...(await violations(page)), ...wide.map((tag) => `${tag} scrolls sideways`)].map(
        (error) => `${view}: ${error}`,
      ),
    );
  }
  await show(viewport, isDark ? "dark" : "light");
  assert.deepEqual(errors, []);
}

export const press = (within, name) =>
  within
    .getByRole("button", { name, exact: typeof name === "string" })
    .first()
    .click();

/** Returns a large figure of the page by its name. */
export const figure = (page, name) =>
  page
    .locator(".figures > div", { has: page.getByText(name, { exact: true }) })
    .first()
    .locator("dd")
    .innerText();
