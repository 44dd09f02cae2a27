// The lints of scripts that run in a browser, and of their tests, which run in Node.js and hand functions to a browser.
// NODE_PATH names where the two packages are.
const globals = require("globals");

module.exports = [
  require("@eslint/js").configs.recommended,
  { languageOptions: { sourceType: "module", globals: globals.browser } },
  { files: ["**/*.mjs"], languageOptions: { globals: globals.nodeBuiltin } },
];
