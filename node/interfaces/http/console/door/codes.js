// Reads ticket codes and numbers. `docs/reference/ticket-codes.md` defines their formats.
//
// A ticket's ID is `ORDER-PLACE-GENERATION-PRINT`: its order, its position in it, a counter of reissues, and a
// fingerprint. A *static* code is signed; a *rotating* code has a one-time password. The *bundle* has the event's keys.

import { sentence } from "../detail.js";
import { verify } from "./signature.js";

/** @typedef {import("./signature.js").Bytes} Bytes */
/** @typedef {{id: string, type: number, isRotating: boolean}} Proof What a genuine code says. */

/** The 60 seconds that the server allows, plus two minutes in case the phone's clock is wrong. */
const ROTATING_AGE_MAX_S = 180;
const ROTATING = /^([1-9]\d*-[1-9]\d*-\d+-[0-9a-f]{6})\.([^.]*)\.(\d{1,15})$/;
const FORGED = sentence("gate.forged", "wrong performance, or the barcode is not genuine");

const utf8 = (/** @type {string} */ text) => new TextEncoder().encode(text);
const fromBase64 = (/** @type {string} */ text) => Uint8Array.from(atob(text), (letter) => letter.charCodeAt(0));
const sha256 = async (/** @type {string} */ text) => new Uint8Array(await crypto.subtle.digest("SHA-256", utf8(text)));

/**
 * Splits a ticket's ID, such as `1042-3-0-9f3a21`, or its number.
 * @param {string} id
 */
export function ticketId(id) {
  const [order, place, generation, print] = id.split("-");
  return {
    number: `${order}-${place}`,
    order: Number(order),
    place: Number(place),
    generation: Number(generation),
    print,
  };
}

/**
 * Returns the fields of a static code without verifying it.
 * @param {string} code
 */
export function staticCode(code) {
  const text = [...code].reverse().join("");
  if (text.length > 1024 || text.length % 4 || !/^[A-Za-z0-9+/]+={0,2}$/.test(text)) return undefined;
  const bytes = fromBase64(text);
  // The layout: version 1, the payload's length (2 bytes), the signature's length (2 bytes), payload, signature.
  const end = 5 + bytes[1] * 256 + bytes[2];
  if (bytes[0] !== 1 || bytes[3] !== 0 || bytes[4] !== 64 || bytes.length !== end + 64) return undefined;
  let at = 5;
  /** @returns {number} */
  const varint = () => (bytes[at] >= 128 ? bytes[at++] - 128 + 128 * varint() : bytes[at++]);
  /** @type {Record<number, string | number>} */
  const fields = {};
  // The payload is protobuf. A tag has the field number above three bits of wire type, of which 2 is a string.
  while (at < end) {
    const tag = varint();
    const value = varint();
    fields[tag >> 3] = (tag & 7) === 2 ? new TextDecoder().decode(bytes.subarray(at, (at += value))) : value;
  }
  return {
    id: String(fields[1]),
    type: Number(fields[2]) - 1,
    eventId: fields[4],
    payload: bytes.subarray(5, end),
    signature: bytes.subarray(end),
  };
}

/**
 * Returns the ID that a code of either kind claims.
 * @param {string} code
 */
export const claimedId = (code) => ROTATING.exec(code)?.[1] ?? staticCode(code)?.id;

/**
 * @param {string} hash
 * @param {BufferSource} key
 * @param {BufferSource} data
 */
const hmac = async (hash, key, data) =>
  crypto.subtle.sign("HMAC", await crypto.subtle.importKey("raw", key, { name: "HMAC", hash }, false, ["sign"]), data);

/**
 * Returns the one-time password of a rotating code.
 * @param {string} eventKey
 * @param {string} id
 * @param {number} seconds
 */
async function password(eventKey, id, seconds) {
  const key = (await hmac("SHA-256", fromBase64(eventKey), utf8(id))).slice(0, 20);
  // TOTP (RFC 6238) with a step of 15 seconds and 8 digits.
  const counter = new DataView(new ArrayBuffer(8));
  counter.setBigUint64(0, BigInt(seconds) / 15n);
  const hash = new DataView(await hmac("SHA-1", key, counter));
  return String((hash.getUint32(hash.getUint8(19) & 15) & 0x7fffffff) % 1e8).padStart(8, "0");
}

/**
 * Verifies a code, or returns the node's words for what is wrong with it.
 * @param {Api["Kit"]} bundle
 * @param {string} code
 * @param {number} nowMs
 * @returns {Promise<Proof | string>}
 */
export async function readCode(bundle, code, nowMs) {
  const [, id, shown, seconds] = ROTATING.exec(code) ?? [];
  if (id) {
    if (shown !== (await password(bundle.rotating_key, id, Number(seconds)))) return FORGED;
    const isStale = Math.abs(Number(seconds) - nowMs / 1000) > ROTATING_AGE_MAX_S;
    return isStale
      ? sentence("gate.expired", "the barcode has expired, or the phone's clock is wrong")
      : { id, type: 0, isRotating: true };
  }
  const signed = staticCode(code);
  if (!signed) return sentence("gate.unknown", "unknown ticket");
  if (!(await verify(fromBase64(bundle.public_key), signed.signature, signed.payload))) return FORGED;
  return signed.eventId === bundle.event_id
    ? { id: signed.id, type: signed.type, isRotating: false }
    : sentence("gate.other", "wrong performance: the ticket is for another event");
}

/**
 * Returns the hash under which another system's barcode is listed.
 * @param {string} text
 */
export async function barcodeKey(text) {
  const hash = await sha256(text.replace(/^0+/, "").replace(/[A-Z]/g, (letter) => letter.toLowerCase()));
  return new DataView(hash.buffer).getBigUint64(0, true).toString(16).padStart(16, "0");
}

/**
 * Reads a ticket number as people type it.
 * @param {string} text
 */
export function readNumber(text) {
  const plain = text.normalize("NFKC").replace(/[\u2010-\u2015\u2212]/g, "-");
  const [, order, place, rest] = /^#?\s*0*([1-9]\d{0,8})[\s./-]+0*([1-9]\d{0,4})([\s./a-z-]*)$/i.exec(plain) ?? [];
  return order ? { number: `${order}-${place}`, letters: rest.replace(/\W/g, "").toUpperCase() } : undefined;
}

/**
 * Returns a number's letters by the public formula. Without its whole ID, only the first two are known.
 * @param {number} eventId
 * @param {string} id
 * @param {number} generation
 */
async function publicLetters(eventId, id, generation) {
  const { number, print } = ticketId(id);
  const [a = 0, b = 0, c = 0, step = 0] = await sha256(`${eventId}:${number}:${print}`);
  const ending = (a % 20) * 400 + (b % 20) * 20 + (c % 20) + (421 + 10 * step) * generation;
  const ofOrder = print ? [400, 20, 1].map((unit) => Math.floor(ending / unit)) : [];
  return [...(await sha256(`${eventId}:${number}`)).subarray(0, 2), ...ofOrder]
    .map((byte) => "BCDFGHJKLMNPQRSTVWXZ"[byte % 20])
    .join("");
}

/**
 * Returns the letters of a ticket's number, and then those of its earlier numbers.
 * @param {number} eventId
 * @param {{id: string, number_generation?: number | null, number_endings?: string[]}} ticket
 */
export async function checkLetters(eventId, { id, number_generation, number_endings = [] }) {
  const newest = number_generation ?? 0;
  const generations = Array.from({ length: newest + 1 }, (_, age) => newest - age);
  const computed = await Promise.all(generations.map((generation) => publicLetters(eventId, id, generation)));
  return [...number_endings.map((ending) => computed[0].slice(0, 2) + ending), ...computed];
}
