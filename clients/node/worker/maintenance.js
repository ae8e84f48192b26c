// The maintenance jobs. Each loop runs until done is aborted.
import { randomUUID } from 'node:crypto';
import { patience } from './lag.js';
import { reportLost } from './log.js';
import { jitter, now, pause } from './time.js';

/** @import { Database } from './database.js' */

export const JOBS = ['reap', 'schedules', 'wake', 'archive', 'prune', 'watch'];
const WARNING = 'warning:'; // marks a line for the log among the overdue jobs
const STALE = 1.5; // seconds after the last report of overdue jobs, when a poll asks for the next
const UNWATCHED = 2.5; // seconds after it, when the job watch asks because no poll has
const MAX_HOLD = 30; // seconds for which a job is left to a runner that a slow server has made late, before the random factor

/** Runs the jobs that the database gives to this worker, and stands by for the others. */
export class Maintenance {
  #db;
  #done;
  #mayReap;
  #runner = randomUUID();
  #overdue = new Map(JOBS.map((job) => [job, new AbortController()]));
  #reportedAt = now() - STALE;
  /** @type {Map<string, number>} since when every report has listed the job */
  #listed = new Map();
  #stagger = 1 + Math.random();

  /** @param {Database} db @param {AbortSignal} done @param {() => boolean} mayReap */
  constructor(db, done, mayReap) {
    this.#db = db;
    this.#done = done;
    this.#mayReap = mayReap;
    done.addEventListener('abort', () => this.#overdue.forEach((job) => job.abort())); // ends the waits
  }

  /** Returns the argument with which a poll asks for the overdue jobs, if it should. */
  runner() {
    return now() - this.#reportedAt >= STALE ? this.#runner : undefined;
  }

  /** @param {string[]} overdue */
  report(overdue) {
    this.#reportedAt = now();
    this.#listed = new Map(overdue.map((job) => [job, this.#listed.get(job) ?? now()]));
    const hold = Math.min(10 * this.#db.lag.soFar, MAX_HOLD) * this.#stagger;
    for (const [job, since] of this.#listed) if (now() - since >= hold) this.#overdue.get(job)?.abort();
  }

  /** @param {string} job */
  async run(job) {
    const sql = this.#db.statement('run_job', { runner: this.#runner, job },
      'extract(epoch from next_run)::float8 as seconds, to_jsonb(overdue) as overdue, lost::integer');
    let { timeout } = this.#db;
    await this.#standBy(job);
    while (!this.#done.aborted) {
      if (job === 'reap' && !this.#mayReap()) {
        await pause(0.25, this.#done);
        continue;
      }
      try {
        const [{ seconds, overdue, lost }] = await this.#db.query(sql, { timeout, small: job === 'watch' });
        reportLost(this.#db.log, lost);
        for (const line of overdue) if (line.startsWith(WARNING)) this.#db.log.warn(line.slice(WARNING.length), {});
        timeout = this.#db.timeout;
        this.#overdue.set(job, new AbortController());
        this.report(overdue);
        await (seconds === null ? this.#standBy(job) : pause(seconds, this.#done));
      } catch (error) {
        if (!this.#done.aborted) this.#db.log.warn(`${job}: ${error}`, { error });
        timeout = Math.min(2 * timeout, 60); // a slow step must eventually finish
        await pause(jitter(1), this.#done);
      }
    }
  }

  /** Waits until the job is overdue. @param {string} job */
  async #standBy(job) {
    const overdue = this.#overdue.get(job)?.signal;
    while (!overdue?.aborted && !this.#done.aborted) {
      const left = job === 'watch' ? this.#reportedAt + UNWATCHED - now() : 3600;
      const lag = this.#db.lag.soFar;
      if (left + (lag && patience(lag)) <= 0) return;
      await pause(left > 0 ? left : 0.25, overdue); // the lag can end at any moment
    }
  }
}
