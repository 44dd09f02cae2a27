// The dialogs that change an event's time slots.

import { get, send, withQuery } from "../api.js";
import { formDialog, submit } from "../ask.js";
import { mutedText } from "../dom.js";
import { saveProducts } from "../products/save.js";
import { t } from "../text.js";
import { addDays, dayName, weekdayOf } from "./days.js";
import { hoursFields, numberField, timeFields, weekdayPriceFields } from "./fields.js";

/** @typedef {{element: Child, read: (form: Record<string, string>) => Api["OpeningHoursInput"]}} Fields */

/**
 * @param {Page} page
 * @param {Api["UsualHours"]} product
 * @param {string} title The key of its text.
 * @param {(listing: Api["ProductList"]) => Fields} fields
 */
async function editHours(page, product, title, fields) {
  const listing = await get(`${page.path}/products`, page.signal);
  const { element, read } = fields(listing);
  formDialog(
    t(title),
    element,
    async (form, key) => {
      await saveProducts(page, listing, { products: [{ id: product.id, hours: read(form) }] }, key);
      page.reload();
    },
    submit(t("save")),
  );
}

/**
 * @param {Page} page
 * @param {Api["UsualHours"]} product
 * @param {string} today
 */
export function extend(page, product, today) {
  const from = product.last_day < today ? today : addDays(product.last_day, 1);
  return editHours(page, product, "slots.extend", () => hoursFields(product, from, addDays(from, -1, 1)));
}

/**
 * @param {Page} page
 * @param {Api["UsualHours"]} latest
 * @param {string} from
 */
export async function changeHours(page, latest, from) {
  const { hours } = await get(withQuery(`${page.path}/slots`, { day: from, calendar: true, period: true }));
  const product = hours.find(({ id }) => id === latest.id) ?? latest;
  const { element, read } = hoursFields(product, from, product.last_day < from ? from : product.last_day);
  return editHours(page, product, "slots.change", () => ({
    element: [mutedText(t("slots.change.hint")), element],
    read: (form) => ({ ...read(form), replace: true }),
  }));
}

/**
 * @param {Page} page
 * @param {Api["UsualHours"]} product
 * @param {string} day
 * @param {Api["SlotRow"][]} slots The day's present slots.
 */
export function addSlots(page, product, day, slots) {
  const last = slots.at(-1)?.time;
  const times = last ? { first: last, last: "" } : (product.weekly[0] ?? { first: "", last: "" });
  return editHours(page, product, "slots.add", () => ({
    element: [
      mutedText(t("slots.add.hint", { day: dayName(day) })),
      timeFields("", times),
      numberField("every", product.every_minutes, 5),
      numberField("capacity", product.capacity, 1),
    ],
    read: (form) => ({
      from: day,
      until: day,
      every_minutes: Number(form["slots.every"]),
      capacity: Number(form["slots.capacity"]),
      weekly: [{ weekdays: [weekdayOf(day)], first: form.first, last: form.last }],
    }),
  }));
}

/**
 * @param {Page} page
 * @param {Api["UsualHours"]} product
 */
export const changeWeekdayPrices = (page, product) =>
  editHours(page, product, "slots.rates", ({ types, products }) => {
    const usual = products.find(({ id }) => id === product.id)?.prices;
    const { element, read } = weekdayPriceFields(types, product.weekday_prices, usual);
    return {
      element: [mutedText(t("slots.rates.hint")), element],
      read: (form) => ({ weekday_prices: read(form, product.name) }),
    };
  });

/**
 * @param {Page} page
 * @param {string} name
 * @param {Api["SlotRow"][]} slots
 */
export function changeCapacity(page, name, slots) {
  const taken = Math.max(...slots.map((slot) => slot.sold + slot.held));
  const fields = [
    mutedText(name),
    numberField("capacity", slots[0].capacity, 1),
    taken > 0 && mutedText(t("slots.capacity.taken", { count: taken })),
  ];
  formDialog(
    t("slots.capacity.change"),
    fields,
    async (form, key) => {
      const capacities = slots.map(({ section }) => ({ section, capacity: Number(form["slots.capacity"]) }));
      await send("POST", `${page.path}/plan/revisions`, { capacities }, key);
      page.reload();
    },
    submit(t("save")),
  );
}
