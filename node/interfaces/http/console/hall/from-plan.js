// Makes an imported plan editable. The server has normalised it, so its seats are in order and its aisles and stage are
// stated.
//
// The plan is in the pretix seating format. Each *zone* becomes a *block* of seats. The `meaning` of a category is a
// *mark*: a price band and seat attributes. A block stores marks only for seats that differ from its default.

/** @import { Area, Band, Block, Drawing, Kept, Mark, Point } from "./drawing.js" */
import { COLOURS, FORMAT, PITCH, newArea, newImported } from "./drawing.js";
import { boxOf, centreOf, distance, normalAngle, placing, rounded } from "./geometry.js";

/** @typedef {{seat_number: string, position: Point, category: string, aisle_after?: boolean}} PlanSeat */
/**
 * @typedef {{shape: string, position: Point, rotation?: number, color?: string, stage?: boolean, text?: {text:
 *   string, position: Point}, rectangle?: {width: number, height: number}, circle?: {radius: number}, ellipse?:
 *   {radius: Point}, polygon?: {points: Point[]}}} PlanArea
 */
/**
 * @typedef {{name: string, position: Point, rows: {row_number: string, position: Point, seats: PlanSeat[]}[], areas:
 *   PlanArea[]}} Zone
 */
/**
 * @typedef {{name: string, categories: {name: string, color?: string}[], zones: Zone[], wheelchair_marks?: string}} Plan
 */

/** @type {Map<string, Mark>} */
const ATTRIBUTES = new Map([
  ["wheelchair", { type: "wheelchair" }],
  ["companion", { type: "companion" }],
  ["restricted view", { restricted: true }],
  ["blocked", { blocked: true }],
]);
/** The fields that the editor does not use, but writes back when it saves the plan. */
const KEPT = [
  "uuid",
  "zone_id",
  "seat_guid",
  "row_label",
  "seat_label",
  "row_number_position",
  "start_direction",
  "radius",
  "border_color",
];

/**
 * Splits a category such as `Stalls [wheelchair]`.
 * @param {string} category
 * @returns {{name: string, mark: Mark}}
 */
export function readCategory(category) {
  const [, name = "", list = ""] = /^(?:(.*) )?\[([^[]*)\]$/s.exec(category) ?? [];
  // In this order, a wheelchair place wins over a companion seat.
  const marks = list
    .split(",")
    .map((word) => word.trim().toLowerCase())
    .sort()
    .map((word) => ATTRIBUTES.get(word));
  if (marks.every(Boolean)) return { name, mark: Object.assign({}, ...marks) };
  return { name: category, mark: /^(blocked|not available)$/i.test(category) ? { blocked: true } : {} };
}

/** @param {string | undefined} color */
const validColour = (color) => /^#[0-9a-f]{6}$/i.exec(color ?? "")?.[0].toLowerCase();

/**
 * @param {Record<string, any>} object
 * @param {number} scale
 * @returns {Kept}
 */
const keptOf = (object, scale) =>
  Object.fromEntries(
    KEPT.filter((name) => object[name] != null).map((name) => [
      name,
      name === "radius" ? rounded(object.radius * scale) : object[name],
    ]),
  );

/**
 * Plans come in any unit. Returns the factor that puts their seats at the editor's usual distance.
 * @param {Plan} plan
 */
function scaleOf({ zones }) {
  const gaps = zones.flatMap(({ rows }) =>
    rows.flatMap(({ seats }) => seats.slice(1).map((seat, index) => distance(seat.position, seats[index].position))),
  );
  const sorted = Float64Array.from(gaps.filter(Boolean)).sort();
  // The median distance between neighbours ignores aisles. A plan that is close to the usual distance is not scaled.
  const pitch = sorted[(sorted.length - 1) >> 1] ?? PITCH;
  return pitch >= PITCH * 0.88 && pitch <= PITCH * 1.4 ? 1 : PITCH / pitch;
}

/**
 * @param {Zone} zone
 * @param {number} scale
 * @param {(category: string) => Mark} meaning
 */
function readBlock(zone, scale, meaning) {
  const rows = zone.rows.filter(({ seats }) => seats.length);
  if (!rows.length) return [];
  const points = rows.map((row) =>
    row.seats.map(({ position: { x, y } }) => ({
      x: (zone.position.x + row.position.x + x) * scale,
      y: (zone.position.y + row.position.y + y) * scale,
    })),
  );
  const centre = centreOf(boxOf(points.flat()));
  const x = Math.round(centre.x);
  const y = Math.round(centre.y);
  const { band } = meaning(rows[0].seats[0].category);
  /** @type {Block["marks"]} */
  const marks = {};
  const lines = rows.map((line, row) => ({
    label: line.row_number,
    kept: keptOf(line, scale),
    seats: line.seats.map((seat, column) => {
      const mark = {
        ...meaning(seat.category),
        ...(seat.aisle_after && column < line.seats.length - 1 && { aisle: true }),
      };
      if (mark.band !== band || Object.keys(mark).length > 1) (marks[row] ??= {})[column] = mark;
      return {
        x: rounded(points[row][column].x - x),
        y: rounded(points[row][column].y - y),
        number: seat.seat_number,
        kept: keptOf(seat, scale),
      };
    }),
  }));
  return [newImported({ section: zone.name, x, y, band, lines, marks, kept: keptOf(zone, scale) })];
}

/**
 * @param {Zone} zone
 * @param {PlanArea} area
 * @param {number} scale
 * @param {(category?: string) => Mark} meaning
 * @returns {Area}
 */
function readArea(zone, area, scale, meaning) {
  const { rectangle, circle, polygon, text, rotation: angle = 0 } = area;
  const radius = area.ellipse?.radius ?? (circle && { x: circle.radius, y: circle.radius });
  // The points that bound the shape. Plain text has none.
  const extent =
    (rectangle && [
      { x: 0, y: 0 },
      { x: rectangle.width, y: rectangle.height },
    ]) ??
    (radius && [radius, { x: -radius.x, y: -radius.y }]) ??
    polygon?.points;
  const box = boxOf(extent ?? (text ? [text.position] : []));
  const centre = centreOf(box);
  const width = box.right - box.left || 1 / scale;
  const height = box.bottom - box.top || 1 / scale;
  const { x, y } = placing({ x: zone.position.x + area.position.x, y: zone.position.y + area.position.y, angle })(
    centre,
  );
  // A standing area is labelled `Name [standing CAPACITY: CATEGORY]`. The name and the category are optional.
  const standing = /^(?:(.*) )?\[standing \s*(\d+)\s*(?:: (.*))?\]$/s.exec(text?.text ?? "");
  const kind = standing ? "standing" : area.stage ? "stage" : extent ? "shape" : "text";
  return newArea(kind, {
    x: rounded(x * scale),
    y: rounded(y * scale),
    angle: normalAngle(angle),
    color: validColour(area.color),
    kept: keptOf(area, scale),
    width: extent ? rounded(width * scale) : 100,
    height: extent ? rounded(height * scale) : 30,
    shape: polygon ? "polygon" : radius ? "ellipse" : "rectangle",
    corners: polygon?.points.map((point) => ({ x: (point.x - centre.x) / width, y: (point.y - centre.y) / height })),
    label: text?.text || (area.stage ? zone.name : ""),
    ...(kind === "shape" &&
      text?.text && {
        labelAt: { x: rounded((text.position.x - centre.x) * scale), y: rounded((text.position.y - centre.y) * scale) },
      }),
    ...(standing && {
      label: standing[1] || zone.name,
      capacity: Number(standing[2]),
      band: meaning(standing[3]).band,
    }),
  });
}

/**
 * @param {Plan} plan
 * @param {string} unnamed The name for a band that has none.
 * @returns {Drawing}
 */
export function fromPlan(plan, unnamed) {
  /** @type {Band[]} */
  const bands = [];
  /** @type {Map<string, Mark>} */
  const meanings = new Map();
  /**
   * @param {string} category By default the cheapest.
   * @param {string} [color]
   */
  function meaning(category = bands.at(-1)?.name ?? "", color) {
    const known = meanings.get(category);
    if (known) return known;
    const read = readCategory(category);
    const name = read.name.trim() || unnamed;
    // `push` returns the new length, which is the new band's ID.
    const band =
      bands.find((other) => other.name === name)?.id ??
      bands.push({ id: bands.length + 1, name, color: validColour(color) ?? COLOURS[bands.length % COLOURS.length] });
    const mark = { ...read.mark, band };
    meanings.set(category, mark);
    return mark;
  }
  for (const { name, color } of plan.categories) meaning(name, color);
  const scale = scaleOf(plan);
  const blocks = plan.zones.flatMap((zone) => readBlock(zone, scale, meaning));
  const areas = plan.zones.flatMap((zone) => zone.areas.map((area) => readArea(zone, area, scale, meaning)));
  if (!bands.length) meaning();
  return {
    format: FORMAT,
    name: plan.name,
    bands,
    items: [...blocks, ...areas].map((item, index) => ({ ...item, id: index + 1 })),
    ...(plan.wheelchair_marks && { wheelchairMarks: plan.wheelchair_marks }),
  };
}
