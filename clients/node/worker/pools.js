// Where a worker's connections come from: a pool of its own, or the application's.
import { now, within } from './time.js';

/** @import pg from 'pg' */
/** @import { Logger } from './api.js' */

const CLOSE_TIMEOUT = 1; // seconds for the server to acknowledge the end of a connection
const LANES = 4;
const SLOW_CALL = 1; // seconds

/** @type {WeakMap<pg.Pool, (error: Error) => unknown>} the error listener of the worker that stopped last */
const lastListeners = new WeakMap();

/** Lets a few calls run at once. A slow one stops counting, so that calls which wait for locks do not block the others. */
export class Lanes {
  #free = LANES;
  /** @type {((value?: unknown) => void)[]} */
  #waiting = [];

  /** @template T @param {() => Promise<T>} call */
  async run(call) {
    if (--this.#free < 0) await new Promise((resolve) => this.#waiting.push(resolve));
    const result = call();
    await within(SLOW_CALL, Promise.allSettled([result]));
    this.#free++;
    this.#waiting.shift()?.();
    return result;
  }
}

/** Has no limit, so that a heartbeat never waits for a handler. */
export class OwnPool {
  #connect;
  #log;
  /** @type {Set<pg.Client>} */
  #open = new Set();
  /** @type {{client: pg.Client, since: number}[]} the most recently used is last */
  #idle = [];
  closed = false;
  /** SQL for whether the application has set up the session, in a way that a reset would undo. */
  customized = 'false';
  available = true;

  /** @param {() => Promise<pg.Client>} connect @param {Logger} log */
  constructor(connect, log) {
    this.#connect = connect;
    this.#log = log;
  }

  async acquire() {
    return this.#idle.pop()?.client ?? this.connect();
  }

  async connect() {
    if (this.closed) throw new Error('the worker has stopped');
    const client = await this.#connect();
    this.#open.add(client);
    client.on('error', (error) => { // without a listener, a dropped connection ends the process
      if (!this.#open.has(client)) return;
      this.#log.warn(`connection: ${error}`, { error });
      void this.discard(client);
      this.closeIdle();
    });
    if (!this.closed) return client;
    await this.discard(client);
    throw new Error('the worker has stopped');
  }

  /** @param {pg.Client} client */
  release(client) {
    if (this.#open.has(client)) this.#idle.push({ client, since: now() });
  }

  /** @param {pg.Client} client */
  async discard(client) {
    if (!this.#open.delete(client)) return;
    if (!await within(CLOSE_TIMEOUT, client.end())) client.connection?.stream.destroy();
  }

  /** Closes the connections that have been idle for that long. */
  closeIdle(seconds = 0) {
    while (this.#idle.length && this.#idle[0].since <= now() - seconds) {
      void this.discard(this.#idle[0].client);
      this.#idle.shift();
    }
  }

  async close() {
    this.closed = true;
    this.#idle = [];
    await Promise.all([...this.#open].map((client) => this.discard(client)));
  }
}

/** Borrows from the application's pool, which it never ends. */
export class BorrowedPool {
  #pool;
  #log;
  /** @type {Map<pg.Client, (destroy: boolean) => void>} how to give each client back */
  #borrowed = new Map();
  closed = false;

  /** @param {pg.Pool} pool @param {Logger} log */
  constructor(pool, log) {
    this.#pool = pool;
    this.#log = log;
    pool.on('error', this.#report);
  }

  #report = (/** @type {Error} */ error) => {
    if ('client' in error) Object.defineProperty(error, 'client', { enumerable: false }); // a logger would print the whole connection
    this.#log.warn(`connection: ${error}`, { error });
  };

  /** Whether acquire would get a connection without waiting for another user of the pool. */
  get available() {
    const { ending, totalCount, idleCount, waitingCount, options } = this.#pool;
    return !ending && !this.closed && totalCount - idleCount + waitingCount < options.max;
  }

  /** pg_settings omits the role and custom settings, so any hook counts. PgBouncer sets the two names itself. */
  get customized() {
    const { onConnect, verify } = /** @type {any} */ (this.#pool.options);
    if (onConnect || verify || this.#pool.listenerCount('connect')) return 'true';
    return `current_user <> session_user
      or exists (select from pg_settings where source = 'session' and name not in ('application_name', 'client_encoding')
        and name not like 'transaction%')`;
  }

  /** @param {number} timeout @param {AbortSignal} [signal] ends the wait in place of the timeout @returns {Promise<pg.Client>} */
  acquire(timeout, signal = AbortSignal.timeout(Math.ceil(1000 * timeout))) {
    return new Promise((resolve, reject) => {
      signal.throwIfAborted();
      const giveUp = () => reject(new Error('the pool has no free connection', { cause: signal.reason }));
      signal.addEventListener('abort', giveUp);
      // With a promise, the client would have no error listener while pg parses the rest of a packet, which can end the process.
      this.#pool.connect((error, client) => {
        signal.removeEventListener('abort', giveUp);
        if (!client) return reject(error);
        if (!signal.aborted && !this.closed) return resolve(this.#borrow(client));
        client.release();
        reject(new Error('the worker has stopped'));
      });
    });
  }

  /** @param {pg.PoolClient} pooled */
  #borrow(pooled) {
    const client = /** @type {pg.Client & pg.PoolClient} */ (pooled);
    const onError = (/** @type {Error} */ error) => {
      this.#report(error);
      this.discard(client);
    };
    client.on('error', onError);
    this.#borrowed.set(client, (destroy) => {
      this.#borrowed.delete(client);
      client.off('error', onError).release(destroy);
    });
    return client;
  }

  /** @param {pg.Client} client */
  release(client) {
    this.#borrowed.get(client)?.(false);
  }

  /** @param {pg.Client} client */
  discard(client) {
    this.#borrowed.get(client)?.(true);
  }

  /** The application's pool has its own rules for idle connections. */
  closeIdle() {}

  close() {
    this.closed = true;
    for (const client of this.#borrowed.keys()) this.discard(client);
    // Connections can still fail while they or the pool are ending, so one listener stays.
    const previous = lastListeners.get(this.#pool);
    if (previous && previous !== this.#report) this.#pool.off('error', previous);
    lastListeners.set(this.#pool, this.#report);
  }
}
