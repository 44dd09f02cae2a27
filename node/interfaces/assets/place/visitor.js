// Parses a visitor's link, and lists what verified evidence proves about that visitor.

import { Finding, fingerprint } from "./evidence.js";

/**
 * @typedef {{ evidence: string | null, number: number, visitor: string, commitment: string, place: number | null }}
 *   Link
 * @typedef {{ text: string, values?: Record<string, string | number>, isProven?: boolean }} Line
 */

/**
 * @param {string} fragment of the page's address, without its `#`
 * @returns {Link}
 */
export function readLink(fragment) {
  const fields = new URLSearchParams(fragment);
  /**
   * @param {string} field
   * @param {RegExp} form
   */
  const take = (field, form) => {
    const value = (fields.get(field) ?? "").replace(/[\s-]/g, "").toLowerCase();
    if (!form.test(value) || fields.get(field)?.startsWith("-")) throw new Finding("link", { field });
    return value;
  };
  return {
    evidence: fields.get("evidence"),
    number: Number(take("number", /^\d{1,10}$/)),
    visitor: take("visitor", /^([0-9a-f]{2}){1,16}$/).padEnd(32, "0"),
    commitment: take("commitment", /^[0-9a-f]{64}$/),
    place: fields.has("place") ? Number(take("place", /^\d{1,10}$/)) : null,
  };
}

/**
 * Returns the visitor's place, counted from 1, and what is known about it.
 * @param {Link} link
 * @param {import("./evidence.js").Evidence} evidence
 */
export function prove(link, { content, keyId, isSigned }) {
  if (content.commitment !== link.commitment) throw new Finding("promise");
  const own = content.visitors[link.number];
  if (own?.visitor !== link.visitor) throw new Finding("missing");
  if (link.place !== null && link.place !== own.place) {
    throw new Finding("differs", { reported: link.place + 1, place: own.place + 1 });
  }
  const isDrawn = link.number < content.lobby_len;
  const removal = content.removals.find(({ number }) => number === link.number);
  /** @type {(Line | false)[]} */
  const lines = [
    { text: "promised", isProven: true },
    { text: isDrawn ? "drawn" : "late", values: { count: content.lane_lens[own.lane] }, isProven: isDrawn },
    { text: "inOrder", isProven: true },
    own.passed_with !== undefined && { text: "party", values: { left: own.passed_with, party: own.party ?? 1 } },
    removal?.reason === null && { text: "left" },
    typeof removal?.reason === "number" && { text: "removed", values: { rule: removal.reason } },
    own.released_as !== null && { text: "admitted" },
    content.lane_lens.length > 1 && { text: "lanes", values: { lane: own.lane + 1, lanes: content.lane_lens.length } },
    content.beacon ? { text: "beacon", values: { beacon: content.beacon } } : { text: "noBeacon" },
    content.beacon !== null && { text: "root", values: { root: content.lobby_root } },
    { text: isSigned ? "signed" : "unsigned", values: { key: keyId } },
    { text: "fingerprint", values: { fingerprint: fingerprint(content) } },
  ];
  const count = content.visitors.reduce((count, { lane }) => count + Number(lane === own.lane), 0);
  return { place: own.place + 1, count, lines: lines.filter((line) => line !== false) };
}
