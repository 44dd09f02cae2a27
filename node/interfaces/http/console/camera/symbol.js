// The layout of a QR code (ISO/IEC 18004, model 2), and how its modules become text.
//
// A *module* is one square, the *version* sets the size, and the *level* is the strength of error correction.

import { correct } from "./reed-solomon.js";
import { readSegments } from "./segments.js";

/** This version holds 666 bytes at level M, five times the length of a ticket's code. */
export const VERSION_MAX = 20;

/** The number of blocks by level and version. The levels are in the order of their indicators: M, L, H, Q. */
const BLOCKS = [
  [1, 1, 1, 2, 2, 4, 4, 4, 5, 5, 5, 8, 9, 9, 10, 10, 11, 13, 14, 16],
  [1, 1, 1, 1, 1, 2, 2, 2, 2, 4, 4, 4, 4, 4, 6, 6, 6, 6, 7, 8],
  [1, 1, 2, 4, 4, 4, 5, 6, 8, 8, 11, 11, 16, 16, 18, 16, 19, 21, 25, 25],
  [1, 1, 2, 2, 4, 4, 6, 6, 8, 8, 8, 10, 12, 16, 12, 17, 16, 18, 21, 20],
];
/** The number of check codewords in each block. */
const CHECKS = [
  [10, 16, 26, 18, 24, 16, 18, 22, 22, 26, 30, 22, 22, 24, 24, 28, 28, 26, 26, 26],
  [7, 10, 15, 20, 26, 18, 20, 24, 30, 18, 20, 24, 26, 30, 22, 24, 28, 30, 28, 28],
  [17, 28, 22, 16, 22, 28, 26, 26, 24, 28, 24, 28, 22, 24, 24, 30, 28, 28, 26, 28],
  [13, 22, 18, 26, 18, 24, 18, 22, 20, 24, 28, 26, 24, 20, 30, 24, 28, 28, 26, 30],
];
/**
 * A mask inverts the modules for which it returns 0.
 * @type {((x: number, y: number) => number)[]}
 */
const MASKS = [
  (x, y) => (x + y) % 2,
  (_, y) => y % 2,
  (x) => x % 3,
  (x, y) => (x + y) % 3,
  (x, y) => (Math.floor(x / 3) + (y >> 1)) % 2,
  (x, y) => (x * y) % 6,
  (x, y) => (x * y + ((x * y) % 3)) % 2,
  (x, y) => (x + y + ((x * y) % 3)) % 2,
];
/** The 15 bits that stand for each combination of level and mask. */
const FORMATS = Array.from({ length: 32 }, (_, format) => {
  // Appends ten BCH check bits (generator 0x537), then applies the standard's fixed XOR mask.
  let rest = format << 10;
  for (let shift = 4; shift >= 0; shift--) if (rest >> (10 + shift)) rest ^= 0x537 << shift;
  return ((format << 10) | rest) ^ 0x5412;
});

/**
 * Returns the number of modules along an edge.
 * @param {number} version
 */
export const sideOf = (version) => 17 + 4 * version;

/**
 * Returns the rows, which are also the columns, of the centres of alignment patterns.
 * @param {number} version
 */
export function alignmentLines(version) {
  const last = sideOf(version) - 7;
  const gaps = 1 + Math.floor(version / 7);
  const step = 2 * Math.ceil((last - 6) / gaps / 2);
  return Array.from({ length: gaps + 1 }, (_, index) => (index ? last - (gaps - index) * step : 6));
}

/**
 * Returns whether an alignment pattern is where two of those lines cross.
 * @param {number} version
 * @param {number} x
 * @param {number} y
 */
export const hasAlignment = (version, x, y) =>
  // Version 1 has none. In other versions, finder patterns occupy three of the corners.
  version > 1 && !(Math.min(x, y) === 6 && [6, sideOf(version) - 7].includes(Math.max(x, y)));

/**
 * The result of `dataModules` by version.
 * @type {number[][]}
 */
const orders = [];

/**
 * Returns the indexes of the modules that carry data, in reading order.
 * @param {number} version
 */
function dataModules(version) {
  const side = sideOf(version);
  const lines = alignmentLines(version);
  const order = /** @type {number[]} */ ([]);
  // Data runs up and down in strips of two columns, from the right, and skips the timing column.
  const columns = [...Array(side).keys()].filter((x) => x !== 6).reverse();
  for (let strip = 0; 2 * strip < columns.length; strip++) {
    for (let step = 0; step < 2 * side; step++) {
      const x = columns[2 * strip + (step % 2)];
      const y = strip % 2 ? step >> 1 : side - 1 - (step >> 1);
      const near = Math.min(x, y);
      const far = Math.max(x, y);
      const [column, row] = [x, y].map((at) => lines.find((line) => Math.abs(line - at) <= 2));
      const isFinder = near <= 8 && (far <= 8 || far >= side - 8);
      const isVersion = version >= 7 && near < 6 && far >= side - 11;
      if (y !== 6 && !isFinder && !isVersion && !(column && row && hasAlignment(version, column, row))) {
        order.push(y * side + x);
      }
    }
  }
  return order;
}

/**
 * Returns the level and mask from the better of their two copies, or -1.
 * @param {Uint8Array} modules
 * @param {number} side
 */
function readFormat(modules, side) {
  const distances = FORMATS.map((format) => {
    // Count the wrong bits in each copy. The first surrounds the top left finder; the second is split between the
    // others.
    let first = 0;
    let second = 0;
    for (let bit = 0; bit < 15; bit++) {
      const expected = (format >> bit) & 1;
      first +=
        expected ^ modules[bit < 8 ? (bit < 6 ? bit : bit + 1) * side + 8 : 8 * side + (bit === 8 ? 7 : 14 - bit)];
      second += expected ^ modules[bit < 8 ? 9 * side - 1 - bit : (side - 15 + bit) * side + 8];
    }
    // The worse copy only breaks ties. Up to three wrong bits can be corrected.
    return Math.min(first, second) + Math.max(first, second) / 16;
  });
  const least = Math.min(...distances);
  return least < 4 ? distances.indexOf(least) : -1;
}

/**
 * Returns a symbol's text, or nothing if it is too damaged.
 * @param {Uint8Array} modules Row by row, 1 for dark.
 * @param {number} version
 */
export function readSymbol(modules, version) {
  const side = sideOf(version);
  const format = readFormat(modules, side);
  if (format < 0) return undefined;
  const count = BLOCKS[format >> 3][version - 1];
  const checks = CHECKS[format >> 3][version - 1];
  const mask = MASKS[format & 7];
  const order = (orders[version] ??= dataModules(version));
  const total = order.length >> 3;
  const dataTotal = total - count * checks;
  const blocks = Array.from({ length: count }, () => /** @type {number[]} */ ([]));
  for (let at = 0; at < total; at++) {
    const codeword = order
      .slice(8 * at, 8 * at + 8)
      .reduce(
        (bits, index) => (bits << 1) | (modules[index] ^ Number(!mask(index % side, Math.floor(index / side)))),
        0,
      );
    // The blocks take turns. An incomplete last round of data goes to the last blocks.
    blocks[(at < dataTotal - (dataTotal % count) ? at : at - dataTotal + count) % count].push(codeword);
  }
  const data = [];
  for (const block of blocks) {
    const corrected = correct(block, checks);
    if (!corrected) return undefined;
    data.push(...corrected);
  }
  return readSegments(data, version);
}
