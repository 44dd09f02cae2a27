// Days at the venue, written like 2027-03-02. They are computed in UTC, where every day has 24 hours.

import { time } from "../text.js";

/** From Monday to Sunday, as the API numbers them. */
export const WEEKDAYS = [1, 2, 3, 4, 5, 6, 7];

/**
 * @param {string} day
 * @param {number} days
 */
export function addDays(day, days, months = 0) {
  const date = new Date(day);
  date.setUTCMonth(date.getUTCMonth() + months, date.getUTCDate() + days);
  return date.toISOString().slice(0, 10);
}

/** @param {string} day */
export const weekdayOf = (day) => new Date(day).getUTCDay() || 7;

/** @param {number} weekday The year 2024 began on a Monday. */
export const weekdayName = (weekday) => time(`2024-01-0${weekday}`, "UTC", "weekday");

/** @param {string} day */
export const dayName = (day) => time(day, "UTC", "fullDate");
