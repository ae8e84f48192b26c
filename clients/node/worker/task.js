// One attempt of a task: the handler's API, and recording the outcome.
import { AsyncLocalStorage } from 'node:async_hooks';
import { inspect } from 'node:util';
import { asJson } from './arguments.js';
import { literal, query } from './database.js';
import { storable } from './error-copy.js';
import { Discard, isBadValue, isTransient, LeaseLost, RetryAfter, Shutdown, Snooze, translate } from './errors.js';
import { Steps } from './steps.js';
import { fromEpoch, interval, now, pause } from './time.js';

// Applications import the errors from this module too.
export { Cancelled, Discard, LeaseLost, Shutdown, Snooze, Timeout } from './errors.js';

/** @import pg from 'pg' */
/** @import { Args, Database } from './database.js' */
/** @import { Claimed, Lease } from './lease.js' */
/** @typedef {(task: Task) => unknown} Handler */
/** @typedef {[name: string, args: Args]} Outcome A SQL function and its arguments. */

/** @type {AsyncLocalStorage<{task: Task, client?: pg.Client}>} the transaction that encloses the current code, while it is open */
const enclosing = new AsyncLocalStorage();

export class Task {
  #db;
  #key;
  #completed = false;
  #calls = 0;
  #callEnded = -Infinity;
  #controller = new AbortController();
  /** Aborted when the handler must stop. Pass it to everything that the handler awaits. */
  signal = this.#controller.signal;
  stoppedAt = Infinity;
  returned = false;

  /** @param {Database} db @param {Lease} lease @param {Claimed} row */
  constructor(db, lease, row) {
    this.#db = db;
    this.#key = { task_id: row.id, lease_number: row.lease_number };
    this.id = row.id;
    this.name = row.name;
    this.namespace = db.config.namespace;
    this.queue = row.queue;
    this.payload = row.payload;
    this.metadata = row.metadata;
    this.resourceKeys = row.resource_keys ?? [];
    this.priority = row.priority;
    this.attempt = row.attempt;
    this.maxAttempts = row.max_attempts;
    this.leaseNumber = row.lease_number;
    this.fence = row.fence;
    this.timeout = row.timeout;
    this.runAfter = fromEpoch(row.run_after);
    this.scheduledAt = row.scheduled_at === null ? null : fromEpoch(row.scheduled_at);
    this.createdAt = fromEpoch(row.created_at);
    this.claimedAt = fromEpoch(row.claimed_at);
    this.steps = new Steps({
      id: this.id,
      signal: this.signal,
      call: (name, args, columns) => this.#call(name, args, columns),
      transaction: (work) => this.#transaction(work),
      inTransaction: () => Boolean(this.#client()),
    });
    // Handlers can destructure their task.
    Object.assign(this, {
      getProgress: this.getProgress.bind(this),
      setProgress: this.setProgress.bind(this),
      transaction: this.transaction.bind(this),
      complete: this.complete.bind(this),
    });
    this.lease = lease;
    this.deadline = now() + (row.timeout ?? Infinity);
  }

  /** Reads the last value that any attempt passed to setProgress(), or null. */
  async getProgress() {
    this.signal.throwIfAborted();
    return (await this.#call('get_checkpoint', {}, 'progress')).progress;
  }

  /**
   * Stores any JSON value. Inside a transaction of this task, it commits with that transaction.
   * @param {unknown} value
   */
  async setProgress(value) {
    this.signal.throwIfAborted();
    await this.steps.check();
    const { r } = await this.#call('set_progress', { progress: asJson('progress', value) });
    if (r !== 'OK') throw new LeaseLost('the attempt has already ended');
  }

  /**
   * Runs work in a transaction that commits only while this worker owns the task. Stopping the task aborts it.
   * @template T
   * @param {(client: pg.Client) => Promise<T>} work @returns {Promise<T>}
   */
  async transaction(work) {
    await this.steps.check();
    return this.#transaction(async (client) => {
      await client.query(this.#db.statement('guard', this.#key));
      const result = await work(client);
      this.steps.checkHalted();
      return result;
    });
  }

  /** @template T @param {(client: pg.Client) => Promise<T>} work @returns {Promise<T>} */
  async #transaction(work) {
    const { client, rows: [backend] } = await this.#begin();
    const abort = () => {
      void client.end();
      // A busy backend does not notice a disconnect, and would keep the task locked.
      this.#db.query(`select pg_terminate_backend(pid) from pg_stat_activity
        where pid = ${literal(backend.pid)} and xact_start = ${literal(backend.started)}`)
        .catch((error) => console.warn(`task ${this.id}: abort transaction: ${error}`));
    };
    this.signal.addEventListener('abort', abort);
    /** @type {{task: Task, client?: pg.Client}} */
    const scope = { task: this, client };
    try {
      this.signal.throwIfAborted();
      const result = await enclosing.run(scope, work, client);
      const { command } = await client.query('commit');
      if (command !== 'COMMIT') throw new Error('the transaction was rolled back after an earlier error');
      if (!this.signal.aborted) this.#db.release(client);
      return result;
    } catch (error) {
      this.#completed = false;
      void client.end(); // rolls back
      throw error;
    } finally {
      delete scope.client;
      this.signal.removeEventListener('abort', abort);
    }
  }

  /**
   * Completes the task atomically with the other writes of transaction().
   * @param {pg.Client} client @param {unknown} [result]
   */
  async complete(client, result) {
    await this.steps.check();
    await client.query(this.#db.statement('complete', { ...this.#key, result: JSON.stringify(result) }));
    this.#completed = true;
  }

  #client() {
    const scope = enclosing.getStore();
    return scope?.task === this ? scope.client : undefined;
  }

  /**
   * Makes an idempotent call for this task, in the enclosing transaction if there is one.
   * @param {string} name @param {Args} args
   */
  async #call(name, args, columns = 'r') {
    const sql = this.#db.statement(name, { ...this.#key, ...args }, columns);
    const client = this.#client();
    this.#calls++;
    try {
      const [row] = await (client ? query(client, sql, this.#db.timeout) : this.#persist(sql));
      return row;
    } catch (error) {
      throw translate(error);
    } finally {
      this.#calls--;
      this.#callEnded = now();
    }
  }

  /**
   * Outlasts a short outage. A stop ends the repeats but not a call, so a step that has run is still saved.
   * @param {string} sql
   */
  async #persist(sql) {
    const giveUpAt = now() + this.#db.config.lease;
    for (let delay = 0.05; ; delay = Math.min(2 * delay, 1)) {
      try {
        return await this.#db.query(sql);
      } catch (error) {
        if (!isTransient(error) || now() >= giveUpAt) throw error;
        await pause(delay, this.signal);
        if (this.signal.aborted) throw error;
        console.warn(`task ${this.id}: retrying: ${error}`);
      }
    }
  }

  async #begin() {
    // The timeout releases guard's lock if this host disappears.
    const sql = `begin isolation level read committed;
      set local idle_in_transaction_session_timeout = ${literal(interval(this.#db.config.lease))};
      select pg_backend_pid() as pid, now()::text as started`;
    try {
      return await this.#db.acquire(sql);
    } catch (error) { // a stale pooled connection should not cost an attempt
      console.warn(`task ${this.id}: reconnecting: ${error}`);
      this.signal.throwIfAborted();
      return this.#db.acquire(sql);
    }
  }

  /**
   * Called by the worker. The first reason wins.
   * @param {Error} reason
   */
  stop(reason) {
    this.stoppedAt = Math.min(this.stoppedAt, now());
    this.#controller.abort(reason);
  }

  /**
   * Called by the worker. Waiting for the queue's own calls does not count, because they have deadlines.
   * @param {number} grace
   */
  ignoresStop(grace) {
    return !this.returned && !this.#calls && now() >= Math.max(this.stoppedAt, this.#callEnded) + grace;
  }

  /**
   * Called by the worker. Runs the handler and records the outcome.
   * @param {Handler} handler
   */
  async run(handler) {
    let result, ending;
    try {
      result = JSON.stringify(await Promise.race([handler(this), this.steps.abandoned]));
    } catch (error) {
      ending = { error };
    }
    // Inspecting the handler's error can run its getters, which may throw.
    if (!this.#completed) ending = await this.steps.finish(ending).catch((error) => ({ error }));
    this.returned = true;
    const { reason } = this.signal;
    /** @type {Outcome} */
    let outcome;
    if (!ending) {
      outcome = ['complete', { result }];
    } else if (ending.error instanceof Snooze) {
      outcome = ['snooze', { delay: ending.error.delay }];
    } else if (reason instanceof Shutdown || reason instanceof LeaseLost) {
      return; // close_lease or reap_lost takes the task back
    } else {
      outcome = failure(reason ?? ending.error);
      console.warn(`task ${this.id} (${this.name}) failed: ${outcome[1].error}`);
    }
    if (!this.#completed) await this.#record(outcome);
  }

  /**
   * Retrying is safe: lease_number makes a repeated write a no-op.
   * @param {Outcome} outcome
   */
  async #record([name, args]) {
    do {
      try {
        const [{ r }] = await this.#db.call(name, { ...this.#key, ...args }, name === 'fail' ? 'result as r' : 'r');
        if (r !== 'OK') console.warn(`task ${this.id}: the attempt had already ended`);
        return;
      } catch (error) {
        console.warn(`task ${this.id}: ${name}: ${error}`);
        if (isBadValue(error)) [name, args] = failure(error); // such as an oversized result
      }
      await pause(0.5);
    } while (this.lease.held());
  }
}

/** @param {unknown} thrown @returns {Outcome} */
function failure(thrown) {
  try {
    const error = thrown instanceof Error ? thrown : new Error(inspect(thrown));
    return ['fail', {
      error: storable(error.message || error.name),
      error_type: storable(error.constructor.name),
      error_trace: storable(error.stack ?? ''),
      discard: error instanceof Discard,
      retry_after: error instanceof RetryAfter ? error.delay : undefined,
    }];
  } catch {
    return ['fail', { error: 'the handler threw a value that cannot be printed' }];
  }
}
