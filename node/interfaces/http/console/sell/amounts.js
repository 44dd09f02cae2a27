// The counter's controls for prices that the buyer chooses: a donation, or a pay-what-you-want ticket.

import { bar, button, field, h } from "../dom.js";
import { money, t } from "../text.js";

/**
 * @param {{currency: string, decimals: number}} unit
 * @param {number | null} amount In minor units.
 * @param {(amount: number) => unknown} onchoose
 */
export function amountField({ currency, decimals }, amount, onchoose) {
  const value = amount === null ? "" : (amount / 10 ** decimals).toFixed(decimals);
  const control = h("input", { type: "number", min: 0, step: (10 ** -decimals).toFixed(decimals), value });
  const choose = () =>
    control.value && control.reportValidity() && onchoose(Math.round(control.valueAsNumber * 10 ** decimals));
  control.onchange = choose;
  return field(t("donations.amount", { currency }), control);
}

/**
 * Offers the suggested amounts of a sale of donations, and any other.
 * @param {import("./extras.js").Counter} counter
 */
export function donationAmounts({ tariff, cart }) {
  /** @param {number} amount */
  const give = (amount) => cart.fill({ section: 0, quantity: 1, amount });
  if (!tariff.donation) return null;
  const suggested = (tariff.donation.suggested ?? []).map((amount) =>
    button(money(amount, tariff), () => give(amount)),
  );
  const other = h("div", {}, amountField(tariff, null, give));
  // The cart's line has its own field.
  cart.addEventListener("change", () => (other.hidden = Boolean(cart.held)));
  return [bar(suggested), other];
}
