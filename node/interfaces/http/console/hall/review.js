// Counts a drawing's places, and finds the mistakes that would otherwise show only when tickets are sold.

/** @import { Drawing, Item } from "./drawing.js" */
/** @import { Seat } from "./layout.js" */
import { stageOf } from "./arrange.js";
import { SEAT_SIZE, cached, folded } from "./drawing.js";
import { distance } from "./geometry.js";
import { layoutOf } from "./layout.js";
import { rowsOf, sectionsOf } from "./to-plan.js";

/** Seats overlap if their centres are closer. */
const CLEARANCE = SEAT_SIZE * 0.7;

/** @typedef {{kind: "duplicate" | "overlap" | "companion" | "name" | "stage", seats: Seat[], item?: Item}} Finding */

const countsOf = cached((/** @type {Item} */ item) => {
  const { seats } = layoutOf(item);
  const standing = item.kind === "standing" ? (item.capacity ?? 0) : 0;
  /** @type {Map<number | undefined, number>} */
  const bands = new Map(standing ? [[item.band, standing]] : []);
  for (const { band } of seats) bands.set(band, (bands.get(band) ?? 0) + 1);
  return { seats: seats.length, standing, wheelchair: seats.filter(({ type }) => type === "wheelchair").length, bands };
});

export const totals = cached((/** @type {Item[]} */ items) => {
  const sum = {
    seats: 0,
    standing: 0,
    wheelchair: 0,
    bands: /** @type {Map<number | undefined, number>} */ (new Map()),
  };
  for (const { seats, standing, wheelchair, bands } of items.map(countsOf)) {
    sum.seats += seats;
    sum.standing += standing;
    sum.wheelchair += wheelchair;
    for (const [band, count] of bands) sum.bands.set(band, (sum.bands.get(band) ?? 0) + count);
  }
  return sum;
});

/**
 * Returns the seats that cover an earlier one.
 * @param {Item[]} items
 */
function overlapping(items) {
  /** @type {Map<number, Seat[]>} The other seats, by the cell of a grid. Distant cells may share a key. */
  const cells = new Map();
  // Cells are 64 units wide: `>> 6` gives a cell's index, and `& ~63` its first coordinate.
  const cellKey = (/** @type {number} */ x, /** @type {number} */ y) =>
    (((x >> 6) & 0x7fff) << 15) | ((y >> 6) & 0x7fff);
  const found = [];
  for (const item of items) {
    for (const seat of layoutOf(item).seats) {
      const isNear = (/** @type {Seat} */ other) => distance(seat, other) < CLEARANCE;
      let covers = false;
      for (let x = (seat.x - CLEARANCE) & ~63; x <= seat.x + CLEARANCE + 1; x += 64) {
        for (let y = (seat.y - CLEARANCE) & ~63; y <= seat.y + CLEARANCE + 1; y += 64) {
          covers ||= cells.get(cellKey(x, y))?.some(isNear) ?? false;
        }
      }
      if (covers) found.push(seat);
      else if (!cells.get(cellKey(seat.x, seat.y))?.push(seat)) cells.set(cellKey(seat.x, seat.y), [seat]);
    }
  }
  return found;
}

/**
 * Returns the seats whose row and number an earlier seat of the section has.
 * @param {import("./to-plan.js").SoldRow[]} rows
 */
function duplicates(rows) {
  /** @type {Map<string, Set<string>>} */
  const byRow = new Map();
  return rows.flatMap(({ label, seats }) => {
    const taken = byRow.get(folded(label)) ?? new Set();
    byRow.set(folded(label), taken);
    // If adding a number does not grow the set, it was already taken.
    return seats.filter(({ number }) => taken.size === taken.add(number.toLowerCase()).size);
  });
}

/**
 * Returns the companion seats that cannot be sold together with a wheelchair place.
 * @param {Seat[]} row
 */
function loneCompanions(row) {
  /** @type {Seat[][]} */
  const groups = [];
  row.forEach((seat, index) => {
    if (!seat.type) return;
    // Adjacent wheelchair and companion seats form a group, which ends at an aisle or a change of price band.
    const before = row[index - 1];
    if (before?.type && !before.aisle && before.band === seat.band) groups[groups.length - 1].push(seat);
    else groups.push([seat]);
  });
  return groups.filter((group) => group.every(({ type }) => type === "companion")).flat();
}

/**
 * @param {Drawing} drawing
 * @returns {Finding[]}
 */
export function review(drawing) {
  const blocks = sectionsOf(drawing);
  const sections = blocks.map(rowsOf);
  const names = new Set(blocks.map(([{ section }]) => folded(section)));
  /** @type {Finding[]} */
  const findings = [
    { kind: "duplicate", seats: sections.flatMap(duplicates) },
    { kind: "overlap", seats: overlapping(drawing.items) },
    { kind: "companion", seats: sections.flat().flatMap(({ seats }) => loneCompanions(seats)) },
    {
      kind: "name",
      seats: [],
      // The first standing area that has the name of a section or of an earlier area.
      item: drawing.items.find((item) => item.kind === "standing" && names.size === names.add(folded(item.label)).size),
    },
  ];
  const found = findings.filter(({ seats, item }) => seats.length || item);
  return blocks.length && !stageOf(drawing) ? [...found, { kind: "stage", seats: [] }] : found;
}
