// Edits of whole items: adding, moving, turning, copying and placing them around the stage.
//
// A *block* is an item that has seats, and its *marks* are the settings of single seats, by row and column. `PITCH` is
// the usual distance between seats. `placing(item)` converts from an item's own coordinates to the hall's.

/** @import { Block, Drawing, Item, Mark, Point } from "./drawing.js" */
import { PITCH, REACH_MAX, folded, isBlock, nextId, sectionNames } from "./drawing.js";
import { centreOf, clamp, facing, normalAngle, overlap, placing, rounded } from "./geometry.js";
import { boxAround, layoutOf } from "./layout.js";
import { NUMBERINGS, unusedName } from "./numbering.js";

/** The angle of a block on each side of the stage. */
export const SIDES = { front: 0, left: 90, right: -90, behind: 180 };

/** @param {Drawing} drawing */
export const stageOf = ({ items }) => items.find(({ kind }) => kind === "stage");

/**
 * Replaces the items that have the same IDs.
 * @param {Drawing} drawing
 * @param {Item[]} items
 * @returns {Drawing}
 */
export function replace(drawing, items) {
  const byId = new Map(items.map((item) => [item.id, item]));
  return items.length ? { ...drawing, items: drawing.items.map((item) => byId.get(item.id) ?? item) } : drawing;
}

/**
 * Makes a shape the stage. The old stage becomes a shape.
 * @param {Drawing} drawing
 * @param {number} id
 * @param {string} label Unless it has one.
 */
export const makeStage = (drawing, id, label) =>
  replace(
    drawing,
    drawing.items.map((item) => {
      if (item.kind === "shape" && item.id === id) return { ...item, kind: "stage", label: item.label || label };
      return item.kind === "stage" ? { ...item, kind: "shape" } : item;
    }),
  );

/**
 * @param {Drawing} drawing
 * @param {Item} item
 * @returns {Drawing}
 */
export const add = (drawing, item) => ({
  ...drawing,
  items: [...drawing.items, { ...item, id: nextId(drawing.items) }],
});

/**
 * @param {Drawing} drawing
 * @param {Item[]} items
 * @returns {Drawing}
 */
export const remove = (drawing, items) => ({
  ...drawing,
  items: drawing.items.filter((item) => !items.includes(item)),
});

/**
 * @template {Item} I
 * @param {I} item
 * @param {number} right
 * @param {number} down
 * @returns {I}
 */
export const moved = (item, right, down) => ({
  ...item,
  x: rounded(clamp(item.x + right, -REACH_MAX, REACH_MAX)),
  y: rounded(clamp(item.y + down, -REACH_MAX, REACH_MAX)),
});

/**
 * Returns the point that items turn around.
 * @param {Item[]} items
 */
export const pivotOf = (items) =>
  items.length === 1 ? placing(items[0])(centreOf(layoutOf(items[0]).frame)) : centreOf(boxAround(items));

/**
 * @param {Item[]} items
 * @param {number} angle
 */
export function turned(items, angle) {
  const pivot = pivotOf(items);
  return items.map((item) => {
    const { x, y } = placing({ ...pivot, angle })({ x: item.x - pivot.x, y: item.y - pivot.y });
    return { ...item, x: rounded(x), y: rounded(y), angle: normalAngle(item.angle + angle) };
  });
}

/**
 * Returns the item rotated to face a point.
 * @param {Item} item
 * @param {Point} target
 */
export const faced = (item, target) => turned([item], Math.round(facing(pivotOf([item]), target)) - item.angle)[0];

/**
 * Moves an item away from the stage, on one side of it, until it is clear of everything else.
 * @param {Drawing} drawing
 * @param {Item} item
 * @param {number} side One of `SIDES`.
 */
export function beside(drawing, item, side) {
  const stage = stageOf(drawing) ?? { ...centreOf(boxAround(drawing.items)), angle: 0 };
  const start = { ...item, x: stage.x, y: stage.y, angle: normalAngle(stage.angle + side) };
  const taken = drawing.items
    .filter(({ id, kind }) => id !== item.id && kind !== "picture" && kind !== "shape")
    .map((other) => layoutOf(other).box);
  const { left, top, right, bottom } = boxAround([start], PITCH * 1.2);
  const away = placing({ x: 0, y: 0, angle: start.angle });
  for (let step = 0; ; step += 10) {
    const { x, y } = away({ x: 0, y: step });
    if (!taken.some((box) => overlap(box, { left: left + x, right: right + x, top: top + y, bottom: bottom + y }))) {
      return moved(start, x, y);
    }
  }
}

/**
 * Puts items on one line, equally far apart.
 * @param {Item[]} items
 * @param {"x" | "y"} axis The direction of the line.
 */
export function linedUp(items, axis) {
  const sorted = items.toSorted((a, b) => a[axis] - b[axis]);
  const first = sorted[0];
  const last = sorted[sorted.length - 1];
  return sorted.map((item, index) => ({
    ...item,
    x: first.x,
    y: first.y,
    [axis]: rounded(first[axis] + ((last[axis] - first[axis]) * index) / (items.length - 1)),
  }));
}

/**
 * Renames a new item so that its seats can be distinguished from all others.
 * @param {Drawing} drawing
 * @param {Item} item
 * @returns {Item}
 */
export function distinct({ items }, item) {
  if (item.kind === "standing") return { ...item, label: unusedName(item.label, sectionNames(items)) };
  if (!isBlock(item)) return item;
  const rows = items.flatMap((other) =>
    isBlock(other) && folded(other.section) === folded(item.section) ? layoutOf(other).rows : [],
  );
  if (item.kind === "table") {
    return {
      ...item,
      label: unusedName(
        item.label,
        rows.map(({ label }) => label),
      ),
    };
  }
  const names = (/** @type {typeof rows} */ list) =>
    list.flatMap(({ label, seats }) => seats.map(({ number }) => `${label}\n${number}`));
  const taken = new Set(names(rows));
  return names(layoutOf(item).rows).some((name) => taken.has(name))
    ? { ...item, section: unusedName(item.section, sectionNames(items)) }
    : item;
}

/**
 * A hall has one stage and one picture.
 * @param {Item} item
 */
export const isCopyable = ({ kind }) => kind !== "stage" && kind !== "picture";

/**
 * @param {Drawing} drawing
 * @param {Item[]} copies
 */
const addCopies = (drawing, copies) =>
  copies.filter(isCopyable).reduce((next, copy) => add(next, distinct(next, copy)), drawing);

/**
 * Adds copies beside the items, or below them if they form a line.
 * @param {Drawing} drawing
 * @param {Item[]} items
 */
export function duplicate(drawing, items) {
  const { left, top, right, bottom } = boxAround(items, PITCH * 0.6);
  const [width, height] = [right - left, bottom - top].map((length) => Math.ceil(length / 5) * 5);
  return addCopies(
    drawing,
    items.map((item) => (items.length > 1 && width > height ? moved(item, 0, height) : moved(item, width, 0))),
  );
}

/**
 * @param {Block["marks"]} marks
 * @param {(row: number) => number} countOf
 */
function flippedMarks(marks, countOf) {
  return Object.fromEntries(
    Object.entries(marks).map(([row, line]) => {
      /** @type {Record<number, Mark>} */
      const flipped = {};
      for (const [from, { aisle, ...mark }] of Object.entries(line)) {
        const column = countOf(Number(row)) - 1 - Number(from);
        flipped[column] = { ...flipped[column], ...mark, dx: mark.dx && -mark.dx };
        // An aisle after a seat is before its mirror image.
        if (aisle !== undefined) flipped[column - 1] = { ...flipped[column - 1], aisle };
      }
      return [row, flipped];
    }),
  );
}

/**
 * Swaps an item's left and right.
 * @param {Item} item
 * @returns {Item}
 */
function flipped(item) {
  if (!isBlock(item)) return { ...item, corners: item.corners?.map(({ x, y }) => ({ x: -x, y })) };
  if (item.kind === "table") return item;
  // `NUMBERINGS` maps each numbering scheme to its mirror image.
  const numbering = NUMBERINGS[item.numbering] ?? "";
  if (item.kind === "imported") {
    const lines = item.lines.map(({ label, seats }) => ({
      label,
      seats: seats.map(({ x, y, number }) => ({ x: -x, y, number })).reverse(),
    }));
    return { ...item, numbering, lines, marks: flippedMarks(item.marks, (row) => lines[row].seats.length) };
  }
  const aisles = item.aisles
    .map((after) => item.seats - after)
    .filter((after) => after > 0)
    .reverse();
  // Seat 2 mirrors seat 1.
  const firstSeat = item.numbering.startsWith("even") ? Math.max(1, item.firstSeat - 1) : item.firstSeat;
  return {
    ...item,
    numbering,
    firstSeat,
    aisles,
    growLeft: item.growRight,
    growRight: item.growLeft,
    marks: flippedMarks(item.marks, () => item.seats),
  };
}

/**
 * Adds mirror images on the other side of the stage's centre line.
 * @param {Drawing} drawing
 * @param {Item[]} items
 */
export function mirror(drawing, items) {
  const box = boxAround(items);
  const middle = (stageOf(drawing) ?? centreOf(boxAround(drawing.items))).x;
  // Items on that line would be covered by their image.
  const axis = box.left + PITCH < middle && middle < box.right - PITCH ? Math.round(box.right + PITCH) : middle;
  return addCopies(
    drawing,
    items.map((item) => ({ ...moved(flipped(item), 2 * (axis - item.x), 0), angle: normalAngle(-item.angle) })),
  );
}
