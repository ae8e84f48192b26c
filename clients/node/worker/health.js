// A worker's health, with the rules and JSON fields of the Go worker.
import { now } from './time.js';

/** What the worker has last seen of the database. */
export class Vitals {
  #config;
  /** @type {Date | undefined} */
  #heartbeat;
  #validUntil = -Infinity;
  #claimingSince = Infinity; // the start of the first claim after the last successful one
  #claimError = '';

  /** @param {import('./config.js').Config} config */
  constructor(config) {
    this.#config = config;
  }

  heartbeat() {
    this.#heartbeat = new Date();
    this.#validUntil = now() + this.#config.lease;
  }

  claimStarted() {
    this.#claimingSince = Math.min(this.#claimingSince, now());
  }

  claimSucceeded() {
    this.#claimingSince = Infinity;
    this.#claimError = '';
  }

  /**
   * Keeps only the SQLSTATE, because health endpoints are often public.
   * @param {string} code
   */
  claimFailed(code) {
    if (code) this.#claimError = ` (SQLSTATE ${code})`;
  }

  /** @param {boolean} running @param {boolean} draining @param {number} stuck @returns {import('./api.js').Health} */
  health(running, draining, stuck) {
    const leaseValid = running && now() < this.#validUntil;
    let problem;
    if (!running) problem = 'the worker is not running';
    else if (!leaseValid) problem = 'the worker has no valid lease';
    else if (!draining && now() - this.#claimingSince >= Math.min(this.#config.lease, 30)) problem = `the worker cannot claim tasks${this.#claimError}`;
    else if (stuck >= this.#config.concurrency) problem = 'all handlers are stuck';
    return {
      healthy: !problem,
      problem,
      running,
      draining: running && draining,
      lease_valid: leaseValid,
      last_heartbeat: this.#heartbeat,
      stuck_handlers: stuck,
    };
  }
}
