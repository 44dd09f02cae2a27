// Ferries, coaches and trains. One event is one departure, and the departures of a line are a series.

/** @import { Line } from "./line-fields.js" */
import { get, send } from "../api.js";
import { action } from "../ask.js";
import { panel } from "../components.js";
import { h, mutedText } from "../dom.js";
import { comingEvents, reviewRevision, revisionDialog, seriesChoice, targetsOf } from "../revise/review.js";
import { askForDates } from "../setup/add-dates.js";
import { dateFields } from "../setup/date-fields.js";
import { table } from "../table.js";
import { decimal, plainAmount, t, toLocalTime, toTimestamp } from "../text.js";
import { defaultTypes, typeName } from "./fields.js";
import { lineDraft, lineEdit, lineFields, lineFromDraft, newStop, newVehicle } from "./line-fields.js";

const DAY_MINUTES = 24 * 60;
/** How long a departure lasts beyond its timetable, to allow for delays. */
const DELAY_MINUTES = 180;

/** @param {string} clock Such as `06:24`. */
function minutesOf(clock) {
  const [hour, minute] = clock.split(/[:.]/).map(Number);
  return hour * 60 + minute;
}

/** @param {number} minutes */
const clockOf = (minutes) => new Date(minutes * 60000).toISOString().slice(11, 16);

/** @type {import("./kinds.js").Kind["newEvent"]} */
export function newEvent(_, draft) {
  const [first, ...others] = defaultTypes();
  const line = draft?.line
    ? lineFromDraft(draft.line)
    : {
        stops: [newStop(), newStop()],
        vehicles: [newVehicle()],
        passengers: others.map((type) => ({ id: type.id, name: typeName(type), percent: "" })),
      };
  const fields = lineFields(line);
  const dates = dateFields([], "line");
  // The page may have restored a draft into the fields.
  addEventListener("opened", () => dates.update(), { once: true });
  return {
    uses: ["currency"],
    draft: () => ({ line: lineDraft(line) }),
    starts: () => dates.checked(),
    element: [
      panel({ title: t("line.departures"), icon: "calendar" }, dates.element),
      panel({ title: t("line.stops"), icon: "pin", hint: t("line.stops.hint") }, fields.stops),
      panel({ title: t("line.fares"), icon: "money", hint: t("line.fares.hint") }, fields.fares),
      panel({ title: t("line.vehicles"), icon: "seat", hint: t("line.vehicles.hint") }, fields.vehicles),
    ],
    describe({ start, zone }) {
      const edit = lineEdit(line);
      const times = (edit.times ?? []).map(minutesOf);
      const time = start.slice(11, 16);
      if (times.length && times[0] !== minutesOf(time)) throw new Error(t("line.start", { time }));
      const startsAt = toTimestamp(start, zone);
      // Each time counts from the departure's time on the same stop's clock.
      const elapsed = times.map(
        (minutes, at) => minutes - minutesOf(toLocalTime(startsAt, edit.time_zones?.[at] || zone).slice(11)),
      );
      const legs = elapsed.slice(1).map((minutes, at) => (minutes - elapsed[at] + 2 * DAY_MINUTES) % DAY_MINUTES);
      const minutes = legs.reduce((sum, leg) => sum + leg, times.length ? DELAY_MINUTES : DAY_MINUTES);
      return {
        line: edit,
        types: [first, ...others.filter((_, at) => line.passengers[at].percent)],
        ends_at: new Date(Date.parse(startsAt) + minutes * 60000).toISOString(),
      };
    },
  };
}

/**
 * Returns a price as a whole percentage of another. Any other share is left empty, and the server keeps it.
 * @param {number | null} price
 * @param {number | null} full
 */
const percentOf = (price, full) =>
  price !== null && full && (price * 100) % full === 0 ? String((price * 100) / full) : "";

/** @param {string} name */
const folded = (name) =>
  name
    .normalize("NFKD")
    .toLowerCase()
    .replace(/[^\p{L}\p{N}]/gu, "");

/**
 * Reads a departure's line, and the amount of each fare. The policy has the fares as multiples of the list price.
 * @param {number} id
 */
async function loadLine(id) {
  const path = /** @type {const} */ (`/v1/events/${id}`);
  const [event, listing, terms, tariff, layout] = await Promise.all([
    get(path),
    get(`${path}/products`),
    get(`${path}/terms`),
    get(`${path}/tariff`),
    get(`${path}/layout?form=positions`),
  ]);
  const [saved] = [/** @type {Record<string, any>} */ (terms.policy.values).line].flat();
  const [times, zones, legs, through] = ["times", "time_zones", "fares", "through"].map((key) =>
    [saved[key] ?? []].flat(),
  );
  const products = listing.products.filter(({ kind }) => kind === "trip");
  const seatClasses = layout.sections[products[0].id].positions?.filter((_, at) => at % 3 === 2);
  const prices = tariff.prices[products[0].category ?? Math.min(...new Set(seatClasses))];
  const amount = (/** @type {number} */ multiple) => plainAmount(multiple * (prices[0] ?? 0), tariff);

  const start = event.starts_at ? toLocalTime(event.starts_at, event.time_zone ?? "UTC").slice(11) : times[0];
  const stops = listing.stops.map((name, at) =>
    newStop(
      name,
      times[at] && clockOf(minutesOf(start) + minutesOf(times[at]) - minutesOf(times[0])),
      zones.find(({ stop }) => folded(stop) === folded(name))?.zone,
    ),
  );
  const multiples = stops.slice(1).map((_, at) => Number(legs[at] ?? 1));
  multiples.forEach((multiple, at) => stops[at].fares.set(stops[at + 1], amount(multiple)));
  for (const { from, to, fare } of through) {
    const [origin, end] = [from, to].map((name) => stops.find((stop) => folded(stop.name) === folded(name)));
    if (end) origin?.fares.set(end, amount(Number(fare)));
  }
  /** @type {Line} */
  const line = {
    stops,
    vehicles: products.map(({ id, name, capacity, category }) => ({
      ...newVehicle(category == null ? "" : layout.categories[category].name),
      id,
      name,
      capacity: String(capacity),
      percent: category == null ? "" : percentOf(tariff.prices[category][0], prices[0]),
    })),
    passengers: listing.types
      .slice(1)
      .map((type, at) => ({ id: type.id, name: typeName(type), percent: percentOf(prices[at + 1], prices[0]) })),
  };
  /**
   * @param {number} from
   * @param {number} to
   */
  const fare = (from, to) =>
    stops[from].fares.get(stops[to]) ?? amount(multiples.slice(from, to).reduce((sum, leg) => sum + leg));
  return { line, fare, version: listing.plan_version };
}

/**
 * Edits one part of the line. Other departures keep their own version of the other part.
 * @param {Page} page
 * @param {"route" | "vehicles"} part
 */
async function editLine(page, part) {
  const { event } = page;
  const { line, version } = await loadLine(event.event_id);
  const before = structuredClone(line);
  const { stops, fares, vehicles } = lineFields(line);
  const fields =
    part === "route" ? [stops, h("h3", {}, t("line.fares")), mutedText(t("line.fares.hint")), fares] : vehicles;
  /** @type {Map<number, Line>} */
  const lines = new Map([[event.event_id, before]]);

  /** @type {import("../revise/review.js").Write} */
  async function write(eventId, { preview, plan_version }, key) {
    const own = lines.get(eventId) ?? (await loadLine(eventId)).line;
    lines.set(eventId, own);
    const vehicles = line.vehicles.map((vehicle) => {
      const oldName = before.vehicles.find(({ id }) => id === vehicle.id)?.name;
      return { ...vehicle, id: own.vehicles.find(({ name }) => name === (oldName ?? vehicle.name))?.id };
    });
    const passengers = line.passengers.filter(({ percent }, at) => percent !== before.passengers[at].percent);
    const edit = lineEdit({ ...own, passengers, ...(part === "route" ? { stops: line.stops } : { vehicles }) });
    // On other departures, all clock times move with the first.
    const { starts_at } = await get(`/v1/events/${eventId}`);
    if (starts_at && edit.times?.length) {
      const shift = minutesOf(toLocalTime(starts_at, page.zone).slice(11)) - minutesOf(edit.times[0]);
      edit.times = edit.times.map((time) => clockOf(minutesOf(time) + shift));
    }
    const body = { line: edit, preview, plan_version: eventId === event.event_id ? version : plan_version };
    return send("POST", `/v1/events/${eventId}/products`, body, key);
  }

  revisionDialog(
    page,
    t(`line.edit.${part}`),
    [h("div", { class: "form wide" }, fields), seriesChoice(event)],
    async (given) => {
      const time = event.starts_at && toLocalTime(event.starts_at, page.zone).slice(11, 16);
      if (time && line.stops[0].time && line.stops[0].time !== time) {
        throw new Error(`${t("line.start", { time })} ${t("line.start.move")}`);
      }
      return reviewRevision(await targetsOf(event, given.series), write);
    },
  );
}

/**
 * @param {Page} page
 * @param {Api["ProductList"]} listing
 */
export async function panels(page, { currency, products }) {
  const { event } = page;
  if (!currency || !products.some(({ kind }) => kind === "trip") || !page.may("events:manage")) return null;
  const { line, fare } = await loadLine(event.event_id);
  const { stops } = line;
  const rows = stops.map(({ name, time, zone }, from) => [
    name,
    time && zone ? `${time} (${zone})` : time,
    ...stops.slice(1).map((_, at) => at >= from && decimal(fare(from, at + 1), currency)),
  ]);
  async function addDepartures() {
    const dates = event.series_id ? await comingEvents(event.series_id) : [];
    askForDates(page, dates.length ? dates : [event], "line");
  }
  const actions = [
    action(t("line.edit.route"), () => editLine(page, "route")),
    action(t("line.edit.vehicles"), () => editLine(page, "vehicles")),
    event.starts_at && action(t("line.departures.add"), addDepartures),
  ];
  const headings = [t("line.from"), t("line.time"), ...stops.slice(1).map(({ name }) => `#${t("line.to", { name })}`)];
  return panel({ title: t("line.timetable"), icon: "clock", actions }, table(t("line.timetable"), headings, rows));
}
