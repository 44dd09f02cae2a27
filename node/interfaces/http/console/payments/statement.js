// Uploads a bank statement, and shows what its lines did.

import { send, withQuery } from "../api.js";
import { formDialog, problemBox, showMessage } from "../ask.js";
import { badge, callout } from "../components.js";
import { bar, field, fill, h, input, link, mutedText, select, values } from "../dom.js";
import { readingSummary, statementMappingStep } from "../mapping.js";
import { detail, money, t, time } from "../text.js";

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
 * @param {Api["StatementLine"]} line
 * @param {number} decimals
 */
function statementLine(line, decimals = 2) {
  const { outcome, amount, currency, booked_on } = line;
  const reference = line.reference ?? "";
  return h(
    "div",
    { class: "charge stack" },
    bar(
      currency && h("strong", {}, money(amount, { currency, decimals })),
      badge(t(`payments.line.${outcome}`), OUTCOMES[outcome]),
      h("small", {}, booked_on ? time(booked_on, "UTC", "date") : t("payments.line", { number: line.line })),
    ),
    h("p", {}, line.text),
    h("small", {}, outcome === "unreadable" ? detail(line.detail) : t(`payments.line.${outcome}.hint`, { reference })),
  );
}

/**
 * @param {Page} page
 * @param {Api["StatementResult"]} report
 * @param {string} listHref
 */
function showResult(page, report, listHref) {
  const groups = Object.entries(OUTCOMES).map(([outcome, tone]) => {
    const lines = report.lines.filter((line) => line.outcome === outcome);
    return (
      lines.length > 0 &&
      h(
        "details",
        { open: ["bad", "warn"].includes(tone) },
        h("summary", {}, `${t(`payments.line.${outcome}`)} (${lines.length})`),
        lines.slice(0, SHOWN_MAX).map((line) => statementLine(line, report.decimals[line.currency])),
        lines.length > SHOWN_MAX && mutedText(t("first.of", { shown: SHOWN_MAX, all: lines.length })),
      )
    );
  });
  const toList = link(t("matter.bank_bookings", { count: report.open }), listHref);
  const result = h(
    "div",
    { class: "stack" },
    report.unread_events.length > 0 && callout("warn", t("bank.unread", { events: report.unread_events.join(", ") })),
    report.open > 0 && callout("warn", toList),
    h("div", {}, report.lines.length ? groups : mutedText(t("payments.upload.empty"))),
    readingSummary(report),
    report.other_debits > 0 && mutedText(t("bank.other_debits", { count: report.other_debits })),
  );
  showMessage(t("payments.upload.result"), result);
  toList.addEventListener("click", () => result.closest("dialog")?.close());
  result.closest("dialog")?.addEventListener("close", () => page.signal.aborted || page.reload());
}

/**
 * @param {Page} page
 * @param {string} [organiser] Without it, the page is that of an event.
 */
export function openUploadDialog(page, organiser) {
  const accept = ".xml,.csv,.tsv,.txt,.xlsx,.xls,.ods,.zip,.gz,.052,.053,.054";
  const file = h("input", { type: "file", required: true, accept });
  const step = statementMappingStep(preview);
  const summary = h("div");
  let previews = 0;

  /**
   * @param {Record<string, string | boolean>} options
   * @param {string} [key]
   */
  function upload(options, key) {
    const [query, body] = [{ ...options, mapping: step.query() }, file.files?.[0] ?? ""];
    return organiser === undefined
      ? send("POST", withQuery(`${page.path}/bank-transfers/statement`, { ...query, all_events: true }), body, key)
      : send("POST", withQuery("/v1/bank/statements", { ...query, organiser }, ["organiser"]), body, key);
  }

  async function preview() {
    if (!file.form || !file.files?.length) return;
    const number = ++previews;
    try {
      const report = await upload({ ...values(file.form), dry_run: true });
      if (number !== previews) return;
      step.show(report.mapping);
      fill(summary, readingSummary(report));
    } catch (error) {
      if (number === previews) fill(summary, problemBox(error, preview));
    }
  }

  file.addEventListener("change", () => {
    step.reset();
    preview();
  });
  const dateOrders = [
    ["", t("payments.dates.detect")],
    ["day-first", t("payments.dates.day")],
    ["month-first", t("payments.dates.month")],
  ];
  const fields = [
    mutedText(t("payments.upload.hint")),
    field(t("payments.upload.file"), file),
    step.element,
    summary,
    field(t("payments.dates"), select({ name: "date_order", onchange: preview }, dateOrders)),
    h(
      "div",
      { class: "pair" },
      input(t("bank.account"), "account", { maxlength: 42 }, t("bank.account.hint")),
      input(t("bank.currency"), "currency", { maxlength: 3 }, t("bank.currency.hint")),
    ),
  ];
  const listHref = withQuery("#/bank", organiser === undefined ? { event: page.href.split("/").pop() } : { organiser });
  formDialog(t("payments.upload"), fields, async (given, key) => showResult(page, await upload(given, key), listHref));
}
