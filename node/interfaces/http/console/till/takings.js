// Takings by clerk and payment method, their single payments, and their reconciliation with the ledger.
//
// *Takings* are the money taken and paid out at the counter. An event's takings also carry the currency that `money`
// needs. `outside_tills` is money in the ledger that no till recorded, such as commission.

import { badge, callout, empty, panel } from "../components.js";
import { h, link, mutedText } from "../dom.js";
import { table } from "../table.js";
import { browserZone, money, nameWithDate, number, t, time } from "../text.js";
import { line } from "../tickets.js";
import { METHODS } from "./widgets.js";

const PAYMENTS_SHOWN = 500;

/**
 * @template T
 * @param {T[]} items
 * @param {(item: T) => string} keyOf
 */
const groupBy = (items, keyOf) =>
  [...new Set(items.map(keyOf))].sort().map((key) => items.filter((item) => keyOf(item) === key));

/**
 * @param {Api["TakingsTotal"][]} totals
 * @param {"count" | "taken" | "paid_out"} name
 */
const sum = (totals, name) => totals.reduce((all, total) => all + total[name], 0);

/** @param {Api["TakingsTotal"][]} totals */
const net = (totals) => sum(totals, "taken") - sum(totals, "paid_out");

/** @param {Api["TakingsTotal"][]} totals */
const byClerkAndMethod = (totals) =>
  groupBy(totals, ({ key_id, method, in_session }) => `${key_id} ${METHODS.indexOf(method)} ${in_session}`);

/**
 * @param {Api["TakingsTotal"][]} totals
 * @param {Api["EventTakings"]} takings
 */
const methodLines = (totals, takings) =>
  groupBy(totals, ({ method }) => String(METHODS.indexOf(method))).map((group) =>
    line(t("till.net.of", { method: t(`till.method.${group[0].method}`) }), money(net(group), takings)),
  );

/** @param {Api["TillEvent"]} event */
export const eventName = ({ name, starts_at_local }) => nameWithDate(name, starts_at_local);

/**
 * Warns that a report lacks some events.
 * @param {Api["TillEvent"][]} unavailable
 */
export const incomplete = (unavailable) =>
  unavailable.length > 0 &&
  callout(
    "warn",
    t("till.unavailable", { count: unavailable.length, names: unavailable.slice(0, 3).map(eventName).join("; ") }),
  );

/**
 * Returns the takings for a narrow printout.
 * @param {Api["EventTakings"][]} events All in one currency.
 */
export function takingsLines(events) {
  const totals = events.flatMap((event) => event.totals);
  return [
    byClerkAndMethod(totals).map((group) =>
      line(`${group[0].clerk} · ${t(`till.method.${group[0].method}`)}`, money(net(group), events[0])),
    ),
    methodLines(totals, events[0]),
  ];
}

/**
 * @param {Api["EventTakings"][]} events
 * @param {number} all The number of payments.
 */
function paymentsTable(events, all) {
  const latest = events
    .flatMap((takings) => takings.payments.map((payment) => ({ ...payment, of: takings })))
    .sort((a, b) => Date.parse(b.at) - Date.parse(a.at))
    .slice(0, PAYMENTS_SHOWN);
  const rows = latest.map((it) => [
    time(it.at, browserZone, "day"),
    link(`#${it.number}`, `#/events/${it.of.event.event_id}/orders/${it.order_id}`),
    eventName(it.of.event),
    t(`till.purpose.${it.purpose}`),
    it.clerk,
    t(`till.method.${it.method}`),
    money(it.amount, it.of),
  ]);
  return h(
    "details",
    {},
    h("summary", {}, t("till.payments.all")),
    table(
      t("till.payments.all"),
      [
        t("till.time"),
        t("till.order"),
        t("column.event"),
        t("till.purpose"),
        t("till.clerk"),
        t("till.method"),
        `#${t("debts.amount")}`,
      ],
      rows,
    ),
    all > rows.length && mutedText(t("till.payments.latest", { count: rows.length })),
  );
}

/** @param {Api["EventTakings"][]} events */
function reconciliation(events) {
  const rows = events.map(({ event, reconciliation: it, ...takings }) => [
    eventName(event),
    ...[it.these_takings, it.other_takings, 0 - it.refunds_owed, it.outside_tills, it.ledger].map((amount) =>
      money(amount, takings),
    ),
  ]);
  const headings = ["these", "other", "owed", "outside", "balance"].map((name) => `#${t(`till.ledger.${name}`)}`);
  const agrees = events.every((event) => event.reconciliation.outside_tills === 0);
  return h(
    "details",
    {},
    h("summary", {}, t(agrees ? "till.ledger.agrees" : "till.ledger.differs")),
    table(t("till.ledger.balance"), [t("column.event"), ...headings], rows),
    mutedText(t("till.ledger.hint")),
  );
}

/**
 * Returns a panel for each currency, with test money apart.
 * @param {Api["EventTakings"][]} all
 * @param {string} [hint]
 */
export function takingsPanels(all, title = t("till.takings"), hint) {
  if (all.length === 0) return panel({ title }, empty("money", t("till.takings.none")));
  return groupBy(all, ({ currency, decimals, event }) => `${event.test_mode} ${currency} ${decimals}`).map((events) => {
    const takings = events[0];
    const totals = events.flatMap((event) => event.totals);
    /** @param {Api["TakingsTotal"][]} subset */
    const amounts = (subset) => [
      number(sum(subset, "count")),
      ...[sum(subset, "taken"), sum(subset, "paid_out"), net(subset)].map((amount) => money(amount, takings)),
    ];
    const rows = byClerkAndMethod(totals).map((group) => [
      [group[0].clerk, " ", !group[0].in_session && badge(t("till.without"), "warn")],
      t(`till.method.${group[0].method}`),
      ...amounts(group),
    ]);
    const headings = [
      t("till.clerk"),
      t("till.method"),
      ...["payments", "taken", "paidOut", "net"].map((name) => `#${t(`till.${name}`)}`),
    ];
    return panel(
      { title, hint, actions: takings.event.test_mode && badge(t("event.test"), "warn") },
      table(title, headings, rows, [t("total"), "", ...amounts(totals)]),
      h("div", { class: "inset" }, methodLines(totals, takings)),
      paymentsTable(events, sum(totals, "count")),
      reconciliation(events),
    );
  });
}
