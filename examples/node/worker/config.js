// Worker settings, which api.d.ts describes.
const defaults = {
  namespace: 'default',
  concurrency: 10,
  lease: 30,
  poll: 2,
  shutdown: 20,
  grace: 5,
  exitWhenEmpty: false,
};

/** @typedef {import('./api.js').Options} Options */
/** @typedef {Required<Options>} Config */

/** @param {Options} options @returns {Config} */
export function configure(options) {
  const config = { ...defaults, ...options };
  if (!Number.isInteger(config.concurrency) || config.concurrency < 1 || config.concurrency > 10000) {
    throw new RangeError('concurrency must be from 1 to 10000');
  }
  for (const name of /** @type {const} */ (['lease', 'poll', 'shutdown', 'grace'])) {
    if (!Number.isFinite(config[name]) || config[name] <= 0) throw new RangeError(`${name} must be a positive number of seconds`);
  }
  return config;
}

/** @param {string[]} queues @returns {Options} */
export function configFromEnv(queues) {
  const { env } = process;
  if (!env.DATABASE_URL) throw new Error('DATABASE_URL is not set');
  return {
    url: env.DATABASE_URL,
    queues,
    namespace: env.PGQUEUE_NAMESPACE ?? defaults.namespace,
    concurrency: Number(env.CONCURRENCY ?? defaults.concurrency),
    lease: Number(env.LEASE_SECONDS ?? defaults.lease),
    poll: Number(env.POLL_SECONDS ?? defaults.poll),
    shutdown: Number(env.SHUTDOWN_SECONDS ?? defaults.shutdown),
    grace: Number(env.GRACE_SECONDS ?? defaults.grace),
  };
}
