// Runs the same handlers in a TestTask and in a worker, which must agree.
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { perform, pool, rows, until, withWorker } from './fixture.js';
import { awaitResult, enqueue, NoKey, RetryAfter, sendSignal, Snooze, TestTask } from './worker/index.js';

const parts = (steps, ...payloads) =>
  steps.spawn(
    'parts',
    payloads.map((payload) => ({ taskName: payload ? 'child' : 'unhandled', payload })),
  );
const describe = (error) =>
  [error.constructor.name, ...(error.children?.map((child) => child.result ?? child.status) ?? [])].join();
const child = ({ payload }) => (payload === 'bad' ? Promise.reject(new Error('boom')) : payload);

/** The card fails in the first attempt, which ends after the fallback with the error that toError returns. */
async function fallback({ steps, attempt }, toError) {
  try {
    return await steps.run('card', () => (attempt === 1 ? Promise.reject(new Error('connection reset')) : 'card'));
  } catch (error) {
    await steps.run('invoice', () => {});
    if (attempt === 1) throw toError(error);
    return 'invoice';
  }
}

// Each has a handler, and its result or final status.
const cases = {
  all: [
    async ({ steps }) => (await (await parts(steps, 'a', 'b')).awaitAll(3600)).map(({ result }) => result),
    ['a', 'b'],
  ],
  partial: [
    async ({ steps }) => (await parts(steps, 'a', 'bad')).awaitAll(3600).catch(describe),
    'Unsuccessful,a,FAILED',
  ],
  first: [
    async ({ steps }) => (await parts(steps, null, 'bad')).awaitFirst(3600).catch(describe),
    'Unsuccessful,READY,FAILED',
  ],
  firstSuccess: [async ({ steps }) => (await (await parts(steps, 'bad', null, 'c')).awaitFirstSuccess(3600)).index, 2],
  branches: [
    async ({ steps }) =>
      Promise.all([
        parts(steps, 'a')
          .then((c) => c.awaitFirst(3600))
          .then((c) => c.result),
        steps.run('b', () => 1),
      ]),
    ['a', 1],
  ],
  none: [async ({ steps }) => {
    const children = await parts(steps);
    return [await children.awaitAll(1), await children.awaitFirst(1).catch(describe)];
  }, [[], 'Unsuccessful']],
  timeouts: [async ({ steps }) => {
    const children = await parts(steps, null);
    return [await children.awaitAll(0).catch(describe), await children.awaitAll(0).catch(describe), await steps.awaitSignal('no', 0).catch(describe)];
  }, ['ChildTimeout,READY', 'ChildTimeout,READY', 'SignalTimeout']],
  rejected: [async ({ steps }) => {
    const error = await steps.spawn('wrong', [{ taskName: 'child', priority: 'high' }]).catch(describe);
    await steps.sleep('nap', 0.2);
    return error;
  }, 'InvalidArgumentError'],
  past: [async ({ steps }) => {
    await steps.sleep('nap', -0.2);
    const children = await parts(steps, null);
    return [await children.awaitAll(-Infinity).catch(describe), await steps.awaitSignal('no', -1e10).catch(describe)];
  }, ['ChildTimeout,READY', 'SignalTimeout']],
  sleepOfNaN: [({ steps }) => steps.sleep('nap', NaN), 'FAILED'],
  childInThePast: [({ steps }) => steps.spawn('late', [{ taskName: 'child', delay: -1 }]).catch(describe), 'InvalidArgumentError'],
  signals: [
    async ({ steps }) => String((await steps.awaitAnySignal('any', 3600, ['no', 'go'])).value),
    '9007199254740993',
  ],
  members: [async ({ steps }) => {
    const error = await steps
      .run('any', () => Promise.any([Promise.reject(new RangeError('inner'))]))
      .catch((thrown) => thrown);
    await steps.sleep('nap', 0.2);
    return String(error.errors);
  }, 'RangeError: inner'],
  retried: [
    async ({ steps, attempt }) => [
      await steps.run('a', () => attempt),
      await steps.run('b', () => assert.equal(attempt, 2)),
    ],
    [1, null],
  ],
  wrapped: [(task) => fallback(task, (cause) => new Error('not paid', { cause })), 'card'],
  sibling: [async ({ steps, attempt }) => {
    let thrown;
    const reacted = new Promise((resolve) => { thrown = () => setImmediate(resolve); });
    const mail = steps.run('mail', () => { assert.equal(attempt, 2); return 'sent'; });
    const upload = steps.run('render', () => attempt === 2 || reacted).then(() => steps.run('upload', () => 'done'));
    return Promise.all([mail, upload]).catch(() => { thrown(); throw new RetryAfter(0); });
  }, ['sent', 'done']],
  siblingFinishes: [async ({ steps, attempt }) => {
    if (attempt === 2) return steps.run('ship', () => 'not shipped');
    let thrown;
    const reacted = new Promise((resolve) => { thrown = () => setImmediate(resolve); });
    const other = steps.run('charge', () => reacted).then(() => steps.run('ship', () => 'shipped'));
    return Promise.all([steps.run('declined', () => assert.fail()), other]).finally(() => thrown());
  }, 'shipped'],
  sameMessage: [(task) => fallback(task, ({ message }) => new Error(message)), 'invoice'],
  completed: [(task) => task.transaction((db) => task.complete(db, 7)).then(() => globalThis), 7],
  nested: [(task) => task.transaction(() => task.steps.sleep('nap', 1)), 'FAILED'],
  circular: [() => globalThis, 'DISCARDED'],
};

async function inMemory(handler) {
  const task = new TestTask(handler, null, { maxAttempts: 2, client: {} });
  task.sendSignal('go', 9007199254740993n);
  for (let runs = 0; runs < 5; runs++) {
    const { status, result } = await task.run();
    if (status !== 'READY') return [result ?? status, task.steps.sort()];
    task.advance(1);
    for (const { payload, complete, fail } of task.steps.includes('parts') ? task.children('parts') : []) {
      if (payload) (payload === 'bad' ? fail : complete)(payload);
    }
  }
}

test('TestTask agrees with the database', async () => {
  await rows("select pgqueue.declare_task('child', max_attempts => 1)");
  await withWorker({}, { child, run: (task) => cases[task.payload][0](task) }, () => Promise.all(Object.entries(cases).map(async ([name, [handler, want]]) => {
    const { taskId } = await enqueue(pool, 'run', name, { maxAttempts: 2, backoff: 0.001 });
    if (name === 'signals') await sendSignal(pool, 'go', 9007199254740993n, { taskId });
    const result = await awaitResult(pool, taskId, { timeout: 60 }).catch((error) => error.status);
    const steps = (await rows("select name from pgqueue.list_steps($1) where name <> 'go'", taskId)).flat().sort();
    assert.deepEqual([name, result], [name, want]);
    assert.deepEqual([name, await inMemory(handler)], [name, [want, steps]]);
  })));
});

test('the delays of Snooze and RetryAfter', async () => {
  // Each has the seconds that the handler gives, and those that the task waits. If they are invalid, it waits for its backoff.
  const delays = [[-0.2, 0], [-Infinity, 0], [1e30, 3650 * 86400], [NaN], [undefined], [Infinity]];
  const all = [Snooze, RetryAfter].flatMap((Kind) => delays.map(([given, delay]) => ({ Kind, given, delay })));
  for (const { Kind, given } of all.filter(({ delay }) => delay === undefined)) {
    assert.throws(() => new Kind(given), { name: 'InvalidArgumentError' });
  }
  const run = ({ payload, leaseNumber }) => (leaseNumber === 1 ? Promise.reject(new all[payload].Kind(all[payload].given)) : 'again');
  await withWorker({}, { run }, () => Promise.all(all.map(async ({ Kind, given, delay }, i) => {
    let message = Kind === Snooze ? undefined : 'no reason given';
    if (delay === undefined) message = `the delay is ${Number(given)}, it must be a finite number of seconds`;
    const tested = await new TestTask(run, i).run();
    assert.deepEqual([Kind, given, tested.delay, tested.error?.message], [Kind, given, delay, message]);

    const { taskId } = await enqueue(pool, 'run', i, { backoff: 0.001 });
    await until(`${delay ? "run_after > now() + interval '3649 days'" : "status = 'SUCCESSFUL'"} from pgqueue.task_view where id = $1`, taskId);
    const errors = await rows('select error from pgqueue.list_attempts($1) where error is not null', taskId);
    assert.deepEqual([Kind, given, errors[0]?.[0]], [Kind, given, message]);
  })));
});

test('a wait is checked again, unless a step depends on it', async () => {
  for (const [compensate, want] of [[false, 'SUCCESSFUL'], [true, 'READY']]) {
    const task = new TestTask(async ({ steps }) => (await parts(steps, 'a')).awaitAll(60).catch(async (error) => {
      if (compensate) await steps.run('refund', () => {});
      throw error;
    }));
    await task.run();
    task.children('parts')[0].fail('boom');
    assert.match((await task.run()).error.message, /1 of 1 children.*boom/);
    task.children('parts')[0].complete();
    assert.equal((await task.run()).status, want);
  }
});

test('the clock, saved steps, progress and usage', async () => {
  const task = new TestTask(async ({ steps, setProgress, reportUsage }) => {
    await setProgress(await steps.transaction('read', assert.fail));
    await reportUsage({ llm: 3 });
    await steps.awaitSignal('paid', 60);
  });
  assert.match((await task.run()).error.message, /option client/);
  task.saveStep('read', 5);
  await task.run();
  task.advance(45);
  assert.deepEqual([await task.run(), task.progress, task.usage], [{ status: 'READY', delay: 15 }, 5, { llm: 3 }]);
  task.advance(15);
  assert.equal(task.sendSignal('paid'), 'TOO_LATE');
  assert.equal(describe((await task.run()).error), 'SignalTimeout');
});

test('an encrypted value reaches neither a handler nor awaitResult', async () => {
  const envelope = { $pgqueue: `v1:${createHash('sha256').update('k:d').digest('hex').slice(0, 16)}`, key: 'k', digest: 'd', data: '' };
  const task = new TestTask(async ({ steps }) => (await (await parts(steps, 'a')).awaitFirst(60)).result);
  await task.run();
  task.children('parts')[0].complete(envelope);
  assert.ok((await task.run()).error instanceof NoKey);
  task.saveStep('secret', envelope);
  assert.deepEqual(await task.run(), { status: 'READY', delay: 30 });

  const { taskId } = await enqueue(pool, 'secret');
  await rows("select pgqueue.complete(id, lease_number, $1) from pgqueue.claim(pgqueue.open_lease('test'))", envelope);
  await assert.rejects(awaitResult(pool, taskId), NoKey);
});

test('a snooze repeats the step that is its cause, and logs other failed steps', async () => {
  const calls = [];
  const run = async ({ steps, leaseNumber }) => {
    const fail = (name) => steps.run(name, () => assert.fail(String(calls.push(name)))).catch((error) => error);
    await fail('card');
    const cause = await fail('mail');
    await steps.run('report', () => {});
    if (leaseNumber < 3) throw new Snooze(0, leaseNumber === 1 ? { cause } : undefined);
  };
  const logged = await withWorker({}, { run }, () => perform('run'));
  assert.deepEqual(calls, ['card', 'mail', 'mail']);
  assert.match(logged.map(({ message }) => message).join(), /snoozes, and these failed steps do not run again: "card"/);
});
