// How often each promo code was used, and the personal codes that an event keeps beside its price list.
//
// The `draft` holds the event's unsaved price list. A *rule* is one of its discounts, and `dates` are the performances
// of its series.

import { get, getUnless, send, withQuery } from "../api.js";
import { formDialog, notify, problemBox, showMessage, submit } from "../ask.js";
import { badge, panel, segmented } from "../components.js";
import { bar, button, fill, h, input, mutedText } from "../dom.js";
import { importDialog } from "../imports/dialog.js";
import { exportLinks, records, table } from "../table.js";
import { money, number, t } from "../text.js";
import { forEachDate } from "./dates.js";
import { shareRule, sharedOffers } from "./shared-codes.js";

/** @typedef {import("./draft.js").Draft} Draft */
/** @typedef {import("./draft.js").Row} Row */

const ROWS_MAX = 25;
/** A longer series is added up only on request, because each date takes a call. */
const DATES_MAX = 31;
/** The largest page of an event's codes, which the search looks through. */
const PAGE = { page_size: 5000 };

/** @type {WeakMap<Draft, HTMLElement>} The report outlives the redrawing of the form. */
const panels = new WeakMap();

/**
 * Returns the buttons that generate, import, withdraw and share a rule's codes.
 * @param {Draft} draft
 * @param {Row} rule
 */
export function codeButtons(draft, rule) {
  const { page } = draft;
  const usageLimitText = () => [
    Number(rule.uses_per_code)
      ? t("terms.generate.uses", { count: Number(rule.uses_per_code) })
      : t("terms.generate.unlimited"),
    page.event.series_id ? ` ${t("terms.generate.series")}` : null,
  ];
  const generate = () =>
    formDialog(
      t("terms.generate"),
      [
        mutedText(usageLimitText()),
        input(t("terms.generate.count"), "count", { type: "number", min: 1, max: 100000, value: 50, required: true }),
        input(t("terms.generate.prefix"), "prefix", {
          maxlength: 20,
          pattern: "[A-Za-z0-9\\-]*",
          placeholder: "PRESS",
        }),
      ],
      async ({ count, prefix }, key) => {
        const { added } = await send(
          "POST",
          `${page.path}/codes/generate`,
          { rule: rule.id, count: Number(count), prefix: prefix.trim() || null },
          key,
        );
        notify(t("terms.generate.done", { count: added }));
        page.reload();
      },
    );
  const withdraw = () =>
    formDialog(
      t("terms.withdraw"),
      [mutedText(t("terms.withdraw.hint")), input(t("terms.withdraw.codes"), "typed", {}, t("terms.withdraw.all"))],
      async ({ typed }, key) => {
        const codes = typed
          .split(/[,;，；、]/)
          .map((code) => code.trim())
          .filter(Boolean);
        const { removed } = await send(
          "POST",
          `${page.path}/codes/remove`,
          { rule: rule.id, codes, all: !typed.trim() },
          key,
        );
        notify(t("terms.withdraw.done", { count: removed }));
        page.reload();
      },
      submit(t("terms.withdraw"), "danger"),
    );
  /**
   * These act on the saved rule, and reload the page.
   * @param {string} label
   * @param {() => unknown} run
   */
  const savedRuleButton = (label, run) =>
    button(label, () => (draft.isDirty ? showMessage(label, mutedText(t("terms.save.first"))) : run()), "small");
  return bar(
    savedRuleButton(t("terms.generate"), generate),
    savedRuleButton(t("terms.import"), () => importDialog(page, "promo-codes", { rule: rule.id })),
    savedRuleButton(t("terms.withdraw"), withdraw),
    savedRuleButton(t("shared.share"), () => shareRule(draft, rule)),
  );
}

/**
 * Adds up the reports of several dates, with the most used codes first.
 * @param {Row[]} rows
 * @param {Api["SharedOffer"][]} offers
 */
function summed(rows, offers) {
  /** @type {Map<string, Row>} */
  const sums = new Map();
  for (const row of rows) {
    const key = JSON.stringify([row.code, row.rule, row.ticket_type, row.currency]);
    const sum = sums.get(key) ?? {
      ...row,
      orders: 0,
      left: 0,
      minor: 0,
      decimals: row.discount.split(".")[1]?.length ?? 0,
    };
    sum.orders += row.orders;
    // `left` is the number of remaining uses, or null for no limit. `minor` is the discount in minor currency units.
    const left = row.left ?? Infinity;
    const isShared = offers.some(
      (one) => one.uses_per_code && one.rule === row.rule && one.ticket_type === row.ticket_type,
    );
    sum.left = isShared ? Math.max(sum.left, left) : sum.left + left;
    sum.minor += Number(row.discount.replace(".", ""));
    sum.isValid ||= row.source !== "removed";
    sums.set(key, sum);
  }
  return [...sums.values()].sort((one, other) => other.orders - one.orders);
}

/**
 * @param {Draft} draft
 * @param {Row[]} rows
 * @param {string} query
 */
function usageTable(draft, rows, query) {
  /** @param {string} text */
  const fold = (text) => text.toLowerCase().replace(/[\s-]/g, "");
  const found = query ? rows.filter(({ code }) => fold(code).includes(fold(query))) : rows;
  const cells = found
    .slice(0, ROWS_MAX)
    .map(({ code, rule, ticket_type, orders, left, minor, currency, decimals, isValid }) => [
      h("span", {}, h("code", {}, code), !isValid && [" ", badge(t("terms.use.withdrawn"))]),
      draft.rows(["prices", "rule"]).find(({ id }) => id?.toLowerCase() === rule)?.id ?? rule ?? ticket_type,
      number(orders),
      left < Infinity ? number(left) : "–",
      money(minor, { currency, decimals }),
    ]);
  const headings = [
    t("terms.key.codes"),
    t("terms.key.id"),
    `#${t("column.orders")}`,
    `#${t("terms.use.left")}`,
    `#${t("terms.use.given")}`,
  ];
  return [
    cells.length > 0 && table(t("terms.use"), headings, cells),
    cells.length < rows.length && mutedText(t("terms.use.some", { shown: cells.length, all: rows.length })),
  ];
}

/**
 * Returns the report, which stays hidden while there are no codes.
 * @param {Draft} draft
 * @param {Api["EventEntry"][]} dates
 */
export function codeUse(draft, dates) {
  if (panels.has(draft) || !draft.saved.prices.text) return panels.get(draft);
  const { path, signal } = draft.page;
  const result = h("div", { class: "stack" });
  const search = h("input", {
    type: "search",
    hidden: true,
    "aria-label": t("terms.use.search"),
    placeholder: t("terms.use.search"),
  });
  const initialScope = dates.length > 1 && dates.length <= DATES_MAX ? "all" : "one";
  const scope =
    dates.length > 1
      ? segmented(
          t("terms.use.scope"),
          "scope",
          [
            ["all", t("terms.dates.all")],
            ["one", t("terms.dates.this")],
          ],
          initialScope,
        )
      : null;
  const actions = exportLinks(`${path}/codes`, {}, t(scope ? "terms.use.export" : "export"));
  const element = Object.assign(panel({ title: t("terms.use"), icon: "chart", actions }, scope, search, result), {
    hidden: true,
  });
  let latestRequest = 0;
  /** @param {string} which */
  async function load(which) {
    const thisRequest = ++latestRequest;
    try {
      const reports =
        which === "all"
          ? await forEachDate(dates, (date) => getUnless("NO_PRICES", withQuery(`${date}/codes`, PAGE), signal))
          : [await get(withQuery(`${path}/codes`, PAGE), signal)];
      const offers = which === "all" ? await sharedOffers(draft) : [];
      if (thisRequest !== latestRequest) return;
      const rows = summed(
        reports.flatMap((report) => (report ? records(report) : [])),
        offers,
      );
      const show = () => fill(result, usageTable(draft, rows, search.value));
      Object.assign(search, { oninput: show, hidden: rows.length <= ROWS_MAX, value: "" });
      element.hidden &&= !rows.length;
      show();
    } catch (error) {
      element.hidden = false;
      fill(
        result,
        problemBox(error, () => load(which)),
      );
    }
  }
  scope?.addEventListener("change", ({ target }) => load(/** @type {HTMLInputElement} */ (target).value));
  // The surrounding form would take input in this report for an edit of the price list.
  element.addEventListener("input", (event) => event.stopPropagation());
  panels.set(draft, element);
  load(initialScope);
  return element;
}
