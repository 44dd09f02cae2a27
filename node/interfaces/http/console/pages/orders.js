// Orders of one event or of all: one search box, selectable columns, and exports.

import { get, getUnless, send, stepKey, withQuery } from "../api.js";
import { action, formDialog, isUnknownOutcome, notify, retryError, submit } from "../ask.js";
import { empty } from "../components.js";
import { bar, card, check, field, fill, h, input, link, mutedText, select } from "../dom.js";
import { knownReading, readingsOf } from "../door/reader.js";
import { NO_OPEN_ORDERS, openOrderCards, openOrders } from "../order/open.js";
import { reasonField } from "../refund/parts.js";
import { exportLinks, records, reportTable, table } from "../table.js";
import { browserZone, money, t, timeElement, word } from "../text.js";
import { filterForm, withDays } from "./catalogue.js";
import { undelivered } from "./undelivered.js";

const DEFAULT_COLUMNS = ["state", "name", "places", "tickets", "total", "placed_at", "partner"];
/** A bulk refund is limited to one page of search results. To refund everybody, staff cancel the event instead. */
const REFUNDS_MAX = 1000;

/**
 * Rewrites a seat as a ticket prints it, in either language, to the label that the search knows.
 * @param {string} typed
 */
function withSeatLabel(typed) {
  const parts =
    /^(.+?)[, ]+row (.+?)[, ]+seat (\S+)$/i.exec(typed.trim()) ?? /^(.+) (\S+) ?排 ?(\S+) ?座$/.exec(typed.trim());
  return parts ? parts.slice(1).join("/") : typed;
}

/** @param {Page} page */
async function unusualOrdersCard({ path, signal, href, zone, may, reload }) {
  const { orders } = (await getUnless("FORBIDDEN", `${path}/unusual`, signal)) ?? { orders: [] };
  const rows = orders.map(({ order_id, at, detail }) => [
    link(detail, `${href}/orders/${order_id}`),
    timeElement(at, zone),
  ]);
  const markReviewed = (/** @type {string} */ key) =>
    send("POST", `${path}/unusual/review`, { through: orders[orders.length - 1].number }, key).then(reload);
  return (
    orders.length > 0 &&
    card(
      t("matter.unusual_orders", { count: orders.length }),
      table(t("page.orders"), [t("orders.why"), t("column.placed_at")], rows),
      may("orders:manage") && bar(action(t("orders.reviewed"), markReviewed)),
    )
  );
}

/**
 * Refunds the paid orders that a filter finds. The dialog counts and sums them first, and only those are refunded.
 * @param {Page} page
 * @param {Record<string, unknown>} filter
 */
async function refundAll({ path, reload }, filter) {
  const [found, tariff] = await Promise.all([
    get(withQuery("/v1/reports/orders", { ...filter, state: "paid", page_size: REFUNDS_MAX })),
    get(`${path}/tariff`),
  ]);
  if (found.next_page) throw new Error(t("orders.refund.many", { count: REFUNDS_MAX }));
  const paths = records(found).map(({ order_id }) => /** @type {const} */ (`${path}/orders/${String(order_id)}`));
  let sum = 0;
  let done = 0;
  let areReasonsSaved = true;
  // A GET of `refund` only quotes the refund; the POST below makes it.
  for (const one of paths) sum += (await get(`${one}/refund`)).refund;
  const progress = h("p", { role: "status" });
  const label = t("fate.cancel.confirm", { count: paths.length }) + (tariff.currency ? `, ${money(sum, tariff)}` : "");
  formDialog(
    t("orders.refund"),
    [mutedText(t("order.refund.hint")), reasonField(), progress],
    async ({ reason }, key) => {
      // A retry resumes at the order that failed. Orders that were refunded meanwhile are skipped.
      for (; done < paths.length; done++) {
        const refunded = await send("POST", `${paths[done]}/refund`, { reason }, stepKey(key, done + 1)).catch(
          (error) => {
            if (error.reason !== "ORDER_CANCELLED") {
              // After some refunds, a temporary failure is reported as an unknown outcome, so that the form retries
              // with the same key. Any other failure says whether some orders were refunded.
              throw done && isUnknownOutcome(retryError(error))
                ? retryError(error)
                : Object.assign(error, { isPartial: done > 0 });
            }
          },
        );
        // A warning means that the refund was made but its reason was not stored.
        if (refunded?.warnings?.length) areReasonsSaved = false;
        fill(progress, t("orders.refund.progress", { done: done + 1, all: paths.length }));
      }
      notify(t(areReasonsSaved ? "done" : "order.reason.lost"));
      reload();
    },
    submit(label, "danger"),
  );
}

/** @param {Page} page */
export async function open(page) {
  const { params, signal } = page;
  const [href, event] = page.event ? [`${page.href}/orders`, page.event.event_id] : ["#/orders", undefined];
  params.q &&= await knownReading(
    readingsOf(params.q),
    async (q) => (await get(withQuery("/v1/reports/orders", { q, event }), signal)).rows.length,
  );
  const { page: start, ...query } = params;
  const filter = { ...withDays(query, page.zone ?? browserZone), q: params.q && withSeatLabel(params.q), event };
  const found = await get(withQuery("/v1/reports/orders", { ...filter, page: start }), signal);
  const unsettled =
    start || params.state || params.from || params.until ? NO_OPEN_ORDERS : await openOrders(page, params.q);
  const waiting = unsettled.orders;
  const missing = Math.max(found.about.events_elsewhere, unsettled.events_elsewhere);
  const list = h("div");
  /** @type {string[]} */
  let names = JSON.parse(localStorage.getItem("onsale-columns") ?? "null") ?? DEFAULT_COLUMNS;

  function show() {
    /** @param {Record<string, any>} order */
    const orderLink = (order) => link(`#${order.number}`, `#/events/${order.event_id}/orders/${order.order_id}`);
    fill(
      list,
      reportTable(found, t("page.orders"), {
        names: ["number", ...names, ...(event ? [] : ["event", "starts_at"])],
        first: orderLink,
      }),
    );
    list.querySelector("a")?.toggleAttribute("data-focus", Boolean(params.q));
  }
  function saveColumnChoice() {
    names = [...columns.querySelectorAll("input")].filter((box) => box.checked).map((box) => box.name);
    localStorage.setItem("onsale-columns", JSON.stringify(names));
    show();
  }
  const choices = found.columns
    .slice(1)
    .filter(({ name }) => name !== "event" && name !== "starts_at")
    .map(({ name }) => check(word("column", name), name, names.includes(name)));
  const columns = h("details", { onchange: saveColumnChoice }, h("summary", {}, t("orders.columns")), bar(choices));
  const states = [
    ["", t("orders.any")],
    ["paid", word("state", "paid")],
    ["cancelled", t("orders.ended")],
  ];
  show();
  return [
    filterForm(
      href,
      bar(
        h("input", {
          type: "search",
          name: "q",
          value: params.q,
          class: "grow",
          placeholder: t("orders.search"),
          "aria-label": t("orders.search"),
        }),
        submit(t("find"), ""),
      ),
      h(
        "details",
        { open: Boolean(params.state || params.from || params.until) },
        h("summary", {}, t("filters")),
        h(
          "div",
          { class: "fields" },
          field(t("column.state"), select({ name: "state" }, states, params.state)),
          input(t("from"), "from", { type: "date", value: params.from }),
          input(t("until"), "until", { type: "date", value: params.until }),
        ),
      ),
    ),
    event && page.may("staff") && (await Promise.all([unusualOrdersCard(page), undelivered(page)])),
    missing > 0 && mutedText(t("elsewhere", { count: missing })),
    openOrderCards(page, waiting),
    (found.rows.length > 0 || found.next_page || waiting.length === 0) &&
      card(
        null,
        found.rows.length
          ? [
              h(
                "div",
                { class: "bar spread" },
                columns,
                bar(
                  exportLinks("/v1/reports/orders", filter, t("column.orders")),
                  exportLinks("/v1/reports/tickets", filter, t("column.tickets")),
                ),
              ),
              list,
            ]
          : Object.keys(params).length > 0 || found.next_page
            ? empty("search", t(found.next_page ? "orders.none.yet" : "orders.none"), t("orders.examples"))
            : empty("receipt", t("orders.empty"), t("orders.empty.hint")),
        bar(
          found.next_page && link(t("next"), withQuery(href, { ...query, page: found.next_page }), "button"),
          event &&
            page.may("money:refund") &&
            Object.keys(query).length > 0 &&
            records(found).some(({ tickets }) => tickets) &&
            action(t("orders.refund"), () => refundAll(page, filter)),
        ),
      ),
  ];
}
