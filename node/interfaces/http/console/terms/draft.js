// The unsaved terms of an event. The forms change `values`; the node writes the files, validates them and works out the
// examples.
//
// The *terms* have three parts: two TOML files, `prices` and `policy`, and the sales `window`. The *node* is the
// server.

import { send } from "../api.js";
import { inLanguage } from "../text.js";

/** @typedef {(string | number)[]} Path The part of the terms, and the keys and positions of a setting in it. */
/** @typedef {Record<string, any>} Row A table of a file, with the keys that no form shows. */

export const FILES = /** @type {const} */ (["prices", "policy"]);
const TYPING_PAUSE_MS = 250;

/**
 * Compares JSON values, whatever the order of their keys.
 * @param {any} one
 * @param {any} other
 * @returns {boolean}
 */
export const isSame = (one, other) =>
  one && other && typeof one === "object" && typeof other === "object"
    ? Object.keys({ ...one, ...other }).every((key) => isSame(one[key], other[key]))
    : one === other;

/**
 * Returns a ticket type's name.
 * @param {Row} type
 * @returns {string}
 */
export const nameOf = ({ id, name }) =>
  (typeof name === "object" ? (inLanguage(name) ?? name.en ?? Object.values(name)[0]) : name) ?? id;

/** @param {Row} row A rule or ticket type. */
export const needsCode = (row) => Boolean(row.codes || row.uses_per_code);

/**
 * Dispatches `edit` after each change, `redraw` if the fields must be rebuilt, and `preview` when the node has
 * answered.
 */
export class Draft extends EventTarget {
  /** @type {{prices?: string, policy?: string}} The files as edited in the advanced view. */
  texts = {};
  /** @type {Set<"prices" | "policy">} The files whose text is newer than their values. */
  typed = new Set();
  /** @type {Api["TermsPreview"] | null} */
  preview = null;
  /** @type {unknown} Why the latest preview failed. */
  failure = null;
  /** The example order. `counts` has only the numbers that the user typed. */
  order = { category: "", code: "", at: "", counter: false, counts: /** @type {Map<string, number>} */ (new Map()) };
  /** @type {Api["MembershipPlan"][]} The organiser's membership plans. */
  plans = [];
  #timer = 0;
  /** @type {Promise<void> | null} */
  #asking = null;
  #isStale = true;

  /**
   * @param {Page} page
   * @param {Api["SaleTerms"]} saved
   * @param {Row} firstPrices For an event without a price list.
   */
  constructor(page, saved, firstPrices) {
    super();
    this.page = page;
    this.saved = saved;
    /** @type {Row} */
    this.initial = {
      prices: saved.prices.text ? saved.prices.values : firstPrices,
      policy: saved.policy.values,
      window: saved.window,
    };
    this.values = structuredClone(this.initial);
    this.order.category = saved.categories[0] ?? "";
  }

  /**
   * @param {Path} path
   * @returns {any}
   */
  get(path) {
    return path.reduce((table, key) => (table && Object.hasOwn(table, key) ? table[key] : undefined), this.values);
  }

  /**
   * Sets a value. An empty text or list removes the key.
   * @param {Path} path
   * @param {any} value
   */
  set(path, value) {
    const table = path.slice(0, -1).reduce((outer, inner) => (outer[inner] ??= {}), this.values);
    const key = path[path.length - 1];
    if (value == null || value.length === 0) delete table[key];
    else table[key] = value;
  }

  /**
   * @param {Path} path
   * @returns {Row[]}
   */
  rows(path) {
    return this.get(path) ?? [];
  }

  get types() {
    return this.rows(["prices", "type"]);
  }

  get isDirty() {
    return Object.keys(this.edits()).length > 0;
  }

  /** Returns the edited parts, or all of them, as the API takes them. */
  edits(isWhole = false) {
    /** @param {string} part */
    const isEdited = (part) => !isSame(this.values[part], this.initial[part]);
    /** @type {Api["ChangeTermsInput"]} */
    const edits =
      isWhole || isEdited("window") ? { window: { base: this.saved.window, values: this.values.window } } : {};
    for (const part of FILES) {
      // `base` is the text that the edit started from, with which the node detects concurrent changes.
      const base = this.saved[part].text;
      const text = this.texts[part];
      const hasValues = !this.typed.has(part);
      if ((text ?? base) !== base || (hasValues && isEdited(part))) {
        edits[part] = { base, text, values: hasValues ? this.values[part] : undefined };
      } else if (isWhole && (base || part === "policy")) edits[part] = { base };
    }
    return edits;
  }

  /**
   * Returns how many tickets of a type the example has. By default, it has some of the first three that anybody can
   * buy.
   * @param {Row} type
   */
  count(type) {
    const publicTypes = this.types.filter(
      (one) => this.get(["prices", "prices", this.order.category, one.id]) && !needsCode(one) && !one.members,
    );
    // Two tickets of the first type and one of each of the next two, within the type's limit (`most`).
    const defaultCount = Math.min([2, 1, 1][publicTypes.indexOf(type)] ?? 0, Number(type.most) || 2);
    return this.order.counts.get(type.id) ?? defaultCount;
  }

  /** Asks for a new preview once the user pauses. */
  changed() {
    this.#isStale = true;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.refresh(), TYPING_PAUSE_MS);
    this.dispatchEvent(new Event("edit"));
  }

  /**
   * Rebuilds the fields after a change.
   * @param {Path} [focus] The setting that gets the focus.
   */
  redraw(focus) {
    this.changed();
    // The other listeners of the present input event still need the old fields.
    setTimeout(() => this.dispatchEvent(new CustomEvent("redraw", { detail: focus })));
  }

  /** Resolves when the preview matches the form. Only one request is under way at a time. */
  refresh() {
    this.#isStale ||= Boolean(this.failure);
    this.#asking ??= this.#ask().finally(() => (this.#asking = null));
    return this.#asking;
  }

  async #ask() {
    while (this.#isStale && !this.page.signal.aborted) {
      this.#isStale = false;
      const { category, code, at, counter } = this.order;
      const tickets = this.types.flatMap((type) => Array(this.count(type)).fill(type.id));
      const example = { category, tickets, counter, code: code.trim() || null, at: at || null };
      try {
        this.preview = await send("POST", `${this.page.path}/terms/preview`, { ...this.edits(true), example });
        this.failure = null;
      } catch (error) {
        this.failure = error;
      }
      if (!this.#isStale && !this.failure) this.#readTyped();
    }
    this.dispatchEvent(new Event("preview"));
  }

  /** Copies the parsed values of hand-edited files once valid. That may change the example, so a preview follows. */
  #readTyped() {
    if (this.preview?.errors.length !== 0) return;
    for (const part of this.typed) {
      const { text, values } = this.preview[part];
      this.values[part] = text || part === "policy" ? values : structuredClone(this.initial[part]);
      this.#isStale = true;
    }
    this.typed.clear();
  }
}
