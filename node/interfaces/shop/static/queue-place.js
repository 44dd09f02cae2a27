// Computes a visitor's position and wait from the room's public state, by the same rules as `queue/position.rs`.

import { commitmentOf, shuffle } from "./draw.js";

/**
 * @typedef {{head: number, waiting: number, lobby_len: number, weight: number}} Lane
 * @typedef {{phase: string, paused: boolean, read_at_ms: number, opens_at_ms: number, pass_ttl_ms: number, lanes:
 *   Lane[], wait_us: number[] | null, reach: number | null, commitment: string, seed: string, beacon: string, title:
 *   string, note: string, opening: string, message: string, prices: string}} Room
 */

const MINUTE_US = 60e6;

/**
 * Fills the placeholders of a text.
 * @param {string} text
 * @param {Record<string, string | number>} values
 */
export const fill = (text, values) => text.replace(/\{(\w+)\}/g, (_, name) => String(values[name]));

/**
 * Returns the commitment that this tab saw first, so that a reload does not hide a changed one.
 * @param {string} key
 * @param {Room} room
 */
export function firstCommitment(key, room) {
  try {
    return String((sessionStorage[key] ??= room.commitment));
  } catch {
    return room.commitment;
  }
}

/**
 * Repeats the draw.
 * @param {Room} room
 * @param {string} commitment
 * @param {number} lane
 * @param {number} rank
 */
export const repeatDraw = (room, commitment, lane, rank) => ({
  place: shuffle(room.seed, room.beacon || null, lane, room.lanes[lane].lobby_len)(rank),
  isCommitted: commitmentOf(room.seed) === commitment,
});

/**
 * @param {Lane} lane
 * @param {number} place
 */
export const aheadInLane = (lane, place) => Math.max(0, Math.min(place - lane.head, lane.waiting - 1));

/**
 * Returns how many visitors of all lanes are admitted first.
 * @param {Room} room
 * @param {Lane} own
 * @param {number} ahead
 */
export const aheadInRoom = (room, own, ahead) =>
  room.lanes.reduce(
    (sum, lane) =>
      sum +
      (lane === own ? ahead : Math.min(lane.waiting, Math.floor(((2 * ahead + 1) * lane.weight) / (2 * own.weight)))),
    0,
  );

/**
 * @param {Room} room
 * @param {number} before
 * @param {Record<string, string>} texts
 */
export function wait(room, before, texts) {
  if (!room.wait_us || room.phase !== "admitting") return texts.unknown;
  const [least, slow] = room.wait_us.map((each) => Math.floor((before * each) / MINUTE_US));
  if (slow === 0) return texts.short;
  if (least < 120) return fill(texts.minutes, { least: Math.max(1, least), most: slow + 1 });
  return fill(texts.hours, { least: Math.floor(least / 60), most: Math.ceil((slow + 1) / 60) });
}
