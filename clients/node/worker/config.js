// Worker settings, which api.d.ts describes.
import { inspect } from 'node:util';
import { defaultNamespace } from './context.js';
import { consoleLogger } from './log.js';

const defaults = {
  concurrency: 10,
  prefetch: 0,
  lease: 30,
  poll: 2,
  shutdown: 20,
  grace: 5,
  exitWhenEmpty: false,
  strictKeys: false,
  logger: consoleLogger,
  middleware: [],
};
const OPTIONS = ['url', 'pool', 'queues', 'namespace', ...Object.keys(defaults)];

/** @typedef {import('./api.js').Options | import('./api.js').PoolOptions} Options */
/** @typedef {Required<import('./api.js').Settings> & {url?: string, pool?: import('pg').Pool}} Config */

/** @param {string} name @param {unknown} value @param {string} expected */
const invalid = (name, value, expected) => new RangeError(`${name} is ${inspect(value)}, it must be ${expected}`);

/** @param {string} name @param {number} fallback */
function envNumber(name, fallback) {
  const value = Number(process.env[name] ?? fallback);
  if (Number.isNaN(value)) throw invalid(name, process.env[name], 'a number');
  return value;
}

/** @param {Options} options @returns {Config} */
export function configure(options) {
  const given = Object.entries({ ...options }).filter(([, value]) => value !== undefined);
  const config = /** @type {Config} */ ({ ...defaults, namespace: defaultNamespace(), queues: options?.queues, ...Object.fromEntries(given) });
  const unknown = Object.keys(config).find((name) => !OPTIONS.includes(name));
  if (unknown !== undefined) throw new RangeError(`unknown worker option "${unknown}"; the options are ${OPTIONS.join(', ')}`);
  if (typeof config.queues === 'string') throw invalid('queues', config.queues, 'an array of names');
  if (!Number.isInteger(config.concurrency) || config.concurrency < 1 || config.concurrency > 10000) {
    throw invalid('concurrency', config.concurrency, 'an integer from 1 to 10000');
  }
  if (!Number.isInteger(config.prefetch) || config.prefetch < 0 || config.concurrency + config.prefetch > 10000) {
    throw invalid('prefetch', config.prefetch, `an integer from 0 to ${10000 - config.concurrency}`);
  }
  for (const name of /** @type {const} */ (['lease', 'poll', 'shutdown', 'grace'])) {
    if (!Number.isFinite(config[name]) || config[name] <= 0) throw invalid(name, config[name], 'a positive number of seconds');
  }
  if (typeof config.strictKeys !== 'boolean') throw invalid('strictKeys', config.strictKeys, 'true or false');
  const { pool, logger, middleware } = config;
  // These objects are not printed, because they can hold passwords.
  if (pool && !(pool.options && typeof pool.connect === 'function')) throw new RangeError('pool is not a Pool of pg');
  if (typeof logger?.warn !== 'function' || typeof logger.error !== 'function') throw new RangeError('logger is missing the method warn or error');
  if (!Array.isArray(middleware) || middleware.some((item) => typeof item !== 'function')) throw invalid('middleware', middleware, 'an array of functions');
  return config;
}

/** @param {string[]} queues @returns {import('./api.js').Options} */
export function configFromEnv(queues) {
  const { env } = process;
  if (!env.DATABASE_URL) throw new Error('DATABASE_URL is not set');
  return {
    url: env.DATABASE_URL,
    queues,
    namespace: defaultNamespace(),
    concurrency: envNumber('CONCURRENCY', defaults.concurrency),
    lease: envNumber('LEASE_SECONDS', defaults.lease),
    poll: envNumber('POLL_SECONDS', defaults.poll),
    shutdown: envNumber('SHUTDOWN_SECONDS', defaults.shutdown),
    grace: envNumber('GRACE_SECONDS', defaults.grace),
  };
}
