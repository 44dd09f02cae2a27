// The picker's prices, and its advice about the chosen seats. The form works without it.

/** @param {string} id */
export const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));
export const form = /** @type {HTMLFormElement} */ (byId("picker"));
/** @type {Seating.Offer} */
export const offer = JSON.parse(byId("picker-data").textContent ?? "");

/** @param {string} selector */
export const inputs = (selector) => /** @type {HTMLInputElement[]} */ ([...form.querySelectorAll(`input${selector}`)]);
export const chosen = () => inputs("[name=seat]:checked");
/**
 * @param {string} text
 * @param {Record<string, string | number>} values
 */
export const fill = (text, values) => text.replace(/{(\w+)}/g, (_, name) => String(values[name]));

/**
 * @template {keyof HTMLElementTagNameMap} T
 * @param {T} tag
 * @param {Partial<HTMLElementTagNameMap[T]>} properties
 * @param {(Node | string)[]} children
 */
export function element(tag, properties, ...children) {
  const created = document.createElement(tag);
  Object.assign(created, properties).append(...children);
  return created;
}

const { pattern, locale, currency, decimals } = offer.money;
/** @type {Intl.NumberFormatOptions} */
const style = currency ? { style: "currency", currency } : { minimumFractionDigits: decimals };
const usual = new Intl.NumberFormat(locale, style);
const exact = new Intl.NumberFormat(locale, { ...style, minimumFractionDigits: decimals });
/** @param {number} amount In minor units; not finite if there is no price. */
export function money(amount) {
  if (!Number.isFinite(amount)) return "";
  const value = amount / 10 ** decimals;
  const parts = (Number.isInteger(value) ? usual : exact).formatToParts(value);
  const digits = parts.filter(({ type }) => type !== "currency" && type !== "literal");
  return fill(pattern, { amount: digits.map((part) => part.value).join("") });
}

/**
 * Returns the all-in price of one ticket, or NaN.
 * @param {number} category
 * @param {number} section
 */
export function priceOf(category, section) {
  const { price } = offer.categories[category];
  return price?.sections.find(([known]) => known === section)?.[1] ?? price?.total ?? NaN;
}

const advice = element("p", { id: "advice", className: "small" });
advice.setAttribute("role", "status");
byId("total").before(advice);

/** @param {string} text */
export function advise(text) {
  advice.textContent = text;
}

/**
 * Warns of a single seat that would not be left over if the party moved along its row.
 * @param {string} seats "x" for a chosen seat, "o" for an available one, and a space wherever seats are not adjacent.
 */
export function checkGaps(seats) {
  const isAvoidable = (/** @type {string} */ run) => run.split("x").includes("o") && run.replaceAll("x", "").length > 1;
  advise(seats.split(" ").some(isAvoidable) ? offer.texts.single : "");
}

/** Makes the other views, and a reload, keep what was entered. */
function keepInLinks() {
  const fields = new FormData(form);
  /** @param {string} href */
  const withFields = (href) => {
    const url = new URL(href);
    url.searchParams.delete("empty");
    for (const name of fields.has("quantity") ? ["quantity", "category", "split", "code"] : ["seat", "code"]) {
      url.searchParams.delete(name);
      for (const value of fields.getAll(name)) if (value) url.searchParams.append(name, String(value));
    }
    return url.href;
  };
  for (const link of byId("views")?.querySelectorAll("a") ?? []) {
    link.href = withFields(link.href);
    if (link.hasAttribute("aria-current")) history.replaceState(null, "", link.href);
  }
}

form.addEventListener("change", ({ target }) => {
  if (target instanceof HTMLInputElement && target.name === "seat" && target.checked && chosen().length > offer.max) {
    target.checked = false;
    advise(offer.texts.max);
  } else if (form.querySelector(".seats")) {
    const sign = (/** @type {Element} */ one) =>
      one.matches("input:enabled") ? (one.matches(":checked") ? "x" : "o") : " ";
    checkGaps([...form.querySelectorAll(".seats, .aisle, .seats input")].map(sign).join(""));
  }
  keepInLinks();
});
