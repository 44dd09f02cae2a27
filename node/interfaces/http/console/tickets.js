// Tickets as they are shown on the screen, and a price with all its parts.
//
// The `tariff` is the event's price list. `ticket.drawn` is the QR code as SVG, if the ticket can be printed.

import { h } from "./dom.js";
import { asSeason, hasSeasonCode } from "./season/ticket.js";
import { inLanguage, money, seatName, t, timeElement } from "./text.js";

/**
 * @param {Api["Tariff"]} tariff
 * @param {string} id
 */
export const typeName = ({ types }, id) => inLanguage(types.find((type) => type.ticket_type === id)?.names ?? {}) || id;

/**
 * Returns when a ticket's holder is expected, or null for a ticket that goes with the others, such as an add-on.
 * @param {Page["event"]} event
 * @param {{ starts_at?: string | null, is_undated: boolean }} ticket
 */
export const startOf = (event, ticket) => (ticket.is_undated ? null : (ticket.starts_at ?? event.starts_at));

/** @param {Api["PrintedTicket"]} ticket */
export const qrCode = (ticket) =>
  ticket.drawn &&
  h("img", {
    src: `data:image/svg+xml,${encodeURIComponent(ticket.drawn)}`,
    alt: t("ticket.code", { number: ticket.typed_number }),
  });

/**
 * @param {Page} page
 * @param {Api["Tariff"]} tariff
 * @param {Api["PrintedOrder"]} order
 * @param {(ticket: Api["PrintedTicket"]) => Child} actions
 */
export const tickets = ({ event, zone }, tariff, order, actions = () => null) =>
  h(
    "div",
    { class: "tickets" },
    order.tickets.map((ticket) =>
      h(
        "article",
        { class: "ticket", "data-code": ticket.code },
        qrCode(ticket),
        h(
          "div",
          {},
          h("strong", {}, (hasSeasonCode(ticket) ? asSeason(event) : event).name),
          h(
            "p",
            {},
            timeElement(startOf(event, ticket), ticket.time_zone ?? zone),
            startOf(event, ticket) && event.venue && " · ",
            event.venue,
          ),
          h("p", { class: "place" }, seatName(ticket.place)),
          h(
            "p",
            {},
            // The buyer must not get the new number of a ticket that was given away.
            h("span", { class: ticket.code ? "" : "unprinted" }, ticket.typed_number),
            [typeName(tariff, ticket.ticket_type), ticket.holder].map((text) => text && ` · ${text}`),
          ),
          !ticket.drawn && h("small", {}, t("order.unprintable")),
          event.test_mode && h("p", {}, t("ticket.test")),
        ),
        h("div", { class: "bar unprinted" }, actions(ticket)),
      ),
    ),
  );

/**
 * @param {Child} name
 * @param {Child} amount
 * @param {string} [className]
 */
export const line = (name, amount, className) =>
  h("div", { class: `line ${className ?? ""}` }, h("span", {}, name), h("span", {}, amount));

/**
 * Returns the lines of fees, tax and total.
 * @param {Api["CartPrice"]} price
 */
export const sums = (price) => [
  price.fees.map(({ name, amount }) => line(name, money(amount, price))),
  line(t("total"), money(price.total, price), "sum"),
  price.tax > 0 && line(t("price.tax"), money(price.tax, price), "quiet"),
];
