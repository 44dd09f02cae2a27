// Creates an event: the sample, a copy, or one from a form. Where that takes several calls, their idempotency keys
// derive from one key, so a retry continues where it stopped.

import { now, send, stepKey, url, withQuery } from "./api.js";
import { action, formDialog, isUnknownOutcome, problemBox, retryError, showMessage } from "./ask.js";
import { check, field, h, input, link, mutedText, select } from "./dom.js";
import { icon } from "./icons.js";
import { showNotes } from "./setup/performances.js";
import { browserZone, t, toLocalTime, toTimestamp } from "./text.js";

/**
 * @typedef {(path: Http.EventPath, nextKey: () => string) => Promise<unknown>} Steps The calls that set up a new
 *   event.
 */

/**
 * Sets a new event up, and opens one of its pages. If a step is rejected, the event remains and a dialog reports the
 * error.
 * @param {{event_id: number, plan_warnings?: string[]}} event
 * @param {string} key
 * @param {string} page The address after the event's, or a whole one.
 * @param {Steps} steps
 */
export async function setUp({ event_id, plan_warnings }, key, page, steps) {
  let number = 0;
  try {
    await steps(`/v1/events/${event_id}`, () => stepKey(key, ++number));
  } catch (error) {
    // If the step may succeed on a retry, stay on the form, which retries with the same key.
    if (isUnknownOutcome(retryError(error))) throw retryError(error);
    addEventListener("opened", () => showMessage(t("create.partly"), problemBox(error, null)), { once: true });
  }
  if (plan_warnings?.length) {
    addEventListener(
      "opened",
      () =>
        showMessage(
          t("create.warnings"),
          plan_warnings.map((warning) => h("p", {}, warning)),
        ),
      { once: true },
    );
  }
  location.hash = page.startsWith("#") ? page : `#/events/${event_id}${page}`;
}

/** @param {string} key */
async function createSampleEvent(key) {
  const [plan, prices] = await Promise.all(
    ["plan.json", "prices.toml"].map(async (name) => (await fetch(url(`/console/sample/${name}`))).text()),
  );
  const starts_at = toTimestamp(`${toLocalTime(now() + 30 * 86400000, browserZone).slice(0, 10)}T19:30`, browserZone);
  const details = { name: t("sample.name"), venue: t("sample.venue"), starts_at, test_mode: true };
  await setUp(
    await send("POST", withQuery("/v1/events", details), plan, key),
    key,
    "/sell?best=2",
    async (path, nextKey) => {
      await send("PUT", `${path}/prices`, prices, nextKey());
      await send("PUT", `${path}/listing`, { kind: "theatre", zone: browserZone }, nextKey());
      await send("POST", `${path}/open`, undefined, nextKey());
    },
  );
}

/** @param {string} chosen */
export function zoneField(chosen) {
  const zones = [...new Set([chosen || "UTC", "UTC", ...Intl.supportedValuesOf("timeZone")])].sort();
  return field(
    t("event.zone"),
    select(
      { name: "zone" },
      zones.map((zone) => [zone, zone.replaceAll("_", " ")]),
      chosen || "UTC",
    ),
  );
}

/**
 * Returns the field for the event's organiser, unless the session already belongs to one.
 * @param {Api["Session"]} session
 * @param {string} [value]
 */
export const organiserField = ({ organiser }, value) =>
  !organiser && input(t("event.organiser"), "organiser", { maxlength: 200, value }, t("event.organiser.hint"));

/** Returns the buttons for getting started on an empty server. */
export function starts() {
  /**
   * @param {string} name
   * @param {string} symbol
   */
  const label = (name, symbol) => [
    icon(symbol),
    h("strong", {}, t(`start.${name}`)),
    h("span", {}, t(`start.${name}.hint`)),
  ];
  return h(
    "div",
    { class: "starts" },
    link(label("event", "calendar"), "#/new", "button start primary"),
    link(label("draw", "seat"), "#/halls/new", "button start"),
    sampleButton(label("sample", "flask"), "start"),
  );
}

/**
 * @param {Child} label
 * @param {string} className
 */
export const sampleButton = (label, className) => action(label, createSampleEvent, className);

/**
 * @param {Page} page
 * @param {Api["CopyEventInput"]} body
 * @param {string} key
 */
const sendCopy = ({ path }, body, key) =>
  send("POST", `${path}/copy`, body, key).catch((error) => {
    // The copy may exist in part, so the form must retry under the same key.
    throw retryError(Object.assign(error, { isPartial: Boolean(error.conflict?.copy_id) }));
  });

/**
 * Opens the dialog that copies the page's event to another date.
 * @param {Page} page
 */
export function copy(page) {
  const fields = [
    input(t("event.name"), "name", { required: true, value: page.event.name }),
    input(t("event.start"), "start", { type: "datetime-local", required: true }, page.zone),
    check(t("create.test"), "test", false),
    check(t("copy.reuse"), "reuse", false),
    mutedText(t("copy.hint")),
  ];
  formDialog(t("copy"), fields, async ({ name, start, test, reuse }, key) => {
    const starts_at = toTimestamp(start, page.zone);
    const body = { name, starts_at, test_mode: Boolean(test), ...(reuse ? { allow_reuse: true } : {}) };
    const { event_id, warnings } = await sendCopy(page, body, key);
    showNotes(warnings);
    location.hash = `#/events/${event_id}`;
  });
}

/**
 * Returns the button that rehearses an on-sale. It uses a copy in test mode, because a waiting room must be enabled
 * before its sale opens.
 * @param {Page} page
 * @param {string} [className]
 */
export const rehearse = (page, className) =>
  action(
    t("rehearse"),
    async (key) =>
      setUp(
        await sendCopy(
          page,
          { name: t("rehearse.name", { name: page.event.name.slice(0, 180) }), rehearsal: true },
          key,
        ),
        key,
        "",
        async (path, nextKey) => {
          // Visitors can join at once, and the sale opens in four seconds.
          const [lobby_at, opens_at] = [-60000, 4000].map((afterMs) => new Date(now() + afterMs).toISOString());
          await send("POST", `${path}/queue`, { lobby_at, opens_at, per_minute: 900, pass_ttl_s: 30 }, nextKey());
          await send("POST", `${path}/rehearsal`, { visitors: 500 }, nextKey());
        },
      ),
    className,
  );
