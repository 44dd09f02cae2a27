// An operator's language file adds a language to the console and to the door page.

import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import test from "node:test";

import { Node, temporaryDirectory } from "../support/node.mjs";
import { tab } from "./browser.mjs";

const POLISH = `
console-language = Język
console-sell-count =
    { $count ->
        [0] brak biletów
        [one] { $count } bilet
        [few] { $count } bilety
       *[many] { $count } biletów
    }
console-detail-input-bytes = limit bajtów: { $count }
`;

test("a language file brings its own plurals and errors, falls back to English, and works offline", async (t) => {
  const directory = temporaryDirectory();
  writeFileSync(join(directory, "pl.ftl"), POLISH);
  writeFileSync(join(directory, "fr.ftl"), "console-language = Langue\n");
  writeFileSync(join(directory, "it.ftl"), "");
  const node = await Node.start({ config: `[notifications]\nlanguages_dir = "${directory}"` });
  const page = await tab(t, { node, locale: "pl-PL" });
  t.after(() => node.stop().then(() => rmSync(directory, { recursive: true })));
  const tickets = (...counts) =>
    page.evaluate(async (counts) => {
      const { t } = await import("/console/text.js");
      return counts.map((count) => t("sell.count", { count }));
    }, counts);

  await page.goto(node.url);
  const offered = await page.getByLabel("Język").evaluate(({ options }) => [...options].map(({ value }) => value));
  assert.deepEqual(offered, ["en", "fr", "pl", "zh"]);
  assert.equal(await page.getAttribute("html", "lang"), "pl");
  assert.deepEqual(await tickets(0, 1, 22, 25), ["brak biletów", "1 bilet", "22 bilety", "25 biletów"]);
  const error = await page.evaluate(async () => {
    const [{ get }, { detail }] = [await import("/console/api.js"), await import("/console/text.js")];
    return get(`/v1/catalogue?q=${"x".repeat(201)}`).catch(({ message }) => detail(message));
  });
  assert.match(error, /limit bajtów: 200/);

  await page.getByLabel("Język").selectOption("fr");
  await page.getByLabel("Langue").waitFor();
  assert.deepEqual(await tickets(0, 1), ["0 tickets", "1 ticket"], "English texts keep English plural rules");

  const phone = await tab(t, { node, key: null, locale: "fr" });
  await phone.goto(`${node.url}/gate`);
  await phone.evaluate(() => navigator.serviceWorker.ready.then(() => {}));
  await phone.context().setOffline(true);
  await phone.getByLabel("Langue").selectOption("pl");
  await phone.getByLabel("Język").waitFor();
});
