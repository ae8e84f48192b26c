// The application's logger.

/** @import { LogFields, Logger } from './api.js' */

/** @param {string} message @param {LogFields} fields */
const withStack = (message, { stack }) => (stack ? `${message}\n${stack}` : message);

/** @type {Logger} */
export const consoleLogger = {
  info: (message) => console.warn(message), // stdout belongs to the application
  warn: (message, fields) => console.warn(withStack(message, fields)),
  error: (message, fields) => console.error(withStack(message, fields)),
};

/** @type {WeakMap<Logger, Required<Logger>>} one for each logger, so that warnOnce recognizes it */
const guards = new WeakMap();

/** @param {object} logger @returns {logger is Record<keyof Logger, (fields: object, message: string) => void>} */
const isPino = (logger) => Symbol.for('pino.serializers') in logger;

/** Keeps a logger that throws from interrupting a heartbeat or an outcome. @param {Logger} logger */
export function guarded(logger) {
  /** @param {keyof Logger} level @returns {Logger['warn']} */
  const method = (level) => async (message, fields) => {
    try {
      const { error: err, ...rest } = fields;
      await (isPino(logger) ? logger[level]({ ...rest, stack: undefined, err }, message) : logger[level]?.(message, fields));
    } catch (error) {
      console.error('%s (the logger failed: %s)', message, error);
    }
  };
  const guard = guards.get(logger) ?? { info: method('info'), warn: method('warn'), error: method('error') };
  guards.set(logger, guard);
  return guard;
}

/** @param {{id: string, name: string, attempt: number}} task @param {unknown} [error] */
export const about = (task, error) => ({ taskId: task.id, taskName: task.name, attempt: task.attempt, error });

/** @type {WeakMap<Logger, Set<string>>} */
const warned = new WeakMap();

/** @param {Logger} log @param {string} subject @param {Parameters<Logger['warn']>} warning */
export function warnOnce(log, subject, ...warning) {
  const subjects = warned.get(log) ?? new Set();
  if (!subjects.has(subject)) log.warn(...warning);
  warned.set(log, subjects.add(subject));
}

/** @param {number} count */
export const countTasks = (count) => `${count} task${count === 1 ? '' : 's'}`;

/** The database reports each lost task to one worker. @param {Logger} log @param {number} count */
export function reportLost(log, count) {
  if (!count) return;
  log.error(`${countTasks(count)} became LOST: a worker died during the last attempt (pgqueue tasks --status LOST)`, {});
}
