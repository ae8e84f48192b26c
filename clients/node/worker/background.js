// Notifications and maintenance. Each function runs until done is aborted.
import pg from 'pg';
import { query } from './database.js';
import { pause } from './time.js';

/** @import { Database } from './database.js' */

/**
 * SQL function: an expression for the seconds until its next call.
 * @type {Record<string, string>}
 */
export const MAINTENANCE = {
  reap_lost: 'case when requeued + lost + discarded > 0 then 0 else 5 end',
  prune_step: 'case when tasks > 0 then 0 else 5 end',
  wake_step: 'extract(epoch from r)',
  run_schedules: 'extract(epoch from r)',
};

/** @param {Database} db @param {string} name @param {AbortSignal} done */
export async function maintain(db, name, done) {
  const sql = db.statement(name, {}, `(${MAINTENANCE[name]})::float8 as seconds`);
  let { timeout } = db;
  while (!done.aborted) {
    try {
      const [{ seconds }] = await db.query(sql, timeout);
      timeout = db.timeout;
      await pause(seconds, done);
    } catch (error) {
      console.warn(`${name}: ${error}`);
      timeout = Math.min(2 * timeout, 60); // a slow step must eventually finish
      await pause(1, done);
    }
  }
}

/** @param {Database} db @param {() => void} wake @param {AbortSignal} done */
export async function listen(db, wake, done) {
  const { queues, namespace } = db.config;
  while (!done.aborted) {
    const ended = new AbortController();
    const end = () => ended.abort();
    done.addEventListener('abort', end);
    let client;
    try {
      client = await db.connect();
      client.on('error', end);
      client.on('notification', ({ payload = '*' }) => {
        if (payload === '*' || queues.includes('*') || queues.includes(payload)) wake();
      });
      await query(client, `listen ${pg.escapeIdentifier(`pgqueue:${namespace}`)}`, db.timeout);
      wake(); // for notifications missed while disconnected
      while (!ended.signal.aborted) {
        await query(client, 'select 1', db.timeout); // detects a silent connection
        await pause(db.timeout, ended.signal);
      }
    } catch (error) {
      console.warn(`listen: ${error}`);
    } finally {
      done.removeEventListener('abort', end);
      void client?.end();
    }
    await pause(1, done);
  }
}
