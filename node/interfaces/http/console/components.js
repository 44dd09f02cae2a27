// The components that pages share. Their styles are in console.css.

import { bar, button, fill, h, mutedText } from "./dom.js";
import { icon } from "./icons.js";
import { t, time, word } from "./text.js";

/** @type {Record<string, string>} */
const TONE_ICONS = { good: "check", warn: "alert", bad: "alert" };
/** @type {Record<string, string>} */
const PHASE_TONES = { open: "good", paused: "warn", cancelled: "bad", frozen: "bad" };

/**
 * A card with a header row.
 * @param {{title: Child, icon?: string, hint?: Child, actions?: Child}} head
 * @param {Child[]} children
 */
export const panel = (head, ...children) =>
  h(
    "section",
    { class: "card" },
    h(
      "div",
      { class: "card-head" },
      head.icon && h("span", { class: "emblem" }, icon(head.icon)),
      h("div", { class: "grow" }, h("h2", {}, head.title), head.hint && mutedText(head.hint)),
      head.actions && bar(head.actions),
    ),
    children,
  );

/**
 * Stands in for a list without entries.
 * @param {string} name The icon.
 * @param {Child} title
 * @param {Child} [text]
 * @param {Child[]} buttons
 */
export const empty = (name, title, text, ...buttons) =>
  h(
    "div",
    { class: "empty" },
    h("span", { class: "emblem" }, icon(name)),
    h("strong", {}, title),
    text && mutedText(text),
    bar(buttons),
  );

/**
 * @param {Child} text
 * @param {string} tone good, warn, bad or info.
 */
export const badge = (text, tone = "") => h("span", { class: `badge ${tone}` }, text);

/**
 * @param {string} tone good, warn, bad or info.
 * @param {Child[]} children
 */
export const callout = (tone, ...children) =>
  h("div", { class: `callout ${tone}` }, icon(TONE_ICONS[tone] ?? "info"), h("div", {}, children));

/** @param {{phase: string, test_mode?: boolean, draft?: boolean, sold_out?: boolean}} event */
export const eventBadges = ({ phase, test_mode, draft, sold_out }) =>
  h(
    "span",
    { class: "badges" },
    sold_out && phase === "open"
      ? badge(t("problem.SOLD_OUT"), "dot info")
      : badge(word("phase", phase), `dot ${PHASE_TONES[phase] ?? ""}`),
    test_mode && badge(t("event.test"), "warn"),
    draft && badge(t("event.draft")),
  );

/**
 * @param {string} name The icon.
 * @param {string} label
 * @param {(event: Event) => unknown} onclick
 */
export const iconButton = (name, label, onclick) =>
  h("button", { type: "button", class: "ghost square", "aria-label": label, title: label, onclick }, icon(name));

/** @param {{label: Child, value: Child, hint?: Child, icon?: string}[]} tiles */
export const stats = (tiles) =>
  h(
    "dl",
    { class: "figures stats" },
    tiles.map((tile) =>
      h(
        "div",
        {},
        h("dt", {}, tile.label, tile.icon && icon(tile.icon)),
        h("dd", {}, tile.value, tile.hint && h("small", {}, tile.hint)),
      ),
    ),
  );

/**
 * Shows a person's initials.
 * @param {string} name
 */
export const avatar = (name) =>
  h(
    "span",
    { class: "avatar", "aria-hidden": "true" },
    name
      .split("@")[0]
      .match(/(?<![\p{L}\p{M}\d])\p{L}/gu)
      ?.slice(0, 2)
      .join("") ?? icon("user"),
  );

/**
 * Decorates a row with its month and day.
 * @param {string | null | undefined} at
 * @param {string} zone
 */
export const dateTile = (at, zone) =>
  h(
    "span",
    { class: "date-tile", "aria-hidden": "true" },
    at
      ? [h("span", {}, time(at, zone, "month")), h("b", {}, time(at, zone, "monthDay").replace(/\D/g, ""))]
      : icon("calendar"),
  );

/**
 * @param {string} className
 * @param {string} label
 * @param {(Child | true)[][]} links The text and address of each link, and whether it is current.
 */
const navigation = (className, label, links) =>
  h(
    "nav",
    { class: className, "aria-label": label },
    links.map(([text, href, isCurrent]) =>
      h("a", { href, "aria-current": isCurrent ? "page" : null }, /** @type {Child} */ (text)),
    ),
  );

/**
 * @param {string} label
 * @param {(Child | true)[][]} links
 */
export const chips = (label, links) => navigation("chips", label, links);

/**
 * A row of tabs. If they do not fit, it scrolls and shows an arrow on each side that has more.
 * @param {string} label
 * @param {(Child | true)[][]} links
 */
export function tabs(label, links) {
  const row = navigation("tabs", label, links);
  // The arrows are for pointers only: keyboard focus scrolls the row by itself.
  const [left, right] = ["left", "right"].map((side, index) =>
    h(
      "span",
      {
        class: `tabs-more ${side}`,
        hidden: true,
        onclick: () => row.scrollBy({ left: row.clientWidth * (index ? 0.6 : -0.6), behavior: "smooth" }),
      },
      icon(side),
    ),
  );
  const showArrows = () => {
    left.hidden = row.scrollLeft < 2;
    right.hidden = row.scrollLeft + row.clientWidth > row.scrollWidth - 2;
  };
  row.addEventListener("scroll", showArrows);
  new ResizeObserver(() => {
    const current = /** @type {HTMLElement | null} */ (row.querySelector("[aria-current]"));
    if (current) row.scrollLeft = current.offsetLeft - (row.clientWidth - current.offsetWidth) / 2;
    showArrows();
  }).observe(row);
  return h("div", { class: "tab-row" }, row, left, right);
}

/**
 * @param {string} name
 * @param {unknown} value
 * @param {unknown} chosen
 */
const radio = (name, value, chosen) =>
  h("input", { type: "radio", name, value, checked: String(value) === String(chosen) });

/**
 * Radio buttons as cards.
 * @param {string} legend
 * @param {string} name
 * @param {{value: string | number, label: Child, hint?: Child, icon?: string}[]} options
 * @param {unknown} [chosen]
 */
export const choices = (legend, name, options, chosen) =>
  h(
    "fieldset",
    {},
    h("legend", {}, legend),
    h(
      "div",
      { class: "choices" },
      options.map((option) =>
        h(
          "label",
          {},
          option.icon && icon(option.icon),
          h("span", {}, h("strong", {}, option.label), option.hint && h("small", {}, option.hint)),
          radio(name, option.value, chosen),
        ),
      ),
    ),
  );

/**
 * Radio buttons as one switch.
 * @param {string} legend
 * @param {string} name
 * @param {Child[][]} options Value and label.
 * @param {unknown} [chosen]
 */
export const segmented = (legend, name, options, chosen) =>
  h(
    "fieldset",
    {},
    h("legend", {}, legend),
    h(
      "div",
      { class: "segmented" },
      options.map(([value, label]) => h("label", {}, radio(name, value, chosen), label)),
    ),
  );

/**
 * Shows a unit inside a field.
 * @param {Element} control
 * @param {Child} unit
 */
export const affix = (control, unit) => h("div", { class: "affix" }, control, h("span", {}, unit));

/**
 * Shows a link or a secret with a button that copies it.
 * @param {string} text
 */
export function copyable(text) {
  const shown = h("code", { class: "secret grow" }, text);
  async function copy() {
    getSelection()?.selectAllChildren(shown);
    // Browsers have no Clipboard API on plain HTTP.
    const isCopied =
      (await navigator.clipboard?.writeText(text).then(
        () => true,
        () => false,
      )) || document.execCommand("copy");
    if (isCopied) fill(control, icon("check"), t("clipboard.done"));
  }
  const control = button([icon("copy"), t("clipboard")], copy);
  return bar(shown, control);
}

/**
 * Downloads a file that was made in the browser.
 * @param {string} name
 * @param {Blob} content
 */
export function saveFile(name, content) {
  const href = URL.createObjectURL(content);
  h("a", { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60000);
}
