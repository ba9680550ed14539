// The packages are outside the source tree: scripts/checks/linters.py points NODE_PATH at them.
const js = require('@eslint/js');
const globals = require('globals');

module.exports = [
  js.configs.recommended,
  {ignores: ['src/**'], languageOptions: {globals: globals.node}},
  {files: ['src/**'], languageOptions: {globals: globals.browser}},
];
