// The prices of a season ticket. Each date's price list has its share, as a ticket type for the member class `season`.

import { get, send } from "../api.js";
import { form, notify, rethrowPartial, submit } from "../ask.js";
import { panel } from "../components.js";
import { h, link } from "../dom.js";
import { currencyFields, defaultTypes } from "../products/fields.js";
import { pathOf } from "../setup/performances.js";
import { table } from "../table.js";
import { nameOf, needsCode } from "../terms/draft.js";
import { decimal, plainAmount, t } from "../text.js";
import { minorUnits } from "../till/amount.js";
import { SEASON_PREFIX } from "./ticket.js";

/** @typedef {import("../terms/draft.js").Row} Row */

/** @param {Row} list */
const decimalsOf = ({ currency, decimals }) =>
  Number(
    decimals ?? new Intl.NumberFormat("en", { style: "currency", currency }).resolvedOptions().maximumFractionDigits,
  );

/** @param {Row} type */
function seasonType({ id, name = id }) {
  const names = typeof name === "string" ? { en: name } : name;
  const plain = names.en ?? Object.values(names)[0];
  return {
    id: SEASON_PREFIX + id,
    name: { en: `${plain} season ticket`, zh: `${names.zh ?? plain}套票` },
    members: ["season"],
  };
}

/**
 * Returns a date's share of a price. The shares add up to the price exactly.
 * @param {string} typed
 * @param {Row} list
 * @param {number} at
 * @param {number} count
 */
function shareOf(typed, list, at, count) {
  const decimals = decimalsOf(list);
  const step = Math.round(Number(list.step ?? 0) * 10 ** decimals) || 1;
  const steps = minorUnits(typed, decimals) / step;
  if (!Number.isInteger(steps)) throw new Error(t("season.price.bad", { text: typed }));
  return plainAmount((Math.floor(steps / count) + Number(at < steps % count)) * step, { decimals });
}

/**
 * Gives a ticket type these prices by category. A type without any is removed.
 * @param {Row} list
 * @param {Row} type
 * @param {string[][]} prices
 */
function setPrices(list, type, prices) {
  for (const [category, price] of prices) {
    if (price) (list.prices[category] ??= {})[type.id] = price;
    else delete list.prices[category]?.[type.id];
  }
  /** @type {Row[]} */
  const types = list.type;
  if (!Object.values(list.prices).some((row) => type.id in row)) list.type = types.filter(({ id }) => id !== type.id);
  else if (!types.some(({ id }) => id === type.id)) types.push(type);
}

/**
 * @param {Page} page
 * @param {{event_id: number}[]} dates Those that a season ticket includes.
 */
export async function seasonPrices(page, dates) {
  const all = await Promise.all(dates.map((date) => get(`${pathOf(date)}/terms`, page.signal)));
  const lists = all.map(({ prices }) => (prices.text ? /** @type {Row} */ (prices.values) : undefined));
  const model = lists.find(Boolean);
  const { categories } = all[0];
  /** @type {Row[]} */
  const types = model?.type.filter((/** @type {Row} */ type) => !type.members && !needsCode(type)) ?? defaultTypes();

  /**
   * @param {string} category
   * @param {Row} type
   */
  function total(category, { id }) {
    const shares = lists.flatMap((list) => list?.prices[category]?.[SEASON_PREFIX + id] ?? []);
    return model && shares.length
      ? shares.reduce((sum, share) => sum + Number(share), 0).toFixed(decimalsOf(model))
      : "";
  }
  const rows = categories.flatMap((category, index) =>
    types.map((type, position) => {
      const field = (/** @type {string} */ kind, value = "") =>
        h("input", {
          name: `${kind}.${index}.${type.id}`,
          value,
          inputmode: "decimal",
          autocomplete: "off",
          placeholder: t("products.unsold"),
          "aria-label": `${t(`season.price.${kind}`)}: ${category}, ${nameOf(type)}`,
        });
      const single = model?.prices[category]?.[type.id];
      return [
        position === 0 && h("strong", {}, category),
        nameOf(type),
        model ? single && decimal(single, model.currency) : field("single"),
        field("season", total(category, type)),
      ];
    }),
  );

  /** @param {Record<string, string>} given */
  async function save(given) {
    const first = model ?? { currency: given.currency, ...(given.tax && { tax: given.tax }), type: [], prices: {} };
    const edited = lists.map((saved, at) => {
      const list = structuredClone(saved ?? first);
      for (const kind of model ? ["season"] : ["single", "season"]) {
        for (const type of types) {
          const prices = categories.map((category, index) => {
            const typed = given[`${kind}.${index}.${type.id}`].trim();
            return [category, typed && shareOf(typed, list, at, kind === "single" ? 1 : lists.length)];
          });
          setPrices(
            list,
            kind === "single" ? type : { ...(type.tax && { tax: type.tax }), ...seasonType(type) },
            prices,
          );
        }
        if (!list.type.length) throw new Error(t("season.price.needed"));
      }
      return list;
    });
    for (const [at, values] of edited.entries()) {
      const body = { prices: { base: all[at].prices.text, values } };
      await send("PATCH", `${pathOf(dates[at])}/terms`, body).catch(at ? rethrowPartial : null);
    }
    notify(t("saved"));
    await page.reload();
  }
  const headings = ["band", "type", "single", "season"].map((name) => t(`season.price.${name}`));
  return panel(
    {
      title: t("season.prices"),
      icon: "tag",
      hint: t("season.prices.hint", { count: dates.length }),
      actions: model && link(t("season.prices.single"), `#/events/${dates[0].event_id}/prices`, "button"),
    },
    form(
      [!model && currencyFields(page.zone), table(t("season.prices"), headings, rows)],
      submit(t("season.prices.save")),
      save,
    ),
  );
}
