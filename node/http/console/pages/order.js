// One order: its way from purchase to entry, its tickets, and what can be done with them.

import { get, send, withQuery } from "../api.js";
import { action, ask, notify, submit } from "../ask.js";
import { badge, empty, iconButton, panel } from "../components.js";
import { bar, button, card, h, input, quiet } from "../dom.js";
import { icon } from "../icons.js";
import { reasonField, saveReason } from "../refund.js";
import { STATE_TONES, records, table } from "../table.js";
import { moment, money, plainAmount, seatName, t, word } from "../text.js";
import { line, tickets, typeName } from "../tickets.js";

/** @param {{number: string}} ticket */
const placeOf = ({ number }) => Number(number.split("-")[1]);

/** @param {Page} page */
export async function open(page) {
  const { signal, may, zone, reload } = page;
  const path = `${page.path}/orders/${encodeURIComponent(page.rest)}`;
  /** @param {string} list */
  const listed = (list) => get(withQuery(`/v1/reports/${list}`, { event: page.event.event_id, q: page.rest }), signal).then(records);
  /** @type {[Api["Case"], Api["Tariff"], Record<string, any>[], Record<string, any>[]]} */
  const [order, tariff, rows, ticketRows] = await Promise.all([get(path, signal), get(`${page.path}/tariff`, signal), listed("orders"), listed("tickets")]);
  const row = rows.find(({ order_id }) => order_id === order.order_id) ?? {};
  /** @type {Api["PrintedOrder"] | null} */
  const printed = may("counter:sell") && order.tickets.length ? await get(`${path}/tickets`, signal) : null;
  /** @param {number} minor */
  const amount = (minor) => money(minor, tariff);
  const done = () => (notify(t("done")), reload());
  /** @param {string} verb @param {{reason: string, [field: string]: unknown}} body @param {string} key */
  async function reverse(verb, body, key) {
    await send("POST", `${path}/${verb}`, body, key);
    notify(t(await saveReason(path, body.reason) ? "done" : "order.reason.lost"));
    reload();
  }

  /** @param {Api["CaseTicket"][]} some All tickets, or one. */
  async function refund(some) {
    /** @type {Api["Worth"]} */
    const worth = await get(withQuery(`${path}/take-back`, { place: some.length < order.tickets.length ? placeOf(some[0]) : null }));
    const label = t("order.refund.confirm", { count: some.length }) + (order.currency ? `, ${amount(worth.refund)}` : "");
    const seats = h("div", { class: "inset" }, some.map((ticket) => line(h("b", {}, seatName(ticket.place)), typeName(tariff, ticket.ticket_type))));
    ask(t(some.length < order.tickets.length ? "order.refund.ticket" : "order.refund"), [seats, quiet(t("order.refund.hint")), reasonField()],
      ({ reason }, key) => reverse("take-back", { reason, places: some.map(placeOf) }, key), submit(label, "danger"));
  }
  const cancel = () => ask(t("order.cancel"), quiet(t("order.cancel.hint")), (_, key) => send("POST", `${path}/cancel`, undefined, key).then(done),
    submit(t("order.refund.confirm", { count: order.tickets.length }) + (order.currency ? `, ${amount(order.total)}` : ""), "danger"));
  const goodwill = () => ask(t("order.goodwill"),
    [input(t("debts.amount"), "amount", { required: true, inputmode: "decimal" }, t("order.goodwill.hint", { amount: amount(order.refundable) })), reasonField()],
    ({ amount, reason }, key) => reverse("goodwill", { amount, reason }, key), submit(t("money.refund"), "danger"));
  const voidAll = () => ask(t("order.void"), [quiet(t("order.void.hint")), reasonField()],
    ({ reason }, key) => reverse("void", { reason }, key), submit(t("order.void"), "danger"));
  const markPaid = () => ask(t("debts.paid"), quiet(t("debts.paid.hint", { amount: amount(order.refund_owed) })),
    (_, key) => send("POST", `${path}/refund-paid`, { amount: plainAmount(order.refund_owed, tariff) }, key).then(done), submit(t("debts.paid")));

  /** @param {Api["PrintedTicket"]} ticket */
  const ticketButtons = (ticket) => [
    !ticket.holder && button(t("order.name"), () => ask(t("order.name"), [input(t("column.holder"), "holder", { required: true }, t("order.name.hint")),
      input(t("gate.document"), "document", {}, t("order.document.hint"))],
      (given, key) => send("PUT", `${path}/tickets/${placeOf(ticket)}/holder`, { holder: given.holder, document: given.document }, key).then(done))),
    button(t("order.reissue"), () => ask(t("order.reissue"), quiet(t("order.reissue.hint")),
      (_, key) => send("POST", `${path}/tickets/${placeOf(ticket)}/reissue`, undefined, key).then(done))),
    may("money:refund") && order.tickets.length > 1 && action(t("order.refund.one"), () => refund(order.tickets.filter(({ number }) => number === ticket.number))),
  ];
  const entries = ticketRows.filter(({ entered_at, order_id }) => entered_at && order_id === order.order_id);
  /** @param {Api["CaseReversal"]} reversal @param {number} index */
  function reversalStep({ reason, note, places, amount: refunded }, index) {
    const edit = () => ask(t("order.reason.edit"), reasonField(note, false),
      (given, key) => send("PUT", `${path}/reversals/${index}/note`, { note: given.reason }, key).then(done), submit(t("save")));
    return [may("money:refund") && iconButton("edit", t("order.reason.edit"), edit),
      h("b", {}, word("reversal", reason), refunded > 0 && ` · ${amount(refunded)}`),
      places.map((place) => h("p", {}, seatName(place))), note && h("p", {}, t("order.reason.given", { note }))];
  }
  const history = [
    ...entries.map(({ number, entered_at }) => ({ at: entered_at, what: t("order.entered", { number }) })),
    ...(order.reversals ?? []).map((reversal, index) => ({ at: reversal.at, what: reversalStep(reversal, index) })),
  ].sort((one, other) => Date.parse(one.at) - Date.parse(other.at));
  /** @type {Child[][]} */
  const steps = [
    [t("order.bought", { partner: row.partner === "house" ? t("house") : row.partner ?? "", reference: ["cash", "card"].includes(order.payment_reference) ? t(`sell.${order.payment_reference}`) : order.payment_reference }), moment(row.placed_at, zone)],
    ...order.receipts.map(({ destination, text }) => [`${destination}: ${text}`]),
    ...history.map(({ at, what }) => [what, moment(at, zone)]),
    ...(order.returned > order.refund_owed ? [[t("order.returned", { amount: amount(order.returned - order.refund_owed) })]] : []),
    ...(order.refund_owed ? [[t("order.owed", { amount: amount(order.refund_owed) })]] : []),
    ...(order.kept ? [[t("order.kept", { amount: amount(order.kept) })]] : []),
    ...(order.refund_due ? [[t("order.due", { amount: amount(order.refund_due) })]] : []),
    ...(order.is_disputed ? [[t("order.disputed")]] : []),
  ];
  const plain = order.tickets.map((ticket) => [ticket.typed_number, seatName(ticket.place), typeName(tariff, ticket.ticket_type), ticket.holder]);
  return h("div", { class: "split reversed" },
    h("div", { class: "unprinted" }, panel({
      title: t("order.title", { number: String(row.number ?? "") }), icon: "receipt", hint: [row.name, row.mail].filter(Boolean).join(" · "),
      actions: badge(word("state", order.state), STATE_TONES[order.state]),
    },
      h("ol", { class: "timeline" }, steps.map(([what, when]) => h("li", {}, what, when && h("small", {}, when)))),
      order.currency && order.tickets.length > 0 && h("div", { class: "inset" },
        order.tickets.map(({ place, price }) => line(seatName(place), amount(price ?? 0))), order.fees.map((fee) => line(fee.name, amount(fee.amount))),
        order.resale_premium > 0 && line(t("order.premium"), amount(order.resale_premium)), line(t("total"), amount(order.total + order.resale_premium), "sum")),
      order.tickets.length > 0 && bar(
        printed && button([icon("ticket"), t("print")], () => print()),
        may("money:refund") ? action(t("order.refund"), () => refund(order.tickets)) : may("orders:manage") && button(t("order.cancel"), cancel)),
      bar(may("orders:manage") && order.refund_owed > 0 && button(t("debts.paid"), markPaid),
        may("money:refund") && order.refundable > 0 && button(t("order.goodwill"), goodwill),
        may("money:refund") && order.tickets.length > 0 && button(t("order.void"), voidAll)),
      h("small", {}, order.order_id))),
    card(t("column.tickets"), printed ? tickets(page, tariff, printed, ticketButtons)
      : plain.length ? table(t("column.tickets"), ["number", "place", "ticket_type", "holder"].map((name) => t(`column.${name}`)), plain) : empty("ticket", t("order.empty"), t("order.empty.hint", { places: row.places ?? "" }))));
}
