// Edits of single seats: price bands, wheelchair places, aisles, and adding or moving a seat.
//
// A *block* is an item that has seats: drawn rows, imported rows or a table. A *mark* says how one seat differs from
// its block, and is stored by row and column. To *paint* a seat is to set its price band.

/** @import { Block, Drawing, Imported, Mark, Point, Rows } from "./drawing.js" */
/** @import { Seat, SeatRef } from "./layout.js" */
import { add, replace } from "./arrange.js";
import { PITCH, isBlock, sectionNames } from "./drawing.js";
import { distance, rounded, toLocal } from "./geometry.js";
import { layoutOf, rowOf } from "./layout.js";
import { unusedName } from "./numbering.js";

/**
 * @param {Drawing} drawing
 * @param {SeatRef} seat
 */
export const blockOf = ({ items }, seat) => /** @type {Block} */ (items.find(({ id }) => id === seat.item));

/**
 * Changes seats. It copies each affected block and row once.
 * @param {Drawing} drawing
 * @param {SeatRef[]} seats
 * @param {Mark | ((old: Mark, block: Block) => Mark)} change
 */
export function mark(drawing, seats, change) {
  /** @type {Map<number, {block: Block, rows: Block["marks"]}>} */
  const edits = new Map();
  for (const seat of seats) {
    const edit = edits.get(seat.item) ?? { block: blockOf(drawing, seat), rows: {} };
    edits.set(seat.item, edit);
    const line = (edit.rows[seat.row] ??= { ...edit.block.marks[seat.row] });
    const old = line[seat.column];
    const given = typeof change === "function" ? change(old ?? {}, edit.block) : change;
    line[seat.column] = old ? { ...old, ...given } : given;
  }
  return replace(
    drawing,
    [...edits.values()].map(({ block, rows }) => ({ ...block, marks: { ...block.marks, ...rows } })),
  );
}

/**
 * @param {Drawing} drawing
 * @param {Seat[]} seats
 * @param {number} band
 */
export const paint = (drawing, seats, band) =>
  mark(
    drawing,
    seats.filter((seat) => seat.band !== band),
    { band },
  );

/**
 * Puts whole items into one band.
 * @param {Drawing} drawing
 * @param {import("./drawing.js").Item[]} items
 * @param {number} band
 */
export function paintItems(drawing, items, band) {
  const painted = items.filter((item) => item.band !== undefined).map((item) => ({ ...item, band }));
  return mark(
    replace(drawing, painted),
    painted.flatMap((item) => layoutOf(item).places.filter((seat) => seat.band !== band)),
    { band: undefined },
  );
}

/**
 * Moves a band's seats to the next cheaper band, or else to the next dearer one.
 * @param {Drawing} drawing
 * @param {number} id
 * @returns {Drawing}
 */
export function removeBand(drawing, id) {
  const at = drawing.bands.findIndex((band) => band.id === id);
  const band = (drawing.bands[at + 1] ?? drawing.bands[at - 1]).id;
  // Marks outside a block count too: they come back when it is enlarged.
  const seats = drawing.items.filter(isBlock).flatMap((block) =>
    Object.entries(block.marks).flatMap(([row, line]) =>
      Object.entries(line)
        .filter(([, old]) => old.band === id)
        .map(([column]) => ({ item: block.id, row: Number(row), column: Number(column) })),
    ),
  );
  const items = mark(drawing, seats, { band }).items.map((item) => (item.band === id ? { ...item, band } : item));
  return { ...drawing, items, bands: drawing.bands.toSpliced(at, 1) };
}

/**
 * Returns the seats beside a seat, without an aisle between.
 * @param {Drawing} drawing
 * @param {Seat} seat
 */
function neighbours(drawing, seat) {
  const seats = rowOf(drawing.items, seat)?.seats ?? [];
  const at = seats.findIndex(({ column }) => column === seat.column);
  return [!seat.aisle && seats[at + 1], !seats[at - 1]?.aisle && seats[at - 1]].filter(
    (other) => typeof other === "object",
  );
}

/**
 * Makes a seat a wheelchair place with a companion seat of the same band beside it, or makes both ordinary again.
 * @param {Drawing} drawing
 * @param {Seat} seat
 */
export function toggleWheelchair(drawing, seat, withCompanion = true) {
  const beside = neighbours(drawing, seat);
  if (seat.type === "wheelchair") {
    // A companion seat stays if it is the only one beside another wheelchair place.
    const isNeeded = (/** @type {Seat} */ companion) =>
      neighbours(drawing, companion).some(
        (other) =>
          other.column !== seat.column &&
          other.type === "wheelchair" &&
          neighbours(drawing, other).filter(({ type }) => type === "companion").length === 1,
      );
    return mark(drawing, [seat, ...beside.filter((other) => other.type === "companion" && !isNeeded(other))], {
      type: "",
    });
  }
  const companion = withCompanion && beside.find(({ type, blocked }) => !type && !blocked);
  return mark(mark(drawing, [seat], { type: "wheelchair" }), companion ? [companion] : [], {
    type: "companion",
    band: seat.band,
  });
}

/**
 * Opens or closes the aisle after a seat: through all rows of a drawn block, or else in its row.
 * @param {Drawing} drawing
 * @param {Seat} seat
 */
export function toggleAisle(drawing, seat) {
  const block = blockOf(drawing, seat);
  const after = seat.column + 1;
  if (block.kind === "table" || rowOf(drawing.items, seat)?.seats.at(-1)?.column === seat.column) return drawing;
  if (block.kind !== "rows" || after < 1 || after >= block.seats) return mark(drawing, [seat], { aisle: !seat.aisle });
  const aisles = block.aisles.includes(after)
    ? block.aisles.filter((other) => other !== after)
    : [...block.aisles, after].sort((a, b) => a - b);
  return replace(drawing, [{ ...block, aisles }]);
}

/**
 * @param {Drawing} drawing
 * @param {SeatRef[]} seats
 * @param {Point} by In the hall's coordinates.
 */
export const shift = (drawing, seats, by) =>
  mark(drawing, seats, ({ dx = 0, dy = 0 }, { angle }) => {
    const { x, y } = toLocal({ x: 0, y: 0, angle }, by);
    return { dx: rounded(dx + x), dy: rounded(dy + y) };
  });

/**
 * Adds a seat to an imported row, at the end that is nearer to `seat`.
 * @param {Drawing} drawing
 * @param {SeatRef} seat
 */
export function extendRow(drawing, seat) {
  const block = blockOf(drawing, seat);
  if (block.kind !== "imported") return drawing;
  const line = block.lines[seat.row];
  const isAtStart = seat.column < (line.seats.length - 1) / 2;
  const [end, inner = { x: end.x - PITCH, y: end.y, number: "" }] = isAtStart ? line.seats : line.seats.toReversed();
  // Continue the line of the last two seats. The distance is capped in case an aisle lies between them.
  const share = Math.min(1, (PITCH * 1.4) / distance(end, inner));
  // A row of only odd or only even numbers stays so.
  const step = Math.abs(Number(end.number) - Number(inner.number)) === 2 ? 2 : 1;
  const number = unusedName(
    end.number,
    line.seats.map((other) => other.number),
    step,
  );
  const added = {
    x: rounded(end.x + (end.x - inner.x) * share),
    y: rounded(end.y + (end.y - inner.y) * share),
    number,
  };
  // A seat added at the start moves every mark one column on. The new seat inherits its neighbour's band and offset.
  const old = block.marks[seat.row] ?? {};
  const marks = Object.fromEntries(
    Object.entries(old).map(([column, one]) => [Number(column) + Number(isAtStart), one]),
  );
  const { band, dx, dy } = old[isAtStart ? 0 : line.seats.length - 1] ?? {};
  marks[isAtStart ? 0 : line.seats.length] = { band, dx, dy };
  const lines = block.lines.with(seat.row, {
    ...line,
    seats: isAtStart ? [added, ...line.seats] : [...line.seats, added],
  });
  return replace(drawing, [{ ...block, lines, marks: { ...block.marks, [seat.row]: marks } }]);
}

/**
 * Returns some rows of a block, with the labels that they have now.
 * @param {Imported} block
 * @param {number[]} rows
 * @returns {Imported}
 */
const partOf = (block, rows) => ({
  ...block,
  lettering: "",
  rowNames: {},
  lines: rows.map((row) => ({ ...block.lines[row], label: layoutOf(block).rows[row].label })),
  marks: Object.fromEntries(rows.map((row, index) => [index, block.marks[row] ?? {}])),
});

/**
 * Moves the imported rows that have any of the seats to a new section. Many plans have all their blocks in one.
 * @param {Drawing} drawing
 * @param {SeatRef[]} seats
 */
export function splitRows(drawing, seats) {
  return drawing.items
    .filter((item) => item.kind === "imported")
    .reduce((next, block) => {
      const chosen = new Set(seats.filter(({ item }) => item === block.id).map(({ row }) => row));
      const [leaving, staying] = [true, false].map((side) =>
        [...block.lines.keys()].filter((row) => chosen.has(row) === side),
      );
      if (!leaving.length || !staying.length) return next;
      return add(replace(next, [partOf(block, staying)]), {
        ...partOf(block, leaving),
        section: unusedName(block.section, sectionNames(next.items)),
      });
    }, drawing);
}

/**
 * Changes the length of a block's rows. With symmetrical aisles, it does so in the middle, so that the aisles stay
 * symmetrical and wheelchair places stay at the ends.
 * @param {Rows} block
 * @param {number} seats
 * @returns {Rows}
 */
export function withRowLength(block, seats) {
  const isSymmetrical =
    block.aisles.length > 0 &&
    block.aisles.every((after) => block.aisles.some((other) => Math.abs(after + other - block.seats) <= 1));
  if (!isSymmetrical) return { ...block, seats };
  const added = seats - block.seats;
  const middle = Math.min(seats, block.seats) >> 1;
  // Maps an old column to its new one, or to none if it is cut out of the middle.
  const moved = (/** @type {number} */ column) =>
    column < middle ? [column] : column + added < middle ? [] : [column + added];
  // A central aisle stays central.
  const aisles = block.aisles
    .flatMap((after) => (Math.abs(2 * after - block.seats) <= 1 ? [seats >> 1] : moved(after)))
    .filter((after) => after > 0);
  const marks = Object.entries(block.marks).map(([row, line]) => {
    const kept = Object.entries(line).flatMap(([column, old]) => moved(Number(column)).map((to) => [to, old]));
    // Inserted seats get the band of the seat that was in the middle.
    const band = line[middle]?.band;
    const painted = Array.from({ length: band === undefined ? 0 : added }, (_, index) => [middle + index, { band }]);
    return [row, Object.fromEntries([...kept, ...painted])];
  });
  return { ...block, seats, aisles: [...new Set(aisles)], marks: Object.fromEntries(marks) };
}
