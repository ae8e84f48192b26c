// Tests that an invalid worker setting is rejected with an error that names it.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { configure } from './worker/config.js';
import { configFromEnv, Worker } from './worker/index.js';

const valid = { url: 'postgres:///app', queues: ['orders'] };
const names = (name) => (error) => error instanceof RangeError && error.message.startsWith(`${name} is `);

test('invalid settings', () => {
  for (const [name, value] of [
    ['queues', 'orders'], ['concurrency', '4'], ['concurrency', 2.5], ['concurrency', 0], ['prefetch', -1], ['prefetch', 10000],
    ['lease', '30'], ['poll', NaN], ['shutdown', null], ['grace', -1], ['pool', {}], ['logger', console.log], ['middleware', [1]],
    ['strictKeys', 'yes'],
  ]) {
    assert.throws(() => new Worker({ ...valid, [name]: value }, {}), names(name), `${name}: ${value}`);
  }
});

test('an undefined setting takes its default', () => {
  const unset = Object.fromEntries(Object.keys(configure(valid)).map((name) => [name, undefined]));
  assert.deepEqual(configure({ ...unset, ...valid }), configure(valid));
});

test('environment', () => {
  const saved = process.env;
  try {
    const env = { DATABASE_URL: valid.url, CONCURRENCY: '3', POLL_SECONDS: '0.5' };
    process.env = env;
    assert.deepEqual(configure(configFromEnv(['orders'])), configure({ ...valid, concurrency: 3, poll: 0.5 }));
    for (const [name, value] of [['CONCURRENCY', 'many'], ['LEASE_SECONDS', '30s']]) {
      process.env = { ...env, [name]: value };
      assert.throws(() => configFromEnv(['orders']), names(name), name);
    }
  } finally {
    process.env = saved;
  }
});

test('an unknown setting is rejected, without its value', () => {
  assert.throws(
    () => new Worker({ ...valid, concurency: 'secret' }, {}),
    { name: 'RangeError', message: /^(?!.*secret)unknown worker option "concurency".* concurrency,/ },
  );
});
