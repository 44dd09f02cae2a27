// Checks a ticket in. The node decides while it answers, and the phone when it does not.
//
// The *node* is the server. A *claim* is what the visitor presents: a code, a ticket number, or a wristband or card
// (`medium`). `offlineBundle()` returns the event's rules only if the phone has all it needs to decide alone.

import { t } from "../text.js";
import { barcodeKey, checkLetters, claimedId, readNumber, ticketId } from "./codes.js";
import { device, gatePath, hasExpired, isOutage, now, post } from "./device.js";
import { WAITING_MAX, record, waiting } from "./journal.js";
import { judge } from "./judge.js";
import { byBarcode, byMedium, byName } from "./list.js";
import { announce, link, offlineBundle, sync } from "./sync.js";

/** @typedef {import("./judge.js").Claim} Claim */
/** @typedef {import("./list.js").Ticket & {number?: string}} Match */

/** How long a visitor waits for the node when the phone could decide. */
const TIMEOUT_MS = 1500;
const UNANSWERED_MAX = 100;

/**
 * @type {Map<string, number>} The IDs of scans that the node may have recorded. A retry uses the same ID, so it
 *   counts once.
 */
const unanswered = new Map();

/**
 * Returns undefined if the phone has to answer instead.
 * @template T
 * @param {(limitMs?: number) => Promise<T>} request
 */
async function askNode(request) {
  if (offlineBundle() && !link.isOnline && !hasExpired()) return undefined;
  try {
    return await request(offlineBundle() && TIMEOUT_MS);
  } catch (error) {
    sync();
    if (!isOutage(error) || !offlineBundle() || hasExpired()) throw error;
    link.isOnline = false;
    announce();
  }
}

/**
 * Returns what a typed text is, unless it may be a name.
 * @param {string} text
 * @returns {Promise<Claim | undefined>}
 */
export async function recognise(text) {
  if (claimedId(text) || /^S[0-9A-F]{56}$/i.test(text)) return { by: "code", text };
  if (readNumber(text)) return { by: "number", text };
  if (!offlineBundle()) return undefined;
  if (byBarcode(await barcodeKey(text))) return { by: "code", text };
  return byMedium(text) && { by: "medium", text };
}

/**
 * @param {Claim} claim
 * @param {string} [document] The number of an ID document.
 */
export async function checkIn(claim, document) {
  const eventId = device.show?.event_id ?? 0;
  const gate = device.gate;
  const exit = device.isExit;
  const subject = JSON.stringify([eventId, gate, exit, claimedId(claim.text) ?? claim.text]);
  // A new ID has 53 random bits, the most that a JavaScript number holds exactly.
  const scan_id = unanswered.get(subject) ?? Number(crypto.getRandomValues(new BigUint64Array(1))[0] >> 11n);
  if (unanswered.set(subject, scan_id).size > UNANSWERED_MAX) unanswered.delete([...unanswered.keys()][0]);

  const plain = gatePath("/redeem");
  const isBare = claim.by === "number" && !readNumber(claim.text)?.letters;
  const path = /** @type {typeof plain} */ (isBare ? `${plain}?typed=true` : plain);
  const response = await askNode((limitMs) =>
    post(path, { [claim.by]: claim.text, gate, exit, scan_id, document }, limitMs),
  );
  const scan = { scan_id, gate, exit, at_ms: now() };
  const bundle = offlineBundle();
  const verdict = response ?? (bundle && waiting().length < WAITING_MAX && (await judge(bundle, claim, scan)));
  if (!verdict) throw new Error(t("scanner.full"));
  if (response || verdict.passes) unanswered.delete(subject);
  // A membership card is not among the event's tickets, and only the node keeps its scans.
  if (verdict.passes && verdict.ticket) {
    // A sync may have set `isOnline` meanwhile. The phone must keep deciding until this scan is uploaded too.
    if (!response) link.isOnline = false;
    await record([{ eventId, ticket: verdict.ticket, scan, state: response ? "sent" : "waiting", sentMs: Date.now() }]);
  }
  return { ...verdict, exit, isOffline: !response };
}

/**
 * Undoes a scan. The phone counts as offline until that is uploaded, because the node still sees the ticket as used.
 * @param {import("./journal.js").Entry} entry
 */
export async function undo(entry) {
  link.isOnline = false;
  await record([{ ...entry, isUndone: true, state: "waiting" }]);
  const uploading = sync();
  if (!offlineBundle()) await uploading;
}

/**
 * @param {string} q
 * @param {boolean} asksNode Whether to include the latest sales.
 * @returns {Promise<{tickets: Match[], has_more: boolean}>}
 */
export const search = async (q, asksNode) =>
  ((asksNode || !offlineBundle()) && (await askNode((limitMs) => post(gatePath("/search"), { q }, limitMs)))) ||
  byName(q);

/**
 * Returns the claim with which a search result is checked in.
 * @param {Match} ticket
 * @returns {Promise<Claim>}
 */
export const claimOf = async (ticket) => ({
  by: "number",
  text: ticket.number ?? `${ticketId(ticket.id).number}-${(await checkLetters(device.show?.event_id ?? 0, ticket))[0]}`,
});
