// Reads and changes several performances at once. An event outside any series counts as its only performance.

import { Problem, get, newKey, now, send, stepKey } from "../api.js";
import { notify, rethrowPartial, showMessage } from "../ask.js";
import { h } from "../dom.js";
import { detail, t } from "../text.js";

/**
 * @typedef {Pick<Api["CatalogueEvent"], "event_id" | "name" | "organiser" | "phase" | "test_mode" | "listing"> &
 *   Partial<Api["CatalogueEvent"]>} Performance
 */
/** @typedef {{published?: boolean, state?: "open" | "paused" | "closed", leave_test_mode?: boolean}} Change */

/** @param {{event_id: number}} event */
export const pathOf = ({ event_id }) => /** @type {const} */ (`/v1/events/${event_id}`);

/** @param {Performance} performance */
export const isUpcoming = ({ phase }) => phase !== "closed" && phase !== "cancelled";

/**
 * Returns whether a sales window or a waiting room will open the sale.
 * @param {Performance} performance
 */
export const isScheduled = ({ phase, sale_opens_at }) =>
  phase === "announced" && Date.parse(sale_opens_at ?? "") > now();

/**
 * Returns the performances of a series, the earliest first.
 * @param {number | string} seriesId
 * @param {AbortSignal} signal
 */
export async function ofSeries(seriesId, signal) {
  /** @type {Api["CatalogueEvent"][]} */
  const all = [];
  for (let page = ""; ;) {
    const found = await get(`/v1/catalogue?series=${encodeURIComponent(seriesId)}&page_size=1000&page=${page}`, signal);
    all.push(...found.events);
    if (found.next_page == null) return all;
    page = found.next_page;
  }
}

/**
 * Returns the page's event as a performance.
 * @param {Page} page
 * @returns {Performance}
 */
export const ofPage = ({ event, listing }) => ({
  ...event,
  listing,
  starts_at: event.starts_at_local,
  address: event.address ?? "",
  time_zone: listing.zone,
  phase: event.cancelled ? "cancelled" : event.phase,
});

/**
 * Repeats a request on a series until it has reached every performance. Returns its notes.
 * @param {(pending: number[] | null) => Promise<Api["SeriesResult"]>} request
 */
async function repeatUntilComplete(request) {
  /** @type {Set<string>} */
  const notes = new Set();
  /** @type {number[] | null} */
  let pending = null;
  for (;;) {
    const { performances, warnings } = await request(pending);
    // Skip the notes of newly created performances, which only repeat the warnings about the one they were copied from.
    for (const note of [...warnings, ...performances.flatMap((one) => (one.outcome === "created" ? [] : one.notes))]) {
      notes.add(note);
    }
    const failure = performances.find(({ error }) => error)?.error;
    if (failure) throw Object.assign(new Problem(failure), { isPartial: true });
    pending = performances.filter(({ outcome }) => outcome === "pending").map(({ event_id }) => Number(event_id));
    if (!pending.length) return [...notes];
    notify(t("series.remaining", { count: pending.length }));
  }
}

/**
 * Copies an event to start times in the venue's time zone.
 * @param {{event_id: number}} original
 * @param {string[]} dates
 */
export const addDates = (original, dates, fixed_sale_dates = false) =>
  repeatUntilComplete(() => send("POST", `${pathOf(original)}/series`, { dates, fixed_sale_dates }));

/**
 * Changes the details of an event's series, and returns the notes. Under the same key, a repetition only waits.
 * @param {{event_id: number}} event
 * @param {Api["DescribeSeriesInput"]} change
 * @param {string} key
 */
export const describeSeries = (event, change, key) =>
  repeatUntilComplete(() => send("PATCH", `${pathOf(event)}/series/details`, change, key));

/** @typedef {{block: unknown} | {unblock: unknown} | {seller: unknown} | {referral_link: unknown}} OtherEdit */
/** @typedef {Exclude<Api["SeriesEditInput"]["edit"], OtherEdit>} Edit */

/**
 * Edits an event through the route that the edit names.
 * @param {Http.EventPath} path
 * @param {Edit} edit
 * @param {string} key
 */
async function editOne(path, edit, key) {
  if ("terms" in edit) return (await send("PATCH", `${path}/terms`, edit.terms, key)).warnings;
  if ("payment_accounts" in edit) await send("PUT", `${path}/payment-accounts`, edit.payment_accounts, key);
  else if ("enable_queue" in edit) await send("POST", `${path}/queue`, edit.enable_queue, key);
  else if ("queue" in edit) await send("PUT", `${path}/queue`, edit.queue, key);
  else if ("queue_times" in edit) await send("PUT", `${path}/queue/times`, edit.queue_times, key);
  else await send("PUT", `${path}/queue/options`, edit.queue_options, key);
  return [];
}

/**
 * Edits performances, and returns the warnings. Several are edited with one request to their series.
 * @param {{events: number[], edit: Edit}[]} edits
 */
export async function editDates(edits, key = newKey()) {
  const [event_id, other] = new Set(edits.flatMap(({ events }) => events));
  const path = pathOf({ event_id });
  if (other) return repeatUntilComplete(() => send("POST", `${path}/series/edits`, { edits }, key));
  const warnings = [];
  for (const [at, { edit }] of edits.entries()) {
    warnings.push(...(await editOne(path, edit, stepKey(key, at)).catch(at ? rethrowPartial : null)));
  }
  return warnings;
}

/**
 * @param {Performance} performance
 * @param {Change} change
 * @returns {Promise<string[]>}
 */
async function changeOne(performance, { published, state, leave_test_mode }) {
  const path = pathOf(performance);
  if (leave_test_mode) return (await send("POST", `${path}/leave-test-mode`)).warnings;
  const [{ phase }, listing] = await Promise.all([get(path), get(`${path}/listing`)]);
  if (state === "open" && phase !== "open" && !isScheduled(performance)) {
    await send("POST", `${path}/${phase === "paused" ? "resume" : "open"}`);
  }
  // `draft` is the opposite of `published`, so equal values mean that a change is needed.
  if (published === listing.draft) await send("PUT", `${path}/listing`, { ...listing, draft: !published });
  return [];
}

/**
 * Shows notes from the server once the next page has opened.
 * @param {string[]} notes
 */
export function showNotes(notes) {
  if (notes.length) {
    addEventListener(
      "opened",
      () =>
        showMessage(
          t("series.notes"),
          notes.map((note) => h("p", {}, detail(note))),
        ),
      { once: true },
    );
  }
}

/**
 * Changes performances and reloads the page. It is safe to repeat.
 * @param {Page} page
 * @param {Performance[]} performances
 * @param {Change} change
 */
export async function changeAll(page, performances, change) {
  const [first] = performances;
  showNotes(
    first.series_id
      ? await repeatUntilComplete((pending) =>
          send("PATCH", `${pathOf(first)}/series`, {
            ...change,
            only: { events: pending ?? performances.map(({ event_id }) => event_id) },
          }),
        )
      : await changeOne(first, change),
  );
  notify(t("saved"));
  await page.reload();
}
