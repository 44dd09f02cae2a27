// Orders of one event or of all: one search box, columns of choice, and the same rows as a file.

import { get, send, withQuery } from "../api.js";
import { action, submit } from "../ask.js";
import { bar, card, check, field, fill, h, input, link, quiet, select } from "../dom.js";
import { exportLinks, reportTable, table } from "../table.js";
import { moment, ownZone, t, word } from "../text.js";
import { filterForm, withDays } from "./catalogue.js";

const USUAL = ["state", "name", "places", "tickets", "total", "placed_at", "partner"];

/** @param {Page} page */
async function unusual({ path, signal, href, zone, may, reload }) {
  /** @type {Api["UnusualList"]} */
  const { orders } = await get(`${path}/unusual`, signal);
  const rows = orders.map(({ order_id, at, detail }) => [link(detail, `${href}/orders/${order_id}`), moment(at, zone)]);
  const review = (/** @type {string} */ key) => send("POST", `${path}/unusual/review`, { through: orders.at(-1)?.number }, key).then(reload);
  return orders.length > 0 && card(t("matter.unusual_orders", { count: orders.length }),
    table(t("page.orders"), [t("orders.why"), t("column.placed_at")], rows), may("orders:manage") && bar(action(t("orders.reviewed"), review)));
}

/** @param {Page} page */
export async function open(page) {
  const { params, signal } = page;
  const [href, event] = page.event ? [`${page.href}/orders`, page.event.event_id] : ["#/orders", undefined];
  const { page: start, ...asked } = params;
  const filter = { ...withDays(asked, page.zone ?? ownZone), event };
  /** @type {Api["Table"]} */
  const found = await get(withQuery("/v1/reports/orders", { ...filter, page: start }), signal);
  const list = h("div");
  /** @type {string[]} */
  let names = JSON.parse(localStorage.getItem("onsale-columns") ?? "null") ?? USUAL;

  function show() {
    /** @param {Record<string, any>} order */
    const first = (order) => link(`#${order.number}`, `#/events/${order.event_id}/orders/${order.order_id}`);
    fill(list, reportTable(found, t("page.orders"), { names: ["number", ...names, ...(event ? [] : ["event"])], first }));
    list.querySelector("a")?.toggleAttribute("data-focus", Boolean(params.q));
  }
  function choose() {
    names = [...columns.querySelectorAll("input")].filter((box) => box.checked).map((box) => box.name);
    localStorage.setItem("onsale-columns", JSON.stringify(names));
    show();
  }
  const choices = found.columns.slice(1).filter(({ name }) => name !== "event").map(({ name }) => check(word("column", name), name, names.includes(name)));
  const columns = h("details", { onchange: choose }, h("summary", {}, t("orders.columns")), bar(choices));
  const states = [["", t("orders.any")], ...["paid", "cancelled"].map((state) => [state, word("state", state)])];
  show();
  return [
    filterForm(href,
      bar(h("input", { type: "search", name: "q", value: params.q, class: "grow", placeholder: t("orders.search"), "aria-label": t("orders.search") }), submit(t("find"))),
      h("details", { open: Boolean(params.state || params.from || params.until) }, h("summary", {}, t("filters")),
        h("div", { class: "fields" }, field(t("column.state"), select({ name: "state" }, states, params.state)),
          input(t("from"), "from", { type: "date", value: params.from }), input(t("until"), "until", { type: "date", value: params.until })))),
    event && await unusual(page),
    card(null,
      found.rows.length
        ? [h("div", { class: "bar spread" }, columns, bar(exportLinks("/v1/reports/orders", filter, t("column.orders")), exportLinks("/v1/reports/tickets", filter, t("column.tickets")))), list]
        : [h("h2", {}, t(found.next_page ? "orders.none.yet" : "orders.none")), quiet(t("orders.examples"))],
      found.about.events_elsewhere > 0 && quiet(t("elsewhere", { count: found.about.events_elsewhere })),
      found.next_page && bar(link(t("next"), withQuery(href, { ...asked, page: found.next_page }), "button"))),
  ];
}
