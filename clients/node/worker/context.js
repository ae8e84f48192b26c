// Tells the package's functions which handler has called them.
import { AsyncLocalStorage } from 'node:async_hooks';

/** @typedef {{namespace: string, log: import('./api.js').Logger, strictKeys: boolean}} Environment What a task takes from its worker. */
/** @typedef {Environment & {task: import('./task.js').Task}} Context */

/** @type {AsyncLocalStorage<Context>} */
const storage = new AsyncLocalStorage();

/** @template T @param {Context} context @param {() => T} handler */
export const runAsHandler = (context, handler) => storage.run(context, handler);

/** A timer or socket that outlives its handler no longer belongs to it. */
export function callingHandler() {
  const context = storage.getStore();
  return context?.task.running ? context : undefined;
}

/** The namespace of a worker that names none. */
export const defaultNamespace = () => process.env.PGQUEUE_NAMESPACE ?? 'default';

/** The namespace of a call that names none. What a handler has left running stays in that handler's. */
export const callersNamespace = () => storage.getStore()?.namespace ?? process.env.PGQUEUE_NAMESPACE;
