// The content of a printed ticket and of a receipt.

import { now } from "../api.js";
import { h } from "../dom.js";
import { inLanguage, money, seatName, t, time, word } from "../text.js";
import { line, qrCode, startOf } from "../tickets.js";

/** @typedef {Pick<Page, "event" | "zone">} Performance */

/** @param {Api["ReceiptLine"]} item */
const nameOf = ({ kind, names }) => inLanguage(names) || names[""] || word("receipt.line", kind);

/**
 * Formats a tax rate in parts per million as a percentage.
 * @param {number} ppm
 */
const rate = (ppm) => `${ppm / 10000}%`;

/**
 * Leaves out empty texts.
 * @param {Child[]} texts
 */
const paragraphs = (...texts) => texts.map((text) => text && h("p", {}, text));

/** @param {Api["ReceiptParty"]} party */
const addressOf = ({ address, vat_number }) =>
  paragraphs(address, vat_number && t("receipt.vat", { number: vat_number }));

/**
 * @param {Performance} page
 * @param {Api["OrderReceipt"]} receipt
 * @param {Api["PrintedTicket"]} ticket
 */
export function ticketSlip({ event, zone }, receipt, ticket) {
  const item = receipt.lines.find((item) => item.ticket === ticket.number);
  const starts = startOf(event, ticket);
  const amount = item && receipt.currency ? money(item.amount, receipt) : "";
  const price =
    item?.amount && item.tax_ppm && !receipt.lines_include_tax ? t("receipt.before_tax", { amount }) : amount;
  return h(
    "article",
    { class: "slip slip-ticket" },
    h(
      "div",
      {},
      paragraphs(receipt.seller.name),
      h("h2", {}, event.name),
      paragraphs(
        starts && h("b", {}, time(starts, ticket.time_zone ?? zone)),
        item?.valid_until && t("products.valid.until", { until: time(item.valid_until, zone) }),
        event.venue,
      ),
      h("p", { class: "slip-seat" }, seatName(ticket.place)),
      paragraphs(
        [item && nameOf(item), price].filter(Boolean).join(" · "),
        ticket.holder,
        t("order.title", { number: String(receipt.number) }),
        event.test_mode && h("b", {}, t("ticket.test")),
      ),
    ),
    h("figure", {}, qrCode(ticket), h("figcaption", {}, ticket.typed_number)),
  );
}

/**
 * @param {Performance} page
 * @param {Api["OrderReceipt"]} receipt
 */
export function receiptSlip({ event, zone }, receipt) {
  const { seller, customer, taxes } = receipt;
  /** @param {number} minor */
  const amount = (minor) => money(minor, receipt);
  /** @type {Map<string, Api["ReceiptLine"][]>} */
  const groups = new Map();
  for (const item of receipt.lines) {
    const key = JSON.stringify([nameOf(item), item.amount, item.tax_ppm]);
    groups.set(key, [...(groups.get(key) ?? []), item]);
  }
  const starts = receipt.lines.flatMap((item) => {
    const at = item.kind === "ticket" && startOf(event, item);
    return at ? [{ at, text: time(at, item.time_zone ?? zone) }] : [];
  });
  const dates = new Set(starts.sort((a, b) => Date.parse(a.at) - Date.parse(b.at)).map(({ text }) => text));
  const items = [...groups.values()].map((alike) => {
    const [first] = alike;
    const places = [...new Set(alike.map(({ place }) => seatName(place)))];
    return [
      line(
        [
          first.kind === "ticket" && `${alike.length} × `,
          nameOf(first),
          taxes.length > 1 && ` (${rate(first.tax_ppm)})`,
        ],
        amount(first.amount * alike.length),
      ),
      first.place && h("small", {}, places.join("; ")),
    ];
  });
  const taxLines = taxes.map(({ tax_ppm, net, tax }) =>
    line(
      t(receipt.lines_include_tax ? "receipt.tax.included" : "receipt.tax", { rate: rate(tax_ppm), net: amount(net) }),
      amount(tax),
    ),
  );
  const total = line(t("total"), amount(receipt.total), "sum");
  const payments = receipt.payments.map(({ at, method, amount: paid, tendered, is_credit }) => [
    line(
      t(is_credit ? "receipt.credit" : paid > 0 ? "receipt.paid" : "receipt.paid_back", {
        method: word("till.method", method),
      }),
      amount(paid),
    ),
    at !== receipt.placed_at && h("small", {}, time(at, zone)),
    paid > 0 &&
      tendered >= paid && [
        line(t("receipt.tendered"), amount(tendered)),
        line(t("receipt.change"), amount(tendered - paid)),
      ],
  ]);
  return h(
    "article",
    { class: "slip" },
    h("section", {}, h("h2", {}, t("receipt.title")), h("b", {}, seller.name), addressOf(seller)),
    h(
      "section",
      {},
      paragraphs(
        t("receipt.number", { number: `${event.event_id}-${receipt.number}` }),
        t("receipt.sold", { time: time(receipt.placed_at, zone) }),
        event.test_mode && h("b", {}, t("receipt.test")),
      ),
    ),
    customer && h("section", {}, paragraphs(customer.name), addressOf(customer)),
    h("section", {}, paragraphs(h("b", {}, event.name), ...dates, event.venue)),
    h("section", {}, items, receipt.lines_include_tax ? [total, taxLines] : [taxLines, total]),
    h(
      "section",
      {},
      receipt.paid_by_gift_cards > 0 && line(t("receipt.gift_card"), amount(receipt.paid_by_gift_cards)),
      payments,
      receipt.refunded_to_gift_cards > 0 && line(t("receipt.gift_card_back"), amount(-receipt.refunded_to_gift_cards)),
      receipt.refund_owed > 0 && line(t("receipt.owed"), amount(receipt.refund_owed)),
    ),
    h("small", {}, t("receipt.printed", { time: time(now(), zone) })),
  );
}
