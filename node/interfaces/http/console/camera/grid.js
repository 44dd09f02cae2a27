// Lays the grid of a QR code's modules over an image, for a ticket that may be tilted or bent, and samples it.
//
// A *module* is one dark or light square, and `side` is the code's width in modules. `corners` are the centres of the
// three 7 × 7 finder patterns (top left, top right, bottom left), each 3 modules in from the edges. *Alignment
// patterns* are the smaller 5 × 5 squares.

import { cross } from "./finders.js";
import { blur, brightness } from "./image.js";
import { alignmentLines, hasAlignment, sideOf } from "./symbol.js";

/** @import { Finder } from "./finders.js" */
/** @import { Grey, Point } from "./image.js" */
/** @typedef {(column: number, row: number) => Point} Grid Returns the centre of a module in the image. */

/** The modules between two points at which `focus` adjusts a grid. */
const FOCUS_STEP = 6;

/**
 * Returns the grid of a flat code.
 * @param {Point[]} corners
 * @param {number[]} depths Their relative distances from the camera.
 * @param {number} side
 * @returns {Grid}
 */
function perspective([a, b, c], depths, side) {
  return (column, row) => {
    // The module's barycentric coordinates in the triangle of corners, weighted by depth to correct for perspective.
    const ofA = (side - 1 - column - row) * depths[0];
    const ofB = (column - 3) * depths[1];
    const ofC = (row - 3) * depths[2];
    return {
      x: (a.x * ofA + b.x * ofB + c.x * ofC) / (ofA + ofB + ofC),
      y: (a.y * ofA + b.y * ofB + c.y * ofC) / (ofA + ofB + ofC),
    };
  };
}

/**
 * Returns the offset with the highest score.
 * @param {number} reach
 * @param {number} step
 * @param {(x: number, y: number) => number} score
 */
function search(reach, step, score) {
  let best = { x: 0, y: 0, score: -Infinity };
  for (let y = -reach; y <= reach; y += step) {
    for (let x = -reach; x <= reach; x += step) {
      const value = score(x, y);
      if (value > best.score) best = { x, y, score: value };
    }
  }
  return best;
}

/**
 * Returns how many modules an alignment pattern is from its place in the grid, or no offset if it is not found.
 * @param {Grey} image
 * @param {Grid} grid
 * @param {number} column
 * @param {number} row
 * @param {number} reach
 * @returns {Point}
 */
function findAlignment(image, grid, column, row, reach) {
  /**
   * Compares 25 modules with the pattern, which has a ring of 8 light ones.
   * @param {number} right
   * @param {number} down
   */
  function compare(right, down) {
    let sum = 0;
    let squares = 0;
    let ring = 0;
    for (let y = -2; y <= 2; y++) {
      for (let x = -2; x <= 2; x++) {
        const value = brightness(image, grid(column + right + x, row + down + y));
        sum += value;
        squares += value * value;
        if (Math.max(x * x, y * y) === 1) ring += value;
      }
    }
    const covariance = ring - (8 * sum) / 25;
    // Pearson's correlation with 8 light and 17 dark modules. Adding 1 avoids a division by zero in a blank area.
    return { covariance, correlation: covariance / Math.sqrt(((8 * 17) / 25) * (squares - (sum * sum) / 25 + 1)) };
  }
  // Search in half modules, preferring nearer matches, then refine a good enough match in eighths.
  const rough = search(reach, 0.5, (x, y) => compare(x, y).correlation - 0.02 * Math.hypot(x, y));
  if (rough.score < 0.55) return { x: 0, y: 0 };
  const fine = search(0.375, 0.125, (x, y) => compare(rough.x + x, rough.y + y).covariance);
  return { x: rough.x + fine.x, y: rough.y + fine.y };
}

/**
 * Moves a grid by offsets that are known where some rows and columns cross.
 * @param {Grid} grid
 * @param {number[]} lines
 * @param {Point[][]} offsets
 * @returns {Grid}
 */
function bend(grid, lines, offsets) {
  /** @param {number} at */
  function cell(at) {
    let index = 0;
    while (index + 2 < lines.length && lines[index + 1] < at) index++;
    return index;
  }
  return (column, row) => {
    const left = cell(column);
    const top = cell(row);
    const right = (column - lines[left]) / (lines[left + 1] - lines[left]);
    const down = (row - lines[top]) / (lines[top + 1] - lines[top]);
    // Bilinear interpolation between the cell's four corners. Bit 0 of `corner` means right, and bit 1 means bottom.
    for (let corner = 0; corner < 4; corner++) {
      const { x, y } = offsets[top + (corner >> 1)][left + (corner & 1)];
      const weight = (corner & 1 ? right : 1 - right) * (corner >> 1 ? down : 1 - down);
      column += weight * x;
      row += weight * y;
    }
    return grid(column, row);
  };
}

/**
 * Moves each part of a grid to where the contrast is highest, which is on the centres of modules. It works outwards
 * from the finder patterns, and each part starts at its neighbours' offset, so it follows a curve without slipping by a
 * module.
 * @param {Grey} image
 * @param {Grid} grid
 * @param {number} side
 */
function focus(image, grid, side) {
  const last = Math.round((side - 7) / FOCUS_STEP);
  const lines = Array.from({ length: last + 1 }, (_, index) => 3 + Math.round((index * (side - 7)) / last));
  const parts = lines.flatMap((_, top) =>
    lines.map((_, left) => ({ left, top, rank: Math.min(left + top, last - left + top, left + last - top) })),
  );
  const offsets = lines.map(() => /** @type {Point[]} */ ([]));
  const values = new Float32Array(49);
  for (const { left, top } of parts.sort((a, b) => a.rank - b.rank)) {
    /**
     * Sums the squared differences between neighbours in a window of 7 × 7 modules.
     * @param {number} right
     * @param {number} down
     */
    const contrast = (right, down) => {
      let sum = 0;
      for (let at = 0; at < 49; at++) {
        values[at] = brightness(
          image,
          grid(lines[left] + right + (at % 7) - 3, lines[top] + down + Math.floor(at / 7) - 3),
        );
        sum += (at % 7 ? (values[at] - values[at - 1]) ** 2 : 0) + (at < 7 ? 0 : (values[at] - values[at - 7]) ** 2);
      }
      return sum;
    };
    const known = [
      offsets[top][left - 1],
      offsets[top][left + 1],
      offsets[top - 1]?.[left],
      offsets[top + 1]?.[left],
    ].filter(Boolean);
    const start = known.reduce((mean, { x, y }) => ({ x: mean.x + x / known.length, y: mean.y + y / known.length }), {
      x: 0,
      y: 0,
    });
    // Contrast is a wave with a period of one module. Four samples give its phase.
    /** @param {(shift: number) => number} wave */
    const peak = (wave) => Math.atan2(wave(0.25) - wave(-0.25), wave(0) - wave(0.5)) / (2 * Math.PI);
    const x = start.x + peak((shift) => contrast(start.x + shift, start.y));
    offsets[top][left] = { x, y: start.y + peak((shift) => contrast(x, start.y + shift)) };
  }
  return bend(grid, lines, offsets);
}

/**
 * Yields grids to try, the cheapest first.
 * @param {Grey} image
 * @param {Finder[]} corners
 * @param {number} version
 * @returns {Generator<Grid>}
 */
export function* grids(image, corners, version) {
  const side = sideOf(version);
  const lines = alignmentLines(version);
  const [a, b, c] = corners;
  // The area of a module falls with the cube of its depth.
  let flat = perspective(
    corners,
    corners.map(({ size }) => size ** (-2 / 3)),
    side,
  );
  if (version > 1) {
    // The last alignment pattern is a fourth point, which gives the depths exactly.
    const { x, y } = findAlignment(image, flat, side - 7, side - 7, 3 + (version >> 2));
    const d = flat(side - 7 + x, side - 7 + y);
    flat = perspective(
      corners,
      [cross(d, b, c) / (13 - side), cross(a, d, c) / (side - 10), cross(a, b, d) / (side - 10)],
      side,
    );
  }
  yield flat;
  yield focus(image, flat, side);
  // Such a small code has no further alignment patterns.
  if (lines.length === 2) return;
  const offsets = lines.map((row) =>
    lines.map((column) =>
      hasAlignment(version, column, row) ? findAlignment(image, flat, column, row, 3) : { x: 0, y: 0 },
    ),
  );
  yield focus(image, bend(flat, lines, offsets), side);
}

/**
 * Yields the modules, with 1 for dark: as they appear, then sharpened for a camera that is out of focus.
 * @param {Grey} image
 * @param {Grid} grid
 * @param {number} side
 */
export function* samples(image, grid, side) {
  // A border of one module gives every module four neighbours. A module is dark if it is below the local mean.
  const width = side + 2;
  const data = new Uint8Array(width * width).map(
    (_, index) => brightness(image, grid((index % width) - 1, Math.floor(index / width) - 1)) + 0.5,
  );
  const means = blur({ width, height: width, data }, 4).data;
  for (const sharpening of [0.05, 0.5]) {
    yield new Uint8Array(side * side).map((_, index) => {
      const at = (Math.floor(index / side) + 1) * width + (index % side) + 1;
      return Number(
        data[at] + sharpening * (4 * data[at] - data[at - 1] - data[at + 1] - data[at - width] - data[at + width]) <
          means[at],
      );
    });
  }
}
