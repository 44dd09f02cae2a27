// The price fields that the forms for all kinds of product share.

import { field, h, input, select } from "../dom.js";
import { PRESETS, currencies, guessCurrency } from "../terms/prices.js";
import { inLanguage, t } from "../text.js";

/** @typedef {{id: string, name?: string | Record<string, string>, names?: Record<string, string>}} TicketType */

/** Returns the ticket types of a new event. Those that get no price are left out of its price list. */
export const defaultTypes = () => PRESETS.slice(0, 3);

/** @param {TicketType} type */
export function typeName({ id, name, names }) {
  const texts = typeof name === "string" ? { "": name } : (name ?? names ?? {});
  return inLanguage(texts) || texts[""] || id;
}

/**
 * @param {TicketType[]} types
 * @param {Record<string, string>} prices
 */
export const priceFields = (types, prices = {}, prefix = "price") =>
  h(
    "div",
    { class: "pair" },
    types.map((type) =>
      input(typeName(type), `${prefix}.${type.id}`, {
        inputmode: "decimal",
        value: prices[type.id],
        placeholder: t("products.unsold"),
      }),
    ),
  );

/**
 * @param {Record<string, string>} form
 * @param {TicketType[]} types
 */
export const readPrices = (form, types, prefix = "price") =>
  Object.fromEntries(types.map(({ id }) => [id, form[`${prefix}.${id}`]?.trim() ?? ""]));

/** @param {string} zone */
export const currencyFields = (zone) =>
  h(
    "div",
    { class: "halves" },
    field(t("terms.key.currency"), select({ name: "currency" }, currencies(), guessCurrency(zone))),
    input(t("products.tax"), "tax", { inputmode: "decimal", placeholder: "0" }),
  );
