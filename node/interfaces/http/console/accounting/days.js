// Calendar days as text, such as 2027-01-31. The API reads them in each venue's time zone.

import { now } from "../api.js";
import { browserZone, toLocalTime } from "../text.js";

/** @type {Record<string, number[]>} The length of each period in months, and how many such periods ago it was. */
export const PERIODS = {
  month: [1, 0],
  "last-month": [1, 1],
  quarter: [3, 0],
  "last-quarter": [3, 1],
  year: [12, 0],
  "last-year": [12, 1],
};

/** @param {number} ms */
const dayOf = (ms) => new Date(ms).toISOString().slice(0, 10);

export const today = (zone = browserZone) => toLocalTime(now(), zone).slice(0, 10);

/**
 * @param {string} day
 * @param {number} count
 */
export const addDays = (day, count) => dayOf(Date.parse(day) + count * 86400000);

/**
 * Returns the first and last day of a period.
 * @param {string} name
 * @param {string} day Today.
 */
export function periodDays(name, day) {
  const [length, ago] = PERIODS[name];
  const [year, month] = day.split("-").map(Number);
  // `Date.UTC` counts months from 0, carries them into other years, and reads day 0 as the previous month's last day.
  const first = (Math.floor((month - 1) / length) - ago) * length;
  return { from: dayOf(Date.UTC(year, first, 1)), until: dayOf(Date.UTC(year, first + length, 0)) };
}
