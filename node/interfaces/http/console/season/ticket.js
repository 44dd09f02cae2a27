// Recognises season tickets, and says how they are shown and printed.

import { get } from "../api.js";
import { t } from "../text.js";

/** Begins the ID of each ticket type that the Season tickets page creates. */
export const SEASON_PREFIX = "season-";

/** @param {Api["TariffType"]} type */
export const isSeasonType = ({ ticket_type, restricted }) => restricted && ticket_type.startsWith(SEASON_PREFIX);

/** @param {Api["PrintedTicket"]} ticket */
export const hasSeasonCode = ({ code }) => /^S[0-9A-F]{56}$/.test(code ?? "");

/**
 * Returns an order's dates if it is a season ticket.
 * @param {`${Http.EventPath}/orders/${string}`} path
 * @param {AbortSignal} [signal]
 */
export async function seasonOf(path, signal) {
  const season = await get(`${path}/season`, signal);
  return season.parts.length ? season : undefined;
}

/**
 * Returns an event as it appears on a ticket or a receipt for its whole season.
 * @param {Api["EventSummary"]} event
 */
export const asSeason = (event) => ({
  ...event,
  name: t("season.ticket", { name: event.season ?? event.name }),
  starts_at: null,
});

/**
 * Adds up the receipts of a season ticket's dates. The first gives the number.
 * @param {Api["OrderReceipt"][]} receipts
 * @returns {Api["OrderReceipt"]}
 */
export function mergeReceipts(receipts) {
  /**
   * @template {Record<string, any>} T
   * @param {T[]} items
   * @param {(item: T) => unknown} keyOf
   * @param {string[]} amounts
   */
  function addUp(items, keyOf, ...amounts) {
    /** @type {Map<string, T>} */
    const sums = new Map();
    for (const item of items) {
      const key = JSON.stringify(keyOf(item));
      const sum = sums.get(key);
      sums.set(
        key,
        sum ? { ...sum, ...Object.fromEntries(amounts.map((name) => [name, sum[name] + item[name]])) } : item,
      );
    }
    return [...sums.values()];
  }
  return {
    ...addUp(receipts, () => 0, "total", "refund_owed")[0],
    lines: addUp(
      receipts.flatMap(({ lines }) => lines),
      ({ kind, names, ticket, tax_ppm }) => [kind, names, ticket.split("-")[1], tax_ppm],
      "amount",
    ),
    taxes: addUp(
      receipts.flatMap(({ taxes }) => taxes),
      ({ tax_ppm }) => tax_ppm,
      "net",
      "tax",
    ),
    payments: addUp(
      receipts.flatMap(({ payments }) => payments),
      ({ method, amount, is_credit }) => [method, amount > 0, is_credit],
      "amount",
    ),
  };
}
