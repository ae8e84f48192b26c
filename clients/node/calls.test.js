// Tests which calls a task costs, and that saving calls delays no task, also behind PgBouncer.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import pg from 'pg';
import { eventually, intercept, newPool, perform, pool, resultOf, rows, until, url as directUrl, withWorker } from './fixture.js';
import { startPooler } from './pooler-fixture.js';
import { configure as resolveConfig } from './worker/config.js';
import { Database } from './worker/database.js';
import { awaitResult, enqueue, enqueueMany } from './worker/index.js';
import { Prefetch } from './worker/prefetch.js';

const ok = () => 1;

/** Records the polls, and takes away their timers. With poll: 3600, only a notification or an outcome then causes one. */
function watchPolls(t) {
  const polls = [];
  intercept(t, 'pgqueue.poll', Infinity, async (send, sql) => {
    const results = await send();
    results.at(-1).rows.at(-1).next_poll = null;
    polls.push(sql);
    return results;
  });
  return polls;
}

for (const mode of ['url', 'pool']) {
  test(`with a ${mode}, a task that arrives alone takes one poll, which is prepared`, async (t) => {
    const polls = watchPolls(t);
    await withWorker({ poll: 3600, pool: mode === 'pool' ? newPool(t) : undefined }, { ok }, async () => {
      await until("poll_state = 'waiting' from pgqueue.lease");
      polls.length = 0;
      for (let i = 0; i < 10; i++) await perform('ok');
      assert.ok(polls.length < 15, `${polls.length} polls`);
      assert.ok(polls.some((sql) => !sql.includes('from pgqueue.poll')));
    });
  });
}

/** Stops the worker's clock, and returns a function that moves it forward by some seconds. */
function stopClock(t) {
  let time = performance.now();
  t.mock.method(performance, 'now', () => time);
  return (seconds) => { time += 1000 * seconds; };
}

/** From now on, it is as if each notification went to another worker, which is dead. */
function loseNotifications(t) {
  const { emit } = pg.Client.prototype;
  t.mock.method(pg.Client.prototype, 'emit', function filtered(event, ...args) {
    return event !== 'notification' && emit.call(this, event, ...args);
  });
}

const UNHURRIED = { poll: 3600, lease: 3600 };
const LIMITED = { resourceKeys: ['mutex'] };
const successes = async () => (await rows("select count(*)::int from pgqueue.task where status = 'SUCCESSFUL'"))[0][0];

test('a long task with resource keys takes one poll', async (t) => {
  const [polls, advance] = [watchPolls(t), stopClock(t)];
  await withWorker(UNHURRIED, { long: () => advance(1) }, async () => {
    await until("poll_state = 'waiting' from pgqueue.lease");
    polls.length = 0;
    for (let i = 0; i < 10; i++) await perform('long', null, LIMITED);
    assert.ok(polls.length < 15, `${polls.length} polls`);
  });
});

for (const [when, seconds, end, options] of [
  ['a short task', 0.09, ok],
  ['a task that its handler completes', 1, (task) => task.transaction((db) => task.complete(db))],
  ['a task of a worker that cannot notify', 1, ok, (t) => ({ pool: newPool(t, { options: '-c pgqueue.notify=off' }) })],
  ['a task of a worker whose pool turns notifications off', 1, ok,
    (t) => ({ pool: newPool(t).on('connect', (client) => client.query('set pgqueue.notify = off')) })],
]) {
  test(`the slot of ${when} is used without a notification`, async (t) => {
    watchPolls(t);
    const advance = stopClock(t);
    const first = (task) => {
      loseNotifications(t);
      advance(seconds);
      return end(task);
    };
    await withWorker({ ...UNHURRIED, ...options?.(t) }, { first, ok }, async () => {
      await until("poll_state = 'waiting' from pgqueue.lease");
      const [, next] = await enqueueMany(pool, [{ taskName: 'first', priority: 1, ...LIMITED }, { taskName: 'ok', ...LIMITED }]);
      assert.equal(await resultOf(next), 1);
    });
  });
}

test('a worker takes the slot that a dead one was notified of, and then stops relying on notifications', async (t) => {
  const [polls, advance] = [watchPolls(t), stopClock(t)];
  let started = 0;
  const long = () => {
    if (!started++) loseNotifications(t);
    advance(started === 1 ? 400 : 1); // longer than the test waits for the next task
  };
  await withWorker(UNHURRIED, { long }, async () => {
    await until("poll_state = 'waiting' from pgqueue.lease");
    await enqueueMany(pool, Array(3).fill({ taskName: 'long', ...LIMITED }));
    await eventually(successes);
    const before = polls.length;
    await eventually(() => {
      if (started < 2) advance(0.1);
      return started >= 2;
    });
    await eventually(async () => await successes() === 3);
    assert.ok(polls.length - before <= 3, `${polls.length - before} polls`);
  });
});

/** Calls work with running tasks, which it can end, and the names of the calls that complete them. Returns the logged messages. */
async function withGates(t, count, work, options = {}) {
  const calls = [];
  const gates = [];
  intercept(t, 'pgqueue.complete', Infinity, (send, sql) => calls.push(/pgqueue\.(complete\w*)/.exec(sql)[1]) && send());
  const receipts = await enqueueMany(pool, Array.from({ length: count }, (_, payload) => ({ taskName: 'gated', payload })));
  const gated = ({ payload }) => new Promise((resolve) => { gates[payload] = () => resolve(payload); });
  const logged = await withWorker(options, { gated }, async () => {
    await eventually(() => Object.keys(gates).length === count);
    await work(receipts.map((receipt, i) => ({ ...receipt, end: gates[i] })), calls).finally(() => gates.forEach((end) => end()));
  });
  return logged.map(({ message }) => message.replace(/^task \S+ /, ''));
}

test('an outcome that comes alone is written with complete, although other tasks are running', async (t) => {
  const logged = await withGates(t, 3, async ([first, ...others], calls) => {
    first.end();
    assert.equal(await resultOf(first), 0);
    for (const task of others) task.end();
    assert.deepEqual(await Promise.all(others.map(resultOf)), [1, 2]);
    assert.deepEqual(calls, ['complete', 'complete_many']);
  });
  assert.deepEqual(logged, []);
});

test('a full worker writes even one outcome as a batch, which needs no second connection if it is late', async (t) => {
  await withGates(t, 2, async ([first], calls) => {
    first.end();
    assert.equal(await resultOf(first), 0);
    assert.deepEqual(calls, ['complete_many']);
  }, { concurrency: 2 });
});

for (const [ending, statement, warnings] of [
  ['is released', 'rollback', []],
  ['outlasts the call', "select pg_cancel_backend(pid) from pg_stat_activity where pg_backend_pid() = any (pg_blocking_pids(pid)); rollback",
    ['complete: error: canceling statement due to user request']],
]) {
  test(`behind a single outcome whose lock ${ending}, the next is written as a batch`, async (t) => {
    const locker = await pool.connect();
    t.after(() => locker.release(true));
    const logged = await withGates(t, 2, async ([locked, other], calls) => {
      await locker.query(`begin; select pgqueue.guard(id, lease_number) from pgqueue.task where id = '${locked.taskId}'`);
      try {
        locked.end();
        await until('exists (select from pg_stat_activity where $1 = any (pg_blocking_pids(pid)))', locker.processID);
        other.end();
        assert.equal(await resultOf(other), 1);
        assert.deepEqual(calls, ['complete', 'complete_many']);
      } finally {
        await locker.query(statement);
      }
      assert.equal(await resultOf(locked), 0);
    });
    assert.deepEqual(logged, warnings);
  });
}

for (const [count, name] of [[1, 'complete'], [2, 'complete_many']]) {
  test(`${name} is prepared, except on the application's connections`, async (t) => {
    const calls = [];
    intercept(t, 'pgqueue.complete', Infinity, (send, sql) => calls.push(sql) && send());
    const result = ["it's", '\\', '"$1"', null];
    const echo = async () => {
      for (const receipt of await enqueueMany(pool, Array(count).fill({ taskName: 'echo' }))) assert.deepEqual(await resultOf(receipt), result);
    };
    await withWorker({ pool: newPool(t, { max: 20 }) }, { echo: () => result }, async () => {
      for (let i = 0; i < 8; i++) await echo();
    });
    assert.deepEqual(calls.filter((sql) => sql.includes('execute')), []);
    await withWorker({}, { echo: () => result }, async () => {
      while (!calls.at(-1).includes(`execute "pgqueue.${name} `)) {
        assert.ok(calls.length < 50, 'no statement was prepared');
        await echo();
      }
    });
  });
}

test('after a burst, calls return to one session', async (t) => {
  const db = new Database(resolveConfig({ url: directUrl, queues: ['default'] }));
  t.after(() => db.close());
  const first = await db.own.acquire({});
  const second = await db.own.acquire({});
  for (const client of [first, second]) db.own.release(client);
  assert.deepEqual(await db.query('select pg_backend_pid() as pid'), [{ pid: first.processID }]);
});

const SUCCESSORS = {
  'a LATEST follower': { activeKey: 'a', onDuplicate: 'LATEST' },
  'the next task of a sequence': { sequenceKey: 'a' },
  'a task with the same resource key': { resourceKeys: ['one'] },
  'a task from a handler': {},
};
for (const [setting, configure] of Object.entries({
  'with notifications': () => ({}),
  'behind a pooler': async (t) => ({ url: await startPooler(t) }),
  'if the worker cannot notify': (t) => ({ pool: newPool(t, { options: '-c pgqueue.notify=off' }) }),
})) {
  test(`what a task lets start needs no routine poll ${setting}`, async (t) => {
    watchPolls(t);
    await rows("select pgqueue.declare_scope('one', capacity => 1)");
    const chain = Object.values(SUCCESSORS).flatMap((options) => [options, options]);
    const link = async ({ payload, steps }) => {
      if (payload < chain.length)
        await steps.transaction('next', async (db) => void (await enqueue(db, 'link', payload + 1, chain[payload])));
      else await (await steps.spawn('child', [{ taskName: 'ok' }])).awaitAll(3600);
    };
    const options = await configure(t);
    if (options.url) await enqueue(pool, 'link', 0);
    await withWorker({ poll: 3600, ...options }, { link, ok }, async () => {
      if (!options.url) {
        await until("poll_state = 'waiting' from pgqueue.lease");
        await enqueue(pool, 'link', 0);
      }
      await until("count(*) = $1 from pgqueue.task where status = 'SUCCESSFUL'", chain.length + 2);
    });
  });
}

for (const [name, hidden, settings, expected] of [
  ['is detected', false, '', []],
  ['is not detected', true, '', ['42P05']],
  ['is not detected and discards statements', true, 'server_reset_query_always = 1', ['26000']],
]) {
  test(`two namespaces share the session of a pooler that ${name}`, async (t) => {
    const url = await startPooler(t, settings);
    const errors = new Set();
    intercept(t, 'pgqueue.', Infinity, async (send, sql, client) => {
      const results = await send().catch((error) => errors.add(error.code) && Promise.reject(error));
      if (hidden && sql.includes('pg_backend_pid')) client.processID = ([results].flat().at(-2) ?? results).rows[0].pid;
      return results;
    });
    await Promise.all(['default', `other${expected}`.toLowerCase()].map(async (namespace) => {
      const logged = await withWorker({ url, namespace, poll: 0.02 }, { ok: () => namespace }, async () => {
        for (let i = 0; i < 6 || errors.size < expected.length; i++) {
          const { taskId } = await enqueue(pool, 'ok', null, { namespace });
          assert.equal(await awaitResult(pool, taskId, { namespace, timeout: 60 }), namespace);
          assert.ok(i < 200, 'no statement was prepared');
        }
        assert.deepEqual(await rows('select count(*)::int from pgqueue.lease where namespace = $1', namespace), [[1]]);
      });
      assert.deepEqual(logged.map(({ message }) => /transaction pooler/.test(message)), hidden ? [] : [true]);
    }));
    assert.deepEqual([...errors], expected);
  });
}

test('a prepared poll survives an upgrade that replaces its function', async (t) => {
  const polls = watchPolls(t);
  const logged = await withWorker({ pool: newPool(t), poll: 0.01 }, { ok }, async () => {
    await eventually(() => polls.length > 10);
    const [[definition]] = await rows("select pg_get_functiondef('pgqueue.poll'::regproc)");
    await pool.query(`alter function pgqueue.poll set schema public; ${definition.replace(/\)\n RETURNS/, ', added text default null) returns')}`);
    await perform('ok');
    await pool.query('drop function public.poll');
    await perform('ok');
    // A column of another type makes the server reject the statement.
    const [[args, count, columns]] = await rows(`select pg_get_function_arguments(oid), pronargs,
      (select string_agg(format('%I %s', attname, atttypid::regtype), ', ' order by attnum) from pg_attribute
        where attrelid = 'pgqueue.poll_result'::regclass and not attisdropped)
      from pg_proc where oid = 'pgqueue.poll'::regproc`);
    await pool.query(`alter function pgqueue.poll set schema public;
      create type public.changed as (${columns.replace('queue text', 'queue varchar')});
      create function pgqueue.poll(${args}) returns setof public.changed language sql
      as 'select * from public.poll(${Array.from({ length: count }, (_, i) => `$${i + 1}`)})'`);
    t.after(() => pool.query('drop type public.changed cascade; alter function public.poll set schema pgqueue'));
    await perform('ok');
  });
  assert.deepEqual(logged, []);
});

for (const status of ['RUNNING', 'SUCCESSFUL']) {
  test(`a commit that fails to make a task ${status} fails no other call`, async (t) => {
    await pool.query(`create sequence public.commits;
      create function public.reject() returns trigger language plpgsql as $$ begin
        if nextval('public.commits') = 1 then raise exception 'rejected' using errcode = '40001'; end if;
        return null;
      end $$;
      create constraint trigger reject after update on pgqueue.task_live initially deferred
      for each row when (new.status = '${status}') execute function public.reject()`);
    t.after(() => pool.query('drop function public.reject cascade; drop sequence public.commits'));
    const logged = await withWorker({}, { ok }, () => perform('ok', null, { maxAttempts: 1 }));
    assert.deepEqual(logged.map(({ error }) => error.message), ['rejected']);
  });
}

test('prefetching stops behind long tasks among short ones, and resumes without them', async () => {
  const held = "from pgqueue.task where status = 'RUNNING'";
  const count = async () => (await rows(`select count(*)::int ${held}`))[0][0];
  const long = () => until(`count(*) = 1 ${held}`); // lasts until the prefetched tasks are returned
  const run = async (names) =>
    Promise.all(
      (
        await enqueueMany(
          pool,
          names.map((taskName, i) => ({ taskName, priority: -i })),
        )
      ).map(resultOf),
    );
  await withWorker({ concurrency: 1, prefetch: 20 }, { ok, long, count }, async () => {
    await run(['long', 'ok', 'long', 'ok', 'long', 'ok']);
    assert.deepEqual(await rows('select max(lease_number) from pgqueue.task'), [[3]]); // claimed, returned and claimed
    await eventually(async () => Math.max(...await run(Array(20).fill('count'))) > 5);
  });
});

test('tasks of 30 ms are prefetched in numbers that make the cost of a claim negligible', async (t) => {
  const advance = stopClock(t);
  const count = async () => {
    advance(0.03);
    return (await rows("select count(*)::int from pgqueue.task where status = 'RUNNING'"))[0][0];
  };
  await withWorker({ concurrency: 1, prefetch: 15 }, { count }, async () => {
    await perform('count');
    const held = await Promise.all((await enqueueMany(pool, Array(16).fill({ taskName: 'count' }))).map(resultOf));
    assert.ok(Math.max(...held) >= 15, String(held));
  });
});

test('tasks of 250 ms are prefetched from a steady backlog, up to the option', async (t) => {
  const advance = stopClock(t);
  const running = [];
  let open = false;
  const wait = ({ attempt }) => (open ? attempt : new Promise((resolve) => running.push(() => resolve(attempt))));
  const receipts = await enqueueMany(pool, Array(80).fill({ taskName: 'wait', runAfter: new Date(Date.now() - 60_000) }));
  await withWorker({ concurrency: 10, prefetch: 2 }, { wait }, async () => {
    const held = [];
    try {
      for (let ended = 0; ended < 60; ended++) {
        await eventually(() => running.length === 10);
        await until("count(*) = $1 from pgqueue.task where name = 'wait' and status = 'SUCCESSFUL'", ended);
        held.push((await rows("select count(*)::int from pgqueue.task where status = 'RUNNING'"))[0][0]);
        advance(ended ? 0.025 : 0.25);
        running.shift()();
      }
    } finally {
      open = true;
      for (const end of running) end();
    }
    assert.deepEqual(await Promise.all(receipts.map(resultOf)), Array(80).fill(1));
    assert.deepEqual([Math.max(...held.slice(10, 25)), Math.max(...held.slice(40))], [10, 12], String(held));
  });
});

for (const [name, want, { prefetch = 20, gap = 0.024, full = true, every10th }] of [
  ['a steady backlog', 4, {}],
  ['a steady backlog on many slots', 8, { gap: 0.002 }],
  ['a backlog without the option', 0, { prefetch: 0 }],
  ['claims that are not full', 0, { full: false }],
  ['claims that are far apart', 0, { gap: 0.31 }],
  ['a backlog with new tasks', 0, { every10th: { runAfter: new Date(59_500) } }],
  ['a backlog with resource keys', 0, { every10th: { resourceKeys: ['k'] } }],
  ['a backlog with last attempts', 0, { every10th: { maxAttempts: 1 } }],
]) {
  test(`${want} long tasks are prefetched after ${name}`, (t) => {
    const advance = stopClock(t);
    const prefetcher = new Prefetch({ concurrency: 10, prefetch }, { distance: 0 });
    const task = { claimedAt: new Date(60_000), runAfter: new Date(0), resourceKeys: [], attempt: 1, maxAttempts: 10 };
    prefetcher.started(task);
    advance(0.25);
    prefetcher.ended(task);
    for (let claim = 0; claim * gap < 3; claim++) {
      advance(gap);
      prefetcher.claimed(Array(Math.ceil(gap / 0.025)).fill({ ...task, ...(claim % 10 ? {} : every10th) }), full);
    }
    assert.equal(prefetcher.limit, want);
    advance(0.31);
    assert.equal(prefetcher.limit, 0);
  });
}

// Otherwise list_locked could report all tasks of a batch, which would then be written one by one.
test('a call that fails for a lock has released its own locks when it rejects', async (t) => {
  const db = new Database(resolveConfig({ url: directUrl, queues: ['default'] }));
  t.after(() => db.close());
  // PostgreSQL sends the error before it rolls back, and the tables make that take a while.
  const failing = `do $$ begin
    perform pg_advisory_xact_lock(55);
    for i in 1..500 loop execute format('create temporary table t%s (i int)', i); end loop;
    raise lock_not_available;
  end $$`;
  for (let round = 0; round < 3; round++) {
    await assert.rejects(db.query(failing), { code: '55P03' });
    assert.deepEqual(await rows('select pg_try_advisory_xact_lock(55)'), [[true]]);
  }
});
