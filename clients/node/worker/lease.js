// The lease under which a worker holds its tasks.
import { hostname } from 'node:os';
import { isInterrupted, withRemedy } from './errors.js';
import { countTasks, reportLost } from './log.js';
import { PreparedCall } from './prepared.js';
import { interval, jitter, now } from './time.js';

/** @import { Database } from './database.js' */
/**
 * @typedef {{id: string, name: string, queue: string, payload: any, metadata: any, resource_keys: string[] | null, priority: number,
 *   attempt: number, max_attempts: number, lease_number: number, fence: string | null, timeout: number | null,
 *   run_after: number, scheduled_at: number | null, created_at: number, claimed_at: number}} Claimed
 */
/**
 * @typedef {{cancelled: string[] | null, lost_ids: string[] | null, lost_numbers: number[], orphan_ids: string[] | null,
 *   orphan_numbers: number[], renewed: boolean, server_changed: boolean}} Heartbeat
 */
const COLUMNS = [
  'id, name, queue, payload, metadata, priority, attempt, max_attempts, lease_number, fence',
  'to_jsonb(resource_keys) as resource_keys, to_jsonb(overdue) as overdue',
  ...['timeout', 'run_after', 'scheduled_at', 'created_at', 'claimed_at', 'next_poll']
    .map((name) => `date_part('epoch', ${name}) as ${name}`),
].join(', ');
const POLL = new PreparedCall('poll',
  ['lease_id', 'max_tasks', 'wait_for', 'routine', 'runner', 'prefetch', 'prefetch_bytes', 'namespace'], COLUMNS);
const PREFETCH_BYTES = 4 << 20;

/** The pause after a failed call on a lease. @param {number} length of the lease */
export const retryPause = (length) => jitter(Math.min(1, length / 10));

export class Lease {
  #db;
  #expiresAt = 0;
  #retiredAt = -Infinity;
  #renewAt = 0;
  #sentAt = 0; // the newest heartbeat
  #claiming = false;
  #listed = false; // a heartbeat has listed its tasks
  #serverChanged = false;
  interrupted = false; // a handler was stopped without an outcome, so an orphan may have started
  retired = false; // the server may disagree about its tasks, so it takes no more
  listening = false; // notifications on the lease's channel reach the worker
  mustPoll = false; // even without a free slot: a task has woken this worker and no other, or whether it can be woken has changed

  /** @param {Database} db @param {string[]} taskNames @param {string} instance */
  static async open(db, taskNames, instance) {
    const sent = now();
    const [{ r: id }] = await db.queryOwn(db.statement('open_lease', {
      worker: `${hostname()}:${process.pid}`, length: interval(db.config.lease), queues: db.config.queues, task_names: taskNames,
      details: JSON.stringify({ pgqueue_instance: instance }), // lists the worker once, whatever leases it has
    })).catch((error) => Promise.reject(withRemedy(error)));
    return new Lease(db, id, sent);
  }

  /** @param {Database} db @param {string} id @param {number} sent */
  constructor(db, id, sent) {
    this.#db = db;
    this.id = id;
    this.#renewAt = sent + db.config.lease / 3;
    this.#extend(sent);
  }

  /** @param {string} name @param {import('./database.js').Args} args @param {string} [columns] */
  #call(name, args, columns, urgent = false) {
    return this.#db.queryOwn(this.#db.statement(name, args, columns), { urgent });
  }

  /** @param {number} sent */
  #extend(sent) {
    // Handlers stop before the server reclaims their tasks. Replies can arrive out of order.
    this.#expiresAt = Math.max(this.#expiresAt, sent + 0.9 * this.#db.config.lease);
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
    if (!this.retired) this.#retiredAt = now();
    this.retired = true;
  }

  /** The tasks of a claim in flight would look like orphans. */
  #comparable() {
    return this.retired && !this.#claiming;
  }

  heartbeatDue() {
    return now() >= this.#renewAt || (this.#comparable() && !this.#listed);
  }

  /**
   * Renews the lease. If it is retired, the result says how the server's tasks differ from those running.
   * @param {import('./heartbeats.js').Heartbeats} heartbeats @param {{id: string, leaseNumber: number}[]} running
   */
  async heartbeat(heartbeats, running) {
    const { lease: length } = this.#db.config;
    const sent = this.#sentAt = now();
    const renewBy = (/** @type {number} */ time) => {
      if (sent === this.#sentAt) this.#renewAt = Math.min(this.#renewAt, time);
    };
    this.#renewAt = sent + length / 3;
    this.#listed = this.#comparable();
    const tasks = this.#listed ? { task_ids: running.map((task) => task.id), lease_numbers: running.map((task) => task.leaseNumber) } : {};
    const sql = this.#db.statement('heartbeat', { lease_id: this.id, ...tasks }, 'to_jsonb(r) as result');
    const result = await heartbeats.send(sql).catch((error) => {
      const backOffUntil = Math.min(this.#db.throttle.retryAt, (now() + this.#expiresAt) / 2);
      renewBy(Math.max(now() + retryPause(length), backOffUntil));
      throw error;
    });
    // A failed claim may still be committing, so comparisons repeat after pauses that double.
    renewBy(sent + Math.max(1, sent - this.#retiredAt));
    if (result.renewed && this.held()) this.#extend(sent);
    else this.#expiresAt = 0;
    if (result.server_changed && !this.#serverChanged) {
      this.#serverChanged = true;
      this.#db.lag.forget();
      this.#retire();
    }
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
   * Claims tasks. The caller must record them in the same turn of the event loop, before a heartbeat can list its tasks.
   * @param {{slots: number, prefetch: number}} room @param {boolean} routine @param {string | undefined} runner
   * @returns {Promise<{rows: Claimed[], nextPoll: number | null, overdue: string[] | null}>}
   */
  async poll({ slots, prefetch }, routine, runner) {
    let sent = false;
    this.#claiming = true;
    try {
      const ahead = prefetch ? { prefetch, prefetch_bytes: PREFETCH_BYTES } : {};
      const rows = await this.#poll({ max_tasks: slots + prefetch, ...ahead, routine, runner }, this.listening, () => { sent = true; });
      const { next_poll: nextPoll, overdue } = rows.pop();
      return { rows, nextPoll, overdue };
    } catch (error) {
      // A claim that was sent may have committed, or may still do so. A failure to connect can mean a failover.
      if (sent ? !isInterrupted(error) : !this.#db.lag.slow) this.#retire();
      throw error;
    } finally {
      this.#claiming = false;
    }
  }

  /** Has another worker woken for the tasks that this one cannot take. @param {boolean} stopping @returns {Promise<number | null>} */
  async passOn(stopping) {
    return (await this.#poll({ max_tasks: 0 }, this.listening && !stopping))[0].next_poll;
  }

  /** @param {import('./database.js').Args} args @param {boolean} listening */
  #poll(args, listening, onSend = () => {}) {
    this.mustPoll = false;
    const { namespace, poll } = this.#db.config;
    const call = POLL.with({ lease_id: this.id, wait_for: listening ? interval(3 * poll) : undefined, ...args, namespace });
    return this.#db.queryOwn((...exchange) => {
      onSend();
      return call(...exchange);
    }, { small: true, poll: true });
  }

  /** Does a round of maintenance, and returns whether no work is left. An empty claim does not prove that. */
  async drained() {
    const [reaped] = await this.#call('reap_lost', { time_limit: '1 second' },
      'requeued + lost + discarded > 0 as more, lost::integer');
    reportLost(this.#db.log, reaped.lost);
    return !(reaped.more
      || (await this.#call('run_schedules', {}, "r <= interval '0' as more"))[0].more
      || (await this.#call('drain_step', { lease_id: this.id }, 'r as more'))[0].more);
  }

  /**
   * Returns all other tasks to the queue. The lease stays open while a kept task is running.
   * @param {string[]} keep @param {boolean} [urgent]
   */
  async close(keep, urgent) {
    const [{ count }] = await this.#call('close_lease', { lease_id: this.id, keep }, 'r::integer as count', urgent);
    if (count) this.#db.log.warn(`handed ${countTasks(count)} back to the queue`, {});
  }
}
