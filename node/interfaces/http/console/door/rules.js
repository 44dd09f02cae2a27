// The entry rules, as `domain::check_in` applies them and in the words of `tickets::verdict`.

import { gateName, isAtDoor } from "./fold.js";

/** @typedef {import("./list.js").Ticket} Ticket */

const WEEKDAYS = ["Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday"];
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
  const [unit, size] =
    seconds < 120 ? ["s", 1] : seconds < 7200 ? ["min", 60] : seconds < 172800 ? ["h", 3600] : ["days", 86400];
  return `${Math.floor(seconds / size)} ${unit}`;
}

/** Returns the reason and the advice if no rule lets a ticket enter.
 * @param {Api["Kit"]} bundle @param {Ticket} ticket @param {Api["Passage"]} scan @returns {string[] | undefined} */
export function refusal({ ways, offsets }, { type, section, scans = [] }, { at_ms: nowMs, gate }) {
  const doors = ways.flatMap((way) => way.doors);
  const day = (/** @type {number} */ atMs) =>
    Math.floor((atMs + ((offsets.findLast(([from]) => from <= atMs) ?? offsets[0])?.[1] ?? 0)) / 86_400_000);
  const entries = scans.filter((scan) => !scan.exit);
  const [last, today] = [entries.at(-1), day(nowMs)];
  const entered = last ? `entered at ${gateName(last.gate, doors)}, ${duration(nowMs - last.at_ms)} ago` : "";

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
        `go to ${way.doors.join(" or ")}`,
      ],
      [
        way.pause_ms && nowMs < againMs,
        againMs,
        "rules",
        `${entered}; may enter again in ${duration(againMs - nowMs)}`,
      ],
      [nowMs < way.from_ms, way.from_ms, "invalid_time", `entry begins in ${duration(way.from_ms - nowMs)}`],
      [way.needs_exit && last && last === scans.at(-1), 0, "already_redeemed", `${entered} and has not left`],
      [
        way.per_day_max && entries.filter((entry) => day(entry.at_ms) >= today).length >= way.per_day_max,
        0,
        "already_redeemed",
        `${entered}; no more entries today`,
      ],
      // 1 January 1970 was a Thursday.
      [
        way.weekdays && !days.includes(WEEKDAYS[(today + 3) % 7]),
        way.weekdays,
        "rules",
        `valid only on ${days.join(" or ")}`,
      ],
      [way.entries_max && entries.length >= way.entries_max, 0, "already_redeemed", entered],
      [
        way.until_ms && nowMs >= way.until_ms,
        way.until_ms,
        "invalid_time",
        `entry ended ${duration(nowMs - way.until_ms)} ago`,
      ],
    ];
    const rank = all.findLastIndex(([applies]) => applies);
    return { rank, tie: all[rank]?.[1] ?? 0, words: rank < 0 ? undefined : [all[rank][2], all[rank][3]] };
  });
  const [nearest] = obstacles.sort((one, other) => one.rank - other.rank || one.tie - other.tie);
  return nearest ? nearest.words : ["product", "this ticket type and section are not valid for entry"];
}
