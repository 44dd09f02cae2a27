// Points, boxes and outlines. The y axis points down.

/** @import { Area, Placed, Point } from "./drawing.js" */
/** @typedef {{left: number, top: number, right: number, bottom: number}} Box */

export const DEGREE = Math.PI / 180;
export const SQUARE = [
  { x: -0.5, y: -0.5 },
  { x: 0.5, y: -0.5 },
  { x: 0.5, y: 0.5 },
  { x: -0.5, y: 0.5 },
];
const CIRCLE = Array.from({ length: 48 }, (_, index) => ({
  x: Math.cos(index * 7.5 * DEGREE) / 2,
  y: Math.sin(index * 7.5 * DEGREE) / 2,
}));

/**
 * @param {number} value
 * @param {number} min
 * @param {number} max
 */
export const clamp = (value, min, max) => Math.max(min, Math.min(max, value));

/**
 * Rounds to two decimals. Adding 0 turns -0 into 0.
 * @param {number} value
 */
export const rounded = (value) => Math.round(value * 100) / 100 + 0;

/**
 * Returns the same direction as an angle above -180 and up to 180 degrees.
 * @param {number} angle
 */
export const normalAngle = (angle) => rounded(angle - 360 * Math.ceil((angle - 180) / 360));

/**
 * @param {Point} a
 * @param {Point} b
 */
export const distance = (a, b) => Math.sqrt((a.x - b.x) ** 2 + (a.y - b.y) ** 2);

/**
 * Returns the function from an item's own coordinates to the hall's.
 * @param {Omit<Placed, "id">} item
 * @returns {(point: Point) => Point}
 */
export function placing(item) {
  const cos = Math.cos(item.angle * DEGREE);
  const sin = Math.sin(item.angle * DEGREE);
  return ({ x, y }) => ({ x: item.x + x * cos - y * sin, y: item.y + x * sin + y * cos });
}

/**
 * Converts a point of the hall to an item's own coordinates.
 * @param {Omit<Placed, "id">} item
 * @param {Point} point
 */
export const toLocal = (item, { x, y }) =>
  placing({ x: 0, y: 0, angle: -item.angle })({ x: x - item.x, y: y - item.y });

/**
 * Returns the angle at which something faces a target.
 * @param {Point} from
 * @param {Point} target
 */
export const facing = (from, target) => Math.atan2(target.x - from.x, from.y - target.y) / DEGREE;

/**
 * @param {Point[]} points
 * @returns {Box}
 */
export function boxOf(points, margin = 0) {
  let { x: left, y: top, x: right, y: bottom } = points[0] ?? { x: 0, y: 0 };
  for (const { x, y } of points) {
    left = Math.min(left, x);
    right = Math.max(right, x);
    top = Math.min(top, y);
    bottom = Math.max(bottom, y);
  }
  return { left: left - margin, top: top - margin, right: right + margin, bottom: bottom + margin };
}

/** @param {Box} box */
export const cornersOf = ({ left, top, right, bottom }) => [
  { x: left, y: top },
  { x: right, y: top },
  { x: right, y: bottom },
  { x: left, y: bottom },
];

/** @param {Box} box */
export const centreOf = (box) => ({ x: (box.left + box.right) / 2, y: (box.top + box.bottom) / 2 });

/**
 * @param {Box} box
 * @param {Point} point
 */
export const contains = (box, { x, y }) => x >= box.left && x <= box.right && y >= box.top && y <= box.bottom;

/**
 * @param {Box} a
 * @param {Box} b
 */
export const overlap = (a, b) => a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;

/**
 * @param {Point[]} outline
 * @param {Point} point
 */
export function encloses(outline, { x, y }) {
  // Ray casting: a point is inside if a ray from it to the right crosses an odd number of edges.
  const crossed = outline.filter((a, index) => {
    const b = outline[(index + 1) % outline.length];
    return a.y > y !== b.y > y && x < a.x + ((b.x - a.x) * (y - a.y)) / (b.y - a.y);
  });
  return crossed.length % 2 === 1;
}

/**
 * @param {Point} point
 * @param {Point} from
 * @param {Point} to
 */
export function distanceToLine(point, from, to) {
  const [dx, dy] = [to.x - from.x, to.y - from.y];
  const share = clamp(((point.x - from.x) * dx + (point.y - from.y) * dy) / (dx * dx + dy * dy || 1), 0, 1);
  return distance(point, { x: from.x + share * dx, y: from.y + share * dy });
}

/**
 * Returns a figure's corners around its centre.
 * @param {Pick<Area, "shape" | "width" | "height" | "corners">} figure
 */
export function outlineOf({ shape, width, height, corners = SQUARE }) {
  return (shape === "polygon" ? corners : shape === "ellipse" ? CIRCLE : SQUARE).map(({ x, y }) => ({
    x: x * width,
    y: y * height,
  }));
}
