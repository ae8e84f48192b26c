// Tests what only the Node worker has. TestExampleConformance covers the duties of all workers.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { test } from 'node:test';
import pg from 'pg';
import { eventually, FULL_POLL, intercept, newPool, perform, pool, recorder, resultOf, rows, until, url, withWorker } from './fixture.js';
import { awaitResult, Discard, enqueue, enqueueMany, ResultTimeout, RetryAfter, sendSignal, UnknownTaskError, Worker } from './worker/index.js';

const bad = () => assert.fail();
const sql = ({ payload, transaction }) =>
  transaction(async (db) => (await db.query({ text: payload, rowMode: 'array' })).rows[0]);

test('middleware and logger', async () => {
  const wrap = (name) => async (task, next) => `${name}(${await next()})`;
  const error = new Error('outer', { cause: new AggregateError([Object.assign(new Error('inner'), { token: 'secret' })]) });
  error.cause.cause = error;
  const logged = await withWorker({ middleware: [wrap('a'), wrap('b')] }, { ok: () => 1, bad: () => Promise.reject(error) }, async () => {
    assert.equal(await perform('ok'), 'a(b(1))');
    await assert.rejects(perform('bad', null, { maxAttempts: 1 }), { status: 'FAILED', message: /outer$/ });
  });
  assert.deepEqual(logged.map((line) => [line.level, line.taskName, line.attempt, line.error]),
    [['warn', 'bad', 1, error], ['error', 'bad', 1, error]]);
  assert.deepEqual(await rows("select error_trace ~ 'inner', error_trace ~ 'secret' from pgqueue.attempt where error = 'outer'"), [[true, false]]);
});

test('a logger that throws does not lose an outcome', () => withWorker({ logger: { warn: bad, error: bad } }, { bad },
  () => assert.rejects(perform('bad', null, { maxAttempts: 1 }), { status: 'FAILED' })));

test('a result that only the database finds too large', () => {
  const result = Array(4000).fill(1e308);
  return withWorker(
    {},
    { returned: () => result, completed: (task) => task.transaction((db) => task.complete(db, result)) },
    async () => {
      for (const name of ['returned', 'completed'])
        await assert.rejects(perform(name), { status: 'DISCARDED', message: /cannot be stored/ });
    },
  );
});

test('outcomes share a statement, and a locked task delays no other', async (t) => {
  const payloads = ['null', null, '"\\\',{}', [{}], ...Array(20).keys()];
  const [locked, ...others] = await enqueueMany(
    pool,
    [0, ...payloads].map((payload) => ({ taskName: 'echo', payload })),
  );
  const locker = await pool.connect();
  t.after(() => locker.release(true));
  let lock;
  const echo = async ({ payload }) => {
    await (lock ??= locker.query(`begin; select pgqueue.guard(id, lease_number) from pgqueue.task where id = '${locked.taskId}'`));
    return payload;
  };
  await withWorker({ concurrency: 30 }, { echo }, async () => {
    assert.deepEqual(await Promise.all(others.map(resultOf)), payloads);
    assert.deepEqual(await rows('select count(distinct finished_at)::int from pgqueue.task'), [[1]]);
    await locker.query('rollback');
    assert.equal(await resultOf(locked), 0);
  });
});

test('failures share a statement, keep their own details, and do not wait for a locked task', async (t) => {
  const errors = [new Error('locked'), new TypeError('"\\\',{}'), new Discard('NULL'), new RetryAfter(3600, 'later')];
  const [locked] = await enqueueMany(pool, [...errors.keys()].map((payload) => ({ taskName: 'raise', payload, maxAttempts: payload < 3 ? 1 : 2 })));
  const locker = await pool.connect();
  t.after(() => locker.release(true));
  let lock;
  const raise = async ({ payload }) => {
    await (lock ??= locker.query(`begin; select pgqueue.guard(id, lease_number) from pgqueue.task where id = '${locked.taskId}'`));
    throw errors[payload];
  };
  const logged = await withWorker({}, { raise }, async () => {
    await until('count(*) = 3 from pgqueue.attempt');
    assert.deepEqual(await rows('select count(distinct xmin::text)::int from pgqueue.attempt'), [[1]]);
    await locker.query('rollback');
    await assert.rejects(resultOf(locked), { status: 'FAILED' });
  });
  assert.deepEqual(await rows(`select t.status, a.error, a.error_type, strpos(a.error_trace, a.error) > 0, t.run_after > now() + '59 min'
    from pgqueue.task t join pgqueue.attempt a on a.task_id = t.id order by t.payload`),
  ['FAILED', 'FAILED', 'DISCARDED', 'READY'].map((status, i) => [status, errors[i].message, errors[i].name, true, i === 3]));
  assert.deepEqual(logged.filter(({ level }) => level === 'error').map(({ error }) => error), [errors[1], errors[0]]);
});

test('prefetched tasks wait for a slot, and return to the queue behind a slow handler', async () => {
  const receipts = await enqueueMany(pool, [0, 1, 2, 3].map((n) => ({ taskName: 'step', payload: n, priority: -n })));
  const events = [];
  const step = async ({ payload, attempt }) => {
    events.push(payload);
    if (!payload) await until("count(*) = 3 from pgqueue.task where status = 'READY' and lease_number > 0");
    events.push(await payload);
    return attempt;
  };
  await withWorker({ concurrency: 1, prefetch: 5 }, { step }, async () =>
    assert.deepEqual(await Promise.all(receipts.map(resultOf)), [1, 1, 1, 1]),
  );
  assert.equal(events.join(''), '00112233');
});

const setUp = "set search_path = 'shop'";
for (const [name, reused, open] of [
  ['options', true, (config) => new pg.Pool({ ...config, options: '-c search_path=shop' })],
  ['onConnect', false, (config) => new pg.Pool({ ...config, onConnect: (client) => client.query(setUp) })],
  ['a listener', false, (config) => new pg.Pool(config).on('connect', (client) => client.query(setUp))],
  ['options beside a tracer', true, (config) => new pg.Pool({ ...config, options: '-c search_path=shop' }).on('connect', () => {})],
]) {
  test(`a pool keeps the settings from ${name}, and gets none from a task`, async (t) => {
    const own = open({ connectionString: url, max: 1, application_name: name, types: { getTypeParser: () => String } });
    t.after(() => own.end());
    await withWorker({ url: undefined, pool: own }, { sql }, async () => {
      const [first] = await perform('sql', "select pg_backend_pid(), set_config('search_path', 'x', false), set_config('app.tenant', 'a', false)");
      const [second, found] = await perform('sql', "select pg_backend_pid(), concat(current_setting('search_path'), current_setting('app.tenant', true))");
      assert.deepEqual([found, first === second], ['shop', reused]);
    });
    assert.deepEqual((await own.query('show search_path')).rows, [{ search_path: 'shop' }]);
    await until('count(*) = 1 from pg_stat_activity where application_name = $1 and datname = current_database()', name);
  });
}

const setTenant = (client) => client.query("set app.tenant = 'shop'");
for (const [name, hook] of Object.entries({
  'rest parameters': (...args) => setTenant(...args),
  'a default parameter': (client = null) => setTenant(client),
  arguments: function wrapper() { return setTenant(arguments[0]); },
  bind: ((...args) => setTenant(...args)).bind(null),
})) {
  test(`a listener that gets the client through ${name} keeps its custom setting`, (t) => (
    withWorker({ pool: newPool(t, { max: 1 }).on('connect', hook) }, { sql }, async () => {
      for (let i = 0; i < 2; i++) assert.deepEqual(await perform('sql', 'show app.tenant'), ['shop']);
    })));
}

test('an exhausted pool delays neither heartbeats nor a cancellation', async (t) => {
  const own = new pg.Pool({ connectionString: url, max: 1 });
  t.after(() => own.end());
  const held = await own.connect();
  const events = new EventEmitter();
  await withWorker({ pool: own, lease: 6 }, { sql: (task) => sql(task).finally(() => events.emit('ended')) }, async () => {
    const receipt = await enqueue(pool, 'sql', 'select 1');
    await until("status = 'RUNNING' from pgqueue.task");
    await Promise.all([once(events, 'ended'), rows('select pgqueue.cancel($1)', receipt.taskId)]);
    held.release();
    await assert.rejects(resultOf(receipt), { status: 'DISCARDED' });
  });
});

for (const pipeline of [false, true]) {
  test(`a shutdown leaves no session, not even a busy one${pipeline ? ' of a pool that pipelines' : ''}`, async () => {
    const sessions = "from pg_stat_activity where application_name = 'leaving' and datname = current_database()";
    const named = `${url}${url.includes('?') ? '&' : '?'}application_name=leaving`;
    const own = pipeline ? new pg.Pool({ connectionString: named, pipeline }) : undefined;
    await enqueue(pool, 'sql', 'select pg_sleep(600)');
    await withWorker({ url: named, pool: own, shutdown: 0.01 }, { sql }, () =>
      until(`count(*) = 1 ${sessions} and wait_event = 'PgSleep'`),
    );
    await own?.end();
    await until(`count(*) = 0 ${sessions}`);
    assert.deepEqual(await rows('select status, attempt from pgqueue.task'), [['READY', 0]]);
  });
}

test('main stops handlers at a second signal, cleans up and sets the status', async (t) => {
  await enqueue(pool, 'hang');
  for (const [cleanup, status] of [['1', 0], ['Promise.reject()', 1], ['new Promise(() => {})', 1]]) {
    const child = spawn(process.execPath, ['--input-type=module', '-e', `import { configFromEnv, Worker } from './worker/index.js';
      setInterval(() => {}, 1000);
      const hang = ({ signal }) => new Promise((_, reject) => { signal.onabort = reject; console.log('started'); });
      await new Worker({ ...configFromEnv(['default']), shutdown: 600, grace: 0.5 }, { hang }).main({ cleanup: () => ${cleanup} });`]);
    t.after(() => child.kill('SIGKILL'));
    await once(child.stdout, 'data');
    child.kill('SIGTERM');
    child.kill('SIGINT');
    assert.deepEqual(await once(child, 'exit'), [status, null]);
    assert.deepEqual(await rows('select status, attempt from pgqueue.task'), [['READY', 0]]);
  }
});

test('awaitResult', async () => {
  const { taskId } = await enqueue(pool, 'pending');
  await assert.rejects(awaitResult(pool, taskId, { timeout: 0.01 }), ResultTimeout);
  await assert.rejects(awaitResult(pool, taskId, { timeout: 1e9, signal: AbortSignal.timeout(10) }), { name: 'TimeoutError' });
  await assert.rejects(awaitResult(pool, taskId, { namespace: 'other' }),
    (error) => error instanceof UnknownTaskError && /lagging replica/.test(error.message));
  await assert.rejects(awaitResult({ query: () => Promise.reject(new RangeError('down')) }, taskId), RangeError);
  await rows("select pgqueue.complete(id, lease_number, '9007199254740993') from pgqueue.claim(pgqueue.open_lease('test'))");
  let queries = 0;
  const counting = { query: (...args) => ++queries && pool.query(...args) };
  const results = await Promise.all([taskId, taskId.toUpperCase()].map((id) => awaitResult(counting, id)));
  assert.deepEqual([results.join(), queries], ['9007199254740993,9007199254740993', 1]);
});

for (const cause of ['cancellation', 'timeout']) {
  test(`a handler that ignores its ${cause} does not cut off another`, async () => {
    const events = new EventEmitter();
    const handlers = { deaf: () => once(events, 'deaf'), other: ({ signal }) => once(events, 'other', { signal }), next() {} };
    const deaf = await enqueue(pool, 'deaf', null, cause === 'timeout' ? { timeout: 0.01 } : {});
    const other = await enqueue(pool, 'other');
    const worker = new Worker({ url, queues: ['default'], lease: 6, grace: 0.01, shutdown: 0.001, logger: recorder() }, handlers);
    const ended = worker.run().then(() => 'stopped', ({ message }) => message);
    await until("count(*) = 2 from pgqueue.task where status = 'RUNNING'");
    if (cause === 'cancellation') await rows('select pgqueue.cancel($1)', deaf.taskId);
    await eventually(() => worker.health().stuck_handlers === 1);
    await until('max(renewed_at) > $1 from pgqueue.lease', (await rows('select now()'))[0][0]); // a poll may have been on its way
    const next = await enqueue(pool, 'next');
    await until('max(renewed_at) > $1 from pgqueue.lease', next.createdAt);
    assert.equal(worker.health().draining, cause === 'timeout');
    events.emit('other');
    await resultOf(other);
    if (cause === 'cancellation') {
      await resultOf(next);
      events.emit('deaf');
      await eventually(() => worker.health().stuck_handlers === 0);
      void worker.stop();
    }
    assert.equal(await ended, cause === 'timeout' ? `stuck handlers: tasks ${deaf.taskId}` : 'stopped');
    assert.deepEqual(await rows("select attempt from pgqueue.task where name <> 'deaf' order by name"), [[cause === 'timeout' ? 0 : 1], [1]]);
  });
}

test("a call that names no namespace uses its handler's, or else that of the environment", async (t) => {
  t.after(() => delete process.env.PGQUEUE_NAMESPACE);
  const handlers = {
    async order() {
      await enqueue(pool, 'elsewhere', null, { namespace: 'default' });
      const [mail] = await enqueueMany(pool, [{ taskName: 'mail' }]);
      return [(await sendSignal(pool, 'go', 1, { taskId: mail.taskId })).disposition, await resultOf(mail), await perform('echo')];
    },
    mail: ({ steps }) => steps.awaitSignal('go', 60),
    echo: ({ namespace }) => namespace,
  };
  await withWorker({ namespace: 'shop' }, handlers, async () => {
    process.env.PGQUEUE_NAMESPACE = 'shop';
    const receipt = await enqueue(pool, 'order', null, { maxAttempts: 1 });
    process.env.PGQUEUE_NAMESPACE = 'other';
    assert.deepEqual(await awaitResult(pool, receipt.taskId, { namespace: 'shop' }), ['SENT', 1, 'shop']);
  });
  await withWorker({}, handlers, async () => assert.equal(await perform('echo'), 'other'));
  assert.deepEqual(await rows("select name from pgqueue.task where namespace = 'default'"), [['elsewhere']]);
});

test('a shutdown is logged, with the tasks that it hands back', async () => {
  const logged = [];
  const log = (message) => logged.push(message);
  const hang = async ({ signal }) => {
    worker.stop();
    worker.stop();
    await once(signal, 'abort');
    throw signal.reason;
  };
  const worker = new Worker({ url, queues: ['default'], shutdown: 0.01, logger: { info: log, warn: log, error: log } }, { hang });
  await enqueue(pool, 'hang');
  await worker.run();
  assert.deepEqual(logged, ['shutting down: waiting up to 0.01 s for 1 task', 'handed 1 task back to the queue', 'the worker has stopped']);
});

test('a missing or old schema names the command to run', async () => {
  const rejected = async (code) => {
    const expected = { code, message: /run pgqueue migrate$/, stack: /run pgqueue migrate/ };
    await assert.rejects(enqueue(pool, 'mail'), expected);
    await assert.rejects(new Worker({ pool, queues: ['default'] }, { bad }).run(), expected);
  };
  await pool.query('alter schema pgqueue rename to hidden');
  try {
    await rejected('3F000');
    await pool.query('create schema pgqueue');
    await rejected('42883');
  } finally {
    await pool.query('drop schema if exists pgqueue; alter schema hidden rename to pgqueue');
  }
});

test('a worker starts only on a schema that it can use', async (t) => {
  const [[own, oldest]] = await rows('select pgqueue.schema_version(), pgqueue.oldest_client_version()');
  const pretend = (version, breaking) => pool.query(`alter table pgqueue.schema_migration alter version set default ${version};
    alter table pgqueue.schema_compatibility alter breaking_version set default ${breaking}`);
  t.after(() => pretend(own, oldest));
  const drain = (options) => new Worker({ ...options, queues: ['default'], exitWhenEmpty: true }, { job() {} }).run();
  const state = async ({ taskId }) => (await rows('select status, attempt from pgqueue.task where id = $1', taskId)).join();
  for (const options of [{ url }, { pool }]) {
    const receipt = await enqueue(pool, 'job');
    for (const [version, breaking, remedy] of [[own - 1, 1, 'run pgqueue migrate'], [own + 1, own + 1, 'update the package']]) {
      await pretend(version, breaking);
      await assert.rejects(drain(options), new RegExp(`version ${version}.*${remedy}`));
      assert.equal(await state(receipt), 'READY,0');
    }
    await pretend(own + 1, own);
    await drain(options);
    assert.equal(await state(receipt), 'SUCCESSFUL,1');
  }

  await pretend(own, own);
  intercept(t, 'oldest_client_version', 1, bad); // only a newer schema is asked for it
  await drain({ url });
});

test('a program ends by itself after its worker has refused the schema', async (t) => {
  const [[own]] = await rows('select pgqueue.schema_version()');
  const pretend = (version) => pool.query(`alter table pgqueue.schema_migration alter version set default ${version}`);
  t.after(() => pretend(own));
  await pretend(own - 1);
  const program = `import { configFromEnv, Worker } from './worker/index.js';
    await new Worker(configFromEnv(['default']), { job() {} }).run().catch(() => { process.exitCode = 3; });`;
  const child = spawn(process.execPath, ['--input-type=module', '-e', program], { timeout: 60000 });
  assert.deepEqual(await once(child, 'exit'), [3, null]);
});

test('with one slot, a task takes one poll and one plain completion', async (t) => {
  await enqueueMany(
    pool,
    [false, false, true].map((last) => ({ taskName: 'one', payload: last, priority: last ? 0 : 1 })),
  );
  const { mock } = t.mock.method(pg.Client.prototype, 'query');
  const worker = new Worker(
    { url, queues: ['default'], concurrency: 1 },
    { one: ({ payload }) => payload && worker.stop() },
  );
  await worker.run();
  const calls = mock.calls.map((call) => call.arguments[0].text).filter((text) => !FULL_POLL.test(text))
    .flatMap((text) => /pgqueue\.(poll|complete\w*)/.exec(text)?.[1] ?? []);
  assert.equal(calls.join(), 'poll,complete,poll,complete,poll,complete');
});

test('an encrypted task is left to a worker with the key', async () => {
  const envelope = { // TestCodecFormat checks this value against the Go codec
    $pgqueue: 'v1:f2317febf6e68cb4',
    key: '2b038ce8efe4eafd',
    digest: 'a4f2e6b050db2482862b8778728545dd64c2c25317b76e4c23af90fd5e89589e',
    data: 'M4nVQv+rEzvx8wSfrBRohTMo7IG4EFkfLfcL2/n0Wl0Q9LLPVz9nBU19BXI7pBQu3UE766gX/pvjkDsi',
  };
  const { taskId } = await enqueue(pool, 'charge', envelope, { priority: 1 });
  await withWorker({}, { charge: ({ payload }) => payload }, async () =>
    assert.equal(await perform('charge', 'plain'), 'plain'),
  );
  assert.deepEqual(await rows('select status, attempt, lease_number from pgqueue.task where id = $1', taskId), [['READY', 0, 0]]);
  assert.deepEqual(await rows("select id from pgqueue.claim(pgqueue.open_lease('test', codec_keys => $1))", [envelope.key]), [[taskId]]);
});
