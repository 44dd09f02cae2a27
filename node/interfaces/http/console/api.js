// Calls of the node's public API, with the session's cookie.

import { MESSAGE_IDS, readJson } from "./detail.js";

/** How far the cluster's clock is ahead of this browser's. Keys carry a time, and the cluster refuses a wrong one. */
let aheadMs = 0;

export const now = () => Date.now() + aheadMs;

/** Resolves a path of the node, such as `/v1/events`. A reverse proxy may serve the node under a prefix. @param {string} path */
export const url = (path) => (/^\/(?!\/)/.test(path) ? new URL(`..${path}`, import.meta.url).href : path);

/** A refusal or a failure, as the API describes it. */
export class Problem extends Error {
  /** @param {Partial<Api["Problem"]>} told */
  constructor(told) {
    super(told.detail);
    this.reason = told.reason ?? "INTERNAL";
    this.retry = told.retry ?? "never";
    this.inTheWay = told.in_the_way ?? {};
    /** 0: there was no answer. */
    this.status = told.status ?? 0;
    /** An earlier call of the same form has had its effect. */
    this.isPartial = false;
  }
}

/** Makes a UUIDv7: the key under which a write may be repeated. */
export function newKey() {
  const random = [...crypto.getRandomValues(new Uint8Array(9))]
    .map((byte) => byte.toString(16).padStart(2, "0"))
    .join("");
  const digits = `${Math.floor(now()).toString(16).padStart(12, "0")}7${random.slice(0, 3)}8${random.slice(3)}`;
  return digits.replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
}

/** Returns the key of one step of a write that takes several calls. @param {string} key @param {number} step 1 to 4095. */
export const stepKey = (key, step) =>
  key.slice(0, 15) + (parseInt(key.slice(15, 18), 16) ^ step).toString(16).padStart(3, "0") + key.slice(18);

/** Adds the parameters that have a value to a path. @template {string} P @param {P} path @param {Http.Query<P>} parameters @returns {P} It has the same route. */
export function withQuery(path, parameters) {
  const given = Object.entries(parameters).filter(([, value]) => value != null && value !== "");
  const query = new URLSearchParams(given.map(([name, value]) => [name, String(value)])).toString();
  return /** @type {P} */ (query ? `${path}?${query}` : path);
}

/** @template T The response, which is not validated. @param {string} path @param {RequestInit} request @returns {Promise<T>} */
async function call(path, request) {
  const lost = request.method ? { reason: "UNKNOWN_OUTCOME", retry: "later" } : { reason: "NO_ANSWER", retry: "later" };
  let answer, told;
  try {
    answer = await fetch(url(path), { ...request, headers: { ...request.headers, ...MESSAGE_IDS } });
    told = answer.status === 204 ? null : await readJson(answer);
  } catch (error) {
    if (answer?.status === 413) throw new Problem({ reason: "TOO_LARGE_FOR_PROXY", status: 413 });
    // An answer that is not ours, like a proxy's page, says nothing of a write either.
    throw request.signal?.aborted ? error : new Problem(lost);
  }
  const offMs = Date.parse(answer.headers.get("date") ?? "") - Date.now();
  if (Math.abs(offMs - aheadMs) > 3000) aheadMs = offMs;
  if (answer.ok) return told;
  if (answer.status === 401 && path !== "/v1/session") dispatchEvent(new Event("signed-out"));
  throw new Problem(told?.reason ? told : lost);
}

/** @template {string} P @param {Http.Path<"GET", P>} path @param {AbortSignal} [signal] @returns {Promise<Http.Response<"GET", P>>} */
export const get = (path, signal) => call(path, { signal });

/** Returns null where the API refuses for this reason. @template {string} P @param {string} reason @param {Http.Path<"GET", P>} path @param {AbortSignal} [signal] @returns {Promise<Http.Response<"GET", P> | null>} */
export const getUnless = (reason, path, signal) =>
  call(path, { signal }).catch((error) => (error.reason === reason ? null : Promise.reject(error)));

/** Writes. A text or a file is sent as it is, anything else as JSON.
 * @template {Http.Method} M @template {string} P @param {M} method @param {Http.Path<M, P>} path @param {Http.Arguments<M, P>} bodyAndKey @returns {Promise<Http.Response<M, P>>} */
export function send(method, path, ...bodyAndKey) {
  /** @type {[body?: unknown, key?: string]} */
  const [body, key = newKey()] = bodyAndKey;
  const isFile = typeof body === "string" || body instanceof Blob;
  const headers = {
    "x-onsale-console": "1",
    "idempotency-key": key,
    "content-type": isFile ? "application/octet-stream" : "application/json",
  };
  return call(path, { method, headers, body: isFile ? body : JSON.stringify(body), keepalive: body === undefined });
}
