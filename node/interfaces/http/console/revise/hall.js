// Applies a saved hall to existing events.

import { get } from "../api.js";
import { showMessage } from "../ask.js";
import { check, mutedText } from "../dom.js";
import { bySeries } from "../event-list.js";
import { hallPath } from "../hall/saving.js";
import { t } from "../text.js";
import { comingEvents, eventLabel, hallOf, reviewRevision, revisionDialog, sendRevision } from "./review.js";

/** The most series that are asked whether they use the hall. */
const COMPARED_MAX = 40;

/**
 * @param {Page} page
 * @param {string} id
 */
export async function applyHall(page, id) {
  const [hall, all] = await Promise.all([get(hallPath(id)), comingEvents()]);
  const events = all.filter(({ organiser }) => !hall.organiser || organiser === hall.organiser);
  const venues = [...new Set(events.map(({ venue }) => venue))];
  const series = venues.flatMap((name) => bySeries(events.filter(({ venue }) => venue === name)));
  if (!series.length) return showMessage(t("revise.hall"), mutedText(t("revise.hall.none")));
  const split = series.map(async (dates, at) => {
    const usesHall = async (/** @type {{event_id: number}} */ date) =>
      (await hallOf(date).catch(() => null)) === hall.name;
    // If a series uses the hall, some of its dates may still be in another.
    const isUsed = at < COMPARED_MAX && ((await usesHall(dates[0])) || (await usesHall(dates[dates.length - 1])));
    const uses = isUsed ? await Promise.all(dates.map(usesHall)) : [];
    return [true, false].map((isTicked) => ({
      isTicked,
      dates: dates.filter((_, at) => Boolean(uses[at]) === isTicked),
    }));
  });
  const groups = (await Promise.all(split)).flat().filter(({ dates }) => dates.length);
  const boxes = groups.map(({ isTicked, dates: [first, ...others] }, at) => {
    const name = eventLabel(first);
    return check(others.length ? t("revise.events", { name, count: others.length }) : name, String(at), isTicked);
  });
  revisionDialog(page, t("revise.hall"), [mutedText(t("revise.hall.hint", { name: hall.name })), boxes], (given) => {
    const chosen = groups.flatMap(({ dates }, at) => (given[at] ? dates : []));
    if (!chosen.length) throw new Error(t("revise.hall.choose"));
    return reviewRevision(chosen, (eventId, step, key) => sendRevision(eventId, { ...step, hall_id: id }, key));
  });
}
