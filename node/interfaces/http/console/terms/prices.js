// The form for ticket types and their prices in each price band.

import { badge, panel } from "../components.js";
import { bar, fill, h } from "../dom.js";
import { table } from "../table.js";
import { language, t } from "../text.js";
import { isSame, nameOf } from "./draft.js";
import { Fields, addButton, grid, group, unique } from "./fields.js";

/** @typedef {import("./draft.js").Draft} Draft */
/** @typedef {import("./draft.js").Row} Row */

const TYPES = ["prices", "type"];
/** These carry both languages, because the shop's visitors may not read the console's. */
export const PRESETS = [
  { id: "adult", name: { en: "Adult", zh: "成人" } },
  { id: "child", name: { en: "Child", zh: "儿童" } },
  { id: "concession", name: { en: "Concession", zh: "优待" } },
  { id: "student", name: { en: "Student", zh: "学生" } },
];
/** A first guess by time zone. */
const CURRENCIES = Object.entries({
  GBP: /London/,
  CHF: /Zurich/,
  SEK: /Stockholm/,
  NOK: /Oslo/,
  DKK: /Copenhagen/,
  PLN: /Warsaw/,
  CZK: /Prague/,
  CNY: /Shanghai|Urumqi/,
  HKD: /Hong_Kong/,
  TWD: /Taipei/,
  SGD: /Singapore/,
  JPY: /Tokyo/,
  INR: /Kolkata|Calcutta/,
  AUD: /Australia/,
  NZD: /Auckland/,
  CAD: /Toronto|Vancouver|Edmonton|Winnipeg|Halifax/,
  MXN: /Mexico/,
  BRL: /Sao_Paulo/,
  KRW: /Seoul/,
  ZAR: /Johannesburg/,
  USD: /America/,
});
/** An ID has at most 47 bytes, including the number that may make it unique. */
const ID_BYTES = 43;

/**
 * Returns the values with which a first price list starts.
 * @param {Page} page
 * @param {string[]} categories
 */
export const firstPrices = ({ zone, params }, categories) => ({
  currency: params.currency ?? guessCurrency(zone),
  type: [PRESETS[0]],
  prices: Object.fromEntries(categories.map((name) => [name, {}])),
});

/** @param {string} zone */
export const guessCurrency = (zone) => CURRENCIES.find(([, zones]) => zones.test(zone))?.[0] ?? "EUR";

export function currencies() {
  const names = new Intl.DisplayNames(language, { type: "currency" });
  return Intl.supportedValuesOf("currency").map((code) => [code, `${code} · ${names.of(code)}`]);
}

/**
 * Gives a ticket type another ID wherever it is used, or removes it there.
 * @param {Draft} draft
 * @param {string} old
 * @param {string | null} id
 */
export function replaceType(draft, old, id) {
  const rules = draft.rows(["prices", "rule"]);
  // A bundle's `of` counts tickets by type. A removed type stays in it, so that the offer does not change unnoticed.
  const bundles = id ? rules.map((rule) => rule.of ?? {}) : [];
  for (const byType of [...Object.values(draft.values.prices.prices), ...bundles].filter((one) =>
    Object.hasOwn(one, old),
  )) {
    const value = byType[old];
    delete byType[old];
    if (id) byType[id] = value;
  }
  /** @param {string[]} ids */
  const replaced = (ids) => ids.flatMap((one) => (one === old ? (id ?? []) : one));
  for (const row of [...rules, ...draft.rows(["prices", "fee"]), ...draft.rows(["policy", "entry"])]) {
    // Without its last type, the row would apply to all. It keeps that one, and the user gets an error to resolve.
    if (row.types && replaced(row.types).length) row.types = replaced(row.types);
  }
  const { groups, returns } = draft.values.policy;
  if (groups?.types) groups.types = replaced([groups.types].flat());
  if (returns?.never) returns.never = replaced(returns.never);
}

/**
 * @param {Draft} draft
 * @param {Row} type
 * @param {number} at
 * @param {() => void} onRenamed
 */
function typeRow(draft, type, at, onRenamed) {
  const fields = new Fields(draft, [...TYPES, at]);
  /** @type {string[]} */
  const savedIds = draft.saved.prices.text ? draft.initial.prices.type.map((/** @type {Row} */ one) => one.id) : [];
  // A preset's translation would not fit another name. Translations that somebody wrote are kept, and shown.
  const languages =
    typeof type.name === "object" && !PRESETS.some(({ name }) => isSame(name, type.name)) ? Object.keys(type.name) : [];
  // Finds the language that `nameOf` displays, by giving it a name whose translations are their own language tags.
  const shownLanguage = nameOf({ name: Object.fromEntries(languages.map((one) => [one, one])) });
  /**
   * Orders refer to the ID, so it follows the name only until the type is saved.
   * @param {string} name
   */
  function rename(name) {
    const isSaved = savedIds.includes(type.id);
    type.name = shownLanguage ? { ...type.name, [shownLanguage]: name } : name;
    if (!isSaved && name) {
      const lower = name.toLowerCase().replaceAll(":", " ");
      // Truncates to `ID_BYTES` of UTF-8 without splitting a character.
      const short = lower.slice(0, new TextEncoder().encodeInto(lower, new Uint8Array(ID_BYTES)).read).trim();
      const id = unique(short || type.id, [
        ...savedIds,
        ...draft.types.filter((other) => other !== type).map((other) => other.id),
      ]);
      replaceType(draft, type.id, id);
      type.id = id;
    }
    onRenamed();
  }
  const row = fields.row(
    t("terms.type", { number: at + 1 }),
    [
      fields.text("name", { value: nameOf(type), set: rename }),
      fields.more(
        ["id", "name"],
        grid(
          languages
            .filter((other) => other !== shownLanguage)
            .map((other) =>
              new Fields(draft, [...fields.path, "name"]).text(other, { label: `${t("terms.key.name")} (${other})` }),
            ),
          fields.count("most"),
          fields.amount("pay_up_to", { hint: t("terms.type.pay_up_to.hint") }),
          fields.percent("tax", { placeholder: draft.get(["prices", "tax", "rate"]) ?? "0" }),
          fields.time("from", { label: t("terms.type.from") }),
          fields.time("until", { label: t("terms.type.until") }),
        ),
        fields.words("codes", { label: t("terms.type.codes"), hint: t("terms.type.codes.hint") }),
        fields.channels(),
        fields.members(),
      ),
    ],
    draft.types.length > 1 ? () => replaceType(draft, type.id, null) : null,
  );
  row.classList.add("terms-type");
  return row;
}

/** @param {Draft} draft */
function priceTable(draft) {
  const rows = draft.saved.categories.map((category) => {
    const fields = new Fields(draft, ["prices", "prices", category]);
    const unsold = badge(t("terms.unsold"), "warn");
    const updateUnsoldBadge = () => (unsold.hidden = draft.types.some(({ id }) => fields.get(id)));
    updateUnsoldBadge();
    const cells = draft.types.map((type) => {
      /** @param {string} price */
      const set = (price) => {
        fields.set(type.id, price);
        draft.order.category = category;
        updateUnsoldBadge();
      };
      return fields.text(
        type.id,
        { label: `${category}, ${nameOf(type)}`, placeholder: "–", set },
        { inputmode: "decimal", "data-kind": "amount" },
      );
    });
    return [h("span", {}, h("strong", {}, category), " ", unsold), ...cells];
  });
  return table(t("terms.tab.prices"), [t("terms.band"), ...draft.types.map((type) => `#${nameOf(type)}`)], rows);
}

/** @param {Draft} draft */
export function pricesForm(draft) {
  const prices = h("div", { class: "terms-prices" }, priceTable(draft));
  const ids = () => draft.types.map(({ id }) => id);
  // Offer only the presets whose ID is still unused.
  const presets = PRESETS.filter(({ id }) => unique(id, ids()) === id);
  const other = () => ({ id: unique(t("terms.type.new").toLowerCase(), ids()), name: t("terms.type.new") });
  return [
    Boolean(draft.get(["policy", "line"])) && h("p", { class: "note" }, t("line.prices")),
    panel(
      { title: t("terms.key.type"), icon: "ticket", hint: t("terms.types.hint") },
      group(
        TYPES,
        h(
          "div",
          {},
          draft.types.map((type, index) => typeRow(draft, type, index, () => fill(prices, priceTable(draft)))),
        ),
        bar(
          presets.map((preset) => addButton(draft, TYPES, nameOf(preset), () => structuredClone(preset))),
          addButton(draft, TYPES, t("terms.type.add"), other),
        ),
      ),
    ),
    panel(
      { title: t("terms.tab.prices"), icon: "money", hint: t("terms.prices.hint") },
      grid(new Fields(draft, ["prices"]).select("currency", currencies())),
      group(["prices", "prices"], prices),
    ),
  ];
}
