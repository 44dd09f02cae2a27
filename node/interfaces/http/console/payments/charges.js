// A charge with its refunds, the provider's reasons, and what staff can do about them.
//
// A *charge* is money received for a payment; it is *unmatched* if it pays for no order. When the provider refuses a
// refund, it is *delayed* while Onsale retries, and then *stopped*. `other_refunds` were made outside Onsale.

import { get, send } from "../api.js";
import { action, formDialog, notify, submit } from "../ask.js";
import { affix, badge, callout, choices, panel } from "../components.js";
import { bar, button, check, field, h, input, link, mutedText } from "../dom.js";
import { money, plainAmount, t, time, word } from "../text.js";
import { minorUnits } from "../till/amount.js";

/**
 * Formats an amount. Only the decimals of the event's currency are known, so others are shown in minor units.
 * @param {number} amount
 * @param {{currency: string}} of
 * @param {Api["Tariff"]} tariff
 */
export const amountOf = (amount, { currency }, tariff) =>
  currency === tariff.currency ? money(amount, tariff) : t("money.minor", { amount, currency });

/** @param {string} provider */
export const providerName = (provider) => (provider === "bank_transfer" ? t("terms.key.bank_transfer") : provider);

/**
 * @param {number} amount
 * @param {{currency: string, decimals: number}} tariff
 */
export const amountField = (amount, tariff) =>
  field(
    t("payments.amount"),
    affix(
      h("input", {
        name: "amount",
        required: true,
        inputmode: "decimal",
        autocomplete: "off",
        value: amount > 0 && plainAmount(amount, tariff),
      }),
      tariff.currency,
    ),
  );

/**
 * @param {string} typed
 * @param {{decimals: number}} tariff
 */
export function readAmount(typed, tariff) {
  const amount = minorUnits(typed, tariff.decimals);
  if (!(amount > 0)) throw new Error(t("payments.amount.invalid", { example: plainAmount(1250, tariff) }));
  return amount;
}

/**
 * @param {Api["Tariff"]} tariff
 * @param {Api["Charge"]} charge
 * @param {(refund: Omit<Api["ManualRefundInput"], "charge">, key: string) => Promise<unknown>} write
 */
function openRecordRefundDialog(tariff, charge, write) {
  const stopped = charge.stopped_refunds.reduce((sum, one) => sum + (one.is_unconfirmed ? 0 : one.amount), 0);
  const isTransfer = charge.provider === "bank_transfer";
  formDialog(
    t("payments.record"),
    [
      mutedText(t("payments.record.hint")),
      !isTransfer &&
        choices(
          t("payments.record.method"),
          "method",
          ["bank", "provider"].map((value) => ({ value, label: t(`payments.method.${value}`) })),
          "bank",
        ),
      charge.currency === tariff.currency
        ? amountField(stopped || charge.refund_due, tariff)
        : h("p", {}, amountOf(charge.refund_due, charge, tariff)),
      input(t("payments.record.reference"), "reference", { maxlength: 100 }, t("payments.record.reference.hint")),
      !isTransfer &&
        stopped < charge.refund_due &&
        callout("warn", h("p", {}, t("payments.record.twice")), check(t("payments.record.force"), "force", false)),
      charge.other_refunds.some((one) => one.method !== "bank" && !one.has_failed) &&
        check(t("payments.record.further"), "further", false),
    ],
    async ({ amount, method = "bank", reference, force, further }, key) =>
      write(
        {
          amount: amount ? readAmount(amount, tariff) : undefined,
          method: method === "bank" ? "bank" : "provider",
          reference,
          // `force` overrides the server's guard against duplicate refunds, so it needs the checkbox for the chosen
          // method.
          force: Boolean(method === "bank" ? force : further),
        },
        key,
      ),
  );
}

/**
 * @param {Page} page
 * @param {Api["Tariff"]} tariff
 * @param {Api["Payment"]} payment
 * @param {Api["Charge"]} charge
 */
export function chargeItem({ path, href, zone, rest: openOrderId, may, reload }, tariff, payment, charge) {
  const amount = (/** @type {number} */ minor) => amountOf(minor, charge, tariff);
  const isTransfer = charge.provider === "bank_transfer";
  const isStopped = charge.stopped_refunds.length > 0;
  const paymentPath = /** @type {const} */ (`${path}/payments/${payment.order_id}`);
  /** @param {string} verb */
  const done = (verb) => {
    notify(t(`payments.done.${verb}`));
    return reload();
  };
  const record = () =>
    openRecordRefundDialog(tariff, charge, (body, key) =>
      send("POST", `${paymentPath}/record-refund`, { charge: charge.charge, ...body }, key).then(() =>
        done("record-refund"),
      ),
    );
  /**
   * @param {string} kind
   * @param {Api["RefusedRefund"]} refund
   */
  const refusalNotice = (kind, refund) =>
    callout(
      kind === "delayed" ? "warn" : "bad",
      h("p", {}, t(`payments.${kind}`, { amount: amount(refund.amount), time: time(refund.at_ms, zone, "day") })),
      h("p", {}, h("code", {}, refund.reason)),
      refund.request_id && h("p", {}, t("payments.request"), " ", h("code", {}, refund.request_id)),
    );
  const refund = () =>
    formDialog(
      t("money.refund"),
      mutedText(`${providerName(charge.provider)}: ${charge.charge}`),
      (_, key) => send("POST", `${paymentPath}/refund`, { charge: charge.charge }, key).then(() => done("refund")),
      submit(`${t("money.refund")} ${amount(charge.amount)}`, "danger"),
    );
  const state = isTransfer && charge.refund_due > 0 ? "by hand" : charge.state;
  return h(
    "div",
    { class: "charge stack", role: "group", "aria-label": charge.charge },
    bar(
      h("strong", {}, amount(charge.refund_due || charge.amount)),
      badge(word("payments.state", state), isStopped || state === "unmatched" ? "warn" : ""),
    ),
    h(
      "small",
      {},
      providerName(charge.provider),
      !isTransfer && ` · ${charge.charge}`,
      !openOrderId && [
        ` · ${t("column.order_id")} `,
        may("orders:read") ? link(payment.order_id, `${href}/orders?q=${payment.order_id}`) : payment.order_id,
      ],
    ),
    state === "unmatched" && mutedText(t("payments.unmatched.hint")),
    state === "by hand"
      ? mutedText(
          t("payments.byHand.hint"),
          " ",
          link(t("payments.byHand.find"), `${href}/payments?search=${payment.order_id}`),
        )
      : [
          charge.stopped_refunds.map((one) => refusalNotice(one.is_unconfirmed ? "unconfirmed" : "stopped", one)),
          charge.delayed_refunds.map((one) => refusalNotice("delayed", one)),
        ],
    charge.other_refunds.map((one) =>
      h(
        "p",
        {},
        [word("payments.method", one.method), amount(one.amount), time(one.at_ms, zone, "day"), one.reference]
          .filter(Boolean)
          .join(" · "),
        " ",
        one.has_failed && badge(t("payments.failed"), "bad"),
      ),
    ),
    may("money:refund") &&
      bar(
        state === "unmatched" && button(t("money.refund"), refund),
        isStopped &&
          !isTransfer &&
          action(t("payments.retry"), (key) =>
            send("POST", `${paymentPath}/retry-refund`, { charge: charge.charge }, key).then(() =>
              done("retry-refund"),
            ),
          ),
        charge.refund_due > 0 && button(t("payments.record"), record),
      ),
  );
}

/**
 * Returns the charges of an order whose refunds are due or were made outside Onsale.
 * @param {OrderView} view
 */
export async function orderCharges({ page, order, tariff }) {
  // Orders of the box office and of archived events have no payment.
  const payment =
    page.may("money:read") && (await get(`${page.path}/payments/${order.order_id}`, page.signal).catch(() => null));
  const items = payment
    ? payment.charges
        .filter((one) => one.refund_due > 0 || one.other_refunds?.length)
        .map((one) => chargeItem(page, tariff, payment, one))
    : [];
  return items.length > 0 && panel({ title: t("page.payments"), icon: "card" }, items);
}
