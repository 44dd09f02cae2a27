// The fields of a transport line: its stops and times, a fare for each trip, and its vehicles.

import { affix, iconButton } from "../components.js";
import { bar, button, field, fill, h, select } from "../dom.js";
import { icon } from "../icons.js";
import { t } from "../text.js";

/**
 * @typedef {{name: string, time: string, zone: string, fares: Map<Stop, string>}} Stop It has the fares to later stops.
 * An empty zone is the event's.
 */
/** @typedef {{id?: number, name: string, capacity: string, rowSeats: string, class: string, percent: string}} Vehicle */
/** @typedef {{id: string, name: string, percent: string}} Passenger A ticket type other than the first. */
/** @typedef {{stops: Stop[], vehicles: Vehicle[], passengers: Passenger[]}} Line */

const NAME = { required: true, maxlength: 40 };
const PERCENT = { type: "number", min: 0, max: 10000 };

/** @returns {Stop} */
export const newStop = (name = "", time = "", zone = "") => ({ name, time, zone, fares: new Map() });

/** @returns {Vehicle} */
export const newVehicle = (className = t("line.standard")) => ({
  name: "",
  capacity: "",
  rowSeats: "0",
  class: className,
  percent: "100",
});

/**
 * Returns an input that edits a property.
 * @template {string} K
 * @param {Record<K, string>} object
 * @param {K} key
 * @param {Record<string, unknown>} attributes
 */
function bound(object, key, attributes) {
  const control = h("input", { autocomplete: "off", value: object[key], ...attributes });
  control.addEventListener("input", () => (object[key] = control.value));
  return control;
}

/**
 * Shows a row of fields for each item, with buttons that add and remove items.
 * @template T
 * @param {T[]} items
 * @param {{kind: "stop" | "vehicle", min: number, create: () => T, onchange?: () => void}} list
 * @param {(item: T, at: number) => Child} fields
 */
function rows(items, { kind, min, create, onchange }, fields) {
  const element = h("div", { class: "stack" });
  /**
   * @param {number} at
   * @param {T[]} added Without any, the item is removed.
   */
  function edit(at, ...added) {
    items.splice(at, added.length ? 0 : 1, ...added);
    show();
    element.children[Math.min(at, items.length - 1)].querySelector("input")?.focus();
    element.dispatchEvent(new Event("input", { bubbles: true }));
  }
  function show() {
    const lines = items.map((item, at) =>
      h(
        "div",
        { class: `line-row ${kind}` },
        fields(item, at),
        bar(
          kind === "stop" && iconButton("plus", t("line.stop.insert", { number: at + 1 }), () => edit(at, create())),
          items.length > min && iconButton("trash", t(`line.${kind}.remove`, { number: at + 1 }), () => edit(at)),
        ),
      ),
    );
    fill(
      element,
      lines,
      bar(button([icon("plus"), t(`line.${kind}.add`)], () => edit(items.length, create()), "small")),
    );
    onchange?.();
  }
  show();
  return element;
}

/**
 * Returns a field for the time zone of each stop but the first, which is in the event's.
 * @param {Stop[]} stops
 */
function zoneFields(stops) {
  return stops.slice(1).map((stop, at) => {
    const zones = [...new Set([stop.zone || "UTC", "UTC", ...Intl.supportedValuesOf("timeZone")])].sort();
    const options = zones.map((zone) => [zone, zone.replaceAll("_", " ")]);
    const control = select({}, [["", t("line.zone.event")], ...options], stop.zone);
    control.addEventListener("input", () => (stop.zone = control.value));
    return field(t("line.zone", { name: stop.name.trim() || t("line.stop", { number: at + 2 }) }), control);
  });
}

/** @param {Stop[]} stops */
function fareFields(stops) {
  const name = (/** @type {number} */ at) => stops[at].name.trim() || t("line.stop", { number: at + 1 });
  /**
   * @param {number} from
   * @param {number} to
   */
  function fare(from, to) {
    const isLeg = to === from + 1;
    const control = h("input", {
      inputmode: "decimal",
      value: stops[from].fares.get(stops[to]),
      required: isLeg,
      placeholder: !isLeg && t("line.sum"),
    });
    control.addEventListener("input", () => stops[from].fares.set(stops[to], control.value));
    return field(`${name(from)} – ${name(to)}`, control);
  }
  const through = stops.flatMap((_, from) => stops.slice(from + 2).map((_, at) => fare(from, from + 2 + at)));
  return [
    h(
      "div",
      { class: "fields" },
      stops.slice(1).map((_, from) => fare(from, from + 1)),
    ),
    through.length > 0 &&
      h(
        "details",
        { open: through.length <= 10 },
        h("summary", {}, t("line.through")),
        h("div", { class: "fields" }, through),
      ),
  ];
}

/**
 * @param {Vehicle} vehicle
 * @param {number} at
 * @param {Vehicle[]} vehicles
 */
function vehicleFields(vehicle, at, vehicles) {
  const layouts = [2, 3, 4, 5, 6, 8, 10].map((count) => [count, t("line.seating.rows", { count })]);
  const seating = select({}, [[0, t("line.seating.none")], ...layouts], vehicle.rowSeats);
  seating.addEventListener("change", () => (vehicle.rowSeats = seating.value));
  const share = bound(vehicle, "percent", { ...PERCENT, min: 1 });
  const percent = field(t("line.percent"), affix(share, "%"));
  const className = bound(vehicle, "class", { maxlength: NAME.maxlength });
  // A class has one price, which its first vehicle sets.
  const showPercent = () =>
    (percent.hidden = at
      ? vehicles.findIndex((other) => other.class === vehicle.class) < at
      : vehicle.percent === "100");
  className.addEventListener("input", () => {
    const same = vehicles.find((other) => other !== vehicle && other.class === vehicle.class);
    if (same) share.value = vehicle.percent = same.percent;
    showPercent();
  });
  showPercent();
  return h(
    "div",
    { class: "fields" },
    field(
      t("line.vehicle", { number: at + 1 }),
      bound(vehicle, "name", { ...NAME, placeholder: t("line.vehicle.example") }),
    ),
    field(t("line.capacity"), bound(vehicle, "capacity", { type: "number", min: 1, max: 100000, required: true })),
    vehicle.id === undefined && field(t("line.seating"), seating),
    field(t("line.class"), className),
    percent,
  );
}

/**
 * Returns the groups of fields, which edit `line` in place.
 * @param {Line} line
 */
export function lineFields({ stops, vehicles, passengers }) {
  const fares = h("div", { class: "stack" });
  const zones = h("div", { class: "fields" });
  const hasZones = stops.some(({ zone }) => zone);
  const zoneDetails = h("details", { open: hasZones }, h("summary", {}, t("line.zones")), zones);
  // Each list has hundreds of zones, so they exist only while they are shown.
  const showZones = () => fill(zones, zoneDetails.open && zoneFields(stops));
  zoneDetails.addEventListener("toggle", showZones);
  function showStops() {
    fill(fares, fareFields(stops));
    showZones();
  }
  const stopRows = rows(stops, { kind: "stop", min: 2, create: newStop, onchange: showStops }, (stop, at) => [
    field(t("line.stop", { number: at + 1 }), bound(stop, "name", NAME)),
    field(t(at < stops.length - 1 ? "line.departs" : "line.arrives"), bound(stop, "time", { type: "time" })),
  ]);
  stopRows.addEventListener("input", showStops);
  const shares = passengers.map((type) =>
    field(t("line.share", { name: type.name }), affix(bound(type, "percent", PERCENT), "%")),
  );
  return {
    stops: h("div", { class: "stack" }, stopRows, zoneDetails),
    fares: [fares, shares.length > 0 && h("div", { class: "fields" }, shares)],
    vehicles: rows(vehicles, { kind: "vehicle", min: 1, create: () => newVehicle(vehicles[0].class) }, (vehicle, at) =>
      vehicleFields(vehicle, at, vehicles),
    ),
  };
}

/**
 * @param {Line} line
 * @returns {Api["LineEditInput"]}
 */
export function lineEdit({ stops, vehicles, passengers }) {
  const times = stops.map(({ time }) => time).filter(Boolean);
  if (times.length && times.length < stops.length) throw new Error(t("line.times.needed"));
  const setsPercent = (/** @type {Vehicle} */ vehicle) =>
    vehicle.percent && vehicles.find((other) => other.class === vehicle.class) === vehicle;
  return {
    stops: stops.map(({ name }) => name),
    times,
    time_zones: stops.map(({ zone }, at) => (at ? zone : "")),
    fares: stops.slice(0, -1).map(({ fares }, from) => stops.slice(from + 1).map((to) => fares.get(to) ?? "")),
    percents: Object.fromEntries(
      passengers.filter(({ percent }) => percent).map(({ id, percent }) => [id, Number(percent)]),
    ),
    vehicles: vehicles.map((vehicle) => ({
      id: vehicle.id,
      name: vehicle.name,
      capacity: Number(vehicle.capacity),
      row_seats: Number(vehicle.rowSeats),
      class: vehicle.class,
      percent: setsPercent(vehicle) ? Number(vehicle.percent) : undefined,
    })),
  };
}

/**
 * Returns a line as text, in which each stop has its fares by the position of the other stop.
 * @param {Line} line
 */
export const lineDraft = ({ stops, ...others }) =>
  JSON.stringify({
    ...others,
    stops: stops.map((stop) => ({ ...stop, fares: stops.map((to) => stop.fares.get(to)) })),
  });

/**
 * @param {string} text
 * @returns {Line}
 */
export function lineFromDraft(text) {
  /** @type {Omit<Line, "stops"> & {stops: {name: string, time: string, zone?: string, fares: (string | null)[]}[]}} */
  const saved = JSON.parse(text);
  const stops = saved.stops.map(({ name, time, zone }) => newStop(name, time, zone));
  for (const [from, { fares }] of saved.stops.entries()) {
    for (const [to, fare] of fares.entries()) if (fare) stops[from].fares.set(stops[to], fare);
  }
  return { ...saved, stops };
}
