// Prices and rules: the forms for those who manage the event, and the current prices for other staff.

import { get, getUnless } from "../api.js";
import { empty, panel } from "../components.js";
import { h } from "../dom.js";
import { table } from "../table.js";
import { termsEditor } from "../terms/editor.js";
import { money, t } from "../text.js";
import { typeName } from "../tickets.js";

/**
 * @param {string} title
 * @param {string} [text]
 */
const fileDetails = (title, text) => text && h("details", {}, h("summary", {}, title), h("pre", { tabindex: 0 }, text));

/** @param {Page} page */
export async function open(page) {
  const { path, signal, may } = page;
  if (may("events:manage")) return termsEditor(page);
  const [current, tariff, { categories }, policy] = await Promise.all([
    getUnless("NO_PRICES", `${path}/prices`, signal),
    get(`${path}/tariff`, signal),
    get(`${path}/layout?form=positions`, signal),
    may("money:read") ? get(`${path}/policy`, signal) : null,
  ]);
  const headings = [t("terms.band"), ...tariff.types.map(({ ticket_type }) => `#${typeName(tariff, ticket_type)}`)];
  const rows = tariff.prices.map((prices, index) => [
    categories[index].name,
    ...prices.map((price) => (price === null ? "–" : money(price, tariff))),
  ]);
  return h(
    "div",
    { class: "narrow" },
    panel(
      { title: t("terms.current"), icon: "money" },
      current ? table(t("terms.current"), headings, rows) : empty("money", t("prices.none"), t("prices.none.hint")),
      fileDetails(t("terms.file.prices"), current?.file),
      fileDetails(t("terms.file.policy"), policy?.source),
    ),
  );
}
