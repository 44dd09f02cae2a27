// Reads Onsale's Fluent files. This page is copied to servers without Onsale, so nothing compiles them for it.

/**
 * Returns the source of each message by its ID.
 * @param {string} file
 * @returns {Record<string, string>}
 */
export const parse = (file) =>
  Object.fromEntries(
    [...file.replaceAll("\r", "").matchAll(/^([a-z][\w-]*) *=(.*(?:\n+[ }].*)*)/gim)].map(([, id, source]) => [
      id,
      source.replace(/\n +/g, "\n").trim(),
    ]),
  );

/**
 * Fills a message, and chooses its variants. A placeholder without a value becomes `{name}`.
 * @param {string} source
 * @param {Record<string, string | number>} values
 * @param {string} language
 */
export function format(source, values, language) {
  // Selectors are resolved from the inside, before any value can be mistaken for syntax.
  const innermost = /{\s*\$([\w-]+)\s*->((?:[^{}]|{\s*(?:\$[\w-]+|"[^"]*")\s*})*)}/;
  for (let found; (found = innermost.exec(source));) {
    const value = values[found[1]];
    const variants = [...found[2].matchAll(/\n(\*?)\[ *(\S+?) *\](.*(?:\n(?!\*?\[).*)*)/g)];
    const chosen =
      variants.find(([, , key]) => key === String(value)) ??
      variants.find(([, , key]) => key === new Intl.PluralRules(language).select(Number(value))) ??
      variants.find(([, star]) => star);
    source = source.replace(innermost, () => chosen?.[3].trim() ?? "");
  }
  return source.replace(/{\s*(?:\$([\w-]+)|("[^"]*"))\s*}/g, (_, name, literal) =>
    literal ? JSON.parse(literal) : (values[name]?.toLocaleString(language) ?? `{${name}}`),
  );
}
