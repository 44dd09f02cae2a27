// The live example beside the forms. All its amounts, deadlines and verdicts come from the node.
//
// The *draft* is the unsaved copy of an event's prices and policy. The server (the *node*) applies it to an example
// order, `draft.order`, and returns a price quote, refund amounts and the results of scans at the door. `minor` is an
// amount in minor units, such as cents.

import { now } from "../api.js";
import { badge, callout, panel } from "../components.js";
import { button, field, fill, h, mutedText, select } from "../dom.js";
import { detail, money, t, time } from "../text.js";
import { line } from "../tickets.js";
import { nameOf, needsCode } from "./draft.js";

/** @typedef {import("./draft.js").Draft} Draft */
/** @typedef {Api["TermsExamples"]} Examples */

const TICKETS_MAX = 100;

/**
 * @param {number} minor
 * @param {Examples} examples
 */
export const amount = (minor, { quote, decimals }) => money(minor, { currency: quote?.currency ?? "", decimals });

/** @param {(Child[] | false)[]} steps Each has a time and what happens then. */
export const timeline = (steps) =>
  h(
    "ol",
    { class: "timeline" },
    steps.map((step) => step && h("li", {}, h("small", {}, step[0]), step.slice(1))),
  );

/**
 * Adds up the amounts that have the same name.
 * @param {[string, number][]} parts
 */
const byName = (parts) => [
  ...parts.reduce((sums, [name, minor]) => sums.set(name, (sums.get(name) ?? 0) + minor), new Map()),
];

/**
 * Shows the example order's price breakdown. A ticket's `kind` is its type, `list` its list price, `off` its discounts.
 * @param {Draft} draft
 * @param {Examples} examples
 * @param {boolean} explains Whether to say why a discount without a code is missing.
 */
function bill(draft, examples, explains = false) {
  const { quote, refusal } = examples;
  if (!quote) {
    return refusal
      ? callout("warn", t("terms.example.refused", { why: detail(refusal) }))
      : mutedText(t("terms.example.empty"));
  }
  const { tickets, fees, tax, total } = quote;
  /** @param {string} kind */
  const label = (kind) =>
    `${tickets.filter((one) => one.kind === kind).length} × ${nameOf(draft.types.find(({ id }) => id === kind) ?? { id: kind })}`;
  const isTaxAdded = draft.get(["prices", "tax", "included"]) === false;
  // Discounts that did not apply. One that needs a code is mentioned only if the example order has that code.
  const skipped = quote.skipped.filter(({ rule: id }) => {
    const rule = draft.rows(["prices", "rule"]).find((one) => one.id === id) ?? {};
    return needsCode(rule)
      ? rule.codes?.some((/** @type {string} */ code) => code.toLowerCase() === draft.order.code.trim().toLowerCase())
      : explains;
  });
  return [
    h(
      "div",
      { class: "inset terms-bill" },
      byName(tickets.map(({ kind, list }) => [kind, list])).map(([kind, sum]) =>
        line(label(kind), amount(sum, examples)),
      ),
      byName(tickets.flatMap(({ off }) => off)).map(([name, sum]) => line(name, amount(-sum, examples), "good")),
      byName([...tickets.flatMap((ticket) => ticket.fees), ...fees]).map(([name, sum]) =>
        line(name, amount(sum, examples)),
      ),
      isTaxAdded && line(t("terms.tax"), amount(tax, examples)),
      line(t("terms.example.pays"), amount(total, examples), "sum"),
      !isTaxAdded && tax > 0 && line(t("price.tax"), amount(tax, examples), "quiet"),
    ),
    skipped.map(({ rule, why }) => h("small", {}, t("terms.example.skipped", { rule, why: detail(why) }))),
  ];
}

/**
 * @param {Draft} draft
 * @param {Examples} examples
 */
function refunds(draft, examples) {
  const paid = bill(draft, examples);
  if (!examples.quote) return paid;
  // A ticket type in the order that is never refunded.
  const final = draft.types.find(
    (type) => draft.count(type) && draft.get(["policy", "returns", "never"])?.includes(type.id),
  );
  if (!examples.refunds.length) {
    return [paid, callout("", final ? t("terms.example.final", { type: nameOf(final) }) : t("terms.example.never"))];
  }
  // A refund that grows as the event approaches is probably a mistake.
  const isRising = examples.refunds.some((tier, index, all) => index > 0 && tier.amount > all[index - 1].amount);
  return [
    paid,
    isRising && callout("warn", t("terms.example.rising")),
    timeline([
      ...examples.refunds.map(({ until, amount: minor }) => [
        until ? t("terms.example.until", { time: time(until, draft.page.zone, "start") }) : t("terms.example.end"),
        line(
          [
            t("terms.example.gets"),
            until && Date.parse(until) < now() && [" ", badge(t("terms.example.passed"), "warn")],
          ],
          h("strong", {}, amount(minor, examples)),
        ),
      ]),
      [t("terms.example.later"), t("terms.example.nothing")],
    ]),
  ];
}

/**
 * @param {Draft} draft
 * @param {Examples} examples
 */
function scans(draft, { scans: all }) {
  const { zone } = draft.page;
  /** @param {Examples["scans"][number]} scan */
  const verdict = ({ visit, at, door, result }) =>
    line(
      t(`terms.visit.${visit}`, { time: time(at, zone, "day") }),
      badge([t(`terms.scan.${result}`), door && ` · ${door}`], result === "admitted" ? "good" : "bad"),
    );
  /**
   * @param {string} title
   * @param {Examples["scans"]} some
   */
  const box = (title, some) =>
    some.length > 0 && h("div", { class: "inset terms-bill" }, h("h3", {}, title), some.map(verdict));
  const type = nameOf(draft.types.find((one) => draft.count(one)) ?? draft.types[0]);
  return [
    box(
      t("terms.example.scans", { type }),
      all.filter(({ visit }) => visit === "arrives"),
    ),
    box(
      t("terms.example.entered"),
      all.filter(({ visit }) => visit !== "arrives"),
    ),
    all[0].result === "no_rule" && callout("warn", t("terms.scan.no_rule.hint")),
  ];
}

/**
 * @param {Draft} draft
 * @param {Examples} examples
 */
function salesWindow({ page: { event, zone } }, { sale_opens_at: opens, sale_closes_at: closes }) {
  const [hasOpened, hasClosed] = [opens, closes].map((at) => at && Date.parse(at) <= now());
  const isWaiting = opens ? !hasOpened : event.phase === "announced";
  return [
    timeline([
      isWaiting && [t("terms.example.now"), t("terms.example.waiting")],
      [
        opens ? time(opens, zone, "start") : t(isWaiting ? "terms.example.manual" : "terms.example.opened"),
        h("strong", {}, t("terms.example.selling")),
      ],
      [closes ? time(closes, zone, "start") : t("terms.example.unending"), t("terms.example.closed")],
    ]),
    hasClosed
      ? callout("warn", t("terms.example.closes"))
      : hasOpened && event.phase === "announced" && callout("warn", t("terms.example.opens")),
    isWaiting && event.phase === "open" && callout("warn", t("terms.example.stops")),
  ];
}

/** @type {Record<string, (draft: Draft, examples: Examples) => Child>} The tabs whose example is not the bill. */
const VIEWS = { refunds, entry: scans, window: salesWindow };

/** @param {Draft} draft */
function orderFields(draft) {
  const { order, saved } = draft;
  /**
   * @param {string} label
   * @param {HTMLInputElement | HTMLSelectElement} control
   * @param {(value: string) => unknown} set
   */
  const bound = (label, control, set) => {
    control.addEventListener("input", () => {
      set(control.value);
      draft.changed();
    });
    return field(label, control);
  };
  const band = select(
    {},
    saved.categories.map((name) => [name, name]),
  );
  const code = h("input", { autocomplete: "off", spellcheck: "false" });
  const counts = h("div", { class: "terms-counts" });
  const element = h(
    "details",
    {},
    h("summary", {}, t("terms.example.change")),
    h(
      "div",
      { class: "stack" },
      bound(t("terms.band"), band, (value) => (order.category = value)),
      counts,
      bound(t("terms.example.code"), code, (value) => (order.code = value)),
      bound(
        t("terms.example.where"),
        select({}, [
          ["", t("terms.shop")],
          ["counter", t("terms.counter")],
        ]),
        (value) => (order.counter = Boolean(value)),
      ),
      bound(t("terms.example.when"), h("input", { type: "datetime-local" }), (value) => (order.at = value)),
    ),
  );
  draft.addEventListener("preview", () => {
    band.value = order.category;
    code.value = order.code;
    // Rebuilding the fields would interrupt the user's typing.
    if (counts.contains(document.activeElement)) return;
    fill(
      counts,
      draft.types.map((type) =>
        bound(
          nameOf(type) || type.id,
          h("input", { type: "number", min: 0, max: TICKETS_MAX, value: draft.count(type) }),
          (value) => order.counts.set(type.id, Math.max(0, Math.min(TICKETS_MAX, Math.floor(Number(value))))),
        ),
      ),
    );
  });
  return element;
}

/**
 * Returns the card, and the function that fills it for a tab.
 * @param {Draft} draft
 * @param {() => unknown} showError
 */
export function exampleCard(draft, showError) {
  const result = h("div", { class: "stack terms-result", "aria-live": "polite" });
  const about = h("span");
  const fields = orderFields(draft);
  const element = h(
    "div",
    { class: "sticky terms-example" },
    panel({ title: t("terms.example"), icon: "eye", hint: about }, result, fields),
  );
  /** @param {string} tab */
  function show(tab) {
    const { category, code, counter } = draft.order;
    const examples = draft.preview?.examples;
    fields.hidden = tab === "window";
    fill(
      about,
      fields.hidden
        ? t("terms.example.buyers")
        : [category, t(counter ? "terms.counter" : "terms.shop"), code].filter(Boolean).join(" · "),
    );
    if (draft.failure) {
      fill(
        result,
        callout(
          "bad",
          h("p", {}, t("terms.example.failed")),
          button(t("problem.again"), () => draft.refresh(), "small"),
        ),
      );
    } else if (!examples) {
      fill(
        result,
        callout("warn", h("p", {}, t("terms.example.invalid")), button(t("terms.example.fix"), showError, "small")),
      );
    } else fill(result, VIEWS[tab]?.(draft, examples) ?? bill(draft, examples, ["codes", "files"].includes(tab)));
  }
  return { element, show };
}
