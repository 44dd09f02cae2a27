// Has schemathesis try the OpenAPI document against a node with an event on sale: no answer may be a server's error, or
// differ from what the document says.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";

import { Node } from "../support/node.mjs";

const LEFT_OUT = [
  // A stream has no end.
  "GET /v1/(live|.*/changes)",
  // The node would dial the addresses that are made up.
  "POST /v1/nodes(/.*/replace)?",
  "PUT /v1/nodes/.*/addresses",
  "POST /v1/payment-accounts/.*/test",
  // These would take away the node, the key, the event or the order that the other calls need.
  "POST /v1/(nodes/.*/drain|cluster/recover|groups/.*/rebuild|events/[^/]*/(close|reopen|cancel))",
  "DELETE /v1/(nodes|keys|events)/.*",
];
const CHECKS = "not_a_server_error,status_code_conformance,content_type_conformance,response_schema_conformance";

const node = await Node.start();
const event = await node.theatre("Aida");
const { order_id } = await node.sell(event, 2, { name: "Ada" });
writeFileSync(
  join(node.directory, "schemathesis.toml"),
  `[parameters]\n"path.event_id" = ${event}\n"path.order_id" = "${order_id}"\n`,
);
const options = [
  "--checks",
  CHECKS,
  "--exclude-name-regex",
  `^(${LEFT_OUT.join("|")})$`,
  "--phases",
  "fuzzing",
  "--warnings",
  "off",
  "--max-examples",
  process.env.EXAMPLES ?? "12",
  "--seed",
  "1",
  // As long as the node allows a call: an erasure waits for a move that an earlier call has begun.
  "--request-timeout",
  "30",
];
const run = spawn(
  "python3",
  [
    "-m",
    "schemathesis.cli",
    "run",
    `${node.url}/v1/openapi.json`,
    "--header",
    `authorization: Bearer ${node.key}`,
    ...options,
  ],
  {
    cwd: node.directory,
    stdio: "inherit",
  },
);
[process.exitCode] = await once(run, "close");
await node.stop();
