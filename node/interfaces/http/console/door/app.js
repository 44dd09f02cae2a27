// Starts the door page, and chooses its screen. `docs/reference/door-devices.md` describes how its parts work
// together.
//
// `device.show` is the chosen event, and `device.access` lists the events and doors that the phone may scan.
// `waiting()` returns the scans that are not uploaded yet. `link` is the state of the connection to the server.

import { url } from "../api.js";
import { button, fill, h } from "../dom.js";
import { t } from "../text.js";
import { device, hasExpired, hasStatus, loadDevice, message, pair, refreshAccess, remember } from "./device.js";
import { loadJournal, waiting } from "./journal.js";
import { loadList } from "./list.js";
import { listenToReader } from "./reader.js";
import { scanner } from "./scanner.js";
import { eventAndGateScreen, pairingCode, suggestedGate, welcome } from "./setup.js";
import { enableSound } from "./sound.js";
import { storage } from "./storage.js";
import { announce, endAccess, link, sync, upload } from "./sync.js";

const main = h("main");
let abortController = new AbortController();

/** @param {(signal: AbortSignal) => Child} screen The signal is aborted when the screen is left. */
function show(screen, notice = "") {
  abortController.abort();
  abortController = new AbortController();
  fill(main, notice && h("p", { class: "warning", role: "alert" }, notice), screen(abortController.signal));
}

/**
 * @param {string} notice
 * @param {string} label
 * @param {() => unknown} action
 */
const showProblem = (notice, label, action) =>
  show(() => [h("h1", {}, t("scanner.title")), button(label, action, "primary")], notice);

const showEventAndGate = (notice = "") =>
  show(() => device.access && eventAndGateScreen(device.access, pairAndOpen), notice);

/** A weak network may interrupt the installation, so each update from the server tries again. */
const installServiceWorker = () =>
  storage.hasPage || navigator.serviceWorker?.register(url("/gate.js"), { scope: url("/gate") }).catch(() => {});

const keepAwake = () => device.show && navigator.wakeLock?.request("screen").catch(() => {});

/**
 * Pairs if there is a code, and opens the screen for the phone's state.
 * @param {string | null} [code]
 * @returns {Promise<void>}
 */
async function pairAndOpen(code, notice = "") {
  try {
    // The new pairing may not cover the events and doors of the waiting scans.
    if (code && waiting().length) await upload();
    if (code) await pair(code);
  } catch (error) {
    // 401 means that the code is no longer valid, so a retry is useless. A phone that has an event keeps scanning.
    if (!hasStatus(error, 401) && !device.show) {
      return showProblem(message(error), t("scanner.retry"), () => pairAndOpen(code));
    }
    notice = hasStatus(error, 401) ? t("scanner.pair.used") : message(error);
  }
  try {
    if (!device.show) await refreshAccess();
  } catch (error) {
    // A refusal ends the access that the phone had. A phone that never had any goes on to the welcome screen.
    if (hasStatus(error, 401, 403) && (device.key || device.access)) return endAccess();
    if (device.key) return showProblem(message(error), t("scanner.retry"), () => pairAndOpen());
  }
  if (hasExpired()) await sync();
  // The phone's data was wiped, or another tab has taken over.
  if (storage.isClosed) return;
  const { access } = device;
  if (!access) return show((signal) => welcome(pairAndOpen, signal), notice);
  if (!device.show && access.events.length === 1 && access.doors.length === 1) {
    await remember({ show: access.events[0], gate: suggestedGate(access) });
  }
  sync();
  if (!device.show) return showEventAndGate(notice);
  show((signal) => scanner(() => showEventAndGate(), signal), notice);
  keepAwake();
  navigator.storage?.persist?.();
}

/** Keeps a pairing code out of the history and of bookmarks. */
function takeCode() {
  const code = pairingCode(location.hash);
  history.replaceState(null, "", location.pathname);
  return code;
}

document.title = t("scanner.title");
document.body.replaceChildren(main);
show(() => h("h1", {}, t("scanner.title")));

installServiceWorker();
addEventListener("updated", installServiceWorker);
navigator.serviceWorker?.ready.then(() => {
  storage.hasPage = true;
  announce();
});
addEventListener("replaced", () => showProblem(t("scanner.replaced"), t("scanner.resume"), () => location.reload()));
for (const type of ["click", "touchend", "keydown"]) addEventListener(type, enableSound);
listenToReader();

await Promise.all([loadDevice(), loadList(), loadJournal()]);
// The server cannot judge tickets until it has all of this phone's scans.
link.isOnline = navigator.onLine && !waiting().length;
addEventListener("hashchange", () => (storage.isClosed ? location.reload() : pairAndOpen(takeCode())));
addEventListener("online", sync);
addEventListener("offline", () => {
  link.isOnline = false;
  announce();
});
document.addEventListener("visibilitychange", () => {
  if (document.hidden) return;
  keepAwake();
  sync();
});
const notice = sessionStorage.getItem("gate-notice") ?? "";
sessionStorage.removeItem("gate-notice");
await pairAndOpen(takeCode(), notice);
