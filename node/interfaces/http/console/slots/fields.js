// The fields for opening hours and weekday prices. Each function returns its element, and a function that reads it.

import { iconButton } from "../components.js";
import { bar, button, h, input, values } from "../dom.js";
import { icon } from "../icons.js";
import { priceFields, readPrices } from "../products/fields.js";
import { t } from "../text.js";
import { WEEKDAYS, addDays, weekdayName } from "./days.js";

/** @typedef {Record<string, string>} Form */
/** @typedef {Pick<Api["UsualHours"], "capacity" | "every_minutes" | "early_minutes" | "valid_minutes" | "weekly" | "closed">} Hours */

/** @type {Hours} */
export const DEFAULT_HOURS = {
  capacity: 50,
  every_minutes: 30,
  early_minutes: 10,
  valid_minutes: 30,
  closed: [],
  weekly: [{ weekdays: WEEKDAYS, first: "10:00", last: "17:00" }],
};

/** @param {Child[]} children */
const pair = (...children) => h("div", { class: "pair" }, children);

/**
 * A list of rows that can be added and removed. The names of a row's fields start with its prefix.
 * @template Row
 * @param {string} kind
 * @param {Row[]} rows
 * @param {(form: Form) => Row} blank
 * @param {(prefix: string, row: Row) => Child} fields
 * @param {Form} [draft] Its rows replace `rows`, and are left for the caller to fill in.
 */
function rowList(kind, rows, blank, fields, draft) {
  const list = h("div", { class: "stack" });
  /** @type {Set<string>} */
  const prefixes = new Set();
  let count = 0;
  const changed = () => list.dispatchEvent(new Event("input", { bubbles: true }));
  /** @param {Row} row */
  function add(row, number = count) {
    const prefix = `${kind}.${number}.`;
    count = Math.max(count, number + 1);
    const remove = iconButton("trash", t("slots.row.remove"), () => {
      prefixes.delete(prefix);
      element.remove();
      more.focus();
      changed();
    });
    const element = h("div", { class: "slot-row" }, h("div", { class: "stack grow" }, fields(prefix, row)), remove);
    prefixes.add(prefix);
    return list.appendChild(element);
  }
  /** @type {HTMLButtonElement} */
  const more = button([icon("plus"), t(`slots.${kind}.add`)], () => {
    add(blank(more.form ? values(more.form) : {}))
      .querySelector("input")
      ?.focus();
    changed();
  });
  if (draft) {
    const names = Object.keys(draft).filter((name) => name.startsWith(`${kind}.`));
    const numbers = new Set(names.map((name) => Number(name.split(".")[1])));
    for (const number of [...numbers].sort((a, b) => a - b)) add(blank(draft), number);
  } else {
    for (const row of rows) add(row);
  }
  return { element: [list, bar(more)], prefixes };
}

/**
 * @param {string} prefix
 * @param {number[]} chosen
 */
const weekdayFields = (prefix, chosen) =>
  h(
    "div",
    { class: "segmented", role: "group", "aria-label": t("slots.weekdays") },
    WEEKDAYS.map((day) =>
      h(
        "label",
        {},
        h("input", { type: "checkbox", name: `${prefix}day${day}`, checked: chosen.includes(day) }),
        weekdayName(day),
      ),
    ),
  );

/**
 * @param {Form} form
 * @param {string} prefix
 */
const readWeekdays = (form, prefix) => WEEKDAYS.filter((day) => form[`${prefix}day${day}`]);

/**
 * @param {string} prefix
 * @param {{first: string, last: string}} times
 */
export const timeFields = (prefix, { first, last }) =>
  pair(
    input(t("slots.first"), `${prefix}first`, { type: "time", required: true, value: first }),
    input(t("slots.last"), `${prefix}last`, { type: "time", required: true, value: last }),
  );

/**
 * @param {string} name
 * @param {number} value
 * @param {number} min
 */
export const numberField = (name, value, min) =>
  input(t(`slots.${name}`), `slots.${name}`, {
    type: "number",
    required: true,
    value,
    min,
    max: name === "capacity" ? 10_000_000 : 65_535,
  });

/**
 * @param {string} label
 * @param {string} name
 */
const dayField = (label, name, value = "", required = true) =>
  input(t(label), name, { type: "date", value, required, min: "2000-01-01", max: "2199-12-31" });

/**
 * @param {Hours} usual
 * @param {string} from
 * @param {string} until
 * @param {Form} [draft]
 */
export function hoursFields(usual, from, until, draft) {
  const weekly = rowList(
    "weekly",
    usual.weekly,
    () => ({ weekdays: [], first: "18:00", last: "20:00" }),
    (prefix, row) => [weekdayFields(prefix, row.weekdays), timeFields(prefix, row)],
    draft,
  );
  /** @type {string[][]} The first and the last of each run of closing days. */
  const runs = [];
  for (const day of usual.closed.filter((day) => day >= from).sort()) {
    const run = runs.at(-1);
    if (run?.[1] === addDays(day, -1)) run[1] = day;
    else runs.push([day, day]);
  }
  const closed = rowList(
    "closed",
    runs,
    () => [],
    (prefix, [first, last]) =>
      pair(
        dayField("slots.closed.from", `${prefix}from`, first),
        dayField("slots.closed.until", `${prefix}until`, last, false),
      ),
    draft,
  );
  return {
    element: [
      pair(dayField("slots.from", "slots.from", from), dayField("slots.until", "slots.until", until)),
      weekly.element,
      closed.element,
      pair(numberField("every", usual.every_minutes, 5), numberField("capacity", usual.capacity, 1)),
      pair(numberField("early", usual.early_minutes, 0), numberField("valid", usual.valid_minutes, 1)),
    ],
    read: (/** @type {Form} */ form) => ({
      from: form["slots.from"],
      until: form["slots.until"],
      every_minutes: Number(form["slots.every"]),
      capacity: Number(form["slots.capacity"]),
      early_minutes: Number(form["slots.early"]),
      // Sending it would also reset the end of a slot's sale, which a policy may have set.
      valid_minutes:
        usual !== DEFAULT_HOURS && Number(form["slots.valid"]) === usual.valid_minutes
          ? null
          : Number(form["slots.valid"]),
      weekly: [...weekly.prefixes].map((prefix) => ({
        weekdays: readWeekdays(form, prefix),
        first: form[`${prefix}first`],
        last: form[`${prefix}last`],
      })),
      closed: [...closed.prefixes].flatMap((prefix) => {
        const [first, last = first] = [form[`${prefix}from`], form[`${prefix}until`]].filter(Boolean).sort();
        const days = [];
        for (let day = first; day <= last; day = addDays(day, 1)) days.push(day);
        return days;
      }),
    }),
  };
}

/**
 * @param {Parameters<typeof priceFields>[0]} types
 * @param {Api["WeekdayPrices"][]} saved
 * @param {Form} [usual] The prices of the other days, unless they are in the same form.
 * @param {Form} [draft]
 */
export function weekdayPriceFields(types, saved, usual, draft) {
  const rows = rowList(
    "rates",
    saved,
    (form) => ({ name: "", weekdays: [6, 7], prices: usual ?? readPrices(form, types) }),
    (prefix, row) => [weekdayFields(prefix, row.weekdays), priceFields(types, row.prices, prefix)],
    draft,
  );
  return {
    element: rows.element,
    /**
     * @param {Form} form
     * @param {string} product
     */
    read: (form, product) =>
      [...rows.prefixes].map((prefix) => {
        const weekdays = readWeekdays(form, prefix);
        const old = saved.find((row) => String(row.weekdays) === String(weekdays));
        return {
          name: old?.name ?? `${product.slice(0, 60)} (${weekdays.map(weekdayName).join(", ")})`,
          weekdays,
          prices: readPrices(form, types, prefix),
        };
      }),
  };
}
