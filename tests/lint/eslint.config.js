// ESLint's recommended rules. Scripts in a folder named page or pages run in a browser, and all others in Node.js.

import js from '@eslint/js';
import globals from 'globals';

const browserScripts = ['**/page/*.js', '**/pages/*.js'];

export default [
    js.configs.recommended,
    {rules: {'eqeqeq': 'error', 'no-var': 'error', 'prefer-const': 'error'}},
    {files: browserScripts, languageOptions: {globals: globals.browser}},
    {ignores: [...browserScripts, '!tests/**'], languageOptions: {globals: globals.node}},
];
