// Gets heartbeats to the server: on the listener's connection, or on another while that one is down or hung.
import { patience } from './lag.js';
import { now, within } from './time.js';

const TIMING = { small: true, patient: true }; // a late reply still renews the lease
const PROMPT = 0.5; // seconds

export class Heartbeats {
  #db;
  #listener;
  /** @type {Map<Promise<unknown>, number>} when each was sent, the oldest first */
  #unanswered = new Map();

  /** @param {import('./database.js').Database} db @param {import('./listener.js').Listener} listener */
  constructor(db, listener) {
    this.#db = db;
    this.#listener = listener;
  }

  /** @param {string} sql @returns {Promise<import('./lease.js').Heartbeat>} */
  send(sql) {
    const [oldest = Infinity] = this.#unanswered.values();
    const reply = now() - oldest >= this.#patience ? this.#overtake(sql) : this.#viaListener(sql);
    this.#unanswered.set(reply, now());
    return reply.finally(() => this.#unanswered.delete(reply));
  }

  /** Waits briefly for the replies, which a handler that blocks the event loop could leave unread until the lease is lost. */
  async settle() {
    for (const [reply, sent] of this.#unanswered) await within(sent + PROMPT - now(), Promise.allSettled([reply]));
  }

  get #patience() {
    return Math.min(patience(this.#db.lag.seconds), 0.9 * this.#db.timeout); // over when the next heartbeat is due
  }

  /** @param {string} sql */
  async #viaListener(sql) {
    const [{ result }] = await this.#listener.query(sql, TIMING) ?? await this.#db.queryOwn(sql, { ...TIMING, urgent: true });
    return result;
  }

  /** Goes around a heartbeat that has no reply. After a silence, only a new connection can find a new primary. @param {string} sql */
  async #overtake(sql) {
    const { lag, own, wire } = this.#db;
    const sent = now();
    const hungBefore = sent - Math.min(PROMPT, this.#patience);
    const fresh = lag.silence >= this.#patience;
    const [{ result }] = await this.#db.queryOwn(sql, { ...TIMING, urgent: true, fresh });
    if (!lag.slow || (fresh && result.server_changed)) { // the earlier calls are lost, not late
      if (fresh) own.closeIdle(now() - sent);
      wire.abandon(hungBefore);
    }
    return result;
  }
}
