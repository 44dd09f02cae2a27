// The signature check of browsers without Ed25519, against Node's implementation.

import assert from "node:assert/strict";
import { generateKeyPairSync, sign } from "node:crypto";
import { test } from "node:test";

import { verifyByArithmetic } from "../../interfaces/http/console/door/signature.js";

test("a signature is accepted, and refused once one of its bits or the payload changes", async () => {
  for (let round = 0; round < 32; round++) {
    const { publicKey, privateKey } = generateKeyPairSync("ed25519");
    const [key, payload] = [
      publicKey.export({ format: "der", type: "spki" }).subarray(-32),
      Buffer.from(`ticket ${round}`),
    ];
    const signature = sign(null, payload, privateKey);
    const damaged = signature.map((byte, at) => (at === 2 * round + 1 ? byte ^ (1 << (round % 8)) : byte));
    const results = [
      [signature, payload],
      [damaged, payload],
      [signature, payload.subarray(1)],
    ].map((signed) => verifyByArithmetic(key, ...signed));
    assert.deepEqual(
      await Promise.all(results),
      [true, false, false],
      `key ${key.toString("hex")}, signature ${signature.toString("hex")}`,
    );
  }
});
