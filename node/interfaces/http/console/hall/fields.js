// Form controls that change the drawing while the user types, and follow it when it changes in other ways.
//
// A `gesture` is a token that groups edits into one undo step. A control gets a new one each time it is focused.

import { fill, h, select } from "../dom.js";
import { t } from "../text.js";

/** Keeps a standing area's name and band within the 200 characters of a plan's text. */
export const NAME_MAX = 80;

/**
 * @template T
 * @typedef {{get: () => T, set: (value: T, gesture: unknown) => string | void}} Binding `set` may return why it
 *   refuses.
 */

let lastId = 0;

export class Fields {
  /** @type {(() => unknown)[]} */
  #watchers = [];
  /** @type {Element | undefined} The control whose input is being applied. It keeps its text as typed. */
  #typing;

  refresh() {
    for (const watcher of this.#watchers) watcher();
  }

  /**
   * Runs a function now and after each change.
   * @param {() => unknown} watcher
   */
  watch(watcher) {
    this.#watchers.push(watcher);
    watcher();
  }

  /**
   * Returns a text node that is updated after each change.
   * @param {() => string} text
   */
  live(text) {
    const node = new Text();
    this.watch(() => node.data === text() || (node.data = text()));
    return node;
  }

  /**
   * @param {string} label
   * @param {HTMLInputElement | HTMLSelectElement} control
   * @param {Binding<string>} binding
   * @param {string} [hint]
   */
  #field(label, control, { get, set }, hint) {
    const id = (control.id = `hall-field-${++lastId}`);
    const note = h("small", { id: `${id}-note`, "aria-live": "polite" }, hint);
    /** @param {string | void} error */
    const showError = (error) => {
      control.ariaInvalid = error ? "true" : null;
      fill(note, error || hint);
    };
    const syncFromDrawing = () => {
      if (this.#typing === control || (control.value === get() && !control.ariaInvalid)) return;
      control.value = get();
      if (control.ariaInvalid) showError();
    };
    let gesture = {};
    control.setAttribute("aria-describedby", note.id);
    control.addEventListener("focus", () => (gesture = {}));
    control.addEventListener("input", () => {
      this.#typing = control;
      showError(set(control instanceof HTMLSelectElement ? control.value : control.value.trim(), gesture));
      this.#typing = undefined;
    });
    this.watch(syncFromDrawing);
    return h("div", { class: "field" }, h("label", { for: id }, label), control, note);
  }

  /**
   * @param {string} label
   * @param {Binding<string>} binding
   * @param {Record<string, unknown>} attributes
   * @param {string} [hint]
   */
  text(label, { get, set }, attributes = {}, hint) {
    const control = h("input", { maxlength: NAME_MAX, autocomplete: "off", ...attributes });
    return this.#field(
      label,
      control,
      { get, set: (text, gesture) => (attributes.required && !text ? t("hall.error.empty") : set(text, gesture)) },
      hint,
    );
  }

  /**
   * @param {string} label
   * @param {Binding<number>} binding
   * @param {number} min
   * @param {number} max
   * @param {number | "any"} step
   */
  number(label, { get, set }, min, max, step = 1, type = "number") {
    const control = h("input", { type, min, max, step, required: type === "number" });
    const error = () =>
      control.validity.stepMismatch
        ? t("hall.error.step", { step: String(step) })
        : t("hall.error.range", { min, max });
    return this.#field(label, control, {
      get: () => String(Math.round(get() * 100) / 100),
      set: (text, gesture) => (control.validity.valid ? set(Number(text), gesture) : error()),
    });
  }

  /**
   * @param {string} label
   * @param {Binding<string>} binding
   * @param {(string | number)[][]} options
   */
  choice(label, binding, options) {
    return this.#field(label, select({}, options), binding);
  }

  /**
   * @param {string} label
   * @param {Binding<boolean>} binding
   */
  check(label, { get, set }) {
    const box = h("input", { type: "checkbox", onchange: () => set(box.checked, undefined) });
    this.watch(() => (box.checked = get()));
    return h("label", { class: "check" }, box, label);
  }
}

/** @param {Child[]} children */
export const pair = (...children) => h("div", { class: "hall-pair" }, children);

/**
 * @param {string} title
 * @param {Child[]} children
 */
export const group = (title, ...children) => h("div", { class: "hall-group" }, title && h("h3", {}, title), children);
