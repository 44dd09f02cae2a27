// Computes a ticket's rotating code (RFC 6238). It has its own SHA-1, because pages without HTTPS get no Web Crypto.

/**
 * @param {number} word
 * @param {number} by
 */
const rotate = (word, by) => (word << by) | (word >>> (32 - by));

/**
 * Hashes a message of big-endian 32-bit words (FIPS 180-4).
 * @param {number[]} message
 */
function sha1(message) {
  const words = [...message, 1 << 31, 0];
  while (words.length % 16 !== 15) words.push(0);
  words.push(32 * message.length);
  let state = [0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476, 0xc3d2e1f0];
  while (words.length > 0) {
    const block = words.splice(0, 16);
    let [a, b, c, d, e] = state;
    for (let step = 0; step < 80; step++) {
      block[step] ??= rotate(block[step - 3] ^ block[step - 8] ^ block[step - 14] ^ block[step - 16], 1);
      const rounds = [
        ((b & c) | (~b & d)) + 0x5a827999,
        (b ^ c ^ d) + 0x6ed9eba1,
        ((b & c) | (d & (b | c))) + 0x8f1bbcdc,
        (b ^ c ^ d) + 0xca62c1d6,
      ];
      [a, b, c, d, e] = [(rotate(a, 5) + rounds[Math.floor(step / 20)] + e + block[step]) | 0, a, rotate(b, 30), c, d];
    }
    state = state.map((word, index) => (word + [a, b, c, d, e][index]) | 0);
  }
  return state;
}

/**
 * @param {string} pattern
 * @param {string} key In hexadecimal.
 * @param {number} periodMs
 * @param {number} nowMs
 */
export function rotatingCode(pattern, key, periodMs, nowMs) {
  const counter = Math.floor(nowMs / periodMs);
  /** @param {number} mask */
  const padded = (mask) =>
    Array.from({ length: 16 }, (_, index) => parseInt(key.slice(8 * index, 8 * index + 8).padEnd(8, "0"), 16) ^ mask);
  const hash = new DataView(new ArrayBuffer(20));
  sha1([...padded(0x5c5c5c5c), ...sha1([...padded(0x36363636), 0, counter])]).forEach((word, index) =>
    hash.setInt32(4 * index, word),
  );
  const password = (hash.getUint32(hash.getUint8(19) & 15) & 0x7fffffff) % 1e8;
  return pattern
    .replace("{totp_value_0}", String(password).padStart(8, "0"))
    .replace("{totp_timestamp_seconds}", String((counter * periodMs) / 1000));
}
