// Derives an item's seats from its parameters: where they are, what they are called, and which are adjacent.
//
// A *block* is an item that has seats. A *slot* is a seat's position in the block's own coordinates, and a *mark* says
// how one seat differs from its block. A *place* is a slot with its mark applied, in the hall's coordinates, even if
// the seat is removed. `aisle` means that an aisle follows the seat, `kept` has imported fields that are only passed
// on, and `PITCH` is the usual distance between seats.

/** @import { Block, Imported, Item, Kept, Mark, Point, Rows, SeatType, Table } from "./drawing.js" */
import { PITCH, SEAT_SIZE, cached, isBlock } from "./drawing.js";
import {
  DEGREE,
  boxOf,
  contains,
  cornersOf,
  distance,
  distanceToLine,
  encloses,
  outlineOf,
  overlap,
  placing,
} from "./geometry.js";
import { rowLabel, seatNumbers } from "./numbering.js";

/** The width of an aisle, in seats or rows. */
const AISLE = 1.2;
/** Seats that are more than this many pitches apart are not adjacent. */
export const ADJACENT = 1.6;
/** From a table's edge to the centre of its seats. */
const LEGROOM = 14;
/** @type {Mark} */
const UNMARKED = {};

/** @typedef {{item: number, row: number, column: number}} SeatRef */
/** @typedef {SeatRef & Point & {number: string, band: number, type: SeatType, kept?: Kept}
 *   & Record<"restricted" | "blocked" | "removed" | "aisle", boolean>} Seat */
/** @typedef {{label: string, places: Seat[], seats: Seat[], kept?: Kept}} Row `places` includes the removed seats. */
/** @typedef {Point & {column: number, aisle?: boolean, number?: string, kept?: Kept}} Slot */

/**
 * Returns the length of the front row, with its aisles.
 * @param {Rows} block
 */
export const frontLength = ({ seats, aisles, seatGap }) =>
  (seats + AISLE * aisles.filter((after) => after < seats).length) * seatGap;

/**
 * @param {Rows} block
 * @returns {Slot[][]}
 */
function gridSlots(block) {
  const aisles = block.aisles.filter((after) => after < block.seats);
  const length = frontLength(block);
  const radius = length / (block.curve * DEGREE);
  return Array.from({ length: block.rows }, (_, row) => {
    const depth = (row + AISLE * block.crossAisles.filter((after) => after <= row).length) * block.rowGap;
    // Seats added on the left have negative columns. Subtracting from 0 avoids -0.
    const first = 0 - Math.trunc(row * block.growLeft);
    const end = block.seats + Math.trunc(row * block.growRight);
    // Staggered rows shift by a quarter of a seat, left and right in turn.
    const stagger = block.stagger ? (row % 2) / 2 - 0.25 : 0;
    let passed = aisles.filter((after) => after <= first).length;
    const slots = [];
    for (let column = first; column < end; column++) {
      const along = (column + 0.5 + stagger + AISLE * passed) * block.seatGap - length / 2;
      const aisle = aisles.includes(column + 1);
      // Curved rows are concentric, and their seats are equally far apart in every row.
      const turn = along / (radius + depth);
      const x = block.curve ? (radius + depth) * Math.sin(turn) : along;
      const y = block.curve ? (radius + depth) * Math.cos(turn) - radius : depth;
      slots.push({ column, aisle, x, y });
      if (aisle) passed++;
    }
    return slots;
  });
}

/** @param {Table} table */
export function tableTop({ shape, seats }) {
  if (shape === "round") {
    const width = Math.round(Math.max(32, (seats * (PITCH + 3)) / Math.PI - 2 * LEGROOM));
    return { shape: "ellipse", width, height: width };
  }
  return {
    shape: "rectangle",
    width: Math.max(1, Math.ceil(seats / 2) - (shape === "ends" ? 1 : 0)) * PITCH + 8,
    height: 34,
  };
}

/**
 * Lists a table's seats clockwise.
 * @param {Table} table
 * @returns {Slot[]}
 */
function tableSlots(table) {
  const { width, height } = tableTop(table);
  const right = width / 2 + LEGROOM;
  const down = height / 2 + LEGROOM;
  const ends = table.shape === "ends" ? 1 : 0;
  const half = Math.ceil(table.seats / 2);
  return Array.from({ length: table.seats }, (_, column) => {
    const turn = (2 * Math.PI * column) / table.seats;
    if (table.shape === "round") return { column, x: right * Math.sin(turn), y: -right * Math.cos(turn) };
    // Half of the seats are on each long side. With the shape "ends", the last of each half is at the table's end.
    const side = column < half ? 1 : -1;
    const at = column % half;
    if (ends && at === half - 1) return { column, x: side * right, y: 0 };
    return { column, x: side * (at - (half - ends - 1) / 2) * PITCH, y: -side * down };
  });
}

/**
 * @param {Block} block
 * @returns {Slot[][]}
 */
function slotsOf(block) {
  if (block.kind === "imported") {
    return block.lines.map(({ seats }) =>
      seats.map(({ x, y, number, kept }, column) => ({ column, x, y, number, kept })),
    );
  }
  return block.kind === "rows" ? gridSlots(block) : [tableSlots(block)];
}

/**
 * Returns the first column right of the centre, where odd and even numbers meet: at the central aisle, if there is one.
 * @param {Block} block
 * @param {number} row
 * @param {Slot[]} slots
 */
function centreColumn(block, row, slots) {
  const count = block.kind === "rows" ? block.seats : slots.length;
  const marked = () => slots.filter(({ column }) => block.marks[row]?.[column]?.aisle).map(({ column }) => column + 1);
  const aisles = (block.kind === "rows" ? block.aisles : marked()).filter((after) => after < count);
  if (aisles.length % 2) return aisles[aisles.length >> 1];
  // A seat in the very middle gets an odd number.
  return block.numbering.endsWith("reversed") ? Math.floor(count / 2) : Math.ceil(count / 2);
}

/**
 * @param {Rows | Imported} block
 * @param {number} row
 * @param {number} count
 */
function labelOf(block, row, count) {
  if (block.rowNames[row]) return block.rowNames[row];
  if (block.kind === "imported" && !block.lettering) return block.lines[row].label;
  return rowLabel(block.lettering, block.firstRow + (block.fromBack ? count - 1 - row : row));
}

/**
 * @param {Block} block
 * @param {number} row
 * @param {Slot[]} slots
 * @returns {Seat[]}
 */
function placesOf(block, row, slots) {
  const marks = block.marks[row] ?? {};
  const place = placing(block);
  const places = slots.map((slot) => {
    const mark = marks[slot.column] ?? UNMARKED;
    const { x, y } = place({ x: slot.x + (mark.dx ?? 0), y: slot.y + (mark.dy ?? 0) });
    return {
      item: block.id,
      row,
      column: slot.column,
      x,
      y,
      number: slot.number ?? "",
      band: mark.band ?? block.band,
      type: mark.type ?? "",
      kept: slot.kept,
      restricted: Boolean(mark.restricted),
      blocked: Boolean(mark.blocked),
      removed: Boolean(mark.removed),
      aisle: Boolean(slot.aisle),
    };
  });
  if (block.numbering) {
    const counted = places.filter(({ removed }) => block.countsRemoved || !removed);
    const centre = centreColumn(block, row, slots);
    const numbers = seatNumbers(
      block.numbering,
      counted.length,
      block.firstSeat,
      counted.filter(({ column }) => column < centre).length,
    );
    counted.forEach((seat, index) => (seat.number = String(numbers[index])));
  }
  const last = places.findLastIndex(({ removed }) => !removed);
  const reach = ADJACENT * (block.kind === "rows" ? block.seatGap : PITCH);
  places.forEach((seat, index) => {
    const mark = marks[seat.column] ?? UNMARKED;
    const next = places[index + 1];
    seat.number = mark.number || seat.number;
    if (index >= last || block.kind === "table") {
      seat.aisle = false;
      return;
    }
    const nextMark = marks[next.column] ?? UNMARKED;
    const isShifted = (mark.dx ?? 0) !== (nextMark.dx ?? 0) || (mark.dy ?? 0) !== (nextMark.dy ?? 0);
    // An explicit mark wins. Otherwise a removed neighbour counts as an aisle, and if the two seats were moved relative
    // to each other, their distance decides.
    seat.aisle = mark.aisle ?? (next.removed || (isShifted ? distance(seat, next) > reach : seat.aisle));
  });
  return places;
}

/** Returns an item's seats and outline in the hall's coordinates. Only `frame` is in its own. */
export const layoutOf = cached((/** @type {Item} */ item) => {
  const slots = isBlock(item) ? slotsOf(item) : [];
  /** @type {Row[]} */
  const rows = !isBlock(item)
    ? []
    : slots.map((line, row) => {
        const places = placesOf(item, row, line);
        const label = item.kind === "table" ? item.label : labelOf(item, row, slots.length);
        return {
          label,
          places,
          seats: places.filter(({ removed }) => !removed),
          kept: item.kind === "imported" ? item.lines[row].kept : undefined,
        };
      });
  const own = item.kind === "table" ? outlineOf(tableTop(item)) : isBlock(item) ? [] : outlineOf(item);
  const outline = own.map(placing(item));
  // This is much faster than `flat` for many seats.
  const places = /** @type {Seat[]} */ ([]).concat(...rows.map((row) => row.places));
  const margin = isBlock(item) ? PITCH * 0.6 : 0;
  const seats = places.filter(({ removed }) => !removed);
  return {
    rows,
    places,
    seats,
    outline,
    box: boxOf(outline.concat(places), margin),
    frame: boxOf(own.concat(...slots), margin),
  };
});

/** @param {Item[]} items */
export const boxAround = (items, margin = 0) =>
  boxOf(
    items.flatMap((item) => cornersOf(layoutOf(item).box)),
    margin,
  );

/**
 * @param {Item[]} items
 * @param {SeatRef} seat
 */
export function rowOf(items, seat) {
  const item = items.find(({ id }) => id === seat.item);
  return item && layoutOf(item).rows[seat.row];
}

/**
 * Finds seats again after a change. Those that no longer exist are left out.
 * @param {Item[]} items
 * @param {SeatRef[]} seats
 */
export function resolve(items, seats) {
  const rows = new Map(items.map((item) => [item.id, layoutOf(item).rows]));
  return seats
    .map(({ item, row, column }) => {
      const places = rows.get(item)?.[row]?.places;
      // A row's first column need not be 0.
      return places?.[column - places[0]?.column];
    })
    .filter((seat) => seat !== undefined);
}

/**
 * Returns the seats in a box, including removed ones.
 * @param {Item[]} items
 * @param {import("./geometry.js").Box} box
 */
export const seatsIn = (items, box) =>
  items
    .map(layoutOf)
    .filter((layout) => overlap(layout.box, box))
    .flatMap(({ places }) => places.filter((seat) => contains(box, seat)));

/**
 * @param {Item[]} items
 * @param {Point} from
 * @param {Point} to
 * @param {number} reach
 */
export const seatsAlong = (items, from, to, reach) =>
  seatsIn(items, boxOf([from, to], reach)).filter((seat) => distanceToLine(seat, from, to) <= reach);

/**
 * @param {Seat[]} seats
 * @param {Point} point
 * @returns {Seat | undefined}
 */
export const nearest = (seats, point) =>
  seats.reduce((best, seat) => (distance(seat, point) < distance(best, point) ? seat : best), seats[0]);

/**
 * @param {Item[]} items
 * @param {Point} point
 */
export const seatAt = (items, point, reach = SEAT_SIZE) => nearest(seatsAlong(items, point, point, reach), point);

/**
 * Returns the item under a point: seats first, then the smallest area.
 * @param {Item[]} items
 * @param {Point} point
 */
export function itemAt(items, point) {
  const seat = seatAt(items.toReversed(), point);
  if (seat) return items.find(({ id }) => id === seat.item);
  const size = (/** @type {Item} */ item) => (isBlock(item) ? 0 : item.width * item.height);
  return items
    .filter((item) => encloses(layoutOf(item).outline, point))
    .sort((a, b) => size(b) - size(a))
    .at(-1);
}
