// Tests that a stored step error means the same to the next build of an application, or fails the attempt.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { buildSync } from 'esbuild';
import { pool, resultOf, rows, withWorker } from './fixture.js';
import { enqueue, sendSignal, TestTask } from './worker/index.js';

const named = (value) => Object.defineProperty(class extends Error {}, 'name', { value });

/** In a build, Declined and another class have these names, and list returns the option errors. */
function build(declined, other, list) {
  const Declined = named(declined);
  return async ({ steps }) => {
    const errors = list(Declined, named(other));
    const error = await steps
      .run('card', () => Promise.reject(new Declined('no')), { errors })
      .catch((thrown) => thrown);
    await steps.sleep('due', 1);
    return error instanceof Declined ? 'declined' : error.constructor.name;
  };
}

const keyed = (Declined, Other) => ({ Declined, Other });
const both = (...classes) => classes;
const reversed = (...classes) => classes.reverse();
const first = (Declined) => [Declined];
const second = (_, Other) => [Other];

for (const [name, before, after, want] of [
  ['keys and swapped names', build('a', 'b', keyed), build('b', 'a', keyed), 'declined'],
  ['from an array to keys', build('Declined', 'Other', both), build('a', 'b', keyed), 'declined'],
  ['a class is added', build('Declined', 'Other', first), build('Declined', 'Other', reversed), 'declined'],
  ['a class is removed', build('Declined', 'Other', both), build('Declined', 'Other', second), 'Error'],
  ['two classes with one name', build('e', 'e', reversed), build('e', 'e', reversed), 'declined'],
  ['an unlisted class with the name of a listed one', build('e', 'e', second), build('e', 'e', second), 'Error'],
  ['a listed class gets the name of an unlisted one', build('a', 'b', second), build('b', 'a', second), 'Error'],
  ['an array and new names', build('a', 'b', both), build('c', 'd', both), 'InvalidStateError'],
  ['an array and swapped names', build('a', 'b', both), build('b', 'a', both), 'InvalidStateError'],
  ['a renamed class', build('Declined', 'Other', both), build('Refused', 'Other', both), 'InvalidStateError'],
  ['no list', build('a', 'b', keyed), build('a', 'b', (Declined) => Declined), 'InvalidArgumentError'],
]) {
  test(name, async () => {
    const builds = [before, after, before];
    const task = new TestTask((run) => builds.shift()(run));
    await task.run();
    task.advance(1);
    const { result, error } = await task.run();
    assert.equal(result ?? error.name, want);
    if (error) assert.equal((await task.run()).result, 'declined');
  });
}

test('an error from a minified build of an older package needs its old name', async () => {
  const receipt = await enqueue(pool, 'pay', null, { backoff: 0.001 });
  await rows(`select pgqueue.save_step_error(id, lease_number, 'card', $1), pgqueue.snooze(id, lease_number, '0')
    from pgqueue.claim(pgqueue.open_lease('test'))`, { message: 'no', type: 't', classes: ['t', 'Error'] });
  const Declined = named('u');
  const pay = ({ steps, attempt }) => steps.run('card', assert.fail, { errors: attempt === 1 ? [Declined] : { Declined, t: Declined } })
    .catch((error) => [attempt, error instanceof Declined]);
  const logged = await withWorker({}, { pay }, async () => assert.deepEqual(await resultOf(receipt), [2, true]));
  assert.match(logged.map(({ message }) => message).join(), /look minified.*class "t" this build cannot identify/);
});

test('a minified bundle and a plain one agree', async () => {
  const contents = `import { DatabaseError } from 'pg';
    import { configFromEnv, Discard, Worker } from './worker/index.js';
    class Declined extends Error {}
    async function pay({ steps }) {
      const matches = await Promise.all([Declined, Discard, DatabaseError].map((Kind, i) => (
        steps.run(String(i), () => Promise.reject(new Kind('no')), { errors: { Declined } }).catch((error) => error instanceof Kind))));
      await steps.awaitSignal('paid', 3600);
      return matches;
    }
    new Worker({ ...configFromEnv(['default']), exitWhenEmpty: true }, { pay }).main();`;
  const run = (minify) => execFileSync(process.execPath, {
    input: buildSync({ stdin: { contents, resolveDir: '.' }, bundle: true, minify, platform: 'node', write: false }).outputFiles[0].text,
  });
  const { taskId } = await enqueue(pool, 'pay', null, { maxAttempts: 1 });
  run(true);
  await sendSignal(pool, 'paid', null, { taskId });
  run(false);
  assert.deepEqual(await resultOf({ taskId }), [true, true, true]);
});
