// The frame around every page: the organiser's brand and legal texts, error pages, bad input, and forms from other
// sites.

import assert from "node:assert/strict";

import { httpServer } from "../support/http.mjs";
import { buy, check, hold, inspect, press, until } from "./harness.mjs";

const MARKUP = "</title></script><img src=x>";

check(
  "frame",
  "an organiser's texts stay text, and a pale colour stays readable",
  async ({ cluster, url, tab, text }) => {
    const id = await cluster.event({ name: MARKUP + "W".repeat(40), top: 'organiser = "Pale"' });
    const texts = { en: { terms: `No umbrellas.\n\n${MARKUP}` } };
    await cluster.call("PUT", "/v1/profile?organiser=Pale", {
      name: MARKUP,
      color: "#ffe94d",
      email: "office@example.org",
      address: "1 Main Street\nBerlin",
      texts,
    });
    const page = await tab();
    await page.goto(url(`/e/${id}`));
    assert.equal(
      await page.locator("#buy").evaluate((button) => getComputedStyle(button).backgroundColor),
      "rgb(255, 233, 77)",
    );
    assert.equal(await page.locator("img").count(), 0);
    await inspect(page, "branded");
    await press(page.locator(".site-footer"), text("core.legal.terms"));
    await page.getByText("No umbrellas.").waitFor();
    assert.equal(await page.locator("img").count(), 0);
    await inspect(page, "terms");
    assert.equal((await page.goto(url("/o/altered"))).status(), 404);
    await page.getByRole("heading", { name: text("core.error.bad_link.title") }).waitFor();
    await inspect(page, "bad-link");

    const logo = cluster.write(await page.locator("main .primary").screenshot(), "png");
    await cluster.ctl(
      "profile",
      "set",
      "--organiser",
      "Pale",
      "--name",
      "The Royal Playhouse",
      "--logo",
      logo,
      "--color",
      "#101820",
    );
    await until("the logo is shown", async () => {
      await page.goto(url(`/legal/privacy?event=${id}`));
      return page.evaluate(() => document.querySelector(".brand img")?.naturalWidth > 0);
    });
    await inspect(page, "logo");
  },
  { cluster: {} },
);

check(
  "frame",
  "a form that another site has copied holds nothing",
  async ({ t, cluster, url, tab, text }) => {
    const [id, page] = [await cluster.event(), await tab()];
    await page.goto(url(`/e/${id}/tickets`));
    const form = await page.locator("#continue").evaluate((button) => button.form.outerHTML);
    const other = await httpServer(t, (_, response) =>
      response.setHeader("content-type", "text/html").end(form.replace('action="', `action="${cluster.shop}`)),
    );
    const victim = await tab({ javaScriptEnabled: false });
    await victim.goto(other);
    await victim.click("#continue");
    await victim.getByRole("heading", { name: text("core.error.forbidden.title") }).waitFor();
    assert.equal((await cluster.call("GET", `/v1/events/${id}`)).seats.held, 0);
  },
  { languages: ["en"] },
);

const BAD_VALUES = ["", "-1", "4294967295", "9".repeat(30), `"'>${MARKUP}\r\nx-typed: 1`, "雷".repeat(700)];
const PAGES_OF_EVENT = ["", "/tickets", "/tickets?view=list", "/remind", "/waitlist"];
const PAGES_OF_ORDER = ["/contact", "/invoice", "/exchange", "/give", "/return"];

/** Returns the forms of a page, each with the fields that it sends and the names of all its controls. */
function forms(page) {
  return page.locator("main form").evaluateAll((all) =>
    all.map((form) => ({
      action: new URL(form.getAttribute("action") ?? "", location.href).href,
      isPost: form.matches("[method=post]"),
      fields: [...new FormData(form)],
      names: [...new Set([...form.elements].map((control) => control.name))].filter((name) => name && name !== "_key"),
    })),
  );
}

check(
  "frame",
  "bad input in any field stays text and causes no server error",
  async ({ cluster, url, tab }) => {
    const [id, page, errors] = [await cluster.event(), await tab(), []];
    const order = (await buy(page, url(`/e/${id}/tickets`))).split("?")[0];
    await hold(page, url(`/e/${id}/tickets`));
    const addresses = [
      page.url(),
      url("/search"),
      url("/orders"),
      ...PAGES_OF_EVENT.map((path) => url(`/e/${id}${path}`)),
      ...PAGES_OF_ORDER.map((path) => order + path),
    ];
    const cookie = (await page.context().cookies()).map(({ name, value }) => `${name}=${value}`).join("; ");
    const all = [];
    for (const address of addresses) {
      await page.goto(address);
      all.push(...(await forms(page)));
    }
    const cases = all.flatMap((form) =>
      form.names.flatMap((name) => BAD_VALUES.map((value) => ({ ...form, name, value }))),
    );
    assert.ok(cases.length > 150, `only ${cases.length} cases`);
    for (const { action, isPost, fields, name, value } of cases) {
      const body = new URLSearchParams(fields);
      body.set(name, value);
      const response = await fetch(isPost ? action : `${action.split(/[?#]/)[0]}?${body}`, {
        headers: { cookie },
        ...(isPost && { method: "POST", body }),
      });
      // The replacement character stands for a missing translation.
      const isBroken = /<img src=x|\ufffd/.test(await response.text()) || response.headers.has("x-typed");
      if (isBroken || response.status >= 500) errors.push(`${response.status} ${action} ${name}=${value.slice(0, 40)}`);
    }
    assert.deepEqual(errors, []);
  },
  { languages: ["en"] },
);
