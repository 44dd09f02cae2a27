// Applies a saved hall to existing events.

import { get } from "../api.js";
import { showMessage } from "../ask.js";
import { check, mutedText } from "../dom.js";
import { bySeries } from "../event-list.js";
import { hallPath } from "../hall/saving.js";
import { t } from "../text.js";
import { comingEvents, eventLabel, reviewRevision, revisionDialog, sendRevision } from "./review.js";

/** The most plans that are fetched to find out which events use the hall. */
const COMPARED_MAX = 40;

/**
 * @param {Page} page
 * @param {string} id
 */
export async function applyHall(page, id) {
  const [hall, all] = await Promise.all([get(hallPath(id)), comingEvents()]);
  const events = all.filter(({ organiser }) => !hall.organiser || organiser === hall.organiser);
  const venues = [...new Set(events.map(({ venue }) => venue))];
  const groups = venues.flatMap((name) => bySeries(events.filter(({ venue }) => venue === name)));
  if (!groups.length) return showMessage(t("revise.hall"), mutedText(t("revise.hall.none")));
  const boxes = groups.map(async ([first, ...others], at) => {
    // An event's plan has the name of the hall that it was made from.
    const plan =
      at < COMPARED_MAX ? await get(`/v1/events/${first.event_id}/layout?form=positions`).catch(() => null) : null;
    const name = eventLabel(first);
    return check(
      others.length ? t("revise.events", { name, count: others.length }) : name,
      String(at),
      plan?.name === hall.name,
    );
  });
  revisionDialog(
    page,
    t("revise.hall"),
    [mutedText(t("revise.hall.hint", { name: hall.name })), await Promise.all(boxes)],
    (given) => {
      const chosen = groups.filter((_, at) => given[at]).flat();
      if (!chosen.length) throw new Error(t("revise.hall.choose"));
      return reviewRevision(chosen, (eventId, step, key) => sendRevision(eventId, { ...step, hall_id: id }, key));
    },
  );
}
