// The dialog that adds performances to a series, or makes a series of one event.
//
// New dates are copies of an `original` performance. With `fixed`, its sale dates are kept instead of moved with them.

import { formDialog, submit } from "../ask.js";
import { check, field, h, select } from "../dom.js";
import { t, time, toLocalTime } from "../text.js";
import { dateFields } from "./date-fields.js";
import { addDates, showNotes } from "./performances.js";

/**
 * @param {Page} page
 * @param {(Pick<Api["EventSummary"], "event_id" | "starts_at" | "time_zone" | "sale_opens_at"> &
 *   {venue?: string})[]} performances
 * @param {string} [wording] See `dateFields`.
 */
export function askForDates(page, performances, wording) {
  const zone = performances[0].time_zone || "UTC";
  const known = performances.flatMap(({ starts_at, ...one }) => (starts_at ? [{ ...one, starts_at }] : []));
  /** @param {{venue?: string}} one */
  const datesAt = ({ venue }) => known.filter((other) => other.venue === venue).length;
  const most = Math.max(...known.map(datesAt));
  const taken = known.map(({ starts_at }) => toLocalTime(starts_at, zone));
  const dates = dateFields(taken, wording);
  const originals = select(
    { name: "original", required: true },
    known.map((one) => [
      one.event_id,
      [time(one.starts_at, zone, "start"), most < known.length && one.venue].filter(Boolean).join(" · "),
    ]),
    // The last date at the usual venue.
    known.findLast((one) => datesAt(one) === most)?.event_id,
  );
  const fields = h(
    "div",
    { class: "form setup-add" },
    dates.element,
    field(t("series.original"), originals, t("series.original.hint")),
    performances.some(({ sale_opens_at }) => sale_opens_at) && check(t("series.fixed"), "fixed", true),
  );
  formDialog(
    t("series.add"),
    fields,
    async ({ original, fixed }) => {
      showNotes(await addDates({ event_id: Number(original) }, dates.checked(), Boolean(fixed)));
      history.replaceState(null, "", `#/series/${original}`);
      await page.reload();
    },
    submit(t("series.add")),
  );
}
