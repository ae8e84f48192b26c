// The rules are in clients/node, where their packages are installed.
import rules from './clients/node/eslint.config.js';

export default [
  { ignores: ['**/vendor/', 'examples/node/worker'] },
  ...rules,
  // These files are older than the check. Do not add to the list.
  { ignores: ['examples/node/keys.js', 'examples/node/produce.js'] },
  { files: ['pgqueue/pgqueueui/static/page.js'], rules: { eqeqeq: 'off' } },
];
