// SHA-256 (FIPS 180-4) and SipHash-2-4. The browser's own SHA-256 is asynchronous, which is too slow for the two
// million short inputs of a large lobby, and it has no SipHash.

const isPrime = (/** @type {number} */ number) =>
  Array.from({ length: number - 2 }).every((_, index) => number % (index + 2));
const PRIMES = Array.from({ length: 310 }, (_, index) => index + 2).filter(isPrime);
const fraction = (/** @type {number} */ root) => ((root % 1) * 2 ** 32) | 0;
const ROUND_CONSTANTS = Int32Array.from(PRIMES, (prime) => fraction(Math.cbrt(prime)));
const INITIAL_STATE = Int32Array.from(PRIMES.slice(0, 8), (prime) => fraction(Math.sqrt(prime)));

/** The longest input: two blocks, less their padding. */
const INPUT_MAX = 119;
const blocks = new Uint8Array(128);
const blockWords = new DataView(blocks.buffer);
const state = new Int32Array(8);
const schedule = new Int32Array(64);
const rotateRight = (/** @type {number} */ word, /** @type {number} */ by) => (word >>> by) | (word << (32 - by));

/**
 * Returns the hash of the parts, one after the other.
 * @param {...ArrayLike<number>} parts
 */
export function sha256(...parts) {
  let length = 0;
  for (const part of parts) {
    if (length + part.length > INPUT_MAX) throw new RangeError(`more than ${INPUT_MAX} bytes to hash`);
    blocks.set(part, length);
    length += part.length;
  }
  const end = length < 56 ? 64 : 128;
  blocks.fill(0, length, end);
  blocks[length] = 0x80;
  blockWords.setUint32(end - 4, length * 8);
  state.set(INITIAL_STATE);
  for (let first = 0; first < end; first += 64) compress(first);
  const hash = new Uint8Array(32);
  for (let at = 0; at < 32; at++) hash[at] = state[at >> 2] >>> (24 - 8 * (at & 3));
  return hash;
}

/** @param {number} first */
function compress(first) {
  for (let at = 0; at < 16; at++) schedule[at] = blockWords.getInt32(first + 4 * at);
  for (let at = 16; at < 64; at++) {
    const far = schedule[at - 15],
      near = schedule[at - 2];
    const mixed =
      (rotateRight(far, 7) ^ rotateRight(far, 18) ^ (far >>> 3)) +
      (rotateRight(near, 17) ^ rotateRight(near, 19) ^ (near >>> 10));
    schedule[at] = schedule[at - 16] + schedule[at - 7] + mixed;
  }
  let a = state[0],
    b = state[1],
    c = state[2],
    d = state[3],
    e = state[4],
    f = state[5],
    g = state[6],
    h = state[7];
  for (let at = 0; at < 64; at++) {
    const one =
      (h +
        (rotateRight(e, 6) ^ rotateRight(e, 11) ^ rotateRight(e, 25)) +
        ((e & f) ^ (~e & g)) +
        ROUND_CONSTANTS[at] +
        schedule[at]) |
      0;
    const two = ((rotateRight(a, 2) ^ rotateRight(a, 13) ^ rotateRight(a, 22)) + ((a & b) ^ (a & c) ^ (b & c))) | 0;
    h = g;
    g = f;
    f = e;
    e = (d + one) | 0;
    d = c;
    c = b;
    b = a;
    a = (one + two) | 0;
  }
  state[0] += a;
  state[1] += b;
  state[2] += c;
  state[3] += d;
  state[4] += e;
  state[5] += f;
  state[6] += g;
  state[7] += h;
}

/**
 * Returns the hash of at most seven bytes.
 * @param {Uint8Array} key of 16 bytes
 * @param {number[]} bytes
 */
export function sipHash(key, bytes) {
  const words = new DataView(key.buffer, key.byteOffset);
  const low = words.getBigUint64(0, true);
  const high = words.getBigUint64(8, true);
  const v = BigUint64Array.of(
    low ^ 0x736f6d6570736575n,
    high ^ 0x646f72616e646f6dn,
    low ^ 0x6c7967656e657261n,
    high ^ 0x7465646279746573n,
  );
  const rotateLeft = (/** @type {number} */ at, /** @type {bigint} */ by) =>
    (v[at] = (v[at] << by) | (v[at] >> (64n - by)));
  /**
   * @param {number} sum
   * @param {number} other
   * @param {bigint} by
   */
  const mix = (sum, other, by) => {
    v[sum] += v[other];
    rotateLeft(other, by);
    v[other] ^= v[sum];
  };
  const rounds = (/** @type {number} */ count) => {
    while (count--) {
      mix(0, 1, 13n);
      rotateLeft(0, 32n);
      mix(2, 3, 16n);
      mix(0, 3, 21n);
      mix(2, 1, 17n);
      rotateLeft(2, 32n);
    }
  };
  const word = bytes.reduce(
    (word, byte, index) => word | (BigInt(byte) << BigInt(8 * index)),
    BigInt(bytes.length) << 56n,
  );
  v[3] ^= word;
  rounds(2);
  v[0] ^= word;
  v[2] ^= 0xffn;
  rounds(4);
  return v[0] ^ v[1] ^ v[2] ^ v[3];
}
