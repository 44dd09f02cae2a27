// Starts the door page, and chooses its screen. `docs/explanation/offline-check-in.md` describes how its parts work
// together.

import { url } from "../api.js";
import { button, fill, h } from "../dom.js";
import { language, t } from "../text.js";
import { device, hasExpired, hasStatus, loadDevice, message, pair, refreshAccess, remember } from "./device.js";
import { loadJournal, waiting } from "./journal.js";
import { loadList } from "./list.js";
import { scanner } from "./scanner.js";
import { pairingCode, position, suggestedGate, welcome } from "./setup.js";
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
const showObstacle = (notice, label, action) =>
  show(() => [h("h1", {}, t("scanner.title")), button(label, action, "primary")], notice);

const showPosition = (notice = "") => show(() => device.access && position(device.access, enter), notice);

/** A weak network may interrupt the installation, so each contact tries again. */
const install = () =>
  storage.hasPage || navigator.serviceWorker?.register(url("/gate.js"), { scope: url("/gate") }).catch(() => {});

const keepAwake = () => device.show && navigator.wakeLock?.request("screen").catch(() => {});

/**
 * Pairs if there is a code, and opens the screen for the phone's state.
 * @param {string | null} [code]
 * @returns {Promise<void>}
 */
async function enter(code, notice = "") {
  try {
    // The new pairing may not cover the events and doors of the waiting scans.
    if (code && waiting().length) await upload();
    if (code) await pair(code);
  } catch (error) {
    if (!hasStatus(error, 401) && !device.show) {
      return showObstacle(message(error), t("scanner.retry"), () => enter(code));
    }
    notice = hasStatus(error, 401) ? t("scanner.pair.used") : message(error);
  }
  try {
    if (!device.show) await refreshAccess();
  } catch (error) {
    if (hasStatus(error, 401, 403) && (device.key || device.access)) return endAccess();
    if (device.key) return showObstacle(message(error), t("scanner.retry"), () => enter());
  }
  if (hasExpired()) await sync();
  if (storage.isClosed) return;
  const { access } = device;
  if (!access) return show((signal) => welcome(enter, signal), notice);
  if (!device.show && access.events.length === 1 && access.doors.length === 1) {
    await remember({ show: access.events[0], gate: suggestedGate(access) });
  }
  sync();
  if (!device.show) return showPosition(notice);
  show((signal) => scanner(() => showPosition(), signal), notice);
  keepAwake();
  navigator.storage?.persist?.();
}

/** Keeps a pairing code out of the history and of bookmarks. */
function takeCode() {
  const code = pairingCode(location.hash);
  history.replaceState(null, "", location.pathname);
  return code;
}

document.documentElement.lang = language;
document.title = t("scanner.title");
document.body.replaceChildren(main);
show(() => h("h1", {}, t("scanner.title")));

install();
addEventListener("updated", install);
navigator.serviceWorker?.ready.then(() => {
  storage.hasPage = true;
  announce();
});
addEventListener("replaced", () => showObstacle(t("scanner.replaced"), t("scanner.resume"), () => location.reload()));
for (const type of ["click", "touchend", "keydown"]) addEventListener(type, enableSound);

await Promise.all([loadDevice(), loadList(), loadJournal()]);
link.isOnline = navigator.onLine && !waiting().length;
addEventListener("hashchange", () => (storage.isClosed ? location.reload() : enter(takeCode())));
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
await enter(takeCode(), notice);
