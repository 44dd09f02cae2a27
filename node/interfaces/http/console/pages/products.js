// An event's products: what it sells, how many, for how much and when they admit.

import { get } from "../api.js";
import { action, formDialog, submit } from "../ask.js";
import { badge, iconButton, panel } from "../components.js";
import { bar, button, h, link, mutedText, values } from "../dom.js";
import { icon } from "../icons.js";
import { typeName } from "../products/fields.js";
import { kindText, productChecks, productForm, validityText } from "../products/form.js";
import { KINDS, loadKind } from "../products/kinds.js";
import { onlinePanel } from "../products/online.js";
import { saveProducts } from "../products/save.js";
import { changeSections } from "../section-status.js";
import { table } from "../table.js";
import { decimal, number, t } from "../text.js";

/**
 * @param {Page} page
 * @param {Api["ProductList"]} listing
 * @param {import("../products/form.js").Product} product
 */
function edit(page, listing, product) {
  const { fields, read } = productForm(product, listing.products, listing.types);
  const isNew = product.id === undefined;
  const passes = listing.products.filter(({ follows_days }) => follows_days && isNew && product.kind === "admission");
  const joined = productChecks("passes", passes);
  // Only changed fields are sent, so that a colleague's edits of the others are kept.
  const initial = read(values(h("form", {}, fields)));
  formDialog(
    t(isNew ? `products.add.${product.kind}` : "products.edit", { name: product.name ?? "" }),
    [fields, passes.length > 0 && joined.element],
    async (form, key) => {
      const edited = read(form);
      const longer = passes
        .filter(({ name }) => joined.read(form).includes(name))
        .map(({ id, includes }) => ({ id, includes: [...includes, edited.name ?? ""] }));
      const own = isNew ? edited : { ...changes(initial, edited), id: product.id };
      await saveProducts(page, listing, { products: [own, ...longer] }, key);
      await page.reload();
    },
    submit(t("save")),
  );
}

/**
 * @param {Record<string, unknown>} before
 * @param {Record<string, unknown>} after
 */
const changes = (before, after) =>
  Object.fromEntries(
    Object.entries(after).filter(([key, value]) => JSON.stringify(value) !== JSON.stringify(before[key])),
  );

/**
 * @param {Page} page
 * @param {Api["ProductList"]} listing
 * @param {Api["Product"]} product
 */
function buttons(page, listing, product) {
  const { id, name, sections, status } = product;
  if (status === "cancelled" || !page.may("events:manage")) return null;
  /**
   * @param {string} symbol
   * @param {"open" | "closed" | "cancelled"} status
   */
  function statusButton(symbol, status) {
    const change = async () => (await changeSections(page.event.event_id, { status, sections, name })) && page.reload();
    const label = t(`products.set.${status}`, { name });
    return Object.assign(action(icon(symbol), change, "ghost square"), { ariaLabel: label, title: label });
  }
  const remove = () =>
    formDialog(t("products.remove", { name }), mutedText(t("products.remove.hint")), async (_, key) => {
      await saveProducts(page, listing, { products: [{ id, remove: true }] }, key);
      await page.reload();
    });
  return [
    iconButton("edit", t("products.edit", { name }), () => edit(page, listing, product)),
    sections.length > 0 && (status === "open" ? statusButton("pause", "closed") : statusButton("play", "open")),
    sections.length > 0 && statusButton("close", "cancelled"),
    !product.taken && listing.products.length > 1 && iconButton("trash", t("products.remove", { name }), remove),
  ];
}

/**
 * @param {Page} page
 * @param {Api["ProductList"]} listing
 * @param {Api["Product"]} product
 */
function row(page, listing, product) {
  const { name, status, prices, capacity, kind } = product;
  const amounts = listing.types
    .filter(({ id }) => id in prices)
    .map((type) => h("div", {}, `${typeName(type)} ${decimal(prices[type.id], listing.currency)}`));
  const hasOwnPrices = listing.currency && product.category !== null && kind !== "trip";
  return [
    h(
      "div",
      {},
      h("strong", {}, name),
      status !== "open" && [" ", badge(t(`products.status.${status}`), status === "closed" ? "warn" : "bad")],
      mutedText(kindText(product)),
    ),
    h("div", {}, validityText(product), mutedText(t(`products.entry.${product.entry}`))),
    hasOwnPrices
      ? h("div", {}, amounts.length ? amounts : t("products.unsold"))
      : kind === "trip"
        ? t("products.fares")
        : link(t("products.price_list"), `${page.href}/prices`),
    product.slots ? t("products.per_slot", { count: capacity }) : `${number(product.taken)} / ${number(capacity)}`,
    buttons(page, listing, product),
  ];
}

/** @param {Page} page */
export async function open(page) {
  const listing = await get(`${page.path}/products`, page.signal);
  const panels = await Promise.all(
    Object.keys(KINDS).map(async (kind) => (await loadKind(kind)).panels?.(page, listing, () => page.reload())),
  );
  const days = listing.products.filter(({ kind }) => kind === "admission");
  /** @param {"admission" | "pass" | "add_on"} kind */
  const addButton = (kind) => button([icon("plus"), t(`products.add.${kind}`)], () => edit(page, listing, { kind }));
  return [
    panel(
      {
        title: t("page.products"),
        icon: "ticket",
        hint: t(page.event.series_id ? "products.hint.series" : "products.hint"),
      },
      table(
        t("page.products"),
        [t("products.name"), t("products.valid"), t("products.prices"), `#${t("products.places")}`, ""],
        listing.products.map((product) => row(page, listing, product)),
      ),
      page.may("events:manage") &&
        bar(!listing.stops.length && addButton("admission"), days.length > 0 && addButton("pass"), addButton("add_on")),
    ),
    panels,
    !listing.stops.length && (await onlinePanel(page, listing)),
  ];
}
