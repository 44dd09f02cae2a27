// The form that enables or changes the waiting rooms of one or several performances.
//
// The API calls a waiting room a `queue`. Buyers can join from the `lobby` time, and are admitted from the `opens`
// time, at most `pace` per minute. Each gets a *pass* that lasts `minutes` and buys up to `tickets`. `dates` are
// performances.

import { get, now } from "../api.js";
import { callout, empty, panel } from "../components.js";
import { bar, check, fill, h, input, mutedText, values } from "../dom.js";
import { duration, t, toLocalTime, toTimestamp } from "../text.js";
import { decide, saveButtons, saveDates } from "./dates.js";
import { timeline } from "./example.js";
import { grid } from "./fields.js";
import { valueText } from "./save.js";

/** @typedef {Record<string, string>} Settings The form's texts. */

/** The settings that can change after the room is enabled, with the keys of their labels. */
const CHANGEABLE = Object.entries({
  lobby: "queue.lobby",
  opens: "queue.opens",
  pace: "queue.pace.most",
  high_demand: "queue.high",
});
/** Half an hour: by default, buyers can join this long before the opening. */
const LOBBY_MS = 1800000;

/**
 * @param {Http.EventPath} path
 * @param {string} zone
 */
async function read(path, zone) {
  const event = await get(path);
  const queue = event.has_waiting_room ? await get(`${path}/queue`) : null;
  /** @type {Settings | null} */
  const settings = queue && {
    lobby: toLocalTime(queue.lobby_at, zone),
    opens: toLocalTime(queue.opens_at, zone),
    pace: String(queue.per_minute ?? ""),
    high_demand: queue.high_demand ? "on" : "",
    minutes: String(queue.pass_life_s / 60),
    tickets: String(queue.pass_tickets),
  };
  return { event, queue, settings };
}

/**
 * @param {string} zone
 * @param {Awaited<ReturnType<typeof read>>} room
 * @param {Settings} formData
 */
function editsOf(zone, { queue, settings }, formData) {
  const times = { lobby_at: toTimestamp(formData.lobby, zone), opens_at: toTimestamp(formData.opens, zone) };
  const per_minute = Number(formData.pace) || null;
  const high_demand = Boolean(formData.high_demand);
  if (!queue || !settings) {
    return [
      {
        enable_queue: {
          ...times,
          per_minute,
          high_demand,
          pass_ttl_s: Math.round(Number(formData.minutes) * 60),
          pass_tickets: Number(formData.tickets) || undefined,
        },
      },
    ];
  }
  // The request that sets the pace replaces these settings too, so they are sent back unchanged.
  const { paused, closed, at_the_desk_max: max_active, hold_ms } = queue;
  /** @param {string} key */
  const differs = (key) => formData[key] !== settings[key];
  /** @type {import("../setup/performances.js").Edit[]} */
  const edits = [];
  if (differs("lobby") || differs("opens")) edits.push({ queue_times: times });
  if (differs("pace")) edits.push({ queue: { paused, closed, max_active, hold_ms, per_minute } });
  if (differs("high_demand")) edits.push({ queue_options: { high_demand } });
  return edits;
}

/**
 * Saves the settings that differ from `base`, the values that the form was opened with.
 * @param {Page} page
 * @param {Api["EventEntry"][]} dates
 * @param {Settings | null} base
 * @param {Settings} formData
 */
function save(page, dates, base, formData) {
  const edited = CHANGEABLE.filter(([key]) => formData[key] !== base?.[key]);
  /**
   * An edit conflicts if the performance's saved value is neither the form's original value nor the new one.
   * @param {Settings | null} saved
   */
  const conflicts = (saved) => edited.filter(([key]) => saved && ![base?.[key], formData[key]].includes(saved[key]));
  return saveDates(
    page,
    dates,
    async (path) => {
      const { event, settings } = await read(path, page.zone);
      const isAfterStart =
        event.starts_at &&
        formData.opens !== settings?.opens &&
        formData.opens > toLocalTime(event.starts_at, page.zone);
      return {
        cancelled: event.cancelled,
        errors:
          !settings && event.phase !== "announced" ? [t("queue.late")] : isAfterStart ? [t("terms.room.late")] : [],
        conflicts: conflicts(settings).map(([key, label]) => [
          t(label),
          ...[settings?.[key], formData[key]].map((value) => valueText(value === "on" || value)),
        ]),
      };
    },
    async (path, _, onConflict) => {
      const room = await read(path, page.zone);
      const kept = onConflict === "overwrite" ? [] : conflicts(room.settings);
      if (kept.length && onConflict === "refuse") throw new Error(t("terms.conflict.again"));
      const changes = edited.filter((setting) => !kept.includes(setting)).map(([key]) => [key, formData[key]]);
      // A new room takes the whole form. An existing one keeps its own settings, apart from the edits.
      return editsOf(page.zone, room, { ...formData, ...room.settings, ...Object.fromEntries(changes) });
    },
  );
}

/**
 * Shows the timeline of an example buyer at `position` in the queue.
 * @param {Page} page
 * @param {Settings} given
 * @param {number} position
 */
const journey = ({ event, zone }, { lobby, opens, pace, minutes, tickets, high_demand }, position) => [
  timeline([
    [valueText(lobby), t(high_demand ? "terms.room.joins.named" : "terms.room.joins")],
    [valueText(opens), t("terms.room.draw", { position })],
    [
      Number(pace) > 0
        ? t("terms.room.wait", { time: duration((60 * position) / Number(pace)) })
        : t("terms.room.soon"),
      h(
        "strong",
        {},
        tickets
          ? t("terms.room.buys", {
              minutes: Number(minutes),
              tickets: Math.min(Number(tickets), high_demand ? 4 : Infinity, event.rules.buyer_limit || Infinity),
            })
          : t("terms.room.chooses", { minutes: Number(minutes) }),
      ),
    ],
  ]),
  // Assumes that each buyer takes two tickets.
  2 * position > event.seats.free && callout("", t("terms.room.short", { seats: event.seats.free })),
  event.sale_opens_at && toLocalTime(event.sale_opens_at, zone) > opens && callout("warn", t("terms.room.window")),
];

/**
 * @param {Page} page
 * @param {Api["EventEntry"][]} dates
 * @param {() => unknown} saved
 */
export async function roomForm(page, dates, saved) {
  const { zone } = page;
  const { event, queue, settings } = await read(page.path, zone);
  if (!queue && event.phase !== "announced") {
    return h("div", { class: "card" }, empty("users", t("queue.none"), t("queue.late")));
  }
  // Without a scheduled sale, suggest the first full or half hour that is at least an hour away.
  const opensMs = Date.parse(event.sale_opens_at ?? "") || (Math.ceil(now() / LOBBY_MS) + 2) * LOBBY_MS;
  /** @type {Settings} */
  const first = settings ?? {
    lobby: toLocalTime(opensMs - LOBBY_MS, zone),
    opens: toLocalTime(opensMs, zone),
    pace: "",
    high_demand: "",
    minutes: "10",
    tickets: "",
  };
  /** @param {string} name */
  const when = (name) =>
    input(
      t(`queue.${name}`),
      name,
      { type: "datetime-local", required: true, value: first[name], readonly: queue && queue.phase !== "gathering" },
      zone,
    );
  /**
   * @param {string} name
   * @param {string} [omitted] What the server does if the field is empty. Without it, the field is required.
   */
  const fixed = (name, omitted) =>
    input(
      t(`terms.room.${name}`),
      name,
      { type: "number", min: 1, max: 1000, required: !omitted, value: first[name], readonly: Boolean(queue) },
      omitted && !queue ? `${omitted} ${t("terms.room.fixed")}` : t("terms.room.fixed"),
    );
  const form = h(
    "form",
    { class: "stack", onsubmit: (/** @type {Event} */ submitted) => submitted.preventDefault() },
    grid(
      when("lobby"),
      when("opens"),
      fixed("minutes"),
      fixed("tickets", t("terms.room.tickets.omitted")),
      input(t("queue.pace.most"), "pace", { type: "number", min: 1, value: first.pace }, t("queue.pace.hint")),
    ),
    h(
      "div",
      {},
      check(t("queue.high"), "high_demand", Boolean(first.high_demand)),
      h("small", {}, t("queue.high.hint")),
    ),
  );
  /** @returns {Settings} */
  const formData = () => ({ high_demand: "", ...values(form) });
  const result = h("div", { class: "stack", "aria-live": "polite" });
  const position = input(t("terms.room.position"), "position", { type: "number", min: 1, value: 200 });
  function show() {
    const { lobby, opens } = formData();
    const isPast = opens !== settings?.opens && opens <= toLocalTime(now(), zone);
    const error = isPast ? t("terms.room.past") : lobby > opens ? t("terms.room.order") : "";
    form.opens.setCustomValidity(error);
    fill(
      result,
      error
        ? callout("warn", error)
        : journey(page, formData(), Math.max(1, Number(position.querySelector("input")?.value))),
    );
  }
  let isSaved = false;
  page.guard(() => !isSaved && Object.entries(formData()).some(([key, value]) => value !== first[key]));
  const buttons = saveButtons(
    page,
    dates,
    async (chosen) => {
      if (!form.reportValidity()) return;
      const mayEnable = !queue || chosen.some(({ event_id }) => event_id !== event.event_id);
      if (
        mayEnable &&
        !(await decide(t("queue.arm"), mutedText(t("terms.room.confirm", { count: chosen.length })), [
          ["yes", t("queue.arm"), "primary"],
        ]))
      ) {
        return;
      }
      isSaved = Boolean(await save(page, chosen, settings, formData()));
      if (isSaved && !page.signal.aborted) await saved();
    },
    undefined,
    t(queue ? "save" : "queue.arm"),
  );
  show();
  return h(
    "div",
    { class: "split terms-room", oninput: show },
    panel(
      { title: t(queue ? "terms.room.on" : "terms.room.off"), icon: "users", hint: t("queue.what") },
      !queue && callout("info", t("terms.room.optional")),
      form,
      bar(buttons),
    ),
    h(
      "div",
      { class: "sticky terms-example" },
      panel({ title: t("terms.example"), icon: "eye", hint: t("terms.example.buyers") }, result, position),
    ),
  );
}
