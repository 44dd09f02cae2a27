// The languages that an organiser offers to buyers: the form that chooses them, and the list for other forms.

import { get, send } from "../api.js";
import { form, submit } from "../ask.js";
import { panel } from "../components.js";
import { check, field, h, mutedText, select } from "../dom.js";
import { language, t } from "../text.js";

/**
 * @param {string} tag
 * @param {string} [reader] The language in which to name it.
 */
export function languageName(tag, reader = language) {
  try {
    return new Intl.DisplayNames(reader, { type: "language" }).of(tag) ?? tag;
  } catch {
    return tag;
  }
}

/**
 * Returns empty lists to a user who may not read the settings, such as an agent.
 * @param {string} [organiser]
 * @returns {Promise<Api["OfferedLanguages"]>}
 */
export const languagesOf = (organiser) =>
  get(`/v1/profile/languages?${new URLSearchParams(organiser ? { organiser } : {})}`).catch(() => ({
    offered: [],
    available: [],
  }));

/**
 * Returns the lower-case tags in which staff write for buyers: the offered ones, and any that already have a text.
 * @param {string | undefined} organiser
 * @param {string[]} [existing]
 */
export async function writingLanguages(organiser, existing = []) {
  const { offered } = await languagesOf(organiser);
  const tags = offered.length ? offered : [language, "en", "zh"];
  return [...new Set([...tags, ...existing].map((tag) => tag.toLowerCase()))];
}

/** @param {import("../pages/settings.js").Settings} settings */
export async function languagesForm({ page, query, saved }) {
  const { offered, available } = await get(`/v1/profile/languages${query}`, page.signal);
  const tags = available.map(({ tag }) => tag);
  const options = tags.map((tag) => [tag, languageName(tag)]);
  const boxes = options.map(([tag, name]) => check(name, `offer:${tag}`, !offered.length || offered.includes(tag)));
  const fallback = select({ name: "fallback", onchange: lockDefault }, options, offered[0] ?? "en");
  /** The default is always offered. */
  function lockDefault() {
    boxes.forEach((label, index) => {
      const box = /** @type {HTMLInputElement} */ (label.firstChild);
      box.disabled = tags[index] === fallback.value;
      box.checked ||= box.disabled;
    });
  }
  lockDefault();
  const fields = panel(
    { title: t("languages.title"), icon: "users", hint: t("languages.hint") },
    field(t("languages.default"), fallback, t("languages.default.hint")),
    h("div", { class: "form", role: "group", "aria-label": t("languages.title") }, boxes),
    mutedText(t("languages.model")),
  );
  return h(
    "div",
    { class: "narrow" },
    form(fields, submit(t("save")), async (formData, key) => {
      const others = tags.filter((tag) => formData[`offer:${tag}`]);
      await send("PUT", `/v1/profile/languages${query}`, { offered: [formData.fallback, ...others] }, key);
      await saved(t("saved"));
    }),
  );
}
