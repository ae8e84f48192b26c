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
  'id, name, queue, payload, metadata, resource_keys, priority, attempt, max_attempts, lease_number, fence',
  ...['timeout', 'run_after', 'scheduled_at', 'created_at', 'claimed_at'].map((name) => `extract(epoch from ${name})::float8 as ${name}`),
].join(', ');
const LATENCY = 0.02; // allowance for a call to reach the server

export class Lease {
  #db;
  #expiresAt = 0;
  renewAt = 0;
  uncertain = false; // the server may hold tasks under this lease that the worker never received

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

  /** @param {number} count @returns {Promise<Claimed[]>} */
  async claim(count) {
    try {
      return await this.#db.call('claim', { lease_id: this.id, max_tasks: count, wait_for: interval(3 * this.#db.config.poll) }, COLUMNS);
    } catch (error) {
      this.uncertain = true;
      this.renewAt = 0;
      throw error;
    }
  }

  /**
   * Returns the seconds until a task is due; 0 if one became due since the last claim.
   * @param {number} claimedAt @returns {Promise<number>}
   */
  async nextDue(claimedAt) {
    const args = { lease_id: this.id, since: interval(now() - claimedAt + LATENCY) };
    const [{ seconds }] = await this.#db.call('next_due', args, 'extract(epoch from r)::float8 as seconds');
    return seconds;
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
