// The form that gives a partner an event or a series, with an allotment and a commission.

import { get, send, withQuery } from "../api.js";
import { formDialog, notify, submit } from "../ask.js";
import { field, h, input, select } from "../dom.js";
import { nameWithDate, t } from "../text.js";

/**
 * Returns the choices for these events: each series, and then each single date. A value is an event's ID, with an `s`
 * for its series.
 * @param {Api["EventEntry"][]} events
 */
function choices(events) {
  const seen = new Set();
  const firsts = events.filter(({ series_id }) => series_id && !seen.has(series_id) && seen.add(series_id));
  return [
    ...firsts.map((one) => [`${one.event_id}s`, t("agents.all_dates", { name: one.season ?? one.name })]),
    ...events.map(({ event_id, name, starts_at_local }) => [`${event_id}`, nameWithDate(name, starts_at_local)]),
  ];
}

/**
 * @param {Page} page
 * @param {{partner_id: number, name: string}} partner
 * @param {Api["EventEntry"][]} events
 * @param {string} [chosen]
 */
export async function assign({ reload }, { partner_id, name }, events, chosen) {
  const dates = select({ required: true }, choices(events), chosen);
  const path = () => /** @type {const} */ (`/v1/events/${parseInt(dates.value)}/sellers`);
  const terms = h(
    "div",
    { class: "stack" },
    input(t("agents.allotment"), "allotment", { type: "number", min: 0, max: 1e9 }, t("agents.allotment.hint")),
    input(t("agents.percent"), "percent", { type: "number", min: 0, max: 100, step: "any" }, t("agents.percent.hint")),
    input(t("agents.per_ticket"), "per_ticket", { type: "number", min: 0, step: "any" }),
  );
  let hasSeries = false;
  /** Shows the saved terms in the fields that the user has not edited. */
  async function load() {
    const saved = (await get(path())).sellers.find((one) => one.partner_id === partner_id);
    hasSeries = saved?.invited_to === "series";
    const values = [saved?.allotment, saved?.percent, saved?.per_ticket];
    terms.querySelectorAll("input").forEach((box, at) => (box.defaultValue = String(values[at] ?? "")));
  }
  await load();
  dates.onchange = () => load().catch(() => {});
  formDialog(
    t("agents.assign.title", { name }),
    [field(t("agents.events"), dates, t("agents.events.hint")), terms],
    async ({ allotment, percent, per_ticket }, key) => {
      const series = dates.value.endsWith("s");
      // A date may have terms of its own, so only what was edited goes to the whole series.
      const edited = [...terms.querySelectorAll("input")].filter(
        (box) => !(series && hasSeries) || box.value !== box.defaultValue,
      );
      const body = Object.fromEntries(
        Object.entries({ allotment: allotment ? Number(allotment) : null, percent, per_ticket }).filter(([key]) =>
          edited.some((box) => box.name === key),
        ),
      );
      await send("PUT", withQuery(`${path()}/${partner_id}`, { series }), body, key);
      notify(t("done"));
      reload();
    },
    submit(t("save")),
  );
}
