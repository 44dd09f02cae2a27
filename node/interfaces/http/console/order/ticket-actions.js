// What a clerk can do with one ticket, apart from refunding or exchanging it.
//
// A ticket's `number` is `ORDER-POSITION`, `drawn` is its QR code, and a *medium* is a wristband or card linked to it.

import { send } from "../api.js";
import { action, formDialog, notify } from "../ask.js";
import { button, input, mutedText } from "../dom.js";
import { seatName, t } from "../text.js";
import { line } from "../tickets.js";
import { printTickets } from "./print.js";

/**
 * @param {OrderView} view
 * @param {Api["PrintedTicket"]} ticket
 */
export function ticketActions({ page, path, order, season }, ticket) {
  const ticketPath = /** @type {const} */ (`${path}/tickets/${ticket.number.split("-")[1]}`);
  /**
   * @param {string} label
   * @param {() => Child} fields
   * @param {(given: Record<string, string>, key: string) => Promise<unknown>} write
   */
  const dialogButton = (label, fields, write) =>
    button(
      label,
      () =>
        formDialog(
          label,
          [line(seatName(ticket.place), ticket.typed_number, "inset"), fields()],
          async (formData, key) => {
            await write(formData, key);
            notify(t("done"));
            page.reload();
          },
        ),
      "small",
    );
  /**
   * Says which dates of a season ticket an action reaches. A ticket that was given away has no code here.
   * @param {string} name
   */
  const scope = (name) => season && mutedText(t(`season.order.${name === "all" && !ticket.code ? "one" : name}`));
  /** @param {string} [hint] */
  const attendeeFields = (hint) => [
    input(t("column.holder"), "holder", { required: true }, hint),
    input(t("gate.document"), "document", {}, t("order.document.hint")),
  ];
  const reissue = dialogButton(
    t("order.reissue"),
    () => [mutedText(t("order.reissue.hint")), scope("all"), scope("linked")],
    (_, key) => send("POST", `${ticketPath}/reissue`, undefined, key),
  );
  if (ticket.is_gift_card) return [reissue];
  return [
    ticket.drawn &&
      order.tickets.length > 1 &&
      action(t("print"), () => printTickets(page, order.order_id, ticket.number), "small"),
    !ticket.holder &&
      dialogButton(
        t("order.name"),
        () => [attendeeFields(t("order.name.hint")), scope("all")],
        ({ holder, document }, key) => send("PUT", `${ticketPath}/holder`, { holder, document }, key),
      ),
    reissue,
    page.may("staff") &&
      dialogButton(
        t("order.transfer"),
        () => [
          attendeeFields(),
          input(t("column.mail"), "email", { required: true, inputmode: "email", autocapitalize: "off" }),
          mutedText(t("order.transfer.hint")),
          scope("one"),
        ],
        ({ holder, document, email }, key) => send("POST", `${ticketPath}/transfer`, { holder, document, email }, key),
      ),
    page.may("staff") &&
      dialogButton(
        t("order.medium"),
        () => [input(t("field.medium"), "medium", { "data-scan": true }, t("order.medium.hint")), scope("all")],
        ({ medium }, key) => send("PUT", `${ticketPath}/medium`, { medium }, key),
      ),
  ];
}
