// The database of the tests. TestPackages in integration/ gives each file a new one, with shop.sql.
import { after, beforeEach } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import pg from 'pg';
import { awaitResult, enqueue, Worker } from './worker/index.js';

export const url = process.env.DATABASE_URL;
export const pool = new pg.Pool({ connectionString: url });
export const rows = async (text, ...values) => (await pool.query({ text, values, rowMode: 'array' })).rows;
export const resultOf = ({ taskId }) => awaitResult(pool, taskId, { timeout: 60 });
export const perform = async (name, payload, options) => resultOf(await enqueue(pool, name, payload, options));

beforeEach(() => pool.query("delete from shop_order; select pgqueue.delete_namespace(namespace => 'default', force => true)"));
after(() => pool.end());

/** Matches a poll for no tasks, whether or not it is prepared. */
export const FULL_POLL = /max_tasks => '0'|execute "pgqueue.poll \w+"\('[^']+', '0'/;

export async function eventually(check, description = check) {
  for (let tries = 0; !await check(); tries++) {
    if (tries > 3000) throw new Error(`never true: ${description}`);
    await setTimeout(20);
  }
}

/** Waits until a SQL condition is true. */
export const until = (condition, ...values) => eventually(async () => (await rows(`select ${condition}`, ...values))[0]?.[0], condition);

export function newPool(t, options) {
  const own = new pg.Pool({ connectionString: url, ...options });
  t.after(() => own.end());
  return own;
}

/** Replaces the worker's first calls that contain text. replacement gets a function that makes the real call, its SQL and its client. */
export function intercept(t, text, times, replacement) {
  const { query } = pg.Client.prototype;
  return t.mock.method(pg.Client.prototype, 'query', function intercepted(...args) {
    const send = () => query.apply(this, args);
    return args[0].query_timeout && args[0].text.includes(text) && times-- > 0 ? replacement(send, args[0].text, this) : send();
  }).mock;
}

/** Returns a logger that keeps its warnings and errors. */
export function recorder() {
  const lines = [];
  const log = (level) => (message, fields) => lines.push({ level, message, ...fields });
  return { lines, warn: log('warn'), error: log('error') };
}

/** Calls work while a worker runs, and returns what the worker has logged. */
export async function withWorker(options, handlers, work) {
  const logger = recorder();
  const worker = new Worker({ url, queues: ['default'], logger, ...options }, handlers);
  const running = worker.run();
  try {
    await Promise.race([work(), running]);
  } finally {
    worker.stop();
    await running;
  }
  return logger.lines;
}
