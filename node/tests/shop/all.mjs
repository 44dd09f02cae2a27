// Loads every file of checks into one process, so that they share a browser and a node.

import { readdirSync } from "node:fs";
import { describe } from "node:test";

import "./harness.mjs";

describe("shop", async () => {
  for (const name of readdirSync(import.meta.dirname).sort()) {
    if (name.endsWith(".test.mjs")) await import(`./${name}`);
  }
});
