// Round trips with client-side deadlines, so that a silent server cannot hang the worker.
import pg from 'pg';
import { parseJson } from './json.js';
import { now } from './time.js';

const { BOOL, INT4, FLOAT8, JSONB } = pg.types.builtins;
/** @type {Record<number, (text: string) => unknown>} the application's parsers must not change what the worker reads */
const PARSERS = { [BOOL]: (text) => text === 't', [INT4]: Number, [FLOAT8]: Number, [JSONB]: parseJson };
/** @type {any} */
const types = { getTypeParser: (/** @type {number} */ oid) => PARSERS[oid] ?? String };

const SLOW_FACTOR = 3;
const MAX_TIMEOUT = 2e6; // seconds; timers and statement_timeout end at 2^31 ms
const RECHECK = 250; // milliseconds

/** The connection is unusable afterwards, and the call may still commit. */
export class NoReply extends Error {}

/**
 * @typedef {object} Timing
 * @property {number} timeout the usual one, in seconds
 * @property {boolean} [small] the call does little and waits for no task's lock, so its duration shows the server's lag
 * @property {boolean} [patient] waits for the reply as if the server were slow
 */

export class Wire {
  #lag;
  /** @type {Map<() => void, number>} how to give up each small call in flight, and when it was sent */
  #small = new Map();

  /** @param {import('./lag.js').Lag} lag */
  constructor(lag) {
    this.#lag = lag;
  }

  /** Stretches a timeout while the server is slow. @param {number} timeout */
  allow(timeout, slow = this.#lag.slow) {
    return Math.min(slow ? SLOW_FACTOR * timeout : timeout, MAX_TIMEOUT);
  }

  /**
   * Returns the rows of each statement, which must select arrays as jsonb.
   * @param {pg.Client} client @param {string} text @param {Timing} timing @returns {Promise<any[][]>}
   */
  send(client, text, timing) {
    const reply = this.#reply(client, text, timing);
    if (!timing.small) return reply;
    const received = () => /** @type {import('node:net').Socket | undefined} */ (client.connection?.stream)?.bytesRead ?? 0;
    const before = received();
    return this.#lag.measure(reply, () => text.length + received() - before);
  }

  /** When the oldest small call in flight was sent, or Infinity. */
  get waitingSince() {
    return Math.min(...this.#small.values());
  }

  /** Gives up the small calls that were sent before that time. @param {number} time */
  abandon(time) {
    for (const [giveUp, sent] of this.#small) if (sent < time) giveUp();
  }

  /** @param {pg.Client} client @param {string} text @param {Timing} timing @returns {Promise<any[][]>} */
  #reply(client, text, { timeout, small, patient }) {
    return new Promise((resolve, reject) => {
      const sent = now();
      const request = { text, types, query_timeout: 1000 * (this.allow(timeout, true) + 1) }; // overrides the pool's
      const reply = client.query(request);
      const end = () => {
        clearTimeout(timer);
        this.#small.delete(giveUp);
      };
      const giveUp = () => {
        end();
        reject(new NoReply('Query read timeout'));
      };
      const check = () => {
        if (now() < sent + this.allow(timeout, patient || this.#lag.slow)) timer = setTimeout(check, RECHECK);
        else setImmediate(giveUp); // first reads a reply that has arrived while the event loop was blocked
      };
      let timer = setTimeout(check, 1000 * this.allow(timeout, false) + 2); // a timer can fire a millisecond early
      if (small) this.#small.set(giveUp, sent);
      reply.then((results) => resolve([results].flat().map(({ rows }) => rows)), reject).then(end);
    });
  }
}
