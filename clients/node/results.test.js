// Tests that no result is stored without its data, or before its work has run.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { perform, pool, rows, withWorker } from './fixture.js';
import { sendSignal, TestTask } from './worker/index.js';

class Order {
  id = 1;
  describe = () => 'an order';
}

class Nothing {}

/** Each passes the result of a function to the queue. */
const ways = {
  handler: (work) => work,
  step: (work) => ({ steps }) => steps.run('a', work),
  transaction: (work) => ({ steps }) => steps.transaction('a', work),
  complete: (work) => (task) => task.transaction(async (db) => task.complete(db, await work())),
};

const refused = [
  [() => new Map([[1, 2]]), /turns the Map into \{\}/],
  [() => ({ ids: new Set([1]) }), /turns the Set into \{\}/],
  [() => ({ mean: NaN }), /turns NaN into null/],
  [() => async () => {}, /a function, whose work has not run/],
  [() => [() => {}], /a function, whose work has not run/],
  [function* generator() { yield 1; }, /a generator, whose work has not run/],
  [async function* generator() { yield 1; }, /a generator, whose work has not run/],
  [() => [1].map(async () => {}), /a promise that was not awaited/],
  [() => ({ query: { then() {}, toJSON: () => 'lazy' } }), /a promise that was not awaited/],
];

const accepted = [
  [() => new Response('ok'), null],
  [() => Promise.all([new Response('ok')]), [null]],
  [() => Promise.allSettled([Promise.reject(new RangeError('full'))]), [{ status: 'rejected', reason: { name: 'RangeError', message: 'full' } }]],
  [() => [new Error('a\0\ud800')], [{ name: 'Error', message: 'a\\0\ufffd' }]],
  [() => [new Date(0), new Order(), new Nothing(), Object.create(null), new URL('a:b')], ['1970-01-01T00:00:00.000Z', { id: 1 }, {}, {}, 'a:b']],
];

for (const [name, way] of Object.entries(ways)) {
  test(`the result of a ${name} is stored whole, or discards the task`, async () => {
    const cases = [...refused, ...accepted];
    await withWorker({}, { run: (task) => way(cases[task.payload][0])(task) }, async () => {
      for (const [i, [work, want]] of cases.entries()) {
        const { status, result, error } = await new TestTask(way(work), null, { client: {} }).run();
        if (want instanceof RegExp) {
          await assert.rejects(perform('run', i), { status: 'DISCARDED', message: want });
          assert.equal(status, 'DISCARDED');
          assert.match(error.message, want);
        } else {
          assert.deepEqual([await perform('run', i), result], [want, want]);
        }
      }
    });
  });
}

test("a step can return the driver's result", async () => {
  const run = async ({ steps }) => (await steps.transaction('a', (db) => db.query("select 1 as n, interval '0' as zero"))).rows;
  await withWorker({}, { run }, async () => assert.deepEqual(await perform('run'), [{ n: 1, zero: {} }]));
});

test('progress and signals are not emptied', async () => {
  const task = new TestTask(({ setProgress }) => setProgress(new Set([1])));
  assert.match((await task.run()).error.message, /^progress .* the Set into/);
  assert.throws(() => task.sendSignal('go', new Set([1])), /the Set into/);
  await assert.rejects(sendSignal(pool, 'go', new Set([1]), { taskId: task.id }), /the Set into/);
  assert.deepEqual(await rows('select from pgqueue.signal'), []);
});

test('TestTask accepts a client that has private fields or is frozen', async () => {
  class Fake {
    #count = 1;
    query() {}
    count() { return this.#count; }
  }
  for (const client of [new Fake(), Object.freeze({ query() {}, count: () => 1 })]) {
    const handler = ({ steps }) => steps.transaction('a', (db) => db.query('select') ?? db.count());
    assert.equal((await new TestTask(handler, null, { client }).run()).result, 1);
  }
});
