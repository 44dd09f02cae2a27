// The door's QR decoder, against codes from qrencode. These tests need neither a browser nor a node.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";

import { Aim } from "../../interfaces/http/console/camera/aim.js";
import { decode, TURNS } from "../../interfaces/http/console/camera/decode.js";
import { correct } from "../../interfaces/http/console/camera/reed-solomon.js";
import { readSegments } from "../../interfaces/http/console/camera/segments.js";
import { readSymbol, VERSION_MAX } from "../../interfaces/http/console/camera/symbol.js";
import { qrPath } from "../../interfaces/shop/static/qr.js";
import { each } from "../support/node.mjs";
import { film, random, SCENES, toRgba } from "./camera/scene.mjs";

const draw = random(1);
const below = (end) => Math.floor(draw() * end);
const textOf = (length) =>
  Buffer.from(each(length, () => below(256)))
    .toString("base64")
    .slice(0, length);
const paint = (width, height, shade) => ({
  width,
  height,
  data: new Uint8Array(width * height).map((_, at) => shade(at % width, Math.floor(at / width))),
});

/** Returns a picture with one pixel for each module. */
function encode(input, ...options) {
  const rows = execFileSync("qrencode", ["--type=ASCII", "--level=M", ...options], { input })
    .toString()
    .split("\n")
    .slice(0, -1);
  return paint(rows.length, rows.length, (x, y) => (rows[y][2 * x] === "#" ? 0 : 255));
}

function roundTrip(input, ...options) {
  const { width, data } = encode(input, "--margin=0", ...options);
  return readSymbol(
    data.map((shade) => shade === 0),
    (width - 17) / 4,
  );
}

/** Returns the texts that the first successful pass finds. */
function textsIn(frame) {
  for (let turn = 0; turn < TURNS; turn++) {
    const codes = decode(toRgba(frame), turn);
    if (codes.length) return codes.map(({ text }) => text).sort();
  }
  return [];
}

test("every version is read at every level, and found in a frame", () => {
  for (let version = 1; version <= VERSION_MAX; version++) {
    const text = textOf(5 + Math.floor(0.9 * version ** 2));
    for (const level of "LMQH") {
      assert.equal(roundTrip(text, `--symversion=${version}`, `--level=${level}`), text, `${version}-${level}`);
    }
    assert.deepEqual(
      textsIn(film(encode(text, `--symversion=${version}`), { size: 340, turn: 37 * version, tilt: 15 })),
      [text],
      `version ${version}`,
    );
  }
});

test("every mask is read", () => {
  // The encoder chooses the mask, and stores it in the ninth row.
  for (const masks = new Set(); masks.size < 8;) {
    const text = textOf(10);
    masks.add(String(encode(text, "--margin=0").data.subarray(8 * 21 + 2, 8 * 21 + 5)));
    assert.equal(roundTrip(text), text);
  }
});

test("numbers, capitals, mixed segments and character sets are read", () => {
  for (const version of ["--symversion=1", "--symversion=10"]) {
    for (const text of [
      "0",
      "07",
      "0012345678",
      "AB-12 $%*+./:",
      "order 123456789012345 ROW-AAAAAAAAAAAB",
      "Größe 门票",
    ]) {
      assert.equal(roundTrip(text, version), text);
    }
    assert.equal(roundTrip(Buffer.from("935fe4aa", "hex"), "--kanji", version), "点茗");
  }
  assert.equal(readSegments([0x70, 0x34, 2, 0xf6, 0xdf], 1), "öß", "Latin-1 is declared");
  assert.equal(readSegments([0x71, 0xd4, 2, 0xc6, 0xb1], 1), "票", "GBK is declared");
  assert.equal(readSegments([0x4f, 0xf4, 0x10], 1), undefined, "the segment is longer than the data");
});

test("errors are corrected up to a block's capacity, and refused beyond it", () => {
  // The code is linear, so the block of zeros stands for all.
  for (const checks of [17, 18, 30]) {
    for (let errors = 0; errors <= checks; errors++) {
      const block = each(60, () => 0);
      while (block.filter(Boolean).length < errors) block[below(60)] = below(256);
      assert.deepEqual(correct(block, checks), 2 * errors <= checks ? each(60 - checks, () => 0) : undefined);
    }
  }
});

const HARDER = {
  "far away": { size: 130 },
  overexposed: { white: 520, softness: 1.6 },
  "tilted by 55 degrees": { tilt: 55 },
};
for (const [name, scene] of Object.entries({ ...SCENES, ...HARDER })) {
  test(`a code is read in any rotation: ${name}`, () => {
    [120, 35, 128, 10]
      .map(textOf)
      .forEach((text, at) =>
        assert.deepEqual(textsIn(film(encode(text), { ...scene, turn: 20 + 100 * at, axis: 70 * at })), [text]),
      );
  });
}

test("the shop's rotating codes are read from a screen", () => {
  for (const text of ["7-1-0-9f3a21.07081804.1111111080", "4294967295-65535-65535-9f3a21.07081804.1111111080"]) {
    const rows = qrPath(text)
      .split(/M4 \d+\.5/)
      .slice(1)
      .map((row) => row.replace(/([hm])(\d+)( 0)?/g, (_, stroke, count) => stroke.repeat(count)));
    assert.deepEqual(
      textsIn(
        film(
          paint(37, 37, (x, y) => (rows[y - 4]?.[x - 4] === "h" ? 0 : 255)),
          SCENES["on a screen"],
        ),
      ),
      [text],
    );
  }
});

test("a stain is corrected, and a larger one gives no text", () => {
  const text = textOf(120);
  const { width, data } = encode(text);
  const stained = (radius) =>
    film(paint(width, width, (x, y) => (Math.hypot(x - 40, y - 40) < radius ? 0 : data[y * width + x])));
  assert.deepEqual([6, 20].map(stained).map(textsIn), [[text], []]);
});

test("all four codes on a sheet are found", () => {
  const texts = each(4, () => textOf(120)).sort();
  const codes = texts.map((text) => encode(text));
  const [{ width }] = codes;
  const sheet = paint(
    2 * width,
    2 * width,
    (x, y) => codes[(x >= width) + 2 * (y >= width)].data[(y % width) * width + (x % width)],
  );
  assert.deepEqual(textsIn(film(sheet, { size: 400, turn: 5 })), texts);
});

test("frames without a code give no text", () => {
  const finders = (x, y) =>
    [0, 1, 3].includes(Math.max(Math.abs(((x >> 2) % 9) - 4), Math.abs(((y >> 2) % 9) - 4))) ? 0 : 255;
  for (const shade of [() => 0, () => 255, () => below(256), finders]) {
    for (const side of [1, 2, 400]) assert.deepEqual(textsIn(paint(side, side, shade)), []);
  }
});

/** Returns what is checked in from these frames. Each lists its codes from the centre outwards. */
function counted(frames, frameMs = 100) {
  const aim = new Aim();
  return frames.flatMap(
    (texts, at) =>
      aim.next(
        texts.map((text, x) => ({ text, x, y: 0 })).filter(({ text }) => text),
        at * frameMs,
      ) ?? [],
  );
}
const held = (frames, ...texts) => each(frames, () => texts);

test("a ticket counts once until it has left the view for three seconds", () => {
  assert.deepEqual(counted([...held(100, "a"), ...held(25), ["a"]]), ["a"]);
  assert.deepEqual(counted([["a"], ...held(35), ["a"]]), ["a", "a"]);
  assert.deepEqual(counted([["a"], [], ["a"]], 60_000), ["a"], "the page was busy");
  assert.deepEqual(counted([...held(10, "7-1-0-9f3a21.11111111.15"), ...held(10, "7-1-0-9f3a21.22222222.30")]), [
    "7-1-0-9f3a21.11111111.15",
  ]);
  assert.deepEqual(counted([...held(10, "old.example/1"), ...held(10, "old.example/2")]), [
    "old.example/1",
    "old.example/2",
  ]);
});

test("only the ticket in the middle counts", () => {
  assert.deepEqual(counted([...held(20, "a", "b"), [null, "b"], ...held(20, "a", "b")]), ["a"]);
  assert.deepEqual(counted([...held(10, "a", "b"), ...held(50, "b", "a"), ...held(10, "a", "b")]), ["a", "b"]);
  assert.deepEqual(
    counted([
      ["a", "b"],
      ["b", "a"],
    ]),
    ["a"],
    "the first verdict is still being read",
  );
});
