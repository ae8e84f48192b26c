// Limits prefetching to the tasks that can start soon, judged by how long handlers take.
import { now } from './time.js';

export const MAX_PREFETCH_WAIT = 1; // seconds for a claimed task to get a slot
const HORIZON = MAX_PREFETCH_WAIT / 2; // seconds of work to claim ahead
const SHORT = 0.1; // seconds that a short task may take, if the server is nearby
const SAMPLES = 16; // runs in the moving average
const REGROWTH = 1 / 8; // per short run; bounds the share of tasks that are claimed in vain, whatever their mix

// A backlog is steady once, for STEADY_AFTER, every claim was full, came within STEADY_GAP of the last, and had no task that is new, has
// resource keys or is on its last attempt. The worker then prefetches as many tasks as it finishes in STEADY_TARGET. All are in seconds.
const STEADY_AFTER = 1;
const STEADY_TARGET = 0.1;
const STEADY_GAP = 3 * STEADY_TARGET;
const MAX_STEADY = 8; // from this size, the claim itself is a small part of the cost of its tasks

/** @param {import('./task.js').Task} task */
const endsSteadyBacklog = (task) =>
  task.claimedAt.getTime() - task.runAfter.getTime() < 1000 || task.resourceKeys.length > 0 || task.attempt >= task.maxAttempts;

export class Prefetch {
  #config;
  #lag;
  #allowed;
  #mean = 0;
  #samples = 0;
  /** @type {Map<unknown, number>} when each running task started, the oldest first */
  #started = new Map();
  #claimedAt = -Infinity;
  #steady = { size: 0, since: 0, tasks: 0 }; // the tasks are counted since the size was set

  /** @param {import('./config.js').Config} config @param {import('./lag.js').Lag} lag */
  constructor(config, lag) {
    this.#config = config;
    this.#lag = lag;
    this.#allowed = config.prefetch;
  }

  /** Prefetching saves round trips, so it pays for longer tasks if the server is distant. */
  get #short() {
    return Math.min(SHORT + 10 * this.#lag.distance, HORIZON);
  }

  /** How many tasks the next claim may take beyond the free slots. */
  get limit() {
    return Math.max(this.#durationLimit, now() - this.#claimedAt < STEADY_GAP ? this.#steady.size : 0);
  }

  get #durationLimit() {
    const short = this.#short;
    if (!this.#allowed || this.#mean > short) return 0;
    let slots = this.#config.concurrency; // those that no long task occupies
    for (const start of this.#started.values()) {
      if (now() - start <= short) break;
      slots--;
    }
    return slots && Math.floor(Math.min(this.#allowed, slots * HORIZON / this.#mean));
  }

  /** @param {import('./task.js').Task[]} tasks @param {boolean} full the claim has got as many as it asked for */
  claimed(tasks, full) {
    if (!this.#config.prefetch) return;
    const steady = full && now() - this.#claimedAt < STEADY_GAP && !tasks.some(endsSteadyBacklog);
    this.#claimedAt = now();
    this.#steady.tasks += tasks.length;
    const took = now() - this.#steady.since;
    if (steady && took < STEADY_AFTER) return;
    const size = steady ? Math.min(Math.floor(this.#steady.tasks * STEADY_TARGET / took), MAX_STEADY) : 0;
    this.#steady = { size, since: now(), tasks: 0 };
  }

  /** @param {unknown} task */
  started(task) {
    if (this.#config.prefetch) this.#started.set(task, now());
  }

  /** @param {unknown} task */
  ended(task) {
    const start = this.#started.get(task);
    if (start === undefined) return;
    this.#started.delete(task);
    const took = Math.min(now() - start, MAX_PREFETCH_WAIT);
    this.#mean += (took - this.#mean) / Math.min(++this.#samples, SAMPLES);
    if (took <= this.#short) this.#allowed = Math.min(this.#allowed + REGROWTH, this.#config.prefetch);
  }

  /** Prefetched tasks have waited in vain. */
  expired() {
    this.#allowed = 0;
  }
}
