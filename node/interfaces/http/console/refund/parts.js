// What the dialogs of refunds and exchanges share: the tickets, the reason, and the money.
//
// A *quote* is the server's preview of the amounts. What was paid for the returned tickets splits into `credit` towards
// new tickets, a `refund`, and what the organiser has `kept`. `at_counter` is the part of the refund that the clerk
// pays out, and `due` is what the buyer still has to pay. `key` is an idempotency key.

import { Problem } from "../api.js";
import { isUnknownOutcome, problemBox, submit } from "../ask.js";
import { field, fill, h, input, select } from "../dom.js";
import { money, seatName, t } from "../text.js";
import { line, typeName } from "../tickets.js";
import { METHODS, tillNotice } from "../till/widgets.js";

export const reasonField = (value = "", required = true) =>
  input(t("order.reason"), "reason", { required, value, maxlength: 200 }, t("refund.reason.hint"));

/**
 * Shows why a preview failed. It changed nothing, even if its answer was lost.
 * @param {unknown} error
 * @param {() => unknown} retry
 */
export const previewProblem = (error, retry) =>
  problemBox(isUnknownOutcome(error) ? new Problem({ reason: "NO_ANSWER", retry: "later" }) : error, retry);

/**
 * A checkbox for each ticket, all checked at first.
 * @param {OrderView} view
 * @param {() => unknown} onchange
 */
export function ticketChoice({ order, tariff }, onchange) {
  const boxes = order.tickets.map(() => h("input", { type: "checkbox", checked: true }));
  const all = h("input", {
    type: "checkbox",
    checked: true,
    onchange: () => boxes.forEach((box) => (box.checked = all.checked)),
  });
  const rows = order.tickets.map(({ place, ticket_type, holder, price, entries }, index) => {
    const facts = [
      typeName(tariff, ticket_type),
      holder,
      order.currency && money(price ?? 0, tariff),
      entries > 0 && t("refund.used"),
    ];
    return h(
      "label",
      { class: "check" },
      boxes[index],
      h("span", {}, seatName(place), " ", h("small", {}, facts.filter(Boolean).join(" · "))),
    );
  });
  const tickets = () => order.tickets.filter((_, index) => boxes[index].checked);
  const changed = () => {
    all.checked = boxes.every((box) => box.checked);
    onchange();
  };
  return {
    element: h(
      "fieldset",
      { onchange: changed },
      h("legend", {}, t("column.tickets")),
      h(
        "div",
        { class: "refund-tickets" },
        rows.length > 2 && h("label", { class: "check" }, all, t("refund.all")),
        rows,
      ),
    ),
    tickets,
    // The tickets' positions in the order: ticket 1042-3 has position 3.
    places: () => tickets().map(({ number }) => Number(number.split("-")[1])),
  };
}

/**
 * @typedef {Pick<Api["CounterRefundInput"], "difference" | "method" | "reason">} Confirmation What the clerk adds to
 *   a quoted request.
 */

/**
 * @template Result
 * @typedef {{write: (reason: string, key: string) => Promise<Result>, instruction?: string}} Request
 */

/**
 * Shows the server's quote, and sends exactly the request that was quoted.
 * @template {object} Body
 * @template Result
 */
export class Settlement {
  #lines = h("div", { "aria-live": "polite" });
  #payment = h("div", { class: "stack" });
  /** Counts the requests for quotes, so that an outdated response is ignored. */
  #turn = 0;
  /** @type {string | undefined} The method that the clerk chose. An empty one leaves a refund to be collected. */
  #chosen;
  /** @type {(() => Request<Result>) | null} */
  #request = null;
  /** @type {(Request<Result> & {key: string}) | null} A retry repeats this, whatever the dialog shows. */
  #sent = null;
  /** @type {() => unknown} Quotes again after a refusal. */
  onrefused = () => this.#again();
  /** @type {() => unknown} */
  #again = () => {};

  /**
   * @param {OrderView} view
   * @param {string} className
   * @param {(body: Body) => Promise<Api["CounterQuote"]>} requestQuote
   * @param {(body: Body & Confirmation, key: string) => Promise<Result>} commit
   */
  constructor(view, className, requestQuote, commit) {
    this.view = view;
    this.requestQuote = requestQuote;
    this.commit = commit;
    this.till = tillNotice(view.page);
    this.confirm = submit("", className);
    this.element = h("div", { class: "stack" }, this.#lines, this.#payment);
  }

  /** Says what the clerk has to take or hand over. */
  get instruction() {
    return this.#sent?.instruction;
  }

  /**
   * Disables the button, and drops quotes that are under way.
   * @param {string} label
   * @param {Child} [message] Replaces the amounts.
   */
  clear(label, message) {
    this.#request = null;
    this.#again = () => {};
    fill(this.confirm, label).disabled = true;
    if (message !== undefined) {
      fill(this.#lines, message).hidden = !message;
      this.#payment.hidden = true;
    }
    return ++this.#turn;
  }

  /**
   * Offers a request that moves no money.
   * @param {string} label
   * @param {Request<Result>["write"]} write
   */
  offer(label, write) {
    this.clear(label, null);
    this.#request = () => ({ write });
    this.confirm.disabled = false;
  }

  /**
   * @param {string} label
   * @param {Body} body
   * @returns {Promise<void>}
   */
  async quote(label, body) {
    const requestId = this.clear(label);
    const retry = () => this.quote(label, body);
    this.#again = retry;
    try {
      const quote = await this.requestQuote(body);
      if (requestId === this.#turn) this.#show(label, body, quote);
    } catch (error) {
      if (requestId === this.#turn) this.clear(label, previewProblem(error, retry));
    }
  }

  /**
   * @param {string} label
   * @param {Body} body
   * @param {Api["CounterQuote"]} quote
   */
  #show(label, body, { difference, due, credit, refund, at_counter, kept, method: paidBy }) {
    const amount = (/** @type {number} */ minor) => money(minor, this.view.tariff);
    /**
     * @param {string} name
     * @param {number} minor
     * @param {string} [className]
     */
    const row = (name, minor, className) => minor !== 0 && line(t(`refund.line.${name}`), amount(minor), className);
    fill(
      this.#lines,
      h(
        "div",
        { class: "inset" },
        row("paid", credit + refund + kept),
        row("kept", -kept),
        row("new", -credit - due),
        row("online", refund - at_counter, "sum"),
        row("counter", at_counter, "sum"),
        row("due", due, "sum"),
        !due && !refund && line(t("refund.line.nothing"), "", "sum"),
      ),
    ).hidden = false;

    const methods = [
      ...METHODS.map((one) => [one, t(`till.method.${one}`)]),
      ...(due ? [] : [["", t("refund.later")]]),
    ];
    // Money that another seller holds leaves this till only if the clerk says so.
    const defaultMethod = paidBy ?? (this.view.order.payment_reference === "exchange" ? "cash" : "");
    const method = select({ onchange: () => (this.#chosen = method.value) }, methods, this.#chosen ?? defaultMethod);
    fill(this.#payment, field(t(due ? "exchange.method" : "refund.method"), method), this.till).hidden =
      !due && !at_counter;

    const sum = due
      ? t("refund.take", { amount: amount(due) })
      : refund > 0 && (credit ? t("refund.back", { amount: amount(refund) }) : amount(refund));
    fill(this.confirm, label, sum && ` · ${sum}`).disabled = false;
    this.#request = () => {
      const paid =
        (due || at_counter) && method.value
          ? { amount: amount(due || at_counter), method: method.selectedOptions[0].text }
          : undefined;
      const confirmed = { ...body, difference, method: paid && /** @type {Confirmation["method"]} */ (method.value) };
      return {
        write: (reason, key) => this.commit({ ...confirmed, reason }, key),
        instruction: paid && t(due ? "refund.done.take" : "refund.done.back", paid),
      };
    };
  }

  /**
   * @param {string} reason
   * @param {string} key
   */
  async send(reason, key) {
    if (this.#sent?.key !== key) this.#sent = this.#request && { key, ...this.#request() };
    if (!this.#sent) throw new Error(t("refund.select"));
    try {
      return await this.#sent.write(reason, key);
    } catch (error) {
      if (error instanceof Problem && ["CONFLICT", "HOLD_EXPIRED", "UNKNOWN_HOLD"].includes(error.reason)) {
        this.onrefused();
      }
      throw error;
    }
  }
}
