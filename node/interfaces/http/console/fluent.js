// Fills in a Fluent message that the node has compiled to JSON.

/**
 * A part is text, a placeholder, or a choice of variants with the language whose plural rules apply.
 * @typedef {string | (string | [string] | [string, { [key: string]: Message }, string])[]} Message
 */

/** @type {Record<string, Intl.PluralRules>} */
const rules = {};

/**
 * @param {Message} message
 * @param {Record<string, string | number>} values
 * @param {(value: string | number) => string} show Writes a value for the reader.
 * @returns {string}
 */
export function format(message, values = {}, show = String) {
  if (typeof message === "string") return message;
  const parts = message.map((part) => {
    if (typeof part === "string") return part;
    const value = values[part[0]] ?? "";
    if (part.length === 1) return show(value);
    const [, variants, language] = part;
    const isNumber = /^-?[\d.]+$/.test(`${value}`);
    const category = isNumber ? (rules[language] ??= new Intl.PluralRules(language)).select(Number(value)) : "*";
    return format(variants[[value, category].find((key) => Object.hasOwn(variants, key)) ?? "*"], values, show);
  });
  return parts.join("");
}
