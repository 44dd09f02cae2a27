// The entry rules, as `onsale_core::check_in` applies them and in the words of `onsale_tickets::verdict`.
//
// `ways` are the event's rules. They are alternatives: a ticket enters if any one allows it. In a rule, 0 or an empty
// list means no restriction.

import { sentence } from "../detail.js";
import { gateName, isAtDoor } from "./fold.js";

/** @typedef {import("./list.js").Ticket} Ticket */

const WEEKDAYS = ["Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday"].map((day) =>
  sentence(`weekday.${day.toLowerCase()}`, day),
);
/** @type {Api["Kit"]["ways"]} */
const DEFAULT_RULES = [
  {
    types: [],
    sections: [],
    doors: [],
    from_ms: 0,
    until_ms: 0,
    weekdays: 0,
    entries_max: 1,
    per_day_max: 0,
    pause_ms: 0,
    needs_exit: false,
  },
];

/** @param {number} ms */
function duration(ms) {
  const seconds = Math.ceil(Math.abs(ms) / 1000);
  const countIn = (/** @type {number} */ size) => String(Math.floor(seconds / size));
  if (seconds < 120) return sentence("duration.seconds", "{count} s", { count: countIn(1) });
  if (seconds < 7200) return sentence("duration.minutes", "{count} min", { count: countIn(60) });
  if (seconds < 172800) return sentence("duration.hours", "{count} h", { count: countIn(3600) });
  return sentence("duration.days", "{count} days", { count: countIn(86400) });
}

/** @param {string[]} choices */
const anyOf = ([first = "", ...rest]) =>
  rest.reduce((one, other) => sentence("gate.or", "{one} or {other}", { one, other }), first);

/**
 * Returns the reason and the advice if no rule lets a ticket enter.
 * @param {Api["Kit"]} bundle
 * @param {Ticket} ticket
 * @param {Api["Passage"]} scan
 * @returns {string[] | undefined}
 */
export function refusal(
  { ways, offsets, reserved_doors: reserved = [] },
  { type, section, scans = [] },
  { at_ms: nowMs, gate },
) {
  const doors = ways.flatMap((rule) => rule.doors);
  // The number of days since 1970 at the venue. `offsets` are pairs of a start time and the UTC offset from then on.
  const localDay = (/** @type {number} */ atMs) =>
    Math.floor((atMs + ((offsets.findLast(([from]) => from <= atMs) ?? offsets[0])?.[1] ?? 0)) / 86_400_000);
  const entries = scans.filter((scan) => !scan.exit);
  const last = entries.at(-1);
  const today = localDay(nowMs);
  const entered = last
    ? sentence("gate.entered", "entered at {gate}, {duration} ago", {
        gate: gateName(last.gate, doors),
        duration: duration(nowMs - last.at_ms),
      })
    : "";

  const rules = (ways.length ? ways : DEFAULT_RULES)
    .filter((rule) => !rule.types.length || rule.types.some((known) => known.toLowerCase() === type.toLowerCase()))
    .filter((rule) => !rule.sections.length || section == null || rule.sections.includes(section));
  const obstacles = rules.map((rule) => {
    const days = WEEKDAYS.filter((_, bit) => (rule.weekdays >> bit) & 1);
    const againMs = last ? last.at_ms + rule.pause_ms : 0;
    /**
     * @type {[unknown, number, string, string][]} The easiest to overcome first: whether it applies, a tie-breaker,
     *   reason and advice.
     */
    const checks = [
      [
        rule.doors.length && !rule.doors.some((door) => isAtDoor(gateName(gate, doors), door)),
        0,
        "rules",
        sentence("gate.door", "go to {choices}", { choices: anyOf(rule.doors) }),
      ],
      [
        !rule.doors.length && reserved.some((door) => isAtDoor(gateName(gate, doors), door)),
        0,
        "rules",
        sentence("gate.reserved", "this door is for an add-on; scan its own ticket, or use another door"),
      ],
      [
        rule.pause_ms && nowMs < againMs,
        againMs,
        "rules",
        sentence("gate.pause", "{entered}; may enter again in {duration}", {
          entered,
          duration: duration(againMs - nowMs),
        }),
      ],
      [
        nowMs < rule.from_ms,
        rule.from_ms,
        "invalid_time",
        sentence("gate.early", "entry begins in {duration}", { duration: duration(rule.from_ms - nowMs) }),
      ],
      [
        rule.needs_exit && last && last === scans.at(-1),
        0,
        "already_redeemed",
        sentence("gate.inside", "{entered} and has not left", { entered }),
      ],
      [
        rule.per_day_max && entries.filter((entry) => localDay(entry.at_ms) >= today).length >= rule.per_day_max,
        0,
        "already_redeemed",
        sentence("gate.today", "{entered}; no more entries today", { entered }),
      ],
      // 1 January 1970 was a Thursday.
      [
        rule.weekdays && !days.includes(WEEKDAYS[(today + 3) % 7]),
        rule.weekdays,
        "rules",
        sentence("gate.days", "valid only on {choices}", { choices: anyOf(days) }),
      ],
      [rule.entries_max && entries.length >= rule.entries_max, 0, "already_redeemed", entered],
      [
        rule.until_ms && nowMs >= rule.until_ms,
        rule.until_ms,
        "invalid_time",
        sentence("gate.late", "entry ended {duration} ago", { duration: duration(nowMs - rule.until_ms) }),
      ],
    ];
    // A rule is ranked by its hardest obstacle, or -1 if it has none. The rule with the lowest rank gives the answer.
    const rank = checks.findLastIndex(([applies]) => applies);
    return { rank, tie: checks[rank]?.[1] ?? 0, words: rank < 0 ? undefined : [checks[rank][2], checks[rank][3]] };
  });
  const [nearest] = obstacles.sort((one, other) => one.rank - other.rank || one.tie - other.tie);
  return nearest
    ? nearest.words
    : ["product", sentence("gate.way", "this ticket type and section are not valid for entry")];
}
