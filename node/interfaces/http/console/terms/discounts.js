// The form for promo codes and for discounts without a code.
//
// Both are *rules* of the unsaved price list in `draft`. A rule needs a code if it has `codes` or `uses_per_code`.
// `draft.order` is the example order whose price is previewed.

import { empty, panel } from "../components.js";
import { bar } from "../dom.js";
import { t } from "../text.js";
import { codeButtons, codeUse } from "./code-use.js";
import { nameOf, needsCode } from "./draft.js";
import { Fields, addButton, grid, group, unique } from "./fields.js";
import { sharedUse } from "./shared-codes.js";

/** @typedef {import("./draft.js").Draft} Draft */
/** @typedef {import("./draft.js").Row} Row */

const RULES = ["prices", "rule"];
/** The keys whose meaning depends on a rule's kind. */
const KIND_KEYS = ["off", "price", "group", "take", "until_sold", "of"];

/**
 * The fields for each kind of rule. `set` is a fixed ticket price, `first` a price for the first tickets sold,
 * `cheapest` a multi-buy such as 3 for 2, and `bundle` one price for the tickets listed in `of`.
 * @type {Record<string, (fields: Fields) => Child>}
 */
const KINDS = {
  percent: (fields) => fields.percent("off"),
  amount: (fields) => fields.amount("off"),
  set: (fields) => fields.amount("price"),
  first: (fields) => [fields.amount("price"), fields.count("until_sold", { placeholder: "" })],
  cheapest: (fields) => [
    fields.count("group", { placeholder: "" }),
    fields.count("take", { placeholder: "1" }),
    fields.percent("off", { placeholder: "100" }),
  ],
  bundle(fields) {
    const counts = new Fields(fields.draft, [...fields.path, "of"]);
    const { types } = fields.draft;
    // Deleted ticket types that the bundle still names keep their field, so that the user can clear them.
    const removed = Object.keys(fields.get("of") ?? {})
      .filter((id) => types.every((type) => type.id !== id))
      .map((id) => ({ id }));
    return [
      fields.amount("price"),
      [...types, ...removed].map((type) =>
        counts.count(type.id, {
          label: nameOf(type),
          placeholder: "0",
          set: (count) => counts.set(type.id, count === "0" ? null : count),
        }),
      ),
    ];
  },
};

/** @type {WeakSet<Row>} The rules that were added since the page opened. */
const added = new WeakSet();

/**
 * @param {Draft} draft
 * @param {Row} rule
 * @param {string} name
 */
function ruleRow(draft, rule, name) {
  const fields = new Fields(draft, [...RULES, draft.rows(RULES).indexOf(rule)]);
  const isPromo = needsCode(rule);
  const isSaved = !added.has(rule);
  /** @param {string} kind */
  function setKind(kind) {
    for (const key of [...KIND_KEYS, "give_rest"]) delete rule[key];
    const defaults = {
      percent: { off: "10" },
      amount: { off: "5" },
      first: { until_sold: "100" },
      cheapest: { group: "3" },
      bundle: { of: { [draft.types[0].id]: "2" } },
    }[kind];
    // A new discount has a default minimum number of tickets, which does not suit these kinds.
    if (!isSaved && ["first", "cheapest", "bundle"].includes(kind)) delete rule.min_count;
    if (kind === "amount") delete rule.tickets_per_use;
    Object.assign(rule, { kind }, defaults);
    draft.redraw();
  }
  /**
   * Sets `codes` or `uses_per_code`. One of them must remain, or the discount would apply without a code.
   * @param {string} key
   * @param {unknown} value
   */
  function setCodes(key, value) {
    fields.set(key, value);
    if (!needsCode(rule)) rule.uses_per_code = "unlimited";
  }
  const uses = /^unlimited$/i.test(rule.uses_per_code) ? "" : rule.uses_per_code;
  const hasSize = isPromo && rule.kind !== "amount";
  const row = fields.row(
    name,
    [
      grid(
        isPromo && fields.words("codes", { hint: t("terms.codes.hint"), set: (codes) => setCodes("codes", codes) }),
        fields.text("id", { readonly: isSaved, hint: t(isSaved ? "terms.rule.name.fixed" : "terms.rule.name.hint") }),
        fields.select(
          "kind",
          Object.keys(KINDS).map((kind) => [kind, t(`terms.kind.${kind}`)]),
          { set: setKind },
        ),
        KINDS[rule.kind]?.(fields),
        isPromo
          ? fields.count("uses_per_code", { value: uses, set: (count) => setCodes("uses_per_code", count) })
          : fields.count("min_count", { placeholder: "1" }),
        hasSize && fields.text("tickets_per_use", { hint: t("terms.codes.size") }),
        fields.time("until"),
      ),
      fields.more(
        [
          "id",
          "kind",
          "codes",
          "until",
          ...(isPromo ? ["uses_per_code", "tickets_per_use"] : ["min_count"]),
          ...KIND_KEYS,
        ],
        grid(
          fields.time("from"),
          isPromo && fields.count("min_count", { placeholder: "1" }),
          fields.amount("min_total", { placeholder: "0" }),
          fields.count("uses"),
          fields.count("uses_per_buyer"),
          fields.amount("budget", { placeholder: t("terms.unlimited") }),
        ),
        fields.types(),
        fields.sections(),
        fields.channels(),
        fields.members(),
      ),
      isPromo && codeButtons(draft, rule),
    ],
    () => (draft.order.code = ""),
  );
  if (isPromo) row.addEventListener("input", () => (draft.order.code = rule.codes?.[0] ?? ""));
  return row;
}

/**
 * @param {Draft} draft
 * @param {"promo" | "discount"} kind
 * @param {string} icon
 * @param {Row} defaults The conditions of a new rule.
 */
function rulesPanel(draft, kind, icon, defaults) {
  const rules = draft.rows(RULES).filter((rule) => needsCode(rule) === (kind === "promo"));
  const add = addButton(draft, RULES, t(`terms.${kind}.add`), () => {
    const taken = [...draft.rows(RULES), ...(draft.initial.prices.rule ?? [])].map(({ id }) => id);
    const rule = { id: unique(t(`terms.${kind}.new`), taken), kind: "percent", off: "10", ...defaults };
    added.add(rule);
    return rule;
  });
  const rows = rules.map((rule, index) => ruleRow(draft, rule, t(`terms.${kind}`, { number: index + 1 })));
  const hint = [t(`terms.${kind}.hint`), draft.page.event.series_id ? ` ${t("terms.limits.series")}` : null];
  return panel(
    { title: t(`terms.${kind}.title`), icon, hint },
    group(RULES, rows.length ? [rows, bar(add)] : empty(icon, t(`terms.${kind}.none`), null, add)),
  );
}

/**
 * @param {Draft} draft
 * @param {Api["EventEntry"][]} dates
 */
export const discountsForm = (draft, dates) => [
  rulesPanel(draft, "promo", "tag", { uses_per_code: "unlimited" }),
  sharedUse(draft),
  codeUse(draft, dates),
  rulesPanel(draft, "discount", "percent", { min_count: "10" }),
];
