// ESLint's recommended rules: the masters' page runs in a browser, tests and scripts in Node.js.
const js = require("@eslint/js");
const globals = require("globals");

module.exports = [
    js.configs.recommended,
    { files: ["goosefs/**"], languageOptions: { globals: globals.browser } },
    { files: ["script/**", "test/**"], languageOptions: { globals: { ...globals.node, ...globals.browser } } },
];
