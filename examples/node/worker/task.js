// One attempt of a task: the handler's API, and recording the outcome.
import { inspect } from 'node:util';
import pg from 'pg';
import { literal } from './database.js';
import { interval, now, pause } from './time.js';

/** @import { Args, Database } from './database.js' */
/** @import { Claimed, Lease } from './lease.js' */
/** @typedef {(task: Task) => unknown} Handler */
/** @typedef {[name: string, args: Args]} Outcome A SQL function and its arguments. */

/** Throw it to end the task without retries. */
export class Discard extends Error {}

/** Throw it to run the task later without using an attempt. */
export class Snooze extends Error {
  /** @param {number} seconds */
  constructor(seconds) {
    super('snoozed');
    this.delay = interval(seconds);
  }
}

// The values of task.signal.reason.
export class Timeout extends Error {}
export class Cancelled extends Error {}
export class LeaseLost extends Error {}
export class Shutdown extends Error {}

export class Task {
  #db;
  #key;
  #completed = false;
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
    this.payload = row.payload;
    this.metadata = row.metadata;
    this.attempt = row.attempt;
    this.fence = row.fence;
    this.lease = lease;
    this.deadline = now() + (row.timeout ?? Infinity);
  }

  /**
   * Runs work in a transaction that commits only while this worker owns the task. Stopping the task aborts it.
   * @template T
   * @param {(client: pg.Client) => Promise<T>} work @returns {Promise<T>}
   */
  async transaction(work) {
    const { client, rows: [backend] } = await this.#begin();
    const abort = () => {
      void client.end();
      // A busy backend does not notice a disconnect, and would keep the task locked.
      this.#db.query(`select pg_terminate_backend(pid) from pg_stat_activity
        where pid = ${literal(backend.pid)} and xact_start = ${literal(backend.started)}`)
        .catch((error) => console.warn(`task ${this.id}: abort transaction: ${error}`));
    };
    this.signal.addEventListener('abort', abort);
    try {
      this.signal.throwIfAborted();
      await client.query(this.#db.statement('guard', this.#key));
      const result = await work(client);
      const { command } = await client.query('commit');
      if (command !== 'COMMIT') throw new Error('the transaction was rolled back after an earlier error');
      if (!this.signal.aborted) this.#db.release(client);
      return result;
    } catch (error) {
      this.#completed = false;
      void client.end(); // rolls back
      throw error;
    } finally {
      this.signal.removeEventListener('abort', abort);
    }
  }

  /**
   * Completes the task atomically with the other writes of transaction().
   * @param {pg.Client} client @param {unknown} [result]
   */
  async complete(client, result) {
    await client.query(this.#db.statement('complete', { ...this.#key, result: JSON.stringify(result) }));
    this.#completed = true;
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
   * Called by the worker. Runs the handler and records the outcome.
   * @param {Handler} handler
   */
  async run(handler) {
    /** @type {Outcome} */
    let outcome;
    try {
      outcome = ['complete', { result: JSON.stringify(await handler(this)) }];
    } catch (error) {
      const { reason } = this.signal;
      if (error instanceof Snooze) {
        outcome = ['snooze', { delay: error.delay }];
      } else if (reason instanceof Shutdown || reason instanceof LeaseLost) {
        return; // close_lease or reap_lost takes the task back
      } else {
        outcome = failure(reason ?? error);
        console.warn(`task ${this.id} (${this.name}) failed: ${outcome[1].error}`);
      }
    } finally {
      this.returned = true;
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
        // The value was rejected, such as an oversized result.
        if (error instanceof pg.DatabaseError && /^(22|54)/.test(error.code ?? '')) [name, args] = failure(error);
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
    }];
  } catch {
    return ['fail', { error: 'the handler threw a value that cannot be printed' }];
  }
}

/**
 * PostgreSQL text cannot hold NUL.
 * @param {string} text
 */
function storable(text) {
  return String(text).slice(0, 65536).replaceAll('\0', '\\0');
}
