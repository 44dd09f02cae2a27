// Turns the data codewords of a QR code into text.

const END = 0;
const NUMERIC = 1;
const ALPHANUMERIC = 2;
const BYTES = 4;
const CHARACTER_SET = 7;
const KANJI = 8;
const ALPHABET = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ $%*+-./:";
/**
 * The bits of a segment's length, up to version 9 and from version 10.
 * @type {Record<number, number[]>}
 */
const LENGTH_BITS = { [NUMERIC]: [10, 12], [ALPHANUMERIC]: [9, 11], [BYTES]: [8, 16], [KANJI]: [8, 10] };
/**
 * Character sets by their ECI number.
 * @type {Record<number, string>}
 */
const ENCODINGS = { 3: "latin1", 20: "shift_jis", 26: "utf-8", 28: "big5", 29: "gbk" };

/**
 * Returns the text, or nothing if the data is malformed.
 * @param {number[]} data
 * @param {number} version
 */
export function readSegments(data, version) {
  let position = 0;
  /** @param {number} bits */
  function take(bits) {
    let value = 0;
    for (const end = position + bits; position < end; position++) {
      value = (value << 1) | ((data[position >> 3] >> (7 - (position & 7))) & 1);
    }
    return value;
  }
  const bytes = [];
  let declared = "";
  for (let mode = take(4); mode !== END; mode = take(4)) {
    if (mode === CHARACTER_SET) {
      declared = ENCODINGS[take(8)] ?? "";
      continue;
    }
    if (!LENGTH_BITS[mode]) return undefined;
    for (let left = take(LENGTH_BITS[mode][Number(version > 9)]); left > 0;) {
      if (mode === BYTES) {
        bytes.push(take(8));
        left--;
      } else if (mode === KANJI) {
        // Kanji mode packs a two-byte Shift JIS character into 13 bits (ISO/IEC 18004).
        const packed = take(13);
        const offset = (Math.floor(packed / 0xc0) << 8) + (packed % 0xc0);
        const pair = offset + (offset < 0x1f00 ? 0x8140 : 0xc140);
        bytes.push(pair >> 8, pair & 0xff);
        declared ||= "shift_jis";
        left--;
      } else {
        // Up to three digits, or two alphanumeric characters, are packed into one number.
        const [base, count] = mode === NUMERIC ? [10, Math.min(left, 3)] : [45, Math.min(left, 2)];
        const group = take(Math.ceil(count * Math.log2(base)));
        if (group >= base ** count) return undefined;
        for (let digit = count - 1; digit >= 0; digit--) {
          bytes.push(ALPHABET.charCodeAt(Math.floor(group / base ** digit) % base));
        }
        left -= count;
      }
      if (position > 8 * data.length) return undefined;
    }
  }
  // Most encoders write UTF-8 without declaring it.
  return new TextDecoder(declared || "utf-8").decode(Uint8Array.from(bytes));
}
