// The catalogue: a search box, filters, and a hundred events per page.

import { get, withQuery } from "../api.js";
import { submit } from "../ask.js";
import { empty } from "../components.js";
import { bar, card, field, h, input, link, mutedText, select, values } from "../dom.js";
import { bySeries, eventList } from "../event-list.js";
import { icon } from "../icons.js";
import { browserZone, t, toTimestamp } from "../text.js";

const FILTERS = ["kind", "place", "from", "until", "price_most"];

/** @param {Page} page */
export const newEventLink = ({ may }) =>
  may("events:manage") && link([icon("plus"), t("home.new")], "#/new", "button primary");

/**
 * Returns a form that puts its fields into the page's query string.
 * @param {string} href
 * @param {Child[]} fields
 */
export function filterForm(href, ...fields) {
  /** @param {Event} event */
  const applyFilters = (event) => {
    event.preventDefault();
    location.hash = withQuery(href, values(form));
  };
  const form = h("form", { class: "form filters", onsubmit: applyFilters }, fields);
  return form;
}

/**
 * Turns the days of a filter into the timestamps that the API takes; the last day is included.
 * @param {Record<string, string>} params
 * @param {string} zone
 */
export function withDays({ from, until, ...rest }, zone) {
  /**
   * Returns midnight, or 01:00 on a day when daylight saving time skips midnight.
   * @param {string} day
   */
  const startOfDay = (day) => {
    try {
      return toTimestamp(`${day}T00:00`, zone);
    } catch {
      return toTimestamp(`${day}T01:00`, zone);
    }
  };
  return {
    ...rest,
    from: from && startOfDay(from),
    until: until && startOfDay(new Date(Date.parse(until) + 86400000).toISOString().slice(0, 10)),
  };
}

/** @param {Page} page */
export async function open(page) {
  const { signal, params, may } = page;
  const query = { ...withDays(params, browserZone), currency: params.price_most && params.currency };
  const found = await get(withQuery("/v1/catalogue", query), signal);
  if (found.total === 0 && Object.keys(params).length === 0) {
    return empty(
      "calendar",
      t("home.none"),
      t(may("events:manage") ? "home.none.hint" : "home.none.staff"),
      newEventLink(page),
    );
  }
  page.heading({ actions: newEventLink(page) });
  // A search lists each matching performance.
  const isSearch = ["q", "series", ...FILTERS].some((name) => params[name]);
  const groups = isSearch ? found.events.map((event) => [event]) : bySeries(found.events);
  const sortOptions = ["start", "price", "hot", "upcoming"].map((order) => [order, t(`order.${order}`)]);
  const filters = filterForm(
    "#/events",
    bar(
      h("input", {
        type: "search",
        name: "q",
        value: params.q,
        class: "grow",
        placeholder: t("catalogue.search"),
        "aria-label": t("catalogue.search"),
      }),
      select(
        { name: "order", "aria-label": t("catalogue.order"), onchange: () => filters.requestSubmit() },
        sortOptions,
        params.order,
      ),
      submit(t("find"), ""),
    ),
    h(
      "details",
      { open: FILTERS.some((name) => params[name]) },
      h("summary", {}, t("filters")),
      h(
        "div",
        { class: "fields" },
        input(t("event.kind"), "kind", { value: params.kind }),
        input(t("catalogue.place"), "place", { value: params.place }),
        input(t("from"), "from", { type: "date", value: params.from }),
        input(t("until"), "until", { type: "date", value: params.until }),
        input(t("catalogue.price"), "price_most", { type: "number", min: 0, step: "any", value: params.price_most }),
        field(
          t("column.currency"),
          h("input", {
            name: "currency",
            value: params.currency ?? found.events.find((one) => one.prices)?.prices?.currency,
          }),
        ),
      ),
    ),
  );
  return [
    filters,
    card(
      found.total > 0 && t("catalogue.count", { count: found.total }),
      found.total
        ? eventList(groups, t("page.catalogue"))
        : empty("search", t("catalogue.none"), null, link(t("filters.clear"), "#/events", "button")),
      (found.next_page || params.page) && groups.length < found.events.length && mutedText(t("catalogue.partial")),
      found.events_unread > 0 && mutedText(t("catalogue.unread", { count: found.events_unread })),
      found.next_page && bar(link(t("next"), withQuery("#/events", { ...params, page: found.next_page }), "button")),
    ),
  ];
}
