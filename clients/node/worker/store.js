// The database calls and transactions of one run of a task. memory.js has the counterpart for tests.
import { AsyncLocalStorage } from 'node:async_hooks';
import { asJson } from './arguments.js';
import { isTransient, translate } from './errors.js';
import { Loan } from './loan.js';
import { about, warnOnce } from './log.js';
import { literal } from './sql.js';
import { interval, jitter, now, pause } from './time.js';

/** @import pg from 'pg' */
/** @import { Args, Database } from './database.js' */
/** @import { Task } from './task.js' */
/** @typedef {Pick<DatabaseStore, 'call' | 'callOn' | 'children' | 'reportUsage' | 'transaction' | 'inTransaction' | 'idleSince'>} Store */

// One message, so that a transaction pooler cannot lend the session out in between. DISCARD ALL would also drop prepared statements and plans.
const COMMIT_AND_RESET = `commit; close all; reset session authorization; reset role; reset all; unlisten *;
  select pg_advisory_unlock_all(); discard temp; discard sequences`;

/** @type {AsyncLocalStorage<{store: DatabaseStore, client?: pg.Client}>} the transaction that encloses the current code, while it is open */
const enclosing = new AsyncLocalStorage();

/** @typedef {{loan: Loan, completedAt?: number}} Transaction completedAt is the loan's count of rollbacks when the handler called complete */

/** @type {WeakMap<pg.Client, Transaction>} by the client that the handler has got */
const transactions = new WeakMap();

export class DatabaseStore {
  #db;
  #task;
  #key;
  #calls = 0;
  #callEnded = -Infinity;

  /** @param {Database} db @param {Task} task */
  constructor(db, task) {
    this.#db = db;
    this.#task = task;
    this.#key = { task_id: task.id, lease_number: task.leaseNumber };
  }

  /** When the last call ended, or Infinity during one. */
  idleSince() {
    return this.#calls ? Infinity : this.#callEnded;
  }

  inTransaction() {
    return Boolean(this.#client());
  }

  #client() {
    const scope = enclosing.getStore();
    return scope?.store === this ? scope.client : undefined;
  }

  /**
   * Makes an idempotent call for this task, in the enclosing transaction if there is one.
   * @param {string} name @param {Args} args @returns {Promise<any>}
   */
  async call(name, args, columns = 'r') {
    return (await this.#rows(this.#db.statement(name, { ...this.#key, ...args }, columns), this.#client()))[0];
  }

  /** @param {pg.Client} client @param {string} name @param {Args} args */
  async callOn(client, name, args) {
    if ('totalCount' in client) {
      warnOnce(this.#db.log, `${this.#task.name} pool`, `task ${this.#task.id} (${this.#task.name}): ${name} got a pool in place of a `
        + "transaction's client, so it commits by itself and no rollback undoes it", about(this.#task));
    }
    const open = transactions.get(client);
    if (open && name === 'complete') open.completedAt = open.loan.rollbacks;
    await client.query(this.#db.statement(name, { ...this.#key, ...args }));
  }

  /** @param {string} wait @returns {Promise<import('./children.js').Row[]>} */
  children(wait) {
    return this.#rows(this.#db.statement('list_children', { task_id: this.#task.id, as_of: wait }), this.#client());
  }

  /**
   * Never joins the task's transaction: a rollback would undo the report, and until then its locks would delay other tasks.
   * @param {Record<string, number>} usage
   */
  async reportUsage(usage) {
    const { id, name, resourceKeys } = this.#task;
    const own = { ...usage };
    for (const key of Object.keys(usage).filter((candidate) => !resourceKeys.includes(candidate))) {
      delete own[key];
      warnOnce(this.#db.log, `${name} usage ${key.split(':')[0]}`, // there can be a key for each customer
        `task ${id} (${name}): ignoring the usage of "${key}", which is not among its resource keys`, about(this.#task));
    }
    await this.#rows(this.#db.statement('report_usage', { ...this.#key, usage: asJson('usage', own) }));
  }

  /** @param {string} sql @param {pg.Client} [client] */
  async #rows(sql, client) {
    this.#calls++;
    try {
      return await (client ? this.#db.send(client, sql) : this.#persist(() => this.#db.query(sql)));
    } catch (error) {
      throw translate(error);
    } finally {
      this.#calls--;
      this.#callEnded = now();
    }
  }

  /**
   * Outlasts a short outage. A stop ends the repeats but not a call, so a step that has run is still saved.
   * @template T @param {() => Promise<T>} call
   */
  async #persist(call) {
    const giveUpAt = now() + this.#db.config.lease;
    for (let delay = 0.05; ; delay = Math.min(2 * delay, 1)) {
      try {
        return await call();
      } catch (error) {
        if (!isTransient(error) || now() >= giveUpAt) throw error;
        await pause(jitter(delay), this.#task.signal);
        if (this.#task.signal.aborted) throw error;
        this.#warn('retrying', error);
      }
    }
  }

  /** @template T @param {(client: pg.Client) => Promise<T>} work @returns {Promise<T>} */
  async transaction(work) {
    const { signal } = this.#task;
    const { pool } = this.#db;
    const { client, rows: [backend] } = await this.#begin();
    const abort = () => {
      void pool.discard(client);
      // A busy backend does not notice a disconnect, and would keep the task locked.
      const terminated = this.#db.queryOwn(`select pg_terminate_backend(pid) from pg_stat_activity
        where pid = ${literal(backend.pid)} and extract(epoch from xact_start) = ${literal(backend.started)}`, { urgent: true })
        .catch((error) => this.#warn('abort transaction', error));
      this.#db.finishBeforeClose(terminated);
    };
    signal.addEventListener('abort', abort);
    const loan = new Loan(client, (error) => this.#warn('a query was not run', error));
    /** @type {Transaction} */
    const open = { loan };
    transactions.set(loan.client, open);
    /** @type {{store: DatabaseStore, client?: pg.Client}} */
    const scope = { store: this, client };
    const revoke = () => {
      delete scope.client;
      return loan.end();
    };
    let reusable = false;
    let result;
    try {
      signal.throwIfAborted();
      result = await enclosing.run(scope, work, loan.client);
      await loan.settle(this.#db.config.lease);
      const clean = revoke();
      const [{ command }] = [await client.query(COMMIT_AND_RESET)].flat();
      if (command !== 'COMMIT') throw new Error('the transaction was rolled back after an earlier error');
      reusable = clean && !backend.customized;
    } finally {
      revoke();
      signal.removeEventListener('abort', abort);
      if (reusable) pool.release(client);
      else void pool.discard(client); // rolls back, unless it has committed
    }
    if (loan.rollbacks > (open.completedAt ?? Infinity)) await this.#checkCompleted();
    return result;
  }

  /** The handler may have rolled back to a savepoint before complete, or the whole transaction. */
  async #checkCompleted() {
    const [task] = await this.#rows(this.#db.statement('get_result', { task_id: this.#task.id }, 'status'));
    if (task?.status === 'RUNNING') throw new Error('the handler has rolled back the completion of its task');
  }

  async #begin() {
    // The timeout releases guard's lock if this host disappears.
    const sql = `begin isolation level read committed;
      select pg_backend_pid() as pid, extract(epoch from now())::text as started, ${this.#db.pool.customized} as customized,
        set_config('idle_in_transaction_session_timeout', ${literal(interval(this.#db.config.lease))}, true)`;
    const { signal } = this.#task;
    try {
      return await this.#persist(() => this.#db.acquire(sql, signal)); // after a restart, every pooled connection can be stale
    } catch (error) {
      throw signal.reason ?? error;
    }
  }

  /** @param {string} what @param {unknown} error */
  #warn(what, error) {
    this.#db.log.warn(`task ${this.#task.id}: ${what}: ${error}`, about(this.#task, error));
  }
}
