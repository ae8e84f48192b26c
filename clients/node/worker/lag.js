// How slow the server is, by the rule in docs/clients/protocol.md, "Ease off a slow server".
import { performance } from 'node:perf_hooks';
import { now } from './time.js';

export const SMALL_BATCH = 100; // tasks
const SMALL_BYTES = 64 << 10;
// In seconds:
const MIN_LAG = 0.5;
const PROMPT = 0.1;
const MAX_DISTANCE = 0.5;
const MAX_MEMORY = 15;
const MAX_SILENCE = 30;
const MAX_PATIENCE = 8;

/** A clock that stands still while the event loop is busy. */
const idleTime = () => performance.nodeTiming.idleTime / 1000;

/** @param {number} lag */
export const patience = (lag) => Math.min(1 + 3 * lag, MAX_PATIENCE);

/** @typedef {{sent: number, idle: number, bytes: () => number}} Trip */

export class Lag {
  #fastest = MAX_DISTANCE;
  #repliedAt = now();
  #answered = -Infinity; // when the newest call that has a reply was sent
  /** @type {{lag: number, until: number}[]} the largest is first */
  #remembered = [];
  /** @type {Set<Trip>} */
  #inFlight = new Set();

  /** The largest remembered lag, or 0 if the server is not slow. */
  get seconds() {
    return this.#remembered.length && this.silence < MAX_SILENCE ? this.#remembered[0].lag : 0;
  }

  get slow() {
    return this.seconds > 0;
  }

  /** Like seconds, but with the calls in flight. One that a later call has overtaken says nothing about the server. */
  get soFar() {
    const waiting = [...this.#inFlight].filter(({ sent }) => sent > this.#answered);
    return Math.max(this.seconds, ...waiting.map((trip) => this.#lagOf(trip)));
  }

  get silence() {
    return now() - this.#repliedAt;
  }

  get distance() {
    return this.#fastest;
  }

  /** Returns a function that tells whether a call, which is sent now, has been answered as a healthy server would. */
  stopwatch() {
    const idle = idleTime();
    return () => idleTime() - idle - this.#fastest < PROMPT;
  }

  forget() {
    this.#remembered = [];
    this.#fastest = MAX_DISTANCE;
  }

  /**
   * Times a call that has just been sent.
   * @param {Promise<any[][]>} call @param {() => number} bytes of the request, and of the reply so far
   */
  async measure(call, bytes) {
    const trip = { sent: now(), idle: idleTime(), bytes };
    this.#inFlight.add(trip);
    try {
      const results = await call;
      this.#repliedAt = now();
      this.#answered = Math.max(this.#answered, trip.sent);
      this.#fastest = Math.min(this.#fastest, now() - trip.sent);
      const lag = results.some((rows) => rows.length > SMALL_BATCH + 1) ? 0 : this.#lagOf(trip); // a poll adds a row
      this.#remembered = this.#remembered.filter((old) => old.lag > lag && old.until > now());
      if (lag) this.#remembered.push({ lag, until: now() + Math.min(5 * lag, MAX_MEMORY) });
      return results;
    } finally {
      this.#inFlight.delete(trip);
    }
  }

  /** @param {Trip} trip */
  #lagOf({ idle, bytes }) {
    const lag = idleTime() - idle - this.#fastest;
    return lag >= MIN_LAG && bytes() <= SMALL_BYTES ? lag : 0;
  }
}
