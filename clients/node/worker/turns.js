// Lets the concurrent branches of a handler pass their steps and waits in the same order in every run, so that a race keeps its winner.
import { setImmediate } from 'node:timers/promises';

export class Turns {
  /** @type {{position: number, pass: () => Promise<unknown>}[]} */
  #waiting = [];
  #active = false;

  /**
   * Calls work once no branch is waiting at a lower position. No other branch gets its turn until work has ended, and the handler has reacted.
   * @template T @param {number} position @param {() => T} work @returns {Promise<Awaited<T>>}
   */
  async take(position, work) {
    /** @type {(value?: unknown) => void} */
    const end = await new Promise((start) => {
      this.#waiting.push({ position, pass: () => new Promise(start) });
      if (!this.#active) void this.#passAll();
    });
    try {
      return await work();
    } finally {
      end();
    }
  }

  async #passAll() {
    this.#active = true;
    while (this.#waiting.length) {
      await setImmediate(); // until every branch has reached its next step or wait
      const first = this.#waiting.reduce((a, b) => (b.position < a.position ? b : a));
      this.#waiting.splice(this.#waiting.indexOf(first), 1);
      await first.pass();
    }
    this.#active = false;
  }
}
