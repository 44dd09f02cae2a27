// Prices: the list in force, its versions, an editor, and a cart that explains what the text in the editor would charge.

import { get, getUnless, send, withQuery } from "../api.js";
import { form, notify, problemBox, showWarnings, submit } from "../ask.js";
import { onePrice } from "../create.js";
import { card, field, fill, h, input, quiet, select, values } from "../dom.js";
import { table } from "../table.js";
import { money, t } from "../text.js";
import { line, typeName } from "../tickets.js";

/** @param {Page} page @param {Api["Tariff"]} tariff @param {string[]} categories @param {HTMLTextAreaElement} editor */
function trialCart({ path, signal }, tariff, categories, editor) {
  const result = h("div", { "aria-live": "polite" });
  const counts = tariff.types.map(({ ticket_type }, at) => input(typeName(tariff, ticket_type), `type-${at}`, { type: "number", min: 0, max: 100, value: at ? 0 : 2 }));
  const fields = h("form", { class: "fields", onchange: explain, onsubmit: (/** @type {Event} */ event) => event.preventDefault() },
    field(t("column.category"), select({ name: "category" }, categories.map((name) => [name, name]))), counts, input(t("sell.code"), "code"));
  let turn = 0;

  async function explain() {
    const [given, mine] = [values(fields), ++turn];
    const query = new URLSearchParams(withQuery("", { code: given.code }));
    tariff.types.forEach(({ ticket_type }, at) => Number(given[`type-${at}`]) > 0 && query.append("ticket", `${given.category}:${ticket_type}:${given[`type-${at}`]}`));
    const lines = !query.has("ticket") ? null : await send("POST", `${path}/prices/explain?${query}`, editor.value).then(explained, (error) => problemBox(error, null));
    if (mine === turn && !signal.aborted) fill(result, lines);
  }

  /** @param {Api["Quote"]} quote */
  function explained(quote) {
    /** @param {[string, number][]} parts @param {number} sign */
    const parts = (parts, sign) => parts.map(([name, amount]) => line(name, money(sign * amount, tariff), "quiet"));
    if (quote.currency !== tariff.currency) return quiet(t("prices.currency"));
    return [
      quote.tickets.map(({ category, kind, list, off, fees }) =>
        h("div", { class: "item" }, line(`${category} · ${typeName(tariff, kind)}`, money(list, tariff)), parts(off, -1), parts(fees, 1))),
      parts(quote.fees, 1), line(t("total"), money(quote.total, tariff), "sum"), line(t("price.tax"), money(quote.tax, tariff), "quiet"),
      quote.skipped.length > 0 && [h("h3", {}, t("prices.skipped")), quote.skipped.map(({ rule, why }) => line(rule, h("span", { lang: "en" }, why), "quiet"))],
    ];
  }
  editor.addEventListener("change", explain);
  explain();
  return card(t("prices.try"), fields, result);
}

/** @param {Page} page */
export async function open(page) {
  const { path, signal, params, may } = page;
  /** @type {[Api["Prices"] | null, Api["Tariff"], Api["Layout"]]} */
  const [current, tariff, layout] = await Promise.all([getUnless("NO_PRICES", `${path}/prices`, signal), get(`${path}/tariff`, signal), get(`${path}/layout?form=positions`, signal)]);
  /** @type {Api["Prices"] | null} */
  const shown = params.version ? await get(withQuery(`${path}/prices`, { version: params.version }), signal) : current;
  const [categories, manages] = [layout.categories.map(({ name }) => name), may("events:manage")];
  const editor = h("textarea", { name: "file", rows: 22, spellcheck: "false", readonly: !manages }, shown?.file ?? await onePrice(path, "25", "EUR"));

  const versions = Array.from({ length: current?.version ?? 0 }, (_, at) => [at + 1, t("prices.version", { number: at + 1 })]).reverse();
  const version = select({ "aria-label": t("prices.versions"), onchange: () => (location.hash = `${page.href}/prices?version=${version.value}`) }, versions, shown?.version);
  async function load() {
    const bytes = new Uint8Array((await file.files?.[0]?.arrayBuffer()) ?? new ArrayBuffer(0));
    // Editors on Windows save UTF-16, with its mark.
    editor.value = new TextDecoder({ 255: "utf-16le", 254: "utf-16be" }[bytes[0]] ?? "utf-8").decode(bytes);
    editor.dispatchEvent(new Event("change"));
  }
  const file = h("input", { type: "file", accept: ".toml,.txt", onchange: load });
  const editing = form([field(t("prices.file"), editor), manages && field(t("prices.import"), file)], manages && submit(t("prices.activate")), async (given, key) => {
    showWarnings(await send("PUT", `${path}/prices`, given.file, key));
    notify(t("prices.active"));
    history.replaceState(null, "", `${page.href}/prices`);
    page.reload();
  });
  const rows = tariff.prices.map((prices, at) => [categories[at], ...prices.map((price) => (price === null ? "–" : money(price, tariff)))]);
  return h("div", { class: "halves" },
    h("div", { class: "stack" },
      current
        ? card(t("prices.force", { number: current.version }), table(t("page.prices"), [t("column.category"), ...tariff.types.map(({ ticket_type }) => `#${typeName(tariff, ticket_type)}`)], rows))
        : card(t("prices.none"), quiet(t("prices.none.hint"))),
      current && manages && trialCart(page, tariff, categories, editor)),
    (current || manages) && card(null, versions.length > 1 && version, editing));
}
