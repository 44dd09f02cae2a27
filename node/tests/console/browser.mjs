// Chromium for the tests. Each tab is watched: a violation of the content policy, an error of a script or a request to
// another host fails the test in which it happens.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { after, before } from "node:test";

import { Node, PATIENCE_MS } from "./node.mjs";

/** Unlike `import` it looks in NODE_PATH. */
export const require = createRequire(import.meta.url);

export const rig = {};

before(async () => {
  const executablePath = process.env.CHROMIUM ?? execFileSync("which", ["chromium"], { encoding: "utf8" }).trim();
  // No name resolves, so the browser's own services reach nobody either.
  const args = ["--disable-gpu", "--disable-quic", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"];
  rig.browser = await require("playwright-core").chromium.launch({ executablePath, args });
  rig.startedAt = Date.now();
  rig.node = await Node.start();
  mkdirSync(process.env.PICTURES, { recursive: true });
});

after(() => Promise.all([rig.browser?.close(), rig.node?.stop()]));

/** Opens a tab that is closed with the test. With `key: null` nobody is signed in. */
export async function tab(test, { key = rig.node.key, ...options } = {}) {
  const context = await rig.browser.newContext({ viewport: { width: 1360, height: 860 }, locale: "en-GB", timezoneId: "Europe/Berlin", ...options });
  const page = await context.newPage();
  const faults = [];
  page.setDefaultTimeout(PATIENCE_MS);
  page.on("pageerror", (error) => faults.push(error.stack));
  // The browser logs each refusal of the API; the page shows those that matter.
  page.on("console", (line) => line.type() === "error" && !line.text().startsWith("Failed to load resource") && faults.push(line.text()));
  page.on("request", (request) => /^data:/.test(request.url()) || request.url().startsWith(rig.node.url) || faults.push(`asks ${request.url()}`));
  await page.addInitScript(() => addEventListener("securitypolicyviolation", (event) => console.error(`violates ${event.violatedDirective}`)));
  test.after(async () => {
    await context.close();
    assert.deepEqual(faults, []);
  });
  if (key) await context.request.post(`${rig.node.url}/v1/session`, { data: { key }, headers: { "x-onsale-console": "1" }, failOnStatusCode: true });
  return page;
}

/** Goes to an address of the console, and waits until its page is there. */
export async function go(page, hash) {
  if (!page.url().startsWith(rig.node.url)) await page.goto(`${rig.node.url}/#/nowhere`);
  await page.waitForSelector("main:not([aria-busy]) h1");
  await page.evaluate((hash) => new Promise((opened) => {
    addEventListener("opened", opened, { once: true });
    if (location.hash === hash) dispatchEvent(new Event("hashchange"));
    location.hash = hash;
  }), hash);
}

export const picture = (page, name) => page.screenshot({ path: join(process.env.PICTURES, `${name}.png`), fullPage: true });

export const press = (within, name) => within.getByRole("button", { name, exact: typeof name === "string" }).first().click();

/** Returns a large figure of the page by its name. */
export const figure = (page, name) => page.locator(".figures > div", { has: page.getByText(name, { exact: true }) }).first().locator("dd").innerText();
