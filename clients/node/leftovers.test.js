// Tests what a handler can leave of its transaction (L42), and transactions that roll back although the handler returns normally (L43).
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { drizzle } from 'drizzle-orm/node-postgres';
import { Kysely, PostgresDialect } from 'kysely';
import pg from 'pg';
import { perform, pool, resultOf, rows, url, withWorker } from './fixture.js';
import { enqueue, enqueueMany } from './worker/index.js';
import { Loan } from './worker/loan.js';

const FAILING = 'select 1 / 0';
const ENDED = /transaction has ended/;
const ignore = () => {};
const pidOf = async (db) => (await db.query('select pg_backend_pid() as pid')).rows[0].pid;
const write = (db, id = 1) => db.query('insert into shop_order values ($1)', [id]);
const takeOrders = async () => (await rows('delete from shop_order returning id::int')).flat().sort();

/** Like pg-cursor, it keeps the connection, and occupies it until it is closed. */
class Cursor extends EventEmitter {
  submit(connection) {
    this.connection = connection;
    connection.parse({ text: 'select 1' });
    connection.flush();
  }

  close() {
    this.connection.sync();
    return once(this, 'end');
  }

  handleReadyForQuery() { this.emit('end'); }
  handleError(error) { this.emit('error', error); }
}

/** Calls work with a function that runs a handler as a task with one attempt. The worker has one slot. */
function withTasks(options, work) {
  let handler;
  return withWorker({ concurrency: 1, ...options }, { any: (task) => handler(task) }, () => work((next) => {
    handler = next;
    return perform('any', null, { maxAttempts: 1 });
  }));
}

// Each leaves something in a transaction, and returns what to do with it during the next task's.
const harmless = {
  promise: (db) => () => assert.rejects(db.query(FAILING), ENDED),
  'bound method': (db, _, query = db.query.bind(db)) => () => assert.rejects(query(FAILING), ENDED),
  callback: (db) => () => assert.rejects(promisify(db.query)(FAILING), ENDED),
  submittable: (db) => async () => assert.match(String(await once(db.query(new Cursor()), 'error')), ENDED),
  complete: (db, task) => () => assert.rejects(task.complete(db), ENDED),
  connect: (db) => () => assert.rejects(db.connect(), ENDED),
  'late connection': (db) => () => db.connection.query(FAILING),
  'late end': (db) => () => db.end(),
  'late release': (db) => () => db.release?.(),
  'late parser': (db) => () => db.setTypeParser(pg.types.builtins.INT4, assert.fail),
  'late listener': (db) => () => db.on('notice', assert.fail),
  release: (db) => db.release?.() ?? ignore,
  'removed listener': (db) => db.on('notice', assert.fail).off('notice', assert.fail) && ignore,
  property: (db) =>
    Object.assign(db, { tenant: 'a' }) && ((next) => assert.deepEqual([db.tenant, next.tenant], ['a', undefined])),
};
const closing = {
  connection: ({ connection }) => () => connection.query(FAILING),
  async cursor(db) {
    const cursor = db.query(new Cursor());
    await cursor.close();
    return () => cursor.connection.query(FAILING);
  },
  listener: (db) => db.on('notice', assert.fail) && ignore,
  parser: (db) => db.setTypeParser(pg.types.builtins.INT4, assert.fail) ?? ignore,
  prepare: (db) => db.query('prepare one as select 1').then(() => (next) => next.query('prepare one as select 2')),
};

for (const borrowed of [false, true]) {
  const options = (t, max) => {
    if (!borrowed) return {};
    const own = new pg.Pool({ connectionString: url, max });
    t.after(() => own.end());
    return { url: undefined, pool: own };
  };
  const where = borrowed ? "the application's pool" : "the worker's pool";

  test(`leftovers do not reach the next task in ${where}`, (t) => withTasks(options(t, 1), async (run) => {
    for (const [name, leave] of Object.entries({ ...harmless, ...closing })) {
      await t.test(name, async () => {
        let use;
        const first = await run((task) => task.transaction(async (db) => {
          const pid = await pidOf(db);
          use = await leave(db, task);
          return pid;
        }));
        const second = await run((task) => task.transaction(async (db) => {
          await write(db);
          await use(db);
          await db.query("do $$ begin raise notice 'private'; end $$");
          return pidOf(db);
        }));
        assert.deepEqual(await takeOrders(), [1]);
        if (name in closing) assert.notEqual(first, second);
        else if (borrowed) assert.equal(first, second); // the worker's pool can have several
      });
    }
  }));

  test(`ordinary tasks share the connections of ${where}`, async (t) => {
    const receipts = await enqueueMany(pool, Array(100).fill({ taskName: 'pid' }));
    await withWorker({ ...options(t, 4), concurrency: 4 }, { pid: (task) => task.transaction(pidOf) }, async () => {
      const { size } = new Set(await Promise.all(receipts.map(resultOf)));
      assert.ok(size <= (borrowed ? 4 : 20), `${size} connections`); // the worker's own calls use its pool too
    });
  });
}

test('libraries accept the client', () => withTasks({}, async (run) => {
  await run((task) => task.transaction(async (db) => {
    assert.ok(db instanceof pg.Client && 'processID' in db);
    await drizzle(db).execute('insert into shop_order values (1)');
    const connect = async () => Object.assign(db, { release: ignore });
    await new Kysely({ dialect: new PostgresDialect({ pool: { connect } }) }).insertInto('shop_order').values({ id: 2 }).execute();
    await enqueue(db, 'other', null, { queue: 'other' });
    await drizzle(db).transaction((tx) => tx.execute('insert into shop_order values (3)'));
    await task.complete(db);
  }));
  assert.deepEqual(await takeOrders(), [1, 2, 3]);
}));

test('queries that were not awaited commit with the transaction', () => withTasks({}, async (run) => {
  await run((task) => task.transaction((db) => void write(db, 1).then(() => write(db, 2)).then(() => write(db, 3))));
  assert.deepEqual(await rows('select count(*)::int, count(distinct xmin::text)::int from shop_order'), [[3, 1]]);
}));

test('a cursor that stays open does not block the commit forever', async (t) => { // without a worker, whose limit is a whole lease
  const client = await pool.connect();
  t.after(() => client.release(true));
  const loan = new Loan(client, assert.fail);
  loan.client.query(new Cursor());
  await assert.rejects(loan.settle(0.05), /cursor or stream open/);
});

test('a late query does not end the process, unlike other unhandled rejections', async () => {
  await enqueue(pool, 'keep');
  const ended = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', `
    import { setImmediate } from 'node:timers/promises';
    import { drizzle } from 'drizzle-orm/node-postgres';
    import pg from 'pg';
    import { configFromEnv, Worker } from './worker/index.js';
    async function keep(task) {
      const db = await task.transaction(async (client) => client);
      db.query('select');
      db.query(new pg.Query('select'));
      (async () => await db.query('select'))();
      drizzle(db).execute('select').then(() => {});
      await setImmediate();
    }
    await new Worker({ ...configFromEnv(['default']), exitWhenEmpty: true }, { keep }).run();
    console.log('survived');
    Promise.reject(new Error('unrelated'));`]).catch((error) => error);
  assert.deepEqual([ended.stdout, ended.code, ended.stderr.match(/a query was not run/g)?.length], ['survived\n', 1, 1]);
  assert.match(ended.stderr, /Error: unrelated/);
});

test('a transaction that rolls back is no success', (t) => withTasks({}, async (run) => {
  for (const [name, spoil] of [
    ['swallowed error', (db) => db.query(FAILING).catch(ignore)],
    ['error that was not awaited', (db) => void db.query(FAILING).catch(ignore)],
    ['error just before the commit', (db) => void db.query('select').then(() => db.query(FAILING)).catch(ignore)],
  ]) {
    const spoiled = (db) => write(db).then(() => spoil(db)).then(ignore);
    await t.test(name, async () => {
      for (const handler of [
        (task) => task.transaction(spoiled),
        (task) => task.transaction((db) => spoiled(db).then(() => task.complete(db))),
        (task) => task.transaction((db) => task.complete(db).then(() => spoiled(db))),
        (task) => task.steps.transaction('step', spoiled),
      ]) await assert.rejects(run(handler), { status: 'FAILED', message: /rolled back after an earlier error|transaction is aborted/ });
      assert.deepEqual(await rows('select from pgqueue.task t, pgqueue.list_steps(t.id)'), []);
    });
  }
  const around = (before, after) => run((task) => task.transaction(async (db) => {
    await db.query(before);
    await task.complete(db, 'done');
    await db.query(after);
  }));
  for (const undo of ['rollback to a', 'select 1; rollback to a']) {
    await assert.rejects(around('savepoint a', undo), { status: 'FAILED', message: /rolled back the completion/ });
  }
  assert.equal(await around('select', 'savepoint a; rollback to a'), 'done');
}));

test('a handler can spy on its client, and change its role after complete', (t) => withTasks({}, async (run) => {
  assert.equal(await run((task) => task.transaction(async (db) => {
    const spy = t.mock.method(db, 'query');
    await task.complete(db, 'done');
    await db.query('set local role pg_monitor; savepoint a; rollback to a');
    assert.equal(spy.mock.callCount(), 2);
  })), 'done');
}));

test('a step that is already saved rolls back its writes', () => withTasks({}, async (run) => {
  assert.equal(await run((task) => task.steps.transaction('step', async (db) => {
    await rows(`select pgqueue.save_step($1, $2, 'step', '"first"')`, task.id, task.leaseNumber);
    await write(db);
    return 'second';
  })), 'first');
  assert.deepEqual(await takeOrders(), []);
}));
