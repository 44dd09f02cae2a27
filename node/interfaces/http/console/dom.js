// Builds elements. A string always becomes a text node: the content security policy forbids turning one into markup.

import { url } from "./api.js";

const SVG = "http://www.w3.org/2000/svg";

/** @typedef {Record<string, any>} Attributes A function is a listener; false, null and undefined are left out. */

/**
 * @template {Element} E
 * @param {E} element
 * @param {Attributes} attributes
 * @param {Child[]} children
 */
function configure(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "function") element.addEventListener(name.slice(2), value);
    else if (typeof value === "string" && (name === "href" || name === "src")) element.setAttribute(name, url(value));
    else if (value != null && value !== false) element.setAttribute(name, value === true ? "" : value);
  }
  return fill(element, children);
}

/**
 * @template {keyof HTMLElementTagNameMap} T
 * @param {T} tag
 * @param {Attributes} attributes
 * @param {Child[]} children
 */
export const h = (tag, attributes = {}, ...children) => configure(document.createElement(tag), attributes, children);

/**
 * @param {string} tag
 * @param {Attributes} attributes
 * @param {Child[]} children
 */
export const svg = (tag, attributes, ...children) =>
  configure(document.createElementNS(SVG, tag), attributes, children);

/**
 * Replaces an element's children.
 * @template {Element} E
 * @param {E} element
 * @param {Child[]} children
 */
export function fill(element, ...children) {
  const fragment = document.createDocumentFragment();
  /** @param {Child} child */
  const add = (child) => {
    if (Array.isArray(child)) child.forEach(add);
    else if (child != null && child !== false && child !== "") {
      fragment.append(child instanceof Node ? child : String(child));
    }
  };
  add(children);
  element.replaceChildren(fragment);
  return element;
}

/**
 * Fills an element only when `state` has changed, so that live updates do not move the keyboard focus.
 * @param {HTMLElement} element
 * @param {unknown} state
 * @param {() => Child} children
 */
export function refill(element, state, children) {
  const shown = JSON.stringify(state);
  if (element.dataset.state === shown) return;
  const controls = element.contains(document.activeElement) ? [...element.querySelectorAll("button, a")] : [];
  const at = controls.findIndex((one) => one === document.activeElement);
  element.dataset.state = shown;
  fill(element, children());
  /** @type {HTMLElement | undefined} */ (element.querySelectorAll("button, a")[at])?.focus();
}

/**
 * @param {Child} label
 * @param {(event: Event) => unknown} onclick
 * @param {string} [className]
 */
export const button = (label, onclick, className) => h("button", { type: "button", class: className, onclick }, label);

/**
 * @param {Child} label
 * @param {string} href
 * @param {string} [className]
 */
export const link = (label, href, className) => h("a", { href, class: className }, label);

/**
 * @param {Child} title
 * @param {Child[]} children
 */
export const card = (title, ...children) =>
  h("section", { class: "card" }, title ? h("h2", {}, title) : null, children);

/** @param {Child[]} children */
export const bar = (...children) => h("div", { class: "bar" }, children);

/** @param {Child[]} children */
export const mutedText = (...children) => h("p", { class: "quiet" }, children);

/**
 * @param {string} label
 * @param {Element} control
 * @param {string} [hint]
 */
export const field = (label, control, hint) =>
  h("label", { class: "field" }, h("span", {}, label), control, hint ? h("small", {}, hint) : null);

/**
 * @param {string} label
 * @param {string} name
 * @param {Attributes} attributes
 * @param {string} [hint]
 */
export const input = (label, name, attributes = {}, hint) =>
  field(label, h("input", { name, autocomplete: "off", ...attributes }), hint);

/**
 * @param {string} label
 * @param {string} name
 * @param {boolean} checked
 */
export const check = (label, name, checked) =>
  h("label", { class: "check" }, h("input", { type: "checkbox", name, checked }), label);

/**
 * @param {Attributes} attributes
 * @param {(string | number)[][]} options Value and label.
 * @param {unknown} [chosen]
 */
export const select = (attributes, options, chosen) =>
  h(
    "select",
    attributes,
    options.map(([value, label]) => h("option", { value, selected: String(value) === String(chosen) }, label)),
  );

/** @param {[string, Child][]} pairs */
export const figures = (pairs) =>
  h(
    "dl",
    { class: "figures" },
    pairs.map(([name, value]) => h("div", {}, h("dt", {}, name), h("dd", {}, value))),
  );

/** @param {number} share From 0 to 1. */
export function meter(share) {
  const part = h("i");
  part.style.width = `${Math.min(100, share * 100)}%`;
  return h("span", { class: "meter", "aria-hidden": "true" }, part);
}

/**
 * Returns a form's texts by name.
 * @param {HTMLFormElement} form
 * @returns {Record<string, string>}
 */
export const values = (form) =>
  Object.fromEntries([...new FormData(form)].map(([name, value]) => [name, String(value)]));
