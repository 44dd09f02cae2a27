// Lists of events, in which the performances of a series can share one row.

import { badge, dateTile, eventBadges } from "./components.js";
import { h, link, meter } from "./dom.js";
import { icon } from "./icons.js";
import { isEvent } from "./sale-kinds.js";
import { days, inLanguage, money, nameWithDate, number, t, time, timeElement } from "./text.js";

/** @typedef {Api["CatalogueEvent"]} Listed */

/**
 * Groups the performances of each series at the position of its first.
 * @param {Listed[]} events
 */
export function bySeries(events) {
  /** @type {Map<string, Listed[]>} */
  const groups = new Map();
  for (const event of events) {
    const key = event.series_id ? `series ${event.series_id}` : `event ${event.event_id}`;
    groups.set(key, [...(groups.get(key) ?? []), event]);
  }
  return [...groups.values()];
}

/** @param {Listed[]} events */
function soldCell(events) {
  const counts = events.filter(isEvent).flatMap(({ seats, phase }) => (seats && phase !== "cancelled" ? [seats] : []));
  const sold = counts.reduce((sum, seats) => sum + seats.sold, 0);
  const capacity = counts.reduce((sum, seats) => sum + seats.total - seats.blocked, 0);
  return h(
    "div",
    { class: "event-sold" },
    counts.length > 0 && [
      h("span", {}, h("b", {}, number(sold)), " ", t("catalogue.sold", { capacity })),
      meter(sold / (capacity || 1)),
    ],
  );
}

/** @param {Listed[]} events */
function priceRange(events) {
  const all = events.flatMap(({ prices }) => prices ?? []);
  if (new Set(all.map(({ currency }) => currency)).size !== 1) return "";
  const ends = [Math.min(...all.map(({ least }) => least)), Math.max(...all.map(({ most }) => most))];
  return [...new Set(ends)].map((price) => money(price, all[0])).join(" – ");
}

/** @param {Listed[]} events */
function statusCell(events) {
  const open = events.filter(({ phase }) => phase === "open");
  // A series shows its most active phase: on sale, or else announced or paused.
  const shown = open[0] ?? events.find(({ phase }) => phase === "announced" || phase === "paused") ?? events[0];
  const badges = eventBadges({
    phase: shown.phase,
    sold_out: open.every(({ sold_out }) => sold_out),
    test_mode: events.some(({ test_mode }) => test_mode),
    draft: events.every(({ listing }) => listing.draft),
  });
  if (open.length > 0 && open.length < events.length) {
    badges.firstChild?.replaceWith(badge(t("catalogue.open", { count: open.length }), "dot good"));
  }
  return h(
    "div",
    { class: "event-status" },
    badges,
    shown.phase === "announced" &&
      shown.sale_opens_at &&
      h("small", {}, t("catalogue.opens", { time: time(shown.sale_opens_at, shown.time_zone, "day") })),
  );
}

/** @param {Listed[]} events One event, or performances of one series. */
function row(events) {
  const [{ event_id, name, listing, venue, starts_at, time_zone }] = events;
  const title = inLanguage(listing.texts)?.title || name;
  const starts = events.flatMap((event) => (event.starts_at ? Date.parse(event.starts_at) : []));
  const isSeries = events.length > 1;
  const when = isSeries
    ? [
        icon("repeat"),
        " ",
        t("catalogue.dates", { count: events.length }),
        starts.length > 0 && ` · ${days(Math.min(...starts), Math.max(...starts), time_zone)}`,
      ]
    : timeElement(starts_at, time_zone);
  const target = isSeries
    ? link(title, `#/series/${event_id}`)
    : h("a", { href: `#/events/${event_id}`, title: nameWithDate(title, starts_at) }, title);
  return h(
    "li",
    {},
    dateTile(starts_at, time_zone),
    h("div", { class: "event-name" }, target, h("small", {}, when)),
    h(
      "div",
      { class: "event-place" },
      [venue, listing.city].filter(Boolean).join(", "),
      h("small", {}, priceRange(events)),
    ),
    statusCell(events),
    soldCell(events),
  );
}

/**
 * @param {Listed[][]} groups The events of each row.
 * @param {string} label
 */
export const eventList = (groups, label) => h("ul", { class: "event-list", "aria-label": label }, groups.map(row));
