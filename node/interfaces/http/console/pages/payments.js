// An event's payments that need a person: refunds, unmatched money, refusals and bank transfers.
//
// A *charge* is money received for a payment. It is *unmatched* if it pays for no order.

import { get } from "../api.js";
import { panel } from "../components.js";
import { h, link, mutedText } from "../dom.js";
import { amountOf, chargeItem, providerName } from "../payments/charges.js";
import { transfersPanel } from "../payments/transfers.js";
import { table } from "../table.js";
import { t } from "../text.js";

const SHOWN_MAX = 50;

/**
 * @param {Page} page
 * @param {Api["Tariff"]} tariff
 * @param {Api["Payments"]} list
 */
function attentionPanel(page, tariff, { payments, owing, unmatched }) {
  // Lists charges that are owed back or unmatched. The instalments of a transfer are unmatched until they reach the
  // price, so those of a payment in progress are left out, unless their currency is wrong.
  const charges = payments.flatMap((payment) =>
    payment.charges
      .filter(
        (one) =>
          one.refund_due > 0 ||
          (one.state === "unmatched" && (payment.state !== "processing" || one.currency !== payment.currency)),
      )
      .map((charge) => ({
        payment,
        charge,
        isAutomatic: charge.refund_due > 0 && !charge.stopped_refunds.length && !charge.delayed_refunds.length,
      })),
  );
  // Refunds that proceed by themselves come last.
  const shown = charges.sort((one, other) => Number(one.isAutomatic) - Number(other.isAutomatic)).slice(0, SHOWN_MAX);
  return panel(
    { title: t("payments.attention"), icon: shown.length ? "alert" : "check" },
    shown.length
      ? shown.map(({ payment, charge }) => chargeItem(page, tariff, payment, charge))
      : mutedText(t("money.calm")),
    charges.length > SHOWN_MAX &&
      mutedText(t("first.of", { shown: SHOWN_MAX, all: Math.max(charges.length, owing + unmatched) })),
  );
}

/**
 * @param {"refused" | "pending"} kind
 * @param {Api["Tariff"]} tariff
 * @param {Api["Payment"][]} payments
 */
function paymentsPanel(kind, tariff, payments) {
  const title = t(`payments.${kind}`);
  // Only refused payments have the last column, the reason.
  const columns = kind === "refused" ? 4 : 3;
  const headings = [t("column.order_id"), t("payments.account"), `#${t("payments.amount")}`, t("payments.reason")];
  const rows = payments
    .slice(0, SHOWN_MAX)
    .map((one) => [
      h("code", {}, one.order_id),
      providerName(one.provider),
      amountOf(one.amount, one, tariff),
      one.refusal,
    ]);
  return (
    rows.length > 0 &&
    panel(
      { title, icon: kind === "refused" ? "card" : "clock", hint: t(`payments.${kind}.hint`) },
      table(
        title,
        headings.slice(0, columns),
        rows.map((row) => row.slice(0, columns)),
      ),
      payments.length > SHOWN_MAX && mutedText(t("first.of", { shown: SHOWN_MAX, all: payments.length })),
    )
  );
}

/** @param {Page} page */
export async function open(page) {
  const { path, href, signal, may } = page;
  const [list, tariff] = await Promise.all([get(`${path}/payments`, signal), get(`${path}/tariff`, signal)]);
  page.heading({
    actions: may("events:manage") && link(t("terms.tab.payments"), `${href}/prices?tab=payments`, "button"),
  });
  return h(
    "div",
    { class: "stack payments" },
    attentionPanel(page, tariff, list),
    await transfersPanel(page, tariff),
    paymentsPanel(
      "pending",
      tariff,
      list.payments.filter(({ state, provider }) => state === "processing" && provider !== "bank_transfer"),
    ),
    paymentsPanel("refused", tariff, list.refused),
  );
}
