// The progress and the report of the last restore, recovery or forced takeover.

import { send } from "./api.js";
import { action } from "./ask.js";
import { callout, panel } from "./components.js";
import { bar, figures, h, link, mutedText } from "./dom.js";
import { browserZone, t, timeElement } from "./text.js";

/** @param {Api["RecoveryNote"][]} notes */
const list = (notes) =>
  h(
    "ul",
    {},
    notes.map(({ text, event_id }) => h("li", { lang: "en" }, event_id ? link(text, `#/events/${event_id}`) : text)),
  );

/**
 * @param {Api["RecoveryReport"]} report
 * @param {Page} page
 */
export function recoveryReport(report, { may, reload }) {
  const { kind, step, obstacle, decisions, notes } = report;
  const isOpen = decisions.length > 0 && !report.is_acknowledged;
  const acknowledge = action(t("recovery.acknowledge"), (key) =>
    send("POST", "/v1/recovery/acknowledge", undefined, key).then(reload),
  );
  return panel(
    { title: t(`recovery.kind.${kind}`), icon: "clock", hint: timeElement(report.started_at, browserZone) },
    kind !== "copy" && callout(step === "done" ? "good" : "warn", t(`recovery.step.${step}`)),
    obstacle && callout("bad", t("recovery.obstacle"), " ", h("span", { lang: "en" }, obstacle)),
    figures([
      [t("recovery.complete"), timeElement(report.complete_until, browserZone) || t("recovery.unknown")],
      [t("recovery.orders"), String(report.reinstated_orders)],
      [t("recovery.payments"), String(report.repaired_payments)],
    ]),
    mutedText(t("recovery.hint")),
    decisions.length > 0 && [h("h3", {}, t("recovery.decisions")), list(decisions)],
    isOpen && step === "done" && may("nodes:manage") && bar(acknowledge),
    notes.length > 0 && h("details", {}, h("summary", {}, t("recovery.notes")), list(notes)),
  );
}
