// The orders that wait for somebody: awaited payments, and orders that were reported as having a wrong email address.

import { get, withQuery } from "../api.js";
import { action } from "../ask.js";
import { bar, card, h, link, mutedText } from "../dom.js";
import { table } from "../table.js";
import { browserZone, t, time } from "../text.js";
import { openContactDialog } from "./buyer.js";

const SHOWN_MAX = 10;

/** @type {Api["OpenOrders"]} */
export const NO_OPEN_ORDERS = { orders: [], events_elsewhere: 0 };

/**
 * @param {Page} page
 * @param {string} [q]
 */
export async function openOrders({ event, signal, may }, q) {
  if (!may("orders:read") || !may("staff")) return NO_OPEN_ORDERS;
  return get(withQuery("/v1/open-orders", { event: event?.event_id, q }), signal);
}

/** @param {Api["OpenOrder"]} order */
export const buyerCell = ({ name, email }) => h("div", {}, h("div", {}, name), h("small", {}, email));

/**
 * @param {Page} page
 * @param {Api["OpenOrder"]} order
 */
export const editButton = (page, { event_id, order_id, name, email }) =>
  page.may("orders:manage") &&
  Boolean(name || email) &&
  action(t("buyer.edit"), () => openContactDialog(page, event_id, order_id), "small");

/**
 * @param {Page} page
 * @param {Api["OpenOrder"]} order
 */
function row(page, order) {
  const { event_id, order_id, reference, deadline } = order;
  const href = `#/events/${event_id}`;
  const payment =
    reference && page.may("money:read")
      ? link(reference, withQuery(`${href}/payments`, { search: reference }))
      : reference;
  return [
    buyerCell(order),
    order.event,
    order.is_awaited ? (payment ?? t("open.unpaid")) : link(t("open.show"), `${href}/orders/${order_id}`),
    deadline ? time(deadline, page.zone ?? browserZone, "day") : "",
    bar(editButton(page, order)),
  ];
}

/**
 * @param {Page} page
 * @param {Api["OpenOrder"][]} all
 */
export function openOrderCards(page, all) {
  const headings = [t("buyer.title"), t("column.event"), t("open.order"), t("payments.deadline"), ""];
  return [true, false].map((isDisowned) => {
    const orders = all.filter((order) => order.is_disowned === isDisowned);
    const title = t(isDisowned ? "matter.disowned_orders" : "open.awaited", { count: orders.length });
    return (
      orders.length > 0 &&
      card(
        title,
        isDisowned && mutedText(t("open.disowned.hint")),
        table(
          title,
          headings,
          orders.slice(0, SHOWN_MAX).map((order) => row(page, order)),
        ),
        orders.length > SHOWN_MAX && mutedText(t("first.of", { shown: SHOWN_MAX, all: orders.length })),
      )
    );
  });
}
