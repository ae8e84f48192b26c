// The lease under which a worker holds its tasks.
import { hostname } from 'node:os';
import { interval, now } from './time.js';

/** @import { Database } from './database.js' */
/**
 * @typedef {{id: string, name: string, queue: string, payload: any, metadata: any, resource_keys: string[] | null, priority: number,
 *   attempt: number, max_attempts: number, lease_number: number, fence: string | null, timeout: number | null,
 *   run_after: number, scheduled_at: number | null, created_at: number, claimed_at: number}} Claimed
 */
const COLUMNS = [
  'id, name, queue, payload, metadata, resource_keys, priority, attempt, max_attempts, lease_number, fence, overdue',
  ...['timeout', 'run_after', 'scheduled_at', 'created_at', 'claimed_at', 'next_poll']
    .map((name) => `extract(epoch from ${name})::float8 as ${name}`),
].join(', ');

export class Lease {
  #db;
  #expiresAt = 0;
  renewAt = 0;
  uncertain = false; // the server may hold tasks under this lease that the worker never received
  listening = false; // notifications on the lease's channel reach the worker
  called = false; // a task has woken this worker and no other, so it must claim the task or pass it on

  /** @param {Database} db @param {string[]} taskNames */
  static async open(db, taskNames) {
    const sent = now();
    const [{ r: id }] = await db.call('open_lease', {
      worker: `${hostname()}:${process.pid}`, length: interval(db.config.lease), queues: db.config.queues, task_names: taskNames,
    });
    return new Lease(db, id, sent);
  }

  /** @param {Database} db @param {string} id @param {number} sent */
  constructor(db, id, sent) {
    this.#db = db;
    this.id = id;
    this.#extend(sent);
  }

  /** @param {number} sent */
  #extend(sent) {
    this.renewAt = sent + this.#db.config.lease / 3;
    this.#expiresAt = sent + 0.9 * this.#db.config.lease; // handlers stop before the server reclaims their tasks
  }

  /** Once false it stays false, even if a late heartbeat succeeds. */
  held() {
    return now() < this.#expiresAt;
  }

  /**
   * Sends a heartbeat.
   * @returns {Promise<string[]>} the ids of cancelled tasks
   */
  async renew() {
    const sent = now();
    const [{ renewed, cancelled }] = await this.#db.call('renew_lease', { lease_id: this.id });
    if (renewed && this.held()) this.#extend(sent);
    else this.#expiresAt = 0;
    return cancelled;
  }

  /**
   * Claims up to count tasks.
   * @param {number} count @param {boolean} routine @param {string | undefined} runner
   * @returns {Promise<{rows: Claimed[], nextPoll: number | null, overdue: string[] | null}>}
   */
  async poll(count, routine, runner) {
    try {
      const rows = await this.#poll({ max_tasks: count, routine, runner }, this.listening);
      const { next_poll: nextPoll, overdue } = rows.pop();
      return { rows, nextPoll, overdue };
    } catch (error) {
      this.uncertain = true;
      this.renewAt = 0;
      throw error;
    }
  }

  /** Has another worker woken for the tasks that this one cannot take. @param {boolean} stopping */
  async passOn(stopping) {
    await this.#poll({ max_tasks: 0 }, this.listening && !stopping);
  }

  /** @param {import('./database.js').Args} args @param {boolean} listening */
  #poll(args, listening) {
    this.called = false;
    return this.#db.call('poll', { lease_id: this.id, wait_for: listening ? interval(3 * this.#db.config.poll) : undefined, ...args }, COLUMNS);
  }

  /** Does a round of maintenance, and returns whether no work is left. An empty claim does not prove that. */
  async drained() {
    return !((await this.#db.call('reap_lost', {}, 'requeued + lost + discarded > 0 as more'))[0].more
      || (await this.#db.call('run_schedules', {}, "r <= interval '0' as more"))[0].more
      || (await this.#db.call('drain_step', { lease_id: this.id }, 'r as more'))[0].more);
  }

  /**
   * Returns all other tasks to the queue. The lease stays open while a kept task is running.
   * @param {string[]} keep
   */
  async close(keep) {
    await this.#db.call('close_lease', { lease_id: this.id, keep });
  }
}
