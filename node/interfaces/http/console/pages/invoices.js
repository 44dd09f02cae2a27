// An organiser's invoices, receipts and credit notes: the list, its export, and the reason for a tax rate of 0%.

import { addDays } from "../accounting/days.js";
import { get, send, withQuery } from "../api.js";
import { formDialog, submit } from "../ask.js";
import { empty } from "../components.js";
import { bar, button, card, field, h, input, link, mutedText, select, values } from "../dom.js";
import { documentCell, fileLinks, invoiceWarning } from "../order/invoices.js";
import { exportLinks, table } from "../table.js";
import { money, t, time } from "../text.js";

const DAY = { type: "date", min: "1970-01-01", max: "9998-12-31" };

/**
 * @param {Page} page
 * @param {Api["InvoiceList"]} list
 */
function filters({ params, reload }, { organiser, organisers }) {
  /** @param {Event} event */
  function apply(event) {
    event.preventDefault();
    const address = withQuery("#/invoices", values(form));
    if (address === location.hash) reload();
    else location.hash = address;
  }
  const names = [...new Set([organiser, ...organisers])].sort().map((name) => [name, name || t("invoices.platform")]);
  const form = h(
    "form",
    { class: "accounting-filters", onsubmit: apply },
    input(t("from"), "from", { ...DAY, value: params.from }),
    input(t("until"), "until", { ...DAY, value: params.until }),
    names.length > 1 &&
      field(t("accounting.organiser"), select({ name: "organiser", onchange: apply }, names, organiser)),
    bar(submit(t("invoices.show"))),
  );
  return card(null, form);
}

/**
 * @param {Page} page
 * @param {Api["InvoiceList"]} list
 */
const editReason = (page, { organiser, zero_rate_reason }) =>
  formDialog(
    t("invoices.reason"),
    input(t("invoices.reason.label"), "reason", { value: zero_rate_reason, maxlength: 200 }, t("invoices.reason.hint")),
    ({ reason }, key) =>
      send("PUT", withQuery("/v1/invoices/settings", { organiser }), { zero_rate_reason: reason }, key).then(
        page.reload,
      ),
    submit(t("save")),
  );

/**
 * @param {Api["ListedInvoice"]} invoice
 * @param {string} organiser
 */
const row = (invoice, organiser) => [
  documentCell(invoice),
  time(invoice.issued_on, "UTC", "date"),
  h("div", {}, h("div", {}, invoice.customer), h("small", {}, invoice.address)),
  // The search also finds an order whose payment is awaited.
  link(invoice.event, `#/events/${invoice.event_id}/orders?q=${invoice.order_id}`),
  money(invoice.total, invoice),
  fileLinks(invoice, (kind) => withQuery(`/v1/invoices/${invoice.invoice_id}/${kind}`, { organiser })),
];

/** @param {Page} page */
export async function open(page) {
  const { from, until, organiser } = page.params;
  // The form's last day is inclusive, but the API's `until` is exclusive.
  const query = { organiser, from, until: until && addDays(until, 1) };
  const list = await get(withQuery("/v1/invoices", { ...query, page: page.params.page }), page.signal);
  page.heading({
    actions: [
      list.invoices.length > 0 && exportLinks("/v1/invoices/export", query),
      page.may("events:manage") && button(t("invoices.reason"), () => editReason(page, list)),
    ],
  });
  const headings = ["invoices.number", "invoices.issued", "invoices.customer", "column.event"].map((key) => t(key));
  return [
    invoiceWarning(list.missing, list.organiser),
    filters(page, list),
    list.invoices.length
      ? card(
          null,
          table(
            t("page.invoices"),
            [...headings, `#${t("total")}`, ""],
            list.invoices.map((invoice) => row(invoice, list.organiser)),
          ),
          list.next_page &&
            bar(link(t("next"), withQuery("#/invoices", { ...page.params, page: list.next_page }), "button")),
        )
      : empty("file", t("invoices.empty"), t("invoices.empty.hint")),
    mutedText(t("invoices.kept")),
  ];
}
