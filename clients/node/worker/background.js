// Notifications and maintenance. Each loop runs until done is aborted.
import { randomUUID } from 'node:crypto';
import pg from 'pg';
import { query } from './database.js';
import { reportLost } from './log.js';
import { now, pause } from './time.js';

/** @import { Database } from './database.js' */
/** @import { Lease } from './lease.js' */

export const JOBS = ['reap', 'schedules', 'wake', 'archive', 'prune', 'watch'];
const STALE = 1.5; // seconds after the last report of overdue jobs, when a poll asks for the next
const UNWATCHED = 2.5; // seconds after it, when the job watch asks because no poll has

/** Runs the jobs that the database gives to this worker, and stands by for the others. */
export class Maintenance {
  #db;
  #done;
  #runner = randomUUID();
  #overdue = new Map(JOBS.map((job) => [job, new AbortController()]));
  #reportedAt = now() - STALE;

  /** @param {Database} db @param {AbortSignal} done */
  constructor(db, done) {
    this.#db = db;
    this.#done = done;
    done.addEventListener('abort', () => this.report(JOBS)); // ends the waits
  }

  /** Returns the argument with which a poll asks for the overdue jobs, if it should. */
  runner() {
    return now() - this.#reportedAt >= STALE ? this.#runner : undefined;
  }

  /** @param {string[]} overdue */
  report(overdue) {
    this.#reportedAt = now();
    for (const job of overdue) this.#overdue.get(job)?.abort();
  }

  /** @param {string} job */
  async run(job) {
    const sql = this.#db.statement('run_job', { runner: this.#runner, job },
      'extract(epoch from next_run)::float8 as seconds, to_jsonb(overdue) as overdue, lost::integer');
    let { timeout } = this.#db;
    await this.#standBy(job);
    while (!this.#done.aborted) {
      try {
        const [{ seconds, overdue, lost }] = await this.#db.query(sql, timeout);
        reportLost(this.#db.log, lost);
        timeout = this.#db.timeout;
        this.#overdue.set(job, new AbortController());
        this.report(overdue);
        await (seconds === null ? this.#standBy(job) : pause(seconds, this.#done));
      } catch (error) {
        if (!this.#done.aborted) this.#db.log.warn(`${job}: ${error}`, { error });
        timeout = Math.min(2 * timeout, 60); // a slow step must eventually finish
        await pause(1, this.#done);
      }
    }
  }

  /** Waits until the job is overdue. @param {string} job */
  async #standBy(job) {
    const overdue = this.#overdue.get(job)?.signal;
    while (!overdue?.aborted && !this.#done.aborted) {
      const left = job === 'watch' ? this.#reportedAt + UNWATCHED - now() : 3600;
      if (left <= 0) return;
      await pause(left, overdue);
    }
  }
}

/**
 * Listens on the channels of the namespace and the lease, for as long as the worker claims under it.
 * @param {Database} db @param {Lease} lease @param {() => void} wake @param {AbortSignal} done
 */
export async function listen(db, lease, wake, done) {
  const { queues, namespace } = db.config;
  const own = `pgqueue:${lease.id}`;
  const setListening = (/** @type {boolean} */ listening) => {
    lease.listening = listening;
    lease.mustPoll = true;
    wake();
  };
  while (!done.aborted && lease.current()) {
    const ended = new AbortController();
    const end = () => ended.abort();
    done.addEventListener('abort', end);
    let client;
    try {
      client = await db.own.connect();
      client.on('error', end);
      client.on('notification', ({ channel, payload = '*' }) => {
        if (channel === own) lease.mustPoll = true;
        if (channel === own || payload === '*' || queues.includes('*') || queues.includes(payload)) wake();
      });
      await query(client, `listen ${pg.escapeIdentifier(`pgqueue:${namespace}`)}; listen ${pg.escapeIdentifier(own)}`, db.timeout);
      setListening(true); // the poll also makes up for missed notifications
      while (!ended.signal.aborted && lease.current()) {
        await query(client, 'select 1', db.timeout); // detects a silent connection
        await pause(db.timeout, ended.signal);
      }
    } catch (error) {
      if (!done.aborted) db.log.warn(`listen: ${error}`, { error });
    } finally {
      if (lease.listening) setListening(false);
      done.removeEventListener('abort', end);
      if (client) void db.own.discard(client);
    }
    await pause(1, done);
  }
}
