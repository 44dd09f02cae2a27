// The bank transfers that an event awaits.

import { get, now, send, withQuery } from "../api.js";
import { form, formDialog, notify, submit } from "../ask.js";
import { badge, empty, panel } from "../components.js";
import { bar, button, h, input, link, mutedText } from "../dom.js";
import { buyerCell, editButton, openOrders } from "../order/open.js";
import { table } from "../table.js";
import { money, t, time, toLocalTime } from "../text.js";
import { amountField, readAmount } from "./charges.js";
import { openUploadDialog } from "./statement.js";

const SHOWN_MAX = 100;

/**
 * @param {Page} page
 * @param {Api["Tariff"]} tariff
 * @param {Api["BankTransfer"]} transfer
 * @param {Api["OpenOrder"]} [buyer]
 */
function row(page, tariff, { order_id, hold_id, reference, state, amount, received, refund_due, deadline }, buyer) {
  const { path, href, zone, may, reload } = page;
  const isAwaited = state === "awaiting";
  const today = toLocalTime(now(), zone).slice(0, 10);
  const openReceiptDialog = () =>
    formDialog(
      t("payments.received.record"),
      [
        mutedText(t(isAwaited ? "payments.received.hint" : "payments.received.late", { reference })),
        h(
          "div",
          { class: "pair" },
          amountField(amount - received, tariff),
          input(t("payments.received.day"), "booked_on", { type: "date", required: true, value: today }),
        ),
      ],
      async (formData, key) => {
        const after = await send(
          "POST",
          `${path}/bank-transfers/${order_id}/receipts`,
          { booked_on: formData.booked_on, amount: readAmount(formData.amount, tariff) },
          key,
        );
        // Unchanged totals mean that the server took this for a receipt that it already has.
        if (after.received === received && after.refund_due === refund_due) {
          throw new Error(t("payments.received.same"));
        }
        notify(t("payments.received.done"));
        reload();
      },
    );
  const confirmRelease = () =>
    formDialog(
      t("payments.release"),
      mutedText(t("payments.release.hint", { reference })),
      (_, key) => send("POST", `${path}/holds/${hold_id}/release`, undefined, key).then(reload),
      submit(t("payments.release"), "danger"),
    );
  const shown = isAwaited && Date.parse(deadline) < now() ? "overdue" : state;
  return [
    h(
      "code",
      { class: "reference" },
      state === "paid" && may("orders:read") ? link(reference, `${href}/orders/${order_id}`) : reference,
    ),
    buyer ? h("div", {}, buyerCell(buyer), editButton(page, buyer)) : "",
    badge(t(`payments.transfer.${shown}`), { paid: "good", overdue: "warn" }[shown]),
    time(deadline, zone, "day"),
    money(amount, tariff),
    money(received, tariff),
    bar(
      may("money:refund") && button(t("payments.received.record"), openReceiptDialog, "small"),
      isAwaited && may("orders:manage") && button(t("payments.release"), confirmRelease, "small ghost danger"),
    ),
  ];
}

/**
 * @param {Page} page
 * @param {Api["Tariff"]} tariff
 */
export async function transfersPanel(page, tariff) {
  const {
    path,
    href,
    signal,
    may,
    params: { search },
  } = page;
  const { awaited, transfers } = await get(withQuery(`${path}/bank-transfers`, { search }), signal);
  const unsettled = awaited ? (await openOrders(page, search)).orders : [];
  const buyers = new Map(unsettled.map((order) => [order.order_id, order]));
  const title = t("payments.transfers");
  const headings = [
    t("payments.reference"),
    t("buyer.title"),
    t("column.state"),
    t("payments.deadline"),
    `#${t("payments.amount")}`,
    `#${t("payments.received")}`,
    "",
  ];
  const actions =
    may("money:refund") && button(t("payments.upload"), () => openUploadDialog(page), awaited ? "primary" : "");
  const searchBox = h("input", {
    type: "search",
    name: "search",
    value: search,
    placeholder: t("payments.search"),
    "aria-label": t("payments.search"),
  });
  return panel(
    { title, icon: "money", hint: t("payments.transfers.count", { count: awaited }), actions },
    form(searchBox, null, async (formData) => (location.hash = withQuery(`${href}/payments`, formData))),
    transfers.length
      ? table(
          title,
          headings,
          transfers.slice(0, SHOWN_MAX).map((one) => row(page, tariff, one, buyers.get(one.order_id))),
        )
      : search && empty("search", t("payments.search.none")),
    transfers.length > SHOWN_MAX &&
      mutedText(t("first.of", { shown: SHOWN_MAX, all: search ? transfers.length : awaited })),
  );
}
