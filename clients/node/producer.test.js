// Tests the functions that take a db: enqueues, signals and declarations.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { pool, rows, until, url } from './fixture.js';
import { openLibraries } from './libraries-fixture.js';
import * as pgqueue from './worker/index.js';

const { declareSchedules, declareTask, enqueue, enqueueMany, sendSignal } = pgqueue;
const { transactions, pools: instances, builder, kysely, close } = await openLibraries(url);

after(close);

for (const [name, transaction] of Object.entries(transactions)) {
  test(`awaitResult does not wait in a transaction of ${name}`, () => transaction(async (db) => {
    const { taskId } = await enqueue(db, 'mail');
    await assert.rejects(pgqueue.awaitResult(db, taskId, { timeout: 20 }), { name: 'InvalidStateError', message: /^commit before/ });
  }));

  test(`a task commits with a transaction of ${name}`, async () => {
    const place = 'insert into shop_order (id) values (1)';
    const committed = async () =>
      (await rows('select (select count(*) from shop_order), (select count(*) from pgqueue.task)')).join();

    await assert.rejects(transaction(async (db, execute) => {
      await execute(place);
      await enqueue(db, 'mail');
      await enqueueMany(db, [{ taskName: 'mail' }]);
      throw new RangeError('undo');
    }), RangeError);
    assert.equal(await committed(), '0,0');

    const payload = ["'); \\u0000 é 😀 $1 ? :a"];
    const window = { windowKey: 'why?', windowLength: 30 * 86400, resourceKeys: ['a"', 'b,'] };
    let receipt;
    await transaction(async (db, execute) => {
      receipt = await enqueue(db, 'mail', payload, window);
      const conflict = await enqueue(db, 'mail', 'another', window).catch((error) => error);
      assert.ok(conflict instanceof pgqueue.ConflictError);
      assert.deepEqual([conflict.code, conflict.detail.task_id], ['PQ001', receipt.taskId]);
      await assert.rejects(sendSignal(db, 'paid', 1, { taskName: 'mail', activeKey: 'none' }), pgqueue.UnknownTaskError);
      assert.equal((await sendSignal(db, 'paid', [1], { taskId: receipt.taskId })).disposition, 'SENT');
      await execute(place); // the errors have left the transaction usable
      assert.equal(await committed(), '0,0');
    });
    assert.equal(await committed(), '1,1');
    assert.deepEqual(await rows("select id, payload, resource_keys, date_trunc('milliseconds', created_at) from pgqueue.task"),
      [[receipt.taskId, payload, ['a"', 'b,'], receipt.createdAt]]);

    await assert.rejects(transaction(async (db, execute) => { // raised by the server
      await execute('set transaction read only');
      await enqueue(db, 'mail');
    }), pgqueue.StandbyError);
  });

  test(`a task is read, cancelled and retried in a transaction of ${name}`, async () => {
    const runAfter = new Date('2100-01-02T03:04:05.678Z');
    const { taskId } = await enqueue(pool, 'mail', { user_id: 2n ** 70n }, { runAfter, activeKey: 'k' });
    await assert.rejects(transaction(async (db) => {
      assert.equal(await pgqueue.cancel(db, taskId), 'DISCARDED');
      await pgqueue.cancel(db, taskId, { force: true });
    }), pgqueue.InvalidStateError);
    await transaction(async (db) => {
      const task = await pgqueue.getTask(db, taskId);
      assert.deepEqual([task.status, task.runAfter, task.finishedAt, task.activeKey, task.resourceKeys, String(task.payload.user_id)],
        ['READY', runAfter, null, 'k', [], String(2n ** 70n)]);
      assert.equal(await pgqueue.getTask(db, taskId, { namespace: 'other' }), null);
      await pgqueue.cancel(db, taskId);
      assert.deepEqual(await pgqueue.retry(db, taskId, { startOver: true }), { taskId, holdsKey: true, keyHolderId: null, waitingTasks: 0 });
      await assert.rejects(pgqueue.retry(db, undefined), pgqueue.InvalidArgumentError);
    });
    await assert.rejects(transaction((db) => pgqueue.retry(db, taskId, { namespace: 'other' })), pgqueue.UnknownTaskError);
  });

  test(`an enqueue through ${name} runs once, and its receipts keep their order`, async () => {
    const priorities = Array.from({ length: 200 }, (_, i) => (37 * i) % 100);
    await transaction(async (db) => {
      await enqueue(db, 'mail');
      const receipts = await enqueueMany(db, priorities.map((priority) => ({ taskName: 'mail', priority })));
      assert.deepEqual(receipts.map(({ priority }) => priority), priorities);
    });
    assert.deepEqual(await rows('select count(*)::int from pgqueue.task'), [[201]]);
  });

  test(`batches, declarations and their errors pass through ${name}`, async () => {
    const runAfter = new Date('2100-01-02T03:04:05.678Z');
    await transaction(async (db) => {
      await declareTask(db, 'mail', { priority: 3, activeKeyRequired: false }, { release: 2n ** 60n });
      await declareSchedules(db, 'shop', [{ name: 'a', every: 3600, task: { taskName: 'mail' } }]);
      await enqueue(db, 'mail', { id: 2n ** 63n }, { runAfter });
      await enqueueMany(db, [{ taskName: 'mail', payload: { id: 2n ** 63n }, runAfter }]);
    });
    assert.deepEqual(await rows("select payload ->> 'id', priority, run_after from pgqueue.task"), Array(2).fill([`${2n ** 63n}`, 3, runAfter]));
    const batch = (activeKey) =>
      transaction((db) => enqueueMany(db, [{ taskName: 'mail', activeKey }], { wait: false }));
    await assert.rejects(batch(''), (error) => error instanceof pgqueue.InvalidKeyError && error.detail.ordinal === 1);
    await transactions.pg(async (holder) => {
      await enqueue(holder, 'mail', null, { activeKey: 'k' });
      await assert.rejects(batch('k'), pgqueue.RaceError);
    });
  });
}

test('awaitResult outlasts a lost connection of each library', async () => {
  const blocked = "from pg_stat_activity where datname = current_database() and wait_event = 'relation'";
  const { taskId } = await enqueue(pool, 'mail');
  await rows("select pgqueue.complete(id, lease_number, '7') from pgqueue.claim(pgqueue.open_lease('test'))");
  let results;
  await transactions.pg(async (db) => {
    await db.query('lock table pgqueue.task_live');
    results = Promise.all(
      instances.map((instance) => pgqueue.awaitResult(instance, taskId, { timeout: 60 }).catch(String)),
    );
    await until(`count(*) = $1 ${blocked}`, instances.length);
    await rows(`select pg_terminate_backend(pid) ${blocked}`);
  });
  assert.deepEqual(await results, instances.map(() => 7));
});

test('every SQL argument is an option', async () => {
  const [[names]] = await rows("select proargnames[3:] from pg_proc where oid = 'pgqueue.enqueue'::regproc");
  const error = await enqueue(pool, 'mail', null, { active_key: 'k' }).catch((thrown) => thrown);
  const [, options] = error.message.match(/^unknown option active_key, there are: (.*)/);
  assert.deepEqual(
    options.split(', ').sort(),
    names.map((name) => name.replace(/_(.)/g, (_, letter) => letter.toUpperCase())).sort(),
  );
});

test('options', async () => {
  const start = new Date('2100-01-02T03:04:05.678Z');
  const [[groupId]] = await rows('select task_id from pgqueue.open_group($1)', { task_name: 'report' });
  const receipt = await enqueue(pool, 'mail', false, {
    queue: 'q', priority: -3, runAfter: start, scheduledAt: start, expiresAt: new Date('2101-01-01'), maxAttempts: 2,
    backoff: 1.1, maxBackoff: 2, timeout: 3, lease: 40, metadata: 0, fairnessKey: 'f', groupId, wait: false, delay: undefined,
  });
  await enqueue(pool, 'a', null, { delay: 1, delayAtMost: 9, onDuplicate: 'LATEST', activeKey: 'k' });
  await enqueue(pool, 'b', null, { sequenceKey: 's', continueSequence: true, expiresAfter: 60 });
  await enqueue(pool, 'c', null, { windowKey: 'w', windowLength: 60, windowKeyOnly: true });
  await enqueue(pool, 'd', null, { namespace: 'other' });
  assert.deepEqual([receipt.queue, receipt.priority, receipt.runAfter], ['q', -3, start]);
  assert.deepEqual(await rows('select payload, metadata, policy, scheduled_at from pgqueue.task where id = $1', receipt.taskId),
    [[false, 0, { backoff: 1100, max_backoff: 2000, timeout: 3000, lease: 40000, expires_at: Date.parse('2101-01-01') }, start]]);
  assert.deepEqual(await rows("select name from pgqueue.task where namespace = 'other'"), [['d']]);
  await rows("select pgqueue.delete_namespace(namespace => 'other')");
});

test('the times of a receipt do not depend on the settings of the session', () => transactions.pg(async (db) => {
  await db.query("set local datestyle = 'SQL, DMY'");
  const times = ['0001-01-01', '0099-03-01', '1883-01-01 00:00:00.5', '1969-12-31 23:59:59.9995', '2000-02-29 23:59:59.999999',
    '2100-03-01 00:00:00.01', '5000-01-01 00:00:00.001', '9999-12-31 23:59:59.999', '9999-12-31 23:59:59.999999'].map((time) => `${time}Z`);
  for (const time of [...times, 'infinity', '-infinity']) {
    const { taskId } = await enqueue(db, 'mail', null, { activeKey: time });
    const { rows: [stored] } = await db.query(`update pgqueue.task_live set run_after = $2 where id = $1
      returning floor(1000 * extract(epoch from run_after)) as run_after, floor(1000 * extract(epoch from created_at)) as created_at`, [taskId, time]);
    const expected = [stored.run_after, stored.created_at].map((milliseconds) => new Date(Number(milliseconds)).getTime());
    for (const zone of ['UTC', 'America/New_York', 'Asia/Kathmandu', 'Africa/Monrovia', 'Pacific/Kiritimati']) {
      await db.query(`set local timezone = '${zone}'`);
      const single = await enqueue(db, 'mail', null, { activeKey: time });
      for (const { runAfter, createdAt } of [single, ...await enqueueMany(db, [{ taskName: 'mail', activeKey: time }])])
        assert.deepEqual([runAfter.getTime(), createdAt.getTime()], expected, `${time} in ${zone}`);
    }
  }
}));

test('an enqueue is called in the select list, where it costs the server less', async (t) => {
  const query = t.mock.fn((text, values) => pool.query(text, values));
  await enqueue({ query }, 'mail');
  assert.match(query.mock.calls[0].arguments[0], /^select to_json\(pgqueue\.try_enqueue\(/);
});

test('unique', async () => {
  const dispositions = [];
  for (const unique of [true, true, false]) dispositions.push((await enqueue(pool, 'mail', 1, { unique })).disposition);
  assert.deepEqual(dispositions, ['CREATED', 'REUSED', 'CREATED']);
});

test('rejections leave the transaction usable', () => transactions.pg(async (db) => {
  await rows("select pgqueue.declare_task('keyed', active_key_selector => '$.id')");
  const invalid = pgqueue.InvalidArgumentError;
  for (const [kind, { name = 'mail', payload, ...options }] of [
    [pgqueue.InvalidKeyError, { activeKey: '' }],
    [pgqueue.InvalidWindowError, { windowKey: 'w' }],
    [pgqueue.KeyRequiredError, { name: 'keyed', payload: {} }],
    [pgqueue.KeyMismatchError, { name: 'keyed', payload: { id: 1 }, activeKey: '2' }],
    ...['\0', '\\\0', '\ud800', globalThis, () => {}, Promise.resolve(), { '\0': 1 }].map((payload) => [invalid, { payload }]),
    ...[101, 2 ** 31, 1.5, '1'].map((priority) => [invalid, { priority }]),
    ...[-1, Infinity, NaN, '1 hour', Date.now()].map((delay) => [invalid, { delay }]),
    ...[{ name: null }, { activeKey: 42 }, { queue: 'a\0' }, { resourceKeys: 'tenant' }, { runAfter: new Date(NaN) }, { groupId: '7' },
      { wait: 'no' }, { toString: 1 }].map((options) => [invalid, options]),
  ]) {
    await assert.rejects(enqueue(db, name, payload, options), kind);
    assert.equal((await enqueue(db, 'mail')).disposition, 'CREATED');
  }
}));

test('race', () => transactions.pg(async (db) => {
  await enqueue(db, 'mail', null, { activeKey: 'k' });
  const error = await enqueue(pool, 'mail', null, { activeKey: 'k', wait: false }).catch((thrown) => thrown);
  assert.ok(error instanceof pgqueue.RaceError);
  assert.equal(error.detail.cause, 'busy');
}));

test('a LargeInteger is a parameter', async () => {
  const id = new pgqueue.LargeInteger(9007199254740993n);
  await builder('shop_order').insert({ id });
  assert.deepEqual(await kysely.selectFrom('shop_order').select('id').where('id', '=', id).execute(), [{ id: id.text }]);
  assert.deepEqual(await rows('select id from shop_order where id = any ($1)', [id]), [[id.text]]);
});

test('batches', async () => {
  const keyed = { taskName: 'mail', payload: 2n ** 63n, unique: true, delay: 60, resourceKeys: ['a'], resourceCosts: { a: 2 } };
  const requests = [keyed, keyed, { taskName: 'report', after: [1], needsSuccess: false }, { taskName: 'mail', activeKey: '' }];
  await assert.rejects(
    enqueueMany(pool, requests),
    (error) => error instanceof pgqueue.InvalidKeyError && error.detail.ordinal === 4,
  );
  await assert.rejects(enqueueMany(pool, [keyed, { ...keyed, namespace: 'other' }]), /requests\[1\]: unknown option namespace/);
  await assert.rejects(enqueueMany(pool, [null]), pgqueue.InvalidArgumentError);
  await assert.rejects(enqueueMany(url, []), /db must be/);
  assert.deepEqual(await enqueueMany(pool, []), []);
  const outcomes = await enqueueMany(pool, requests, { continueOnConflict: true });
  assert.deepEqual(
    outcomes.map((outcome) => outcome.disposition ?? outcome.code),
    ['CREATED', 'REUSED', 'CREATED', 'PQ006'],
  );
  assert.deepEqual(await rows("select payload::text from pgqueue.task where name = 'mail'"), [['9223372036854775808']]);
});

test('an older release cannot undo a declaration', async () => {
  const logged = [];
  const declare = async (release, settings, schedules) => {
    const options = { release, logger: { warn: (message) => logged.push(message) } };
    return [...await declareTask(pool, 'mail', settings, options), ...await declareSchedules(pool, 'shop', schedules, options)];
  };
  const stored = () =>
    rows('select queue, fairness_key, array(select name from pgqueue.list_schedules()) from pgqueue.task_type');
  assert.deepEqual(await declare(2, { queue: 'new', fairnessKey: 'f' }, [{ name: 'hourly', every: 3600, catchUp: 60, task: { taskName: 'mail' } }]), []);
  assert.deepEqual(await declare(1, { queue: 'old' }, []), logged);
  assert.deepEqual([logged.length, await stored()], [2, [['new', 'f', ['hourly']]]]);
  await declare(2n ** 60n, { queue: 'newer' }, []);
  assert.deepEqual(await stored(), [['newer', null, []]]);
  await assert.rejects(declare(NaN), /release is NaN/);
});

test('an error has the name of its class, unless it sets another', () => {
  for (const [name, Kind] of Object.entries(pgqueue).filter(([, value]) => value.prototype instanceof Error)) {
    assert.equal(new Kind(1).name, name);
    assert.equal(new (class Declined extends Kind {})(1).name, 'Declined');
    assert.equal(Object.assign(new Kind(1), { name: 'Other' }).name, 'Other');
  }
});
