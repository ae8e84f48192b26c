// L44: the rules that all workers share, from the file that the tests of Go and Python read too.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { Lag, patience } from './worker/lag.js';
import { JOBS, Maintenance } from './worker/maintenance.js';
import { Wire } from './worker/wire.js';

const vectors = JSON.parse(readFileSync(new URL('../../integration/testdata/worker_rule_vectors.json', import.meta.url), 'utf8'));
const assertNear = (got, want, name) => assert.ok(Math.abs(got - want) < 1e-6, `${name}: ${got}, want ${want}`);

/** Stops the clocks, and returns functions that move them. */
function clocks(t) {
  let elapsed = 0;
  t.mock.method(performance, 'now', () => elapsed);
  t.mock.getter(performance.nodeTiming, 'idleTime', () => elapsed);
  const advance = (seconds) => {
    elapsed += 1000 * seconds;
  };
  const timeCall = (lag, seconds, { rows = 1, bytes = 0 } = {}) => {
    const measured = lag.measure(Promise.resolve([Array(rows)]), () => bytes);
    advance(seconds);
    return measured;
  };
  const withLag = async (seconds, size) => {
    const lag = new Lag();
    await timeCall(lag, 0);
    await timeCall(lag, seconds, size);
    return lag;
  };
  return { advance, timeCall, withLag };
}

test('the jobs', () => assert.deepEqual([...JOBS].sort(), vectors.jobs));

test('the lag', async (t) => {
  const { advance, timeCall } = clocks(t);
  for (const vector of vectors.lag) {
    const lag = new Lag();
    for (const seconds of vector.round_trips) await timeCall(lag, seconds);
    advance(vector.silence ?? 0);
    for (const seconds of vector.then ?? []) await timeCall(lag, seconds);
    assertNear(lag.seconds, vector.lag, vector.name);
  }
});

test('a slow server', async (t) => {
  const { advance, withLag } = clocks(t);
  t.mock.method(Math, 'random', () => 0);
  for (const vector of vectors.slow) {
    const lag = await withLag(vector.lag);
    assertNear(patience(lag.seconds), vector.patience, 'patience');
    assertNear(new Wire(lag).allow(vector.usual_timeout), vector.timeout.node, 'timeout');

    const done = new AbortController();
    t.after(() => done.abort());
    const query = t.mock.fn(async () => [{ seconds: null, overdue: [], lost: 0 }]);
    const maintenance = new Maintenance({ lag: { soFar: vector.lag }, statement: () => '', query }, done.signal);
    const running = maintenance.run('archive');
    for (const [seconds, calls] of [[0, 0], [vector.takeover - 0.1, 0], [0.2, 1]]) {
      advance(seconds);
      maintenance.report(['archive']);
      await setImmediate();
      assert.equal(query.mock.callCount(), calls);
    }
    done.abort();
    await running;
  }
});

test('small calls', async (t) => {
  const { withLag } = clocks(t);
  const { rows, request_bytes: request, reply_bytes: reply } = vectors.small_call;
  for (const [name, limit] of [['rows', rows], ['bytes', request.node], ['bytes', reply.node]]) {
    assert.ok((await withLag(2, { [name]: limit })).slow);
    assert.ok(!(await withLag(2, { [name]: limit + 1 })).slow);
  }
});
