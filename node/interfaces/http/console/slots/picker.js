// Chooses a time slot at the counter. It follows the current slot until the clerk chooses another.

import { get, withQuery } from "../api.js";
import { problemBox } from "../ask.js";
import { callout, iconButton } from "../components.js";
import { bar, button, fill, h, mutedText, refill } from "../dom.js";
import { t } from "../text.js";
import { addDays, dayName } from "./days.js";

/**
 * Returns null for an event without time slots.
 * @param {string | number} eventId
 * @param {(slot: Api["SlotRow"] | undefined) => unknown} onchange
 */
export async function slotPicker(eventId, onchange) {
  const read = (/** @type {string} */ day) => get(withQuery(`/v1/events/${eventId}/slots`, { day }));
  let list = await read("");
  if (!list.day) return null;
  /** The day that the clerk chose, if any. */
  let day = "";
  let section = list.current;
  let requests = 0;
  const chosen = () => list.slots.find((slot) => slot.section === section);
  const date = h("input", {
    type: "date",
    "aria-label": t("slots.day"),
    onchange: () => date.value && date.checkValidity() && go(date.value),
  });
  const [times, problem] = [h("div", { class: "stack" }), h("div")];

  async function refresh() {
    const request = ++requests;
    const fresh = await read(day);
    if (request !== requests) return;
    const before = chosen();
    list = fresh;
    if (!day) section = list.current;
    else if (!chosen()?.is_on_sale) {
      const available = list.slots.filter((slot) => slot.available);
      section = (available.find((slot) => slot.product === before?.product) ?? available[0])?.section;
    }
    show();
    if (before?.section !== chosen()?.section) onchange(chosen());
  }

  /** @param {string} wanted */
  async function go(wanted) {
    day = wanted;
    await refresh().catch((error) =>
      fill(
        problem,
        problemBox(error, () => go(wanted)),
      ),
    );
  }

  /** @param {Api["SlotRow"]} slot */
  function slotButton(slot) {
    const onclick = () => {
      [day, section] = [String(list.day), slot.section];
      requests++;
      show();
      onchange(slot);
    };
    return h(
      "button",
      { type: "button", "aria-pressed": String(slot.section === section), disabled: !slot.available, onclick },
      slot.time,
      " ",
      h("small", {}, slot.available ? t("slots.left", { count: slot.available }) : t("problem.SOLD_OUT")),
    );
  }

  function show() {
    // Setting these would interrupt a date that is being typed.
    if (document.activeElement !== date) Object.assign(date, { value: list.day, min: list.today, max: list.last_day });
    const slots = list.slots.filter((slot) => slot.is_on_sale);
    const products = [...new Set(slots.map((slot) => slot.product))];
    fill(problem);
    refill(times, [list.day, list.today, section, slots], () => [
      slots.length === 0
        ? mutedText(t("slots.none_on_sale"))
        : list.day !== list.today && callout("warn", t("slots.not_today", { day: dayName(String(list.day)) })),
      products.map((name) => [
        products.length > 1 && h("strong", {}, name),
        h(
          "div",
          { class: "slot-times", role: "group", "aria-label": name },
          slots.filter((slot) => slot.product === name).map(slotButton),
        ),
      ]),
    ]);
  }

  const step = (/** @type {number} */ days) => () => go(addDays(day || String(list.day), days));
  const reset = () => go("");
  const days = bar(
    iconButton("left", t("slots.day.previous"), step(-1)),
    date,
    iconButton("right", t("slots.day.next"), step(1)),
    button(t("slots.now"), reset),
  );
  show();
  return { element: h("div", { class: "stack slot-picker" }, days, problem, times), chosen, refresh, reset };
}
