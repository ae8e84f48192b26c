// Reports the mistakes that would skip deduplication or merge different requests, and that the database cannot see.
import { asBoolean, asJson, Encoded } from './arguments.js';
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

  /** Returns a request's arguments with their JSON encoded. @param {string} taskName @param {Argument[]} args @returns {Argument[]} */
  request(taskName, args) {
    return args.map(([name, type, value]) => {
      const absent = value === undefined || value === null;
      if (absent && KEYS.includes(name)) {
        this.#report(InvalidKeyError, taskName, `${name} is ${value}, which is no key; pass a string, or omit the option`);
      }
      if (absent || type !== 'jsonb') return [name, type, value];
      /** @type {string | undefined} */
      let loss;
      const text = asJson(name, value, (what, into) => { loss ??= `JSON turns the ${what} in its ${name} into ${into}`; });
      if (loss) this.#report(InvalidArgumentError, taskName, `${loss}, so different requests look equal; convert it to plain data`);
      return [name, type, new Encoded(text)];
    });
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

  /** @param {typeof InvalidKeyError} Kind @param {string} taskName @param {string} problem */
  #report(Kind, taskName, problem) {
    const message = `a request for ${taskName}: ${problem}`;
    if (this.#strict) throw new Kind(message);
    warnOnce(this.log, message, `${message} (strictKeys makes this an error)`, { taskName });
  }
}
