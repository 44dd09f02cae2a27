// The bank transfers that an event awaits, and the bank statement that pays them.

import { get, now, send, withQuery } from "../api.js";
import { action, form, formDialog, notify, showMessage, submit } from "../ask.js";
import { badge, empty, panel } from "../components.js";
import { bar, button, field, h, input, link, mutedText, select } from "../dom.js";
import { buyerCell, editButton, openOrders } from "../order/open.js";
import { table } from "../table.js";
import { detail, money, t, time, toLocalTime } from "../text.js";
import { amountField, amountOf, readAmount } from "./charges.js";

const SHOWN_MAX = 100;
/** @type {Record<string, string>} The outcomes of a statement's lines with their tones, the most urgent first. */
const OUTCOMES = {
  returned: "bad",
  unreadable: "bad",
  similar: "warn",
  ambiguous: "warn",
  wrong_currency: "warn",
  refund_due: "warn",
  overpaid: "warn",
  underpaid: "warn",
  recorded_by_hand: "info",
  no_match: "",
  paid: "good",
  already_recorded: "",
};

/**
 * @param {Page} page
 * @param {Api["Tariff"]} tariff
 * @param {Api["StatementLine"]} line
 */
function statementLine({ path }, tariff, line) {
  const { outcome, order_id, amount, booked_on } = line;
  const reference = line.reference ?? "";
  const advice = h(
    "div",
    { class: "stack" },
    h("small", {}, outcome === "unreadable" ? detail(line.detail) : t(`payments.line.${outcome}.hint`, { reference })),
  );
  // The line's text only resembles an order's payment reference, so a person must confirm the match.
  if (outcome === "similar" && line.currency === tariff.currency) {
    advice.append(
      bar(
        action(
          t("payments.line.confirm", { reference }),
          async (key) => {
            await send("POST", `${path}/bank-transfers/${order_id}/receipts`, { amount, booked_on }, key);
            advice.replaceChildren(badge(t("payments.received.done"), "good"));
          },
          "small",
        ),
      ),
    );
  }
  return h(
    "div",
    { class: "charge stack" },
    bar(
      line.currency && h("strong", {}, amountOf(amount, line, tariff)),
      badge(t(`payments.line.${outcome}`), OUTCOMES[outcome]),
      h("small", {}, booked_on ? time(booked_on, "UTC", "date") : t("payments.line", { number: line.line })),
    ),
    h("p", {}, line.text),
    advice,
  );
}

/**
 * @param {Page} page
 * @param {Api["Tariff"]} tariff
 */
function openUploadDialog(page, tariff) {
  const file = h("input", { type: "file", required: true, accept: ".xml,.csv,.tsv,.txt,.xlsx,.zip,.053" });
  const dateOrders = [
    ["", t("payments.dates.detect")],
    ["day-first", t("payments.dates.day")],
    ["month-first", t("payments.dates.month")],
  ];
  const fields = [
    mutedText(t("payments.upload.hint")),
    field(t("payments.upload.file"), file),
    field(t("payments.dates"), select({ name: "date_order" }, dateOrders)),
  ];
  formDialog(t("payments.upload"), fields, async ({ date_order }, key) => {
    const { lines } = await send(
      "POST",
      withQuery(`${page.path}/bank-transfers/statement`, { date_order }),
      file.files?.[0] ?? "",
      key,
    );
    const groups = Object.entries(OUTCOMES).map(([outcome, tone]) => {
      const matchingLines = lines.filter((line) => line.outcome === outcome);
      return (
        matchingLines.length > 0 &&
        h(
          "details",
          { open: ["bad", "warn"].includes(tone) },
          h("summary", {}, `${t(`payments.line.${outcome}`)} (${matchingLines.length})`),
          matchingLines.slice(0, SHOWN_MAX).map((line) => statementLine(page, tariff, line)),
          matchingLines.length > SHOWN_MAX && mutedText(t("first.of", { shown: SHOWN_MAX, all: matchingLines.length })),
        )
      );
    });
    const result = h("div", {}, lines.length ? groups : mutedText(t("payments.upload.empty")));
    showMessage(t("payments.upload.result"), result);
    result.closest("dialog")?.addEventListener("close", () => page.signal.aborted || page.reload());
  });
}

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
  const buyers = new Map((awaited ? await openOrders(page, search) : []).map((order) => [order.order_id, order]));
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
    may("money:refund") && button(t("payments.upload"), () => openUploadDialog(page, tariff), awaited ? "primary" : "");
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
