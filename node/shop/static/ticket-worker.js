// The service worker of ticket pages. It shows the copy that ticket.js saved if the network fails or is slow.

const CACHE = "tickets";
const PATIENCE_MS = 2500;

/** @typedef {Event & { request: Request, respondWith(response: Promise<Response>): void }} FetchEvent */

/** @param {Request} request @param {string} path */
async function respond(request, path) {
  const cache = await caches.open(CACHE);
  const saved = await cache.match(path, { ignoreVary: true });
  if (!saved) return fetch(request);
  // The path of a script or stylesheet has its hash.
  if (request.mode !== "navigate") return saved;
  const fresh = fetch(request).then(async (response) => {
    const isGone = response.status === 410;
    if (isGone) await cache.delete(path, { ignoreVary: true });
    return response.ok || isGone ? response : saved;
  }, () => saved);
  return Promise.race([fresh, new Promise((resolve) => setTimeout(resolve, PATIENCE_MS)).then(() => saved)]);
}

addEventListener("fetch", (untyped) => {
  const event = /** @type {FetchEvent} */ (untyped);
  const path = new URL(event.request.url).pathname;
  const isTicket = event.request.mode === "navigate" && /\/t\/[^/]+$/.test(path);
  if (isTicket || path.startsWith("/a/")) event.respondWith(respond(event.request, path));
});
