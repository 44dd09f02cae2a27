// The organisers for which a session can set things up. An operator's session belongs to none.

import { get } from "../api.js";

const STORED = "onsale-organiser";

/**
 * Remembers the organiser that an operator has named, until it has an event.
 * @param {string} name
 */
export const rememberOrganiser = (name) => localStorage.setItem(STORED, name.trim());

/**
 * Returns the session's organiser, or else those of all events, the newest first.
 * @param {Api["Session"]} session
 * @param {AbortSignal} [signal]
 */
export async function organisers(session, signal) {
  if (session.organiser) return [session.organiser];
  const { events } = await get("/v1/events?newest=1", signal);
  const names = events
    .sort((a, b) => b.event_id - a.event_id)
    .map(({ organiser }) => organiser)
    .filter(Boolean);
  return [...new Set(names.length ? names : [localStorage.getItem(STORED) ?? ""].filter(Boolean))];
}

/**
 * Returns the only organiser that a session knows, or an empty name.
 * @param {Api["Session"]} session
 * @param {AbortSignal} [signal]
 */
export const soleOrganiser = (session, signal) =>
  organisers(session, signal).then(
    (names) => (names.length === 1 ? names[0] : ""),
    () => "",
  );
