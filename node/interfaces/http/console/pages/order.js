// One order: its amounts, buyer, tickets and timeline, and what staff can do with it.
//
// `page.rest` is the order's ID from the address. The `tariff` is the event's price list. The partner "house" is the
// organiser's own box office.

import { get, withQuery } from "../api.js";
import { badge, callout, empty, panel } from "../components.js";
import { bar, h, mutedText } from "../dom.js";
import { giftCardRefund } from "../gift-cards/dialogs.js";
import { addOnsPanel } from "../order/add-ons.js";
import { answersPanel } from "../order/answers.js";
import { orderCollection } from "../goods/collection.js";
import { buyer } from "../order/buyer.js";
import { invoicesPanel } from "../order/invoices.js";
import { printButtons } from "../order/print.js";
import { ticketActions } from "../order/ticket-actions.js";
import { timeline } from "../order/timeline.js";
import { orderCharges } from "../payments/charges.js";
import { refundButtons } from "../refund.js";
import { seasonPanel } from "../season/order.js";
import { seasonOf } from "../season/ticket.js";
import { STATE_TONES, records, table } from "../table.js";
import { has, money, productNames, seatName, t, timeElement, word } from "../text.js";
import { line, tickets, typeName } from "../tickets.js";
import { refundOwed } from "../till/widgets.js";

/** @param {OrderView} view */
function amounts({ order, tariff }) {
  /** @param {number} minor */
  const amount = (minor) => money(minor, tariff);
  // `returned` includes what has yet to be paid out (`refund_owed`). `kept` is money retained for returned tickets.
  const balances = {
    by_gift_card: order.paid_by_gift_cards,
    returned: order.returned - order.refund_owed,
    to_gift_card: order.refunded_to_gift_cards,
    owed: order.refund_owed,
    due: order.refund_due,
    kept: order.kept,
  };
  const reference = order.payment_reference;
  return [
    order.currency &&
      order.tickets.length > 0 &&
      h(
        "div",
        { class: "inset" },
        order.tickets.map(({ place, price }) => line(seatName(place), amount(price ?? 0))),
        order.fees.map((fee) => line(fee.name, amount(fee.amount))),
        order.resale_premium > 0 && line(t("order.premium"), amount(order.resale_premium)),
        line(t("total"), amount(order.total + order.resale_premium), "sum"),
        order.tax > 0 && line(t("price.tax"), amount(order.tax), "quiet"),
      ),
    h(
      "div",
      {},
      Object.entries(balances).map(
        ([name, minor]) => minor > 0 && h("p", {}, t(`order.${name}`, { amount: amount(minor) })),
      ),
      reference &&
        mutedText(
          t("order.payment", {
            reference: word(has(`order.payment.${reference}`) ? "order.payment" : "till.method", reference),
          }),
        ),
      order.receipts.map(({ destination, text }) => mutedText(`${destination}: ${text}`)),
    ),
  ];
}

/**
 * @param {OrderView} view
 * @param {string} places The seats that the order had.
 */
async function ticketList(view, places) {
  const { page, path, order, tariff } = view;
  if (!order.tickets.length) return empty("ticket", t("order.empty"), t("order.empty.hint", { places }));
  if (tariff.goods && page.may("staff")) return orderCollection(page, order.order_id);
  if (page.may("counter:sell")) {
    return tickets(page, tariff, await get(`${path}/tickets`, page.signal), (ticket) => ticketActions(view, ticket));
  }
  return table(
    t("column.tickets"),
    ["number", "place", "ticket_type", "holder"].map((name) => t(`column.${name}`)),
    order.tickets.map((ticket) => [
      ticket.typed_number,
      seatName(ticket.place),
      typeName(tariff, ticket.ticket_type),
      ticket.holder,
    ]),
  );
}

/** @param {Page} page */
export async function open(page) {
  const { signal } = page;
  const path = /** @type {const} */ (`${page.path}/orders/${encodeURIComponent(page.rest)}`);
  const reportPath = withQuery("/v1/reports/orders", { event: page.event.event_id, q: page.rest });
  const [order, tariff, rows] = await Promise.all([
    get(path, signal),
    get(`${page.path}/tariff`, signal),
    get(reportPath, signal),
  ]);
  // The order's number, buyer and seller come from its row in the orders report.
  const row = records(rows).find(({ order_id }) => order_id === order.order_id) ?? {};
  // The order must open even if another date of its season is unavailable.
  const season = page.may("counter:sell") ? await seasonOf(path, signal).catch(() => undefined) : undefined;
  const view = { page, path, order, tariff, season };
  const isStaff = page.may("staff");
  const hasTickets = order.tickets.length > 0 && !tariff.goods;
  const [owed, charges, refunds, list, history, answers, invoices] = await Promise.all([
    isStaff && refundOwed(view),
    orderCharges(view),
    isStaff && refundButtons(view),
    ticketList(view, productNames(row.places ?? "")),
    isStaff ? timeline(view, row.partner === "house" ? t("house") : row.partner) : null,
    answersPanel(view),
    invoicesPanel(view),
  ]);
  const head = {
    title: t("order.title", { number: String(row.number ?? "") }),
    icon: "receipt",
    hint: timeElement(row.placed_at, page.zone),
    actions:
      history?.endsInExchange && !order.tickets.length
        ? badge(t("timeline.exchanged"))
        : badge(word("state", order.state), STATE_TONES[order.state]),
  };
  return [
    owed,
    order.is_disputed && callout("bad", t("order.disputed")),
    h(
      "div",
      { class: "split" },
      h(
        "div",
        { class: "stack" },
        panel(head, amounts(view), bar(refunds, isStaff && giftCardRefund(view)), h("small", {}, order.order_id)),
        seasonPanel(view),
        charges,
        invoices,
        await addOnsPanel(view),
        panel(
          tariff.goods ? { title: t("page.goods"), icon: "shop" } : { title: t("column.tickets"), icon: "ticket" },
          page.may("counter:sell") && bar(printButtons(page, order.order_id, { hasTickets })),
          list,
        ),
      ),
      h("div", { class: "stack" }, await buyer(view, row), answers, history?.element),
    ),
  ];
}
