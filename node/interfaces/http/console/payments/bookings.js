// A booking of the bank book, with the decisions that staff can make about it.

import { get, send, withQuery } from "../api.js";
import { action, formDialog, problemBox, submit } from "../ask.js";
import { badge } from "../components.js";
import { bar, button, field, fill, h, link, mutedText, select } from "../dom.js";
import { money, nameWithDate, t, time } from "../text.js";
import { amountField, readAmount } from "./charges.js";

/** @typedef {(decision: Api["BookingDecisionInput"], key: string) => Promise<unknown>} Decide */

/**
 * Asks for the order that a credit pays for, or that a debit is taken from.
 * @param {Page} page
 * @param {string} organiser
 * @param {Api["BankBooking"]} booking
 * @param {Decide} decide
 */
async function openOrderDialog({ signal }, organiser, booking, decide) {
  const { events } = await get("/v1/events", signal);
  const own = events.filter((one) => (one.organiser ?? "") === organiser && !one.test_mode).reverse();
  const suggested = booking.orders.find((one) => !one.amount);
  const event = select(
    { name: "event_id", required: true, onchange: find },
    own.map((one) => [String(one.event_id), nameWithDate(one.name, one.starts_at_local)]),
    String(suggested?.event_id),
  );
  const search = h("input", { type: "search", value: suggested?.reference, oninput: find });
  const [order, outcome] = [select({ name: "order_id", required: true }, []), h("div")];
  let searches = 0;

  async function find() {
    const number = ++searches;
    fill(order);
    try {
      const path = withQuery(`/v1/events/${event.value}/bank-transfers`, { search: search.value });
      const { transfers } = await get(path, signal);
      if (number !== searches) return;
      const options = transfers.map(({ order_id, reference, state, amount, currency }) => {
        const price = currency === booking.currency ? money(amount, booking) : currency;
        return h("option", { value: order_id }, `${reference} · ${price} · ${t(`payments.transfer.${state}`)}`);
      });
      fill(order, !(search.value && options.length === 1) && h("option", { value: "" }, t("bank.choose")), options);
      fill(outcome, options.length === 0 && mutedText(t("payments.search.none")));
    } catch (error) {
      fill(outcome, problemBox(error, find));
    }
  }

  if (own.length) await find();
  const verb = booking.amount > 0 ? "assign" : "accept_reversal";
  formDialog(
    t(`bank.${verb}`),
    [
      h("p", {}, booking.text),
      mutedText(
        t(booking.reason === "possible_duplicate" ? "bank.reason.possible_duplicate.hint" : `bank.${verb}.hint`),
      ),
      field(t("bank.event"), event),
      field(t("payments.search"), search),
      field(t("bank.order"), order),
      outcome,
      amountField(Math.abs(booking.unassigned), booking),
    ],
    ({ event_id, order_id, amount }, key) =>
      decide({ action: verb, event_id: Number(event_id), order_id, amount: readAmount(amount, booking) }, key),
    submit(t(`bank.${verb}`), booking.amount > 0 ? "primary" : "danger"),
  );
}

/**
 * @param {Page} page
 * @param {string} organiser
 * @param {Api["BankBooking"]} booking
 */
function decisions(page, organiser, booking) {
  /** @type {Decide} */
  const decide = (decision, key) =>
    send("POST", `/v1/bank/bookings/${booking.booking_id}/decision`, { ...decision, organiser }, key).then(page.reload);
  if (["dismissed", "paid_back"].includes(booking.state)) {
    return bar(action(t("bank.reopen"), (key) => decide({ action: "reopen" }, key), "small"));
  }
  if (booking.state === "recorded" && booking.amount > 0) {
    const takeBack = () =>
      formDialog(t("bank.take_back"), mutedText(t("bank.take_back.hint")), (_, key) =>
        decide({ action: "reopen" }, key),
      );
    return bar(button(t("bank.take_back"), takeBack, "small ghost"));
  }
  const hint = t("bank.pay_back.hint", { amount: money(booking.unassigned, booking) });
  const payBack = () =>
    formDialog(t("bank.pay_back"), mutedText(hint), (_, key) => decide({ action: "pay_back" }, key));
  return (
    booking.state === "open" &&
    bar(
      action(
        t(booking.amount > 0 ? "bank.assign" : "bank.accept_reversal"),
        () => openOrderDialog(page, organiser, booking, decide),
        "small",
      ),
      booking.amount > 0 && button(t("bank.pay_back"), payBack, "small"),
      action(t("bank.dismiss"), (key) => decide({ action: "dismiss" }, key), "small ghost"),
    )
  );
}

/**
 * @param {Page} page
 * @param {string} organiser
 * @param {Api["BankBooking"]} booking
 */
export function bookingItem(page, organiser, booking) {
  const { amount, unassigned, state, reason } = booking;
  const facts = [time(booking.booked_on, "UTC", "date"), booking.account, booking.bank_id];
  const orders = booking.orders
    .filter((order) => order.reference)
    .map((order) =>
      link(
        `${order.event_name} · ${order.reference}`,
        withQuery(`#/events/${order.event_id}/payments`, { search: order.reference }),
      ),
    );
  return h(
    "div",
    { class: "charge stack" },
    bar(
      h("strong", {}, money(amount, booking)),
      reason
        ? badge(t(`bank.reason.${reason}`), amount < 0 ? "bad" : "warn")
        : badge(t(`bank.state.${state}`), state === "recorded" ? "good" : ""),
      ![0, amount].includes(unassigned) && badge(t("bank.unassigned", { amount: money(unassigned, booking) })),
      h("small", {}, facts.filter(Boolean).join(" · ")),
    ),
    booking.text && h("p", {}, booking.text),
    orders.length > 0 && bar(orders),
    reason && reason !== "no_match" && h("small", {}, t(`bank.reason.${reason}.hint`)),
    page.may("money:refund") && decisions(page, organiser, booking),
  );
}
