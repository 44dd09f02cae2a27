// The tab's one stream of live data. It resumes where it broke off, and greys the figures while nothing is heard.

import { get, url, withQuery } from "./api.js";
import { fill, h } from "./dom.js";
import { ownZone, t, time } from "./text.js";

/** A beat comes every second. */
const STALE_MS = 2500;
const GIVE_UP_MS = 6000;
/** A browser has six connections to a host, so a hidden tab gives its own back. */
const HIDDEN_MS = 30000;

export const staleNotice = h("p", { class: "stale-notice", role: "status" });

/** @type {AbortController | undefined} */
let current;

/** @param {number | null} since */
function showStale(since) {
  if (document.body.classList.contains("stale") === (since !== null)) return;
  document.body.classList.toggle("stale", since !== null);
  fill(staleNotice, since === null ? "" : t("stale", { time: time(since, ownZone, "clock") }));
}

/**
 * Follows topics of `/v1/live` in place of those before, until the signal is aborted.
 * @param {AbortSignal} leaving @param {string[]} topics @param {LiveReaders} readers By event.
 */
export function follow(leaving, topics, readers = {}) {
  if (leaving.aborted) return;
  current?.abort();
  current = new AbortController();
  const signal = AbortSignal.any([leaving, current.signal]);
  /** @type {EventSource | undefined} */
  let source;
  let revision = "";
  let [heardAt, triedAt, seenAt] = [Date.now(), 0, Date.now()];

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
        heardAt = Date.now();
        showStale(null);
        readers[/** @type {keyof LiveReaders} */ (name)]?.(JSON.parse(event.data));
      });
    }
    source.onerror = () => {
      // A stream that was refused does not tell why. This call does, and leads to the sign-in if the session has ended.
      if (source?.readyState === EventSource.CLOSED) get("/v1/events/0").catch(() => {});
      close();
    };
  }

  const watch = setInterval(() => {
    const now = Date.now();
    if (!document.hidden) seenAt = now;
    if (now - heardAt > STALE_MS) showStale(heardAt);
    if (now - seenAt > HIDDEN_MS) close();
    else if (!source && now - triedAt > 1000) open();
    else if (now - Math.max(heardAt, triedAt) > GIVE_UP_MS) close();
  }, 200);
  signal.addEventListener("abort", () => {
    clearInterval(watch);
    close();
  });
  open();
}

/** Does something now and again, never twice at once. A failure waits for the next turn: the stream says that the node is gone.
 * @param {AbortSignal} signal @param {number} pauseMs @param {() => Promise<unknown>} work */
export async function repeat(signal, pauseMs, work) {
  await work();
  const again = async () => {
    if (signal.aborted) return;
    if (!document.hidden) await work().catch(() => {});
    setTimeout(again, pauseMs);
  };
  setTimeout(again, pauseMs);
}
