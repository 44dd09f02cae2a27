// Controls that are bound to a setting of the draft, and the node's errors beside them.
//
// The *draft* is the unsaved copy of an event's terms: its prices and policy, which the server (the *node*) takes as
// TOML files. A *path* is the keys that lead to a setting, a *table* is a TOML table, and a *row* is a table in a list.

import { affix, iconButton } from "../components.js";
import { button, h, select } from "../dom.js";
import { icon } from "../icons.js";
import { detail, t } from "../text.js";
import { nameOf } from "./draft.js";

/** @typedef {import("./draft.js").Draft} Draft */
/** @typedef {import("./draft.js").Path} Path */
/** @typedef {import("./draft.js").Row} Row */
/**
 * @typedef {object} Options
 * @property {string} [label] Defaults to the setting's name.
 * @property {string} [hint]
 * @property {string} [placeholder]
 * @property {boolean} [readonly]
 * @property {any} [value] What to show, if not the setting as it is.
 * @property {(value: any) => unknown} [set] Stores what the user entered, if it is not the setting as it is.
 */

const UNITS = ["weeks", "days", "hours", "minutes", "seconds"];
/** @type {WeakSet<Row>} The rows whose further options the user has opened. */
const expanded = new WeakSet();
let lastId = 0;

/** @param {Path} path */
export const pathKey = (path) => JSON.stringify(path.map(String));

/**
 * Finds the element of a setting, or else that of the nearest group around it.
 * @param {Element} root
 * @param {Path} path
 * @returns {HTMLElement | null}
 */
export const elementOf = (root, path) =>
  root.querySelector(`[data-path="${CSS.escape(pathKey(path))}"]`) ??
  (path.length ? elementOf(root, path.slice(0, -1)) : null);

/**
 * Marks the place for errors about a whole table or list.
 * @param {Path} path
 * @param {Child[]} children
 */
export const group = (path, ...children) => h("div", { class: "stack", "data-path": pathKey(path) }, children);

/** @param {Child[]} children */
export const grid = (...children) => h("div", { class: "terms-fields" }, children);

/**
 * Returns a name that the others do not have.
 * @param {string} name
 * @param {unknown[]} taken
 */
export function unique(name, taken) {
  const known = new Set(taken.map((other) => String(other).toLowerCase()));
  let candidate = name;
  for (let number = 2; known.has(candidate.toLowerCase()); number++) candidate = `${name} ${number}`;
  return candidate;
}

/** The controls for the keys of one table. */
export class Fields {
  /**
   * @param {Draft} draft
   * @param {Path} path
   */
  constructor(draft, path) {
    this.draft = draft;
    this.path = path;
  }

  /** @param {string} key */
  get(key) {
    return this.draft.get([...this.path, key]);
  }

  /**
   * @param {string} key
   * @param {unknown} value
   */
  set(key, value) {
    this.draft.set([...this.path, key], value);
  }

  /**
   * Fills in the default options. `place` is the attribute by which `elementOf` finds the control.
   * @param {string} key
   * @param {Options} options
   */
  #bind(
    key,
    { label = t(`terms.key.${key}`), value = this.get(key), set = (entered) => this.set(key, entered), ...rest },
  ) {
    return { label, value, set, ...rest, place: { "data-path": pathKey([...this.path, key]) } };
  }

  /**
   * @param {string} key
   * @param {Options} options
   * @param {HTMLElement} control
   * @param {Child} shown
   */
  #labelled(key, options, control, shown = control) {
    const { label, hint, place } = this.#bind(key, options);
    control.id = `terms-${++lastId}`;
    if (hint) control.setAttribute("aria-describedby", `${control.id}-hint`);
    return h(
      "div",
      { class: "field", ...place },
      h("label", { for: control.id }, label),
      shown,
      hint && h("small", { id: `${control.id}-hint` }, hint),
    );
  }

  /**
   * @param {string} key
   * @param {Options} options
   * @param {import("../dom.js").Attributes} attributes `data-kind` chooses the error's text.
   * @param {Child} [unit]
   */
  text(key, options = {}, attributes = {}, unit) {
    const { value, set, placeholder, readonly } = this.#bind(key, options);
    const control = h("input", { value, placeholder, readonly, autocomplete: "off", ...attributes });
    control.addEventListener("input", () => set(control.value.trim()));
    return this.#labelled(key, options, control, unit ? affix(control, unit) : control);
  }

  /**
   * @param {string} key
   * @param {Options} [options]
   */
  amount(key, options) {
    return this.text(key, options, { inputmode: "decimal", "data-kind": "amount" }, this.draft.values.prices.currency);
  }

  /**
   * @param {string} key
   * @param {Options} [options]
   */
  percent(key, options) {
    return this.text(key, options, { inputmode: "decimal", "data-kind": "percent" }, "%");
  }

  /**
   * @param {string} key
   * @param {Options} [options]
   */
  count(key, options) {
    return this.text(key, { placeholder: t("terms.unlimited"), ...options }, { inputmode: "numeric" });
  }

  /**
   * @param {string} key
   * @param {Options} [options]
   */
  time(key, options) {
    return this.text(key, options, { type: "datetime-local", max: "9999-12-31T23:59" });
  }

  /**
   * A list that is typed with commas.
   * @param {string} key
   * @param {Options} options
   */
  words(key, options = {}) {
    const { value, set } = this.#bind(key, options);
    /** @param {string} text */
    const split = (text) =>
      set(
        text
          .split(/[,;，；、]/)
          .map((word) => word.trim())
          .filter(Boolean),
      );
    return this.text(key, { ...options, value: value?.join(", ") ?? "", set: split }, { spellcheck: "false" });
  }

  /**
   * @param {string} key
   * @param {Options} options
   */
  duration(key, options = {}) {
    const { label, value = "", set } = this.#bind(key, options);
    // Splits a value such as "2 hours". The unit may be abbreviated, so only its first letter is compared.
    const [, count, written] = /^(.*?)\s*([a-z]*)$/.exec(value.toLowerCase()) ?? [];
    const chosen = UNITS.find((unit) => unit[0] === written[0]) ?? "minutes";
    const units = UNITS.filter((unit) => unit !== "seconds" || unit === chosen).map((unit) => [
      unit,
      t(`terms.unit.${unit}`),
    ]);
    const control = h("input", { value: count, inputmode: "numeric", autocomplete: "off", "data-kind": "duration" });
    const unit = select({ "aria-label": t("terms.unit", { label }) }, units, chosen);
    const oninput = () => set(control.value.trim() && `${control.value.normalize("NFKC").trim()} ${unit.value}`);
    return this.#labelled(key, options, control, h("div", { class: "terms-duration", oninput }, control, unit));
  }

  /**
   * A value that is not among the choices is offered as it is.
   * @param {string} key
   * @param {string[][]} choices
   * @param {Options} options
   */
  select(key, choices, options = {}) {
    const { value = choices[0][0], set } = this.#bind(key, options);
    const control = select(
      {},
      choices.some(([known]) => known === value) ? choices : [...choices, [value, value]],
      value,
    );
    control.addEventListener("input", () => set(control.value));
    return this.#labelled(key, options, control);
  }

  /**
   * @param {string} key
   * @param {Options} options
   * @param {boolean} otherwise What a missing key means.
   */
  check(key, options = {}, otherwise = false) {
    const { label, value = otherwise, set, place } = this.#bind(key, options);
    const control = h("input", { type: "checkbox", checked: value });
    control.addEventListener("input", () => set(control.checked === otherwise ? null : control.checked));
    return h("div", place, h("label", { class: "check" }, control, label));
  }

  /**
   * @param {string} key
   * @param {string[][]} choices
   * @param {Options} options
   */
  checks(key, choices, options = {}) {
    const { label, value = [], set, place } = this.#bind(key, options);
    // Values that are not among the choices get a checkbox too, so that editing does not drop them.
    const others = /** @type {string[]} */ (value).filter((one) => choices.every(([known]) => known !== one));
    const all = [...choices, ...others.map((one) => [one, one])];
    const boxes = all.map(([one]) => h("input", { type: "checkbox", value: one, checked: value.includes(one) }));
    const oninput = () => set(boxes.filter((box) => box.checked).map((box) => box.value));
    return h(
      "fieldset",
      { ...place, oninput },
      h("legend", {}, label),
      h(
        "div",
        { class: "terms-checks" },
        boxes.map((box, index) => h("label", { class: "check" }, box, all[index][1])),
      ),
    );
  }

  types(key = "types") {
    return this.checks(
      key,
      this.draft.types.map((type) => [type.id, nameOf(type)]),
    );
  }

  sections() {
    const { sections } = this.draft.saved;
    return (
      (sections.length > 1 || this.get("sections")) &&
      this.checks(
        "sections",
        sections.map((name) => [name, name]),
      )
    );
  }

  channels() {
    return this.checks("channels", [
      [String(this.draft.saved.shop_channel), t("terms.shop")],
      ["0", t("terms.counter")],
    ]);
  }

  /** Restricts a ticket type or a discount to members. */
  members() {
    const classes = [...new Map(this.draft.plans.map(({ terms, name }) => [terms.class, name]))];
    if (this.get("members")?.includes("season")) classes.push(["season", t("page.season")]);
    return classes.length > 0 && this.checks("members", classes, { label: t("members.only") });
  }

  /**
   * Folds the rarer settings away. The summary counts those in use, and a note names those that only the file shows.
   * @param {string[]} above The keys outside the fold.
   * @param {Child[]} children
   */
  more(above, ...children) {
    const row = this.draft.get(this.path);
    const body = h("div", { class: "stack" }, children);
    const inUse = Object.keys(row).filter((key) => !above.includes(key));
    const hidden = inUse.filter((key) => !elementOf(body, [...this.path, key]));
    if (hidden.length) body.append(h("small", {}, t("terms.hidden", { keys: hidden.join(", ") })));
    const fold = h(
      "details",
      { open: expanded.has(row) },
      h("summary", {}, t(inUse.length ? "terms.more.used" : "terms.more", { count: inUse.length })),
      body,
    );
    fold.addEventListener("toggle", () => (fold.open ? expanded.add(row) : expanded.delete(row)));
    return fold;
  }

  /**
   * Frames this table as a row of its list.
   * @param {string} name
   * @param {Child} content
   * @param {(() => unknown) | null} removed Tidies up after its removal. Null: the row cannot be removed.
   */
  row(name, content, removed = () => {}) {
    const list = this.path.slice(0, -1);
    const row = this.draft.get(this.path);
    const remove = () => {
      this.draft.set(
        list,
        this.draft.rows(list).filter((other) => other !== row),
      );
      removed?.();
      this.draft.redraw(list);
    };
    return h(
      "div",
      { class: "terms-row", role: "group", "aria-label": name },
      group(this.path, content),
      removed && iconButton("trash", t("terms.remove", { name }), remove),
    );
  }
}

/**
 * A button that appends a row to a list.
 * @param {Draft} draft
 * @param {Path} list
 * @param {string} label
 * @param {() => Row} make
 */
export const addButton = (draft, list, label, make) =>
  button(
    [icon("plus"), label],
    () => {
      const rows = [...draft.rows(list), make()];
      draft.set(list, rows);
      draft.redraw([...list, rows.length - 1]);
    },
    "small",
  );

/**
 * Rephrases an error for a form. The node's sentences are written for a file.
 * @param {Api["TermsError"]} error
 * @param {string} [kind]
 */
export function errorText({ message, path }, kind) {
  if (/ is missing$|^must be a non-empty/.test(message)) return t("terms.error.missing");
  // These three settings are lists of ticket types.
  if (["types", "never", "of"].includes(path.at(-2) ?? "") && message.startsWith("unknown")) {
    return t("terms.error.type");
  }
  if (message.startsWith("`until` must be after")) return t("terms.error.period");
  if (message.startsWith("`before` counts back")) return t("terms.error.start");
  // A message that begins by quoting the value says that its format is wrong.
  if (kind && message.startsWith('"')) return t(`terms.error.${kind}`);
  const text = detail(message).replace(
    /\b(pay_within|remind_before|keep_seats|grace|bank_name)\b/g,
    (key) => `“${t(`terms.key.${key}`)}”`,
  );
  return text[0].toUpperCase() + text.slice(1);
}

/**
 * Shows each error beside its field.
 * @param {Element} root
 * @param {Api["TermsError"][]} errors
 */
export function showErrors(root, errors) {
  for (const old of root.querySelectorAll(".terms-error")) old.remove();
  for (const old of root.querySelectorAll("[aria-invalid]")) old.ariaInvalid = null;
  for (const error of errors) {
    const place = elementOf(root, error.path) ?? root;
    const control = /** @type {HTMLElement | null} */ (
      place.matches(".field") ? place.querySelector("input, select, textarea") : null
    );
    const isInFile = control instanceof HTMLTextAreaElement && error.line;
    const text = isInFile
      ? t("terms.error.line", { line: String(error.line), message: detail(error.message) })
      : errorText(error, control?.dataset.kind);
    const note = h("p", { class: "terms-error", id: `terms-${++lastId}`, role: "alert" }, text);
    place.append(note);
    place.closest("details")?.setAttribute("open", "");
    control?.setAttribute("aria-invalid", "true");
    control?.setAttribute("aria-errormessage", note.id);
  }
}
