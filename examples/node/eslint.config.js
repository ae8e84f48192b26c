import config from '../../clients/node/eslint.config.js';

export default [{ ignores: ['keys.js', 'produce.js', 'worker'] }, ...config];
