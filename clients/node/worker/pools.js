// Where a worker's connections come from: a pool of its own, or the application's.
import { hasConnectHook } from './hooks.js';
import { now, pause, within } from './time.js';

/** @import pg from 'pg' */
/** @import { Logger } from './api.js' */
/** @import { Throttle } from './throttle.js' */
/**
 * @typedef {object} Request
 * @property {AbortSignal} [signal] ends the wait
 * @property {boolean} [urgent] connects at once if no connection is idle, whatever the throttle says
 * @property {boolean} [poll] prefers a session that has polled before
 * @property {number} [usedSince] takes no connection that has been idle since before that time
 */

const CLOSE_TIMEOUT = 1; // seconds for the server to acknowledge the end of a connection
const RECHECK = 0.05; // seconds between questions to the throttle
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

/** Has no limit, so a call waits for a handler's connection only while the throttle holds it back. */
export class OwnPool {
  #connect;
  #throttle;
  #log;
  /** @type {Map<pg.Client, number>} when each was opened */
  #open = new Map();
  /** @type {{client: pg.Client, since: number}[]} the most recently used is last */
  #idle = [];
  /** @type {Set<pg.Client>} those that are in use, but not worth waiting for */
  #reserved = new Set();
  /** @type {Set<(client: pg.Client) => void>} the longest waiting is first */
  #waiting = new Set();
  /** @type {WeakSet<pg.Client>} */
  #polled = new WeakSet();
  /** @type {((client?: pg.Client) => void) | undefined} of a poll that waits for one of those */
  #nextPoll;
  #connecting = 0;
  closed = false;
  /** SQL for whether the application has set up the session, in a way that a reset would undo. */
  customized = 'false';
  available = true;

  /** @param {() => Promise<pg.Client>} connect @param {Throttle} throttle @param {Logger} log */
  constructor(connect, throttle, log) {
    this.#throttle = throttle;
    this.#connect = connect;
    this.#log = log;
  }

  /** For how long even the most recently used connection has been idle, or 0 while one is in use. */
  get unusedFor() {
    return this.#inUse || !this.#idle.length ? 0 : now() - this.#idle[this.#idle.length - 1].since;
  }

  get #inUse() {
    return this.#open.size > this.#idle.length + this.#reserved.size;
  }

  /** @param {Request} request */
  async acquire(request) {
    const since = now();
    if (!request.poll) return this.#takeAny(request, since);
    const client = this.#takeIdle((idle) => this.#polled.has(idle.client)) ?? await this.#awaitPolled() ?? await this.#takeAny(request, since);
    this.#polled.add(client);
    return client;
  }

  /**
   * A session's first poll costs as much as a dozen others, so on a slow server it is cheaper to wait for a session that has polled.
   * @returns {Promise<pg.Client | undefined>}
   */
  async #awaitPolled() {
    const seconds = this.#throttle.patience;
    const inUse = [...this.#open.keys()].some((client) => this.#polled.has(client) && !this.#reserved.has(client));
    if (!seconds || !inUse || this.#nextPoll) return undefined;
    return new Promise((resolve) => {
      const timer = setTimeout(() => this.#nextPoll?.(), 1000 * seconds);
      this.#nextPoll = (client) => {
        this.#nextPoll = undefined;
        clearTimeout(timer);
        resolve(client);
      };
    });
  }

  /**
   * Returns whichever comes first, a released connection or a new one: connecting is what suffers most on a slow server.
   * @param {Request} request @param {number} since when it began to wait @returns {Promise<pg.Client>}
   */
  async #takeAny(request, since) {
    return this.#takeIdle((idle) => idle.since >= (request.usedSince ?? 0)) ?? new Promise((take, reject) => {
      this.#waiting.add(take);
      this.#connectFor(take, request, since).catch((error) => {
        if (this.#waiting.delete(take)) reject(error);
        else if (!this.closed) this.#log.warn(`connection: ${error}`, { error });
      });
    });
  }

  /**
   * Prefers the oldest, so that few sessions have to compile functions and plan statements, and the others can close.
   * @param {(idle: {client: pg.Client, since: number}) => boolean} suitable
   */
  #takeIdle(suitable) {
    let best = -1;
    const rank = (/** @type {number} */ i) => this.#open.get(this.#idle[i]?.client) ?? Infinity;
    this.#idle.forEach((idle, i) => {
      if (suitable(idle) && rank(i) < rank(best)) best = i;
    });
    return best < 0 ? undefined : this.#idle.splice(best, 1)[0].client;
  }

  /** @param {(client: pg.Client) => void} take @param {Request} request @param {number} since */
  async #connectFor(take, { signal, urgent }, since) {
    const spare = () => this.#connecting >= this.#waiting.size; // the attempt of a call that has been served will do
    while (!urgent && !this.closed && (spare() && now() < since + SLOW_CALL || this.#throttle.holds(since, this.#inUse))) {
      await pause(RECHECK, signal);
      if (!this.#waiting.has(take)) return;
      signal?.throwIfAborted();
    }
    this.#connecting++;
    const client = await this.#add().finally(() => this.#connecting--);
    if (this.#waiting.delete(take)) take(client);
    else this.release(client);
  }

  /** Opens a connection that the caller keeps until it discards it. @param {AbortSignal} signal */
  async reserve(signal) {
    for (const since = now(); !signal.aborted && this.#throttle.holds(since, false);) await pause(RECHECK, signal);
    signal.throwIfAborted();
    const client = await this.#add();
    this.keep(client);
    return client;
  }

  /** Notes that the caller may keep the client for long, so that no call waits for it. @param {pg.Client} client */
  keep(client) {
    if (this.#open.has(client)) this.#reserved.add(client);
    if (this.#polled.has(client)) this.#nextPoll?.();
  }

  async #add() {
    if (this.closed) throw new Error('the worker has stopped');
    const client = await this.#throttle.attempt(this.#connect);
    this.#open.set(client, now());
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
    if (!this.#open.has(client)) return;
    this.#reserved.delete(client);
    const [take] = this.#waiting;
    if (this.#nextPoll && this.#polled.has(client)) this.#nextPoll(client);
    else if (this.#waiting.delete(take)) take(client);
    else this.#idle.push({ client, since: now() });
  }

  /** @param {pg.Client} client */
  async discard(client) {
    this.#reserved.delete(client);
    if (!this.#open.delete(client)) return;
    if (this.#polled.has(client)) this.#nextPoll?.();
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
    await Promise.all([...this.#open.keys()].map((client) => this.discard(client)));
  }
}

/** Borrows from the application's pool, which it never ends. */
export class BorrowedPool {
  #pool;
  #throttle;
  #log;
  /** @type {Map<pg.Client, (destroy: boolean) => void>} how to give each client back */
  #borrowed = new Map();
  /** @type {Set<pg.Client>} those of them that are not worth waiting for */
  #reserved = new Set();
  closed = false;

  /** @param {pg.Pool} pool @param {Throttle} throttle @param {Logger} log */
  constructor(pool, throttle, log) {
    this.#throttle = throttle;
    this.#pool = pool;
    this.#log = log;
    pool.on('error', this.#report);
  }

  #report = (/** @type {Error} */ error) => {
    if ('client' in error) Object.defineProperty(error, 'client', { enumerable: false }); // a logger would print the whole connection
    this.#log.warn(`connection: ${error}`, { error });
  };

  /** Whether acquire would get a connection without waiting for another user of the pool, or for the throttle. */
  get available() {
    return !this.#pool.ending && !this.closed && !this.#full && !(this.#wouldConnect && this.#throttle.active);
  }

  get #full() {
    const { totalCount, idleCount, waitingCount, options } = this.#pool;
    return totalCount - idleCount + waitingCount >= options.max;
  }

  get #wouldConnect() {
    return !this.#full && this.#pool.idleCount <= this.#pool.waitingCount;
  }

  /** PgBouncer sets the two names itself. */
  get customized() {
    if (hasConnectHook(this.#pool)) return 'true';
    return `current_user <> session_user
      or exists (select from pg_settings where source = 'session' and name not in ('application_name', 'client_encoding')
        and name not like 'transaction%')`;
  }

  /** @param {Request} request @param {number} timeout ends the wait if the request has no signal */
  async acquire(request, timeout) {
    const { signal = AbortSignal.timeout(Math.ceil(1000 * timeout)) } = request;
    for (const since = now(); this.#wouldConnect && !signal.aborted; await pause(RECHECK, signal)) {
      // With a hook, transactions return no connection. The application may never return those that it has.
      const inUse = this.#borrowed.size > this.#reserved.size && !hasConnectHook(this.#pool);
      if (!this.#throttle.holds(since, inUse)) return this.#throttle.attempt(() => this.#checkOut(signal), signal);
    }
    return this.#checkOut(signal);
  }

  /** @param {AbortSignal} signal @returns {Promise<pg.Client>} */
  #checkOut(signal) {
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
      this.#reserved.delete(client);
      client.off('error', onError).release(destroy);
    });
    return client;
  }

  /** @param {pg.Client} client */
  keep(client) {
    if (this.#borrowed.has(client)) this.#reserved.add(client);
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
