// Pairs a tab as a door phone, scans with it, and cuts its network.

import { rig, tab } from "./browser.mjs";

/** Returns after the page's next contact with the node, or its failure. */
export const contact = (page) =>
  page.evaluate(async () => (await import(new URL("gate/door/sync.js", location.href).href)).sync());

/** Opens a pairing link, and waits until the page can work offline. */
export async function openDoor(page, link) {
  await page.goto(link);
  await page.waitForSelector("#verdict, #event");
  if (await page.locator("#event").count()) await page.locator("form .primary").click();
  await page.waitForSelector("#verdict");
  await page.evaluate(() => navigator.serviceWorker.ready.then(() => {}));
  await contact(page);
  await page.waitForSelector("#status.online");
}

/** Pairs a page for one gate, and returns the pairing. */
export async function pair(page, eventId, gate, node = rig.node) {
  const { pairing, code } = await node.call("POST", "/v1/gate/pairings", {
    name: gate,
    events: [eventId],
    doors: [gate],
    console_url: node.url,
  });
  await openDoor(page, `${node.url}/gate#pair=${code}`);
  return pairing;
}

export async function phone(test, eventId, gate, options = {}) {
  const page = await tab(test, { key: null, viewport: { width: 390, height: 840 }, ...options });
  await pair(page, eventId, gate, options.node);
  return page;
}

/** Returns the text of the verdict that an action causes, before it fades. */
export async function verdictOf(page, action) {
  await page.locator("#verdict").evaluate((element) => {
    window.nextVerdict = undefined;
    new MutationObserver(() => (window.nextVerdict ??= element.innerText)).observe(element, {
      attributeFilter: ["data-count"],
    });
  });
  const count = await page.locator("#verdict").getAttribute("data-count");
  await action();
  await page.waitForSelector(`#verdict:not([data-count="${count}"])`);
  return page.evaluate(() => window.nextVerdict);
}

export const scan = (page, text) =>
  verdictOf(page, async () => {
    await page.fill("#text", text);
    await page.press("#text", "Enter");
  });

export async function offline(page) {
  await page.context().setOffline(true);
  await contact(page);
  await page.waitForSelector("#status:not(.online)");
}

/** Returns when the page has uploaded its scans and updated its tickets. */
export async function online(page) {
  await page.context().setOffline(false);
  await contact(page);
  await page.waitForSelector("#status.online");
}
