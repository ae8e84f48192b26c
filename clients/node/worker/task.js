// One run of a task: the handler's API, and deciding the outcome.
import { asResult, asValue } from './arguments.js';
import { COMPLETION_UNDONE } from './completion.js';
import { runAsHandler } from './context.js';
import { leaveIfEncrypted } from './envelope.js';
import { InvalidArgumentError, isBadValue, LeaseLost, Shutdown, Snooze } from './errors.js';
import { KeyChecks } from './key-checks.js';
import { about, warnOnce } from './log.js';
import { describeFailure, failure, unstorable } from './outcomes.js';
import { Steps } from './steps.js';
import { fromEpoch, now } from './time.js';
import { TransactionMisuse } from './transaction-control.js';

/** @import pg from 'pg' */
/** @import { Middleware, Queryable } from './api.js' */
/** @import { Claimed } from './lease.js' */
/** @import { Outcome } from './outcomes.js' */
/** @import { Store } from './store.js' */
/** @typedef {(task: Task) => unknown} Handler */

export class Task {
  #store;
  #log;
  #context;
  #completed = false;
  /** Whether complete has run in a transaction of the application. */
  #unconfirmed = false;
  #controller = new AbortController();
  /** Aborted when the handler must stop. Pass it to everything that the handler awaits. */
  signal = this.#controller.signal;
  stoppedAt = Infinity;
  deadline = Infinity;
  running = false;

  /** @param {Claimed} row @param {import('./context.js').Environment} environment @param {(task: Task) => Store} openStore */
  constructor(row, { namespace, log, strictKeys }, openStore) {
    this.#context = { namespace, log, strictKeys, task: this };
    this.#log = log;
    this.id = row.id;
    this.name = row.name;
    this.namespace = namespace;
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
    this.#store = openStore(this);
    this.steps = new Steps({
      signal: this.signal,
      store: this.#store,
      transaction: (work) => this.#transaction(work),
      warn: (what, error) => log.warn(`task ${this.id}: ${what}: ${error}`, about(this, error)),
      advise: (advice) => warnOnce(log, `${this.name} ${advice}`, `task ${this.id} (${this.name}): ${advice}`, about(this)),
      checks: new KeyChecks({}, this.#context),
    });
    // Handlers can destructure their task.
    Object.assign(this, {
      getProgress: this.getProgress.bind(this),
      setProgress: this.setProgress.bind(this),
      transaction: this.transaction.bind(this),
      complete: this.complete.bind(this),
      reportUsage: this.reportUsage.bind(this),
    });
  }

  /** Reads the last value that any attempt passed to setProgress(), or null. */
  async getProgress() {
    this.signal.throwIfAborted();
    const { progress } = await this.#store.call('get_checkpoint', {}, 'progress');
    leaveIfEncrypted(progress);
    return progress;
  }

  /**
   * Stores any JSON value. Inside a transaction of this task, it commits with that transaction.
   * @param {unknown} value
   */
  async setProgress(value) {
    this.signal.throwIfAborted();
    await this.steps.check();
    const { r } = await this.#store.call('set_progress', { progress: asValue('progress', value) });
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
      await this.#store.call('guard', {});
      const result = await work(client);
      this.steps.checkHalted();
      return result;
    });
  }

  /** @template T @param {(client: pg.Client) => Promise<T>} work @returns {Promise<T>} */
  async #transaction(work) {
    const completed = this.#completed;
    try {
      return await this.#store.transaction(work);
    } catch (error) {
      this.#completed &&= completed;
      if (error instanceof TransactionMisuse) this.steps.halt(error);
      throw error;
    }
  }

  /**
   * Completes the task atomically with the other writes of db, which is the client of transaction() or a transaction of the application.
   * @param {Queryable} db @param {unknown} [result]
   */
  async complete(db, result) {
    await this.steps.check();
    try {
      if (await this.#store.complete(db, this.#encodeResult(result))) this.#unconfirmed = true;
    } catch (error) {
      throw isBadValue(error) ? unstorable('the handler', error) : error;
    }
    this.#completed = true;
  }

  /** Works after a stop too, because the resource has been used all the same. @param {Record<string, number>} usage */
  async reportUsage(usage) {
    if (typeof usage !== 'object' || !usage || Array.isArray(usage)) throw new InvalidArgumentError('usage must be like { llm: 523 }');
    // The report would wait for the locks of that completion.
    if (this.#completed && (this.#unconfirmed || this.#store.inTransaction())) throw new InvalidArgumentError('call reportUsage before complete');
    await this.#store.reportUsage(usage);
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
    return this.running && now() >= Math.max(this.stoppedAt, this.#store.idleSince()) + grace;
  }

  /**
   * Called by the worker. Runs the handler, and returns the outcome if there is one to write.
   * @param {Handler} handler @param {readonly Middleware[]} middleware @returns {Promise<Outcome | undefined>}
   */
  async run(handler, middleware) {
    /** @param {number} i @returns {Promise<unknown>} */
    const next = async (i) => (i < middleware.length ? middleware[i](this, () => next(i + 1)) : Promise.race([handler(this), this.steps.abandoned]));
    this.running = true;
    this.deadline = now() + (this.timeout ?? Infinity);
    let result, ending;
    try {
      result = await runAsHandler(this.#context, () => next(0));
    } catch (error) {
      ending = { error };
    }
    if (this.#unconfirmed) {
      this.#completed = await this.#store.isCompleted(Boolean(ending));
      if (!this.#completed) ending ??= { error: new Error(`${COMPLETION_UNDONE}, or has not committed it`) };
    }
    // Inspecting the handler's error can run its getters, which may throw.
    if (!this.#completed) ending = await this.steps.finish(ending).catch((error) => ({ error }));
    this.running = false;
    const outcome = ending ? this.#afterError(ending) : this.#success(this.#completed ? undefined : result);
    if (outcome?.name === 'fail') this.#log.warn(...describeFailure(this, 'failed', outcome));
    return this.#completed ? undefined : outcome;
  }

  /** @param {{error: unknown, note?: string}} ending @returns {Outcome | undefined} */
  #afterError({ error, note }) {
    const { reason } = this.signal;
    if (error instanceof Snooze) return { name: 'snooze', args: { delay: error.delay } };
    if (reason instanceof Shutdown || reason instanceof LeaseLost) return undefined; // close_lease or reap_lost takes the task back
    return failure(reason ?? error, note);
  }

  /** @param {unknown} result @returns {Outcome} */
  #success(result) {
    try {
      return { name: 'complete', args: { result: this.#encodeResult(result) } };
    } catch (error) {
      return failure(unstorable('the handler', error));
    }
  }

  /** @param {unknown} result */
  #encodeResult(result) {
    return result === undefined ? undefined : asResult(result);
  }
}
