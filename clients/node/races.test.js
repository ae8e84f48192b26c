// E18: every run of a handler takes the branch that the first one took, in a TestTask and in a worker.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pool, rows, url } from './fixture.js';
import { enqueue, sendSignal, TestTask, Worker } from './worker/index.js';

const DAY = 86400;

/** Has the methods of TestTask, for a task in the database. */
async function stored(handler) {
  const { taskId } = await enqueue(pool, 'run');
  return {
    async run() {
      await new Worker({ url, queues: ['default'], exitWhenEmpty: true }, { run: handler }).run();
      return { status: (await rows('select status from pgqueue.task where id = $1', taskId))[0][0] };
    },
    sendSignal: (name) => sendSignal(pool, name, null, { taskId }),
    async advance() {
      await rows("update pgqueue.step set deadline = now() where kind = 'SLEEP' and state = 'WAITING'");
      await rows('select pgqueue.run_now($1)', [taskId]);
    },
  };
}

for (const [kind, create] of Object.entries({ TestTask: (handler) => new TestTask(handler), database: stored })) {
  for (const [events, want] of [
    ['paid run day run', 'ship'],
    ['day run paid run', 'cancel'],
    ['paid day run', 'ship'],
    ['day paid run', 'cancel'],
  ]) {
    for (const order of ['slice', 'toReversed']) {
      test(`${kind}: a race keeps its winner after "${events}", with ${order}`, async () => {
        const branches = [];
        const task = await create(async ({ steps }) => {
          const waits = [() => steps.sleep('deadline', DAY).then(() => 'cancel'), () => steps.awaitSignal('paid', 9 * DAY).then(() => 'ship')];
          const winner = await Promise.race(waits[order]().map((begin) => begin()));
          await steps.run(winner, () => branches.push(winner));
          await steps.awaitSignal('reviewed', 9 * DAY);
        });
        await task.run();
        for (const event of events.split(' ')) {
          if (event === 'run') await task.run();
          else await (event === 'day' ? task.advance(DAY) : task.sendSignal(event));
        }
        await task.sendSignal('reviewed');
        assert.deepEqual([(await task.run()).status, branches], ['SUCCESSFUL', [want]]);
      });
    }
  }
}

test('a wait for children keeps its lead over a later sleep', async () => {
  const winners = [];
  const task = new TestTask(async ({ steps }) => {
    const children = await steps.spawn('parts', [{ taskName: 'part' }]);
    winners.push(await Promise.race([steps.sleep('deadline', DAY).then(() => 'late'), children.awaitAll(9 * DAY).then(() => 'done')]));
    await steps.awaitSignal('reviewed', 9 * DAY);
  });
  await task.run();
  task.children('parts')[0].complete();
  await task.run();
  task.advance(DAY);
  await task.run();
  await task.run();
  assert.deepEqual(winners, ['done', 'done', 'done']);
});
