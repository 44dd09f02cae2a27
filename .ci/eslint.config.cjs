// The lints of scripts that run in a browser. NODE_PATH names where the two packages are.
module.exports = [
  require("@eslint/js").configs.recommended,
  { languageOptions: { sourceType: "module", globals: require("globals").browser } },
];
