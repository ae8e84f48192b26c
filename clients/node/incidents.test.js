// Tests a worker through a full pool, lost connections and shutdowns, at moments that TestExampleConformance cannot choose.
import assert from 'node:assert/strict';
import { EventEmitter, on, once } from 'node:events';
import { test } from 'node:test';
import pino from 'pino';
import { FULL_POLL, intercept, newPool, perform, pool, recorder, resultOf, rows, until, url, withWorker } from './fixture.js';
import { awaitResult, connect, Discard, enqueue, enqueueMany, Worker } from './worker/index.js';

const one = ({ transaction }) => transaction(async () => 1);
const bug = ({ payload }) => payload.email;
const lost = () => Promise.reject(new Error('Connection terminated unexpectedly'));
const openLeases = async () => (await rows('select count(*)::int from pgqueue.lease where closed_at is null'))[0][0];

test('a full pool delays no step, and costs few connections, which get its hooks', async (t) => {
  let [opened, verified] = [0, 0];
  const own = newPool(t, { max: 1, verify: (_, done) => done(void verified++) }).on('connect', () => opened++);
  const held = await own.connect();
  const receipts = await enqueueMany(pool, Array(60).fill({ taskName: 'step' }));
  await withWorker({ pool: own, concurrency: 60 }, { step: ({ steps }) => steps.run('a', () => 1) },
    () => Promise.all(receipts.map(resultOf))).finally(() => held.release());
  assert.ok(opened < 30, `${opened} connections`);
  assert.equal(verified, opened);
});

test('beside a full pool, calls that hang do not block the others', async (t) => {
  const own = newPool(t, { max: 1 });
  const held = await own.connect();
  const events = new EventEmitter();
  const passed = once(events, 'passed');
  intercept(t, 'set_progress', 4, (send) => passed.then(send));
  const receipts = await enqueueMany(pool, Array(5).fill({ taskName: 'report' }));
  await withWorker(
    { pool: own },
    { report: (task) => task.setProgress(1).then(() => events.emit('passed')) },
    async () => {
      assert.equal((await Promise.all(receipts.map(resultOf))).filter(Boolean).length, 1);
    },
  ).finally(() => held.release());
});

test('connections that fail as the pool hands them over cost no attempt', async (t) => {
  let stale = 0;
  const own = newPool(t).on(
    'acquire',
    (client) => stale-- > 0 && process.nextTick(() => client.emit('error', new Error('restart'))),
  );
  const handler = (task) => {
    stale = 8;
    return one(task);
  };
  await withWorker({ pool: own }, { handler }, async () =>
    assert.equal(await perform('handler', null, { maxAttempts: 1 }), 1),
  );
  await withWorker({ pool: own }, { handler }, () => {});
  assert.equal(own.listenerCount('error'), 1);
});

test('a transaction begins after several stale connections', (t) => {
  intercept(t, 'begin isolation', 3, lost);
  return withWorker({}, { one }, async () => assert.equal(await perform('one', null, { maxAttempts: 1 }), 1));
});

for (const [moment, count] of [['open_lease', 1], ['pgqueue.poll', 1], ['pgqueue.complete', 1], ['complete_many', 2]]) {
  test(`stop during ${moment} waits until nothing is left`, async (t) => {
    await enqueueMany(pool, Array(count).fill({ taskName: 'one' }));
    const logger = recorder();
    const ends = [];
    const together = (task) => one(task).then(() => new Promise((resolve) => { // only such outcomes make a batch
      if (ends.push(resolve) === count) for (const end of ends) end(1);
    }));
    const worker = new Worker({ url, queues: ['default'], logger }, { one: together });
    await new Promise((resolve, reject) => {
      intercept(t, moment, 1, (send) => {
        resolve(worker.stop());
        return send();
      });
      worker.run().catch(reject);
    });
    assert.equal(await openLeases(), 0);
    assert.match((await rows('select distinct status, attempt from pgqueue.task')).join(), /^(READY,0|SUCCESSFUL,1)$/);
    assert.deepEqual(logger.lines.filter(({ level }) => level === 'error'), []);
  });
}

test('a full worker polls at its timer, when it loses or regains notifications, and when it stops', { timeout: 60_000 }, async (t) => {
  const events = new EventEmitter();
  const polls = on(events, 'poll');
  const waits = async () => (await polls.next()).value[0];
  const timers = [0.01, 0.01];
  intercept(t, 'pgqueue.poll', Infinity, async (send, sql) => {
    const results = await send();
    const full = FULL_POLL.test(sql);
    results.at(-1).rows.at(-1).next_poll = (full && timers.pop()) || null;
    if (full) events.emit('poll', sql.includes("'6.000 s'"));
    return results;
  });
  await enqueue(pool, 'hold');
  const worker = new Worker(
    { url, queues: ['default'], concurrency: 1, logger: recorder() },
    { hold: () => once(events, 'end') },
  );
  const running = worker.run();
  t.after(() => Promise.all([events.emit('end'), worker.stop(), running]));
  assert.deepEqual([await waits(), await waits(), await waits()], [true, true, true]);
  await until("count(pg_terminate_backend(pid)) > 0 from pg_stat_activity where query ~ '^listen|pgqueue[.]heartbeat' and datname = current_database()");
  assert.deepEqual([await waits(), await waits()], [false, true]);
  worker.stop();
  assert.equal(await waits(), false);
});

test('stop is clean during an outage', async (t) => {
  for (const [call, times, grace, left] of [['open_lease', 1, 60, 0], ['close_lease', 1, 60, 0], ['close_lease', Infinity, 0.01, 1]]) {
    const mock = intercept(t, call, times, lost);
    await withWorker({ grace }, { one }, () => {});
    mock.restore();
    assert.equal(await openLeases(), left);
  }
});

test('a final failure is one error, with its fields in pino', async (t) => {
  const lines = [];
  const logger = pino({ level: 'warn' }, { write: (line) => lines.push(JSON.parse(line)) }).child({});
  const handlers = { bug, unanswered: bug, nul: () => '\0', discard: () => Promise.reject(new Discard('spam')) };
  await withWorker({ logger }, handlers, async () => {
    for (const name of ['bug', 'nul', 'discard']) await assert.rejects(perform(name, null, { maxAttempts: 2, backoff: 0.001 }));
    intercept(t, 'pgqueue.fail_many', 1, (send) => send().then(lost));
    await assert.rejects(perform('unanswered', null, { maxAttempts: 1 }));
  });
  assert.deepEqual(
    lines.filter(({ level }) => level === 50).map((line) => [line.taskName, line.attempt, line.err.type]),
    [
      ['bug', 2, 'TypeError'],
      ['nul', 1, 'Discard'],
      ['unanswered', 1, 'TypeError'],
    ],
  );
  assert.match(lines[0].err.stack, /at bug /);
});

test('the default log has the class and the stack', async (t) => {
  const { mock } = t.mock.method(console, 'error', () => {});
  await withWorker({ logger: undefined }, { bug }, () => assert.rejects(perform('bug', null, { maxAttempts: 1 })));
  assert.match(mock.calls[0].arguments[0], /failed permanently: TypeError: .*at bug /s);
});

test('usage survives a rollback, and a key that the task lacks is only a warning', async () => {
  await rows("select pgqueue.declare_scope('llm', rate => 100, per => '1 hour')");
  const options = { resourceKeys: ['llm'], resourceCosts: { llm: 90 } };
  const ask = ({ transaction, reportUsage }) => transaction(async (db) => {
    await enqueue(db, 'next', null, options);
    await reportUsage({ llm: 10, added: 1 });
    throw new Error('undo');
  }).catch(({ message }) => message);
  const logged = await withWorker({}, { ask }, async () => {
    for (const given of [options, options, {}]) assert.equal(await perform('ask', null, given), 'undo');
  });
  assert.deepEqual(logged.map(({ message }) => /usage of "(\w+)"/.exec(message)?.[1]), ['added', 'llm']);
});

test('awaitResult names an outage at its timeout, and gives up on a client that cannot reconnect', async () => {
  const { taskId } = await enqueue(pool, 'pending');
  await assert.rejects(awaitResult({ query: lost }, taskId, { timeout: 0.01 }), ({ cause }) =>
    /terminated/.test(cause),
  );
  const client = (await connect(url)).on('error', () => {});
  await Promise.all([
    assert.rejects(awaitResult(client, taskId), /not queryable/), until('pg_terminate_backend($1)', client.processID),
  ]);
});
