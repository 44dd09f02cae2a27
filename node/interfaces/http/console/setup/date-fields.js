// The fields of a repetition rule, with the dates that follow from it.

import { iconButton, segmented } from "../components.js";
import { bar, button, field, fill, h, input, mutedText, refill } from "../dom.js";
import { language, t, time } from "../text.js";
import { DATES_MAX, expand, weekday } from "./repetition.js";

const WEEK = [0, 1, 2, 3, 4, 5, 6];

/** @param {string} localTime */
const localTimeText = (localTime) => time(`${localTime}Z`, "UTC", "start");

/**
 * @param {string} legend
 * @param {string} name
 */
function weekdayPicker(legend, name) {
  const names = new Intl.DateTimeFormat(language, { weekday: "short", timeZone: "UTC" });
  // 1 January 2024 was a Monday.
  return h(
    "fieldset",
    {},
    h("legend", {}, legend),
    h(
      "div",
      { class: "setup-week" },
      WEEK.map((day) =>
        h(
          "label",
          {},
          h("input", { type: "checkbox", name: `${name}-${day}` }),
          names.format(Date.UTC(2024, 0, 1 + day)),
        ),
      ),
    ),
  );
}

/**
 * @param {string[]} taken The start times that the series has already.
 * @param {string} [wording] The prefix of the texts that replace those about performances.
 */
export function dateFields(taken = [], wording) {
  /** @type {typeof t} */
  const say = (key, parameters) => t(wording ? `${wording}.${key}` : key, parameters);
  const summary = h("strong", { role: "status" });
  const list = h("ul", { class: "setup-dates" });
  const restore = h("span");
  const weekdays = weekdayPicker(say("dates.weekdays"), "day");
  const intervalLabel = h("span");
  const ruleFields = h(
    "fieldset",
    { class: "form" },
    weekdays,
    h(
      "div",
      { class: "pair" },
      input(say("dates.count"), "count", { type: "number", min: 1, max: DATES_MAX }),
      input(t("dates.until"), "until", { type: "date", max: "9999-12-31" }),
      h(
        "label",
        { class: "field" },
        intervalLabel,
        h("input", { name: "interval", type: "number", min: 1, max: 52, value: 1, required: true }),
      ),
    ),
    h(
      "details",
      {},
      h("summary", {}, say("dates.matinee")),
      h(
        "div",
        { class: "form" },
        h("div", { class: "fields" }, input(say("dates.matinee.time"), "matinee", { type: "time" })),
        weekdayPicker(say("dates.matinee.days"), "matinee"),
      ),
    ),
    h("div", { class: "inset stack" }, h("div", { class: "bar spread" }, summary, restore), list),
  );
  const element = h(
    "div",
    { class: "form", oninput: update },
    h(
      "div",
      { class: "setup-when" },
      field(
        t("dates.start"),
        h("input", { name: "start", type: "datetime-local", required: true, max: "9999-12-31T23:59" }),
      ),
      segmented(
        t("dates.every"),
        "every",
        ["once", "day", "week", "month"].map((every) => [every, t(`dates.every.${every}`)]),
        "once",
      ),
    ),
    ruleFields,
    // Hidden fields hold the skipped start times, and whether the user has chosen weekdays, so form drafts include
    // them.
    h("input", { type: "hidden", name: "except" }),
    h("input", { type: "hidden", name: "own-days" }),
  );

  /** @param {string} name */
  const control = (name, state = "") =>
    /** @type {HTMLInputElement} */ (element.querySelector(`[name="${name}"]${state}`));
  /** @param {string} name */
  const tickedDays = (name) => WEEK.filter((day) => control(`${name}-${day}`).checked);

  /** Returns the start times, and what is wrong with the rule. */
  function read() {
    const [start, until, matinee, count, interval, except] = [
      "start",
      "until",
      "matinee",
      "count",
      "interval",
      "except",
    ].map((name) => control(name).value);
    const every = control("every", ":checked").value;
    const isRule = every !== "once";
    if (!start) return { starts: [], error: t("dates.needs.start") };
    if (isRule && !(Number(count) > 0) && !until) return { starts: [], error: say("dates.needs.end") };
    // A matinee needs both a time and at least one weekday.
    if (isRule && Boolean(matinee) !== tickedDays("matinee").length > 0) {
      return { starts: [], error: say("dates.needs.matinee") };
    }
    const starts = expand({
      start,
      every,
      until,
      matinee,
      count: Number(count),
      interval: Number(interval) || 1,
      weekdays: tickedDays("day"),
      matineeDays: tickedDays("matinee"),
      except: [...taken, ...(isRule ? except.split(" ") : [])],
    });
    if (starts.length > DATES_MAX) return { starts: [], error: t("dates.many", { count: DATES_MAX }) };
    return { starts, error: starts.length ? "" : t("dates.none") };
  }

  /** @param {string} except */
  function setExceptions(except) {
    control("except").value = except;
    element.dispatchEvent(new Event("input", { bubbles: true }));
  }

  /** @param {Event} [event] */
  function update(event) {
    const every = control("every", ":checked").value;
    const except = control("except").value;
    // The weekday follows the start until the user chooses days.
    if (weekdays.contains(/** @type {Node} */ (event?.target ?? null))) control("own-days").value = "yes";
    if (!control("own-days").value) {
      for (const day of WEEK) control(`day-${day}`).checked = day === weekday(control("start").value);
    }
    ruleFields.hidden = ruleFields.disabled = every === "once";
    weekdays.hidden = every !== "week";
    fill(intervalLabel, every !== "once" && t(`dates.interval.${every}`));
    const { starts, error } = read();
    fill(summary, error ? mutedText(error) : say("dates.total", { count: starts.length }));
    fill(restore, except && bar(button(t("dates.restore"), () => setExceptions(""), "ghost small")));
    list.hidden = !starts.length;
    refill(list, starts, () =>
      starts.map((localTime) =>
        h(
          "li",
          {},
          localTimeText(localTime),
          iconButton("close", t("dates.skip", { date: localTimeText(localTime) }), () =>
            setExceptions(`${control("except").value} ${localTime}`),
          ),
        ),
      ),
    );
  }

  /** Returns the start times, or throws what is wrong with them. */
  function validatedStarts() {
    const { starts, error } = read();
    if (error) throw new Error(error);
    return starts;
  }

  update();
  return { element, update, checked: validatedStarts, count: () => read().starts.length };
}
