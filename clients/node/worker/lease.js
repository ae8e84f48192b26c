// The lease under which a worker holds its tasks.
import { hostname } from 'node:os';
import { withRemedy } from './errors.js';
import { countTasks, reportLost } from './log.js';
import { interval, now } from './time.js';

/** @import { Database } from './database.js' */
/**
 * @typedef {{id: string, name: string, queue: string, payload: any, metadata: any, resource_keys: string[] | null, priority: number,
 *   attempt: number, max_attempts: number, lease_number: number, fence: string | null, timeout: number | null,
 *   run_after: number, scheduled_at: number | null, created_at: number, claimed_at: number}} Claimed
 */
/**
 * @typedef {{cancelled: string[] | null, lost_ids: string[] | null, lost_numbers: number[], orphan_ids: string[] | null,
 *   orphan_numbers: number[]}} Heartbeat
 */
const COLUMNS = [
  'id, name, queue, payload, metadata, priority, attempt, max_attempts, lease_number, fence',
  'to_jsonb(resource_keys) as resource_keys, to_jsonb(overdue) as overdue',
  ...['timeout', 'run_after', 'scheduled_at', 'created_at', 'claimed_at', 'next_poll']
    .map((name) => `extract(epoch from ${name})::float8 as ${name}`),
].join(', ');
const PREFETCH_BYTES = 4 << 20;

export class Lease {
  #db;
  #expiresAt = 0;
  #retiredAt = -Infinity;
  renewAt = 0;
  retired = false; // the server may disagree about its tasks, so it takes no more
  listening = false; // notifications on the lease's channel reach the worker
  mustPoll = false; // even without a free slot: a task has woken this worker and no other, or whether it can be woken has changed

  /** @param {Database} db @param {string[]} taskNames @param {string} instance */
  static async open(db, taskNames, instance) {
    const sent = now();
    const [{ r: id }] = await db.urgent(db.statement('open_lease', {
      worker: `${hostname()}:${process.pid}`, length: interval(db.config.lease), queues: db.config.queues, task_names: taskNames,
      details: JSON.stringify({ pgqueue_instance: instance }), // lists the worker once, whatever leases it has
    })).catch((error) => Promise.reject(withRemedy(error)));
    return new Lease(db, id, sent);
  }

  /** @param {Database} db @param {string} id @param {number} sent */
  constructor(db, id, sent) {
    this.#db = db;
    this.id = id;
    this.#extend(sent);
  }

  /** @param {string} name @param {import('./database.js').Args} args @param {string} [columns] */
  #call(name, args, columns) {
    return this.#db.urgent(this.#db.statement(name, args, columns));
  }

  /** @param {number} sent */
  #extend(sent) {
    // A failed claim may still be committing, so comparisons repeat after pauses that double.
    this.renewAt = sent + Math.min(this.#db.config.lease / 3, Math.max(1, sent - this.#retiredAt));
    this.#expiresAt = sent + 0.9 * this.#db.config.lease; // handlers stop before the server reclaims their tasks
  }

  /** Once false it stays false, even if a late heartbeat succeeds. */
  held() {
    return now() < this.#expiresAt;
  }

  /** Whether the worker may claim under this lease. */
  current() {
    return this.held() && !this.retired;
  }

  #retire() {
    if (!this.retired) this.renewAt = this.#retiredAt = now();
    this.retired = true;
  }

  /**
   * Renews the lease. If it is retired, the result says how the server's tasks differ from those running.
   * @param {{id: string, leaseNumber: number}[]} running @returns {Promise<Heartbeat>}
   */
  async heartbeat(running) {
    const sent = now();
    const tasks = this.retired ? { task_ids: running.map((task) => task.id), lease_numbers: running.map((task) => task.leaseNumber) } : {};
    const [{ result }] = await this.#call('heartbeat', { lease_id: this.id, ...tasks }, 'to_jsonb(r) as result');
    if (result.renewed && this.held()) this.#extend(sent);
    else this.#expiresAt = 0;
    if (result.server_changed) this.#retire();
    return result;
  }

  /** @param {string[]} taskIds @param {number[]} leaseNumbers */
  async handBack(taskIds, leaseNumbers) {
    await this.#call('hand_back', { task_ids: taskIds, lease_numbers: leaseNumbers, wait: false }).catch((error) => {
      this.#retire(); // heartbeats then report the tasks as orphans
      throw error;
    });
  }

  /**
   * Claims tasks.
   * @param {{slots: number, prefetch: number}} room @param {boolean} routine @param {string | undefined} runner
   * @returns {Promise<{rows: Claimed[], nextPoll: number | null, overdue: string[] | null}>}
   */
  async poll({ slots, prefetch }, routine, runner) {
    try {
      const ahead = prefetch ? { prefetch, prefetch_bytes: PREFETCH_BYTES } : {};
      const rows = await this.#poll({ max_tasks: slots + prefetch, ...ahead, routine, runner }, this.listening);
      const { next_poll: nextPoll, overdue } = rows.pop();
      return { rows, nextPoll, overdue };
    } catch (error) {
      this.#retire(); // the claim may have committed, or may still do so
      throw error;
    }
  }

  /** Has another worker woken for the tasks that this one cannot take. @param {boolean} stopping @returns {Promise<number | null>} */
  async passOn(stopping) {
    return (await this.#poll({ max_tasks: 0 }, this.listening && !stopping))[0].next_poll;
  }

  /** @param {import('./database.js').Args} args @param {boolean} listening */
  #poll(args, listening) {
    this.mustPoll = false;
    return this.#call('poll', { lease_id: this.id, wait_for: listening ? interval(3 * this.#db.config.poll) : undefined, ...args }, COLUMNS);
  }

  /** Does a round of maintenance, and returns whether no work is left. An empty claim does not prove that. */
  async drained() {
    const [reaped] = await this.#call('reap_lost', {}, 'requeued + lost + discarded > 0 as more, lost::integer');
    reportLost(this.#db.log, reaped.lost);
    return !(reaped.more
      || (await this.#call('run_schedules', {}, "r <= interval '0' as more"))[0].more
      || (await this.#call('drain_step', { lease_id: this.id }, 'r as more'))[0].more);
  }

  /**
   * Returns all other tasks to the queue. The lease stays open while a kept task is running.
   * @param {string[]} keep
   */
  async close(keep) {
    const [{ count }] = await this.#call('close_lease', { lease_id: this.id, keep }, 'r::integer as count');
    if (count) this.#db.log.warn(`handed ${countTasks(count)} back to the queue`, {});
  }
}
