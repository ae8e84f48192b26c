// Tests heartbeats and the rules for a slow server, at moments that TestOverload cannot choose.
import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { test } from 'node:test';
import pg from 'pg';
import { eventually, intercept, newPool, perform, pool, resultOf, rows, until, url, withWorker } from './fixture.js';
import { configure } from './worker/config.js';
import { Database } from './worker/database.js';
import { Heartbeats } from './worker/heartbeats.js';
import { enqueue, enqueueMany } from './worker/index.js';
import { Lag } from './worker/lag.js';
import { Throttle } from './worker/throttle.js';

const ok = () => 1;
const never = () => new Promise(() => {});
const serverError = (code) => Object.assign(new Error('rejected'), { severity: 'ERROR', code });

/** Returns a function that moves the clocks forward, by time that the event loop spends waiting or busy. */
function clocks(t, { stopped } = {}) {
  let [elapsed, waited] = [0, 0];
  const now = performance.now.bind(performance);
  const start = 1000 * Math.floor(now() / 1000); // whole seconds, so that no rounding keeps a deadline from being reached
  // A stopped clock resumes once the test has failed, so that its worker can shut down.
  t.mock.method(performance, 'now', () => Math.max(start, now() - (stopped ? 120e3 : 0)) + elapsed);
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

test('the time that an attempt to connect has taken counts toward its pause', async (t) => {
  const advance = clocks(t);
  const throttle = new Throttle(new Lag(), 10);
  await assert.rejects(throttle.attempt(() => {
    advance(10);
    throw new Error('timeout expired');
  }));
  assert.ok(!throttle.holds(performance.now() / 1000, false));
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

for (const [state, fault, intervals] of [
  ['hung', never, 2], ['down', () => Promise.reject(new Error('reset')), 1], ['denied', () => Promise.reject(serverError('42501')), 1],
]) {
  test(`a heartbeat takes another connection if the listening one is ${state}`, async (t) => {
    const advance = clocks(t, { stopped: true }); // no retry becomes due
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

test('a call that is denied replaces the idle connections, which may have the same revoked role', async (t) => {
  const db = new Database(configure({ url, queues: ['default'] }));
  t.after(() => db.close());
  const old = [await db.own.acquire({}), await db.own.acquire({})];
  for (const client of old) db.own.release(client);
  await assert.rejects(db.queryOwn('do $$ begin raise insufficient_privilege; end $$'), { code: '42501' });
  assert.ok(!old.includes(await db.own.acquire({})));
});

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
    t.mock.method(pg.Client.prototype, 'connect', never);
    await perform('report');
  });
});

/**
 * Stops the clocks, and gives the first poll a lag of that many seconds. Calls get no reply if they match unanswered,
 * or if their connection was used before silence().
 */
function network(t, lag, unanswered) {
  const advance = clocks(t, { stopped: true });
  const used = new Set();
  const hung = [];
  let dead = new Set();
  intercept(t, '', Infinity, async (send, sql, client) => {
    used.add(client);
    if (dead.has(client) || unanswered?.test(sql)) {
      hung.push(sql);
      await once(client, 'end');
    }
    const results = await send();
    if (sql.includes('pgqueue.poll')) {
      advance(lag);
      lag = 0;
    }
    return results;
  });
  return {
    advance,
    silence: () => { dead = new Set(used); },
    hangs: (name) => eventually(() => hung.some((sql) => sql.includes(`pgqueue.${name}`))),
  };
}

for (const mode of ['url', 'pool']) {
  test(`with a ${mode}, one late reply makes no task wait for another's transaction`, async (t) => {
    network(t, 1.5);
    let open = 0;
    const meet = ({ transaction }) => transaction(() => {
      open++;
      return eventually(() => open === 4);
    });
    await withWorker({ pool: mode === 'pool' ? newPool(t) : undefined }, { meet }, async () => {
      await Promise.all((await enqueueMany(pool, Array(4).fill({ taskName: 'meet' }))).map(resultOf));
    });
  });
}

test('one late reply does not extend the timeout of a poll on a dead connection', async (t) => {
  const { advance, silence, hangs } = network(t, 1.5);
  await withWorker({}, { ok }, async () => {
    await until("poll_state = 'waiting' from pgqueue.lease");
    silence();
    const receipt = await enqueue(pool, 'ok');
    await hangs('poll');
    advance(10.1);
    await resultOf(receipt);
  });
});

test('one late reply does not extend the timeout of the last call at a shutdown', async (t) => {
  const { advance, hangs } = network(t, 1.5, /close_lease/);
  let stopped = false;
  const running = withWorker({ lease: 6, grace: 0.1 }, { ok }, () => perform('ok')).finally(() => { stopped = true; });
  await hangs('close_lease');
  advance(2.1);
  await eventually(() => stopped).finally(() => advance(6));
  await running;
});

test("a heartbeat avoids a dead idle connection while the application's pool answers", async (t) => {
  const { advance, silence } = network(t, 0);
  const db = new Database(configure({ pool: newPool(t), queues: ['default'], lease: 300 }));
  const heartbeats = new Heartbeats(db, { query: never }); // the listener is hung
  await db.queryOwn('select 1');
  silence();
  void heartbeats.send('select 1 as result');
  advance(100);
  await db.query('select 1', { small: true });
  let reply;
  void heartbeats.send('select 2 as result').then((result) => { reply = result; });
  await eventually(() => reply === 2).finally(() => db.close());
});

for (const late of [false, true]) {
  test(`on a slow server, a poll waits for the session that has polled${late ? ', but only for a while' : ''}`, async (t) => {
    const db = new Database(configure({ url, queues: ['default'] }));
    t.after(() => db.close());
    const polled = await db.own.acquire({ poll: true });
    const other = await db.own.acquire({});
    db.own.release(other);
    t.mock.getter(db.lag, 'seconds', () => 1);
    t.mock.timers.enable();
    const next = db.own.acquire({ poll: true });
    t.mock.timers.tick(late ? 4000 : 3999);
    t.mock.timers.reset();
    if (late) await next;
    db.own.release(polled);
    assert.ok(await next === (late ? other : polled));
  });
}
