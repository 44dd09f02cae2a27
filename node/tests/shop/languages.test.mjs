// A purchase in every language, an organiser's choice among them, and an operator's language files.

import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { temporaryDirectory } from "../support/node.mjs";
import { buy, check, checkOut, Cluster, EVERY_LANGUAGE, inspect, pay } from "./harness.mjs";

const MONEY = { en: /€\d+\.\d\d/, zh: /€\d+\.\d\d/, ja: /€\d+\.\d\d/ };

check(50, "a purchase stays in its language, and fits a phone", purchase, EVERY_LANGUAGE);

async function purchase({ cluster, language, url, tab, text }) {
  const title = `Carmen (${language})`;
  const id = await cluster.event({ listing: { texts: { [language]: { title } } } });
  const page = await tab();
  const look = async (name) => {
    await inspect(page, `language-${name}`);
    assert.equal(await page.getAttribute("html", "lang"), language);
    assert.doesNotMatch(await page.innerText("body"), /[{}\ufffd]/);
  };
  await page.goto(`${cluster.shop}/e/${id}`);
  assert.equal(await page.innerText("h1"), title);
  assert.equal(await page.locator("#translation-note").count(), Number(!["en", "zh"].includes(language)));
  await look("event");
  await page.click("#buy");
  const total = await page.locator("#total .price", { hasText: MONEY[language] ?? /\d,\d\d\s€/ }).innerText();
  await look("picker");
  await page.click("#continue");
  assert.equal((await page.innerText("#pay")).trim(), text("checkout.pay", { total }));
  await look("checkout");
  await checkOut(page, { email: `${language}@languages.example` });
  assert.equal(await page.innerText("h1"), total);
  await pay(page);
  await look("order");
  const email = await cluster.email(`${language}@languages.example`);
  assert.ok(email.all.includes(title) && email.all.includes(total), email.all);
  await page.locator("a[href*='/t/']").first().click();
  await page.waitForURL(/\/t\//);
  await look("ticket");
  for (const path of ["search", "orders", "legal/privacy", "missing"]) {
    await page.goto(url(`/${path}`));
    await look(path.replace("/", "-"));
  }
}

check(51, "buyers get the organiser's languages and the operator's files", choice, {
  cluster: null,
  languages: ["en"],
});

async function choice({ t, tab }) {
  const directory = temporaryDirectory();
  writeFileSync(join(directory, "ar.ftl"), "shop-browse-action-buy = احجز التذاكر\n");
  writeFileSync(join(directory, "it.ftl"), "email-order-title = Il tuo ordine\n");
  writeFileSync(join(directory, "en-US.ftl"), "");
  const config = `[notifications]\nlanguages_dir = "${directory}"`;
  const cluster = await Cluster.start({ config });
  t.after(() => cluster.stop().then(() => rmSync(directory, { recursive: true })));
  await cluster.ctl("profile", "languages", "de,en", "--organiser", "Theater");
  const chosen = await cluster.event({ top: 'organiser = "Theater"' });
  const open = await cluster.event({ top: 'organiser = "Arena"' });

  const page = await tab({ locale: "fr-FR", javaScriptEnabled: false });
  const offered = () => page.locator(".languages a").evaluateAll((links) => links.map((link) => link.hreflang));
  for (const prefix of ["", "/fr", "/pt"]) {
    await page.goto(`${cluster.shop}${prefix}/e/${chosen}`);
    assert.equal(page.url(), `${cluster.shop}/de/e/${chosen}`);
  }
  assert.deepEqual(await offered(), ["de", "en"]);
  const swiss = await tab({ locale: "de-CH" });
  await swiss.goto(`${cluster.shop}/e/${chosen}`);
  assert.equal(await swiss.getAttribute(".languages [aria-current]", "href"), `/de-CH/e/${chosen}`);
  assert.match(await swiss.innerText("main"), /(EUR|€)\s?\d+\.\d\d/);
  const sitemap = await (await fetch(`${cluster.shop}/sitemap.xml`)).text();
  assert.ok(sitemap.includes(`/fr/e/${open}<`) && !sitemap.includes(`/fr/e/${chosen}<`), sitemap);

  for (const origin of [cluster.shop, (await cluster.instance({ shop: config })).url]) {
    await page.goto(`${origin}/e/${open}`);
    assert.deepEqual(await offered(), ["en", "ar", "de", "en-US", "es", "fr", "ja", "zh"]);
    await page.click(".languages summary");
    await inspect(page, "language-menu");
    await page.click("a[hreflang=ar]");
    await page.locator("html[lang=ar][dir=rtl] #buy", { hasText: "احجز التذاكر" }).waitFor();
    await inspect(page, "language-file");
  }

  const tickets = `${cluster.shop}/e/${open}/tickets`;
  assert.match(await buy(await tab({ locale: "it-IT" }), tickets, { email: "it@example.org" }), /\/en\/o\//);
  await cluster.email("it@example.org", /Il tuo ordine/);
  assert.match(await buy(await tab({ locale: "en-US" }), tickets, { email: "us@example.org" }), /\/en-US\/o\//);
  await cluster.email("us@example.org", /:30\sPM/);
}
