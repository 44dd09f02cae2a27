// The dialogs that set up a sale of goods and edit its articles. Each variant is one of the sale's products.

import { get, send, stepKey } from "../api.js";
import { formDialog, submit } from "../ask.js";
import { setUp, zoneField } from "../create.js";
import { bar, button, check, field, h, input, mutedText, select } from "../dom.js";
import { currencies, guessCurrency } from "../terms/prices.js";
import { browserZone, t } from "../text.js";

/** The capacity of a variant whose stock is not counted. */
const UNCOUNTED = 100_000;
const TYPE = "item";
const NAMES = { en: "Item", de: "Artikel", es: "Artículo", fr: "Article", ja: "商品", zh: "商品" };

/** @typedef {import("../ask.js").Submit} Submit */
/** @typedef {{name: string, has_stock: boolean, product: Api["Product"]}} Variant */
/** @typedef {{name: string, variants: Variant[]}} Article */

/**
 * Joins a sale's terms with its products. A product that the terms do not list is an article of its own.
 * @param {Api["GoodsTerms"]} terms
 * @param {Api["Product"][]} products
 * @returns {Article[]}
 */
export function articlesOf(terms, products) {
  const unlisted = new Map(products.map((product) => [product.id, product]));
  const listed = terms.articles.map(({ name, variants }) => ({
    name,
    variants: variants.flatMap(({ product_id, name, has_stock }) => {
      const product = unlisted.get(product_id);
      unlisted.delete(product_id);
      return product ? [{ name, has_stock, product }] : [];
    }),
  }));
  const others = [...unlisted.values()].map((product) => ({
    name: product.name,
    variants: [{ name: "", has_stock: product.capacity < UNCOUNTED, product }],
  }));
  return [...listed.filter(({ variants }) => variants.length), ...others];
}

/** @param {Variant} variant */
export const stockOf = ({ has_stock, product }) => (has_stock ? product.capacity - product.taken : null);

/** @param {Variant} variant */
export const priceOf = ({ product }) => Object.values(product.prices)[0] ?? "";

/** @param {Article} [article] */
function articleFields(article) {
  const rows = h("div", { class: "stack" });
  /** @param {Variant} [variant] */
  function addRow(variant) {
    const at = rows.children.length;
    const price = { type: "number", min: 0, step: "any", value: variant ? priceOf(variant) : "" };
    const stock = { type: "number", min: 0, max: UNCOUNTED - 1, value: (variant && stockOf(variant)) ?? "" };
    rows.append(
      h(
        "div",
        { class: "inset" },
        input(t("goods.variant"), `variant.${at}`, { maxlength: 30, value: variant?.name ?? "" }),
        h(
          "div",
          { class: "halves" },
          input(t("goods.price"), `price.${at}`, { ...price, required: at === 0 && !variant }),
          input(t("goods.stock"), `stock.${at}`, { ...stock, placeholder: t("goods.uncounted") }),
        ),
      ),
    );
  }
  for (const variant of article?.variants ?? [undefined]) addRow(variant);
  return [
    input(t("goods.article"), "article", { required: true, maxlength: 60, value: article?.name ?? "" }),
    rows,
    bar(button(t("goods.variant.add"), () => addRow(), "small")),
    mutedText(t("goods.variant.hint")),
  ];
}

/**
 * Returns each variant of the form, with the edit of its product. A new row that was left blank is skipped.
 * @param {Record<string, string>} given
 * @param {string} type The ticket type that has the prices.
 * @param {Article} [article]
 */
function readVariants(given, type, article) {
  const variants = [];
  for (let at = 0; `variant.${at}` in given; at++) {
    const [name, price, stock] = ["variant", "price", "stock"].map((key) => given[`${key}.${at}`].trim());
    const old = article?.variants[at]?.product;
    if (!old && !name && !price && !stock) continue;
    const capacity = stock ? (old?.taken ?? 0) + Number(stock) : Math.max(UNCOUNTED, old?.capacity ?? 0);
    if (!old && !price) throw new Error(t("goods.price.missing"));
    if (!capacity) throw new Error(t("goods.stock.none"));
    const productName = [given.article.trim(), name].filter(Boolean).join(" · ");
    const edit = { id: old?.id, name: productName, capacity, prices: { [type]: price } };
    variants.push({ name, has_stock: Boolean(stock), edit });
  }
  if (variants.length > 1 && variants.some(({ name }) => !name)) throw new Error(t("goods.variant.missing"));
  return variants;
}

/**
 * Returns an article for the sale's terms, once its products have been saved.
 * @param {Http.EventPath} path
 * @param {string} name
 * @param {ReturnType<typeof readVariants>} variants
 */
async function savedArticle(path, name, variants) {
  const { products } = await get(`${path}/products`);
  return {
    name,
    variants: variants.flatMap(({ name, has_stock, edit }) =>
      products.filter((it) => it.name === edit.name).map(({ id }) => ({ product_id: id, name, has_stock })),
    ),
  };
}

/** @param {string} instructions */
const instructionsField = (instructions) =>
  field(
    t("goods.instructions"),
    h("textarea", { name: "instructions", rows: 2, maxlength: 300, required: true }, instructions),
    t("goods.instructions.hint"),
  );

/**
 * @param {string} organiser
 * @param {Record<string, string>} given
 * @param {string} key
 */
async function create(organiser, given, key) {
  const { name, zone, currency, tax, instructions } = given;
  const variants = readVariants(given, TYPE);
  const { event_id } = await send(
    "POST",
    "/v1/events-from-products",
    {
      event: { name: name.trim(), organiser, time_zone: zone, test_mode: Boolean(given.test) },
      edits: { currency, tax, types: [{ id: TYPE, name: NAMES }], products: variants.map(({ edit }) => edit) },
    },
    key,
  );
  await setUp({ event_id }, key, "#/goods", async (path, nextKey) => {
    const articles = [await savedArticle(path, given.article, variants)];
    await send("PUT", `${path}/policy`, "[returns]\n", nextKey());
    await send("PUT", `${path}/goods-terms`, { instructions, articles }, nextKey());
    await send("PUT", `${path}/listing`, { zone }, nextKey());
    await send("POST", `${path}/open`, undefined, nextKey());
  });
}

/**
 * @param {Page} page
 * @param {string} organiser
 * @param {Api["EventEntry"][]} events
 */
export function createDialog(page, organiser, events) {
  const zone = events.find(({ time_zone }) => time_zone?.includes("/"))?.time_zone ?? browserZone;
  const isTest = events.length > 0 && events.every(({ test_mode }) => test_mode);
  formDialog(
    t("goods.create"),
    [
      input(t("column.name"), "name", { required: true, maxlength: 200, value: t("goods.name") }),
      !page.session.organiser && input(t("event.organiser"), "organiser", { maxlength: 200, value: organiser }),
      h(
        "div",
        { class: "halves" },
        field(t("terms.key.currency"), select({ name: "currency" }, currencies(), guessCurrency(zone))),
        input(t("goods.tax"), "tax", { type: "number", min: 0, max: 100, step: "any", required: true }),
      ),
      instructionsField(""),
      articleFields(),
      zoneField(zone),
      check(t("goods.test_mode"), "test", isTest),
      mutedText(t("goods.create.hint")),
    ],
    (given, key) => create(given.organiser?.trim() ?? organiser, given, key).then(page.reload),
    submit(t("goods.create.confirm")),
  );
}

/**
 * Reads the sale again, because the stock changes with every purchase.
 * @param {Page} page
 * @param {Http.EventPath} path
 * @param {number} [productId] One of the article's products, unless the article is new.
 */
export async function articleDialog(page, path, productId) {
  const [{ goods }, list] = await Promise.all([get(`${path}/tariff`), get(`${path}/products`)]);
  if (!goods) return page.reload();
  const article = articlesOf(goods, list.products).find((it) => it.variants.some((it) => it.product.id === productId));
  /** @type {Submit} */
  async function save(given, key) {
    const variants = readVariants(given, list.types[0]?.id ?? TYPE, article);
    const edits = { products: variants.map(({ edit }) => edit), plan_version: list.plan_version };
    await send("POST", `${path}/products`, edits, key);
    const saved = await savedArticle(path, given.article, variants);
    const { instructions, articles } = (await get(`${path}/tariff`)).goods ?? { instructions: "", articles: [] };
    const ids = new Set(saved.variants.map(({ product_id }) => product_id));
    const at = articles.findIndex(({ variants }) => variants.some(({ product_id }) => ids.has(product_id)));
    const body = { instructions, articles: at < 0 ? [...articles, saved] : articles.with(at, saved) };
    await send("PUT", `${path}/goods-terms`, body, stepKey(key, 1));
    return page.reload();
  }
  formDialog(t(article ? "goods.edit" : "goods.add"), articleFields(article), save, submit(t("goods.save")));
}

/**
 * @param {Page} page
 * @param {Http.EventPath} path
 * @param {string} current
 */
export function instructionsDialog(page, path, current) {
  /** @type {Submit} */
  async function save({ instructions }, key) {
    const { goods } = await get(`${path}/tariff`);
    await send("PUT", `${path}/goods-terms`, { instructions, articles: goods?.articles ?? [] }, key);
    return page.reload();
  }
  formDialog(t("goods.instructions"), instructionsField(current), save, submit(t("goods.save")));
}
