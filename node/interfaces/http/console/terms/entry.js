// The form for entry rules.

import { empty, panel } from "../components.js";
import { bar } from "../dom.js";
import { language, t, toLocalTime } from "../text.js";
import { Fields, addButton, grid, group } from "./fields.js";

/** @typedef {import("./draft.js").Draft} Draft */

const ENTRY = ["policy", "entry"];
/** 1 January 2024 was a Monday. */
const WEEKDAYS = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"].map((day, index) => [
  day,
  new Date(2024, 0, index + 1).toLocaleDateString(language, { weekday: "short" }),
]);

/**
 * @param {Draft} draft
 * @param {import("./draft.js").Row} rule
 * @param {number} at
 */
function entryRow(draft, rule, at) {
  const fields = new Fields(draft, [...ENTRY, at]);
  // `times` is the number of entries allowed. It defaults to one, or to "any" if a setting implies re-entry.
  const times = rule.times ?? (rule.in_and_out || rule.times_a_day || rule.pause ? "any" : "1");
  /** @param {boolean | null} isAllowed */
  function setReentry(isAllowed) {
    fields.set("in_and_out", isAllowed);
    // Let the default apply again, unless the user has chosen another limit.
    if (["1", "any"].includes(rule.times)) delete rule.times;
    draft.redraw();
  }
  /**
   * Returns a setter that first stores the displayed `times`, because setting this key would change its default.
   * @param {string} key
   */
  const keepingEntryLimit = (key) => ({
    set: (/** @type {string} */ value) => {
      rule.times ??= times;
      fields.set(key, value);
    },
  });
  const row = fields.row(t("terms.entry", { number: at + 1 }), [
    grid(
      fields.time("from", { label: t("terms.entry.from") }),
      fields.time("until", { label: t("terms.entry.until") }),
      fields.count("times", { value: times === "any" ? "" : times, set: (count) => (rule.times = count || "any") }),
    ),
    fields.check("in_and_out", { set: setReentry }),
    fields.more(
      ["from", "until", "times", "in_and_out"],
      fields.types(),
      fields.sections(),
      fields.checks("weekdays", WEEKDAYS),
      grid(
        fields.count("times_a_day", keepingEntryLimit("times_a_day")),
        fields.duration("pause", keepingEntryLimit("pause")),
        fields.words("doors", { hint: t("terms.doors.hint") }),
      ),
    ),
  ]);
  // Rules about days need a time zone, which defaults to the venue's.
  row.addEventListener(
    "input",
    () => (rule.weekdays || rule.times_a_day) && (draft.values.policy.time_zone ??= draft.page.zone),
  );
  return row;
}

/** @param {Draft} draft */
export function entryForm(draft) {
  const { event, zone } = draft.page;
  const rows = draft.rows(ENTRY).map((rule, index) => entryRow(draft, rule, index));
  const add = addButton(draft, ENTRY, t("terms.entry.add"), () =>
    event.starts_at ? { from: toLocalTime(Date.parse(event.starts_at) - 3600000, zone) } : { times: "1" },
  );
  return panel(
    {
      title: t("terms.key.entry"),
      icon: "scan",
      hint: [t("terms.entry.hint"), event.series_id ? ` ${t("terms.entry.series")}` : null],
    },
    group(
      ENTRY,
      rows.length ? [rows, bar(add)] : empty("scan", t("terms.entry.none"), t("terms.entry.none.hint"), add),
    ),
  );
}
