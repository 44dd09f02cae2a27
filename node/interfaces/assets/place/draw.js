// The draw of a lobby, recomputed: the same rules as `actors/core/src/waiting_room/shuffle.rs`, `permutation.rs` and
// `merkle.rs`.

import { sha256, sipHash } from "./hashes.js";

const ROUNDS = 10;
const LEAF = Uint8Array.of(0);
const NODE = Uint8Array.of(1);
const utf8 = (/** @type {string} */ text) => new TextEncoder().encode(text);
const littleEndian = (/** @type {number} */ number) => [0, 8, 16, 24].map((shift) => (number >>> shift) & 0xff);

export const hex = (/** @type {Uint8Array} */ bytes) =>
  Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");

/** @param {string} digits in lower case */
export function unhex(digits, bytes = new Uint8Array(digits.length / 2)) {
  const digit = (/** @type {number} */ at) => (digits.charCodeAt(at) & 15) + 9 * (digits.charCodeAt(at) >> 6);
  for (let at = 0; at < bytes.length; at++) bytes[at] = 16 * digit(2 * at) + digit(2 * at + 1);
  return bytes;
}

export const commitmentOf = (/** @type {string} */ seed) => hex(sha256(utf8("onsale lobby seed"), unhex(seed)));

/** The list of a lobby as one hash: the Merkle tree of RFC 6962. */
export class List {
  /**
   * The roots of the complete subtrees, the smallest first.
   * @type {(Uint8Array | undefined)[]}
   */
  #peaks = [];
  #line = new Uint8Array(22);
  #numbers = new DataView(this.#line.buffer);
  #visitor = this.#line.subarray(4, 20);

  /**
   * @param {number} number
   * @param {string} visitor
   * @param {number} lane
   * @param {number} party
   */
  add(number, visitor, lane, party) {
    this.#numbers.setUint32(0, number);
    unhex(visitor, this.#visitor);
    this.#numbers.setUint16(20, (lane << 8) | party);
    let hash = sha256(LEAF, this.#line);
    let level = 0;
    for (let left; (left = this.#peaks[level]); level++) {
      hash = sha256(NODE, left, hash);
      this.#peaks[level] = undefined;
    }
    this.#peaks[level] = hash;
  }

  root() {
    const peaks = this.#peaks.filter((peak) => peak !== undefined);
    return hex(peaks.length ? peaks.reduce((right, left) => sha256(NODE, left, right)) : sha256());
  }
}

/**
 * Returns the shuffle of one lane: a function from arrival rank to queue position. Visitors who arrived after the lobby
 * closed keep their rank.
 * @param {string} seed
 * @param {string | null} beacon
 * @param {number} lane
 * @param {number} length of the lane's lobby
 */
export function shuffle(seed, beacon, lane, length) {
  const mixed = beacon ? sha256(utf8("onsale lobby beacon"), unhex(seed), unhex(beacon)) : unhex(seed);
  const key = sha256(utf8("onsale lobby lane"), mixed, [lane], littleEndian(length));
  const bits = Math.max(2, 32 - Math.clz32(Math.max(0, length - 1)));
  const lowBits = bits >> 1;
  const masks = [2 ** lowBits - 1, 2 ** (bits - lowBits) - 1];
  // A half has few values, so each round is a table.
  const tables = Array.from({ length: ROUNDS }, (_, round) =>
    Array.from({ length: masks[1] + 1 }, (_, half) =>
      Number(sipHash(key, [round, ...littleEndian(half)]) & BigInt(masks[round & 1])),
    ),
  );
  return (/** @type {number} */ rank) => {
    if (rank >= length) return rank;
    let number = rank;
    do {
      let low = number & masks[0],
        high = number >>> lowBits;
      for (let round = 0; round < ROUNDS; round += 2) {
        low ^= tables[round][high];
        high ^= tables[round + 1][low];
      }
      number = low + high * (masks[0] + 1);
    } while (number >= length);
    return number;
  };
}
