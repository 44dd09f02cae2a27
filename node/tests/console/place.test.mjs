// The visitor's page (`node/interfaces/assets/place`) against the evidence of a real waiting room, true and forged.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { createHash, generateKeyPairSync, randomBytes, sign } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { require } from "../support/chromium.mjs";
import { each } from "../support/node.mjs";
import { picture, rig } from "./browser.mjs";
import { EARLY, phone, REMOVED, sharedRoom } from "./place.mjs";

/** Returns changed evidence as a seller would sign it who has a key. */
function forged(file, change) {
  const { content } = JSON.parse(file);
  change(content);
  const { publicKey, privateKey } = generateKeyPairSync("ed25519");
  const digits = publicKey.export({ type: "spki", format: "der" }).subarray(-32).toString("hex");
  const signature = sign(null, Buffer.from(JSON.stringify(content)), privateKey).toString("hex");
  return JSON.stringify({ content, key_id: digits.slice(0, 16), public_key: digits, signature });
}

function programAccepts(file) {
  const path = join(rig.node.directory, "evidence.json");
  writeFileSync(path, file);
  return spawnSync(process.env.ONSALE, ["verify-queue", path]).status === 0;
}

test("the page proves the place that the shop was told, in each lane and for latecomers", async (t) => {
  const [{ early, file, linkOf }, { page, open }] = [await sharedRoom(), await phone(t)];
  for (const [number, count, more] of [
    [0, 40, /one of 40 who/],
    [REMOVED, 40, /under rule 4/],
    [EARLY + 2, 665, /behind the 660/],
    [444, 665, /lane 2 of 3/],
  ]) {
    const link = await linkOf(number);
    const text = await open(link, file);
    assert.match(text, new RegExp(`^yes: [^]*Position ${link.place + 1} of ${count}\\n[^]*is signed by key`));
    assert.match(text, more);
    assert.ok(text.includes(JSON.parse(early).content.lobby_root));
  }
  const { place, ...atJoining } = await linkOf(444);
  assert.match(await open(atJoining, file), new RegExp(`^yes: [^]*Position ${place + 1} of`));
  await picture(page, "place-proven");
  assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth));
  await page.evaluate(require("axe-core").source);
  assert.deepEqual(
    await page.evaluate(async () => (await window.axe.run({ preload: false })).violations.map(({ id }) => id)),
    [],
  );
});

test("each forgery is named, and the program agrees", async (t) => {
  const [{ file, linkOf }, { page, open }] = [await sharedRoom(), await phone(t)];
  const link = await linkOf(444);
  const last = ({ visitors }) => visitors.at(-1);
  assert.match(
    await open(
      link,
      forged(file, () => {}),
    ),
    /^yes/,
  );
  assert.ok(programAccepts(forged(file, () => {})));
  for (const [change, named] of [
    [(content) => (content.seed = "00".repeat(32)), /did not use the random seed/],
    [(content) => (content.beacon = null), /position that does not match the draw/],
    [(content) => (content.visitors[7].visitor = "f".repeat(32)), /differs from the one recorded/],
    [(content) => (content.visitors[1].party = 5), /differs from the one recorded/],
    [(content) => content.lobby_len--, /differs from the one recorded/],
    [(content) => content.lane_lens[0]++, /differs from the one recorded/],
    [(content) => (content.visitors[50].place ^= 1), /Visitor 50 has a position that does not match/],
    [(content) => content.removals.push(content.removals[0]), /Visitor 13 was removed twice/],
    [(content) => (last(content).passed_with = 9), /Visitor 704 was skipped/],
    [(content) => (last(content).released_as = 600), /Visitor 704 was admitted before/],
  ]) {
    const changed = forged(file, change);
    assert.match(await open(link, changed), new RegExp(`^no: [^]*${named.source}`));
    assert.ok(!programAccepts(changed), named.source);
  }
  assert.match(await open(link, file.replace('"reason":4', '"reason":5')), /^no: [^]*changed after it was signed/);
  assert.match(await open({ ...link, commitment: "ab".repeat(32) }, file), /^no: [^]*draw does not match your link/);
  assert.match(await open({ ...link, number: 445 }, file), /^no: [^]*not in the list/);
  assert.match(await open({ ...link, place: link.place + 100 }, file), /^no: [^]*The shop reported position/);
  await picture(page, "place-untrue");
});

test("what proves nothing accuses nobody, and a saved file does as well", async (t) => {
  const [{ early, file, linkOf }, { page, open }] = [await sharedRoom(), await phone(t)];
  const link = await linkOf(3);
  assert.match(await open(link, early), /^open: [^]*has not taken place yet/);
  assert.match(await open(link, file.slice(0, -9)), /^open: [^]*incomplete/);
  assert.match(
    await open(
      link,
      forged(file, (content) => (content.visitors[3] = null)),
    ),
    /^open: [^]*not a valid evidence file/,
  );
  assert.match(await open({ ...link, commitment: "abc" }, file), /^open: [^]*“commitment” is missing/);
  assert.match(
    await open({ ...link, evidence: "night.json?<b>" }, undefined),
    /^open: [^]*cannot be loaded from night.json\?<b>/,
  );
  await page
    .locator("#file")
    .setInputFiles({ name: "night.json", mimeType: "application/json", buffer: Buffer.from(`\ufeff${file}\r\n`) });
  await page.waitForSelector("#verdict.yes");
  const chinese = await phone(t, { locale: "zh-CN", colorScheme: "dark" });
  assert.match(
    await chinese.open({ ...link, commitment: link.commitment.toUpperCase() }, file),
    new RegExp(`^yes: [^]*第 ${link.place + 1} 位`),
  );
  await picture(chinese.page, "place-zh");
  const spanish = await phone(t, { locale: "es-MX" });
  assert.match(await spanish.open(link, file), /^yes: [^{]*Puesto \d+ de [^{]*modelo de lenguaje/);
});

test("the page's SHA-256 is Node's for each length that it takes", async (t) => {
  const { page, open } = await phone(t);
  await open({}, undefined);
  const inputs = each(120, (length) => [...randomBytes(length)]);
  const hashes = await page.evaluate(async (inputs) => {
    const { sha256 } = await import("./hashes.js");
    return inputs.map((input) => [...sha256(input)]);
  }, inputs);
  assert.deepEqual(
    hashes,
    inputs.map((input) => [...createHash("sha256").update(Buffer.from(input)).digest()]),
  );
});
