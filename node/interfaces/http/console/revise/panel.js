// The ways to change an event's places, on its overview.

import { get } from "../api.js";
import { panel } from "../components.js";
import { bar, button, input, link } from "../dom.js";
import { t } from "../text.js";
import { reviewRevision, revisionDialog, sendRevision, seriesChoice, targetsOf } from "./review.js";

/**
 * @param {Page} page
 * @param {Api["Product"][]} areas
 */
function capacityDialog(page, areas) {
  const fields = areas.map(({ id, name, capacity }) =>
    input(name, String(id), { type: "number", min: 1, max: 10_000_000, required: true, value: capacity }),
  );
  revisionDialog(page, t("revise.capacity"), [fields, seriesChoice(page.event)], async (given) => {
    const changed = areas.filter(({ id, capacity }) => Number(given[id]) !== capacity);
    return reviewRevision(await targetsOf(page.event, given.series), (eventId, step, key) => {
      // Other dates may have the section at another index.
      const capacities = (changed.length ? changed : areas).map(({ id, name }) => ({
        section: eventId === page.event.event_id ? id : name,
        capacity: Number(given[id]),
      }));
      return sendRevision(eventId, { ...step, capacities }, key);
    });
  });
}

/** @param {Page} page */
export async function placesPanel(page) {
  const { event, href } = page;
  if (!page.may("events:manage") || event.cancelled) return null;
  const { products } = await get(`${page.path}/products`, page.signal);
  const isHall = products.every(({ kind, slots }) => kind !== "trip" && !slots);
  const areas = products.filter(({ seated }) => !seated);
  return panel(
    { title: t("revise.places"), icon: "seat" },
    bar(
      isHall
        ? [
            link(t("revise.edit"), `#/halls/event/${event.event_id}`, "button small"),
            areas.length > 0 && button(t("revise.capacity"), () => capacityDialog(page, areas), "small"),
            link(t("move.title"), `${href}/move`, "button small"),
          ]
        : link(t("revise.capacity"), `${href}/products`, "button small"),
    ),
  );
}
