// Translates the English sentences of the API. Each text `detail.*` is a pattern in English, and its translation in the
// other languages. The texts `phrase.*` apply only inside the parameters `{duration}` and `{choices}`.

/** Bounds the time that matching takes. */
const LENGTH_MAX = 600;

/**
 * Returns a function that translates a sentence, or returns undefined if no pattern matches.
 * @param {Record<string, string>} english @param {Record<string, string>} translated
 */
export function translator(english, translated) {
  /** Returns the patterns with the most fixed text first. @param {string} prefix */
  const patterns = (prefix) =>
    Object.keys(english)
      .filter((key) => key.startsWith(prefix))
      .map((key) => {
        const fixed = english[key].split(/\{\w+\}/);
        const source = fixed.map((text) => text.replace(/[$()*+.?[\\\]^{|}]/g, "\\$&")).join("(.*?)");
        return {
          key,
          names: [...(english[key].match(/\{\w+\}/g) ?? [])],
          expression: new RegExp(`^${source}$`),
          weight: fixed.join("").length,
        };
      })
      .sort((one, other) => other.weight - one.weight);
  const [sentences, phrases] = [patterns("detail."), patterns("phrase.")];

  /** @param {string} text @param {typeof sentences} known @returns {string | undefined} */
  function translate(text, known) {
    if (text.length > LENGTH_MAX) return undefined;
    for (const { key, names, expression } of known) {
      const found = expression.exec(text);
      if (!found) continue;
      return translated[key].replace(/\{\w+\}/g, (name) => {
        const value = found[names.indexOf(name) + 1];
        const isPhrase = known === phrases || name === "{duration}" || name === "{choices}";
        return (value !== text && translate(value, isPhrase ? phrases : sentences)) || value;
      });
    }
    // Many sentences begin with the request's field.
    const [, field, rest] = /^([\w.[\]]+): (.+)$/.exec(text) ?? [];
    const why = rest && translate(rest, known);
    return why ? `${translated[`field.${field}`] ?? field}：${why}` : undefined;
  }
  return (/** @type {string} */ sentence) => translate(sentence, sentences);
}
