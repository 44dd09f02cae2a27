// An export as LibreOffice reads it.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { go, rig, tab } from "./browser.mjs";

/** Opens a file and returns its cells that are not empty: type, value, text and formula. */
function opened(name, ...options) {
  const { directory } = rig.node;
  execFileSync(
    "soffice",
    [
      `-env:UserInstallation=file://${directory}/office`,
      "--headless",
      ...options,
      "--convert-to",
      "fods",
      "--outdir",
      directory,
      join(directory, name),
    ],
    { stdio: "pipe" },
  );
  const xml = readFileSync(join(directory, name.replace(/\w+$/, "fods")), "utf8");
  return [...xml.matchAll(/<table:table-cell ([^>]*value-type[^>]*)>(.*?)<\/table:table-cell>/gs)].map(
    ([, attributes, inner]) => ({
      type: /office:value-type="(\w+)"/.exec(attributes)[1],
      value: /office:(?:date-)?value="([^"]*)"/.exec(attributes)?.[1],
      text: inner.replace(/<[^>]+>/g, "").trim(),
      isFormula: attributes.includes("table:formula"),
    }),
  );
}

test("a spreadsheet has the screen's rows, with umlauts, Chinese, zeros, dates, and no formula", async (t) => {
  const [page, id] = [await tab(t), await rig.node.theatre("Aida")];
  const names = ["Zoë Müller", "王芳", "=1+1", "+49 30 _x0041_"];
  for (const name of names) await rig.node.sell(id, 2, { name, payment_reference: "00012345678901234567890" });
  await rig.node.sell(id, 1, { name: "Filtered out" });
  await go(page, `#/events/${id}/orders?q=00012345678901234567890`);
  for (const format of ["XLSX", "CSV"]) {
    const [download] = await Promise.all([
      page.waitForEvent("download"),
      page.getByRole("link", { name: `Orders ${format}` }).click(),
    ]);
    assert.match(download.suggestedFilename(), /^orders-\d{4}-\d\d-\d\d\./);
    await download.saveAs(join(rig.node.directory, `orders.${format.toLowerCase()}`));
  }

  const cells = opened("orders.xlsx");
  const texts = cells.filter(({ type }) => type === "string").map(({ text }) => text);
  for (const text of [...names, "00012345678901234567890", String(id), "Total of 4 rows", "Europe/Berlin"]) {
    assert.ok(texts.includes(text), text);
  }
  assert.ok(!texts.includes("Filtered out"));
  assert.equal(await page.locator("tfoot td[data-label='With fees']").innerText(), "€561.60");
  assert.deepEqual(
    cells.filter(({ value }) => value === "561.6").map(({ type, text }) => [type, text]),
    [["float", "561.60"]],
  );
  const placed = await page.locator("tbody time").first().getAttribute("datetime");
  assert.equal(cells.find(({ type }) => type === "date").text, placed.slice(0, 19).replace("T", " "));

  const plain = opened("orders.csv", "--infilter=CSV:44,34,76");
  for (const name of names) {
    assert.ok(
      plain.some(({ text }) => text === name),
      name,
    );
  }
  assert.deepEqual(
    [...cells, ...plain].filter(({ isFormula }) => isFormula),
    [],
  );
});
