// The form for entry rules.

import { empty, panel } from "../components.js";
import { bar } from "../dom.js";
import { language, t, toLocalTime } from "../text.js";
import { Fields, addButton, elementOf, grid, group } from "./fields.js";

/** @typedef {import("./draft.js").Draft} Draft */

const ENTRY = ["policy", "entry"];
/** 1 January 2024 was a Monday. */
const WEEKDAYS = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"].map((day, index) => [
  day,
  new Date(2024, 0, index + 1).toLocaleDateString(language, { weekday: "short" }),
]);

/** @typedef {import("./draft.js").Row} Row */

/**
 * An empty list stands for all.
 * @param {string[]} a
 * @param {string[]} b
 */
const overlap = (a = [], b = []) => !a.length || !b.length || a.some((item) => b.includes(item));

/**
 * Returns whether two rules admit the same tickets, each on one day or night.
 * @param {Row} a
 * @param {Row} b
 */
function areOtherDays(a, b) {
  // A daily limit in place of the total of a longer period would allow more entries than its author meant.
  const areDays = [a, b].every(
    ({ from, until }) => from < until && Date.parse(`${until}Z`) - Date.parse(`${from}Z`) <= 86400000,
  );
  return (
    areDays &&
    a.from.slice(0, 10) !== b.from.slice(0, 10) &&
    overlap(a.types, b.types) &&
    overlap(a.sections, b.sections)
  );
}

/**
 * A ticket's entries count across all its rules. So if it has a rule for each day, their totals become daily limits,
 * and the day is made to start after the last entry of the night. Returns whether anything changed.
 * @param {Draft} draft
 * @param {Row} edited
 */
function countByDay(draft, edited) {
  const { policy } = draft.values;
  const before = JSON.stringify(policy);
  const days = draft.rows(ENTRY).filter((rule) => rule !== edited && areOtherDays(rule, edited));
  if (!days.length) return false;
  for (const rule of [edited, ...days]) {
    if (!rule.times_a_day && totalOf(rule) !== "any") Object.assign(rule, { times_a_day: totalOf(rule), times: "any" });
  }
  const daily = draft.rows(ENTRY).filter((rule) => rule.times_a_day);
  if (daily.length) policy.time_zone ??= draft.page.zone;
  /** @param {string} at */
  const hourOf = (at) => Number(at.slice(11, 13)) + Number(at.slice(14, 16)) / 60;
  const dated = daily.filter(({ from, until }) => from < until);
  const nights = dated.filter(({ from, until }) => hourOf(until) <= hourOf(from));
  const closed = Math.ceil(Math.max(0, ...nights.map(({ until }) => hourOf(until))));
  /** @param {number} hour */
  const suits = (hour) => hour >= closed && dated.every(({ from }) => hour <= hourOf(from));
  if (!suits(Number(policy.day_begins_at_hour ?? 0)) && suits(closed)) policy.day_begins_at_hour = String(closed);
  return JSON.stringify(policy) !== before;
}

/**
 * Returns the number of entries that a rule allows. It defaults to one, or to "any" if a setting implies re-entry.
 * @param {Row} rule
 */
const totalOf = (rule) => rule.times ?? (rule.in_and_out || rule.times_a_day || rule.pause ? "any" : "1");

/**
 * @param {Draft} draft
 * @param {Row} rule
 * @param {number} at
 */
function entryRow(draft, rule, at) {
  const fields = new Fields(draft, [...ENTRY, at]);
  const times = totalOf(rule);
  /** @param {boolean | null} isAllowed */
  function setReentry(isAllowed) {
    fields.set("in_and_out", isAllowed);
    if (isAllowed && rule.times_a_day === "1") delete rule.times_a_day;
    // Let the default apply again, unless the user has chosen another limit.
    if (["1", "any"].includes(rule.times)) delete rule.times;
    countByDay(draft, rule);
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
      fields.count("times_a_day", keepingEntryLimit("times_a_day")),
    ),
    fields.check("in_and_out", { set: setReentry }),
    fields.more(
      ["from", "until", "times", "times_a_day", "in_and_out"],
      fields.types(),
      fields.sections(),
      fields.checks("weekdays", WEEKDAYS),
      grid(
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
  // The fields are updated in place, because a redraw would interrupt the typing of a date.
  row.addEventListener("input", ({ target }) => {
    const control = /** @type {Element} */ (target);
    if (!control.matches("[type=datetime-local], [type=checkbox]") || !countByDay(draft, rule)) return;
    /** @param {import("./draft.js").Path} path */
    const show = (path) => {
      const box = elementOf(document.body, path)?.querySelector("input");
      if (box && draft.get(path)) box.value = draft.get(path).replace("any", "");
    };
    draft.rows(ENTRY).forEach((_, index) => ["times", "times_a_day"].forEach((key) => show([...ENTRY, index, key])));
    show(["policy", "day_begins_at_hour"]);
  });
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
    rows.length > 0 &&
      grid(
        new Fields(draft, ["policy"]).count("day_begins_at_hour", {
          placeholder: "0",
          hint: t("terms.entry.hour.hint"),
        }),
      ),
  );
}
