// Finds the three nested squares in the corners of QR codes, the finder patterns, in an image of dark marks.
//
// `marks` has 1 for a dark pixel and 0 for a light one. A *module* is one square of the code, and a *run* is a stretch
// of pixels of one colour. A finder pattern is 7 modules wide. A `flaw` is a penalty: lower is better.

/** @import { Grey, Point } from "./image.js" */
/**
 * @typedef {Point & { size: number, flaw: number }} Finder `size` is a module's side in pixels. A perfect pattern has
 *   no `flaw`.
 */

/** These bound the work for a frame that is full of patterns. */
const [MEASUREMENTS_MAX, FINDERS_MAX, CORNERS_MAX] = [1500, 18, 12];
const RAYS = Array.from({ length: 32 }, (_, index) => ({
  x: Math.cos((index * Math.PI) / 16),
  y: Math.sin((index * Math.PI) / 16),
}));

/**
 * Returns twice the area of a triangle, positive if it runs clockwise on the screen.
 * @param {Point} a
 * @param {Point} b
 * @param {Point} c
 */
export const cross = (a, b, c) => (b.x - a.x) * (c.y - a.y) - (b.y - a.y) * (c.x - a.x);
/**
 * @param {Point} a
 * @param {Point} b
 */
const distance = (a, b) => Math.hypot(a.x - b.x, a.y - b.y);

/**
 * Returns whether five runs are in the ratio 1:1:3:1:1. It compares pairs of runs, which spreading ink and glare leave
 * alone.
 * @param {number} a
 * @param {number} b
 * @param {number} c
 * @param {number} d
 * @param {number} e
 */
function isFinderRatio(a, b, c, d, e) {
  // One module in pixels. Each pair of runs may be off by half a module plus half a pixel.
  const unit = (a / 2 + b + c + d + e / 2) / 6;
  return (
    unit > 1.4 &&
    c > 1.9 * unit &&
    Math.max(
      Math.abs(a + b - 2 * unit),
      Math.abs(b + c - 4 * unit),
      Math.abs(c + d - 4 * unit),
      Math.abs(d + e - 2 * unit),
    ) <
      0.5 * unit + 0.5
  );
}

/**
 * Returns the distances to the next three edges from a dark point.
 * @param {Grey} marks
 * @param {Point} from
 * @param {Point} ray
 * @param {number} size A module's expected side.
 */
function edges({ width, height, data }, from, ray, size) {
  const found = [];
  const step = Math.max(0.25, size / 12);
  for (let length = 0; length < 10 * size; length += step) {
    const x = Math.round(from.x + ray.x * length);
    const y = Math.round(from.y + ray.y * length);
    const mark = x >= 0 && y >= 0 && x < width && y < height ? data[y * width + x] : 0;
    // The edges lead to light (0), dark (1) and light again, so the count so far gives the colour to look for.
    if (mark === found.length % 2 && found.push(length - step / 2) === 3) return found;
  }
  return undefined;
}

/**
 * Crosses a pattern along a ray. Returns the radius of the middle of its outer ring, and how far ahead the centre is.
 * @param {Grey} marks
 * @param {Point} from
 * @param {number} ray An index in the first half of RAYS.
 * @param {number} size
 */
function chord(marks, from, ray, size) {
  const ahead = edges(marks, from, RAYS[ray], size);
  const behind = ahead && edges(marks, from, RAYS[ray + RAYS.length / 2], size);
  if (
    !ahead ||
    !behind ||
    !isFinderRatio(
      behind[2] - behind[1],
      behind[1] - behind[0],
      behind[0] + ahead[0],
      ahead[1] - ahead[0],
      ahead[2] - ahead[1],
    )
  ) {
    return undefined;
  }
  return {
    radius: (ahead[1] + ahead[2] + behind[1] + behind[2]) / 4,
    shift: (ahead[1] + ahead[2] - behind[1] - behind[2]) / 4,
  };
}

/**
 * Measures a pattern in all directions.
 * @param {Grey} marks
 * @param {Point} from
 * @param {number} size
 * @returns {Finder | undefined}
 */
function measure(marks, from, size) {
  let { x, y } = from;
  let squares = 0;
  let misses = 0;
  const count = RAYS.length / 2;
  for (let ray = 0; ray < count; ray++) {
    const found = chord(marks, from, ray, size);
    if (found) {
      x += (2 * found.shift * RAYS[ray].x) / count;
      y += (2 * found.shift * RAYS[ray].y) / count;
      squares += found.radius ** 2;
    } else if (++misses > count * 0.4) return undefined;
  }
  // The middle of the outer ring encloses 36 modules.
  return { x, y, size: Math.sqrt((Math.PI * squares) / (count - misses) / 36), flaw: misses / count };
}

/**
 * Returns the clearest finder patterns.
 * @param {Grey} marks
 */
function findPatterns(marks) {
  const { width, height, data } = marks;
  /** @type {Finder[]} */
  const finders = [];
  const starts = new Int32Array(width + 1);
  for (let y = 0, measurements = 0; y < height && measurements < MEASUREMENTS_MAX; y += 2) {
    // Record where each run starts, dark ones at even indices. `count` advances whenever the colour changes.
    let count = 0;
    for (let x = 0; x < width; x++) {
      starts[count] = x;
      count += data[y * width + x] ^ (count & 1);
    }
    for (let at = 0; at + 5 < count; at += 2) {
      if (
        !isFinderRatio(
          starts[at + 1] - starts[at],
          starts[at + 2] - starts[at + 1],
          starts[at + 3] - starts[at + 2],
          starts[at + 4] - starts[at + 3],
          starts[at + 5] - starts[at + 4],
        )
      ) {
        continue;
      }
      const point = { x: (starts[at + 2] + starts[at + 3] - 1) / 2, y };
      const size = (starts[at + 5] - starts[at]) / 7;
      // Confirm the horizontal match vertically before the costlier measurement in all directions.
      const upright = chord(marks, point, RAYS.length / 4, size);
      if (!upright) continue;
      measurements++;
      if (finders.some((known) => distance(known, point) < 3 * known.size)) continue;
      const rough = measure(marks, { x: point.x, y: y + upright.shift }, size);
      const finder = rough && measure(marks, rough, rough.size);
      if (finder) finders.push(finder);
    }
  }
  return finders.sort((a, b) => a.flaw - b.flaw || b.size - a.size).slice(0, FINDERS_MAX);
}

/**
 * Returns the number of modules between two finder patterns of a code. This holds in any perspective.
 * @param {Finder[]} corners
 */
export const span = ([a, b, c]) => Math.sqrt(cross(a, b, c)) / Math.cbrt(a.size * b.size * c.size);

/**
 * Returns how far the line of alternating modules between two patterns is from having one edge for each module, from 0
 * to 1.
 * @param {Grey} marks
 * @param {Finder} a
 * @param {Finder} b
 * @param {Finder} third
 * @param {number} modules
 */
function timingFlaw({ width, data }, a, b, third, modules) {
  let changes = 0;
  let last = 1;
  for (let along = 0; along <= 1; along += 1 / (3 * modules)) {
    // The timing pattern runs 3 modules inside the line between the centres, scaled here for perspective.
    const inwards = ((3 / modules) * (a.size + (b.size - a.size) * along)) / Math.cbrt(a.size * third.size ** 2);
    const mark =
      data[
        Math.round(a.y + (b.y - a.y) * along + (third.y - a.y) * inwards) * width +
          Math.round(a.x + (b.x - a.x) * along + (third.x - a.x) * inwards)
      ];
    changes += mark ^ last;
    last = mark;
  }
  return Math.min(1, Math.abs(changes / (modules - 6) - 1));
}

/**
 * Returns the likeliest sets of a top left, top right and bottom left pattern.
 * @param {Grey} marks
 */
export function findCorners(marks) {
  const finders = findPatterns(marks);
  const sets = [];
  for (const a of finders) {
    for (const b of finders) {
      for (const c of finders.filter((third) => cross(a, b, third) > 0)) {
        const top = distance(a, b);
        const left = distance(a, c);
        const modules = span([a, b, c]);
        // Both are 0 for a code seen head-on: a right isosceles triangle of equally large patterns.
        const skew = 1 - (2 * cross(a, b, c)) / (top ** 2 + left ** 2);
        const growth = Math.max(a.size, b.size, c.size) / Math.min(a.size, b.size, c.size) - 1;
        if (skew > 0.35 || growth > 1 || modules < 12 || modules > 100) continue;
        sets.push({
          corners: [a, b, c],
          flaw:
            2 * skew +
            growth +
            a.flaw +
            b.flaw +
            c.flaw +
            timingFlaw(marks, a, b, c, modules) +
            timingFlaw(marks, a, c, b, modules),
        });
      }
    }
  }
  return sets
    .sort((a, b) => a.flaw - b.flaw)
    .slice(0, CORNERS_MAX)
    .map(({ corners }) => corners);
}
