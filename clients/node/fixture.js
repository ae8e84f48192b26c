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

/** Waits until a SQL condition is true. */
export async function until(condition, ...values) {
  for (let tries = 0; !(await rows(`select ${condition}`, ...values))[0][0]; tries++) {
    if (tries > 3000) throw new Error(`never true: ${condition}`);
    await setTimeout(20);
  }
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
