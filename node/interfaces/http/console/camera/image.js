// Greyscale images, and the filters that the decoder needs.

/** @typedef {{ width: number, height: number, data: Uint8Array }} Grey One byte for each pixel, row by row. */
/** @typedef {{ x: number, y: number }} Point Whole numbers are the centres of pixels. */

/**
 * @param {{ width: number, height: number, data: Uint8ClampedArray }} frame In RGBA.
 * @returns {Grey}
 */
export function toGrey({ width, height, data: rgba }) {
  const data = new Uint8Array(width * height);
  for (let at = 0; at < data.length; at++) data[at] = (rgba[4 * at] + 2 * rgba[4 * at + 1] + rgba[4 * at + 2]) >> 2;
  return { width, height, data };
}

/**
 * Returns the negative.
 * @param {Grey} image
 * @returns {Grey}
 */
export function invert({ width, height, data: source }) {
  const data = new Uint8Array(source.length);
  for (let at = 0; at < data.length; at++) data[at] = 255 - source[at];
  return { width, height, data };
}

/**
 * Replaces each pixel with the mean of the square around it.
 * @param {Grey} image
 * @param {number} radius
 * @returns {Grey}
 */
export function blur({ width, height, data: source }, radius) {
  const data = new Uint8Array(source.length);
  // A sliding window: `columns` has each column's sum over the rows within the radius, and `sum` slides across those.
  const columns = new Int32Array(width);
  for (let y = -radius; y < height; y++) {
    if (y + radius < height) for (let x = 0, row = (y + radius) * width; x < width; x++) columns[x] += source[row + x];
    if (y > radius) for (let x = 0, row = (y - radius - 1) * width; x < width; x++) columns[x] -= source[row + x];
    if (y < 0) continue;
    const rows = Math.min(y + radius + 1, height) - Math.max(y - radius, 0);
    for (let x = -radius, sum = 0, count = 0; x < width; x++) {
      if (x + radius < width) {
        sum += columns[x + radius];
        count += rows;
      }
      if (x > radius) {
        sum -= columns[x - radius - 1];
        count -= rows;
      }
      if (x >= 0) data[y * width + x] = sum / count + 0.5;
    }
  }
  return { width, height, data };
}

/**
 * Marks with 1 the pixels that are darker than their surroundings, so shadows do not matter.
 * @param {Grey} image
 * @param {number} radius
 */
export function threshold(image, radius) {
  const marks = blur(image, radius);
  const source = image.data;
  const data = marks.data;
  // A pixel is dark if it is below the local mean by more than 1 + mean / 32, a margin that ignores noise on plain
  // surfaces. `>>> 31` takes the sign bit of that difference.
  for (let at = 0; at < data.length; at++) data[at] = (source[at] + 1 + (data[at] >> 5) - data[at]) >>> 31;
  return marks;
}

/**
 * Returns the brightness between pixels. The edge continues outside the image.
 * @param {Grey} image
 * @param {Point} point
 */
export function brightness({ width, height, data }, point) {
  const x = Math.max(0, Math.min(point.x, width - 1.001));
  const y = Math.max(0, Math.min(point.y, height - 1.001));
  const at = (y | 0) * width + (x | 0);
  const right = x - (x | 0);
  const upper = data[at] + (data[at + 1] - data[at]) * right;
  const lower = data[at + width] + (data[at + width + 1] - data[at + width]) * right;
  return upper + (lower - upper) * (y - (y | 0));
}
