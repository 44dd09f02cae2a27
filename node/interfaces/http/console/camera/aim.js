// Decides which of the codes in the camera's view is meant, and counts it once.
//
// The decoder alternates between image filters, so a code in view may be read only once in `TURNS` frames.

import { TURNS } from "./decode.js";

/** @import { Code } from "./decode.js" */

/** A code counts again after it has been out of view for this long. */
const GONE_MS = 3000;
/** A verdict stays for at least this long before the next code replaces it. */
const VERDICT_MS = 700;

/**
 * Returns the part of a code that does not rotate.
 * @param {string} text
 */
const ticketOf = (text) => /^(\d+-\d+-\d+-[0-9a-f]{6})\.\d+\.\d+$/.exec(text)?.[1] ?? text;

export class Aim {
  /** @type {Map<string, { text: string, distance: number, frame: number, atMs: number, isCounted: boolean }>} */
  #seen = new Map();
  #frame = 0;
  #countedAtMs = -Infinity;

  /**
   * Takes the codes of the next frame, and returns the one to check in, if any.
   * @param {Code[]} codes With positions relative to the frame's centre.
   * @param {number} atMs
   */
  next(codes, atMs) {
    const frame = ++this.#frame;
    // Time alone is no proof that a code has left: the page may have been busy or hidden.
    for (const [ticket, last] of this.#seen) {
      if (atMs - last.atMs > GONE_MS && frame - last.frame > TURNS) this.#seen.delete(ticket);
    }
    for (const { text, x, y } of codes) {
      this.#seen.set(ticketOf(text), {
        text,
        distance: Math.hypot(x, y),
        frame,
        atMs,
        isCounted: this.#seen.get(ticketOf(text))?.isCounted ?? false,
      });
    }
    // Recent frames count too, or one bad frame would check in the next ticket on the sheet.
    const [nearest] = [...this.#seen.values()]
      .filter((last) => frame - last.frame <= TURNS)
      .sort((a, b) => a.distance - b.distance);
    if (!nearest || nearest.isCounted || atMs - this.#countedAtMs < VERDICT_MS) return undefined;
    nearest.isCounted = true;
    this.#countedAtMs = atMs;
    return nearest.text;
  }
}
