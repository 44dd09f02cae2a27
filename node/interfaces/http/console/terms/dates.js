// Saves a change to one or several performances. All are checked first, and the user decides about conflicts.
//
// A *date* is one performance of a series. A *conflict* is an edited setting whose saved value differs from the one
// that the edit started from. `OnConflict` keeps the saved value, overwrites it, or refuses the whole change.

import { get, now } from "../api.js";
import { action, dialog, formDialog, notify, submit } from "../ask.js";
import { callout } from "../components.js";
import { bar, button, check, h, mutedText } from "../dom.js";
import { editDates } from "../setup/performances.js";
import { table } from "../table.js";
import { language, t, time } from "../text.js";

/** @typedef {NonNullable<Api["ChangeTermsInput"]["on_conflict"]>} OnConflict */
/** @typedef {Api["EventEntry"]} Entry */
/**
 * @typedef {object} Findings
 * @property {string[]} errors
 * @property {string[][]} conflicts The name, saved value and edited value of each setting.
 * @property {boolean} [cancelled]
 */

const CALLS_MAX = 4;
const DATES_NAMED = 3;

/**
 * Returns the performances of an event's series, or the event alone.
 * @param {Page} page
 * @returns {Promise<Entry[]>}
 */
export const datesOf = async ({ event, path, signal }) =>
  event.series_id ? (await get(`${path}/series`, signal)).events : [event];

/**
 * @param {Page} page
 * @param {Entry} date
 */
export const isThis = ({ event }, date) => date.event_id === event.event_id;

/**
 * @param {Page} page
 * @param {Entry} date
 */
const dateName = ({ zone }, { starts_at, name }) => (starts_at ? time(starts_at, zone, "start") : name);

/**
 * Reads each performance, a few at a time, and stops after a failure.
 * @template T
 * @param {Entry[]} dates
 * @param {(path: Http.EventPath, date: Entry) => Promise<T>} work
 */
export async function forEachDate(dates, work) {
  const results = [];
  for (let first = 0; first < dates.length; first += CALLS_MAX) {
    const calls = dates.slice(first, first + CALLS_MAX).map((date) => work(`/v1/events/${date.event_id}`, date));
    // Let the whole batch finish before a failure is thrown, so that no request is still running afterwards.
    await Promise.allSettled(calls);
    results.push(...(await Promise.all(calls)));
  }
  return results;
}

/**
 * Asks a question. Resolves to the chosen answer, or to "" if the user cancels.
 * @template {string} T
 * @param {string} title
 * @param {Child} content
 * @param {[value: T, label: string, className?: string][]} answers
 * @returns {Promise<T | "">}
 */
export const decide = (title, content, answers) =>
  new Promise((resolve) => {
    const buttons = bar();
    dialog(title, (close) => {
      buttons.append(
        ...answers.map(([value, label, className]) =>
          button(
            label,
            () => {
              resolve(value);
              close();
            },
            className,
          ),
        ),
        button(t("cancel"), close),
      );
      return [content, buttons];
    });
    buttons.closest("dialog")?.addEventListener("close", () => resolve(""));
  });

/**
 * Shows the errors and conflicts, and asks how to continue with the performances that have no error.
 * @param {Page} page
 * @param {(Findings & {date: Entry})[]} found
 */
function review(page, found) {
  /**
   * Lists equal findings once, after their dates.
   * @param {(findings: Findings) => string[][]} of
   */
  function grouped(of) {
    /** @type {Map<string, string[]>} */
    const dates = new Map();
    for (const one of found) {
      for (const key of of(one).map((cells) => JSON.stringify(cells))) {
        dates.set(key, [...(dates.get(key) ?? []), dateName(page, one.date)]);
      }
    }
    return [...dates].map(([key, all]) => [
      all.length > DATES_NAMED
        ? t("terms.dates.count", { count: all.length })
        : new Intl.ListFormat(language).format(all),
      ...JSON.parse(key),
    ]);
  }
  const errors = grouped((one) => one.errors.slice(0, 1).map((error) => [error]));
  const conflicts = grouped((one) => one.conflicts);
  const rest = found.filter((one) => !one.errors.length).length;
  const headings = [
    t("terms.conflict.date"),
    t("terms.conflict.setting"),
    t("terms.conflict.saved"),
    t("terms.conflict.yours"),
  ];
  /** @type {[OnConflict, string, string?][]} */
  const answers = conflicts.length
    ? [
        ["keep", t("terms.conflict.keep"), "primary"],
        ["overwrite", t("terms.conflict.overwrite")],
      ]
    : [["refuse", t("terms.dates.rest", { count: rest }), "primary"]];
  return decide(
    t(conflicts.length ? "terms.conflict" : "terms.dates.refused"),
    h(
      "div",
      { class: "stack wide" },
      conflicts.length > 0 && [
        mutedText(t(found.length > 1 ? "terms.conflict.series" : "terms.conflict.hint")),
        table(t("terms.conflict"), headings, conflicts),
      ],
      errors.map(([dates, error]) =>
        callout("bad", h("strong", {}, t("terms.dates.skipped", { dates })), h("p", {}, error)),
      ),
    ),
    rest ? answers : [],
  );
}

/**
 * Resolves to the warnings, or to null if the page's own performance still has something to save.
 * @param {Page} page
 * @param {Entry[]} dates
 * @param {(path: Http.EventPath, date: Entry) => Promise<Findings>} inspect
 * @param {(path: Http.EventPath, date: Entry, onConflict: OnConflict) => Promise<import("../setup/performances.js").Edit[]>} editsOf
 */
export async function saveDates(page, dates, inspect, editsOf) {
  const all = await forEachDate(dates, async (path, date) => ({ date, ...(await inspect(path, date)) }));
  const found = all.filter(({ date, cancelled }) => !cancelled || isThis(page, date));
  const choice = found.some((one) => one.errors.length || one.conflicts.length) ? await review(page, found) : "refuse";
  if (!choice) return null;
  // The choice applies only where the user saw conflicts. Elsewhere, one that has arisen since is refused.
  const valid = new Map(
    found.filter((one) => !one.errors.length).map((one) => [one.date, one.conflicts.length ? choice : "refuse"]),
  );
  /** @type {Map<string, number[]>} The performances that get each list of edits. */
  const groups = new Map();
  await forEachDate([...valid.keys()], async (path, date) => {
    const edits = JSON.stringify(await editsOf(path, date, valid.get(date) ?? "refuse"));
    groups.set(edits, [...(groups.get(edits) ?? []), date.event_id]);
  });
  const warnings = await editDates(
    [...groups].flatMap(([edits, events]) => [...JSON.parse(edits)].map((edit) => ({ events, edit }))),
  );
  notify(page.event.series_id ? t("terms.saved", { count: valid.size }) : t("saved"));
  return found.every(({ date }) => valid.has(date) || !isThis(page, date)) ? warnings : null;
}

/** @typedef {(dates: Entry[], options: Record<string, string>) => Promise<unknown>} Save */

/**
 * @param {Page} page
 * @param {Entry[]} dates
 */
const upcoming = (page, dates) =>
  dates.filter((date) => isThis(page, date) || !date.starts_at || Date.parse(date.starts_at) > now());

/**
 * @param {Page} page
 * @param {Entry[]} dates
 * @param {Save} save
 * @param {Child} options Further fields.
 */
export function chooseDates(page, dates, save, options) {
  const ticked = upcoming(page, dates);
  const list = h(
    "div",
    { class: "terms-dates" },
    dates.map((date) => check(dateName(page, date), `date-${date.event_id}`, ticked.includes(date))),
  );
  /**
   * @param {string} label
   * @param {(date: Entry) => boolean} isMeant
   */
  const only = (label, isMeant) =>
    button(
      label,
      () => list.querySelectorAll("input").forEach((box, index) => (box.checked = isMeant(dates[index]))),
      "small",
    );
  /**
   * Returns the local start time as HH:MM.
   * @param {Entry} date
   */
  const clock = (date) => date.starts_at_local?.slice(11, 16) ?? "";
  const clocks = [...new Set(dates.map(clock))].filter(Boolean).sort();
  formDialog(
    t("terms.dates.title"),
    [
      bar(
        only(t("terms.dates.all"), () => true),
        only(t("terms.dates.this"), (date) => isThis(page, date)),
        clocks.length > 1 && clocks.map((one) => only(one, (date) => clock(date) === one)),
      ),
      list,
      options,
    ],
    async (formData) => {
      const chosen = dates.filter((date) => formData[`date-${date.event_id}`]);
      if (!chosen.length) throw new Error(t("terms.dates.none"));
      await save(chosen, formData);
    },
    submit(t("save")),
  );
}

/**
 * @param {Page} page
 * @param {Entry[]} dates
 * @param {Save} save
 * @param {() => Child} options The further fields of the dialog.
 */
export function saveButtons(page, dates, save, options = () => null, label = t("save")) {
  const all = upcoming(page, dates);
  const own = dates.filter((date) => isThis(page, date));
  if (all.length < 2) return action(label, () => save(own, {}), "primary");
  return [
    button(t("terms.dates.choose"), () => chooseDates(page, dates, save, options())),
    action(t("terms.dates.only"), () => save(own, {})),
    action(
      t(all.length < dates.length ? "terms.save.remaining" : "terms.save.all", { count: all.length }),
      () => save(all, {}),
      "primary",
    ),
  ];
}
