// Turns a repetition rule into start times in the venue's time zone, such as 2083-06-10T19:30.

export const DATES_MAX = 365;
const DAY_MS = 86400000;
const DAYS_MAX = 3660;

/**
 * @typedef {object} Rule
 * @property {string} start No performance begins on an earlier day. Its time is that of each day.
 * @property {string} every once, day, week or month.
 * @property {number} interval
 * @property {number[]} weekdays Of a weekly rule. Monday is 0.
 * @property {string} matinee The time of a second performance, or empty.
 * @property {number[]} matineeDays
 * @property {number} count 0 for no limit.
 * @property {string} until The last day, or empty.
 * @property {string[]} except Start times that are left out and do not count.
 */

/** @param {string} localTime */
const dayOf = (localTime) => new Date(`${localTime.slice(0, 10)}T00:00Z`);

/** @param {string} localTime */
export const weekday = (localTime) => (dayOf(localTime).getUTCDay() + 6) % 7;

/**
 * Returns the start times in order, and at most one more than DATES_MAX.
 * @param {Rule} rule
 */
export function expand({ start, every, interval, weekdays, matinee, matineeDays, count, until, except }) {
  const first = dayOf(start);
  if (Number.isNaN(first.getTime())) return [];
  if (every === "once") return except.includes(start) ? [] : [start];
  const limit = Math.min(count || Infinity, DATES_MAX + 1);
  const starts = [];
  for (let days = 0; days < DAYS_MAX && starts.length < limit; days++) {
    const day = new Date(first.getTime() + days * DAY_MS);
    const date = day.toISOString().slice(0, 10);
    if (until && date > until) break;
    const months = (day.getUTCFullYear() - first.getUTCFullYear()) * 12 + day.getUTCMonth() - first.getUTCMonth();
    // The number of days, calendar weeks or months since the start. Only every `interval`th one has performances.
    const periods = every === "day" ? days : every === "week" ? Math.floor((days + weekday(start)) / 7) : months;
    if (periods % interval !== 0 || (every === "month" && day.getUTCDate() !== first.getUTCDate())) continue;
    const times = [
      (every !== "week" || weekdays.includes(weekday(date))) && start.slice(11),
      matineeDays.includes(weekday(date)) && matinee,
    ];
    starts.push(
      ...[...new Set(times)]
        .filter(Boolean)
        .map((time) => `${date}T${time}`)
        .sort()
        .filter((localTime) => !except.includes(localTime)),
    );
  }
  return starts.slice(0, limit);
}
