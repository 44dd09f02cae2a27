// Home's revenue of the last four weeks, and the pace at which the next performances sell.

import { addDays, today } from "./accounting/days.js";
import { performance } from "./accounting/statement.js";
import { get, now, withQuery } from "./api.js";
import { badge, panel, stats } from "./components.js";
import { lineChart } from "./curve.js";
import { h, link, meter, refill } from "./dom.js";
import { icon } from "./icons.js";
import { repeat } from "./live.js";
import { records } from "./table.js";
import { money, number, percent, t, time } from "./text.js";

/** @typedef {Record<string, any>} Row A row of the accounting report. */

const [DAYS, PERFORMANCES, WEEK_MS] = [28, 4, 7 * 86400000];
/** Refreshes are rare, because the server reads every order of the events that were active. */
const REFRESH_MS = 60000;

/**
 * Sums a column. Dropping the decimal point turns amounts such as "12.50" into minor units.
 * @param {Row[]} rows
 * @param {string} name
 */
const total = (rows, name) => rows.reduce((sum, row) => sum + Number(String(row[name]).replace(".", "")), 0);

/**
 * Splits rows by currency.
 * @param {Row[]} rows
 */
const byCurrency = (rows) =>
  [...new Set(rows.map((row) => row.currency))].map((currency) => rows.filter((row) => row.currency === currency));

/** @param {Row} row */
const unitOf = ({ currency, gross }) => ({ currency, decimals: gross.split(".")[1]?.length ?? 0 });

/**
 * @param {number} current
 * @param {number} before
 */
const trend = (current, before) =>
  before > 0 &&
  t(current < before ? "revenue.down" : "revenue.up", { percent: percent(Math.abs(current / before - 1)) });

/**
 * @param {Row[]} rows
 * @param {string} day Today.
 */
function tiles(rows, day) {
  const rowsOfLastDays = (/** @type {number} */ days, among = rows) =>
    among.filter((row) => row.day > addDays(day, -days));
  const gross = (/** @type {number} */ days) =>
    byCurrency(rows).map((currencyRows) =>
      h("div", {}, money(total(rowsOfLastDays(days, currencyRows), "gross"), unitOf(currencyRows[0]))),
    );
  const tickets = (/** @type {number} */ days) =>
    t("revenue.tickets", { count: total(rowsOfLastDays(days), "tickets") });
  const week = total(rowsOfLastDays(7), "tickets");
  return stats([
    { label: t("revenue.today"), value: gross(1), hint: tickets(1), icon: "money" },
    ...[7, DAYS].map((count) => ({
      label: t("revenue.days", { count }),
      value: gross(count),
      hint: tickets(count),
      icon: "calendar",
    })),
    {
      label: t("revenue.rate"),
      value: number(week / 7),
      hint: trend(week, total(rowsOfLastDays(14), "tickets") - week) || t("revenue.days", { count: 7 }),
      icon: "ticket",
    },
  ]);
}

/**
 * @param {Row[]} rows Of one currency.
 * @param {string} day Today.
 */
function chart(rows, day) {
  const unit = unitOf(rows[0]);
  const revenueChart = lineChart(`${t("revenue.chart")} ${unit.currency}`, {
    x: (at) => time(at, "UTC", "date"),
    y: (minor) => money(minor, unit),
  });
  const days = Array.from({ length: DAYS }, (_, index) => addDays(day, index + 1 - DAYS));
  revenueChart.show([
    {
      name: unit.currency,
      points: days.map((one) => [
        Date.parse(one),
        total(
          rows.filter((row) => row.day === one),
          "gross",
        ),
      ]),
    },
  ]);
  return revenueChart.element;
}

/**
 * @param {Api["CatalogueEvent"]} event
 * @param {Row[]} week The last seven days, by event.
 */
function paceRow({ event_id, name, starts_at, time_zone, seats, sold_out }, week) {
  const tickets = total(
    week.filter((row) => row.event_id === String(event_id)),
    "tickets",
  );
  const { sold = 0, free = 0, held = 0 } = seats ?? {};
  const capacity = sold + free + held || 1;
  // The share that will be sold by the start, if sales continue at the last week's rate.
  const projectedShare = (sold + (Math.max(0, tickets) * (Date.parse(starts_at ?? "") - now())) / WEEK_MS) / capacity;
  const outlook =
    tickets <= 0
      ? t("revenue.pace.none")
      : t(projectedShare >= 1 ? "revenue.pace.full" : "revenue.pace.share", {
          count: tickets,
          percent: percent(Math.ceil(projectedShare * 100) / 100),
        });
  return h(
    "li",
    { class: "accounting-pace" },
    performance(name, starts_at, time_zone, `#/events/${event_id}/reports?report=pace`),
    h(
      "span",
      {},
      t("revenue.sold", { percent: percent(sold / capacity) }),
      meter(sold / capacity),
      h("small", {}, sold_out ? t("problem.SOLD_OUT") : outlook),
    ),
  );
}

/**
 * Loads the figures of real events, or of test events if there are no others.
 * @param {AbortSignal} signal
 */
async function load(signal) {
  const [{ events }, future] = await Promise.all([
    get("/v1/events?newest=1", signal),
    get(withQuery("/v1/catalogue", { order: "start", from: new Date(now()).toISOString() }), signal),
  ]);
  const isTest = events.every((event) => event.test_mode);
  const day = today(events.findLast((event) => event.test_mode === isTest)?.time_zone ?? undefined);
  /**
   * @param {number} days
   * @param {Record<string, unknown>} query
   */
  const report = async (days, query) =>
    records(
      await get(
        withQuery("/v1/reports/accounting", { from: addDays(day, 1 - days), test_mode: isTest, ...query }),
        signal,
      ),
    );
  const next = future.events
    .filter(
      (event) => event.test_mode === isTest && event.phase === "open" && Date.parse(event.starts_at ?? "") > now(),
    )
    .slice(0, PERFORMANCES);
  return {
    isTest,
    day,
    next,
    rows: await report(DAYS, { by: "day" }),
    week: next.length ? await report(7, { events: next.map(({ event_id }) => event_id) }) : [],
  };
}

/** @param {Awaited<ReturnType<typeof load>>} loaded */
function figures({ isTest, day, next, rows, week }) {
  const actions = link([t("page.accounting"), icon("right")], "#/accounting", "button ghost small");
  const pace =
    next.length > 0 &&
    panel(
      { title: t("revenue.pace"), hint: t("revenue.pace.hint") },
      h(
        "ul",
        { class: "rows" },
        next.map((event) => paceRow(event, week)),
      ),
    );
  const title = [t("revenue"), " ", isTest && badge(t("event.test"), "warn")];
  if (!rows.length) return [panel({ title, icon: "chart", hint: t("revenue.none", { count: DAYS }), actions }), pace];
  return [
    h("h2", {}, title),
    tiles(rows, day),
    h(
      "div",
      { class: pace && "halves accounting-home" },
      panel(
        { title: t("revenue.chart"), hint: t("revenue.hint"), actions },
        byCurrency(rows).map((currencyRows) => chart(currencyRows, day)),
      ),
      pace,
    ),
  ];
}

/** @param {Page} page */
export async function revenue({ signal }) {
  const element = h("div", { class: "stack live" });
  await repeat(signal, REFRESH_MS, async () => {
    const loaded = await load(signal);
    refill(element, loaded, () => figures(loaded));
  });
  return element;
}
