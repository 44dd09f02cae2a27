// Accounting: one report over any period and any set of events.

import { PERIODS, addDays, periodDays, today } from "../accounting/days.js";
import { pickEvents } from "../accounting/event-picker.js";
import { openPayouts } from "../accounting/payouts.js";
import { breakdown, statements } from "../accounting/statement.js";
import { get, withQuery } from "../api.js";
import { action, problemBox, submit } from "../ask.js";
import { callout, chips, empty, panel } from "../components.js";
import { bar, button, card, field, h, input, link, mutedText, select, values } from "../dom.js";
import { icon } from "../icons.js";
import { exportLinks } from "../table.js";
import { nameWithDate, t, time } from "../text.js";

const PATH = "/v1/reports/accounting";
const DAY = { type: "date", min: "1970-01-01", max: "9998-12-31" };

/** @typedef {ReturnType<typeof viewOf>} View */

/**
 * Lists the events whose creation has finished. The newest ones are enough to know the organisers and modes.
 * @param {boolean} needsAll
 * @param {AbortSignal} [signal]
 */
async function listEvents(needsAll, signal) {
  const { events } = await get(withQuery("/v1/events", { newest: needsAll ? null : 1 }), signal);
  return events.filter(({ state }) => state !== "reserved");
}

/**
 * Completes the parameters of the address.
 * @param {Record<string, string>} params
 * @param {Api["EventEntry"][]} all
 */
function viewOf(params, all) {
  const { events, series, organiser, basis, by = "event" } = params;
  // The `series` parameter is the ID of any event of the series.
  const seriesId = all.find(({ event_id }) => String(event_id) === series)?.series_id;
  const ids = (events ?? series ?? "").split(",");
  const named = all.filter(
    (event) => ids.includes(String(event.event_id)) || (seriesId && event.series_id === seriesId),
  );
  // Test money and real money are never mixed. The default is real, unless there are only test events to report on.
  const hasOnlyTests = all.length > 0 && (named.length ? named : all).every((event) => event.test_mode);
  const isTest = params.mode ? params.mode === "test" : hasOnlyTests;
  // An empty period means custom dates. The default is all time for chosen events, and otherwise this year.
  const period = params.period ?? (params.from || params.until ? "" : named.length ? "all" : "year");
  const { from, until } = Object.hasOwn(PERIODS, period) ? periodDays(period, today()) : params;
  const isOffered = (/** @type {Api["EventEntry"]} */ event) =>
    event.test_mode === isTest && (!organiser || event.organiser === organiser);
  /** @param {Record<string, unknown>} changes */
  const href = (changes) => withQuery("#/accounting", { ...params, period, ...changes });
  return {
    all,
    offered: all.filter(isOffered),
    allOffered: async () => (await listEvents(true)).filter(isOffered),
    chosen: named.filter(isOffered),
    isTest,
    period,
    from,
    until,
    href,
    filter: { events, series, organiser, basis, by },
  };
}

/** @param {View} view */
function eventsLabel({ chosen, filter }) {
  if (!filter.events && !filter.series) return filter.organiser ?? t("accounting.events.all");
  if (chosen.length === 1) return nameWithDate(chosen[0].name, chosen[0].starts_at_local);
  return t(filter.series && chosen.length ? "accounting.series" : "accounting.events", {
    name: chosen[0]?.name,
    count: chosen.length,
  });
}

/** @param {View} view */
function periodLabel({ from, until, filter }) {
  if (!from && !until) return t("accounting.period.all");
  const days = [from, until].map((day) => (day ? time(day, "UTC", "date") : "…")).join(" – ");
  return t(filter.basis ? "accounting.performances" : "accounting.transactions", { days });
}

/**
 * @param {View} view
 * @param {() => unknown} reload
 */
function filterCard({ all, allOffered, chosen, isTest, period, from, until, href, filter }, reload) {
  const organisers = [...new Set(all.map((event) => event.organiser).filter(Boolean))].sort();
  const mode = isTest ? "test" : "real";
  /** @param {Record<string, unknown>} [changes] */
  function applyFilters(changes) {
    const formData = values(form);
    // A named period, such as "month", stays in the address unless the user has edited its dates.
    const keepsPeriod = period && formData.from === (from ?? "") && formData.until === (until ?? "");
    const days = keepsPeriod ? { from: "", until: "" } : { period: formData.from || formData.until ? "" : "all" };
    const address = href({ ...formData, ...days, ...changes });
    if (address === location.hash) reload();
    else location.hash = address;
  }
  const noEventFilter = { events: "", series: "" };
  const onchange = () => applyFilters(noEventFilter);
  const pick = async () =>
    pickEvents(
      await allOffered(),
      chosen.map(({ event_id }) => event_id),
      (picked) => applyFilters({ ...noEventFilter, ...picked }),
    );
  const form = h(
    "form",
    {
      class: "accounting-filters",
      onsubmit: (/** @type {Event} */ event) => {
        event.preventDefault();
        applyFilters();
      },
    },
    input(t("from"), "from", { ...DAY, value: from }),
    input(t("until"), "until", { ...DAY, value: until }),
    field(
      t("accounting.basis"),
      select(
        { name: "basis" },
        [
          ["", t("accounting.basis.transaction")],
          ["performance", t("accounting.basis.performance")],
        ],
        filter.basis,
      ),
    ),
    organisers.length > 1 &&
      field(
        t("accounting.organiser"),
        select(
          { name: "organiser", onchange },
          [["", t("accounting.organiser.all")], ...organisers.map((name) => [name, name])],
          filter.organiser,
        ),
      ),
    all.some((event) => event.test_mode !== isTest) &&
      field(
        t("accounting.mode"),
        select(
          { name: "mode", onchange },
          ["real", "test"].map((name) => [name, t(`accounting.mode.${name}`)]),
          mode,
        ),
      ),
    bar(action([icon("calendar"), t("accounting.pick")], pick), submit(t("accounting.show"))),
  );
  const periods = [...Object.keys(PERIODS), "all"].map((name) => [
    t(`accounting.period.${name}`),
    href({ period: name, from: "", until: "" }),
    name === period,
  ]);
  return h("div", { class: "unprinted" }, card(null, chips(t("accounting.period"), periods), form));
}

/**
 * @param {Page} page
 * @param {View} view
 */
async function results(page, view) {
  const { from, until, isTest, filter, href } = view;
  if (from && until && until < from) throw new Error(t("accounting.reversed"));
  const events = filter.events && view.chosen.length ? view.chosen.map(({ event_id }) => event_id) : filter.events;
  // The form's last day is inclusive, but the API's `until` is exclusive.
  const query = { ...filter, events, from, until: until && addDays(until, 1), test_mode: isTest || null };
  const report = await get(withQuery(PATH, query), page.signal);
  const scope = `${eventsLabel(view)} · ${periodLabel(view)}`;
  page.heading({
    back: filter.series ? [t("series.all"), `#/series/${filter.series}`] : undefined,
    subtitle: scope,
    actions: report.rows.length > 0 && [exportLinks(PATH, query), button(t("print"), () => print())],
  });
  if (!report.rows.length) {
    return empty(
      "chart",
      t("accounting.empty"),
      t("accounting.empty.hint"),
      (from || until) && link(t("accounting.empty.all"), href({ period: "all", from: "", until: "" }), "button"),
      !isTest &&
        view.all.some((event) => event.test_mode) &&
        link(t("accounting.empty.test"), href({ mode: "test", events: "", series: "" }), "button"),
    );
  }
  // An event that has moved to another organiser is in the report, but not in the list of events.
  async function readEventIds() {
    const ever = await get(withQuery(PATH, { ...query, by: "event", from: null, until: null }), page.signal);
    const column = ever.columns.findIndex(({ name }) => name === "event_id");
    const entries = filter.events || filter.series ? view.chosen : await view.allOffered();
    const listed = entries.map(({ event_id }) => event_id);
    return [...new Set([...listed, ...ever.rows.map((row) => row[column])].map(String))];
  }
  const groupings = ["event", "day", "month"].map((by) => [t(`accounting.by.${by}`), href({ by }), by === filter.by]);
  return [
    h("h2", { class: "accounting-print" }, `${t("page.accounting")} · ${scope}`),
    isTest && callout("warn", t("accounting.test")),
    statements(report),
    panel(
      {
        title: t("accounting.breakdown"),
        actions: h("div", { class: "unprinted" }, chips(t("accounting.breakdown"), groupings)),
      },
      breakdown(report),
    ),
    mutedText(t("accounting.method")),
    (!view.offered.length || view.offered.some((event) => event.organiser)) && openPayouts(page, readEventIds),
  ];
}

/** @param {Page} page */
export async function open(page) {
  const events = await listEvents(Boolean(page.params.events || page.params.series), page.signal);
  if (!events.length && !(await get(PATH, page.signal)).rows.length) {
    return empty("chart", t("accounting.empty"), t("accounting.empty.hint"));
  }
  const view = viewOf(page.params, events);
  return [filterCard(view, page.reload), await results(page, view).catch((error) => problemBox(error, page.reload))];
}
