// The mapping step of imports and bank statements: a field for each column, and a meaning for each value.

import { callout } from "./components.js";
import { fill, h, mutedText, select } from "./dom.js";
import { detail, number, t, word } from "./text.js";

/** Fields that several columns can have, besides those whose values have meanings. */
const SHARED_FIELDS = ["ignore", "text", "other", "skip_if_set"];

/** @param {Api["MappedColumn"]} column */
const isDecided = (column) => Boolean(column.field) && column.values.every((value) => value.meaning);

/**
 * @param {{name: string, title: string, hint: string, chosen?: string | null}} subject
 * @param {string[][]} options
 * @param {(choice: string) => void} choose
 */
function choice({ name, title, hint, chosen }, options, choose) {
  /** @param {Event} event */
  const onchange = (event) => {
    // The surrounding form must not take this for a change of its own fields.
    event.stopPropagation();
    const { value } = /** @type {HTMLSelectElement} */ (event.target);
    if (value) choose(value);
  };
  const current = options.some(([value]) => value === chosen) ? [] : [[chosen ?? "", chosen ?? t("mapping.choose")]];
  return h(
    "label",
    { class: chosen ? "mapping-choice" : "mapping-choice undecided" },
    h("span", {}, h("strong", {}, title), h("small", {}, hint)),
    select({ "data-mapping": name, "aria-label": title, onchange }, [...current, ...options], chosen ?? ""),
  );
}

/**
 * Collects a person's decisions. `onChange` must repeat the dry run with `query()`, and pass its proposal to `show`.
 * @param {{label: (field: string) => string, meaningLabel: (meaning: string) => string, onChange: () => unknown}} reader
 */
export function mappingStep({ label, meaningLabel, onChange }) {
  const element = h("details", { class: "mapping", hidden: true });
  /** @type {{columns: Record<number, string>, values: Record<number, Record<string, string>>}} */
  let given = { columns: {}, values: {} };
  let isComplete = true;
  /** The control that gets the focus back after the next proposal. */
  let lastUsed = "";

  /**
   * @param {Api["MappingProposal"]} proposal
   * @param {Api["MappedColumn"]} column
   */
  function item(proposal, column) {
    const at = column.number;
    /** @param {string} field */
    const assign = (field) => {
      for (const other of proposal.columns) {
        if (other.field === field && !other.meanings.length && !SHARED_FIELDS.includes(field)) {
          given.columns[other.number] = "ignore";
        }
      }
      given.columns[at] = field;
      delete given.values[at];
      lastUsed = String(at);
      onChange();
    };
    const meanings = column.meanings.map((meaning) => [meaning, meaningLabel(meaning)]);
    const values = column.values.map(({ text, rows, meaning: chosen }, index) => {
      const [name, hint] = [`${at}-${index}`, t("mapping.rows", { rows: number(rows) })];
      return choice({ name, title: text || t("mapping.blank"), hint, chosen }, meanings, (meaning) => {
        if (column.field) given.columns[at] = column.field;
        given.values[at] = { ...given.values[at], [text]: meaning };
        lastUsed = name;
        onChange();
      });
    });
    const title = column.heading || t("mapping.column", { column: at });
    const hint = values.length ? "" : column.examples.join(" · ");
    const fields = [["ignore", t("mapping.ignore")], ...proposal.fields.map((field) => [field, label(field)])];
    return h("li", {}, choice({ name: String(at), title, hint, chosen: column.field }, fields, assign), values);
  }

  /** @param {Api["MappingProposal"] | null} [proposal] */
  function show(proposal) {
    element.hidden = !proposal;
    isComplete = !proposal || (!proposal.missing.length && proposal.columns.every(isDecided));
    if (!proposal) return;
    element.open ||= !isComplete;
    const fields = proposal.missing.map((field) => label(field)).join(", ");
    fill(
      element,
      h("summary", {}, t(proposal.is_saved ? "mapping.saved" : "mapping.title")),
      !isComplete && callout("warn", h("p", {}, fields ? t("mapping.missing", { fields }) : t("mapping.undecided"))),
      h(
        "ul",
        {},
        proposal.columns.map((column) => item(proposal, column)),
      ),
      mutedText(t("mapping.hint")),
    );
    const control = element.querySelector(`[data-mapping="${lastUsed}"]`);
    lastUsed = "";
    // The caller may still have to enable or attach the step.
    if (control instanceof HTMLElement) requestAnimationFrame(() => control.focus());
  }

  return {
    element,
    show,
    isComplete: () => isComplete,
    query: () => (Object.keys({ ...given.columns, ...given.values }).length ? JSON.stringify(given) : undefined),
    reset() {
      given = { columns: {}, values: {} };
      element.open = false;
      show(null);
    },
  };
}

/** @param {() => unknown} onChange */
export const statementMappingStep = (onChange) =>
  mappingStep({
    label: (field) => word("mapping.field", field),
    meaningLabel: (meaning) => word("mapping.meaning", meaning),
    onChange,
  });

/**
 * Says whether a statement matches its balances, which rows are not bookings, and what was assumed.
 * @param {{balances: string, skipped: Record<string, number | undefined>, notes: string[],
 *   mapping?: Api["MappingProposal"] | null}} reading
 */
export function readingSummary({ balances, skipped, notes, mapping }) {
  if (mapping?.missing.length) return null;
  const counts = Object.entries(skipped).map(([reason, rows]) =>
    t(`mapping.skipped.${reason}`, { rows: number(rows ?? 0) }),
  );
  const lines = [t(`mapping.balances.${balances}`), counts.join(" "), ...notes.map(detail)];
  return callout(
    balances === "differ" ? "warn" : "info",
    lines.filter(Boolean).map((line) => h("p", {}, line)),
  );
}
