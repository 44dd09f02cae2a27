// The document that the hall editor works on and saves beside the plan. It is never changed in place, so undo keeps old
// versions cheaply, and whatever is derived from an item can be cached by its identity.
//
// A *plan* is the seating file that events are made from. A *band* is a price category.

/** Saved drawings must keep their meaning. A change that older editors would misread needs a new number. */
export const FORMAT = 1;
/** The usual distance between two seats, and the diameter of one. Both are the same in pretix plans. */
export const [PITCH, SEAT_SIZE] = [25, 20];
// `REACH_MAX` limits coordinates and sizes.
export const [SEATS_MAX, ROWS_MAX, ROW_SEATS_MAX, TABLE_SEATS_MAX, REACH_MAX] = [200_000, 200, 200, 60, 100_000];
export const COLOURS = ["#c2410c", "#2563eb", "#0f8a6a", "#9333ea", "#ca8a04", "#db2777", "#0891b2", "#65a30d"];

/** @typedef {{x: number, y: number}} Point */
/** @typedef {{id: number, name: string, color: string}} Band */
/** @typedef {Point & {id: number, angle: number}} Placed The angle is in degrees, clockwise. At 0, seats face up. */
/** @typedef {"" | "wheelchair" | "companion"} SeatType */
/**
 * @typedef {object} Mark How one seat differs from its block.
 * @property {number} [band]
 * @property {SeatType} [type]
 * @property {boolean} [restricted]
 * @property {boolean} [blocked]
 * @property {boolean} [removed]
 * @property {boolean} [aisle] Whether an aisle follows the seat.
 * @property {string} [number]
 * @property {number} [dx]
 * @property {number} [dy]
 */
/**
 * @typedef {object} Seating
 * @property {string} section
 * @property {number} band
 * @property {string} numbering A key of `NUMBERINGS`. Empty keeps imported numbers.
 * @property {number} firstSeat
 * @property {boolean} countsRemoved Removed seats leave a gap in the numbers.
 * @property {Record<number, Record<number, Mark>>} marks By row and column.
 */
/** @typedef {{lettering: string, firstRow: number, fromBack: boolean, rowNames: Record<number, string>}} Lettered */
/**
 * @typedef {object} Grid
 * @property {number} rows
 * @property {number} seats In the front row. They are the columns from 0; seats added on the left have negative
 *   columns.
 * @property {number} growLeft Seats added with each row. It may be a fraction.
 * @property {number} growRight
 * @property {number} curve The arc of the front row, in degrees.
 * @property {number} seatGap
 * @property {number} rowGap
 * @property {boolean} stagger
 * @property {number[]} aisles For each aisle, the number of front-row seats before it.
 * @property {number[]} crossAisles For each cross aisle, the number of rows before it.
 */
/** @typedef {Record<string, string | number>} Kept Fields of an imported plan that the editor only passes on. */
/** @typedef {{label: string, kept?: Kept, seats: (Point & {number: string, kept?: Kept})[]}} ImportedRow */
/** @typedef {Placed & Seating & Lettered & Grid & {kind: "rows"}} Rows Its position is the middle of the front row. */
/** @typedef {Placed & Seating & Lettered & {kind: "imported", lines: ImportedRow[], kept?: Kept}} Imported */
/** @typedef {Placed & Seating & {kind: "table", label: string, shape: string, seats: number}} Table */
/** @typedef {Rows | Imported | Table} Block */
/**
 * @typedef {object} Figure
 * @property {"stage" | "standing" | "shape" | "text" | "picture"} kind
 * @property {string} label
 * @property {string} shape A rectangle, ellipse or polygon.
 * @property {number} width
 * @property {number} height
 * @property {Point[]} [corners] Of a polygon, as fractions of the width and height from the centre.
 * @property {string} [color]
 * @property {number} [capacity]
 * @property {number} [band]
 * @property {string} [url] A picture's data URL.
 * @property {number} [opacity] In percent.
 * @property {Point} [labelAt]
 * @property {{id: number, label: string}} [origin] A standing area as it was read from an event. A copy has another ID.
 * @property {Kept} [kept]
 */
/** @typedef {Placed & Figure} Area Its position is its centre. */
/** @typedef {Block | Area} Item */
/** @typedef {{format: number, name: string, bands: Band[], items: Item[], wheelchairMarks?: string}} Drawing */

const PLACED = { id: 0, x: 0, y: 0, angle: 0 };
const SEATING = { ...PLACED, section: "", band: 1, numbering: "all", firstSeat: 1, countsRemoved: false, marks: {} };
const LETTERED = { lettering: "letters", firstRow: 1, fromBack: false, rowNames: {} };

/**
 * @param {Partial<Rows>} overrides
 * @returns {Rows}
 */
export const newRows = (overrides) => ({
  kind: "rows",
  ...SEATING,
  ...LETTERED,
  rows: 5,
  seats: 12,
  growLeft: 0,
  growRight: 0,
  curve: 0,
  seatGap: PITCH,
  rowGap: 30,
  stagger: false,
  aisles: [],
  crossAisles: [],
  ...overrides,
});

/**
 * @param {Partial<Imported>} overrides
 * @returns {Imported}
 */
export const newImported = (overrides) => ({
  kind: "imported",
  ...SEATING,
  ...LETTERED,
  numbering: "",
  lettering: "",
  lines: [],
  ...overrides,
});

/**
 * @param {Partial<Table>} overrides
 * @returns {Table}
 */
export const newTable = (overrides) => ({
  kind: "table",
  ...SEATING,
  label: "1",
  shape: "round",
  seats: 8,
  ...overrides,
});

/**
 * @param {Area["kind"]} kind
 * @param {Partial<Area>} overrides
 * @returns {Area}
 */
export const newArea = (kind, overrides) => ({
  kind,
  ...PLACED,
  label: "",
  shape: "rectangle",
  width: 300,
  height: 100,
  ...overrides,
});

/**
 * @param {Item} item
 * @returns {item is Block}
 */
export const isBlock = (item) => "marks" in item;

/** @param {{id: number}[]} list */
export const nextId = (list) => list.reduce((most, { id }) => Math.max(most, id), 0) + 1;

/**
 * Returns the form in which names are compared.
 * @param {string} name
 */
export const folded = (name) => name.replace(/\s/g, "").toLowerCase();

/**
 * Returns the names of all sections, including standing areas.
 * @param {Item[]} items
 */
export const sectionNames = (items) => [
  ...new Set(items.flatMap((item) => (isBlock(item) ? item.section : item.kind === "standing" ? item.label : []))),
];

/**
 * Computes a value once for each version of an item or drawing.
 * @template {object} K
 * @template V
 * @param {(key: K) => V} compute
 * @returns {((key: K) => V) & {forget: (key: K) => void}}
 */
export function cached(compute) {
  const known = new WeakMap();
  const get = (/** @type {K} */ key) => known.get(key) ?? known.set(key, compute(key)).get(key);
  return Object.assign(get, { forget: known.delete.bind(known) });
}
