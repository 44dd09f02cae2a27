// An order's timeline: who did what, and which messages went out.
//
// A *reversal* takes tickets or money back, as in a refund or an exchange. `step.by` names the staff member who acted.

import { get } from "../api.js";
import { problemBox } from "../ask.js";
import { badge, callout, panel } from "../components.js";
import { h, link, refill } from "../dom.js";
import { reasonButton } from "../refund.js";
import { money, seatName, t, timeElement, word } from "../text.js";

/** @type {Record<string, string>} */
const TONES = { sent: "good", failed: "bad", not_sent: "warn" };
const PAUSE_MS_MAX = 30000;

/**
 * @param {OrderView} view
 * @param {Api["TimelineStep"]} step
 * @param {string} seller
 * @returns {Child}
 */
function describe(view, step, seller) {
  const { page, order, tariff } = view;
  const { kind, message, exchange } = step;
  const related =
    exchange &&
    h(
      "p",
      {},
      link(
        t(kind === "reversal" ? "timeline.new_order" : "timeline.old_order"),
        `#/events/${exchange.event_id}/orders/${exchange.order_id}`,
      ),
    );
  const reversal = step.reversal != null && order.reversals?.[step.reversal];
  if (reversal) {
    // The reason "requested" covers refunds and exchanges. An exchange by staff has `exchange` set and gets its own
    // title below, so any other request by staff is a refund.
    const isRefund = step.by && reversal.reason === "requested";
    const title =
      step.detail === "void"
        ? t("timeline.voided")
        : isRefund
          ? t("timeline.reversal")
          : word("reversal", reversal.reason);
    return [
      reasonButton(view, Number(step.reversal)),
      h(
        "b",
        {},
        exchange ? t("timeline.exchanged") : title,
        reversal.amount > 0 && ` · ${money(reversal.amount, tariff)}`,
      ),
      reversal.places.map((place) => h("p", {}, seatName(place))),
      reversal.note && h("p", {}, t("order.reason.given", { note: reversal.note })),
      related,
    ];
  }
  if (message) {
    return [
      t("timeline.message", {
        channel: word("timeline.channel", message.channel),
        topic: word("timeline.topic", step.detail),
      }),
      " ",
      badge(word("timeline.state", message.state), TONES[message.state]),
      // A webhook's error is shown only to staff who manage the event.
      message.cause &&
        (message.channel !== "webhook" || page.may("events:manage")) &&
        h("p", { lang: "en" }, message.cause),
    ];
  }
  if (step.method) {
    if (step.detail === "credit") return `${t("receipt.credit")} · ${money(Math.abs(step.amount), tariff)}`;
    return t(step.amount > 0 ? "timeline.taken" : "timeline.paid_out", {
      amount: money(Math.abs(step.amount), tariff),
      method: word("till.method", step.method),
    });
  }
  if (kind === "imported" && step.detail === "undone") return t("timeline.import_undone");
  if (kind === "sold" || kind === "imported") {
    const byCards = order.paid_by_gift_cards;
    return [
      h("b", {}, t(`timeline.${exchange ? "sold_in_exchange" : kind}`)),
      seller && ` · ${seller}`,
      byCards > 0 && h("p", {}, t("order.by_gift_card", { amount: money(byCards, tariff) })),
      related,
    ];
  }
  return t(`timeline.${kind}`, { ticket: step.ticket, gate: step.detail });
}

/**
 * Keeps itself up to date while a message is waiting.
 * @param {OrderView} view
 * @param {string} seller
 */
export async function timeline(view, seller) {
  const { signal, zone } = view.page;
  const list = h("ol", { class: "timeline" });
  let endsInExchange = false;
  let isSuppressed = false;
  /** @param {number} pauseMs */
  async function load(pauseMs) {
    const { steps, is_address_suppressed } = await get(`${view.path}/timeline`, signal);
    isSuppressed = is_address_suppressed;
    endsInExchange = Boolean(steps.findLast(({ kind }) => kind === "reversal")?.exchange);
    refill(list, steps, () =>
      steps.map((step) =>
        h(
          "li",
          {},
          describe(view, step, seller),
          h("small", {}, step.by && `${step.by} · `, timeElement(step.at, zone)),
        ),
      ),
    );
    if (steps.some(({ message }) => message?.state === "waiting")) loadLater(pauseMs);
  }
  /** @param {number} pauseMs */
  function loadLater(pauseMs) {
    const next = Math.min(2 * pauseMs, PAUSE_MS_MAX);
    setTimeout(() => signal.aborted || load(next).catch(() => loadLater(next)), pauseMs);
  }
  const problem = await load(500).then(
    () => null,
    (error) => problemBox(error, view.page.reload),
  );
  const warning = isSuppressed ? callout("warn", t("consent.suppressed.hint")) : null;
  return { element: panel({ title: t("timeline.title"), icon: "clock" }, warning, problem ?? list), endsInExchange };
}
