// Tables, which become cards on a phone, and the reports of the API as such tables.

import { withQuery } from "./api.js";
import { badge } from "./components.js";
import { h, meter } from "./dom.js";
import { icon } from "./icons.js";
import { decimal, duration, has, number, percent, productNames, t, timeElement, word } from "./text.js";

/** @type {Record<string, string>} The tones of the badges for an order's status. */
export const STATE_TONES = { paid: "good", "partly returned": "warn" };

/**
 * @param {string} caption For screen readers.
 * @param {string[]} headings One that begins with # is a numeric column; an empty one is a column of buttons.
 * @param {Child[][]} rows
 * @param {Child[]} [totals]
 */
export function table(caption, headings, rows, totals) {
  const names = headings.map((heading) => heading.replace(/^#/, ""));
  /** @param {number} at */
  const className = (at) => (headings[at].startsWith("#") ? "figure" : headings[at] ? null : "actions");
  /** @param {Child[]} cells */
  const row = (cells) =>
    h(
      "tr",
      {},
      cells.map((cell, index) => h("td", { "data-label": names[index], class: className(index) }, cell)),
    );
  /**
   * @param {string} name
   * @param {number} at
   */
  const heading = (name, at) =>
    h("th", { scope: "col", class: className(at) }, name || h("span", { class: "unseen" }, t("actions")));
  return h(
    "div",
    { class: "table", role: "group", "aria-label": caption, tabindex: 0 },
    h(
      "table",
      {},
      h("thead", {}, h("tr", {}, names.map(heading))),
      h("tbody", {}, rows.map(row)),
      totals && h("tfoot", {}, row(totals)),
    ),
  );
}

/**
 * Returns a report's rows as objects.
 * @param {Api["Table"]} report
 * @returns {Record<string, any>[]}
 */
export const records = (report, rows = report.rows) =>
  rows.map((row) => Object.fromEntries(report.columns.map((column, index) => [column.name, row[index]])));

/**
 * Returns the display name of a ledger account, such as `partner:3`, `tax:7`, `organiser`.
 * @param {string} name
 * @param {string} title
 */
function accountName(name, title) {
  const [kind, which] = name.replace(/(:agent_payments)_\d+$/, "$1").split(/[:#]/);
  if (kind === "partner" && which !== "0") return title;
  const isBuiltIn = ["organiser_funds", "former_organiser", "gift_card_cover", "agent_payments"].includes(which);
  const key = `account.${kind === "partner" ? "counter" : isBuiltIn ? which : kind}`;
  if (!has(key)) return title ?? name;
  // The title ends with the account's holder, if that is an organiser.
  return t(key, { which }) + (/ \(.+\)$/.exec(title)?.[0] ?? "");
}

/**
 * @param {Api["Column"]} column
 * @param {Record<string, any>} record
 * @param {string} zone
 * @returns {Child}
 */
function cell({ name, kind }, record, zone) {
  const value = record[name];
  if (value == null) return null;
  if (name === "median_seconds") return duration(value);
  if (name === "state") return badge(word(name, value), STATE_TONES[value]);
  if (kind === "text" && ["place", "places"].includes(name)) return productNames(value);
  if (name === "stage") return word(name, value);
  if (name === "partner" && value === "house") return t("house");
  if (name === "account") return accountName(value, record.name);
  if (kind === "share") return [percent(value), meter(value)];
  if (kind === "money") return decimal(value, record.currency ?? "");
  if (kind === "moment") return timeElement(value, record.zone ?? zone);
  return kind === "count" ? number(value) : value;
}

/**
 * @param {Api["Table"]} report
 * @param {string} caption
 * @param {{names?: string[], first?: (record: Record<string, any>) => Child}} how The columns to show, and the first
 *   cell.
 */
export function reportTable(report, caption, { names, first } = {}) {
  const hidden = report.about.report === "settlement" ? ["currency", "name"] : ["currency"];
  const columns = report.columns.filter(({ name }) => (names ? names.includes(name) : !hidden.includes(name)));
  const headings = columns.map(
    ({ name, kind }) => (kind === "text" || kind === "moment" ? "" : "#") + word("column", name),
  );
  /** @param {Record<string, any>} record */
  const cells = (record) =>
    columns.map((column) =>
      // The report calls every order without tickets "cancelled", even a refunded or exchanged one, so the label is
      // broader.
      report.about.report === "orders" && column.name === "state" && record.state === "cancelled"
        ? badge(t("orders.ended"))
        : cell(column, record, report.about.zone),
    );
  const rows = records(report).map((record) => (first ? [first(record), ...cells(record).slice(1)] : cells(record)));
  const totals = cells(records(report, [report.totals])[0]);
  const showsTotals = totals.some((total) => total !== null) && !report.next_page;
  return table(caption, headings, rows, showsTotals ? [t("total"), ...totals.slice(1)] : undefined);
}

/**
 * Returns the links that export a report.
 * @template {string} P
 * @param {Http.Path<"GET", P>} path
 * @param {Record<string, unknown>} filter
 */
export const exportLinks = (path, filter, label = t("export")) =>
  h(
    "span",
    { class: "exports" },
    icon("download"),
    label,
    ["xlsx", "csv", "ndjson"].map((format) =>
      h(
        "a",
        {
          href: withQuery(String(path), { ...filter, format }),
          download: true,
          "aria-label": `${label} ${format.toUpperCase()}`,
        },
        format.toUpperCase(),
      ),
    ),
  );
