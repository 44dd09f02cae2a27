// What a clerk can do with one ticket, apart from refunding or exchanging it.

import { send } from "../api.js";
import { action, ask, notify } from "../ask.js";
import { button, input, quiet } from "../dom.js";
import { seatName, t } from "../text.js";
import { line } from "../tickets.js";
import { printTickets } from "./print.js";

/** @param {OrderView} view @param {Api["PrintedTicket"]} ticket */
export function ticketActions({ page, path, order }, ticket) {
  /** @param {string} label @param {string} method @param {string} verb @param {() => Child} fields */
  const change = (label, method, verb, fields) =>
    button(
      label,
      () =>
        ask(label, [line(seatName(ticket.place), ticket.typed_number, "inset"), fields()], async (given, key) => {
          await send(method, `${path}/tickets/${ticket.number.split("-")[1]}/${verb}`, given, key);
          notify(t("done"));
          page.reload();
        }),
      "small",
    );
  /** @param {string} [hint] */
  const attendee = (hint) => [
    input(t("column.holder"), "holder", { required: true }, hint),
    input(t("gate.document"), "document", {}, t("order.document.hint")),
  ];
  return [
    ticket.drawn &&
      order.tickets.length > 1 &&
      action(t("print"), () => printTickets(page, order.order_id, ticket.number), "small"),
    !ticket.holder && change(t("order.name"), "PUT", "holder", () => attendee(t("order.name.hint"))),
    change(t("order.reissue"), "POST", "reissue", () => quiet(t("order.reissue.hint"))),
    change(t("order.transfer"), "POST", "transfer", () => [
      attendee(),
      input(t("column.mail"), "email", { required: true, inputmode: "email", autocapitalize: "off" }),
      quiet(t("order.transfer.hint")),
    ]),
    change(t("order.medium"), "PUT", "medium", () => input(t("field.medium"), "medium", {}, t("order.medium.hint"))),
  ];
}
