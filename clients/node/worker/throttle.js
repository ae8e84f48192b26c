// Decides when a worker may open another connection.
import { sqlstate } from './errors.js';
import { patience } from './lag.js';
import { jitter, now } from './time.js';

const MAX_PAUSE = 5; // seconds

/** PgBouncer and Supavisor have no SQLSTATE of their own for this. @param {any} error */
const isFull = (error) => sqlstate(error).startsWith('53') || /no more connections allowed|max client(s| connections) reached/i.test(error?.message);

/** @param {any} error */
const isTimeout = (error) => /timeout|timed ?out/i.test(error?.message);

/**
 * A refusal costs the server nothing, and a restart or promotion can end it at any moment, so it causes no backoff.
 * @param {unknown} error
 */
function isCostly(error) {
  const byHost = error instanceof AggregateError ? error.errors : [error];
  return byHost.some(isFull) || byHost.every(isTimeout);
}

export class Throttle {
  #lag;
  #timeout;
  #attempts = 0; // under way
  #pause = 0;
  /** When the pause after a failed attempt ends. */
  retryAt = 0;

  /** @param {import('./lag.js').Lag} lag @param {number} timeout the longest that a call is held back */
  constructor(lag, timeout) {
    this.#lag = lag;
    this.#timeout = timeout;
  }

  /** Whether new connections are rationed. */
  get active() {
    return this.#pause > 0 || this.#lag.slow;
  }

  /** For how long a call waits for a connection that is in use. */
  get patience() {
    return this.#lag.slow ? Math.min(patience(this.#lag.seconds), this.#timeout) : 0;
  }

  /**
   * Whether a call must go on waiting rather than connect.
   * @param {number} since when it began to wait @param {boolean} inUse whether a connection may become free
   */
  holds(since, inUse) {
    const waited = now() - since;
    if (!this.active || waited >= this.#timeout) return false;
    return now() < this.retryAt || this.#attempts > 0 || (inUse && waited < this.patience);
  }

  /** @template T @param {() => Promise<T>} connect @param {AbortSignal} [signal] makes connect give up */
  async attempt(connect, signal) {
    const started = now();
    this.#attempts++;
    try {
      const client = await connect();
      this.#pause = this.retryAt = 0;
      return client;
    } catch (error) {
      if (!signal?.aborted) this.#failed(error, started);
      throw error;
    } finally {
      this.#attempts--;
    }
  }

  /** @param {unknown} error @param {number} started */
  #failed(error, started) {
    if (!isCostly(error)) {
      this.#pause = this.retryAt = 0;
    } else if (started >= this.retryAt) { // attempts that fail together count once
      this.#pause = Math.min(2 * this.#pause || 1, MAX_PAUSE, this.#timeout / 2);
      this.retryAt = started + jitter(this.#pause); // an attempt that has timed out has waited already
    }
  }
}
