// A partner's statement: an agent's own, or any partner's for staff who may read money.

import { PERIODS, addDays, periodDays, today } from "../accounting/days.js";
import { balanceText, shownAmounts } from "../accounting/partners.js";
import { get, withQuery } from "../api.js";
import { problemBox, submit } from "../ask.js";
import { callout, chips, empty } from "../components.js";
import { bar, button, card, field, h, input, mutedText, select, values } from "../dom.js";
import { exportLinks, records, table } from "../table.js";
import { decimal, t, time } from "../text.js";

const DAY = { type: "date", min: "1970-01-01", max: "9998-12-31" };

/** @typedef {Record<string, any>} Line */
/** @typedef {{partner?: string, mode: string, period: string, from?: string, until?: string}} View */

/** @param {Line} line */
function rate({ commission_rate, commission_per_ticket, currency }) {
  const share = `${Number((commission_rate * 100).toFixed(4))}%`;
  if (!Number(commission_per_ticket)) return share;
  const fixed = t("statement.per_ticket", { amount: decimal(commission_per_ticket, currency) });
  return commission_rate ? `${share} + ${fixed}` : fixed;
}

/**
 * @param {Line} total
 * @param {Line[]} lines The lines in the total's currency.
 * @param {string} partner
 */
function currencyCard(total, lines, partner) {
  const names = shownAmounts(lines);
  const amounts = (/** @type {Line} */ line) => names.map((name) => decimal(line[name], total.currency));
  const rows = lines.map((line) => [
    h(
      "span",
      { class: "accounting-event" },
      line.event,
      line.starts_at && h("small", {}, time(line.starts_at, line.zone, "start")),
    ),
    rate(line),
    ...amounts(line),
  ]);
  const headings = [t("column.event"), ...["rate", ...names].map((name) => `#${t(`statement.${name}`)}`)];
  return card(
    balanceText(partner, Number(total.owed), decimal(total.owed.replace("-", ""), total.currency)),
    table(`${t("page.statement")} ${total.currency}`, headings, rows, [t("total"), null, ...amounts(total)]),
  );
}

/**
 * @param {View} view
 * @param {string[][]} partners
 * @param {boolean} hasTests
 */
function filterCard({ partner, mode, period, from, until }, partners, hasTests) {
  function apply() {
    const typed = values(form);
    const keepsPeriod = period && typed.from === (from ?? "") && typed.until === (until ?? "");
    location.hash = withQuery("#/statement", keepsPeriod ? { ...typed, period, from: "", until: "" } : typed);
  }
  const modes = ["real", "test"].map((name) => [name, t(`accounting.mode.${name}`)]);
  const form = h(
    "form",
    {
      class: "accounting-filters",
      onsubmit: (/** @type {Event} */ event) => {
        event.preventDefault();
        apply();
      },
    },
    partners.length > 0 && field(t("column.partner"), select({ name: "partner", onchange: apply }, partners, partner)),
    input(t("from"), "from", { ...DAY, value: from }),
    input(t("until"), "until", { ...DAY, value: until }),
    hasTests && field(t("accounting.mode"), select({ name: "mode", onchange: apply }, modes, mode)),
    bar(submit(t("accounting.show"))),
  );
  const periods = [...Object.keys(PERIODS), "all"].map((name) => [
    t(`accounting.period.${name}`),
    withQuery("#/statement", { partner, mode, period: name }),
    name === period,
  ]);
  return h("div", { class: "unprinted" }, card(null, chips(t("accounting.period"), periods), form));
}

/**
 * @param {Page} page
 * @param {View} view
 */
async function results(page, { partner, mode, from, until }) {
  if (from && until && until < from) throw new Error(t("accounting.reversed"));
  const path = partner ? /** @type {const} */ (`/v1/partners/${Number(partner)}/statement`) : "/v1/statement";
  // The form's last day is inclusive, but the API's `until` is exclusive.
  const query = { from, until: until && addDays(until, 1), test_mode: mode === "test" || null };
  const report = await get(withQuery(path, query), page.signal);
  const lines = records(report);
  if (!lines.length) return empty("chart", t("statement.empty"), t("statement.empty.hint"));
  const days = [from, until].map((day) => (day ? time(day, "UTC", "date") : "…")).join(" – ");
  const scope = `${lines[0].partner} · ${from || until ? days : t("accounting.period.all")}`;
  page.heading({ subtitle: scope, actions: [exportLinks(path, query), button(t("print"), () => print())] });
  return [
    h("h2", { class: "accounting-print" }, `${t("page.statement")} · ${scope}`),
    mode === "test" && callout("warn", t("accounting.test")),
    report.rows_in_all !== lines.length && callout("warn", t("statement.truncated")),
    records(report, report.totals_by_currency).map((total) =>
      currencyCard(
        total,
        lines.filter(({ currency }) => currency === total.currency),
        lines[0].partner,
      ),
    ),
    mutedText(t("statement.method")),
  ];
}

/** @param {Page} page */
export async function open(page) {
  const { params, signal } = page;
  const isStaff = page.may("money:read");
  const listed = isStaff ? (await get("/v1/partners", signal)).partners : [];
  if (isStaff && !listed.length) return empty("chart", t("statement.empty"), t("statement.no_partners"));
  const partners = listed.map(({ partner_id, name }) => [String(partner_id), name]);
  const { events } = await get("/v1/events?newest=1", signal);
  const hasTests = events.some((event) => event.test_mode);
  const mode = params.mode ?? (hasTests && events.every((event) => event.test_mode) ? "test" : "real");
  const period = params.period ?? (params.from || params.until ? "" : "year");
  const { from, until } = Object.hasOwn(PERIODS, period) ? periodDays(period, today()) : params;
  const view = { partner: isStaff ? (params.partner ?? partners[0][0]) : undefined, mode, period, from, until };
  return [
    filterCard(view, partners, hasTests),
    await results(page, view).catch((error) => problemBox(error, page.reload)),
  ];
}
