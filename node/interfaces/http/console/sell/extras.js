// What other features add to the counter, above the cart's lines.

import { bar, h, link } from "../dom.js";
import { memberLookup } from "../members/counter.js";
import { donationAmounts } from "./amounts.js";

/**
 * @typedef {object} Counter
 * @property {Page} page
 * @property {Api["Tariff"]} tariff
 * @property {HTMLSelectElement} allTypes The ticket type of new places.
 * @property {import("./cart.js").Cart} cart
 * @property {import("../hall.js").Hall | null} hall `null` if the event has no seats.
 */

/**
 * Leads to the organiser's products that are not admissions. Leaving would release the cart, so it must be empty.
 * @param {Counter} counter
 */
function otherSales({ tariff, cart }) {
  if (!tariff.extras.length) return null;
  const links = tariff.extras.map(({ event_id, name }) => link(name, `#/events/${event_id}/sell`, "button ghost"));
  const element = h("div", {}, bar(links));
  cart.addEventListener("change", () => (element.hidden = Boolean(cart.held)));
  return element;
}

/** @type {((counter: Counter) => Child | Promise<Child>)[]} */
const EXTRAS = [memberLookup, donationAmounts, otherSales];

/** @param {Counter} counter */
export async function extras(counter) {
  const shown = (await Promise.all(EXTRAS.map((extra) => extra(counter)))).filter(Boolean);
  return shown.length > 0 && h("div", { class: "stack" }, shown);
}
