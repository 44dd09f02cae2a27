// An HTTP stub on a free port of loopback.

import { once } from "node:events";
import { createServer } from "node:http";

/** Serves requests until the test ends, and returns the server's URL. */
export async function httpServer(test, handle) {
  const server = createServer(handle).listen(0, "127.0.0.1");
  await once(server, "listening");
  test.after(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${server.address().port}`;
}
