// The list of fixtures in a form. Each becomes a date of one series, with its own name.

import { get, now, send } from "../api.js";
import { h, input } from "../dom.js";
import { pathOf } from "../setup/performances.js";
import { t, toTimestamp } from "../text.js";

/** @typedef {{name: string, start: string}} Fixture The start is in the venue's time. */

const FIXTURES_MAX = 64;

/**
 * Returns rows for a name and a start. Typing in the last row adds another.
 * @param {number} requiredCount
 */
export function fixtureFields(requiredCount, rowCount = 0) {
  const rows = h("div", { class: "form" });
  function addRow() {
    const at = rows.children.length;
    const required = at < requiredCount;
    const number = String(at + 1);
    /** @type {HTMLElement} */
    const row = h(
      "div",
      { class: "halves", oninput: () => row === rows.lastChild && at + 1 < FIXTURES_MAX && addRow() },
      input(t("season.fixture", { number }), `fixture.${at}`, {
        required,
        maxlength: 200,
        placeholder: t("season.fixture.example"),
      }),
      input(t("season.start", { number }), `start.${at}`, { required, type: "datetime-local" }),
    );
    rows.append(row);
  }
  while (rows.children.length < Math.max(requiredCount + 1, rowCount)) addRow();
  return rows;
}

/**
 * Returns the fixtures by date.
 * @param {Record<string, string>} form
 * @param {string} zone
 * @param {(string | null | undefined)[]} taken The starts of the season's other dates.
 */
export function readFixtures(form, zone, taken = []) {
  /** @type {Fixture[]} */
  const fixtures = [];
  const times = new Set(taken.map((start) => Date.parse(start ?? "")));
  for (let at = 0; `fixture.${at}` in form; at++) {
    const [name, start] = [form[`fixture.${at}`].trim(), form[`start.${at}`]];
    if (!name && !start) continue;
    const time = start ? Date.parse(toTimestamp(start, zone)) : 0;
    if (!name || time <= now() || times.has(time)) throw new Error(t("season.fixture.bad", { number: String(at + 1) }));
    times.add(time);
    fixtures.push({ name, start });
  }
  return fixtures.sort((a, b) => a.start.localeCompare(b.start));
}

/**
 * Names the dates of an event's series, and puts them in a season. It is safe to repeat.
 * @param {{event_id: number}} event
 * @param {string} season
 * @param {Fixture[]} fixtures
 * @param {string} zone
 */
export async function nameFixtures(event, season, fixtures, zone) {
  const [{ series_id }, { events }] = await Promise.all([get(pathOf(event)), get("/v1/events")]);
  const dates = [];
  for (const { name, start } of fixtures) {
    const time = Date.parse(toTimestamp(start, zone));
    const date = events.find((one) => one.series_id === series_id && Date.parse(one.starts_at ?? "") === time);
    if (!date) throw new Error(t("season.fixture.missing", { name }));
    await send("PATCH", pathOf(date), { name });
    dates.push(date);
  }
  // The dates keep their names if another season has this one.
  for (const date of dates) await send("PATCH", pathOf(date), { season });
}

/**
 * Sets whether season tickets show one code for all of these dates.
 * @param {{event_id: number}[]} dates
 * @param {boolean} season_code
 */
export async function setOneCode(dates, season_code) {
  for (const date of dates) {
    const { text, values } = (await get(`${pathOf(date)}/terms`)).policy;
    await send("PATCH", `${pathOf(date)}/terms`, {
      policy: { base: text, values: { ...Object(values), season_code } },
    });
  }
}
