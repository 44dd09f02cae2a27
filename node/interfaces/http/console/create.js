// Creates an event: the sample, a copy, or one from a form. Each takes a few calls under keys made from one, so a retry
// continues where it stopped.

import { get, getUnless, now, send, stepKey, url, withQuery } from "./api.js";
import { action, ask, isUnknown, ofRetry, problemBox, tell } from "./ask.js";
import { check, field, h, input, link, quiet, select } from "./dom.js";
import { BLOCKED, Hall } from "./hall.js";
import { icon } from "./icons.js";
import { clockAt, momentOf, ownZone, t } from "./text.js";

/** @typedef {(method: string, tail: string, body?: unknown) => Promise<unknown>} Step */

/** Sets a new event up, and opens one of its pages. A step that is refused leaves the event there, and says so.
 * @param {Api["EventSummary"]} event @param {string} key @param {string} page The address after the event's, or a whole one.
 * @param {(step: Step, path: string) => Promise<unknown>} steps */
export async function setUp({ event_id, plan_warnings }, key, page, steps) {
  const path = `/v1/events/${event_id}`;
  let number = 0;
  try {
    await steps((method, tail, body) => send(method, path + tail, body, stepKey(key, ++number)), path);
  } catch (error) {
    if (isUnknown(ofRetry(error))) throw ofRetry(error);
    addEventListener("opened", () => tell(t("create.partly"), problemBox(error, null)), { once: true });
  }
  if (plan_warnings?.length) {
    addEventListener(
      "opened",
      () =>
        tell(
          t("create.warnings"),
          plan_warnings.map((warning) => h("p", {}, warning)),
        ),
      { once: true },
    );
  }
  location.hash = page.startsWith("#") ? page : `#/events/${event_id}${page}`;
}

/** @param {string} key */
async function sample(key) {
  const [plan, prices] = await Promise.all(
    ["plan.json", "prices.toml"].map(async (name) => (await fetch(url(`/console/sample/${name}`))).text()),
  );
  const starts_at = momentOf(`${clockAt(now() + 30 * 86400000, ownZone).slice(0, 10)}T19:30`, ownZone);
  const about = { name: t("sample.name"), venue: t("sample.venue"), starts_at, test_mode: true };
  await setUp(await send("POST", withQuery("/v1/events", about), plan, key), key, "/sell?best=2", async (step) => {
    await step("PUT", "/prices", prices);
    await step("PUT", "/listing", { kind: "theatre", zone: ownZone });
    await step("POST", "/open");
  });
}

/** @param {string} chosen */
export function zoneField(chosen) {
  const zones = [...new Set([chosen || "UTC", "UTC", ...Intl.supportedValuesOf("timeZone")])].sort();
  return field(
    t("event.zone"),
    select(
      { name: "zone" },
      zones.map((zone) => [zone, zone.replaceAll("_", " ")]),
      chosen || "UTC",
    ),
  );
}

/** The name to which the keys of an event's staff are bound. Callers who are bound themselves have no choice.
 * @param {Api["Session"]} session @param {string} [value] */
export const organiserField = ({ organiser }, value) =>
  !organiser && input(t("event.organiser"), "organiser", { maxlength: 200, value }, t("event.organiser.hint"));

/** The ways to begin on an empty server. */
export function starts() {
  /** @param {string} name @param {string} symbol */
  const label = (name, symbol) => [
    icon(symbol),
    h("strong", {}, t(`start.${name}`)),
    h("span", {}, t(`start.${name}.hint`)),
  ];
  return h(
    "div",
    { class: "starts" },
    link(label("event", "calendar"), "#/new", "button start primary"),
    link(label("draw", "seat"), "#/halls/new", "button start"),
    sampleButton(label("sample", "flask"), "start"),
  );
}

/** @param {Child} label @param {string} look */
export const sampleButton = (label, look) => action(label, sample, look);

/** Blocks in a copy what is blocked in its original, with the purposes. @param {string} from @param {Step} step */
async function blockAlike(from, step) {
  /** @type {[Api["Blocked"], Api["Layout"], Api["Seats"]]} */
  const [{ purposes, including_sold }, layout, snapshot] = await Promise.all([
    get(`${from}/blocked`),
    get(`${from}/layout?form=positions`),
    get(`${from}/seats`),
  ]);
  const hall = new Hall(layout);
  hall.take(snapshot);
  for (const { purpose, spans } of including_sold ?? purposes) {
    await step("POST", "/block", { purpose, seats: spans });
    for (const { section, seat, count } of spans)
      hall.state.fill(0, hall.first[section] + seat, hall.first[section] + seat + count);
  }
  const seats = [...hall.state].flatMap((state, seat) => (state === BLOCKED ? [hall.locate(seat)] : []));
  if (seats.length) await step("POST", "/block", { seats });
}

/** Makes an event with the same plan, rules, prices, blocked seats and listing, as a draft.
 * @param {Page} page @param {Record<string, unknown>} changes @param {string} key @param {string} to @param {(step: Step) => Promise<unknown>} more */
async function copied({ event, path, listing }, changes, key, to, more) {
  /** @type {[Api["PlanFile"], Api["Prices"] | null]} */
  const [plan, prices] = await Promise.all([get(`${path}/plan`), getUnless("NO_PRICES", `${path}/prices`)]);
  const { venue, address, organiser, rules, starts_at } = event;
  await setUp(
    await send("POST", "/v1/events", { venue, address, organiser, rules, starts_at, ...plan, ...changes }, key),
    key,
    to,
    async (step) => {
      await step("PUT", "/listing", { ...listing, draft: true });
      if (prices) await step("PUT", "/prices", prices.file);
      await blockAlike(path, step);
      await more(step);
    },
  );
}

/** @param {Page} page */
export function copy(page) {
  const fields = [
    input(t("event.name"), "name", { required: true, value: page.event.name }),
    input(t("event.start"), "start", { type: "datetime-local", required: true }, page.zone),
    check(t("create.test"), "test", false),
    quiet(t("copy.hint")),
  ];
  const { ends_at, sale_closes_at } = page.event;
  ask(t("copy"), fields, ({ name, start, test }, key) => {
    const starts_at = momentOf(start, page.zone);
    return copied(page, { name, ends_at, sale_closes_at, test_mode: Boolean(test) }, key, "", async (step) => {
      /** @type {Api["PolicyFile"]} */
      const { source } = await get(`${page.path}/policy`);
      if (page.event.note) await step("PUT", "/note", { note: page.event.note });
      if (source) await step("PUT", "/policy", source);
      // The date comes last, so that the end and the entry rules move with it.
      await step("PATCH", "", { starts_at });
    });
  });
}

/** A waiting room is armed before its sale opens, so the visitors come to a copy in test mode. @param {Page} page @param {string} [look] */
export const rehearse = (page, look) =>
  action(
    t("rehearse"),
    (key) =>
      copied(
        page,
        { name: t("rehearse.name", { name: page.event.name.slice(0, 180) }), test_mode: true },
        key,
        "",
        async (step) => {
          const [lobby_at, opens_at] = [-60000, 4000].map((afterMs) => new Date(now() + afterMs).toISOString());
          if (Date.parse(page.event.starts_at ?? "") < now()) await step("PATCH", "", { starts_at: "" });
          await step("POST", "/queue", { lobby_at, opens_at, per_minute: 900, pass_life_s: 30 });
          await step("POST", "/rehearsal", { visitors: 500 });
        },
      ),
    look,
  );
