// A mock of Google's token endpoint and Wallet API.

import { text } from "node:stream/consumers";

import { httpServer } from "./http.mjs";

/** Returns the mock's URL, and the classes and objects that it has stored, by ID. */
export async function googleWallet(test) {
  const stored = new Map();
  const url = await httpServer(test, async (request, response) => {
    const body = await text(request);
    if (request.url.startsWith("/walletobjects/")) {
      const resource = JSON.parse(body);
      stored.set(resource.id, resource);
    }
    response.end(JSON.stringify({ access_token: "granted" }));
  });
  return { url, stored };
}
