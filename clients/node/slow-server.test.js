// Tests heartbeats and the rules for a slow server, at moments that TestOverload cannot choose.
import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { test } from 'node:test';
import pg from 'pg';
import { eventually, intercept, newPool, perform, pool, resultOf, rows, until, withWorker } from './fixture.js';
import { enqueue } from './worker/index.js';
import { Lag } from './worker/lag.js';
import { Throttle } from './worker/throttle.js';

const ok = () => 1;
const serverError = (code) => Object.assign(new Error('rejected'), { severity: 'ERROR', code });

/** Returns a function that moves the clocks forward, by time that the event loop spends waiting or busy. */
function clocks(t) {
  let [elapsed, waited] = [0, 0];
  const now = performance.now.bind(performance);
  t.mock.method(performance, 'now', () => now() + elapsed);
  t.mock.getter(performance.nodeTiming, 'idleTime', () => waited);
  t.after(() => t.mock.restoreAll());
  return (seconds, busy) => {
    elapsed += 1000 * seconds;
    if (!busy) waited += 1000 * seconds;
  };
}

test('distance, a blocked event loop and large calls are no lag, and a lag is forgotten', async (t) => {
  const advance = clocks(t);
  const lag = new Lag();
  const slowAfter = async (seconds, { busy, bytes = 100, tasks = 1 } = {}) => {
    const measured = lag.measure(Promise.resolve([Array(tasks)]), () => bytes);
    advance(seconds, busy);
    await measured;
    return lag.slow;
  };
  for (const call of [[0.9], [0.4], [0.8], [5, { busy: true }], [5, { bytes: 1e6 }], [5, { tasks: 500 }]]) assert.ok(!await slowAfter(...call));
  assert.ok(await slowAfter(2) && await slowAfter(0.4));
  advance(20);
  assert.ok(lag.slow && !await slowAfter(0.4) && await slowAfter(2));
  advance(30);
  assert.ok(!lag.slow);
});

test('only costly attempts to connect cause pauses, which grow', async (t) => {
  t.mock.method(performance, 'now', () => 1e9);
  t.mock.method(Math, 'random', () => 1);
  const throttle = new Throttle(new Lag(), 10);
  const [full, late, refused] = [serverError('53300'), new Error('timeout expired'), new Error('connect ECONNREFUSED')];
  const pauses = [];
  for (const error of [full, late, full, late, refused, serverError('57P03'), new AggregateError([late, refused]), full]) {
    await assert.rejects(throttle.attempt(() => Promise.reject(error)));
    pauses.push(throttle.holds(1e6, false) ? throttle.retryAt - 1e6 : 0);
    throttle.retryAt = 0;
  }
  assert.deepEqual(pauses, [1, 2, 4, 5, 0, 0, 0, 1]);
});

for (const mode of ['url', 'pool']) {
  test(`with a ${mode}, a slow server gets no new connection, and no takeover of a late job`, async (t) => {
    const advance = clocks(t);
    const report = (task) => Promise.all(Array.from({ length: 20 }, (_, i) => task.setProgress(i)));
    let first = true;
    intercept(t, 'pgqueue.poll', Infinity, async (send) => {
      const results = await send();
      if (first) advance(3);
      first = false;
      return results;
    });
    const own = mode === 'pool' ? newPool(t) : undefined;
    await withWorker({ pool: own }, { report }, async () => {
      await until("poll_state = 'waiting' from pgqueue.lease");
      const { mock } = t.mock.method(pg.Client.prototype, 'connect');
      await perform('report');
      assert.equal(mock.callCount(), 0);
      assert.deepEqual(await rows("select name from pgqueue.chore where name = 'runner of reap'"), []);
    });
  });
}

test('a heartbeat passes a claim on the listening connection, and lists no tasks until that has returned', async (t) => {
  const advance = clocks(t);
  const events = new EventEmitter();
  const heartbeats = [];
  let listener;
  intercept(t, '', Infinity, async (send, sql, client) => {
    const results = await send();
    const [row] = [results].flat().at(-1).rows;
    if (sql.startsWith('listen')) listener ??= client;
    if (sql.includes('pgqueue.poll') && row.id) await once(events, 'return');
    if (sql.includes('pgqueue.heartbeat')) {
      row.result.server_changed = true;
      heartbeats.push([client === listener, sql.includes('task_ids')]);
    }
    return results;
  });
  const logged = await withWorker({ lease: 300 }, { wait: () => eventually(() => heartbeats.length > 2) }, async () => {
    await until("poll_state = 'waiting' from pgqueue.lease");
    const receipt = await enqueue(pool, 'wait');
    await eventually(() => events.listenerCount('return'));
    for (const count of [1, 2]) {
      advance(100, true);
      await eventually(() => heartbeats.length === count);
    }
    events.emit('return');
    await resultOf(receipt);
  });
  assert.deepEqual(heartbeats.slice(0, 3), [[true, false], [true, false], [true, true]]);
  assert.deepEqual(logged, []);
});

for (const [state, fault, intervals] of [['hung', () => new Promise(() => {}), 2], ['down', () => Promise.reject(new Error('reset')), 1]]) {
  test(`a heartbeat takes another connection if the listening one is ${state}`, async (t) => {
    const advance = clocks(t);
    let failed;
    intercept(t, 'pgqueue.heartbeat', 1, () => (failed = fault()));
    await withWorker({ lease: 300, poll: 3600 }, { ok }, async () => {
      await until("poll_state = 'waiting' from pgqueue.lease");
      const [[renewed]] = await rows('select renewed_at::text from pgqueue.lease');
      for (let i = 0; i < intervals; i++) {
        advance(100, true);
        await eventually(() => failed !== undefined);
      }
      await until('renewed_at > $1 from pgqueue.lease', renewed);
      await perform('ok');
    });
  });
}

test('a poll that the server cancels costs neither the lease nor a connection', async (t) => {
  intercept(t, 'pgqueue.poll', 1, () => Promise.reject(serverError('57014')));
  const { mock } = t.mock.method(pg.Client.prototype, 'end');
  await withWorker({}, { ok }, async () => {
    await perform('ok');
    assert.deepEqual([mock.callCount(), await rows('select count(*)::int from pgqueue.lease')], [0, [[1]]]);
  });
});

test('a call that is connecting takes a connection that becomes free', async (t) => {
  const report = (task) => Promise.all(Array.from({ length: 20 }, (_, i) => task.setProgress(i)));
  await withWorker({}, { report }, async () => {
    await until("poll_state = 'waiting' from pgqueue.lease");
    t.mock.method(pg.Client.prototype, 'connect', () => new Promise(() => {}));
    await perform('report');
  });
});
