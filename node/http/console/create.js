// The ways to a new event: the sample, a seating plan, a plain hall, a copy. Each is a few calls of the API under keys made
// from one, so asking again goes on where it broke off.

import { get, getUnless, now, send, stepKey, withQuery } from "./api.js";
import { action, ask, isUnknown, ofRetry, problemBox, submit, tell } from "./ask.js";
import { button, check, field, h, input, quiet, select } from "./dom.js";
import { BLOCKED, Hall } from "./hall.js";
import { clockAt, momentOf, ownZone, t } from "./text.js";

/** @typedef {(method: string, tail: string, body?: unknown) => Promise<unknown>} Step */

/** Sets a new event up, and opens one of its pages. A step that is refused leaves the event there, and says so.
 * @param {Api["EventSummary"]} event @param {string} key @param {string} page @param {(step: Step, path: string) => Promise<unknown>} steps */
async function setUp({ event_id, plan_warnings }, key, page, steps) {
  const path = `/v1/events/${event_id}`;
  let number = 0;
  try {
    await steps((method, tail, body) => send(method, path + tail, body, stepKey(key, ++number)), path);
  } catch (error) {
    if (isUnknown(ofRetry(error))) throw ofRetry(error);
    addEventListener("opened", () => tell(t("create.partly"), problemBox(error, null)), { once: true });
  }
  if (plan_warnings?.length) {
    addEventListener("opened", () => tell(t("create.warnings"), plan_warnings.map((warning) => h("p", {}, warning))), { once: true });
  }
  location.hash = `#/events/${event_id}${page}`;
}

/** @param {string} key */
async function sample(key) {
  const [plan, prices] = await Promise.all(["plan.json", "prices.toml"].map(async (name) => (await fetch(`/console/sample/${name}`)).text()));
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
  return field(t("event.zone"), select({ name: "zone" }, zones.map((zone) => [zone, zone]), chosen || "UTC"));
}

/** @param {number} rows @param {number} seats */
function plainHall(rows, seats) {
  /** @template T @param {number} length @param {(at: number) => T} make */
  const each = (length, make) => Array.from({ length }, (_, at) => make(at + 1));
  const [origin, name] = [{ x: 0, y: 0 }, t("create.section")];
  const row = (/** @type {number} */ y) => ({
    row_number: String(y),
    position: origin,
    seats: each(seats, (x) => ({ seat_guid: `${y}-${x}`, seat_number: String(x), position: { x: x * 10, y: y * 13 + 30 }, category: name })),
  });
  const size = { width: seats * 10 + 10, height: rows * 13 + 40 };
  return JSON.stringify({ name, size, categories: [{ name, color: "#2f5fd0" }], zones: [{ name, position: origin, rows: each(rows, row) }] });
}

/** The name to which the keys of an event's staff are bound. Callers who are bound themselves have no choice.
 * @param {Api["Session"]} session @param {string} [value] */
export const organiserField = ({ organiser }, value) =>
  !organiser && input(t("event.organiser"), "organiser", { maxlength: 200, value }, t("event.organiser.hint"));

/** @param {Api["Session"]} session @param {boolean} hasPlan */
function own(session, hasPlan) {
  const file = h("input", { type: "file", accept: ".json,application/json", required: true });
  const fields = [
    hasPlan
      ? [field(t("create.file"), file, t("create.file.hint")), check(t("create.dedupe"), "dedupe", false)]
      : h("div", { class: "pair" },
        input(t("create.rows"), "rows", { type: "number", min: 1, max: 300, value: 12, required: true }),
        input(t("create.seats"), "seats", { type: "number", min: 1, max: 300, value: 20, required: true })),
    input(t("event.name"), "name", { required: true, maxlength: 200 }),
    h("div", { class: "pair" }, input(t("event.venue"), "venue", { maxlength: 200 }), organiserField(session)),
    h("div", { class: "pair" }, input(t("event.start"), "start", { type: "datetime-local" }), zoneField(ownZone)),
    h("div", { class: "pair" },
      input(t("create.price"), "price", { type: "number", min: 0, step: "any" }, t("create.price.hint")),
      input(t("column.currency"), "currency", { value: "EUR", pattern: "[A-Za-z]{3}", required: true })),
    check(t("create.test"), "test", true),
  ];
  ask(t(hasPlan ? "start.plan" : "start.hall"), fields, async ({ name, venue, organiser, start, zone, price, currency, test, dedupe, rows, seats }, key) => {
    const about = { name, venue, organiser, starts_at: start && momentOf(start, zone), test_mode: Boolean(test), dedupe: Boolean(dedupe) };
    const plan = hasPlan ? file.files?.[0] : plainHall(Number(rows), Number(seats));
    const stage = hasPlan ? null : `${Number(seats) * 5 + 5},0`;
    await setUp(await send("POST", withQuery("/v1/events", { ...about, stage }), plan, key), key, "", async (step, path) => {
      await step("PUT", "/listing", { zone, draft: true });
      if (price) await step("PUT", "/prices", await onePrice(path, price, currency));
    });
  }, submit(t("create")));
}

/** Writes a price list with one price for all categories of an event. @param {string} path @param {string} price @param {string} currency */
export async function onePrice(path, price, currency) {
  /** @type {Api["Layout"]} */
  const { categories } = await get(`${path}/layout?form=positions`);
  const prices = categories.map(({ name }) => `${JSON.stringify(name)} = ${JSON.stringify(price)}\n`).join("");
  return `currency = ${JSON.stringify(currency.toUpperCase())}\n\n[[type]]\nid = "standard"\n\n[prices]\n${prices}`;
}

/** The three starts. @param {Api["Session"]} session */
export function starts(session, isFirst = false) {
  /** @param {string} name */
  const label = (name) => [h("strong", {}, t(`start.${name}`)), h("span", {}, t(`start.${name}.hint`))];
  return h("div", { class: "starts" },
    action(label("sample"), sample, isFirst ? "start primary" : "start"),
    button(label("plan"), () => own(session, true), "start"),
    button(label("hall"), () => own(session, false), "start"));
}

/** Blocks in a copy what is blocked in its original, with the purposes. @param {string} from @param {Step} step */
async function blockAlike(from, step) {
  /** @type {[Api["Blocked"], Api["Layout"], Api["Seats"]]} */
  const [{ purposes }, layout, snapshot] = await Promise.all([get(`${from}/blocked`), get(`${from}/layout?form=positions`), get(`${from}/seats`)]);
  const hall = new Hall(layout);
  hall.take(snapshot);
  for (const { purpose, spans } of purposes) {
    await step("POST", "/block", { purpose, seats: spans });
    for (const { section, seat, count } of spans) hall.state.fill(0, hall.first[section] + seat, hall.first[section] + seat + count);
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
  await setUp(await send("POST", "/v1/events", { venue, address, organiser, rules, starts_at, ...plan, ...changes }, key), key, to, async (step) => {
    await step("PUT", "/listing", { ...listing, draft: true });
    if (prices) await step("PUT", "/prices", prices.file);
    await blockAlike(path, step);
    await more(step);
  });
}

/** @param {Page} page */
export function copy(page) {
  const fields = [
    input(t("event.name"), "name", { required: true, value: page.event.name }),
    input(t("event.start"), "start", { type: "datetime-local", required: true }, page.zone),
    check(t("create.test"), "test", page.event.test_mode),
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
  action(t("rehearse"), (key) =>
    copied(page, { name: t("rehearse.name", { name: page.event.name.slice(0, 180) }), test_mode: true }, key, "", async (step) => {
      const [lobby_at, opens_at] = [-60000, 4000].map((afterMs) => new Date(now() + afterMs).toISOString());
      if (Date.parse(page.event.starts_at ?? "") < now()) await step("PATCH", "", { starts_at: "" });
      await step("POST", "/queue", { lobby_at, opens_at, per_minute: 900, pass_life_s: 30 });
      await step("POST", "/rehearsal", { visitors: 500 });
    }), look);
