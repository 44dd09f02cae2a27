// The frame around every page: the organiser's brand and legal texts, error pages, and forms from other sites.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";

import { check, inspect, press } from "./harness.mjs";

const MARKUP = "</title></script><img src=x>";

check("frame", "an organiser's texts stay text, and a pale colour stays readable", async ({ cluster, url, tab, text }) => {
  const id = await cluster.event({ name: MARKUP + "W".repeat(40), top: 'organiser = "Pale"' });
  const texts = { en: { terms: `No umbrellas.\n\n${MARKUP}` } };
  await cluster.call("PUT", "/v1/profile?organiser=Pale", { name: MARKUP, color: "#ffe94d", email: "office@example.org", address: "1 Main Street\nBerlin", texts });
  const page = await tab();
  await page.goto(url(`/e/${id}`));
  assert.equal(await page.locator("#buy").evaluate((button) => getComputedStyle(button).backgroundColor), "rgb(255, 233, 77)");
  assert.equal(await page.locator("img").count(), 0);
  await inspect(page, "branded");
  await press(page.locator(".site-footer"), text("core.legal.terms"));
  await page.getByText("No umbrellas.").waitFor();
  assert.equal(await page.locator("img").count(), 0);
  await inspect(page, "terms");
  assert.equal((await page.goto(url("/o/altered"))).status(), 404);
  await page.getByRole("heading", { name: text("core.error.bad_link.title") }).waitFor();
  await inspect(page, "bad-link");
}, { cluster: {} });

check("frame", "a form that another site has copied holds nothing", async ({ t, cluster, url, tab, text }) => {
  const [id, page] = [await cluster.event(), await tab()];
  await page.goto(url(`/e/${id}/tickets`));
  const form = await page.locator("#continue").evaluate((button) => button.form.outerHTML);
  const other = createServer((_, response) => response.setHeader("content-type", "text/html").end(form.replace('action="', `action="${cluster.shop}`))).listen(0, "127.0.0.1");
  await once(other, "listening");
  t.after(() => other.close().closeAllConnections());
  const victim = await tab({ javaScriptEnabled: false });
  await victim.goto(`http://127.0.0.1:${other.address().port}`);
  await victim.click("#continue");
  await victim.getByRole("heading", { name: text("core.error.forbidden.title") }).waitFor();
  assert.equal((await cluster.call("GET", `/v1/events/${id}`)).seats.held, 0);
}, { languages: ["en"] });
