// A worker that finds a text whose hash, after the challenge and the visitor's key, begins with enough zero bits.

import { unhex } from "./draw.js";
import { sha256 } from "./hashes.js";

addEventListener("message", ({ data: { challenge, visitor, hardness } }) => {
  const prefix = Uint8Array.of(...new TextEncoder().encode(challenge), ...unhex(visitor));
  // Seven letters keep the input within one block of the hash.
  const answer = new Uint8Array(7).fill(97);
  for (;;) {
    const hash = sha256(prefix, answer);
    if (Math.clz32((hash[0] << 24) | (hash[1] << 16) | (hash[2] << 8) | hash[3]) >= Number(hardness)) break;
    for (let at = 0; ++answer[at] > 122; at++) answer[at] = 97;
  }
  postMessage(String.fromCharCode(...answer));
});
