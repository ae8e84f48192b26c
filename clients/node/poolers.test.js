// L31: tests what a worker sends through a pooler, and what it leaves in the sessions.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import pg from 'pg';
import { eventually, intercept, perform, pool, recorder, until, url as directUrl, withWorker } from './fixture.js';
import { startPooler } from './pooler-fixture.js';
import { sharesSession } from './worker/pooler.js';

const ok = () => 1;

/** Returns the messages that all clients send from now on. */
function messages(t) {
  const { mock } = t.mock.method(pg.Client.prototype, 'query');
  return () => mock.calls.map(({ arguments: [query] }) => query.text ?? query);
}

for (const settings of ['', 'default_pool_size = 2\nmin_pool_size = 2\nserver_round_robin = 1', 'server_reset_query_always = 1']) {
  test(`a worker neither listens nor asks to be woken through a transaction pooler with ${JSON.stringify(settings)}`, async (t) => {
    const url = await startPooler(t, settings);
    const [sent, logger] = [messages(t), recorder()];
    await withWorker({ url, logger, poll: 0.05 }, { ok }, async () => {
      await eventually(() => logger.lines.length);
      await perform('ok');
    });
    assert.deepEqual(sent().filter((sql) => /\blisten "|wait_for => '/.test(sql)), []);
    assert.deepEqual(logger.lines.map(({ message }) => /transaction pooler/.test(message)), [true]);
  });
}

test('a worker listens through a session pooler', async (t) => {
  const url = await startPooler(t, 'pool_mode = session\ndefault_pool_size = 20');
  const logged = await withWorker({ url, poll: 3600 }, { ok }, async () => {
    await until("bool_or(poll_state = 'waiting') from pgqueue.lease");
    await perform('ok');
  });
  assert.deepEqual(logged, []);
});

for (const [code, severity, message] of [['0A000', 'ERROR', 'not supported'], ['58000', 'FATAL', 'pub/sub disabled']]) {
  test(`a worker whose LISTEN is refused with ${code} warns once and polls`, async (t) => {
    let [tries, connections] = [0, 0];
    intercept(t, 'listen "', Infinity, () => {
      tries++;
      return Promise.reject(Object.assign(new Error(message), { code, severity }));
    });
    const { on } = pg.Client.prototype;
    t.mock.method(pg.Client.prototype, 'on', function counted(event, listener) {
      if (event === 'notification') connections++;
      return on.call(this, event, listener);
    });
    const logged = await withWorker({ poll: 0.05 }, { ok }, async () => {
      await eventually(() => connections === 2); // the second only carries heartbeats
      await perform('ok');
    });
    assert.deepEqual([tries, logged.map((line) => /LISTEN was refused/.test(line.message))], [1, [true]]);
  });
}

test('no message to a pooler mixes SET, RESET or BEGIN with other statements', async (t) => {
  const url = await startPooler(t, 'default_pool_size = 5');
  const sent = messages(t);
  await withWorker({ url, poll: 0.05 }, { step: ({ steps }) => steps.transaction('a', ok) }, () => perform('step'));
  const several = sent().map((sql) => sql.replace(/\$\$.*?\$\$/gs, '')).filter((sql) => sql.includes(';'));
  assert.ok(several.some((sql) => sql.includes('commit;')));
  assert.deepEqual(several.filter((sql) => /(^|;)\s*(begin|reset|set(?! transaction))\s/.test(sql)), []);
});

test('a transaction and the test of a session need no privilege on plpgsql', async (t) => {
  const role = `no_blocks_${process.pid}`;
  await pool.query(`create role ${role}; select pgqueue.grant_worker('${role}'); revoke usage on language plpgsql from public`);
  t.after(() => pool.query(`grant usage on language plpgsql to public; select pgqueue.revoke_grants('${role}');
    drop owned by ${role}; drop role ${role}`));
  const url = new URL(directUrl);
  url.searchParams.set('options', `-c role=${role}`);
  const setTenant = async (client) => (
    (await client.query("select current_setting('app.tenant', true) as old, set_config('app.tenant', 'a', false)")).rows[0].old || null);
  const write = async (task) => [await task.transaction(setTenant), await task.transaction(setTenant)];
  await withWorker({ url: url.href }, { write }, async () => {
    assert.deepEqual(await perform('write', null, { maxAttempts: 1 }), [null, null]);
  });
  const session = async () => {
    const client = new pg.Client(url.href);
    await client.connect();
    t.after(() => client.end());
    return async (sql) => (await client.query(sql)).rows;
  };
  assert.equal(await sharesSession(await session(), await session()), false);
});
