// The calendar of an event with time slots: a month with each day's sales, and the slots of one day.

import { get, withQuery } from "../api.js";
import { action, dialog, problemBox } from "../ask.js";
import { iconButton, panel } from "../components.js";
import { bar, button, fill, h, mutedText, refill } from "../dom.js";
import { changeSections } from "../section-status.js";
import { number, t, time } from "../text.js";
import { WEEKDAYS, addDays, dayName, weekdayName, weekdayOf } from "./days.js";
import { addSlots, changeCapacity, changeHours, changeWeekdayPrices, extend } from "./dialogs.js";

/** @type {Map<string, string>} The day that was last shown for each event. It stays when a change reloads the page. */
const shownDays = new Map();

/**
 * Returns null for an event without time slots.
 * @param {Page} page
 */
export async function slotCalendar(page) {
  const read = () =>
    get(withQuery(`${page.path}/slots`, { day: shownDays.get(page.path), calendar: true }), page.signal);
  const first = await read();
  if (!first.day) return null;
  const [body, problem] = [h("div", { class: "slot-calendar" }), h("div")];
  const show = (/** @type {Api["SlotList"]} */ list) =>
    refill(body, list, () => [month(page, list, go), daySlots(page, list)]);
  /** @param {string} day */
  async function go(day) {
    shownDays.set(page.path, day);
    try {
      const list = await read();
      if (list.day === shownDays.get(page.path)) show(list);
      fill(problem);
    } catch (error) {
      fill(
        problem,
        problemBox(error, () => go(day)),
      );
    }
  }
  show(first);
  return panel(
    { title: t("slots.calendar"), icon: "calendar", hint: t("slots.calendar.hint", { day: dayName(first.last_day) }) },
    problem,
    body,
  );
}

/** @param {{status: string, sold: number, capacity: number}} counts */
const sales = ({ status, sold, capacity }) =>
  h("small", {}, status === "open" ? `${number(sold)} / ${number(capacity)}` : t(`slots.status.${status}`));

/**
 * @param {Page} page
 * @param {Api["SlotList"]} list
 * @param {(day: string) => unknown} go
 */
function month(page, list, go) {
  const chosen = String(list.day);
  const first = `${chosen.slice(0, 8)}01`;
  const cells = [];
  for (let day = first; day < addDays(first, 0, 1); day = addDays(day, 1)) {
    const totals = list.days.find((other) => other.day === day);
    const attributes = {
      type: "button",
      title: dayName(day),
      "data-status": totals?.status ?? "none",
      "aria-pressed": String(day === chosen),
      "aria-current": day === list.today && "date",
      onclick: () => go(day),
    };
    cells.push(h("button", attributes, Number(day.slice(8)), " ", totals && sales(totals)));
  }
  return h(
    "div",
    { class: "stack" },
    bar(
      h("h3", { class: "grow" }, time(first, "UTC", "yearMonth")),
      button(t("slots.today"), () => go(list.today), "ghost"),
      iconButton("left", t("slots.month.previous"), () => go(addDays(first, 0, -1))),
      iconButton("right", t("slots.month.next"), () => go(addDays(first, 0, 1))),
    ),
    h(
      "div",
      { class: "slot-month" },
      WEEKDAYS.map((day) => h("small", {}, weekdayName(day))),
      WEEKDAYS.slice(1, weekdayOf(first)).map(() => h("span")),
      cells,
    ),
    page.may("events:manage") &&
      list.hours.map((product) => [
        list.hours.length > 1 && h("strong", {}, product.name),
        bar(
          action(t("slots.extend"), () => extend(page, product, list.today)),
          action(t("slots.change"), () => changeHours(page, product, chosen < list.today ? list.today : chosen)),
          action(t("slots.rates"), () => changeWeekdayPrices(page, product)),
        ),
      ]),
  );
}

/**
 * @param {Page} page
 * @param {Api["SlotList"]} list
 */
function daySlots(page, list) {
  const [day, manages] = [String(list.day), page.may("events:manage")];
  const names = new Set([...list.hours.map(({ name }) => name), ...list.slots.map(({ product }) => product)]);
  /** @param {Api["SlotRow"]} slot */
  function slotButton(slot) {
    const name = `${slot.product}, ${dayName(day)}, ${slot.time}`;
    const onclick = () =>
      dialog(name, (close) => [
        mutedText(t("slots.counts", { sold: slot.sold, held: slot.held, capacity: slot.capacity })),
        h(
          "div",
          { class: "bar", onclick: (/** @type {Event} */ event) => event.target !== event.currentTarget && close() },
          manages && [capacityButton(page, name, [slot]), statusButtons(page, name, [slot])],
          button(t("close"), close),
        ),
      ]);
    return h("button", { type: "button", "data-status": slot.status, onclick }, slot.time, " ", sales(slot));
  }
  return h(
    "div",
    { class: "stack" },
    h("h3", {}, dayName(day)),
    manages && bar(statusButtons(page, dayName(day), list.slots)),
    [...names].map((name) => {
      const slots = list.slots.filter(({ product }) => product === name);
      const product = list.hours.find((other) => other.name === name);
      const title = `${name}, ${dayName(day)}`;
      return [
        names.size > 1 && h("strong", {}, name),
        slots.length ? h("div", { class: "slot-times" }, slots.map(slotButton)) : mutedText(t("slots.none")),
        manages &&
          day >= list.today &&
          bar(
            product && action(t("slots.add"), () => addSlots(page, product, day, slots)),
            capacityButton(page, title, slots),
            slots.length < list.slots.length && statusButtons(page, title, slots),
          ),
      ];
    }),
  );
}

/**
 * @param {Page} page
 * @param {string} name
 * @param {Api["SlotRow"][]} all
 */
function capacityButton(page, name, all) {
  const slots = all.filter((slot) => !slot.has_seats && slot.status !== "cancelled");
  return slots.length > 0 && button(t("slots.capacity.change"), () => changeCapacity(page, name, slots));
}

/**
 * @param {Page} page
 * @param {string} name
 * @param {Api["SlotRow"][]} slots
 */
const statusButtons = (page, name, slots) =>
  /** @type {const} */ (["closed", "open", "cancelled"]).map((status) => {
    const sections = slots.filter((slot) => ![status, "cancelled"].includes(slot.status)).map((slot) => slot.section);
    const change = async () => (await changeSections(page.event.event_id, { status, sections, name })) && page.reload();
    return sections.length > 0 && action(t(`slots.make.${status}`), change);
  });
