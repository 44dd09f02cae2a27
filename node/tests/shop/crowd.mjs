// Simulated visitors of a waiting room, as packed calls of a partner's session.

import assert from "node:assert/strict";
import { connect } from "node:http2";

export const [JOIN, LEAVE] = [60, 61];
const AT_ONCE = 5000;

const varint = (number) => (number < 128 ? [number] : [(number & 127) | 128, ...varint(number >> 7)]);

function packed(kind, event, visitor) {
  const call = Buffer.alloc(kind === JOIN ? 49 : 48);
  call.writeUInt16LE(call.length);
  call[2] = kind;
  call.writeUInt32LE(visitor, 4);
  call.writeBigUInt64LE(BigInt(event), 8);
  call.writeUInt32BE(visitor + 1, 44);
  return call;
}

/** Returns a function that lets the first `count` simulated visitors join or leave. */
export async function crowd(cluster, event) {
  const [key] = /onsale_[0-9a-f]{8}_[0-9a-f]{32}/.exec(await cluster.ctl("--json", "keys", "add", "--partner", 60000));
  const headers = {
    ":method": "POST",
    ":path": "/onsale.channel.v1.SessionService/Session",
    "content-type": "application/grpc",
    te: "trailers",
    authorization: `Bearer ${key}`,
  };
  return async (kind, count) => {
    const connection = connect(`http://${cluster.nodes[0].partners}`);
    try {
      for (let first = 0; first < count; first += AT_ONCE) {
        const calls = Buffer.concat(
          Array.from({ length: Math.min(AT_ONCE, count - first) }, (_, at) => packed(kind, event, first + at)),
        );
        const frame = Buffer.concat([Buffer.alloc(5), Buffer.of(0x12, ...varint(calls.length)), calls]);
        frame.writeUInt32BE(frame.length - 5, 1);
        assert.ok((await connection.request(headers).end(frame).toArray()).length, "the session has no results");
      }
    } finally {
      connection.close();
    }
  };
}
