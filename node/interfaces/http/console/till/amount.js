// Reads an amount of money as people type it.

/**
 * Returns minor units, or NaN. Both 1,234.50 and 1.234,50 work.
 * @param {string} typed
 * @param {number} decimals
 */
export function minorUnits(typed, decimals) {
  const text = typed
    .normalize("NFKC")
    .replace("。", ".")
    .replace(/[\p{Sc}元]/gu, "")
    .trim()
    .replace(/[.,]-$/, "");
  const [, whole, fraction] = new RegExp(`^(.*)[.,](\\d{0,${decimals}})$`).exec(text) ?? ["", text, ""];
  const isValid = /\d/.test(text) && /^(\d*|[1-9]\d{0,2}([., '’])(\d{2,3}\2)*\d{3})$/.test(whole);
  const minor = Number(whole.replace(/\D/g, "") + fraction.padEnd(decimals, "0"));
  return isValid && minor <= 1e12 ? minor : NaN;
}
