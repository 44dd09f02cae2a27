// Saves the draft, and describes the errors and conflicts that the node reports.
//
// The *draft* holds an event's unsaved prices, policy and sales window. It can be saved to several `dates`, which are
// performances of the event's series.

import { send } from "../api.js";
import { showWarnings } from "../ask.js";
import { t, time, word } from "../text.js";
import { isThis, saveDates } from "./dates.js";
import { nameOf } from "./draft.js";
import { errorText } from "./fields.js";

/** @typedef {import("./draft.js").Draft} Draft */

/**
 * Spells out a setting's value.
 * @param {unknown} value
 * @returns {string}
 */
export function valueText(value) {
  if (value == null || value === "") return t("terms.value.none");
  if (typeof value === "boolean") return t(`terms.value.${value}`);
  if (Array.isArray(value)) return value.map(valueText).join("; ") || t("terms.value.none");
  if (typeof value === "object") {
    return Object.entries(value)
      .map(([key, inner]) => `${word("terms.key", key)}: ${valueText(inner)}`)
      .join(", ");
  }
  return /^\d{4}-\d\d-\d\dT[\d:]+$/.test(String(value)) && Date.parse(`${value}Z`)
    ? time(`${value}Z`, "UTC", "start")
    : String(value);
}

/**
 * @param {Draft} draft
 * @param {string[]} path
 */
function settingName(draft, [, table, ...keys]) {
  /** @param {string} key */
  const named = (key) => nameOf(draft.types.find(({ id }) => id === key) ?? { id: word("terms.key", key) });
  return [table === "fee" ? t("terms.fees") : word("terms.key", table), ...keys.map(named)].join(" › ");
}

/**
 * @param {Draft} draft
 * @param {Api["EventEntry"][]} dates
 * @param {Record<string, string>} options Those of the dialog that chooses dates.
 */
export async function saveDraft(draft, dates, { replace, relative }) {
  const { page } = draft;
  const [edits, whole] = structuredClone([draft.edits(), draft.edits(true)]);
  /**
   * @param {Api["EventEntry"]} date
   * @param {Api["ChangeTermsInput"]["on_conflict"]} [on_conflict]
   * @returns {Api["ChangeTermsInput"]}
   */
  function body(date, on_conflict) {
    if (isThis(page, date)) return { ...edits, on_conflict };
    // Other performances get only the edits, or everything with `replace`. The server shifts times by the distance of
    // their start from `written_for`; sale dates move only with `relative`.
    const change = replace ? { ...whole, on_conflict: /** @type {const} */ ("replace") } : { ...edits, on_conflict };
    return { ...change, written_for: page.event.starts_at, fixed_sale_dates: !relative };
  }
  const notes = await saveDates(
    page,
    dates,
    async (path, date) => {
      const { errors, conflicts, cancelled } = await send("POST", `${path}/terms/check`, body(date));
      return {
        cancelled,
        errors: errors.map((error) => errorText(error)),
        conflicts: conflicts.map((one) => [settingName(draft, one.path), valueText(one.saved), valueText(one.edited)]),
      };
    },
    async (_, date, onConflict) => [{ terms: body(date, onConflict) }],
  );
  if (!notes || page.signal.aborted) return;
  const warnings = new Set(notes.map((note) => note.replace(/^(price list|policy), line \d+: /, "")));
  showWarnings(/** @type {Api["Applied"]} */ ({ warnings: [...warnings] }));
  await page.reload();
}
