// Fails a call on the client of a transaction that has ended. Such a call often comes from a timer or a forgotten promise, where nothing
// catches its error. That must not end the process, and with it every other task.
import { EventEmitter } from 'node:events';
import { InvalidStateError } from './errors.js';

const MAX_CAUSES = 10;

/** @type {WeakSet<Error>} */
const lateErrors = new WeakSet();

/** Libraries such as Drizzle wrap the driver's error. @param {any} error @returns {boolean} */
const isLate = (error, depth = 0) => lateErrors.has(error) || (error instanceof Error && depth < MAX_CAUSES && isLate(error.cause, depth + 1));

/** @param {unknown} reason */
function onUnhandledRejection(reason) {
  if (isLate(reason) || process.listenerCount('unhandledRejection') > 1) return;
  // Any listener turns off Node's own handling, so step aside and let Node see the rejection again.
  process.off('unhandledRejection', onUnhandledRejection);
  void Promise.reject(reason);
}

/** Keeps an error from ending the process if nothing catches it. @param {Error} error */
export function markLate(error) {
  lateErrors.add(error);
  process.off('unhandledRejection', onUnhandledRejection).on('unhandledRejection', onUnhandledRejection);
  return error;
}

/** An error event without a listener would end the process. @param {unknown} submittable */
export function ignoreErrorEvents(submittable) {
  if (submittable instanceof EventEmitter) submittable.on('error', () => {});
}

/** @param {any[]} args @param {(error: Error) => void} [report] */
export function rejectLateCall(args, report) {
  const error = new InvalidStateError("this client's transaction has ended: await every query inside the transaction, and do not keep its client");
  report?.(error);
  return rejectCall(args, error);
}

/**
 * Delivers the error in the way that pg would for these arguments of query: to a submittable, to a callback, or in a promise.
 * @param {any[]} args @param {Error} error
 */
export function rejectCall(args, error) {
  markLate(error);
  const [query] = args;
  const callback = [...args, query?.callback].find((arg) => typeof arg === 'function');
  if (typeof query?.submit === 'function') {
    query.callback ??= callback;
    ignoreErrorEvents(query);
    process.nextTick(() => query.handleError(error));
    return query;
  }
  if (callback) return process.nextTick(callback, error);
  const rejection = Promise.reject(error);
  rejection.catch(() => {}); // it has been reported, so the application's own listener need not see it
  return rejection;
}
