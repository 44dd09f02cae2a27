// The readings of a barcode reader's keys under each layout. These tests need no browser.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";

import { readings } from "../../interfaces/http/console/door/keyboard.js";
import { LAYOUTS, strokes } from "./reader.mjs";

const SETUPS = Object.keys(LAYOUTS).flatMap((layout) =>
  [undefined, "linux", "macos", "windows"].flatMap((capsLock) =>
    (/^(us|russian)$/.test(layout) ? ["us"] : ["us", layout]).map((reader) => ({ layout, reader, capsLock })),
  ),
);

function scan(text, setup, earlier = "") {
  const keys = strokes(text, setup);
  return readings(earlier + keys.map(({ text }) => text).join(""), keys);
}

function staticCode(length) {
  const rest = createHash("shake256", { outputLength: length + 63 })
    .update(String(length))
    .digest();
  return [...Buffer.from([1, 0, length, 0, 64, 10, ...rest]).toString("base64")].reverse().join("");
}

test("ticket codes are recovered at any speed", () => {
  const codes = ["168-2-0-9f3a21.01234567.1800000000", ...Array.from({ length: 30 }, (_, at) => staticCode(20 + at))];
  for (const setup of SETUPS) {
    for (const code of codes) {
      assert.ok(scan(code, { ...setup, gapMs: 200 }).includes(code), `${code} ${JSON.stringify(setup)}`);
    }
  }
});

test("the first reading of a static code is one that a node can verify", () => {
  // The console sends only this reading. A node tries Y and Z both ways, but cannot restore a lost character.
  const fold = (text) => text.replaceAll("y", "z").replaceAll("Y", "Z");
  for (const setup of SETUPS) {
    for (let length = 20; length < 120; length++) {
      const code = staticCode(length);
      assert.equal(fold(scan(code, setup)[0]), fold(code), JSON.stringify(setup));
    }
  }
});

test("season codes, gift cards, wristbands and numeric barcodes are the first reading", () => {
  for (const setup of SETUPS) {
    for (const code of [
      `S${"0A6F".repeat(14)}`,
      "AZ2M-QY34-W567-89BC",
      "AZYM-QWBC-DEFG-HJKL",
      "04A21F6B",
      "4006381333931",
    ]) {
      assert.equal(scan(code, setup)[0].toUpperCase(), code, JSON.stringify(setup));
    }
  }
});

test("another system's barcode is among the readings", () => {
  for (const setup of SETUPS) {
    for (const code of ["XY12", "OLD-7/AZ", "QWERTYM"]) {
      assert.ok(
        scan(code, setup).some((text) => text.toUpperCase() === code),
        `${code} ${JSON.stringify(setup)}`,
      );
    }
  }
});

test("what a person types stays as it is", () => {
  const texts = {
    german: ["Müller-Lyß", "Yvonne Zeh", "12-3"],
    french: ["Zoé", "Amélie", "Léa", "Céd"],
    russian: ["Иванов"],
  };
  for (const [layout, all] of Object.entries(texts)) {
    for (const text of all) {
      assert.deepEqual(scan(text, { layout, reader: layout, gapMs: 90 }), [text]);
      assert.ok(scan(text, { layout, reader: layout }).includes(text));
    }
  }
  assert.deepEqual(scan("1234", { layout: "french" }, "Ada "), ["Ada &é\"'"]);
});
