// Shows what the node has read from a file: counts, errors by row, and options.

import { callout, stats } from "../components.js";
import { field, h, select } from "../dom.js";
import { decimal, detail, nameWithDate, number, t } from "../text.js";

/** @typedef {Record<string, string | number | boolean | null>} Query */
/** @typedef {(changes: Query) => unknown} Change */

/**
 * Returns a column's name in a spreadsheet.
 * @param {number} column
 * @returns {string}
 */
const columnLetters = (column) =>
  column ? columnLetters(Math.floor((column - 1) / 26)) + String.fromCharCode(65 + ((column - 1) % 26)) : "";

/** @param {Event} event */
const inputOf = (event) => /** @type {HTMLInputElement} */ (event.target);

/**
 * @param {Api["ImportReport"]} report
 * @param {string} kind
 */
export function findings(report, kind) {
  const { errors, error_count: count } = report;
  // Row 0 means that the error concerns the whole file.
  if (errors[0]?.row === 0) return callout("warn", h("p", { class: "sentence" }, detail(errors[0].message)));
  /** @param {Api["ImportError"]} error */
  const item = (error) => {
    const column = report.fields.find(({ name }) => name === error.field)?.column;
    const place = t(column ? "import.cell" : "import.row", {
      row: String(error.row),
      column: columnLetters(column ?? 0),
    });
    return h(
      "li",
      {},
      h("strong", {}, place),
      h(
        "p",
        {},
        detail(error.message).replace(/^[a-z]/, (first) => first.toUpperCase()),
      ),
    );
  };
  const tiles = [
    { label: t("import.rows"), value: number(report.rows) },
    { label: t(`import.${kind}.added`), value: number(report.added) },
  ];
  if (report.existing) tiles.push({ label: t("import.existing"), value: number(report.existing) });
  if (report.skipped) tiles.push({ label: t("import.skipped"), value: number(report.skipped) });
  if (report.value) tiles.push({ label: t("import.value"), value: decimal(report.value, report.currency) });
  return [
    count === 0
      ? stats(tiles)
      : [
          callout("bad", h("strong", {}, t("import.errors", { count })), h("p", {}, t("import.errors.hint"))),
          h(
            "ul",
            { class: "import-errors", tabindex: 0, "aria-label": t("import.errors", { count }) },
            errors.map(item),
            count > errors.length && h("li", {}, t("import.errors.more", { count: count - errors.length })),
          ),
        ],
    report.notes.length > 0 &&
      callout(
        "info",
        report.notes.map((note) => h("p", {}, detail(note))),
      ),
  ];
}

/**
 * @param {Api["ImportReport"]} report
 * @param {string} kind
 * @param {Query} query
 * @param {Change} change
 */
export function options(report, kind, query, change) {
  /**
   * @param {string} name
   * @param {string[][]} all
   * @param {unknown} chosen
   * @param {(value: string) => Query} changes
   */
  const choice = (name, all, chosen, changes) =>
    field(
      t(`import.option.${name}`),
      select({ name, onchange: (/** @type {Event} */ event) => change(changes(inputOf(event).value)) }, all, chosen),
    );
  /** @param {string} name */
  const checkbox = (name) =>
    h(
      "label",
      { class: "check" },
      h("input", {
        type: "checkbox",
        name,
        checked: Boolean(query[name]),
        onchange: (/** @type {Event} */ event) => change({ [name]: inputOf(event).checked }),
      }),
      t(`import.option.${name}`),
    );
  const unset = ["", t("import.unset")];
  // The discount rules and ticket types to which imported promo codes can be attached.
  const targets = report.code_targets;
  const last = Math.max(report.header_row, 20);
  const target = targets.findIndex(({ option, id }) => targets.length === 1 || query[option] === id);
  const headers = Array.from({ length: Math.min(last, 1000) + 1 }, (_, row) => [
    String(row),
    row ? t("import.row", { row }) : t("import.no_header"),
  ]);
  return [
    report.performances.length > 1 && performanceChoice(report.performances, change),
    h(
      "div",
      { class: "import-options" },
      targets.length > 0 &&
        choice("target", [unset, ...targets.map(({ id }, index) => [String(index), id])], target, (at) => ({
          rule: null,
          ticket_type: null,
          ...(at ? { [targets[Number(at)].option]: targets[Number(at)].id } : {}),
        })),
      Boolean(report.has_ambiguous_dates || query.date_order) &&
        choice(
          "date_order",
          [unset, ...["day-first", "month-first"].map((order) => [order, t(`import.${order}`)])],
          query.date_order,
          (date_order) => ({ date_order }),
        ),
      report.sheets.length > 1 &&
        choice(
          "sheet",
          report.sheets.map((name) => [name, name]),
          report.sheet,
          (sheet) => ({ sheet, header_row: null }),
        ),
      choice("header_row", headers, report.header_row, (header_row) => ({ header_row })),
    ),
    "gift_cards" in query && checkbox("gift_cards"),
    report.has_other_dates && checkbox("skip_other_dates"),
    kind !== "season-tickets" &&
      report.fields.some(({ name, column }) => name === "email" && column) &&
      checkbox("send_tickets"),
  ];
}

/**
 * @param {Api["ImportPerformance"][]} all
 * @param {Change} change
 */
function performanceChoice(all, change) {
  // The trailing comma keeps the value from being empty, which the server would read as its default selection.
  const changed = () => change({ events: `${boxes.filter((box) => box.checked).map((box) => box.value)},` });
  /** @type {HTMLInputElement[]} */
  const boxes = all.map(({ event_id, is_selected }) =>
    h("input", {
      type: "checkbox",
      name: `event-${event_id}`,
      value: event_id,
      checked: is_selected,
      onchange: changed,
    }),
  );
  /** @param {Event} event */
  const toggle = (event) => {
    boxes.forEach((box) => (box.checked = inputOf(event).checked));
    changed();
  };
  return h(
    "fieldset",
    {},
    h("legend", {}, t("import.performances")),
    h(
      "label",
      { class: "check" },
      h("input", { type: "checkbox", name: "events", checked: all.every((one) => one.is_selected), onchange: toggle }),
      t("import.performances.all"),
    ),
    h(
      "div",
      { class: "import-dates" },
      all.map((one, index) =>
        h("label", { class: "check" }, boxes[index], nameWithDate(one.name, one.starts_at_local)),
      ),
    ),
  );
}
