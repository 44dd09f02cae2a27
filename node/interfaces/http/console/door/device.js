// The phone's credentials, chosen event (`show`), gate and clock, and its requests to the server (the *node*).
//
// *Pairing* exchanges the code in a manager's link for an API key. An unpaired phone uses a typed key or a console
// session. `access` lists the events and doors that the phone may scan.

import { Problem, url } from "../api.js";
import { MESSAGE_IDS, readJson } from "../detail.js";
import { detail, t, time } from "../text.js";
import { read, write } from "./storage.js";

/** @typedef {Api["DoorEvent"]} Show */
/** @typedef {Api["DoorDevice"]} Access */

/** A phone that is not paired keeps attendees' names for this long after it last reached the node. */
const UNPAIRED_MS = 24 * 3600_000;

export const device = {
  /** Lets the phone repeat a pairing whose response was lost. */
  id: crypto.getRandomValues(new Uint32Array(8)).join("-"),
  code: "",
  /** The key of a pairing. A typed API key may allow much more, so only the tab keeps it. */
  key: "",
  access: /** @type {Access | undefined} */ (undefined),
  show: /** @type {Show | undefined} */ (undefined),
  gate: "",
  isExit: false,
  /** How far the cluster's clock is ahead of the phone's. */
  aheadMs: 0,
  contactMs: 0,
};

export const loadDevice = async () => Object.assign(device, ...(await read("device")));

/** @param {Partial<typeof device>} changes */
export function remember(changes) {
  Object.assign(device, changes);
  return write("device", (store) => store.put(device, 0));
}

export const now = () => Date.now() + device.aheadMs;

export function hasExpired() {
  const { access, contactMs } = device;
  return Boolean(
    access && (now() >= (access.until_ms || Infinity) || (!access.is_paired && Date.now() > contactMs + UNPAIRED_MS)),
  );
}

/**
 * Names a performance with its date.
 * @param {Show} show
 */
export function title({ name, starts_at, time_zone, cancelled }) {
  const show = starts_at ? `${name}, ${time(starts_at, time_zone ?? "", "start")}` : name;
  return cancelled ? t("scanner.cancelled", { show }) : show;
}

/**
 * @template {string} R
 * @param {R} route
 * @returns {`${Http.EventPath}/gate${R}`}
 */
export const gatePath = (route, eventId = device.show?.event_id) => `/v1/events/${eventId}/gate${route}`;

/**
 * @template {string} P
 * @param {Http.Path<"GET", P>} path
 * @param {number} [limitMs]
 * @returns {Promise<Http.Response<"GET", P>>}
 */
export const get = (path, limitMs) => call("GET", path, undefined, limitMs);

/**
 * @template {string} P
 * @param {Http.Path<"POST", P>} path
 * @param {Http.Body<"POST", P>} body
 * @param {number} [limitMs]
 * @returns {Promise<Http.Response<"POST", P>>}
 */
export const post = (path, body, limitMs) => call("POST", path, body, limitMs);

/**
 * @template T The response, which is not validated.
 * @param {Http.Method} method
 * @param {string} path
 * @param {unknown} body
 * @returns {Promise<T>}
 */
async function call(method, path, body, limitMs = 8000) {
  const key = device.key || sessionStorage.getItem("gate-key");
  const abort = new AbortController();
  const timer = setTimeout(() => abort.abort(), limitMs);
  let answer;
  try {
    const headers = { "x-onsale-console": "1", ...MESSAGE_IDS, ...(key && { authorization: `Bearer ${key}` }) };
    const response = await fetch(url(path), {
      method,
      headers,
      body: JSON.stringify(body),
      cache: "no-store",
      signal: abort.signal,
    });
    answer = response.status === 204 ? null : await readJson(response);
    if (response.ok) return answer;
  } catch {
    // The page of a proxy or of a Wi-Fi login counts as no response, whatever its status.
  } finally {
    clearTimeout(timer);
  }
  throw new Problem(
    answer?.reason ? { ...answer, detail: detail(answer.detail ?? "") } : { detail: t("scanner.unreachable") },
  );
}

/**
 * Returns whether a call failed because the cluster could not answer. The list of a replaced one must admit nobody.
 * @param {unknown} error
 */
export const isOutage = (error) =>
  error instanceof Problem &&
  error.reason !== "CLUSTER_REPLACED" &&
  (error.status === 0 || error.status === 429 || error.status >= 500);

/**
 * @param {unknown} error
 * @param {number[]} statuses
 */
export const hasStatus = (error, ...statuses) => error instanceof Problem && statuses.includes(error.status);

/** @param {unknown} error */
export const message = (error) => /** @type {Error} */ (error).message;

/** Fetches the phone's events and doors. The status 401 means that its access has ended. */
export async function refreshAccess() {
  const access = await get("/v1/gate/device").catch(async (error) => {
    if (!device.key || !hasStatus(error, 401)) throw error;
    // A node that lags may not know the key. Repeating the pairing is refused only if it has really ended.
    await pair(device.code);
    return get("/v1/gate/device").catch(() => Promise.reject(new Problem({ detail: t("scanner.unreachable") })));
  });
  const show = access.events.find(({ event_id }) => event_id === device.show?.event_id) ?? device.show;
  await remember({ access, show, contactMs: Date.now() });
}

/**
 * Exchanges the code of a pairing link for a key.
 * @param {string} code
 */
export async function pair(code) {
  // Store `device.id` first, so that the request can be repeated after a reload.
  await remember({});
  const { key } = await post("/v1/gate/pair", { code, device: device.id });
  if (key !== device.key) await remember({ code, key, access: undefined, show: undefined, gate: "", isExit: false });
}
