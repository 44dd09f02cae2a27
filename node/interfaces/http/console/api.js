// The client of the node's HTTP API. It authenticates with the session cookie.

import { MESSAGE_IDS, readJson } from "./detail.js";

/**
 * How far the cluster's clock is ahead of this browser's. Idempotency keys contain a timestamp, which the cluster
 * checks.
 */
let aheadMs = 0;

export const now = () => Date.now() + aheadMs;

/**
 * Resolves a path of the node, such as `/v1/events`. A reverse proxy may serve the node under a prefix.
 * @param {string} path
 */
export const url = (path) => (/^\/(?!\/)/.test(path) ? new URL(`..${path}`, import.meta.url).href : path);

/** An error response of the API, or a request that got no response. */
export class Problem extends Error {
  /** @param {Partial<Api["Problem"]>} body */
  constructor(body) {
    super(body.detail);
    this.reason = body.reason ?? "INTERNAL";
    this.retry = body.retry ?? "never";
    this.conflict = body.in_the_way ?? {};
    /** The HTTP status, or 0 if there was no response. */
    this.status = body.status ?? 0;
    /** An earlier call of the same form has already taken effect. */
    this.isPartial = false;
  }
}

/** Returns a new idempotency key, a UUIDv7. */
export function newKey() {
  const random = [...crypto.getRandomValues(new Uint8Array(9))]
    .map((byte) => byte.toString(16).padStart(2, "0"))
    .join("");
  const digits = `${Math.floor(now()).toString(16).padStart(12, "0")}7${random.slice(0, 3)}8${random.slice(3)}`;
  return digits.replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
}

/**
 * Returns the key of one step of a write that takes several calls.
 * @param {string} key
 * @param {number} step 1 to 4095.
 */
export const stepKey = (key, step) =>
  // XORs the step into the three random hex digits after the UUID's version, so a retry derives the same key.
  key.slice(0, 15) + (parseInt(key.slice(15, 18), 16) ^ step).toString(16).padStart(3, "0") + key.slice(18);

/**
 * Adds the parameters that have a value to a path.
 * @template {string} P
 * @param {P} path
 * @param {Http.Query<P>} parameters
 * @param {string[]} [mayBeEmpty] The parameters for which the empty text is a value.
 * @returns {P} It has the same route.
 */
export function withQuery(path, parameters, mayBeEmpty = []) {
  const stated = Object.entries(parameters).filter(([, value]) => value != null);
  const given = stated.filter(([name, value]) => value !== "" || mayBeEmpty.includes(name));
  const query = new URLSearchParams(given.map(([name, value]) => [name, String(value)])).toString();
  return /** @type {P} */ (query ? `${path}?${query}` : path);
}

/** These requests end the session before their response brings a new one. A refusal in between is not a sign-out. */
const RENEWALS = ["/v1/password", "/v1/second-factor", "/v1/second-factor-removal"];
let renewedAt = 0;

/**
 * The dialogs that ask for a missing proof of identity, by the reason of the refusal. Each repeats the request, with
 * further fields in its body if it needs them, so the form that sent it only sees a slow response.
 * @type {Record<string, <T>(problem: Problem, repeat: (fields?: object) => Promise<T>) => Promise<T>>}
 */
export const prompts = {};

/**
 * The paths whose last response may be out of date, because a group is down. The event `stale-reads` announces changes.
 * @type {Set<string>}
 */
export const staleReads = new Set();

/**
 * @param {string} path
 * @param {boolean} isStale
 */
function recordStaleness(path, isStale) {
  if (staleReads.has(path) === isStale) return;
  if (isStale) staleReads.add(path);
  else staleReads.delete(path);
  dispatchEvent(new Event("stale-reads"));
}

/**
 * @template T
 * @param {string} path
 * @param {RequestInit} request
 * @returns {Promise<T>}
 */
async function call(path, request, isFile = false) {
  /** @type {(fields?: object) => Promise<T>} */
  const attempt = (fields) => {
    // A provider's response works only once, so a single sign-on continues with its challenge.
    if (fields && "challenge" in fields) {
      return callOnce("/v1/session", {
        ...request,
        body: JSON.stringify(fields),
      });
    }
    const body = fields ? JSON.stringify({ ...JSON.parse(String(request.body)), ...fields }) : request.body;
    return callOnce(path, { ...request, body }, isFile);
  };
  /** @type {(reason: string) => (error: Problem) => Promise<T>} */
  const ask = (reason) => (error) =>
    error.reason === reason && prompts[reason] ? prompts[reason](error, attempt) : Promise.reject(error);
  return attempt().catch(ask("CONFIRMATION_REQUIRED")).catch(ask("SECOND_FACTOR_REQUIRED"));
}

/**
 * @template T The response, which is not validated.
 * @param {string} path
 * @param {RequestInit} request
 * @returns {Promise<T>}
 */
async function callOnce(path, request, isFile = false) {
  // Only writes set `method`. A write without a response may still have taken effect.
  const noResponse = request.method
    ? { reason: "UNKNOWN_OUTCOME", retry: "later" }
    : { reason: "NO_ANSWER", retry: "later" };
  const [startedAt, isRenewal] = [performance.now(), RENEWALS.includes(path)];
  if (isRenewal) renewedAt = Infinity;
  let response, body;
  try {
    response = await fetch(url(path), {
      ...request,
      cache: "no-store",
      headers: { ...request.headers, ...MESSAGE_IDS },
    });
    body = response.status === 204 ? null : await (isFile && response.ok ? response.blob() : readJson(response));
  } catch (error) {
    if (response?.status === 413) throw new Problem({ reason: "TOO_LARGE_FOR_PROXY", status: 413 });
    // After a response that is not JSON, such as a proxy's error page, the outcome of a write is unknown too.
    throw request.signal?.aborted ? error : new Problem(noResponse);
  } finally {
    if (isRenewal) renewedAt = performance.now();
  }
  const offsetMs = Date.parse(response.headers.get("date") ?? "") - Date.now();
  // The Date header has whole seconds and arrives with a delay, so small differences are noise.
  if (Math.abs(offsetMs - aheadMs) > 3000) aheadMs = offsetMs;
  if (response.ok && !request.method) recordStaleness(path.split("?")[0], response.headers.has("onsale-stale"));
  if (response.ok) return body;
  if (response.status === 401 && path !== "/v1/session" && startedAt > renewedAt) {
    dispatchEvent(new Event("signed-out"));
  }
  if (body?.reason === "SECOND_FACTOR_NOT_SET_UP") dispatchEvent(new Event("enrolment-required"));
  throw new Problem(body?.reason ? body : noResponse);
}

/**
 * @template {string} P
 * @param {Http.Path<"GET", P>} path
 * @param {AbortSignal} [signal]
 * @returns {Promise<Http.Response<"GET", P>>}
 */
export const get = (path, signal) => call(path, { signal });

/**
 * @param {string} path
 * @returns {Promise<Blob>}
 */
export const getFile = (path) => call(path, {}, true);

/**
 * Works like `get`, but returns null if the request fails with this reason.
 * @template {string} P
 * @param {string} reason
 * @param {Http.Path<"GET", P>} path
 * @param {AbortSignal} [signal]
 * @returns {Promise<Http.Response<"GET", P> | null>}
 */
export const getUnless = (reason, path, signal) =>
  call(path, { signal }).catch((error) => (error.reason === reason ? null : Promise.reject(error)));

/**
 * Sends a write request. A string or a file is sent unchanged, anything else as JSON.
 * @template {Http.Method} M
 * @template {string} P
 * @param {M} method
 * @param {Http.Path<M, P>} path
 * @param {Http.Arguments<M, P>} bodyAndKey
 * @returns {Promise<Http.Response<M, P>>}
 */
export function send(method, path, ...bodyAndKey) {
  /** @type {[body?: unknown, key?: string]} */
  const [body, key = newKey()] = bodyAndKey;
  const isFile = typeof body === "string" || body instanceof Blob;
  const headers = {
    "x-onsale-console": "1",
    "idempotency-key": key,
    "content-type": isFile ? "application/octet-stream" : "application/json",
  };
  return call(path, {
    method,
    headers,
    body: isFile ? body : JSON.stringify(body),
    keepalive: body === undefined,
  });
}

/**
 * Returns a signal that is aborted with the first of these. Safari has `AbortSignal.any` only from 17.4.
 * @param {AbortSignal[]} signals
 */
export function anySignal(signals) {
  const first = new AbortController();
  for (const signal of signals) {
    if (signal.aborted) first.abort(signal.reason);
    signal.addEventListener("abort", () => first.abort(signal.reason), {
      signal: first.signal,
    });
  }
  return first.signal;
}
