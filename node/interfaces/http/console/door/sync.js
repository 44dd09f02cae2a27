// Synchronises the phone with the node at intervals: it checks the pairing, uploads scans, and downloads changes.
//
// The *node* is the server, and `link` is the state of the connection to it. `device.show` is the chosen event, `list`
// the phone's copy of its tickets, and the *bundle* its entry rules and public key. The journal's `entries` are this
// phone's scans, which are *waiting* until uploaded. A paired phone has a `device.key`; a signed-in team member's has
// none.

import { t } from "../text.js";
import {
  device,
  gatePath,
  get,
  hasExpired,
  hasStatus,
  isOutage,
  message,
  post,
  refreshAccess,
  remember,
} from "./device.js";
import { entries, forget, markSent, settle, waiting } from "./journal.js";
import { applyUpdate, clearList, list } from "./list.js";
import { clearAndClose, storage } from "./storage.js";

const ONLINE_MS = 15_000;
const OFFLINE_MS = 5000;
/** The report costs the node more as the venue fills, so a phone waits this long per thousand people inside. */
const REPORT_MS = 3000;
const UPLOAD_MAX = 500;
/** A slower response says too little about the cluster's clock. */
const CLOCK_ROUND_TRIP_MAX_MS = 3000;

export const link = {
  /** The node answers and has this phone's scans, so it decides the next one. */
  isOnline: false,
  problem: "",
  report: /** @type {Api["GateReport"] | undefined} */ (undefined),
  reportDueMs: 0,
};

/** Returns the rules of the chosen event, once all its tickets are on the phone. */
export const offlineBundle = () =>
  list.completeMs && list.bundle?.event_id === device.show?.event_id ? list.bundle : undefined;

export const announce = () => dispatchEvent(new Event("changed"));

/**
 * Deletes the phone's data and loads the page again, which clears its memory too.
 * @param {string} notice
 * @param {string[]} [stores]
 */
export async function wipe(notice, stores) {
  if (storage.isClosed) return;
  await clearAndClose(stores);
  sessionStorage.removeItem("gate-key");
  sessionStorage.setItem("gate-notice", notice);
  location.reload();
}

/** The phone keeps the scans that it has not uploaded, for its next sign-in or pairing. They name nobody. */
export function endAccess() {
  const count = waiting().length;
  const ended = count ? t("scanner.ended.waiting", { count }) : t("scanner.ended");
  return wipe(device.key ? ended : t("scanner.signed.out"), count ? ["device", "list"] : undefined);
}

/** Uploads all waiting scans. Those that the node refuses stay, and do not hold up the others. */
export async function upload() {
  const refused = new Set();
  let problem = "";
  for (;;) {
    const queue = waiting().filter((entry) => !refused.has(entry));
    if (!queue.length) {
      link.isOnline = true;
      return problem;
    }
    // An undo goes first, or the ticket's next scan would be a conflict meanwhile.
    const first = queue.find(({ isUndone }) => isUndone) ?? queue[0];
    const {
      eventId,
      ticket,
      scan: { scan_id, gate },
    } = first;
    const batch = first.isUndone
      ? [first]
      : queue.filter((entry) => entry.eventId === eventId && entry.scan.gate === gate).slice(0, UPLOAD_MAX);
    try {
      if (first.isUndone) await post(gatePath("/undo", eventId), { ticket, scan_id, gate });
      else {
        await post(
          gatePath("/scans", eventId),
          { scans: batch.map(({ ticket, scan }) => ({ ticket, ...scan })) },
          30_000,
        );
      }
      link.reportDueMs = 0;
      await markSent(batch);
    } catch (error) {
      // Only an outage of the chosen event takes the phone offline. Scans of other events wait for the next attempt.
      if (isOutage(error) && eventId === device.show?.event_id) throw error;
      for (const entry of batch) refused.add(entry);
      problem = t("scanner.upload.failed", { why: message(error) });
    }
  }
}

/** @param {number} eventId */
async function download(eventId) {
  let storing;
  while (device.show?.event_id === eventId && !storage.isClosed) {
    const askedMs = Date.now();
    const update = await get(gatePath(`/updates?cursor=${list.cursor}`, eventId), 60_000);
    if (!list.cursor || Date.now() - askedMs < CLOCK_ROUND_TRIP_MAX_MS) {
      remember({ aheadMs: update.bundle.made_at_ms - Date.now() });
    }
    // A new key means that test mode has ended. Its tickets are gone, and real ones get their numbers.
    if (list.bundle && list.bundle.public_key !== update.bundle.public_key) {
      await forget(
        entries().filter((entry) => entry.eventId === eventId && (entry.isUndone || entry.state !== "waiting")),
      );
    }
    // The node prepares the next response while this one is stored.
    await storing;
    storing = applyUpdate(update);
    // Tell the journal up to what time the list now includes the uploaded scans.
    if (!update.has_more) return storing.then(() => settle(askedMs - update.age_ms));
    announce();
  }
}

async function synchronise() {
  try {
    await refreshAccess();
  } catch (error) {
    if (hasStatus(error, 401, 403)) return endAccess();
    throw error;
  }
  const eventId = device.show?.event_id;
  if (list.bundle && list.bundle.event_id !== eventId) await clearList();
  let problem = await upload();
  announce();
  if (!eventId) return;
  try {
    // Without HTTPS, a browser verifies no signature.
    if (isSecureContext) await download(eventId);
  } catch (error) {
    if (isOutage(error) || hasStatus(error, 401)) throw error;
    await clearList();
    problem = t("scanner.download.failed", { why: message(error) });
  }
  if (!list.bundle) await settle(Date.now());
  link.problem = problem;
  dispatchEvent(new Event("updated"));
  announce();
  if (link.report && Date.now() < link.reportDueMs) return;
  const report = await get(gatePath("", eventId)).catch(() => link.report);
  if (report && eventId === device.show?.event_id) {
    Object.assign(link, { report, reportDueMs: Date.now() + Math.floor(report.inside / 1000) * REPORT_MS });
  }
}

let timer = 0;
let running = Promise.resolve();
/** @type {Promise<void> | undefined} */
let queued;

async function run() {
  queued = undefined;
  clearTimeout(timer);
  if (storage.isClosed || !(device.key || device.access)) return;
  try {
    await synchronise();
  } catch (error) {
    if (isOutage(error)) link.isOnline = false;
    else link.problem = message(error);
    if (hasExpired()) return endAccess();
  }
  announce();
  timer = setTimeout(sync, link.isOnline ? ONLINE_MS : OFFLINE_MS);
}

/** Returns after a synchronisation, successful or not, that began after this call. */
export const sync = () => (queued ??= running = running.then(run));
