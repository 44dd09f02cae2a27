// The accounting report on screen: a statement for each currency, then its rows.

import { panel, stats } from "../components.js";
import { h, link, mutedText } from "../dom.js";
import { records, table } from "../table.js";
import { decimal, language, number, t, time } from "../text.js";

/** @typedef {Record<string, any>} Sums A row or a total of the report. */

const ROWS_SHOWN = 500;
const TABLE_AMOUNTS = ["sales", "refunds", "gross", "tax", "net"];
const MONTH = new Intl.DateTimeFormat(language, { year: "numeric", month: "long", timeZone: "UTC" });

/**
 * @param {Sums} sums
 * @param {boolean} hasSeveralCurrencies
 */
function statement(sums, hasSeveralCurrencies) {
  const amount = (/** @type {string} */ name) => decimal(sums[name], sums.currency);
  const label = (/** @type {string} */ name) => t(`accounting.${name}`);
  /**
   * @param {string} text
   * @param {string} value
   */
  const line = (text, value, className = "") =>
    h("div", { class: `line ${className}` }, h("dt", {}, text), h("dd", {}, value));
  const amountLine = (/** @type {string} */ name, className = "") => line(label(name), amount(name), className);
  const lineUnlessZero = (/** @type {string} */ name) => Number(sums[name]) !== 0 && amountLine(name);
  // Each tax rate has a column whose name starts with `tax_RATE`. Tax is deducted, so its sign is flipped.
  const taxes = Object.keys(sums)
    .filter((name) => name.startsWith("tax_") && Number(sums[name]) !== 0)
    .map((name) =>
      line(t("account.tax", { which: name.split("_")[1] }), decimal(`-${sums[name]}`.replace("--", ""), sums.currency)),
    );
  /**
   * @param {string} name
   * @param {Child[]} lines
   */
  const part = (name, ...lines) => h("div", {}, h("h3", {}, label(name)), h("dl", {}, lines));
  return [
    !hasSeveralCurrencies &&
      stats([
        { label: label("gross"), value: amount("gross"), icon: "money" },
        { label: label("tax"), value: amount("tax"), icon: "percent" },
        { label: label("net"), value: amount("net"), icon: "chart" },
        { label: t("column.tickets"), value: number(sums.tickets), icon: "ticket" },
      ]),
    panel(
      { title: hasSeveralCurrencies ? t("accounting.summary.in", { currency: sums.currency }) : label("summary") },
      h(
        "div",
        { class: "accounting-statement" },
        part(
          "part.revenue",
          amountLine("sales"),
          amountLine("refunds"),
          amountLine("gross", "sum"),
          taxes,
          amountLine("net", "sum"),
        ),
        part(
          "part.net",
          amountLine("ticket_income"),
          amountLine("fee_income"),
          lineUnlessZero("commission"),
          lineUnlessZero("platform_discounts"),
          amountLine("net", "sum"),
        ),
        part("part.notes", amountLine("discounts"), lineUnlessZero("voucher_change"), lineUnlessZero("provider_fees")),
      ),
    ),
  ];
}

/** @param {Api["Table"]} report */
export const statements = (report) =>
  records(report, report.totals_by_currency).map((sums, _, all) => statement(sums, all.length > 1));

/**
 * Names a performance in a table.
 * @param {string} name
 * @param {string | null | undefined} at
 * @param {string} zone
 * @param {string} href
 */
export const performance = (name, at, zone, href) =>
  h("span", { class: "accounting-event" }, link(name, href), at && h("small", {}, time(at, zone, "start")));

/** @param {Sums} row */
function rowName(row) {
  if (row.day) return time(row.day, "UTC", "date");
  if (row.month) return MONTH.format(Date.parse(row.month));
  return performance(row.event, row.starts_at, row.zone, `#/events/${row.event_id}/reports?report=settlement`);
}

/** @param {Api["Table"]} report */
export function breakdown(report) {
  const cells = (/** @type {Sums} */ sums) => [
    number(sums.tickets),
    ...TABLE_AMOUNTS.map((name) => decimal(sums[name], sums.currency)),
  ];
  const headings = [
    t(`accounting.${report.columns[0].name}`),
    `#${t("column.tickets")}`,
    ...TABLE_AMOUNTS.map((name) => `#${t(`accounting.${name}`)}`),
  ];
  const rows = records(report, report.rows.slice(0, ROWS_SHOWN));
  const all = report.rows_in_all ?? 0;
  return [
    records(report, report.totals_by_currency).map((sums) =>
      table(
        `${t("accounting.breakdown")} ${sums.currency}`,
        headings,
        rows.filter(({ currency }) => currency === sums.currency).map((row) => [rowName(row), ...cells(row)]),
        [t("total"), ...cells(sums)],
      ),
    ),
    all > ROWS_SHOWN && mutedText(t("first.of", { shown: ROWS_SHOWN, all })),
  ];
}
