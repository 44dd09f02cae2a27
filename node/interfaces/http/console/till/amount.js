// Reads an amount of money as people type it.

/**
 * Returns minor units, or NaN. Both 1,234.50 and 1.234,50 work.
 * @param {string} typed
 * @param {number} decimals
 */
export function minorUnits(typed, decimals) {
  // Accept full-width characters, and drop currency signs and the ending of "12,-".
  const text = typed
    .normalize("NFKC")
    .replace("。", ".")
    .replace(/[\p{Sc}元]/gu, "")
    .trim()
    .replace(/[.,]-$/, "");
  // The last point or comma is the decimal separator if at most `decimals` digits follow it.
  const [, whole, fraction] = new RegExp(`^(.*)[.,](\\d{0,${decimals}})$`).exec(text) ?? ["", text, ""];
  // The whole part is plain digits, or groups with one kind of separator. Groups of two allow the Indian 1,23,456.
  const isValid = /\d/.test(text) && /^(\d*|[1-9]\d{0,2}([., '’])(\d{2,3}\2)*\d{3})$/.test(whole);
  const minor = Number(whole.replace(/\D/g, "") + fraction.padEnd(decimals, "0"));
  return isValid && minor <= 1e12 ? minor : NaN;
}
