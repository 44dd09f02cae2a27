// The gate: letting somebody in by code, number or name, the entries so far, and the conflicts of offline scans.

import { get, send, url } from "../api.js";
import { form, submit } from "../ask.js";
import { empty, panel, stats } from "../components.js";
import { card, field, fill, h, input, link, refill, select } from "../dom.js";
import { repeat } from "../live.js";
import { exportLinks, reportTable, table } from "../table.js";
import { detail, moment, number, percent, seatName, t, word } from "../text.js";

/** Tells what was typed: a number like 12-3-KQFMB, a code, which is long and has no blanks, or else a name. @param {string} text */
const claim = (text) => ({ [/^#?\d+[\s\p{Pd}/.]+\d+[\s\p{Pd}/.a-z]{0,10}$/iu.test(text.normalize("NFKC")) ? "number" : /^\S{40,}$/.test(text) ? "code" : "name"]: text });

/** @param {Page} page */
export async function open({ path, signal, zone }) {
  const [verdict, counts, entries] = [h("div", { role: "status" }), h("div", { class: "live" }), h("div", { class: "stack live" })];
  const ticket = h("input", { name: "ticket", required: true, autocomplete: "off", value: sessionStorage.getItem("onsale-code"), "data-focus": true });
  sessionStorage.removeItem("onsale-code");

  async function look() {
    /** @type {[Api["GateReport"], Api["Table"]]} */
    const [{ tickets, entered, conflicts }, report] = await Promise.all([get(`${path}/gate`, signal), get(`${path}/gate/entries`, signal)]);
    fill(counts, stats([
      { label: t("stage.entered"), value: number(entered), icon: "check" },
      { label: t("column.tickets"), value: number(tickets), icon: "ticket" },
      { label: t("gate.share"), value: tickets ? percent(entered / tickets) : "–", icon: "users" },
    ]));
    const rows = conflicts.slice(0, 200).map((one) => [one.ticket, word("gate", one.reason), one.gate, moment(one.at, zone), one.earlier_gate]);
    refill(entries, [report.rows, conflicts], () => [
      card(t("report.entries"), report.rows.length ? [reportTable(report, t("report.entries")), exportLinks(`${path}/gate/entries`, {})] : empty("scan", t("gate.none"), t("report.entries.what"))),
      rows.length > 0 && card(t("gate.conflicts", { count: conflicts.length }),
        table(t("page.gate"), [t("column.number"), t("orders.why"), t("column.gate"), t("curve.at"), t("gate.earlier")], rows)),
    ]);
  }
  const ways = ["in", "out"].map((way) => [way, t(`gate.${way}`)]);
  const shown = h("input", { name: "document", autocomplete: "off" });
  /** @type {Api["Privacy"]} */
  const { real_names } = await get(`${path}/privacy`, signal);
  const fields = [
    field(t("gate.ticket"), ticket, t("gate.ticket.hint")),
    real_names && field(t("gate.document"), shown),
    h("div", { class: "pair" }, input(t("column.gate"), "gate", { required: true, value: localStorage.getItem("onsale-gate") ?? "main" }), field(t("gate.way"), select({ name: "way" }, ways))),
  ];
  const admitting = form(fields, submit(t("gate.admit"), "primary large"), async (given, key) => {
    localStorage.setItem("onsale-gate", given.gate);
    fill(verdict);
    /** @type {Api["Verdict"]} */
    const { passes, reason, advice, place, holder } = await send("POST", `${path}/gate/redeem`, { gate: given.gate, exit: given.way === "out", document: shown.value.trim() || undefined, ...claim(given.ticket.trim()) }, key);
    fill(verdict, h("div", { class: `verdict ${passes ? "open" : "bad"}` }, h("strong", {}, passes ? `✓ ${t("gate.passes")}` : `✕ ${word("gate", reason)}`),
      h("p", {}, [place && seatName(place), holder].filter(Boolean).join(" · ")), advice && h("p", { class: "sentence" }, detail(advice)),
      passes && !/\p{L}/u.test(given.ticket) && h("p", {}, t("gate.date"))));
    shown.value = "";
    if (reason === "document_needed") return shown.focus();
    ticket.value = "";
    ticket.focus();
    look().catch(() => {});
  });
  await repeat(signal, 10000, look);
  return [counts, h("div", { class: "split reversed" },
    h("div", { class: "stack" }, card(null, admitting, verdict), panel({ title: t("gate.pair"), icon: "scan" }, h("p", {}, t("gate.pair.how")), link(url("/gate"), "/gate"))), entries)];
}
