// Converts a drawing to the plan that events are made from. The plan states its aisles and its stage, so the server
// need not infer them from positions and names.
//
// The plan is in the pretix seating format, where a section is a *zone* and a price band is a *category*. Seat
// attributes and standing capacities are written into names, in brackets. A *block* is an item that has seats, and
// `kept` has imported fields that are only passed on.

/** @import { Area, Block, Drawing, Kept, Point } from "./drawing.js" */
/** @import { Seat } from "./layout.js" */
import { PITCH, folded, isBlock, newArea } from "./drawing.js";
import { distance, outlineOf, placing, rounded } from "./geometry.js";
import { ADJACENT, boxAround, layoutOf, tableTop } from "./layout.js";

const ORIGIN = { x: 0, y: 0 };
const GREY = "#9aa1ac";

/** @typedef {{label: string, seats: Seat[], kept?: Kept}} SoldRow */

/**
 * Reverses a row. `aisle` means an aisle after the seat, so each flag moves to the seat across that aisle.
 * @param {Seat[]} seats
 */
const reversed = (seats) =>
  seats.map((seat, index) => ({ ...seat, aisle: seats[index - 1]?.aisle ?? false })).reverse();

/**
 * Joins the parts of a row by their nearest ends.
 * @param {Seat[][]} parts
 */
function joined([first, ...rest]) {
  let row = first;
  while (rest.length) {
    const candidates = rest.flatMap((part, index) =>
      [part, reversed(part)]
        .flatMap((seats) => [
          [row, seats],
          [seats, row],
        ])
        .map(([head, tail]) => ({ at: index, head, tail, gap: distance(head[head.length - 1], tail[0]) })),
    );
    const { at, head, tail, gap } = candidates.reduce((best, candidate) =>
      candidate.gap < best.gap ? candidate : best,
    );
    row = [...head.with(-1, { ...head[head.length - 1], aisle: gap > PITCH * ADJACENT }), ...tail];
    rest.splice(at, 1);
  }
  return row;
}

/**
 * Turns a table's ring of seats into a row. It starts where the kind of seat changes, so that like seats stay adjacent.
 * @param {Seat[]} seats
 */
function opened(seats) {
  const kinds = seats.map(({ band, type, blocked }) => `${band} ${!type} ${blocked}`);
  const start = Math.max(
    0,
    kinds.findIndex((kind, index) => kind !== kinds.at(index - 1)),
  );
  return [...seats.slice(start), ...seats.slice(0, start)];
}

/**
 * Returns a section's rows. Rows of different blocks are one if they have the same label and different numbers.
 * @param {Block[]} blocks
 * @returns {SoldRow[]}
 */
export function rowsOf(blocks) {
  /** @type {{label: string, kept?: Kept, parts: Seat[][]}[]} */
  const rows = [];
  /** @type {Map<string, Seat[][]>} */
  const byLabel = new Map();
  for (const block of blocks) {
    for (const { label, kept, seats } of layoutOf(block).rows.filter((row) => row.seats.length)) {
      const parts = block.kind === "table" ? undefined : byLabel.get(folded(label));
      const taken = new Set(parts?.flat().map(({ number }) => number));
      if (parts?.every(([{ item }]) => item !== block.id) && !seats.some(({ number }) => taken.has(number))) {
        parts.push(seats);
      } else {
        const row = { label, kept, parts: [block.kind === "table" ? opened(seats) : seats] };
        rows.push(row);
        byLabel.set(folded(label), row.parts);
      }
    }
  }
  return rows.map(({ label, kept, parts }) => ({ label, kept, seats: joined(parts) }));
}

/**
 * Groups blocks by the name of their section.
 * @param {Drawing} drawing
 */
export function sectionsOf({ items }) {
  /** @type {Map<string, Block[]>} */
  const sections = new Map();
  for (const block of items.filter(isBlock)) {
    sections.set(folded(block.section), [...(sections.get(folded(block.section)) ?? []), block]);
  }
  return [...sections.values()];
}

/**
 * @param {Area} area
 * @param {(point: Point) => Point} position
 */
function planArea(area, position) {
  const { kind, width, height, labelAt = ORIGIN } = area;
  const shape = kind === "text" ? "text" : area.shape;
  // A rectangle is placed by its corner.
  const anchor = shape === "rectangle" ? { x: -width / 2, y: -height / 2 } : ORIGIN;
  return {
    ...area.kept,
    shape,
    position: position(placing(area)(anchor)),
    rotation: area.angle,
    color: area.color,
    text: { text: area.label, position: { x: labelAt.x - anchor.x, y: labelAt.y - anchor.y } },
    ...(shape === "rectangle" && { rectangle: { width, height } }),
    ...(shape === "ellipse" && { ellipse: { radius: { x: width / 2, y: height / 2 } } }),
    ...(shape === "polygon" && {
      polygon: { points: outlineOf(area).map(({ x, y }) => ({ x: rounded(x), y: rounded(y) })) },
    }),
    ...(kind === "stage" && { stage: true, color: area.color ?? GREY }),
  };
}

/** Returns a function that keeps IDs unless they were used before, as they are in the copy of an imported block. */
function uniqueIds() {
  /** @type {Record<string, Set<unknown>>} */
  const used = { uuid: new Set(), zone_id: new Set(), seat_guid: new Set() };
  const isRepeated = (/** @type {Set<unknown>} */ ids, /** @type {unknown} */ id) => ids.size === ids.add(id).size;
  /**
   * @param {Kept | undefined} kept
   * @param {string} [guid]
   */
  return (kept, guid) => {
    /** @type {Kept} */
    const fields = {};
    for (const name in kept) if (!used[name] || !isRepeated(used[name], kept[name])) fields[name] = kept[name];
    if (guid && !fields.seat_guid) {
      while (isRepeated(used.seat_guid, guid)) guid += "x";
      fields.seat_guid = guid;
    }
    return fields;
  };
}

/**
 * @param {Drawing} drawing
 * @param {string} prefix The start of the IDs of seats that were not imported.
 */
export function toPlan(drawing, prefix = "s") {
  const items = drawing.items.filter(({ kind }) => kind !== "picture");
  const box = boxAround(items, 2 * PITCH);
  const left = Math.floor(box.left);
  const top = Math.floor(box.top);
  const position = (/** @type {Point} */ { x, y }) => ({ x: rounded(x - left), y: rounded(y - top) });
  const unique = uniqueIds();
  // Only bands that are in use become categories, because each of those needs a price.
  const bands = drawing.bands.map((band) => ({ ...band, used: /** @type {Set<string>} */ (new Set()) }));
  const bandOf = (/** @type {number | undefined} */ id) => bands.find((band) => band.id === id) ?? bands[0];
  /** @param {Partial<Seat>} seat */
  function category({ band, type, restricted, blocked }) {
    const { name, used } = bandOf(band);
    const full =
      type || restricted || blocked
        ? `${name} [${[type, restricted && "restricted view", blocked && "blocked"].filter(Boolean).join(", ")}]`
        : name;
    used.add(name).add(full);
    return full;
  }
  /**
   * @param {Seat} seat
   * @param {number} at
   */
  const planSeat = (seat, at) =>
    Object.assign(unique(seat.kept, `${prefix}${seat.item}.${seat.row}.${seat.column}`), {
      seat_number: seat.number,
      position: position(seat),
      category: category(seat),
      // A row's first seat always has the field, to show that aisles are stated. The others omit it when false.
      aisle_after: seat.aisle || (at ? undefined : false),
    });
  const zones = sectionsOf(drawing).map((blocks) => ({
    ...unique(blocks.find((block) => block.kind === "imported")?.kept),
    name: blocks[0].section,
    position: ORIGIN,
    areas: [],
    rows: rowsOf(blocks).map(({ label, kept, seats }) => ({
      ...unique(kept),
      row_number: label,
      position: ORIGIN,
      seats: seats.map(planSeat),
    })),
  }));
  const figures = items.flatMap((item) => {
    if (item.kind !== "standing") return isBlock(item) ? [] : item;
    return {
      ...item,
      label: `${item.label} [standing ${item.capacity}: ${category({ band: item.band })}]`,
      color: bandOf(item.band).color,
    };
  });
  const tables = items
    .filter((item) => item.kind === "table")
    .map((table) =>
      newArea("shape", {
        ...tableTop(table),
        x: table.x,
        y: table.y,
        angle: table.angle,
        label: table.label,
        color: GREY,
      }),
    );
  const areas = [...figures, ...tables].map((area) => planArea({ ...area, kept: unique(area.kept) }, position));
  return {
    name: drawing.name,
    size: { width: Math.ceil(box.right) - left, height: Math.ceil(box.bottom) - top },
    categories: bands.flatMap(({ used, color }) => [...used].map((name) => ({ name, color }))),
    zones: [...zones.filter(({ rows }) => rows.length), { name: "Drawing", position: ORIGIN, rows: [], areas }],
    ...(drawing.wheelchairMarks && { wheelchair_marks: drawing.wheelchairMarks }),
  };
}
