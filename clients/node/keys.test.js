// Tests that no enqueue path skips or blurs a key silently.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { perform, pool, recorder, resultOf, rows, until, withWorker } from './fixture.js';
import { declareSchedules, declareTask, enqueue, enqueueMany, LongDecimal, TestTask } from './worker/index.js';

class Private {
  #id = 1;
  get id() { return this.#id; }
}

const emptied = [
  new Set([1]), Object.assign(new Map([[1, 2]]), { label: 1 }), new Private(), [1].values(), NaN, new Date(NaN), Symbol(), Promise.resolve(1),
  new URLSearchParams('a=1'), new Headers({ a: '1' }), new FormData(), new Error('a'), /a/, new ArrayBuffer(1),
];
const losses = [...emptied.map((value) => ({ payload: { ids: [value] } })), { metadata: new Map([[1, 2]]) }, { payload: new Response() }];
const mistakes = [{ activeKey: undefined }, { windowKey: null }, { sequenceKey: undefined }];
const plain = { payload: [{}, [], null, { note: undefined }, new Date(0), 2n ** 70n, new LongDecimal('0.5'), Buffer.from('a')] };

const paths = {
  enqueue: ({ taskName, payload, ...request }, options) => enqueue(pool, taskName, payload, { ...request, ...options }),
  enqueueMany: (request, options) => enqueueMany(pool, [request], options),
  declareSchedules: (task, options) => declareSchedules(pool, 'shop', [{ name: 'a', every: 3600, task }], options),
};

/** Sends a correct request, an empty key, each loss of data and each mistake twice, and checks what is thrown and logged. */
async function check(send, { strictKeys, logger }) {
  await send({ taskName: 'mail', ...plain });
  await assert.rejects(send({ taskName: 'mail', activeKey: '' }), /active_key is empty/);
  for (const loss of losses) await assert.rejects(send({ taskName: 'mail', ...loss }), { name: 'InvalidArgumentError' });
  for (const mistake of [...mistakes, ...mistakes]) {
    const sent = send({ taskName: 'mail', ...mistake });
    await (strictKeys ? assert.rejects(sent, { name: 'InvalidKeyError' }) : sent);
  }
  assert.equal(logger.lines.filter(({ taskName }) => taskName === 'mail').length, strictKeys ? 0 : mistakes.length);
}

test('a window below 1 ms is rejected', async () => {
  const declare = ({ taskName, windowLength }, options) =>
    declareTask(pool, taskName, { windowKeyRequired: true, windowLength }, options);
  for (const path of [...Object.values(paths), declare]) {
    const send = (windowLength) => path({ taskName: 'tiny', windowKey: 'k', windowLength }, {});
    await send(0.001);
    await assert.rejects(send(0.0009), { name: 'InvalidWindowError', message: /windowLength is 0.0009, it must be at least 1 ms/ });
  }
});

for (const strictKeys of [false, true]) {
  for (const [name, path] of Object.entries(paths)) {
    test(`${name} with strictKeys ${strictKeys}`, () => {
      const options = { strictKeys, logger: recorder() };
      return check((request) => path(request, options), options);
    });
  }

  for (const name of ['spawn', 'enqueue']) {
    test(`${name} in a handler, with the worker's strictKeys ${strictKeys}`, async () => {
      const options = { strictKeys, logger: recorder() };
      let step = 0;
      const parent = ({ steps }) => check(paths[name] ?? ((request) => steps.spawn(`${step++}`, [request])), options);
      await withWorker(options, { parent }, () => perform('parent', null, { maxAttempts: 1 }));
      assert.deepEqual(await rows("select count(*)::int from pgqueue.task where name = 'mail'"), [[strictKeys ? 1 : 1 + 2 * mistakes.length]]);
    });
  }
}

test('TestTask takes strictKeys', async () => {
  const task = new TestTask(({ steps }) => steps.spawn('a', [{ taskName: 'mail', activeKey: undefined }]), null, {
    strictKeys: true,
  });
  assert.match((await task.run()).error.message, /^requests\[0\]: .*activeKey is undefined/);
});

test('a request that falls back to a former template is logged once', async () => {
  await pool.query("select pgqueue.declare_task('moved', active_key_template => 'order:{$.id}', release => 1)");
  await pool.query("select pgqueue.declare_task('moved', active_key_template => 'v2:{$.shop_id}:{$.id}', release => 2)");
  const request = { taskName: 'moved', payload: { shop: 'eu', id: 1 } };
  const spawn = (child, options) =>
    withWorker(options, { parent: ({ steps }) => steps.spawn('s', [child]).then(() => null) }, () => perform('parent'));
  for (const path of [paths.enqueue, paths.enqueueMany, spawn]) {
    const logger = recorder();
    await path(request, { logger });
    await path(request, { logger });
    assert.equal(logger.lines.filter(({ message }) => /from the former order:/.test(message)).length, 1);
  }
});

test('key templates', async () => {
  await declareTask(pool, 'ship', { activeKeyTemplate: 'order:{$.shop}:{$.id}' });
  await declareTask(pool, 'hook', { windowKeyTemplate: '{$.shop}:{$.id}', windowLength: 60 });
  await enqueue(pool, 'ship', { shop: 'a', id: 1 }, { activeKey: 'order:a:1' });
  const requests = ['ship', 'hook', 'hook'].map((taskName) => ({ taskName, payload: { shop: 'a', id: 1 } }));
  assert.deepEqual(
    (await enqueueMany(pool, requests)).map((receipt) => receipt.duplicateMatch),
    ['ACTIVE', null, 'WINDOW'],
  );
  await assert.rejects(enqueue(pool, 'hook', { id: 1 }), { name: 'KeyRequiredError' });
  await assert.rejects(declareTask(pool, 'hook'), { name: 'InvalidStateError' });
  await declareTask(pool, 'hook', { knownSettings: ['window_key'] });
  assert.equal((await enqueue(pool, 'hook', { id: 1 })).disposition, 'CREATED');
});

test('a declaration logs the key that it omits, once', async () => {
  const logger = recorder();
  for (const settings of [{ activeKeyRequired: true }, { activeKeyRequired: true }, { priority: 1 }, { priority: 1 }]) {
    assert.deepEqual(await declareTask(pool, 'omit', settings, { logger }), []);
  }
  for (const name of 'abb') await declareSchedules(pool, 'app', [{ name, every: 3600, task: { taskName: 'omit' } }], { logger });
  assert.deepEqual(
    logger.lines.map(({ message }) => /omits: (.*)\. To keep/.exec(message)[1]),
    ['active_key', '["a"]'],
  );
});

test('a delay of zero makes a waiting task due', async () => {
  for (const delay of [3600, 0]) await enqueue(pool, 'sync', null, { activeKey: 'k', onDuplicate: 'LATEST', delay });
  assert.deepEqual(await rows('select run_after <= now() from pgqueue.task_view'), [[true]]);
});

test('only a handler that gets itself back is warned, and both remedies work', async (t) => {
  const again = async (db, { name }, options) =>
    (await enqueue(db, name, null, { activeKey: 'k', delay: 3600, ...options })).disposition;
  const handlers = {
    single: async (task) => [await again(pool, task), await again(pool, task)],
    batch: ({ transaction }) => transaction((db) => enqueueMany(db, [{ taskName: 'batch', activeKey: 'k' }])),
    latest: (task) => again(pool, task, { onDuplicate: 'LATEST' }),
    completed: (task) => task.transaction((db) => task.complete(db).then(() => again(db, task))),
    outside: () => until('count(*) = 1 from shop_order'),
  };
  const { mock } = t.mock.method(console, 'warn');
  const logged = await withWorker({}, handlers, async () => {
    for (const name of ['single', 'batch', 'latest', 'completed']) await perform(name, null, { activeKey: 'k' });
    const receipt = await enqueue(pool, 'outside', null, { activeKey: 'k' });
    await until("status = 'RUNNING' from pgqueue.task where name = 'outside'");
    assert.equal(await again(pool, { name: 'outside' }), 'REUSED');
    await rows('insert into shop_order (id) values (1)');
    await resultOf(receipt);
  });
  assert.deepEqual([logged.map(({ taskName }) => taskName), mock.callCount()], [['single', 'batch'], 0]);
  assert.match(logged[0].message, /own active key.*LATEST/);
  assert.deepEqual(await rows("select name from pgqueue.task where status = 'READY' order by 1"), [['completed'], ['latest']]);
});
