// Finds and reads the QR codes in a video frame. It needs no browser API.
//
// A *module* is one square of a code, and its *version* sets their number. `corners` are the three finder patterns: top
// left, top right and bottom left.

import { findCorners, span } from "./finders.js";
import { grids, samples } from "./grid.js";
import { blur, invert, threshold, toGrey } from "./image.js";
import { VERSION_MAX, readSymbol, sideOf } from "./symbol.js";

/** @import { Finder } from "./finders.js" */
/** @import { Grey, Point } from "./image.js" */
/** @typedef {Point & { text: string }} Code A text, and the centre of its symbol. */

/** After this many unreadable candidates, the next frame is the better bet. */
const FAILURES_MAX = 3;

/**
 * The ways to look at a frame. `reach` is the threshold's radius, as a part of the frame.
 * @type {{ filter: (image: Grey) => Grey, reach: number }[]}
 */
const PASSES = [
  { filter: (image) => image, reach: 1 / 24 },
  // Sensor noise in dim light.
  { filter: (image) => blur(image, 1), reach: 1 / 24 },
  // A small or blurred code, or the edge of a shadow.
  { filter: (image) => image, reach: 1 / 90 },
  // A screen so close that its pixels show.
  { filter: (image) => blur(image, 2), reach: 1 / 10 },
  // An email or a PDF in dark mode.
  { filter: invert, reach: 1 / 24 },
];

/** The number of frames after which every pass has had its turn. */
export const TURNS = PASSES.length - 1;

/**
 * @param {Grey} image
 * @param {Finder[]} corners
 */
function read(image, corners) {
  // The centres of two finder patterns are 10 + 4 × version modules apart. The two closest versions are tried.
  const estimate = (span(corners) - 10) / 4;
  const nearest = Math.round(estimate);
  for (const version of [nearest, nearest + (estimate < nearest ? -1 : 1)].filter(
    (one) => one >= 1 && one <= VERSION_MAX,
  )) {
    for (const grid of grids(image, corners, version)) {
      for (const modules of samples(image, grid, sideOf(version))) {
        const text = readSymbol(modules, version);
        if (text) return text;
      }
    }
  }
  return undefined;
}

/**
 * Returns the codes in a frame. Each frame gets the first pass and, if that finds nothing, one of the others in turn.
 * @param {{ width: number, height: number, data: Uint8ClampedArray }} frame In RGBA.
 * @param {number} turn The frame's number.
 */
export function decode(frame, turn) {
  const grey = toGrey(frame);
  /** @type {Code[]} */
  const codes = [];
  for (const { filter, reach } of [PASSES[0], PASSES[1 + (turn % TURNS)]]) {
    const image = filter(grey);
    let candidates = findCorners(threshold(image, Math.ceil(Math.min(frame.width, frame.height) * reach)));
    for (let failures = 0; candidates.length && failures < FAILURES_MAX;) {
      const [corners, ...others] = candidates;
      const text = read(image, corners);
      if (text) codes.push({ text, x: (corners[1].x + corners[2].x) / 2, y: (corners[1].y + corners[2].y) / 2 });
      else failures++;
      // A finder pattern belongs to one code only, so a success rules out the candidates that share one.
      candidates = text ? others.filter((other) => !other.some((finder) => corners.includes(finder))) : others;
    }
    if (codes.length) break;
  }
  return codes;
}
