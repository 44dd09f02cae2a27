// Checks the console, the door page, the shop and the visitor's page against the browser baseline.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { relative, resolve } from "node:path";
import { after, test } from "node:test";

import { Linter } from "eslint";

import lints from "../eslint.config.js";
import { baseline, lacking, since } from "./features.mjs";
import { checkScripts } from "./scripts.mjs";
import { checkStyles } from "./styles.mjs";

/** Features without which the pages still work. `PATH in FILE` allows one only where that file has a fallback. */
const OPTIONAL = [
  // These depend on the kind of device, and not on the age of its browser.
  "api.Element.wheel_event",
  "api.Window.beforeunload_event",
  "css.properties.cursor",
  "css.properties.forced-color-adjust",
  "css.properties.resize",
  "css.properties.-webkit-tap-highlight-color",
  "html.global_attributes.autocapitalize",
  "html.global_attributes.autocorrect",
  // These only refine the look.
  "api.OffscreenCanvasRenderingContext2D.imageSmoothingQuality",
  "css.properties.field-sizing",
  "css.properties.font-family.ui-monospace",
  "css.properties.scrollbar-width",
  "css.properties.text-wrap",
  "css.properties.word-break.auto-phrase",
  "css.properties.zoom in http/console/console.css",
  "css.selectors.user-invalid in http/console/console.css",
  // The script tests for it.
  "api.Navigator.share in shop/static/share.js",
];

const PLANTED_SCRIPTS = {
  "AbortSignal.any([])": "api.AbortSignal.any_static",
  "window.URL['canParse']('')": "api.URL.canParse_static",
  "const { withResolvers } = Promise": "javascript.builtins.Promise.withResolvers",
  "Object.groupBy([], String)": "javascript.builtins.Object.groupBy",
  "new Set().union(new Set())": "javascript.builtins.Set.union",
  "new Map().values().map(String)": "javascript.builtins.Iterator.map",
  "new Uint8Array().toBase64()": "javascript.builtins.Uint8Array.toBase64",
  "new Intl.Segmenter()": "javascript.builtins.Intl.Segmenter",
  "new URL('').searchParams.size": "api.URLSearchParams.size",
  "document.querySelector('p')?.checkVisibility()": "api.Element.checkVisibility",
  "import { h } from './dom.js'; h('p').showPopover()": "api.HTMLElement.showPopover",
  "h('p', { popover: true })": "html.global_attributes.popover",
  "addEventListener('scrollend', String)": "api.Element.scrollend_event",
  "requestIdleCallback(String)": "api.Window.requestIdleCallback",
  "new CloseWatcher()": "api.CloseWatcher",
};

const PLANTED_STYLES = {
  "a { field-sizing: content }": "css.properties.field-sizing",
  "a { grid-template-rows: subgrid }": "css.properties.grid-template-rows.subgrid",
  "a { backdrop-filter: none }": "css.properties.backdrop-filter",
  "a { --ink: light-dark(red, blue) }": "css.types.color.light-dark",
  "a { color: rgb(from red r g b) }": "css.types.color.rgb.relative_syntax",
  "a { width: 1rcap }": "css.types.length.rcap",
  "a:not(:user-invalid) {}": "css.selectors.user-invalid",
  "a { & b { top: 0 } }": "css.selectors.nesting",
  "a { .b { top: 0 } }": "css.selectors.nesting",
  "a { b:hover { top: 0 } }": "css.selectors.nesting",
  "@starting-style {}": "css.at-rules.starting-style",
  "@media (scripting: none) {}": "css.at-rules.media.scripting",
};

const absolute = (path) => resolve(import.meta.dirname, "..", path);
const read = (path) => readFileSync(absolute(path), "utf8");
const directories = ["http/console", "shop/static", "assets/map", "assets/place", "types"].map(absolute);
const files = (pattern) =>
  directories
    .flatMap((directory) => readdirSync(directory, { recursive: true }).map((name) => resolve(directory, name)))
    .filter((file) => pattern.test(file));
const styleOf = (file) => (file.endsWith(".css") ? read(file) : (/<style>(.*)<\/style>/s.exec(read(file))?.[1] ?? ""));

const scratch = mkdtempSync(resolve(tmpdir(), "onsale-baseline-"));
after(() => rmSync(scratch, { recursive: true }));
const planted = resolve(scratch, "planted.js");
writeFileSync(planted, Object.keys(PLANTED_SCRIPTS).join(";\n"));
const uses = [
  ...checkScripts([...files(/\.(js|d\.ts)$/), planted], [...directories, scratch]),
  ...files(/\.(css|html)$/).flatMap((file) => checkStyles(file, styleOf(file))),
];

test("the pages need nothing beyond the baseline", () => {
  const unused = new Set(OPTIONAL);
  const problems = [];
  for (const { file, line, path } of uses.filter((it) => it.file !== planted)) {
    const name = relative(absolute("."), file);
    const exception = OPTIONAL.find((it) => `${path}.`.startsWith(`${it}.`) || it === `${path} in ${name}`);
    if (exception) unused.delete(exception);
    else problems.push(`${name}:${line}: ${path} is missing in ${lacking(path).join(", ")}`);
  }
  assert.ok(!problems.length, `Avoid these, or add a fallback and list them in OPTIONAL:\n${problems.join("\n")}`);
  assert.deepEqual([...unused], []);
});

test("planted built-ins, Web APIs and styles are found", () => {
  const found = uses.filter(({ file }) => file === planted).map(({ path }) => path);
  assert.deepEqual(found, Object.values(PLANTED_SCRIPTS));
  for (const [text, path] of Object.entries(PLANTED_STYLES)) assert.equal(checkStyles("", text)[0]?.path, path, text);
});

test("ESLint refuses planted syntax", () => {
  for (const text of ["/[a--b]/v", "/(?i:a)/", "import './a.json' with { type: 'json' }", "{ using a = null; }"]) {
    assert.ok(new Linter().verify(text, lints, "planted.js")[0]?.fatal, text);
  }
});

test("exactly the browsers before the baseline get the message, and the manual names it", () => {
  for (const file of [
    "http/console/console.css",
    "http/console/door/door.css",
    "shop/static/shop.css",
    "assets/place/index.html",
  ]) {
    assert.ok(read(file).includes("@supports (top: 1rlh) and selector(:has(a))"), file);
  }
  for (const [browser, version] of Object.entries(baseline)) {
    assert.equal(
      Math.max(since("css.types.length.rlh", browser), since("css.selectors.has", browser)),
      Number(version),
    );
    assert.ok(read("../../docs/reference/door-devices.md").includes(`| ${version} |`), browser);
  }
});
