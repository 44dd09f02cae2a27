// The dialog in which the events of a report are chosen.

import { formDialog, submit } from "../ask.js";
import { check, h, input, mutedText } from "../dom.js";
import { nameWithDate, t } from "../text.js";

/** More IDs exceed the URL length that proxies accept. */
const CHOSEN_MAX = 300;

/** @param {Element} within */
const boxesIn = (within) => [...within.querySelectorAll("input")];

/**
 * @param {Api["EventEntry"][]} events One event or one series.
 * @param {number[]} chosen
 */
function eventCheckboxes(events, chosen) {
  const dates = h(
    "div",
    {},
    events.map((event) =>
      check(nameWithDate(event.name, event.starts_at_local), String(event.event_id), chosen.includes(event.event_id)),
    ),
  );
  if (events.length === 1) return dates;
  const all = h("input", {
    type: "checkbox",
    onchange: () => boxesIn(dates).forEach((box) => (box.checked = all.checked)),
  });
  const update = () => {
    all.checked = boxesIn(dates).every((box) => box.checked);
    all.indeterminate = !all.checked && boxesIn(dates).some((box) => box.checked);
  };
  dates.addEventListener("change", update);
  update();
  return h(
    "div",
    { class: "accounting-series" },
    h("label", { class: "check" }, all, t("accounting.series", { name: events[0].name, count: events.length })),
    dates,
  );
}

/**
 * @param {Api["EventEntry"][]} events
 * @param {number[]} chosen
 * @param {(filter: {events?: string, series?: number}) => void} onPicked
 */
export function pickEvents(events, chosen, onPicked) {
  /** @type {Map<number, Api["EventEntry"][]>} */
  const bySeries = new Map();
  for (const event of events.toSorted((a, b) => (b.starts_at ?? "").localeCompare(a.starts_at ?? ""))) {
    const id = event.series_id ?? event.event_id;
    bySeries.set(id, [event, ...(bySeries.get(id) ?? [])]);
  }
  const groups = [...bySeries.values()].map((members) => eventCheckboxes(members, chosen));
  /** @param {{target: HTMLInputElement}} event */
  const oninput = ({ target }) =>
    groups.forEach((one) => (one.hidden = !one.textContent?.toLowerCase().includes(target.value.trim().toLowerCase())));
  const fields = [
    mutedText(t("accounting.pick.hint")),
    groups.length > 6 && input(t("find"), "", { type: "search", oninput }),
    h("div", { class: "accounting-events" }, groups),
  ];
  formDialog(
    t("accounting.pick"),
    fields,
    async (formData) => {
      const ids = Object.keys(formData);
      // If exactly one whole series is ticked, the ID of any of its events stands for it in the filter.
      const series = [...bySeries.values()].find(
        (members) => members.length === ids.length && members.every(({ event_id }) => event_id in formData),
      );
      if (series && series.length > 1) return onPicked({ series: series[0].event_id });
      if (ids.length > CHOSEN_MAX) throw new Error(t("accounting.pick.many", { count: CHOSEN_MAX }));
      onPicked({ events: ids.join(",") });
    },
    submit(t("accounting.show")),
  );
}
