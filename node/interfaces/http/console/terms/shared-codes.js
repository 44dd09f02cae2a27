// The limits that a promo code shares with other dates or events, and their total use. An *offer* is a discount or a
// ticket type with such limits.

import { get, send } from "../api.js";
import { formDialog, notify, problemBox, showMessage, submit } from "../ask.js";
import { badge, panel } from "../components.js";
import { button, check, field, fill, h, input, mutedText, select } from "../dom.js";
import { table } from "../table.js";
import { detail, money, number, t } from "../text.js";

/** @typedef {import("./draft.js").Draft} Draft */
/** @typedef {import("./draft.js").Row} Row */
/** @typedef {Api["SharedOffer"]} Offer */

/** @type {WeakMap<Draft, HTMLElement>} The report outlives the redrawing of the form. */
const panels = new WeakMap();

/** @param {Draft} draft */
export const sharedOffers = async ({ page }) => (await get(`${page.path}/codes/shared`, page.signal)).offers;

/**
 * Opens the form for a saved rule. Until it is shared, the form proposes the rule's own limits.
 * @param {Draft} draft
 * @param {Row} rule
 */
export async function shareRule(draft, rule) {
  try {
    const offer = (await sharedOffers(draft)).find((one) => one.rule === rule.id.toLowerCase());
    const scope = draft.page.event.series_id ? "series" : "organiser";
    shareDialog(draft, offer ? formValues(offer) : { ...rule, rule: rule.id, scope });
  } catch (error) {
    showMessage(
      t("shared.share"),
      problemBox(error, () => shareRule(draft, rule)),
    );
  }
}

/** @param {Offer} offer */
const formValues = (offer) => ({
  ...offer,
  budget: typeof offer.budget === "number" ? (offer.budget / 10 ** offer.decimals).toFixed(offer.decimals) : "",
});

/**
 * @param {Draft} draft
 * @param {Row} initial
 */
function shareDialog({ page }, initial) {
  const { rule, ticket_type } = initial;
  const keys = rule ? ["uses_per_code", "uses", "budget"] : ["uses_per_code"];
  /** @param {string} key */
  const shown = (key) => String(initial[key] ?? "").replace(/^unlimited$/i, "");
  const limits = h(
    "div",
    { class: "stack" },
    keys.map((key) =>
      input(t(`terms.key.${key}`), key, { value: shown(key), inputmode: "decimal", placeholder: t("terms.unlimited") }),
    ),
  );
  const hint = mutedText(t("shared.hint"));
  const scopes = ["event", "series", "organiser"].map((scope) => [scope, t(`shared.scope.${scope}`)]);
  const choice = select({ name: "scope" }, scopes, initial.scope);
  const reuse = h("div", { hidden: true }, check(t("shared.reuse"), "allow_reuse", false));
  choice.addEventListener("change", () => {
    reuse.hidden = [initial.scope, "organiser"].includes(choice.value);
    limits.hidden = choice.value === "event";
    fill(hint, t(limits.hidden ? "shared.hint.event" : "shared.hint"));
  });
  formDialog(
    t("shared.share"),
    [field(t("shared.scope"), choice), hint, limits, reuse],
    async (values, key) => {
      const scope = /** @type {Offer["scope"]} */ (values.scope);
      // An unchanged budget is left out, so that it keeps its currency.
      const changed = keys.filter((name) => scope !== "event" && values[name] !== shown(name));
      const entries = changed.map((name) => [name, values[name].trim() || "unlimited"]);
      const { warnings } = await send(
        "PUT",
        `${page.path}/codes/shared`,
        { rule, ticket_type, scope, allow_reuse: Boolean(values.allow_reuse), ...Object.fromEntries(entries) },
        key,
      );
      notify([t("shared.done"), ...warnings.map((warning) => detail(warning))].join(" "));
      page.reload();
    },
    submit(t("shared.save")),
  );
}

/**
 * @param {Draft} draft
 * @param {Offer} offer
 */
function offerCells(draft, offer) {
  /**
   * @param {number} used
   * @param {number | null | undefined} limit
   * @param {(value: number) => string} format
   */
  const usage = (used, limit, format) =>
    typeof limit === "number" ? t("shared.of", { used: format(used), limit: format(limit) }) : format(used);
  const name = draft.rows(["prices", "rule"]).find(({ id }) => id?.toLowerCase() === offer.rule)?.id;
  const notes = [
    offer.test_mode && t("shared.test"),
    offer.waiting_for.length > 0 && t("shared.waiting"),
    offer.events.every(({ event_id }) => event_id !== draft.page.event.event_id) && t("shared.absent"),
  ];
  const edit = () =>
    draft.isDirty
      ? showMessage(t("shared.share"), mutedText(t("terms.save.first")))
      : shareDialog(draft, formValues(offer));
  return [
    h(
      "span",
      {},
      name ?? offer.rule ?? offer.ticket_type,
      notes.map((note) => note && [" ", badge(note)]),
    ),
    t(`shared.scope.${offer.scope}`),
    number(offer.events.length),
    usage(offer.used, offer.uses, number),
    usage(offer.discount, offer.budget, (minor) => money(minor, offer)),
    button(t("shared.change"), edit, "small"),
  ];
}

/**
 * Returns the report, which stays hidden while nothing is shared.
 * @param {Draft} draft
 */
export function sharedUse(draft) {
  if (panels.has(draft)) return panels.get(draft);
  const result = h("div", { class: "stack" });
  const element = Object.assign(panel({ title: t("shared.title"), icon: "chart" }, result), { hidden: true });
  const headings = [
    t("terms.key.id"),
    t("shared.scope"),
    `#${t("shared.events")}`,
    `#${t("shared.uses")}`,
    `#${t("terms.use.given")}`,
    "",
  ];
  async function load() {
    try {
      const offers = await sharedOffers(draft);
      element.hidden = !offers.length;
      fill(
        result,
        offers.length > 0 &&
          table(
            t("shared.title"),
            headings,
            offers.map((offer) => offerCells(draft, offer)),
          ),
      );
    } catch (error) {
      element.hidden = false;
      fill(result, problemBox(error, load));
    }
  }
  panels.set(draft, element);
  load();
  return element;
}
