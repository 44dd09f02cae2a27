// Draws a text of up to 53 ASCII characters as a QR code: version 3, byte mode, mask 3 (ISO/IEC 18004).

const SIDE = 29;
const QUIET_ZONE = 4;
const CODEWORDS = 70;
/** The data codewords and the format information of the error correction levels M and L. */
const MEDIUM = { capacity: 44, format: 0x5b4b };
const LOW = { capacity: 55, format: 0x789d };

/**
 * Multiplies in GF(256).
 * @param {number} a
 * @param {number} b
 * @returns {number}
 */
function times(a, b) {
  return b === 0 ? 0 : (b & 1 ? a : 0) ^ times((a << 1) ^ (a & 0x80 ? 0x11d : 0), b >> 1);
}

/**
 * Returns the data codewords, followed by their Reed-Solomon code.
 * @param {string} text
 * @param {number} capacity
 */
function codewords(text, capacity) {
  // The mode has four bits, so every byte straddles two codewords.
  const bytes = [4, text.length, ...new TextEncoder().encode(text), 0];
  const data = bytes.slice(1).map((byte, index) => ((bytes[index] << 4) | (byte >> 4)) & 0xff);
  for (let pad = 0; data.length < capacity; pad++) data.push(pad % 2 ? 0x11 : 0xec);
  let generator = [1];
  for (let root = 1; generator.length <= CODEWORDS - capacity; root = times(root, 2)) {
    generator = [...generator, 0].map((term, index, terms) => term ^ times(terms[index - 1] ?? 0, root));
  }
  const rest = Array.from({ length: CODEWORDS }, (_, index) => data[index] ?? 0);
  for (let at = 0; at < capacity; at++) {
    const lead = rest[at];
    generator.forEach((term, offset) => (rest[at + offset] ^= times(term, lead)));
  }
  return [...data, ...rest.slice(capacity)];
}

/**
 * Returns 1 or 0 for a module of the fixed patterns, and -1 for data.
 * @param {number} x
 * @param {number} y
 * @param {number} format
 */
function fixedModule(x, y, format) {
  /**
   * @param {number} centreX
   * @param {number} centreY
   */
  const ring = (centreX, centreY) => Math.max(Math.abs(x - centreX), Math.abs(y - centreY));
  const finder = Math.min(ring(3, 3), ring(SIDE - 4, 3), ring(3, SIDE - 4));
  const alignment = ring(SIDE - 7, SIDE - 7);
  if (finder <= 4) return Number(finder !== 2 && finder !== 4);
  if (alignment <= 2) return Number(alignment !== 1);
  if (x === 6 || y === 6) return Number((x + y) % 2 === 0);
  if (x === 8 && y === SIDE - 8) return 1;
  if (x === 8 && y <= 8) return (format >> (y < 6 ? y : y - 1)) & 1;
  if (y === 8 && x < 8) return (format >> (x < 6 ? 14 - x : 8)) & 1;
  if (y === 8 && x >= SIDE - 8) return (format >> (SIDE - 1 - x)) & 1;
  if (x === 8 && y > SIDE - 8) return (format >> (y - SIDE + 15)) & 1;
  return -1;
}

/**
 * Returns an SVG path whose strokes are the dark modules.
 * @param {string} text
 */
export function qrPath(text) {
  const { capacity, format } = text.length + 2 <= MEDIUM.capacity ? MEDIUM : LOW;
  const bits = codewords(text, capacity).flatMap((byte) => [...byte.toString(2).padStart(8, "0")].map(Number));
  const indexes = [...Array(SIDE).keys()];
  const rows = indexes.map((y) => indexes.map((x) => fixedModule(x, y, format)));
  // Data runs up and down in strips of two columns, from the right, and skips the timing column.
  const columns = indexes.filter((x) => x !== 6).reverse();
  for (let strip = 0; strip < columns.length / 2; strip++) {
    for (const step of indexes) {
      const y = strip % 2 ? step : SIDE - 1 - step;
      for (const x of columns.slice(2 * strip, 2 * strip + 2)) {
        if (rows[y][x] < 0) rows[y][x] = (bits.shift() ?? 0) ^ Number((x + y) % 3 === 0);
      }
    }
  }
  /** @param {string} run */
  const stroke = (run) => (run[0] === "1" ? `h${run.length}` : `m${run.length} 0`);
  return rows.map((row, y) => `M${QUIET_ZONE} ${QUIET_ZONE + y}.5${row.join("").replace(/0+|1+/g, stroke)}`).join("");
}
