// The entry rules, as `domain::check_in` applies them and in the words of `tickets::verdict`.

import { sentence } from "../detail.js";
import { gateName, isAtDoor } from "./fold.js";

/** @typedef {import("./list.js").Ticket} Ticket */

const WEEKDAYS = ["Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday"].map((day) =>
  sentence(`weekday.${day.toLowerCase()}`, day),
);
/** @type {Api["Kit"]["ways"]} */
const ONCE = [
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
  const per = (/** @type {number} */ size) => String(Math.floor(seconds / size));
  if (seconds < 120) return sentence("duration.seconds", "{count} s", { count: per(1) });
  if (seconds < 7200) return sentence("duration.minutes", "{count} min", { count: per(60) });
  if (seconds < 172800) return sentence("duration.hours", "{count} h", { count: per(3600) });
  return sentence("duration.days", "{count} days", { count: per(86400) });
}

/** @param {string[]} choices */
const anyOf = ([first = "", ...rest]) =>
  rest.reduce((one, other) => sentence("gate.or", "{one} or {other}", { one, other }), first);

/** Returns the reason and the advice if no rule lets a ticket enter.
 * @param {Api["Kit"]} bundle @param {Ticket} ticket @param {Api["Passage"]} scan @returns {string[] | undefined} */
export function refusal({ ways, offsets }, { type, section, scans = [] }, { at_ms: nowMs, gate }) {
  const doors = ways.flatMap((way) => way.doors);
  const day = (/** @type {number} */ atMs) =>
    Math.floor((atMs + ((offsets.findLast(([from]) => from <= atMs) ?? offsets[0])?.[1] ?? 0)) / 86_400_000);
  const entries = scans.filter((scan) => !scan.exit);
  const [last, today] = [entries.at(-1), day(nowMs)];
  const entered = last
    ? sentence("gate.entered", "entered at {gate}, {duration} ago", {
        gate: gateName(last.gate, doors),
        duration: duration(nowMs - last.at_ms),
      })
    : "";

  const rules = (ways.length ? ways : ONCE)
    .filter((way) => !way.types.length || way.types.some((known) => known.toLowerCase() === type.toLowerCase()))
    .filter((way) => !way.sections.length || section == null || way.sections.includes(section));
  const obstacles = rules.map((way) => {
    const days = WEEKDAYS.filter((_, bit) => (way.weekdays >> bit) & 1);
    const againMs = last ? last.at_ms + way.pause_ms : 0;
    /** @type {[unknown, number, string, string][]} The easiest to overcome first: whether it applies, a tie-breaker, reason and advice. */
    const all = [
      [
        way.doors.length && !way.doors.some((door) => isAtDoor(gateName(gate, doors), door)),
        0,
        "rules",
        sentence("gate.door", "go to {choices}", { choices: anyOf(way.doors) }),
      ],
      [
        way.pause_ms && nowMs < againMs,
        againMs,
        "rules",
        sentence("gate.pause", "{entered}; may enter again in {duration}", {
          entered,
          duration: duration(againMs - nowMs),
        }),
      ],
      [
        nowMs < way.from_ms,
        way.from_ms,
        "invalid_time",
        sentence("gate.early", "entry begins in {duration}", { duration: duration(way.from_ms - nowMs) }),
      ],
      [
        way.needs_exit && last && last === scans.at(-1),
        0,
        "already_redeemed",
        sentence("gate.inside", "{entered} and has not left", { entered }),
      ],
      [
        way.per_day_max && entries.filter((entry) => day(entry.at_ms) >= today).length >= way.per_day_max,
        0,
        "already_redeemed",
        sentence("gate.today", "{entered}; no more entries today", { entered }),
      ],
      // 1 January 1970 was a Thursday.
      [
        way.weekdays && !days.includes(WEEKDAYS[(today + 3) % 7]),
        way.weekdays,
        "rules",
        sentence("gate.days", "valid only on {choices}", { choices: anyOf(days) }),
      ],
      [way.entries_max && entries.length >= way.entries_max, 0, "already_redeemed", entered],
      [
        way.until_ms && nowMs >= way.until_ms,
        way.until_ms,
        "invalid_time",
        sentence("gate.late", "entry ended {duration} ago", { duration: duration(nowMs - way.until_ms) }),
      ],
    ];
    const rank = all.findLastIndex(([applies]) => applies);
    return { rank, tie: all[rank]?.[1] ?? 0, words: rank < 0 ? undefined : [all[rank][2], all[rank][3]] };
  });
  const [nearest] = obstacles.sort((one, other) => one.rank - other.rank || one.tie - other.tie);
  return nearest
    ? nearest.words
    : ["product", sentence("gate.way", "this ticket type and section are not valid for entry")];
}
