import js from '@eslint/js';

export default [
  { ignores: ['keys.js', 'produce.js'] },
  js.configs.recommended,
  { rules: { eqeqeq: 'error', 'prefer-const': 'error', 'no-undef': 'off' } }, // tsc reports undefined names
];
