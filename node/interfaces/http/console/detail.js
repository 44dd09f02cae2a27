// Translates the API's sentences by the IDs that arrive with them. The text `detail.ID` is the translation of an ID.

import { format } from "./fluent.js";

/** @typedef {{id: string, arguments: Record<string, string>, text: string}} Message */

/** Asks for message IDs in successful responses too, whose warnings and reports contain sentences. */
export const MESSAGE_IDS = { "x-onsale-message-ids": "1" };

/** @type {Map<string, Message>} The messages received so far, by their English text. */
const messages = new Map();

/**
 * Parses a response, and keeps its message IDs for `translate`.
 * @param {Response} response
 */
export async function readJson(response) {
  const body = await response.json();
  for (const message of body?.message_ids ?? []) messages.set(message.text, message);
  delete body?.message_ids;
  return body;
}

/**
 * Returns an English sentence as if the node had sent it. The door page decides without the node when it is offline.
 * @param {string} id
 * @param {string} template
 * @param {Record<string, string>} values
 */
export function sentence(id, template, values = {}) {
  const text = template.replace(/\{(\w+)\}/g, (_, name) => values[name]);
  messages.set(text, { id, arguments: values, text });
  return text;
}

/**
 * Returns the translation of a sentence, or the sentence itself if there is none.
 * @param {string} text
 * @param {Record<string, import("./fluent.js").Message>} texts
 * @returns {string}
 */
export function translate(text, texts) {
  const message = messages.get(text);
  const template = message && texts[`detail.${message.id}`];
  if (template) {
    const values = Object.entries(message.arguments).map(([name, value]) => [
      name,
      value === text ? value : translate(value, texts),
    ]);
    return format(template, { english: text, ...Object.fromEntries(values) });
  }
  // Many sentences follow the name of the request's field.
  const [, field, rest] = /^(.+?): (.+)$/.exec(text) ?? [];
  const translated = rest && translate(rest, texts);
  if (translated === rest) return text;
  return format(texts.labelled, { label: format(texts[`field.${field}`] ?? field), value: translated });
}
