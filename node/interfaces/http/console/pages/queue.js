// The waiting room: its length, its admission rate, and their controls.
//
// Visitors can join from `lobby_at`, and the phase is "gathering" until the sale opens. `released` counts all admitted
// visitors, `at_the_desk` those who have yet to use their admission, and `no_shows` those who let it expire.

import { get, send } from "../api.js";
import { action, formDialog, notify, submit } from "../ask.js";
import { empty, stats } from "../components.js";
import { rehearse } from "../create.js";
import { lineChart } from "../curve.js";
import { bar, button, card, check, fill, h, input, mutedText, refill } from "../dom.js";
import { languageName, writingLanguages } from "../setup/languages.js";
import { datesOf } from "../terms/dates.js";
import { roomForm } from "../terms/waiting-room.js";
import { duration, number, percent, t, time, timeElement, toLocalTime, toTimestamp } from "../text.js";
import { waitlistCard } from "../waitlist.js";

/**
 * @param {string} zone
 * @param {string | number} lobby
 * @param {string | number} opens
 */
const timeFields = (zone, lobby, opens) =>
  h(
    "div",
    { class: "pair" },
    input(t("queue.lobby"), "lobby", { type: "datetime-local", required: true, value: toLocalTime(lobby, zone) }, zone),
    input(t("queue.opens"), "opens", { type: "datetime-local", required: true, value: toLocalTime(opens, zone) }, zone),
  );

/**
 * @param {Record<string, string>} given
 * @param {string} zone
 */
const readTimes = ({ lobby, opens }, zone) => ({
  lobby_at: toTimestamp(lobby, zone),
  opens_at: toTimestamp(opens, zone),
});

/** @param {number | null} [value] */
const paceField = (value) =>
  input(t("queue.pace.most"), "pace", { type: "number", min: 1, value }, t("queue.pace.hint"));

/** @param {boolean} isOn */
const highDemandField = (isOn) =>
  h("div", {}, check(t("queue.high"), "high_demand", isOn), mutedText(t("queue.high.hint")));

/**
 * @param {string} organiser
 * @param {Record<string, string>} [message] By language, without a region.
 */
async function messageFields(organiser, message = {}) {
  const tags = await writingLanguages(organiser, Object.keys(message));
  return [...new Set(tags.map((tag) => tag.split("-")[0]))].map((lang, index) => {
    // The limit is 600 bytes.
    const attributes = { value: message[lang], maxlength: ["ja", "zh"].includes(lang) ? 200 : 600, lang };
    return input(languageName(lang, lang), lang, attributes, index ? "" : t("queue.message.hint"));
  });
}

/** @param {Page} page */
async function setupView(page) {
  if (!page.may("events:manage")) return empty("users", t("queue.none"), t("queue.what"));
  return [await roomForm(page, await datesOf(page), page.reload), bar(rehearse(page), mutedText(t("rehearse.hint")))];
}

/**
 * @param {Page} page
 * @param {() => Api["Queue"]} latest
 */
function controls({ path, zone, event }, latest) {
  /**
   * The request replaces all settings, so the unchanged ones are sent too.
   * @param {Partial<Api["QueueSettingsInput"]>} changes
   * @param {string} key
   */
  function updateSettings(changes, key) {
    const { paused, closed, per_minute, at_the_desk_max, hold_ms } = latest();
    return send(
      "PUT",
      `${path}/queue`,
      { paused, closed, per_minute, max_active: at_the_desk_max, hold_ms, ...changes },
      key,
    );
  }
  const { paused, closed, phase, lobby_at, opens_at } = latest();
  const removalFields = () => [
    input(t("queue.visitor"), "visitor", { required: true }),
    input(t("queue.rule"), "reason", { type: "number", min: 1, value: 1, required: true }, t("queue.rule.hint")),
    input(t("queue.partner"), "partner", { type: "number", min: 0 }, t("queue.partner.hint")),
  ];
  return [
    button(
      t("queue.pace"),
      () =>
        formDialog(t("queue.pace"), paceField(latest().per_minute), ({ pace }, key) =>
          updateSettings({ per_minute: Number(pace) || null }, key),
        ),
      "primary",
    ),
    action(t(paused ? "queue.resume" : "queue.pause"), (key) => updateSettings({ paused: !paused }, key)),
    action(t(closed ? "queue.reopen" : "queue.close"), (key) => updateSettings({ closed: !closed }, key)),
    phase === "gathering" &&
      button(t("queue.move"), () =>
        formDialog(t("queue.move"), timeFields(zone, lobby_at, opens_at), (formData, key) =>
          send("PUT", `${path}/queue/times`, readTimes(formData, zone), key),
        ),
      ),
    button(t("queue.message"), async () =>
      formDialog(t("queue.message"), await messageFields(event.organiser, latest().message), (formData, key) => {
        const message = Object.fromEntries(Object.entries(formData).filter(([, text]) => text));
        return send("PUT", `${path}/queue/options`, { message }, key);
      }),
    ),
    button(t("queue.high"), () =>
      formDialog(t("queue.high"), highDemandField(Boolean(latest().high_demand)), (formData, key) =>
        send("PUT", `${path}/queue/options`, { high_demand: Boolean(formData.high_demand) }, key),
      ),
    ),
    button(t("queue.remove"), () =>
      formDialog(
        t("queue.remove"),
        removalFields(),
        ({ visitor, reason, partner }, key) =>
          send(
            "POST",
            `${path}/queue/removals`,
            { visitor, reason: Number(reason), partner_id: partner ? Number(partner) : undefined },
            key,
          ),
        submit(t("queue.remove"), "danger"),
      ),
    ),
    event.test_mode &&
      action(t("rehearse"), async (key) => {
        await send("POST", `${path}/rehearsal`, { visitors: 500 }, key);
        notify(t("rehearse.coming"));
      }),
  ];
}

/** @param {Page} page */
export async function open(page) {
  const { path, zone, signal, may } = page;
  if (!page.event.has_waiting_room) return [may("personal:read") && (await waitlistCard(page)), await setupView(page)];
  let queue = await get(`${path}/queue`, signal);
  const counts = h("div", { class: "live" });
  const state = h("p");
  const buttons = bar();
  const x = (/** @type {number} */ at) => time(at, zone, "clock");
  const people = lineChart(t("queue.people"), { x });
  const flow = lineChart(t("queue.flow"), { x });
  /** @type {{at: number, queue: Api["Queue"]}[]} The last hour. */
  const samples = [];

  function show() {
    const { waiting, outflow_per_s, conversion, phase, paused, closed } = queue;
    fill(
      counts,
      stats(
        [
          [t("queue.waiting"), number(waiting)],
          [t("queue.wait"), waiting && outflow_per_s && !paused ? duration(waiting / outflow_per_s) : "–"],
          [t("queue.rate"), number(Math.round(outflow_per_s * 60))],
          [t("queue.released"), number(queue.released)],
          [t("queue.desk"), number(queue.at_the_desk)],
          [t("queue.conversion"), conversion == null ? "–" : percent(conversion)],
        ].map(([label, value]) => ({ label, value })),
      ),
    );
    fill(
      state,
      h("strong", {}, t(`queue.phase.${paused ? "paused" : phase}`)),
      closed && ` · ${t("queue.closed")}`,
      queue.high_demand && ` · ${t("queue.high")}`,
      ` · ${t("queue.lobby")} `,
      timeElement(queue.lobby_at, zone),
      ` · ${t("queue.opens")} `,
      timeElement(queue.opens_at, zone),
    );
    refill(buttons, [phase, paused, closed, queue.opens_at, queue.lobby_at], () => [
      may("events:manage") && controls(page, () => queue),
      phase === "open" &&
        h("a", { class: "button", href: `${path}/queue/evidence`, download: "evidence.json" }, t("queue.evidence")),
    ]);
  }
  /**
   * @param {string} name
   * @param {(queue: Api["Queue"]) => number} valueOf
   */
  const series = (name, valueOf) => ({ name: t(name), points: samples.map((one) => [one.at, valueOf(one.queue)]) });
  page.follow(["queue"], {
    queue: (update) => {
      if (!update) return;
      queue = update;
      show();
    },
    // The live stream's heartbeat, once a second.
    beat(at) {
      if (samples.push({ at, queue }) > 3600) samples.shift();
      people.show([
        series("queue.waiting", (one) => one.waiting),
        series("queue.released", (one) => one.released),
        series("stage.held", (one) => one.released - one.at_the_desk - one.no_shows),
      ]);
      flow.show([series("queue.in", (one) => one.inflow_per_s), series("queue.released", (one) => one.outflow_per_s)]);
    },
  });
  show();
  return [
    counts,
    state,
    buttons,
    h("div", { class: "halves live" }, card(t("queue.people"), people.element), card(t("queue.flow"), flow.element)),
  ];
}
