// The fields of one product, and its description in a list.

import { check, field, h, input, mutedText, select } from "../dom.js";
import { language, t, time } from "../text.js";
import { priceFields, readPrices } from "./fields.js";

/** @typedef {Partial<Api["Product"]>} Product A listed product, or one that is not saved yet. */

/**
 * @param {string} legend
 * @param {Child[]} children
 */
export const fieldGroup = (legend, ...children) => h("fieldset", {}, h("legend", {}, legend), children);

/**
 * @param {string[]} limits
 * @param {string} [chosen]
 */
export const entryField = (limits, chosen = limits[0]) =>
  field(
    t("products.entry"),
    select(
      { name: "entry" },
      [...new Set([...limits, chosen])].map((limit) => [limit, t(`products.entry.${limit}`)]),
      chosen,
    ),
  );

/**
 * @param {string} label
 * @param {number} [value]
 * @param {string} [hint]
 */
export const capacityField = (label, value, hint) =>
  input(label, "capacity", { type: "number", min: 1, max: 10000000, required: true, value }, hint);

/**
 * Returns a checkbox for each product, and a function that reads the chosen names.
 * @param {string} key
 * @param {Product[]} products
 * @param {string[]} chosen
 */
export function productChecks(key, products, chosen = []) {
  const names = [...new Set([...products.map(({ name }) => name ?? ""), ...chosen])];
  const boxes = names.map((name, at) => check(name, `${key}.${at}`, chosen.includes(name)));
  return {
    element: fieldGroup(t(`products.${key}`), h("div", { class: "bar" }, boxes), mutedText(t(`products.${key}.hint`))),
    /** @param {Record<string, string>} form */
    read: (form) => names.filter((_, at) => form[`${key}.${at}`]),
  };
}

/**
 * Returns the fields that a product's kind has, and a function that reads them.
 * @param {Product} product
 * @param {Product[]} all The event's products.
 * @param {import("./fields.js").TicketType[]} types
 */
export function productForm(product, all, types) {
  const { kind, seated } = product;
  const isPass = kind === "pass";
  const hasEntry = !product.slots && kind !== "trip";
  const hasTimes = hasEntry && (!isPass || product.follows_days === false);
  // A line's fares multiply its list prices, so they have their own form.
  const priced = product.category === null || kind === "trip" ? [] : types;
  const relation = isPass ? "includes" : kind === "add_on" && !product.slots ? "requires" : null;
  const candidates = all.filter((other) =>
    isPass ? other.kind === "admission" : !["add_on", "trip"].includes(other.kind ?? ""),
  );
  const related = relation && productChecks(relation, candidates, product[relation]);
  /** @param {"from" | "until"} key */
  const timeField = (key) =>
    input(t(`terms.entry.${key}`), key, { type: "datetime-local", max: "9999-12-31T23:59", value: product[key] });
  const fields = [
    h(
      "div",
      { class: "halves" },
      input(t("products.name"), "name", { required: true, maxlength: 100, value: product.name }),
      !seated &&
        capacityField(
          t(product.slots ? "products.capacity.slot" : "products.capacity"),
          product.capacity,
          product.taken ? t("products.taken", { count: product.taken }) : undefined,
        ),
    ),
    priced.length > 0 && fieldGroup(t("products.prices"), priceFields(priced, product.prices)),
    related?.element,
    hasTimes && h("div", { class: "pair" }, timeField("from"), timeField("until")),
    hasEntry &&
      h(
        "div",
        { class: "halves" },
        entryField([...(isPass ? [] : ["once"]), "once_a_day", "in_and_out", "unlimited"], product.entry),
        input(
          t("terms.key.doors"),
          "doors",
          { value: product.doors?.join(", ") },
          t(kind === "add_on" ? "products.doors.hint" : "terms.doors.hint"),
        ),
      ),
  ];
  /**
   * @param {Record<string, string>} form
   * @returns {Product}
   */
  const read = (form) => ({
    id: product.id,
    kind,
    name: form.name.trim(),
    capacity: seated ? undefined : Number(form.capacity),
    prices: readPrices(form, priced),
    from: form.from,
    until: form.until,
    entry: /** @type {Product["entry"]} */ (form.entry),
    doors: form.doors
      ?.split(/[,;，；、]/)
      .map((door) => door.trim())
      .filter(Boolean),
    ...(relation && { [relation]: related?.read(form) }),
  });
  return { fields, read };
}

/**
 * Says what a product is, and what it includes or needs.
 * @param {Product} product
 */
export function kindText({ kind, includes = [], requires = [] }) {
  const type = includes.length ? "conjunction" : "disjunction";
  const names = new Intl.ListFormat(language, { type }).format([...includes, ...requires]);
  return names ? t(`products.about.${kind}`, { names }) : t(`products.kind.${kind}`);
}

/** @param {Product} product */
export function validityText(product) {
  if (product.slots) return t("products.slots", { count: product.slots });
  const [from, until] = [product.from, product.until].map((local) => (local ? time(`${local}Z`, "UTC", "day") : ""));
  return from && until
    ? `${from} – ${until}`
    : t(`products.valid.${from ? "from" : until ? "until" : "any"}`, { from, until });
}
