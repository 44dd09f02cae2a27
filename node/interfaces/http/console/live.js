// The tab's one stream of live data. It resumes after an interruption, and greys out the page's data while it is stale.

import { anySignal, get, staleReads, url, withQuery } from "./api.js";
import { fill, h } from "./dom.js";
import { browserZone, t, time } from "./text.js";

/** The node sends a heartbeat every second. */
const STALE_MS = 2500;
const GIVE_UP_MS = 6000;
/** A browser has six connections to a host, so a hidden tab closes its stream. */
const HIDDEN_MS = 30000;

export const staleNotice = h("p", { class: "stale-notice", role: "status" });

/** @type {AbortController | undefined} */
let current;

/** @param {number | null} since */
function showStale(since) {
  if (document.body.classList.contains("stale") === (since !== null)) return;
  document.body.classList.toggle("stale", since !== null);
  if (since === null) showOutage();
  else fill(staleNotice, t("stale", { time: time(since, browserZone, "clock") }));
}

/** Says whether a group that is down affects the page. An interrupted stream has the more urgent notice. */
function showOutage() {
  if (!document.body.classList.contains("stale")) fill(staleNotice, staleReads.size > 0 ? t("stale.outage") : "");
}

addEventListener("stale-reads", showOutage);
addEventListener("hashchange", () => {
  staleReads.clear();
  showOutage();
});

/**
 * Follows topics of `/v1/live` instead of the previous ones, until the signal is aborted.
 * @param {AbortSignal} pageSignal
 * @param {string[]} topics
 * @param {LiveReaders} readers By event.
 */
export function follow(pageSignal, topics, readers = {}) {
  if (pageSignal.aborted) return;
  current?.abort();
  current = new AbortController();
  const signal = anySignal([pageSignal, current.signal]);
  /** @type {EventSource | undefined} */
  let source;
  let revision = "";
  let receivedAt = Date.now();
  let triedAt = 0;
  let visibleAt = Date.now();

  function close() {
    source?.close();
    source = undefined;
  }

  function open() {
    triedAt = Date.now();
    source = new EventSource(url(withQuery("/v1/live", { topics: topics.join(","), from: revision })));
    for (const name of new Set(["beat", ...Object.keys(readers)])) {
      source.addEventListener(name, (event) => {
        revision = event.lastEventId || revision;
        receivedAt = Date.now();
        showStale(null);
        readers[/** @type {keyof LiveReaders} */ (name)]?.(JSON.parse(event.data));
      });
    }
    source.onerror = () => {
      // EventSource hides the status of a rejected request. This call opens the sign-in page if the session has ended.
      if (source?.readyState === EventSource.CLOSED) get("/v1/events/0").catch(() => {});
      close();
    };
  }

  const watch = setInterval(() => {
    const now = Date.now();
    if (!document.hidden) visibleAt = now;
    if (now - receivedAt > STALE_MS) showStale(receivedAt);
    // Disconnect a hidden tab, reconnect at most once a second, and drop a silent stream so that it is reopened.
    if (now - visibleAt > HIDDEN_MS) close();
    else if (!source && now - triedAt > 1000) open();
    else if (now - Math.max(receivedAt, triedAt) > GIVE_UP_MS) close();
  }, 200);
  signal.addEventListener("abort", () => {
    clearInterval(watch);
    close();
  });
  open();
}

/**
 * Runs `work` now and then periodically, without overlap. Later failures are ignored, because the live stream already
 * reports an unreachable node.
 * @param {AbortSignal} signal
 * @param {number} pauseMs
 * @param {() => Promise<unknown>} work
 */
export async function repeat(signal, pauseMs, work) {
  await work();
  const poll = async () => {
    if (signal.aborted) return;
    if (!document.hidden) await work().catch(() => {});
    setTimeout(poll, pauseMs);
  };
  setTimeout(poll, pauseMs);
}
