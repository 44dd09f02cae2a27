// Measures the visitor's page in headless Chromium, on made-up evidence of 100,000 and of 1,000,000 visitors.
//
//   node node/tests/console/place-measure.mjs

import { generateKeyPairSync, sign } from "node:crypto";

import { launch } from "../support/chromium.mjs";
import { httpServer } from "../support/http.mjs";
import { read } from "../support/node.mjs";

/** Runs in the browser, and returns the content of evidence as text. */
async function makeUp(count) {
  const { List, commitmentOf, shuffle } = await import("./draw.js");
  const [seed, list] = ["07".repeat(32), new List()];
  const placeOf = shuffle(seed, null, 0, count);
  const visitors = Array.from({ length: count }, (_, number) => {
    const [visitor, place] = [(number + 1).toString(16).padStart(32, "0"), placeOf(number)];
    list.add(number, visitor, 0, 1);
    return { visitor, lane: 0, place, released_as: place < count / 10 ? place : null };
  });
  const lobby = { lobby_root: list.root(), lobby_len: count, lane_lens: [count] };
  return JSON.stringify({
    event_id: 1,
    commitment: commitmentOf(seed),
    ...lobby,
    seed,
    beacon: null,
    removals: [],
    visitors,
  });
}

let file;
let stopServer;
const origin = await httpServer({ after: (stop) => (stopServer = stop) }, ({ url }, response) => {
  const name = url.slice(1) || "index.html";
  response.setHeader("content-type", name.endsWith(".js") ? "text/javascript" : "text/html");
  response.end(name === "night.json" ? file : read(`node/interfaces/assets/place/${name}`));
});
const address = `${origin}/`;

const browser = await launch();
const page = await browser.newPage();
const { publicKey, privateKey } = generateKeyPairSync("ed25519");
const digits = publicKey.export({ type: "spki", format: "der" }).subarray(-32).toString("hex");

for (const count of [100_000, 1_000_000]) {
  await page.goto(address);
  const content = await page.evaluate(makeUp, count);
  const signature = sign(null, Buffer.from(content), privateKey).toString("hex");
  file = Buffer.from(
    `{"content":${content},"key_id":"${digits.slice(0, 16)}","public_key":"${digits}","signature":"${signature}"}`,
  );
  const link = `${address}#evidence=night.json&number=0&visitor=${"1".padStart(32, "0")}&commitment=${/[0-9a-f]{64}/.exec(content)}`;
  const times = [];
  for (let round = 0; round < 3; round++) {
    await page.goto("about:blank");
    const begun = performance.now();
    await page.goto(link);
    await page.waitForSelector("#verdict.yes", { timeout: 120_000 });
    times.push(Math.round(performance.now() - begun));
  }
  console.log(`${count} visitors, ${Math.round(file.length / 1e6)} MB: ${times.sort((a, b) => a - b).join(", ")} ms`);
}
await browser.close();
stopServer();
