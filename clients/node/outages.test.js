// Tests what counts as an outage, and that no finished work is repeated after one.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import pg from 'pg';
import { eventually, intercept, newPool, perform, pool, recorder, resultOf, rows, until, url, withWorker } from './fixture.js';
import { isBadValue, isDisconnect, isTransient } from './worker/errors.js';
import { awaitResult, enqueue, enqueueMany, Worker } from './worker/index.js';
import { Lag } from './worker/lag.js';
import { Throttle } from './worker/throttle.js';
import { backoff } from './worker/time.js';

const { cases, limits } = JSON.parse(readFileSync(new URL('../../integration/testdata/outage_vectors.json', import.meta.url), 'utf8'));
const serverError = (code, fields) => Object.assign(new Error(`error ${code}`), { code, severity: 'ERROR' }, fields);
const diskFull = () => Promise.reject(serverError('53100'));
const tasks = () => rows('select status, attempt from pgqueue.task');

/** Returns a function that moves the worker's clock forward by some seconds. */
function shiftClock(t) {
  const now = performance.now.bind(performance);
  let shift = 0;
  t.mock.method(performance, 'now', () => now() + shift);
  return (seconds) => { shift += 1000 * seconds; };
}

test('one rule says what an outage is', () => {
  for (const { code, severity, outage, name } of cases) {
    const error = serverError(code, { severity });
    assert.deepEqual([isTransient(error), isDisconnect(error), isDisconnect({ original: error })], [outage, outage, outage], name);
    if (code !== 'XX000') assert.equal(isTransient(serverError(code, { severity: 'ВАЖНО' })), outage, `${name}, in another language`);
  }
});

test('a limit of the server is no refused value', () => {
  for (const { routine, refused, name } of limits) assert.equal(isBadValue(serverError('54000', { routine })), refused, name);
});

test('the pause doubles up to a limit', (t) => {
  t.mock.method(Math, 'random', () => 1);
  assert.deepEqual([backoff(1, 30), backoff(2, 30), backoff(2000, 300), backoff(20, 6)], [0.05, 0.1, 5, 1]);
});

test('a full Supavisor causes a pause before the next connection', async () => {
  for (const message of ['Max client connections reached', 'MaxClientsInSessionMode: max clients reached - in Session mode']) {
    const throttle = new Throttle(new Lag(), 10);
    await assert.rejects(throttle.attempt(() => Promise.reject(serverError('XX000', { severity: 'FATAL', message }))));
    assert.ok(throttle.active, message);
  }
});

test("a step's save is repeated for longer than the lease's length, and after the task's timeout", async (t) => {
  const advance = shiftClock(t);
  let runs = 0;
  intercept(t, 'save_step', 4, async () => {
    const [[renewed]] = await rows('select renewed_at::text from pgqueue.lease');
    advance(101);
    await until('max(renewed_at) > $1 from pgqueue.lease', renewed);
    throw serverError('58000', { severity: 'FATAL' });
  });
  await withWorker({ lease: 300 }, { charge: ({ steps }) => steps.run('charge', () => ++runs) }, async () => {
    assert.equal(await perform('charge', null, { timeout: 60, backoff: 0.001 }), 1);
  });
});

test("a step's save that always times out fails the attempt", async (t) => {
  const { query } = pg.Client.prototype;
  t.mock.method(pg.Client.prototype, 'query', function slowSave(call, ...rest) {
    const text = call.text?.replace('from pgqueue.save_step', 'from pg_sleep(3600), pgqueue.save_step');
    return query.call(this, text ? { ...call, text } : call, ...rest);
  });
  await withWorker({ lease: 3 }, { charge: ({ steps }) => steps.run('charge', () => 1) }, async () => {
    await assert.rejects(perform('charge', null, { maxAttempts: 1 }), { status: 'FAILED', message: /statement timeout/ });
  });
});

for (const [code, maxAttempts] of [['25006', 1], ['25006', 10], ['42501', 10]]) {
  test(`an outcome is written after the error ${code} has outlasted the lease, with maxAttempts ${maxAttempts}`, async (t) => {
    const advance = shiftClock(t);
    let [runs, tries, down] = [0, 0, false];
    intercept(t, 'pgqueue.', Infinity, (send, sql) => {
      if (down && sql.includes('pgqueue.complete')) tries++;
      return down ? Promise.reject(serverError(code)) : send();
    });
    const charge = () => {
      down = !runs;
      return ++runs;
    };
    await withWorker({}, { charge }, async () => {
      const receipt = await enqueue(pool, 'charge', null, { maxAttempts });
      await eventually(() => tries);
      advance(60);
      await rows("update pgqueue.lease set expires_at = now() - interval '1 hour'");
      await eventually(() => tries > 6);
      down = false;
      assert.equal(await resultOf(receipt), 1);
    });
    assert.deepEqual(await tasks(), [['SUCCESSFUL', 1]]);
  });
}

test('outcomes that could not be written share their next statement', async (t) => {
  const calls = [];
  intercept(t, 'pgqueue.complete', Infinity, (send, sql) => (calls.push(sql) <= 3 ? diskFull() : send()));
  const receipts = await enqueueMany(pool, Array(10).fill({ taskName: 'ok' }));
  await withWorker({}, { ok: () => 1 }, () => Promise.all(receipts.map(resultOf)));
  assert.equal(calls.length, 4);
});

test('an outcome whose error lasts does not block the others, even if that looks like an outage', async (t) => {
  const [first, ...others] = await enqueueMany(pool, Array(3).fill({ taskName: 'ok' }));
  let lasting = true;
  intercept(t, 'pgqueue.complete', Infinity, (send, sql) => (lasting && sql.includes(first.taskId) ? Promise.reject(serverError('53200')) : send()));
  await withWorker({ shutdown: 0.01, grace: 0.01 }, { ok: () => 1 }, async () => {
    await Promise.all(others.map(resultOf));
    lasting = false;
    await resultOf(first);
  });
});

for (const exitWhenEmpty of [false, true]) {
  test(`after an outage, other workers get time for a heartbeat, with exitWhenEmpty ${exitWhenEmpty}`, async (t) => {
    const advance = shiftClock(t);
    await enqueue(pool, 'other', null, { maxAttempts: 1 });
    await rows("select from pgqueue.claim(pgqueue.open_lease('other'))");
    let [polls, reaps, down] = [0, 0, true];
    intercept(t, 'pgqueue.', Infinity, async (send, sql) => {
      const poll = sql.includes('pgqueue.poll');
      if (down && (poll || sql.includes('run_job'))) throw serverError('25006');
      if (poll) polls++;
      if (/reap_lost|job => 'reap'/.test(sql)) reaps++;
      return send();
    });
    const logger = recorder();
    await withWorker({ logger, exitWhenEmpty, lease: 300, poll: 0.05 }, { ok: () => 1 }, async () => {
      await eventually(() => logger.lines.some(({ message }) => message.startsWith('retrying')));
      await rows("update pgqueue.lease set expires_at = now() - interval '1 hour' where worker = 'other'");
      down = false;
      await eventually(() => polls > 40);
      assert.equal(reaps, 0);
      advance(10);
      await until("status = 'LOST' from pgqueue.task");
    });
    assert.ok(polls > 40);
  });
}

test('a shutdown ends the repeats of outcomes and saves', async (t) => {
  let tries = 0;
  intercept(t, '', Infinity, (send, sql) => (/pgqueue\.(complete|save_step|close_lease)/.test(sql) && ++tries ? diskFull() : send()));
  await enqueueMany(pool, [{ taskName: 'ok' }, { taskName: 'step' }]);
  const logger = recorder();
  const worker = new Worker({ url, queues: ['default'], lease: 3600, shutdown: 0.01, grace: 0.01, logger },
    { ok: () => 1, step: ({ steps }) => steps.run('a', () => 1) });
  const running = worker.run();
  await eventually(() => tries > 4);
  await Promise.all([worker.stop(), assert.rejects(running, { code: '53100' })]);
  await eventually(() => logger.lines.some(({ message }) => message.includes('could not be written')));
});

test('a task that a shutdown has stopped is no orphan', async (t) => {
  const advance = shiftClock(t);
  const calls = [];
  let stopped = false;
  intercept(t, 'pgqueue.', Infinity, async (send, sql) => {
    const results = await send();
    if (stopped) calls.push(sql);
    if (sql.includes('pgqueue.heartbeat')) results.at(-1).rows[0].result.server_changed = true;
    return results;
  });
  const listings = () => calls.filter((sql) => sql.includes('task_ids')).length;
  const handlers = {
    async prompt({ signal }) {
      void worker.stop();
      await once(signal, 'abort');
      stopped = true;
      throw signal.reason;
    },
    async slow() {
      await eventually(() => stopped);
      advance(101);
      await eventually(() => listings() > 1);
    },
  };
  await enqueueMany(pool, [{ taskName: 'prompt' }, { taskName: 'slow' }]);
  const worker = new Worker({ url, queues: ['default'], lease: 300, shutdown: 0.01, grace: 600, logger: recorder() }, handlers);
  await worker.run();
  assert.deepEqual(calls.filter((sql) => sql.includes('hand_back')), []);
});

test('after a handler was stopped for a lost run, close_lease returns the orphans and keeps the other tasks', async (t) => {
  const advance = shiftClock(t);
  const [lost, kept] = await enqueueMany(pool, [{ taskName: 'lost' }, { taskName: 'kept' }]);
  const calls = [];
  intercept(t, 'pgqueue.', Infinity, async (send, sql) => {
    calls.push(sql);
    const results = await send();
    if (!sql.includes('pgqueue.heartbeat')) return results;
    const { result } = results.at(-1).rows[0];
    result.server_changed = true;
    if (sql.includes(lost.taskId)) Object.assign(result, { lost_ids: [lost.taskId], lost_numbers: [1] });
    return results;
  });
  let runs = 0;
  const handlers = {
    async lost({ signal }) {
      if (runs++) return;
      advance(101);
      await once(signal, 'abort');
      advance(2);
      throw signal.reason;
    },
    kept: () => eventually(() => runs > 1),
  };
  await withWorker({ lease: 300 }, handlers, () => resultOf(kept));
  assert.deepEqual(calls.filter((sql) => sql.includes('hand_back')), []);
  assert.deepEqual(await rows('select lease_number from pgqueue.task where id = $1', kept.taskId), [[1]]);
});

test('a refused result is not sent again, and a full queue of notifications is no refusal', async (t) => {
  await withWorker({}, { ok: () => 1 }, async () => {
    intercept(t, 'pgqueue.complete', 1, () => Promise.reject(serverError('54000', { routine: 'PreCommit_Notify' })));
    assert.equal(await perform('ok'), 1);
    intercept(t, 'pgqueue.complete', 1, () => Promise.reject(serverError('22023')));
    await assert.rejects(perform('ok'), { status: 'DISCARDED', message: /cannot be stored/ });
  });
});

test('a wait outlasts an outage, even on a new pool, but not a password that is wrong from the start', async (t) => {
  const { taskId } = await enqueue(pool, 'done');
  const own = newPool(t);
  const { mock } = t.mock.method(own, 'query');
  const failOnce = (code) => mock.mockImplementationOnce(() => Promise.reject(serverError(code, { severity: 'FATAL' })));
  failOnce('28P01');
  await assert.rejects(awaitResult(own, taskId), { code: '28P01' });
  failOnce('57P03');
  const waiting = awaitResult(own, taskId);
  await Promise.race([waiting, eventually(() => mock.callCount() > 3)]);
  failOnce('28P01');
  await rows("select pgqueue.complete(id, lease_number, '1') from pgqueue.claim(pgqueue.open_lease('test'))");
  assert.equal(await waiting, 1);
});
