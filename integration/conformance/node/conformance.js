// The handlers of the conformance test, specified in integration/conformance.
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';
import { configFromEnv, Discard, RetryAfter, SignalTimeout, Snooze, Worker } from 'pgqueue';

// The application's pool comes from another copy of pg than the package's own.
const pg = createRequire(new URL('../../../examples/node/', import.meta.url))('pg');

const HOUR = 3600;
const { EMBEDDED, NO_POOL, POOL_SIZE } = process.env;
const { url, ...settings } = configFromEnv(['default']);
const pool = NO_POOL ? undefined : new pg.Pool({ connectionString: url, max: Number(POOL_SIZE ?? 10) });
const log = (level) => (message, fields) => console.error(JSON.stringify({ level, message, ...fields, error: undefined }));
const logger = { info: log('INFO'), warn: log('WARN'), error: log('ERROR') };
const ignore = () => {};
const isOpen = ({ payload }) => existsSync(`${process.env.GATES}/${payload}`);

async function wait(task) {
  console.log('started', task.payload);
  try {
    while (!isOpen(task)) await sleep(20, undefined, { signal: task.signal });
  } finally {
    console.log('ended', task.payload);
  }
}

async function nap({ payload, signal }) {
  console.log('started', payload);
  await sleep(Number(payload.split(' ')[1]), undefined, { signal });
}

const write = (task) => task.transaction(async (client) => {
  await client.query('insert into shop_invoice values (1, 1)');
  await task.complete(client);
});

const announce = (task, step, result) => task.steps.run(step, (key) => {
  console.log(step, task.payload);
  return result ?? key;
});

const reserve = (task, fail) => task.steps.transaction('reserve', async (client) => {
  const { rowCount } = await client.query('insert into shop_reservation (order_id) values (1)');
  if (fail) throw new Error('out of stock');
  return rowCount;
});

async function order(task) {
  await reserve(task);
  await announce(task, 'charge');
  try {
    await task.steps.sleep('cool off', 30 * 24 * HOUR);
  } catch {
    await announce(task, 'refund').catch(ignore);
    return 'refunded';
  }
  const paid = await task.steps.awaitSignal('paid', HOUR).catch((error) => (error instanceof SignalTimeout ? 'unpaid' : Promise.reject(error)));
  const { signal, value } = await task.steps.awaitAnySignal('decision', HOUR, ['approved', 'rejected']);
  return `${paid} ${signal} ${value}`;
}

class Declined extends Error {
  constructor({ code }) {
    super('declined');
    this.code = code;
  }
}

async function pay(task) {
  const ship = () => task.steps.run('ship', () => Promise.reject(new Error('no courier')));
  try {
    await task.steps.run('card', () => {
      console.log('card', task.payload);
      if (!isOpen(task)) throw new Declined({ code: 51 });
    }, { errors: { Declined } });
    return 'card';
  } catch (error) {
    await announce(task, 'invoice');
    await task.steps.sleep('due', HOUR);
    if (task.payload === 'rethrow') throw error;
    if (task.payload === 'own') throw 'not paid';
    if (task.payload === 'later') await ship();
    if (task.payload === 'quoted') await ship().catch(({ message }) => Promise.reject(new Error(`shipping: ${message}`)));
    return error instanceof Declined ? error.code : 0;
  }
}

async function misuse(task) {
  if (task.payload === 'twice') {
    await announce(task, 'first');
    await announce(task, 'first');
  } else if (task.payload === 'rollback') {
    await reserve(task, true);
  } else {
    await announce(task, 'first', task.payload === 'nul' ? '\0' : 'x'.repeat(2 << 20)).catch(ignore);
    await announce(task, 'second').catch(ignore);
  }
}

const branches = (task) => Promise.all([
  task.steps.awaitSignal('paid', HOUR),
  (async () => {
    await task.steps.run('pick', () => wait(task));
    await announce(task, 'pack');
    if (task.payload === 'failing') await task.steps.run('label', () => Promise.reject(new Error('no paper')));
  })(),
]).then(([paid]) => paid);

async function parent({ payload, steps }) {
  const second = payload === 'failing' ? { taskName: 'end', payload: 'discard' } : { taskName: 'echo', payload: `${payload} 2` };
  const children = await steps.spawn('parts', [{ taskName: 'echo', payload: `${payload} 1` }, second]);
  return (await children.awaitAll(HOUR)).map(({ result }) => result).join();
}

async function passon({ payload, metadata, steps, setProgress, getProgress }) {
  const kept = await steps.run('keep', () => payload);
  await setProgress(payload);
  return [payload, metadata, kept, await steps.awaitSignal('go', HOUR), await getProgress()];
}

const session = ({ payload, steps }) => steps.transaction('session', async (client) => {
  if (payload === 'dirty') await client.query("set app.tenant = 'a'; set work_mem = '77MB'; create temp table leftover (); select pg_advisory_lock(63)");
  const { rows } = await client.query(`select concat(current_setting('app.tenant', true), nullif(current_setting('work_mem') = '77MB', false),
    to_regclass('pg_temp.leftover'))`);
  return rows[0].concat;
});

async function hog(task) {
  const checkOut = () => new Promise((resolve, reject) => {
    pool.connect((error, client) => (error ? reject(error) : resolve(client.on('error', ignore)))); // pg requires that of a borrower
  });
  const clients = [];
  try {
    while (clients.length < pool.options.max) clients.push(await checkOut());
    await wait(task);
  } finally {
    for (const client of clients) client.off('error', ignore).release();
  }
}

async function own(task) {
  await task.setProgress(task.payload);
  await task.getProgress();
  await task.reportUsage({ llm: 3 });
  await announce(task, 'first');
  await task.steps.sleep('nap', 0.001);
  await task.steps.awaitSignal('go', HOUR);
  await task.steps.awaitAnySignal('any', HOUR, ['go']);
  return parent(task);
}

const record = (task) => task.transaction(async (client) => {
  await client.query('insert into effect (payload) values ($1)', [task.payload]);
  await task.reportUsage({ llm: 3 });
  await task.complete(client);
});

function swallow(task) {
  const work = async (client) => {
    await client.query('insert into effect (payload) values ($1)', [task.payload]);
    if (task.payload === 'complete') await task.complete(client);
    if (task.payload !== 'nothing') await client.query('select 1 / 0').catch(ignore);
  };
  return task.payload === 'step' ? task.steps.transaction('swallow', work) : task.transaction(work);
}

const bug = ({ payload }) => payload.user.email;

const careless = {
  replace: (task) => task.steps.awaitSignal('paid', HOUR).catch(() => Promise.reject(new Discard('no payment'))),
  complete: (task) => task.steps.sleep('nap', HOUR).catch(() => write(task)),
  async loop(task) {
    for (;;) await task.steps.sleep('nap', HOUR).catch(ignore);
  },
  inside: (task) => task.steps.run('outer', () => task.steps.sleep('nap', HOUR).catch(ignore)),
  locked: (task) => task.transaction(() => task.steps.sleep('nap', HOUR)).catch(ignore),
  progress: ({ transaction, setProgress, getProgress, complete }) => transaction(async (client) => {
    await setProgress('committed');
    await complete(client, await getProgress());
  }),
  interrupted: (task) => task.steps.run('wait', () => wait(task)).catch(ignore),
  'unawaited sleep': (task) => void task.steps.sleep('nap', HOUR),
  'unawaited step': (task) => void task.steps.run('late', () => Promise.reject(new Error('too late'))),
  async unlisted({ steps }) {
    const error = await steps.run('card', () => Promise.reject(new Declined({ code: 51 }))).catch((thrown) => thrown);
    const seen = `${error instanceof Declined} ${error.name} ${error.code}`;
    const first = await steps.run('first', () => seen);
    await steps.sleep('nap', HOUR);
    return `${first}, ${seen}`;
  },
};

const worker = new Worker({ ...settings, ...pool ? { pool } : { url }, strictKeys: true, logger }, {
  echo: ({ payload }) => payload,
  end({ payload }) {
    switch (payload) {
      case 'oversized': return 'x'.repeat(2 << 20);
      case 'nul': return 'a\0b';
      case 'circular': return globalThis;
      case 'cause': throw new Error('not sent', { cause: new Error('connection reset') });
      case 'snooze': throw new Snooze(3600);
      case 'retry': throw new RetryAfter(HOUR, 'busy');
      case 'discard': throw new Discard('boom');
      case 'panic': throw 'boom';
      default: throw new Error("boom '\\\0");
    }
  },
  wait, nap, write, order, pay, misuse, branches, parent, passon, session, hog, own, record, bug, swallow,
  careless: (task) => careless[task.payload](task),
  fields: (task) => ({
    id: task.id, name: task.name, queue: task.queue, payload: task.payload, metadata: task.metadata, resource_keys: task.resourceKeys,
    priority: task.priority, attempt: task.attempt, max_attempts: task.maxAttempts, lease_number: task.leaseNumber,
    fence: Number(task.fence), timeout: task.timeout, run_after: task.runAfter.getTime(), scheduled_at: task.scheduledAt.getTime(),
    created_at: task.createdAt.getTime(), claimed_at: task.claimedAt.getTime(),
  }),
  async count(task) {
    const n = (await task.getProgress() ?? 0) + 1;
    await task.setProgress(n);
    if (n !== 2) throw new Error('again');
    return n;
  },
  async hang({ payload }) {
    console.log('started', payload);
    await sleep(3_600_000);
  },
});
const server = createServer(worker.healthHandler).listen(0, '127.0.0.1', () => console.log(`health 127.0.0.1:${server.address().port}`));
process.on('SIGTERM', () => console.log('stopping'));
if (EMBEDDED) {
  worker.run().catch((error) => {
    logger.error(`the worker failed: ${error}`, {});
    process.exit(1);
  });
  if (EMBEDDED !== 'early') await once(process, 'SIGTERM');
  await worker.stop();
  await pool?.end();
  process.exit(0);
}
await worker.main({ cleanup: () => pool?.end() });
