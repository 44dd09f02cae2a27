// Verifies Ed25519 signatures (RFC 8032). Older browsers lack the algorithm, so the arithmetic is here too.
// It handles only public values, so it need not run in constant time.

/** @typedef {Uint8Array<ArrayBuffer>} Bytes */
/** @typedef {bigint[]} Point The extended coordinates X, Y, Z and T. */

const PRIME = 2n ** 255n - 19n;
const ORDER = 2n ** 252n + 27742317777372353535851937790883648493n;

/** @param {bigint} value */
const modPrime = (value) => ((value % PRIME) + PRIME) % PRIME;

/**
 * @param {bigint} base
 * @param {bigint} exponent
 */
const power = (base, exponent) =>
  [...exponent.toString(2)].reduce((value, bit) => modPrime(value * value * (bit === "1" ? base : 1n)), 1n);

/**
 * @param {bigint} dividend
 * @param {bigint} divisor
 */
const divide = (dividend, divisor) => modPrime(dividend * power(divisor, PRIME - 2n));

/** @param {Bytes} bytes */
const littleEndian = (bytes) => bytes.reduceRight((value, byte) => (value << 8n) | BigInt(byte), 0n);

const CURVE_D = divide(-121665n, 121666n);

/**
 * Decodes a point that is known to be on the curve.
 * @param {bigint} encoded
 * @returns {Point}
 */
function decodePoint(encoded) {
  const y = BigInt.asUintN(255, encoded);
  const square = divide(y * y - 1n, modPrime(CURVE_D * y * y + 1n));
  let x = power(square, (PRIME + 3n) / 8n);
  if (modPrime(x * x) !== square) x = modPrime(x * power(2n, (PRIME - 1n) / 4n));
  if ((x & 1n) !== encoded >> 255n) x = PRIME - x;
  return [x, y, 1n, modPrime(x * y)];
}

/**
 * @param {Point} one
 * @param {Point} other
 * @returns {Point}
 */
function add([x1, y1, z1, t1], [x2, y2, z2, t2]) {
  const [xTop, yTop, z, t] = [x1 * y2 + y1 * x2, y1 * y2 + x1 * x2, z1 * z2, CURVE_D * t1 * t2].map(
    (value) => value % PRIME,
  );
  return [xTop * (z - t), yTop * (z + t), (z + t) * (z - t), xTop * yTop].map((value) => value % PRIME);
}

const BASE = decodePoint(divide(4n, 5n));

/**
 * @param {Bytes} key
 * @param {Bytes} signature
 * @param {Bytes} payload
 */
export async function verifyByArithmetic(key, signature, payload) {
  const commitment = signature.subarray(0, 32);
  const scalar = littleEndian(signature.subarray(32));
  const hash = await crypto.subtle.digest("SHA-512", Uint8Array.of(...commitment, ...key, ...payload));
  const challenge = littleEndian(new Uint8Array(hash)) % ORDER;
  const negatedKey = decodePoint(littleEndian(key) ^ (1n << 255n));
  // Computes scalar × BASE − challenge × key by double-and-add. For a valid signature, that equals the commitment.
  let sum = [0n, 1n, 1n, 0n];
  for (let bit = 255n; bit >= 0n; bit--) {
    sum = add(sum, sum);
    if ((scalar >> bit) & 1n) sum = add(sum, BASE);
    if ((challenge >> bit) & 1n) sum = add(sum, negatedKey);
  }
  const x = divide(sum[0], sum[2]);
  const y = divide(sum[1], sum[2]);
  return scalar < ORDER && (y | ((x & 1n) << 255n)) === littleEndian(commitment);
}

/**
 * @param {Bytes} key
 * @param {Bytes} signature
 * @param {Bytes} payload
 */
export const verify = (key, signature, payload) =>
  crypto.subtle.importKey("raw", key, "Ed25519", false, ["verify"]).then(
    (imported) => crypto.subtle.verify("Ed25519", imported, signature, payload),
    () => verifyByArithmetic(key, signature, payload),
  );
