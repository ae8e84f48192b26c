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
  #overtookAt = -Infinity;

  /** @param {import('./database.js').Database} db @param {import('./listener.js').Listener} listener */
  constructor(db, listener) {
    this.#db = db;
    this.#listener = listener;
  }

  /** Whether a heartbeat must find out now if the connections are dead: only an earlier lag keeps a call from timing out. */
  get probeDue() {
    const { lag, wire, timeout } = this.#db;
    return lag.slow && lag.silence >= patience(lag.seconds) && now() >= Math.max(wire.waitingSince, this.#overtookAt) + timeout;
  }

  /** @param {string} sql @returns {Promise<import('./lease.js').Heartbeat>} */
  send(sql) {
    const [oldest = Infinity] = this.#unanswered.values();
    const reply = now() - oldest >= this.#patience || this.probeDue ? this.#overtake(sql) : this.#viaListener(sql);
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

  /** Goes around a call that has no reply. Any connection that has been silent for as long may be dead too. @param {string} sql */
  async #overtake(sql) {
    const { lag, own, wire } = this.#db;
    const sent = this.#overtookAt = now();
    const hungBefore = sent - Math.min(PROMPT, this.#patience);
    const usedSince = sent - this.#patience;
    const silent = lag.silence >= this.#patience;
    const [{ result }] = await this.#db.queryOwn(sql, { ...TIMING, urgent: true, usedSince });
    if (!lag.slow || (silent && result.server_changed)) { // the earlier calls are lost, not late
      own.closeIdle(now() - usedSince);
      wire.abandon(hungBefore);
    }
    return result;
  }
}
