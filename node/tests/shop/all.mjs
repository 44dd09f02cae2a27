// Loads every file of checks into one process, so that they share a browser and a node.

import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { describe, test } from "node:test";

import { selected } from "./harness.mjs";

describe("shop", async () => {
  for (const name of readdirSync(import.meta.dirname).sort()) {
    if (name.endsWith(".test.mjs")) await import(`./${name}`);
  }
  test("CHECKS and LANGUAGES select checks that exist", () => {
    assert.ok(selected.size > 0, "no check is selected");
    assert.deepEqual(process.env.CHECKS?.split(",").filter((number) => number && !selected.has(number)) ?? [], []);
  });
});
