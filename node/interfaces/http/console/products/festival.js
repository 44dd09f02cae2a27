// The part of New event for a festival or conference: its days, passes, add-ons and workshops.

import { formDialog, submit } from "../ask.js";
import { iconButton, panel } from "../components.js";
import { bar, button, fill, h, input, mutedText, values } from "../dom.js";
import { icon } from "../icons.js";
import { language, t, time } from "../text.js";
import { defaultTypes, priceFields, readPrices } from "./fields.js";
import { capacityField, entryField, fieldGroup, kindText, productForm } from "./form.js";

/** @typedef {import("./form.js").Product} Product */

const DAY_MS = 86400000;
const DAYS_MAX = 21;

/** @param {Record<string, string>} form */
const dayCount = ({ first_day, last_day }) => (Date.parse(last_day || first_day) - Date.parse(first_day)) / DAY_MS + 1;

/** @param {Product} product */
const isPriced = ({ prices = {} }) => Object.values(prices).some(Boolean);

/**
 * Returns a ticket for each day and, if it has a price, the pass for all of them.
 * @param {Record<string, string>} form
 * @returns {Product[]}
 */
function tickets(form) {
  const [count, capacity] = [dayCount(form), Number(form.capacity)];
  const entry = /** @type {Product["entry"]} */ (form.entry);
  /** @param {number} at */
  const date = (at) => new Date(Date.parse(form.first_day) + at * DAY_MS).toISOString().slice(0, 10);
  /** @param {string} day */
  const dayName = (day) =>
    count > 7
      ? time(day, "UTC", "date")
      : new Date(day).toLocaleDateString(language, { weekday: "long", timeZone: "UTC" });
  const days = Array.from({ length: Math.min(count, DAYS_MAX) }, (_, at) => ({
    kind: /** @type {const} */ ("admission"),
    name: count === 1 ? t("festival.admission") : dayName(date(at)),
    capacity,
    prices: readPrices(form, defaultTypes(), "day"),
    from: `${date(at)}T${form.opens}`,
    until: `${date(form.closes <= form.opens ? at + 1 : at)}T${form.closes}`,
    entry: entry === "once_a_day" ? "once" : entry,
  }));
  /** @type {Product} */
  const pass = {
    kind: "pass",
    name: t("festival.pass.name", { count }),
    capacity,
    prices: readPrices(form, defaultTypes(), "pass"),
    includes: days.map(({ name }) => name),
    entry,
  };
  return count > 1 && isPriced(pass) ? [pass, ...days] : days;
}

/** @type {import("./kinds.js").Kind["newEvent"]} */
export function newEvent(_, draft) {
  /** @type {Product[]} */
  let extras = [];
  const list = h("ul", { class: "rows" });
  const current = () => values(/** @type {HTMLFormElement} */ (element.closest("form")));

  /** @param {Product[]} products */
  function setExtras(products) {
    extras = products;
    const rows = extras.map((product) =>
      h(
        "li",
        {},
        h("div", { class: "grow" }, h("strong", {}, product.name), mutedText(kindText(product))),
        iconButton("edit", t("products.edit", { name: product.name ?? "" }), () => edit(product)),
        iconButton("trash", t("products.remove", { name: product.name ?? "" }), () =>
          setExtras(extras.filter((it) => it !== product)),
        ),
      ),
    );
    fill(list, rows);
    if (list.isConnected) list.dispatchEvent(new Event("input", { bubbles: true }));
  }

  /** @param {Product} product */
  function edit(product) {
    const { fields, read } = productForm(product, [...tickets(current()), ...extras], defaultTypes());
    const title = t(product.name ? "products.edit" : `products.add.${product.kind}`, { name: product.name ?? "" });
    formDialog(
      title,
      fields,
      async (form) => setExtras([...extras.filter((it) => it !== product), read(form)]),
      submit(t("save")),
    );
  }

  /** @param {"pass" | "add_on"} kind */
  const addButton = (kind) => button([icon("plus"), t(`products.add.${kind}`)], () => edit({ kind }));
  const passPrices = fieldGroup(t("festival.pass"), priceFields(defaultTypes(), {}, "pass"));
  const element = h(
    "div",
    { class: "form", oninput: () => (passPrices.hidden = dayCount(current()) === 1) },
    panel(
      { title: t("festival.days"), icon: "calendar" },
      h(
        "div",
        { class: "halves" },
        input(t("festival.first"), "first_day", { type: "date", max: "9000-12-31", required: true }),
        input(t("festival.last"), "last_day", { type: "date", max: "9000-12-31" }),
        input(t("terms.entry.from"), "opens", { type: "time", value: "10:00", required: true }),
        input(
          t("terms.entry.until"),
          "closes",
          { type: "time", value: "22:00", required: true },
          t("festival.closes.hint"),
        ),
        capacityField(t("festival.capacity"), undefined, t("festival.capacity.hint")),
        entryField(["once_a_day", "in_and_out", "unlimited"]),
      ),
    ),
    panel(
      { title: t("products.prices"), icon: "money", hint: t("festival.prices.hint") },
      fieldGroup(t("festival.day"), priceFields(defaultTypes(), {}, "day")),
      passPrices,
    ),
    panel(
      { title: t("festival.extras"), icon: "tag", hint: t("festival.extras.hint") },
      list,
      bar(addButton("add_on"), addButton("pass")),
    ),
  );

  setExtras(JSON.parse(draft?.extras ?? "[]"));
  passPrices.hidden = Boolean(draft && dayCount(draft) === 1);

  return {
    element,
    uses: ["currency"],
    draft: () => ({ extras: JSON.stringify(extras) }),
    describe(form) {
      const count = dayCount(form);
      if (!(count >= 1 && count <= DAYS_MAX)) throw new Error(t("festival.days.invalid", { count: DAYS_MAX }));
      return { types: defaultTypes(), products: [...tickets(form), ...extras] };
    },
  };
}
