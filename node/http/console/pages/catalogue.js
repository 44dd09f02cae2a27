// The catalogue: one box, filters behind it, a hundred events a page.

import { get, withQuery } from "../api.js";
import { submit, tell } from "../ask.js";
import { starts } from "../create.js";
import { bar, button, card, field, h, input, link, meter, quiet, select, values } from "../dom.js";
import { table } from "../table.js";
import { inLanguage, moment, momentOf, money, number, ownZone, t, word } from "../text.js";

const FILTERS = ["kind", "place", "from", "until", "price_most"];

/** @param {Api["CatalogueEvent"][]} events @param {string} caption */
export function eventTable(events, caption) {
  const headings = [t("column.event"), t("event.start"), t("column.state"), `#${t("places.sold")}`, `#${t("column.price")}`, `#${t("catalogue.popularity")}`];
  return table(caption, headings, events.map(({ event_id, name, venue, listing, starts_at, phase, seats, prices, popularity, sale_opens_at, test_mode, sold_out, series_id, time_zone }) => [
    h("span", {}, link(inLanguage(listing.texts)?.title || name, `#/events/${event_id}`), h("small", {}, [listing.kind, venue, listing.city].filter(Boolean).join(" · "))),
    h("span", {}, moment(starts_at, time_zone), series_id ? h("small", {}, link(t("series.all"), `#/events?series=${series_id}`)) : null),
    h("span", {},
      h("span", { class: "badges" }, h("span", { class: `badge ${phase}` }, word("phase", phase)),
        sold_out && phase === "open" && h("span", { class: "badge" }, t("problem.SOLD_OUT")),
        test_mode && h("span", { class: "badge" }, t("event.test")), listing.draft && h("span", { class: "badge" }, t("event.draft"))),
      phase === "announced" && sale_opens_at && h("small", {}, moment(sale_opens_at, time_zone))),
    seats && h("span", {}, `${number(seats.sold)} / ${number(seats.total - seats.blocked)}`, meter(seats.sold / (seats.total - seats.blocked || 1))),
    prices && [...new Set([prices.least, prices.most])].map((price) => money(price, prices)).join(" – "),
    number(popularity),
  ]));
}

/** Makes the address of a page from the fields of a form. @param {string} href @param {Child[]} fields */
export function filterForm(href, ...fields) {
  /** @param {Event} event */
  const go = (event) => {
    event.preventDefault();
    location.hash = withQuery(href, values(form));
  };
  const form = h("form", { class: "form", onsubmit: go }, fields);
  return form;
}

/** Turns the days of a filter into the moments that the API takes; the last day is included.
 * @param {Record<string, string>} params @param {string} zone */
export function withDays({ from, until, ...rest }, zone) {
  /** Some zones skip midnight once a year. @param {string} day */
  const begin = (day) => {
    try {
      return momentOf(`${day}T00:00`, zone);
    } catch {
      return momentOf(`${day}T01:00`, zone);
    }
  };
  return { ...rest, from: from && begin(from), until: until && begin(new Date(Date.parse(until) + 86400000).toISOString().slice(0, 10)) };
}

/** @param {Page} page */
export async function open({ signal, params, may, session }) {
  const asked = { ...withDays(params, ownZone), currency: params.price_most && params.currency };
  /** @type {Api["CataloguePage"]} */
  const found = await get(withQuery("/v1/catalogue", asked), signal);
  const orders = ["start", "price", "hot", "upcoming"].map((order) => [order, t(`order.${order}`)]);
  const filters = filterForm("#/events",
    bar(h("input", { type: "search", name: "q", value: params.q, class: "grow", placeholder: t("catalogue.search"), "aria-label": t("catalogue.search") }),
      select({ name: "order", "aria-label": t("catalogue.order"), onchange: () => filters.requestSubmit() }, orders, params.order),
      submit(t("find"), ""),
      may("events:manage") && button(t("home.new"), () => tell(t("home.new"), starts(session)), "primary")),
    h("details", { open: FILTERS.some((name) => params[name]) }, h("summary", {}, t("filters")),
      h("div", { class: "fields" },
        input(t("event.kind"), "kind", { value: params.kind }),
        input(t("catalogue.place"), "place", { value: params.place }),
        input(t("from"), "from", { type: "date", value: params.from }),
        input(t("until"), "until", { type: "date", value: params.until }),
        input(t("catalogue.price"), "price_most", { type: "number", min: 0, step: "any", value: params.price_most }),
        field(t("column.currency"), h("input", { name: "currency", value: params.currency ?? found.events.find((one) => one.prices)?.prices?.currency })))));
  return [
    filters,
    card(found.total ? t("catalogue.count", { count: found.total }) : t("catalogue.none"),
      found.total ? eventTable(found.events, t("page.catalogue")) : Object.keys(params).length > 0 && link(t("filters.clear"), "#/events"),
      found.events_unread > 0 && quiet(t("catalogue.unread", { count: found.events_unread })),
      found.next_page && bar(link(t("next"), withQuery("#/events", { ...params, page: found.next_page }), "button"))),
  ];
}
