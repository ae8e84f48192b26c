// Reports the mistakes that would skip deduplication, and that the database cannot see.
import { asBoolean } from './arguments.js';
import { callingHandler } from './context.js';
import { InvalidArgumentError, InvalidKeyError } from './errors.js';
import { about, consoleLogger, guarded, warnOnce } from './log.js';

/** @import { Argument } from './arguments.js' */

const KEYS = ['activeKey', 'windowKey', 'sequenceKey', 'fairnessKey'];

/** The checks of one call. In a handler, its options default to the worker's. */
export class KeyChecks {
  #task;
  #strict;

  /** @param {import('./api.js').CheckOptions} [options] */
  constructor({ strictKeys, logger } = {}, handler = callingHandler()) {
    if (logger && typeof logger.warn !== 'function') throw new InvalidArgumentError('logger is missing the method warn');
    this.#task = handler?.task;
    this.#strict = asBoolean('strictKeys', strictKeys ?? handler?.strictKeys ?? false);
    this.log = logger ? guarded(logger) : handler?.log ?? consoleLogger;
  }

  /** Reports a key that is undefined or null, and returns args. @param {string} taskName @param {Argument[]} args */
  request(taskName, args) {
    for (const [name, , value] of args) {
      if (!KEYS.includes(name) || (value !== undefined && value !== null)) continue;
      const message = `a request for ${taskName}: ${name} is ${value}, which is no key; pass a string, or omit the option`;
      if (this.#strict) throw new InvalidKeyError(message);
      warnOnce(this.log, message, `${message} (strictKeys makes this an error)`, { taskName });
    }
    return args;
  }

  /** Logs a warning that the database has returned in a receipt. @param {string | null | undefined} warning */
  relay(warning) {
    if (warning) warnOnce(this.log, warning, warning, {});
  }

  /** @param {import('./api.js').Receipt} receipt @param {{warning?: string} | null} detail */
  receipt(receipt, detail) {
    this.relay(detail?.warning);
    const task = this.#task;
    if (task?.id === receipt.taskId && receipt.disposition === 'REUSED' && receipt.duplicateMatch !== 'WINDOW') {
      warnOnce(this.log, `${task.name} own key`,
        `task ${task.id} (${task.name}) enqueued its own active key and got itself back, so no new task will run; `
        + "use onDuplicate: 'LATEST', or call task.complete first in the same transaction", about(task));
    }
    return receipt;
  }
}
