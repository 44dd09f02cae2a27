// Reads the published evidence of a waiting room and checks all of it, as `onsale verify-queue` does.

import { List, commitmentOf, hex, shuffle, unhex } from "./draw.js";
import { sha256 } from "./hashes.js";

/**
 * @typedef {{ visitor: string, lane: number, place: number, party?: number, passed_with?: number, released_as: number
 *   | null }} Visitor
 * @typedef {{ event_id: number, commitment: string, lobby_root: string, lobby_len: number, lane_lens: number[], seed:
 *   string | null, beacon: string | null, removals: { number: number, reason: number | null }[], visitors: Visitor[] }}
 *   Content
 * @typedef {{ content: Content, keyId: string, isSigned: boolean }} Evidence `isSigned` is false where the browser
 *   has no Ed25519.
 */

/** Lines between two reports of progress. */
const STRIDE = 50_000;
const HEAD = '{"content":';
const TAIL = /,"key_id":"([0-9a-f]{16})","public_key":"([0-9a-f]{64})","signature":"([0-9a-f]{128})"}\s*$/;

/** Ends a check. `text` is a key of `texts.js`, and `values` fill it in. */
export class Finding extends Error {
  /**
   * @param {string} text
   * @param {Record<string, string | number>} [values]
   */
  constructor(text, values = {}) {
    super(text);
    this.values = values;
  }
}

/**
 * Returns what the signature covers, and nothing else of the file.
 * @param {Uint8Array<ArrayBuffer>} file
 * @returns {Promise<Evidence>}
 */
export async function read(file) {
  const text = (/** @type {Uint8Array} */ bytes) => new TextDecoder().decode(bytes);
  const tail = TAIL.exec(text(file.subarray(-400)));
  if (!text(file.subarray(0, 400)).startsWith(HEAD) || !tail) throw new Finding("unreadable");
  const [whole, keyId, publicKey, signature] = tail;
  const signed = file.subarray(file.indexOf(HEAD.charCodeAt(0)) + HEAD.length, -whole.length);
  const key = await crypto.subtle
    ?.importKey("raw", unhex(publicKey), "Ed25519", false, ["verify"])
    .catch(() => undefined);
  if (
    !publicKey.startsWith(keyId) ||
    (key && !(await crypto.subtle.verify("Ed25519", key, unhex(signature), signed)))
  ) {
    throw new Finding("signature");
  }
  let content;
  try {
    content = JSON.parse(text(signed));
  } catch {
    throw new Finding("unreadable");
  }
  if (!isContent(content)) throw new Finding("unreadable");
  return { content, keyId, isSigned: Boolean(key) };
}

/**
 * @param {any} content
 * @returns {content is Content}
 */
function isContent(content) {
  const isHex = (/** @type {unknown} */ digits, bytes = 32) =>
    typeof digits === "string" && digits.length === 2 * bytes && !/[^0-9a-f]/.test(digits);
  const isCount = (/** @type {any} */ number, end = 2 ** 32) => Number.isInteger(number) && number >= 0 && number < end;
  const all = (/** @type {unknown} */ list, /** @type {(item: any) => boolean} */ fits) =>
    Array.isArray(list) && list.every((item) => fits(item));
  return (
    isCount(content?.event_id, 2 ** 64) &&
    isHex(content.commitment) &&
    isHex(content.lobby_root) &&
    isCount(content.lobby_len) &&
    [content.seed, content.beacon].every((value) => value === null || isHex(value)) &&
    all(content.lane_lens, isCount) &&
    content.lane_lens.length <= 256 &&
    all(
      content.removals,
      (removed) => isCount(removed?.number) && (removed.reason === null || isCount(removed.reason)),
    ) &&
    all(
      content.visitors,
      (entry) =>
        isHex(entry?.visitor, 16) &&
        isCount(entry.lane, 256) &&
        isCount(entry.place) &&
        isCount(entry.party ?? 1, 256) &&
        isCount(entry.passed_with ?? 0, 256) &&
        (entry.released_as === null || isCount(entry.released_as)),
    )
  );
}

/**
 * Throws a `Finding` for the first inconsistency.
 * @param {Content} content
 * @param {(share: number) => Promise<void>} progress
 */
export async function verify(content, progress) {
  const { seed, visitors } = content;
  if (seed === null) throw new Finding("early");
  if (commitmentOf(seed) !== content.commitment) throw new Finding("seed");
  if (content.lobby_len > visitors.length) throw new Finding("list");
  const list = new List();
  for (let number = 0; number < content.lobby_len; number++) {
    if (number % STRIDE === 0) await progress(number / content.lobby_len);
    const { visitor, lane, party } = visitors[number];
    list.add(number, visitor, lane, party ?? 1);
  }
  if (list.root() !== content.lobby_root) throw new Finding("list");
  const lanes = laneOrders(content, seed);
  const removed = new Uint8Array(visitors.length);
  for (const { number } of content.removals) {
    if (removed[number] !== 0) throw new Finding("removal", { number });
    removed[number] = 1;
  }
  for (const lane of lanes) verifyAdmissions(lane, visitors, removed);
}

/**
 * Returns the visitors' numbers of each lane, ordered by position.
 * @param {Content} content
 * @param {string} seed
 */
function laneOrders({ visitors, lane_lens: lengths, lobby_len: lobby, beacon }, seed) {
  const members = lengths.map(() => /** @type {number[]} */ ([]));
  visitors.forEach(({ lane }, number) => {
    if (lane >= members.length) throw new Finding("list");
    members[lane].push(number);
  });
  return members.map((numbers, lane) => {
    if (numbers.reduce((early, number) => early + Number(number < lobby), 0) !== lengths[lane]) {
      throw new Finding("list");
    }
    const placeOf = shuffle(seed, beacon, lane, lengths[lane]);
    const sequence = new Uint32Array(numbers.length);
    numbers.forEach((number, rank) => {
      const place = placeOf(rank);
      if (visitors[number].place !== place) throw new Finding("misplaced", { number });
      sequence[place] = number;
    });
    return sequence;
  });
}

/**
 * Checks that visitors were admitted in order. A party may be skipped only if too few tickets were left for it.
 * @param {Uint32Array} sequence
 * @param {Visitor[]} visitors
 * @param {Uint8Array} removed
 */
function verifyAdmissions(sequence, visitors, removed) {
  let last = -1;
  let waits = false;
  for (const number of sequence) {
    const { passed_with: left, party, released_as: turn } = visitors[number];
    if (typeof left === "number") {
      if (left >= (party ?? 1)) throw new Finding("passedOver", { number });
    } else if (turn === null) {
      waits ||= !removed[number];
    } else if (waits || turn <= last) {
      throw new Finding("overtaken", { number });
    } else {
      last = turn;
    }
  }
}

/**
 * Returns what two visitors compare to know that they were shown the same draw.
 * @param {Content} content
 */
export function fingerprint({ lobby_root: root, commitment, beacon }) {
  const hash = sha256(unhex(root), unhex(commitment), unhex(beacon ?? ""));
  return hex(hash.subarray(0, 10)).replace(/.{4}(?!$)/g, "$& ");
}
