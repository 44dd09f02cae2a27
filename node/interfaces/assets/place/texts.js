// The page's texts, in the first of the browser's languages that has a file in `text/`. English fills any gaps.

import { format, parse } from "./messages.js";

/** @param {string} tag */
async function load(tag) {
  const response = await fetch(`text/${tag}/place.ftl`).catch(() => null);
  return { language: tag, texts: parse(response?.ok ? await response.text() : "") };
}

const tags = [...new Set([...navigator.languages.map((tag) => tag.split("-")[0]), "en"])];
const files = await Promise.all(tags.slice(0, tags.indexOf("en") + 1).map(load));
const english = files[files.length - 1];
const chosen = files.find(({ texts }) => "place-title" in texts) ?? english;

export const { language } = chosen;

/**
 * @param {string} key
 * @param {Record<string, string | number>} [values]
 */
export const say = (key, values = {}) =>
  format(chosen.texts[`place-${key}`] ?? english.texts[`place-${key}`] ?? key, values, language);
