// Tests handlers that write through a library: in the application's transaction, or in one inside the task's (L43).
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { after, before, beforeEach, test } from 'node:test';
import { drizzle } from 'drizzle-orm/node-postgres';
import pg from 'pg';
import { eventually, perform, pool, resultOf, rows, url, withWorker } from './fixture.js';
import { openLibraries, onLentClient } from './libraries-fixture.js';
import { enqueue, TestTask } from './worker/index.js';
import { TransactionControl } from './worker/transaction-control.js';

const long = { skip: process.env.PGQUEUE_TEST_LONG !== '1' && 'long: set PGQUEUE_TEST_LONG=1' };
const WRITE = 'insert into ledger values (1)';
const MISUSE = /must not end the transaction/;
const ignore = () => {};
const libraries = await openLibraries(url);
const ledger = async () => (await rows('delete from ledger returning n')).flat().sort();
const attemptOf = async ({ taskId }) => (await rows('select attempt from pgqueue.get_task($1)', taskId))[0][0];

before(() => pool.query('create table if not exists ledger (n int, once int unique deferrable initially deferred)'));
beforeEach(ledger);
after(libraries.close);

/** Calls work with a function that runs a handler as a task, and returns its result and its number of attempts. */
function withTasks(work, options = {}) {
  let handler;
  return withWorker({ poll: 0.05, ...options }, { any: (task) => handler(task) }, () => work(async (next, maxAttempts = 1) => {
    handler = next;
    const receipt = await enqueue(pool, 'any', null, { maxAttempts, backoff: 0.001 });
    return [await resultOf(receipt), await attemptOf(receipt)];
  }));
}

for (const [name, transaction] of Object.entries(libraries.transactions)) {
  test(`a task completes with a transaction of ${name}, or is retried`, () => withTasks(async (run) => {
    const rollBack = () => Promise.reject(new Error('declined'));
    const failCommit = (execute) => execute('insert into ledger values (2, 1), (2, 1)');
    for (const [spoil, swallow] of [[], [rollBack], [rollBack, ignore], [failCommit], [failCommit, ignore]]) {
      const outcome = await run((task) => transaction(async (db, execute) => {
        await execute(WRITE);
        await task.complete(db, { text: "'? $1" });
        if (task.attempt === 1) await spoil?.(execute);
      }).catch(swallow), 2);
      assert.deepEqual([outcome, await ledger()], [[{ text: "'? $1" }, spoil ? 2 : 1], [1]]);
    }
  }));

  test(`a worker is killed before the commit of ${name}`, long, async (t) => {
    const receipt = await enqueue(pool, 'bill', null, { backoff: 0.001 });
    const worker = spawn(process.execPath, ['--input-type=module', '-e', `
      import { openLibraries } from './libraries-fixture.js';
      import { configFromEnv, Worker } from './worker/index.js';
      const { transactions } = await openLibraries(process.env.DATABASE_URL);
      await new Worker({ ...configFromEnv(['default']), lease: 3 }, { bill: (task) => transactions['${name}'](async (db, execute) => {
        await execute('${WRITE}');
        await task.complete(db);
        process.kill(process.pid, 'SIGKILL');
      }) }).main();`], { stdio: 'inherit' });
    t.after(() => worker.kill('SIGKILL'));
    assert.deepEqual(await once(worker, 'exit'), [null, 'SIGKILL']);
    const bill = (task) => transaction((db, execute) => execute(WRITE).then(() => task.complete(db)));
    await withWorker({ lease: 3, poll: 0.1 }, { bill }, () => resultOf(receipt));
    assert.deepEqual([await attemptOf(receipt), await ledger()], [2, [1]]);
  });
}

test('complete refuses a db without a transaction', async (t) => {
  const idle = await pool.connect();
  t.after(() => idle.release());
  await withTasks(async (run) => {
    const refused = { status: 'FAILED', message: /needs an open transaction/ };
    for (const db of [...libraries.pools, idle]) {
      const { mock } = t.mock.method(pg.Client.prototype, 'query');
      await assert.rejects(run((task) => task.complete(db)), refused);
      assert.deepEqual(mock.calls.filter(({ arguments: [query] }) => /guard|complete\(/.test(query.text ?? query)), []);
      mock.restore();
      assert.match((await new TestTask((task) => task.complete(db)).run()).error.message, refused.message);
    }
    await assert.rejects(run((task) => task.complete({ query: (...args) => pool.query(...args) })), refused);
    await assert.rejects(run((task) => task.complete({})), { status: 'FAILED', message: /db must be/ });
    await assert.rejects(
      run((task) => task.transaction(() => libraries.transactions.knex((db) => task.complete(db)))),
      { status: 'FAILED', message: /needs that one/ },
    );
  });
});

test('a task stays successful after its commit, also without a retention', async () => {
  const complete = (task) => libraries.transactions.pg((db) => task.complete(db));
  const lines = await withWorker({}, { complete }, async () => {
    await perform('complete');
    await rows("select pgqueue.set_retention(retention => '0')");
    await enqueue(pool, 'complete');
    await eventually(async () => (await rows("select from pgqueue.task where status in ('READY', 'RUNNING')")).length === 0);
  });
  assert.deepEqual(lines, []);
});

test("the application's transaction cannot hold the task forever", long, (t) => withTasks(async (run) => {
  const client = (await pool.connect()).on('error', ignore);
  t.after(() => client.release(true));
  await assert.rejects(run((task) => client.query('begin').then(() => task.complete(client))), { message: /has not committed/ });
}, { lease: 3 }));

for (const [name, nested] of Object.entries(onLentClient)) {
  test(`a transaction of ${name} inside a step is a savepoint`, () => withTasks(async (run) => {
    const outcome = await run(({ steps, attempt }) => steps.transaction('step', async (client) => {
      await client.query(WRITE);
      await assert.rejects(nested(client, (_, execute) => execute('insert into ledger values (2)').then(() => execute('select 1 / 0'))));
      await nested(client, (_, execute) => execute('insert into ledger values (3)'));
      if (attempt === 1) throw new Error('a later statement has failed');
    }), 2);
    assert.deepEqual([outcome, await ledger()], [[null, 2], [1, 3]]);
    assert.deepEqual(await run((task) => task.transaction((client) => nested(client, (db) => task.complete(db, 7)))), [7, 1]);
  }));
}

test('any other end of the transaction fails the attempt with nothing written', () => withTasks(async (run) => {
  const client = { query: async () => ({ rows: [] }) };
  for (const statements of [
    ['commit'], ['rollback'], ['rollback and chain'], [`rollback; ${WRITE}`], [`begin; ${WRITE}; commit`], ['begin'],
    ['begin isolation level serializable', 'commit'], ['begin', 'begin', 'commit', 'rollback'], ['begin', 'commit', 'commit'],
  ]) {
    const work = async (db) => {
      for (const sql of [WRITE, ...statements, WRITE]) await db.query(sql).catch(ignore);
    };
    for (const handler of [(task) => task.transaction(work).catch(ignore), ({ steps }) => steps.transaction('step', work).catch(ignore)]) {
      await assert.rejects(run(handler), { status: 'FAILED', message: MISUSE });
      assert.deepEqual([statements, await ledger()], [statements, []]);
      assert.match((await new TestTask(handler, null, { client }).run()).error.message, MISUSE);
    }
  }
  assert.deepEqual(await rows('select from pgqueue.step'), []);
}));

test('a rollback that undoes the step or the completion undoes all writes', () => withTasks(async (run) => {
  const undone = { status: 'FAILED', message: /rolled back the completion/ };
  await assert.rejects(run((task) => task.transaction(async (client) => {
    await client.query(WRITE);
    await drizzle(client).transaction((tx) => task.complete(tx).then(() => tx.rollback())).catch(ignore);
  })), undone);
  await assert.rejects(run(({ steps }) => steps.transaction('step', async (client) => {
    await client.query(WRITE);
    drizzle(client).transaction((tx) => tx.execute('select').then(() => tx.rollback())).catch(ignore); // it is not awaited
  })), undone);
  assert.deepEqual(await ledger(), []);
}));

test("a TestTask takes an error for a rollback of the application's transaction", async () => {
  const db = { query: assert.fail };
  const task = new TestTask(async ({ complete, attempt }) => {
    await complete(db, attempt);
    if (attempt === 1) throw new Error('declined');
  });
  assert.equal((await task.run()).status, 'READY');
  assert.deepEqual(await task.run(), { status: 'SUCCESSFUL', result: 2 });
});

test('statements that end a transaction are recognized as in the other clients', () => {
  const { ending, harmless } = JSON.parse(readFileSync('../../integration/testdata/transaction_end_vectors.json', 'utf8'));
  for (const sql of ending) assert.throws(() => new TransactionControl().translate(sql), MISUSE, sql);
  for (const sql of harmless) assert.equal(new TransactionControl().translate(sql), undefined, sql);
});
