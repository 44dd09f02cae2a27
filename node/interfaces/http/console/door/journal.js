// This phone's own scans, without names. Each is kept until the node has it and the ticket list shows it.

import { ticketId } from "./codes.js";
import { device } from "./device.js";
import { read, write } from "./storage.js";

/**
 * @typedef {object} Entry A change replaces the whole object, so that an upload can tell whether it is out of date.
 * @property {number} eventId
 * @property {string} ticket
 * @property {Api["Passage"]} scan
 * @property {"waiting" | "sent" | "listed"} state Whether the node has it, and whether the ticket list does.
 * @property {number} [sentMs] By the phone's clock.
 * @property {boolean} [isUndone]
 */

/** The last scans stay, so that they can be undone. */
export const RECENT_MAX = 20;
export const WAITING_MAX = 20_000;

/** @type {Map<number, Entry>} By scan ID, oldest first. */
const journal = new Map();

export const entries = () => [...journal.values()];
export const waiting = () => entries().filter(({ state }) => state === "waiting");

export async function loadJournal() {
  const stored = (await read("journal")).sort((one, other) => one.scan.at_ms - other.scan.at_ms);
  for (const entry of stored) journal.set(entry.scan.scan_id, entry);
}

/** @param {Entry[]} changed */
export function record(changed) {
  for (const entry of changed) journal.set(entry.scan.scan_id, entry);
  return write("journal", (store) => changed.forEach((entry) => store.put(entry, entry.scan.scan_id)));
}

/**
 * Marks entries as sent, except those that changed during the upload, for example by an undo.
 * @param {Entry[]} uploaded
 */
export const markSent = (uploaded) =>
  record(
    uploaded
      .filter((entry) => journal.get(entry.scan.scan_id) === entry)
      .map((entry) => ({ ...entry, state: "sent", sentMs: Date.now() })),
  );

/**
 * Marks the scans sent by this time as listed. From then on the ticket list is authoritative, because another scanner
 * may undo them.
 * @param {number} listedMs
 */
export async function settle(listedMs) {
  await record(
    entries()
      .filter(({ state, sentMs = 0 }) => state === "sent" && sentMs <= listedMs)
      .map((entry) => ({ ...entry, state: "listed" })),
  );
  await forget(
    entries()
      .slice(0, -RECENT_MAX)
      .filter(({ state }) => state === "listed"),
  );
}

/** @param {Entry[]} old */
export function forget(old) {
  for (const { scan } of old) journal.delete(scan.scan_id);
  return write("journal", (store) => old.forEach(({ scan }) => store.delete(scan.scan_id)));
}

/**
 * Adds what only this phone knows of a ticket: its scans, and a newer code.
 * @template {import("./list.js").Ticket} T
 * @param {T} ticket
 * @returns {T}
 */
export function withOwnScans(ticket) {
  // `print` is a fingerprint that distinguishes tickets with the same number. `generation` rises with each reissue.
  const { number, print } = ticketId(ticket.id);
  let { id, scans = [] } = ticket;
  for (const entry of journal.values()) {
    // A season ticket can have the same ID at each of its performances.
    if (entry.eventId !== device.show?.event_id) continue;
    if (entry.state === "listed" || !entry.ticket.endsWith(print) || !entry.ticket.startsWith(`${number}-`)) continue;
    scans = scans
      .filter(({ scan_id }) => scan_id !== entry.scan.scan_id)
      .concat(entry.isUndone ? [] : entry.scan)
      .sort((one, other) => one.at_ms - other.at_ms);
    if (ticketId(entry.ticket).generation > ticketId(id).generation) id = entry.ticket;
  }
  return { ...ticket, id, scans };
}
