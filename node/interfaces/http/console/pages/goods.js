// The organiser's sales of goods: their articles and stock, and the orders that are still to be collected.

import { get, withQuery } from "../api.js";
import { action, form, submit } from "../ask.js";
import { badge, callout, empty, panel } from "../components.js";
import { bar, button, card, fill, h, input, link, mutedText } from "../dom.js";
import { collection } from "../goods/collection.js";
import { articleDialog, articlesOf, createDialog, instructionsDialog, priceOf, stockOf } from "../goods/dialogs.js";
import { icon } from "../icons.js";
import { soleOrganiser } from "../setup/organiser.js";
import { table } from "../table.js";
import { browserZone, money, number, t } from "../text.js";

/**
 * Finds an order by its collection code, and lists the open ones.
 * @param {Page} page
 * @param {Api["EventEntry"]} sale
 */
async function collections(page, { event_id, time_zone }) {
  const path = /** @type {const} */ (`/v1/events/${event_id}/collections`);
  const stall = { event_id, zone: time_zone || browserZone, may: page.may };
  const [found, list] = [h("div", { role: "status" }), h("div", { class: "stack" })];
  async function load(after = 0) {
    const { orders, next } = await get(withQuery(path, { after }), page.signal);
    fill(
      list,
      orders.length ? orders.map((order) => collection(stall, order)) : mutedText(t("goods.waiting.none")),
      bar(
        after > 0 && action(t("goods.waiting.first"), () => load()),
        next ? action(t("goods.waiting.next"), () => load(next)) : null,
      ),
    );
  }
  const search = form(
    input(t("goods.code"), "code", { required: true, maxlength: 30, autocapitalize: "characters" }),
    submit(t("goods.find")),
    async ({ code }) => {
      const [order] = (await get(withQuery(path, { code }), page.signal)).orders;
      fill(found, order ? collection(stall, order, () => load()) : callout("bad", t("goods.code.unknown")));
    },
  );
  await load();
  return [search, found, h("h3", {}, t("goods.waiting")), list];
}

/**
 * @param {Page} page
 * @param {Api["EventEntry"]} sale
 */
async function salePanel(page, sale) {
  const { event_id, name, organiser, test_mode } = sale;
  const path = /** @type {const} */ (`/v1/events/${event_id}`);
  const [tariff, { products }, waiting] = await Promise.all([
    get(`${path}/tariff`, page.signal),
    get(`${path}/products`, page.signal),
    // A partner's box office may not list other sellers' orders, but can still sell.
    collections(page, sale).catch((error) => (error.reason === "FORBIDDEN" ? null : Promise.reject(error))),
  ]);
  const terms = tariff.goods ?? { instructions: "", articles: [] };
  const canEdit = page.may("events:manage");
  const rows = articlesOf(terms, products).flatMap(({ variants }) =>
    variants.map((variant) => {
      const [price, stock] = [priceOf(variant), stockOf(variant)];
      return [
        variant.product.name,
        price ? money(Math.round(Number(price) * 10 ** tariff.decimals), tariff) : t("goods.off_sale"),
        stock === null ? t("goods.uncounted") : number(stock),
        canEdit && action(t("goods.edit"), () => articleDialog(page, path, variant.product.id), "ghost small"),
      ];
    }),
  );
  return panel(
    { title: page.session.organiser || !organiser ? name : `${name} · ${organiser}`, icon: "shop" },
    bar(
      test_mode && badge(t("goods.test_mode")),
      page.may("counter:sell") && link(t("goods.counter"), `#/events/${event_id}/sell`, "button"),
      link(t("goods.orders"), `#/events/${event_id}/orders`, "button"),
      canEdit && [
        action(t("goods.add"), () => articleDialog(page, path)),
        button(t("goods.instructions"), () => instructionsDialog(page, path, terms.instructions)),
      ],
    ),
    table(name, [t("goods.article"), `#${t("goods.price")}`, `#${t("goods.stock")}`, ""], rows),
    waiting,
  );
}

/** @param {Page} page */
export async function open(page) {
  const { session, signal } = page;
  const all = (await get("/v1/events", signal)).events.sort((a, b) => b.event_id - a.event_id);
  const organiser = session.organiser || (all[0]?.organiser ?? (await soleOrganiser(session, signal)));
  const own = all.filter((event) => event.organiser === organiser);
  const sales = all.filter(({ sale_kind }) => sale_kind === "goods");
  page.heading({
    actions:
      page.may("events:manage") &&
      button([icon("plus"), t("goods.create")], () => createDialog(page, organiser, own), "primary"),
  });
  if (!sales.length) return card(null, empty("shop", t("goods.none"), t("goods.none.hint")));
  return Promise.all(sales.map((sale) => salePanel(page, sale)));
}
