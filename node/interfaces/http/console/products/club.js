// A sports club's part of New event, and the way from an event's products to its season tickets.

import { panel } from "../components.js";
import { h, input, link } from "../dom.js";
import { fixtureFields, nameFixtures, readFixtures } from "../season/fixtures.js";
import { t } from "../text.js";

/** @type {import("./kinds.js").Kind["newEvent"]} */
export const newEvent = (_, draft = {}) => ({
  uses: ["seating"],
  element: panel(
    { title: t("season.fixtures"), icon: "calendar", hint: t("season.fixtures.hint") },
    fixtureFields(2, Object.keys(draft).filter((name) => name.startsWith("fixture.")).length),
    h(
      "div",
      { class: "halves" },
      input(t("new.hours"), "hours", { type: "number", min: 0.1, step: "any", value: 3, required: true }),
    ),
  ),
  starts: (form) => readFixtures(form, form.zone).map(({ start }) => start),
  finish: (event, _, form) => nameFixtures(event, form.name.trim(), readFixtures(form, form.zone), form.zone),
  opens: ({ event_id }) => `#/events/${event_id}/season`,
});

/**
 * @param {Page} page
 * @param {Api["ProductList"]} listing
 */
export const panels = ({ event, href }, { products }) =>
  Boolean(event.season || (event.series_id && products.every(({ kind }) => ["seats", "admission"].includes(kind)))) &&
  panel({
    title: t("page.season"),
    icon: "users",
    hint: event.season ?? t("season.offer.hint"),
    actions: link(t(event.season ? "season.open" : "season.offer"), `${href}/season`, "button"),
  });
