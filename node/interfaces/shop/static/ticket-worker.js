// The service worker of ticket pages. It shows the copy that ticket.js saved if the network fails or is slow.

const CACHE = "tickets";
const TIMEOUT_MS = 2500;

/** @typedef {Event & { request: Request, respondWith(response: Promise<Response>): void }} FetchEvent */

/**
 * @param {Request} request
 * @param {string} path
 */
async function respond(request, path) {
  const cache = await caches.open(CACHE);
  const saved = await cache.match(path, { ignoreVary: true });
  if (!saved) return fetch(request);
  // The path of a script or stylesheet has its hash.
  if (request.mode !== "navigate") return saved;
  const fresh = fetch(request).then(
    async (response) => {
      const isGone = response.status === 410;
      if (isGone) await cache.delete(path, { ignoreVary: true });
      return response.ok || isGone ? response : saved;
    },
    () => saved,
  );
  return Promise.race([fresh, new Promise((resolve) => setTimeout(resolve, TIMEOUT_MS)).then(() => saved)]);
}

/** Lists the saved tickets in the layout of the newest. The shop has already escaped all of this markup. */
async function listSaved() {
  const cache = await caches.open(CACHE);
  let page = "";
  let links = "";
  for (const request of await cache.keys()) {
    const path = new URL(request.url).pathname;
    if (!/^\/[\w-]+\/t\/[\w-]+$/.test(path)) continue;
    page = (await (await cache.match(request, { ignoreVary: true }))?.text()) ?? "";
    links = `<a class="order-entry" href="${path}"><div>${/<article.*?<header>(.*?)<\/header>/s.exec(page)?.[1]}</div></a>${links}`;
  }
  const heading = /<template id="saved-heading">(.*?)<\/template>/s.exec(page)?.[1];
  if (!heading) return Response.error();
  const list = page
    .replace(/<script.*?<\/script>/gs, "")
    .replace(/(<main[^>]*>).*(?=<\/main>)/s, (_, main) => main + heading + links);
  const policy = "default-src 'self'; img-src 'self' data:; style-src-attr 'unsafe-inline'; frame-ancestors 'none'";
  return new Response(list, {
    headers: { "content-type": "text/html; charset=utf-8", "content-security-policy": policy },
  });
}

addEventListener("fetch", (untyped) => {
  const event = /** @type {FetchEvent} */ (untyped);
  const path = new URL(event.request.url).pathname;
  const isTicket = event.request.mode === "navigate" && /\/t\/[^/]+$/.test(path);
  if (isTicket || path.startsWith("/a/")) event.respondWith(respond(event.request, path));
  else if (event.request.mode === "navigate" && /\/(orders|o\/[^/]+)$/.test(path)) {
    event.respondWith(fetch(event.request).catch(listSaved));
  }
});
