// The handles of a selected item, and what dragging each of them does.

/** @import { Area, Item, Point, Rows } from "./drawing.js" */
import { pivotOf, turned } from "./arrange.js";
import { REACH_MAX, ROWS_MAX, ROW_SEATS_MAX, isBlock } from "./drawing.js";
import { DEGREE, SQUARE, centreOf, clamp, facing, outlineOf, placing, rounded, toLocal } from "./geometry.js";
import { frontLength, layoutOf } from "./layout.js";
import { withRowLength } from "./marks.js";

export const CURVE_MAX = 330;

/** @typedef {{kind: "turn" | "size" | "curve" | "corner" | "split", at: Point, drag: (to: Point) => Item}} Handle */

/**
 * @param {Rows} block
 * @param {number} margin
 * @returns {Handle[]}
 */
function rowHandles(block, margin) {
  const { right, bottom, top } = layoutOf(block).frame;
  /** @param {Point} to */
  function resize(to) {
    const seats = clamp(block.seats + Math.round((to.x - right) / block.seatGap), 1, ROW_SEATS_MAX);
    const next = {
      ...withRowLength(block, seats),
      rows: clamp(block.rows + Math.round((to.y - bottom) / block.rowGap), 1, ROWS_MAX),
    };
    // The left edge stays where it is.
    return { ...next, ...placing(block)({ x: (frontLength(next) - frontLength(block)) / 2, y: 0 }) };
  }
  // The ends of a shallow arc rise by an eighth of its length times its angle.
  const bend = (/** @type {Point} */ to) => ({
    ...block,
    curve: clamp(Math.round(block.curve + (8 * (top - to.y)) / frontLength(block) / DEGREE), 0, CURVE_MAX),
  });
  return [
    { kind: "size", at: { x: right, y: bottom }, drag: resize },
    { kind: "curve", at: { x: right + margin / 2, y: top }, drag: bend },
  ];
}

/**
 * @param {Area} area
 * @returns {Handle[]}
 */
function areaHandles(area) {
  const { width, height, corners = SQUARE } = area;
  if (area.kind === "text") return [];
  if (area.shape === "polygon") {
    /**
     * @param {number} at
     * @param {number} replaced
     * @returns {Handle["drag"]}
     */
    const dragCorner = (at, replaced) => (to) => ({
      ...area,
      corners: corners.toSpliced(at, replaced, { x: to.x / width, y: to.y / height }),
    });
    // Each corner has a handle that moves it, and each edge has one in its middle that inserts a corner.
    return outlineOf(area).flatMap((point, index, all) => {
      const next = all[(index + 1) % all.length];
      return [
        { kind: "corner", at: point, drag: dragCorner(index, 1) },
        { kind: "split", at: { x: (point.x + next.x) / 2, y: (point.y + next.y) / 2 }, drag: dragCorner(index + 1, 0) },
      ];
    });
  }
  // `x` and `y` are ±0.5. The centre moves by half of the growth, so that the opposite corner stays in place.
  return SQUARE.map(({ x, y }) => ({
    kind: "size",
    at: { x: x * width, y: y * height },
    drag(to) {
      const newWidth = clamp(Math.round(2 * x * to.x + width / 2), 5, REACH_MAX);
      const newHeight =
        area.kind === "picture"
          ? rounded((newWidth * height) / width)
          : clamp(Math.round(2 * y * to.y + height / 2), 5, REACH_MAX);
      return {
        ...area,
        width: newWidth,
        height: newHeight,
        ...placing(area)({ x: x * (newWidth - width), y: y * (newHeight - height) }),
      };
    },
  }));
}

/**
 * @param {Item} item
 * @param {number} margin How far handles are from the item.
 * @returns {Handle[]} In the hall's coordinates.
 */
export function handlesOf(item, margin) {
  const { frame } = layoutOf(item);
  const toHall = placing(item);
  const localHandles = item.kind === "rows" ? rowHandles(item, margin) : isBlock(item) ? [] : areaHandles(item);
  /** @type {Handle[]} */
  const handles = localHandles.map(({ kind, at, drag }) => ({
    kind,
    at: toHall(at),
    drag: (to) => drag(toLocal(item, to)),
  }));
  if (item.kind === "text") return handles;
  // Rotation snaps to steps of 5 degrees.
  const turn = (/** @type {Point} */ to) =>
    turned([item], Math.round(facing(pivotOf([item]), to) / 5) * 5 - item.angle)[0];
  return [...handles, { kind: "turn", at: toHall({ x: centreOf(frame).x, y: frame.top - margin }), drag: turn }];
}
