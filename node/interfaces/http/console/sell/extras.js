// What other features add to the counter, above the cart's lines.

import { h } from "../dom.js";
import { memberLookup } from "../members/counter.js";

/**
 * @typedef {object} Counter
 * @property {Page} page
 * @property {Api["Tariff"]} tariff
 * @property {HTMLSelectElement} allTypes The ticket type of new places.
 * @property {import("./cart.js").Cart} cart
 * @property {import("../hall.js").Hall | null} hall `null` if the event has no seats.
 */

/** @type {((counter: Counter) => Child | Promise<Child>)[]} */
const EXTRAS = [memberLookup];

/** @param {Counter} counter */
export async function extras(counter) {
  const shown = (await Promise.all(EXTRAS.map((extra) => extra(counter)))).filter(Boolean);
  return shown.length > 0 && h("div", { class: "stack" }, shown);
}
