// An order's invoices and credit notes, and the warning that invoices lack required particulars.

import { get } from "../api.js";
import { callout, panel } from "../components.js";
import { bar, h, link } from "../dom.js";
import { table } from "../table.js";
import { language, money, t, time } from "../text.js";

/** @param {Api["ListedInvoice"]} invoice */
export const documentCell = ({ number, kind, refers_to, is_advance }) =>
  h(
    "div",
    {},
    h("div", {}, h("strong", {}, number)),
    h(
      "small",
      {},
      t(`invoices.kind.${is_advance ? "advance" : kind}`),
      refers_to && ` · ${t("invoices.refers_to", { number: refers_to })}`,
    ),
  );

/**
 * @param {Api["ListedInvoice"]} invoice
 * @param {(extension: string) => string} pathOf
 */
export const fileLinks = ({ number, has_xml }, pathOf) =>
  bar(
    ...(has_xml ? ["PDF", "XML"] : ["PDF"]).map((name) =>
      h(
        "a",
        { href: pathOf(name.toLowerCase()), download: true, class: "button small", "aria-label": `${name} ${number}` },
        name,
      ),
    ),
  );

/**
 * @param {string[]} missing
 * @param {string} organiser
 */
export function invoiceWarning(missing, organiser) {
  if (!missing.length) return null;
  const query = new URLSearchParams({ organiser, then: location.hash });
  const parts = missing.filter((part) => part !== "zero_rate_reason").map((part) => t(`invoices.missing.${part}`));
  const text = parts.length
    ? t("invoices.missing", { parts: new Intl.ListFormat(language).format(parts) })
    : t("invoices.reason.missing");
  const fix = parts.length
    ? link(t("invoices.missing.add"), `#/settings/legal?${query}`)
    : link(t("invoices.reason.add"), `#/invoices?${query}`);
  return callout("warn", text, " ", fix);
}

/** @param {OrderView} view */
export async function invoicesPanel({ page, path }) {
  // The order must open even if its organiser is unavailable.
  const found = await get(`${path}/invoices`, page.signal).catch(() => null);
  if (!found?.invoices.length) return null;
  return panel(
    { title: t("page.invoices"), icon: "file" },
    table(
      t("page.invoices"),
      [t("invoices.number"), t("invoices.issued"), `#${t("total")}`, ""],
      found.invoices.map((invoice) => [
        documentCell(invoice),
        time(invoice.issued_on, "UTC", "date"),
        money(invoice.total, invoice),
        page.may("personal:read") && fileLinks(invoice, (kind) => `${path}/invoices/${invoice.invoice_id}/${kind}`),
      ]),
    ),
  );
}
