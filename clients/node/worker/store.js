// The database calls and transactions of one run of a task. memory.js has the counterpart for tests.
import { AsyncLocalStorage } from 'node:async_hooks';
import { asJson } from './arguments.js';
import { checkTransaction, completeIn, COMPLETION_UNDONE } from './completion.js';
import { isTransient, LeaseLost, sqlstate, translate } from './errors.js';
import { Loan } from './loan.js';
import { about, warnOnce } from './log.js';
import { transactionStart } from './queryable.js';
import { literal } from './sql.js';
import { backoff, interval, now, pause } from './time.js';
import { TransactionMisuse } from './transaction-control.js';

/** @import pg from 'pg' */
/** @import { Queryable } from './api.js' */
/** @import { Args, Database } from './database.js' */
/** @import { Lease } from './lease.js' */
/** @import { Task } from './task.js' */
/** @typedef {Pick<DatabaseStore, 'call' | 'complete' | 'isCompleted' | 'children' | 'reportUsage' | 'transaction' | 'inTransaction' | 'idleSince'>} Store */

// One message, so that a transaction pooler cannot lend the session out in between. DISCARD ALL would also drop prepared statements and plans.
// PgDog refuses a message that has both RESET and other statements, unless it is in a block. But a block needs a privilege.
const RESET = 'reset session authorization; reset role; reset all';
/** @param {boolean} inBlock */
const commitAndReset = (inBlock) => `commit; close all; ${inBlock ? `do $$ begin ${RESET}; end $$` : RESET}; unlisten *;
  select pg_advisory_unlock_all(); discard temp; discard sequences`;

/**
 * @typedef {object} Transaction
 * @property {DatabaseStore} store
 * @property {pg.Client} [client] the connection, until the transaction ends
 * @property {pg.Client} lent what the handler has got in its place
 * @property {string} started
 * @property {string} [marker] a cursor that was declared with the completion or the step. A rollback to an earlier savepoint drops both
 */

/** @type {AsyncLocalStorage<Transaction>} the transaction that encloses the current code */
const enclosing = new AsyncLocalStorage();

/** @type {WeakMap<Queryable, Transaction>} by the client that the handler has got */
const transactions = new WeakMap();

export class DatabaseStore {
  #db;
  #task;
  #lease;
  #key;
  #markers = 0;
  #calls = 0;
  #callEnded = -Infinity;

  /** @param {Database} db @param {Task} task @param {Lease} lease */
  constructor(db, task, lease) {
    this.#db = db;
    this.#task = task;
    this.#lease = lease;
    this.#key = { task_id: task.id, lease_number: task.leaseNumber };
  }

  /** When the last call ended, or Infinity during one. */
  idleSince() {
    return this.#calls ? Infinity : this.#callEnded;
  }

  inTransaction() {
    return Boolean(this.#open());
  }

  #open() {
    const open = enclosing.getStore();
    return open?.store === this && open.client ? open : undefined;
  }

  /**
   * Makes an idempotent call for this task, in the enclosing transaction if there is one.
   * @param {string} name @param {Args} args @returns {Promise<any>}
   */
  async call(name, args, columns = 'r') {
    const open = this.#open();
    const sql = this.#db.statement(name, { ...this.#key, ...args }, columns);
    const saving = name === 'save_step';
    // A timeout or cancellation must not lose the result of a step that has run.
    const send = (/** @type {string} */ text) => this.#rows(text, open?.client, saving ? this.#db.closed : this.#task.signal);
    return (await (open && saving ? this.#marked(open, sql, send) : send(sql)))[0];
  }

  /** @template T @param {Transaction} open @param {string} sql @param {(sql: string) => Promise<T>} send */
  async #marked(open, sql, send) {
    const marker = `pgqueue_marker_${++this.#markers}`;
    const result = await send(`declare ${marker} cursor for select; ${sql}`);
    open.marker = marker;
    return result;
  }

  /**
   * Completes the task in db's transaction, and returns whether that is the application's own, whose end the worker cannot see.
   * @param {Queryable} db @param {string | undefined} result
   */
  async complete(db, result) {
    let open = transactions.get(db);
    if (!open) {
      checkTransaction(db);
      open = this.#open();
      if (!open) {
        await completeIn(db, this.#task, result, this.#db.config.lease);
        return true;
      }
      // A library may run on the lent client. Any other transaction would wait for this one's lock.
      if (await transactionStart(db) !== open.started) throw new TypeError('inside a transaction of the task, complete needs that one');
    }
    const { lent } = open;
    await this.#marked(open, this.#db.statement('complete', { ...this.#key, result }), (sql) => lent.query(sql));
    return false;
  }

  /**
   * Waits for the end of the application's transaction. If the answer is unknown it returns false, because the database ignores the failure
   * of a completed task.
   * @type {(handlerHasThrown: boolean) => Promise<boolean>}
   */
  async isCompleted() {
    const ask = (/** @type {string} */ name, /** @type {Args} */ args, /** @type {string} */ columns) => (
      this.#rows(this.#db.statement(name, args, columns)));
    try {
      await ask('guard', this.#key, 'r').catch((error) => error instanceof LeaseLost || Promise.reject(error));
      const [task] = await ask('get_result', { task_id: this.#task.id }, 'status');
      return !task || task.status === 'SUCCESSFUL'; // without a retention, it is deleted at once
    } catch (error) {
      this.#warn('check the completion', error);
      return false;
    }
  }

  /** @param {string} wait @returns {Promise<import('./children.js').Row[]>} */
  children(wait) {
    return this.#rows(this.#db.statement('list_children', { task_id: this.#task.id, as_of: wait }), this.#open()?.client);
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
  async #rows(sql, client, signal = this.#task.signal) {
    this.#calls++;
    try {
      return await (client ? this.#db.send(client, sql) : this.#persist(() => this.#db.query(sql), signal));
    } catch (error) {
      throw translate(error);
    } finally {
      this.#calls--;
      this.#callEnded = now();
    }
  }

  /**
   * Repeats a call during an outage, for as long as the lease is held. It gives up once every try has exceeded a timeout of the server for
   * the length of a lease.
   * @template T @param {() => Promise<T>} call @param {AbortSignal} signal ends the repeats, but not a call
   */
  async #persist(call, signal) {
    for (let failures = 1, timeoutsSince = now(); ; failures++) {
      try {
        return await call();
      } catch (error) {
        if (!['57014', '25P04'].includes(sqlstate(error))) timeoutsSince = now();
        else if (failures > 1 && now() - timeoutsSince > this.#db.config.lease) throw error;
        if (!isTransient(error) || !this.#lease.held() || this.#db.closed.aborted) throw error;
        await pause(backoff(failures, this.#db.config.lease), signal);
        if (signal.aborted) throw error;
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
    const open = { store: this, client, lent: loan.client, started: backend.started };
    transactions.set(loan.client, open);
    const revoke = () => {
      delete open.client;
      return loan.end();
    };
    let reusable = false;
    try {
      signal.throwIfAborted();
      const result = await enclosing.run(open, work, loan.client).catch((error) => Promise.reject(loan.control.refusal ?? error));
      await loan.settle(this.#db.config.lease);
      loan.control.check();
      const clean = revoke();
      await commit(client, backend.allows_blocks, open.marker);
      reusable = clean && !backend.customized;
      return result;
    } finally {
      revoke();
      signal.removeEventListener('abort', abort);
      if (reusable) pool.release(client);
      else void pool.discard(client); // rolls back, unless it has committed
    }
  }

  async #begin() {
    // The timeout releases guard's lock if this host disappears.
    const sql = `select pg_backend_pid() as pid, extract(epoch from now())::text as started, ${this.#db.pool.customized} as customized,
      has_language_privilege('public', 'plpgsql', 'usage') as allows_blocks,
      set_config('idle_in_transaction_session_timeout', ${literal(interval(this.#db.config.lease))}, true)`;
    const { signal } = this.#task;
    try {
      return await this.#persist(() => this.#db.begin(sql, signal), signal); // after a restart, every pooled connection can be stale
    } catch (error) {
      throw signal.reason ?? error;
    }
  }

  /** @param {string} what @param {unknown} error */
  #warn(what, error) {
    this.#db.log.warn(`task ${this.#task.id}: ${what}: ${error}`, about(this.#task, error));
  }
}

/** @param {pg.Client} client @param {boolean} allowsBlocks @param {string} [marker] */
async function commit(client, allowsBlocks, marker) {
  try {
    // In a failed transaction, COMMIT alone would roll back without an error. The first statement fails, and skips it.
    await client.query(`${marker ? `close ${marker}` : 'select'}; ${commitAndReset(allowsBlocks)}`);
  } catch (cause) {
    if (sqlstate(cause) === '25P02') throw new Error('the transaction was rolled back after an earlier error', { cause });
    throw sqlstate(cause) === '34000' ? new TransactionMisuse(`${COMPLETION_UNDONE} or step`, { cause }) : cause;
  }
}
