// Timed entry: the form for a new museum or scenic spot, and the calendar on the Products page.

import { get, now, withQuery } from "../api.js";
import { action, formDialog } from "../ask.js";
import { panel } from "../components.js";
import { bar, input } from "../dom.js";
import { slotCalendar } from "../slots/calendar.js";
import { addDays } from "../slots/days.js";
import { DEFAULT_HOURS, hoursFields, weekdayPriceFields } from "../slots/fields.js";
import { browserZone, t, toLocalTime } from "../text.js";
import { defaultTypes, priceFields, readPrices } from "./fields.js";
import { saveProducts } from "./save.js";

/**
 * The fields of a new timed product.
 * @param {string} name
 * @param {Parameters<typeof priceFields>[0]} types
 * @param {ReturnType<typeof hoursFields>} hours
 * @param {Record<string, string>} [draft]
 */
function productFields(name, types, hours, draft) {
  const rates = weekdayPriceFields(types, [], undefined, draft);
  return {
    hours: [input(t("slots.product"), "slots.product", { required: true, maxlength: 100, value: name }), hours.element],
    prices: [priceFields(types), rates.element],
    /** @param {Record<string, string>} form */
    read(form) {
      const [name, prices, times] = [form["slots.product"].trim(), readPrices(form, types), hours.read(form)];
      return {
        name,
        prices,
        capacity: times.capacity,
        hours: { ...times, weekday_prices: rates.read(form, name) },
      };
    },
  };
}

/** @type {import("./kinds.js").Kind["newEvent"]} */
export function newEvent(_, draft) {
  const [types, today] = [defaultTypes(), toLocalTime(now(), browserZone).slice(0, 10)];
  const fields = productFields(
    t("slots.product.default"),
    types,
    hoursFields(DEFAULT_HOURS, today, addDays(today, -1, 3), draft),
    draft,
  );
  return {
    uses: ["currency"],
    element: [
      panel({ title: t("slots.hours"), icon: "clock", hint: t("slots.hours.hint") }, fields.hours),
      panel({ title: t("slots.prices"), icon: "money", hint: t("slots.prices.hint") }, fields.prices),
    ],
    describe: (/** @type {Record<string, string>} */ form) => ({ types, products: [fields.read(form)] }),
  };
}

/**
 * @param {Page} page
 * @param {Api["ProductList"]} listing
 */
export async function panels(page, listing) {
  const calendar = listing.products.some(({ slots }) => slots) ? await slotCalendar(page) : null;
  async function add() {
    const { hours, today, last_day } = await get(withQuery(`${page.path}/slots`, { calendar: true }));
    const fields = productFields("", listing.types, hoursFields(hours[0] ?? DEFAULT_HOURS, today, last_day));
    formDialog(t("slots.product.add"), [fields.hours, fields.prices], async (form, key) => {
      await saveProducts(page, listing, { products: [fields.read(form)] }, key);
      page.reload();
    });
  }
  if (page.may("events:manage")) calendar?.firstElementChild?.append(bar(action(t("slots.product.add"), add)));
  return calendar;
}
