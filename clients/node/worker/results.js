// Waits for the results of tasks. All waits on one db and namespace share a query.
import { asText, asUuid, encode, withTypes } from './arguments.js';
import { callersNamespace } from './context.js';
import { readableResult } from './envelope.js';
import { InvalidStateError, isDisconnect, isRefusedLogin, ResultTimeout, UnknownTaskError, Unsuccessful } from './errors.js';
import { call, transactionStart } from './queryable.js';
import { now, pause } from './time.js';

/** @import { AwaitOptions, Queryable } from './api.js' */
/**
 * @typedef {object} Waiter
 * @property {string} taskId
 * @property {(row: any) => void} resolve
 * @property {(error: unknown) => void} reject
 * @property {string[]} transactions
 * @property {number} patience for how many seconds of an outage it waits
 * @property {{since: number, cause: unknown}} [outage]
 */

const POLL = 0.05;
const RECONNECT = 0.5;
const MAX_OUTAGE = 60; // for a wait without a timeout, which a wrong URL must not hang

/** @type {WeakMap<Queryable, Map<string, Set<Waiter>>>} */
const waiting = new WeakMap();

/** @param {Queryable} db @param {string} id @param {AwaitOptions} [options] @returns {Promise<any>} */
export async function awaitResult(db, id, { signal, ...options } = {}) {
  const taskId = asUuid('taskId', id).toLowerCase();
  encode(withTypes(options, { timeout: 'interval', namespace: 'text' }));
  signal?.throwIfAborted();
  const waiters = waitersOf(db, asText('namespace', options.namespace ?? callersNamespace() ?? 'default'));
  const ended = new AbortController();
  const row = await new Promise((resolve, reject) => {
    /** @type {Waiter} */
    const waiter = { taskId, resolve, reject, transactions: [], patience: options.timeout ? Infinity : MAX_OUTAGE };
    const abort = () => reject(signal?.reason);
    waiters.add(waiter);
    signal?.addEventListener('abort', abort);
    ended.signal.addEventListener('abort', () => {
      waiters.delete(waiter);
      signal?.removeEventListener('abort', abort);
    });
    void pause(options.timeout ?? Infinity, ended.signal)
      .then(() => reject(new ResultTimeout(`timed out waiting for task ${taskId}`, waiter.outage)));
  }).finally(() => ended.abort());
  if (!row.status) {
    throw new UnknownTaskError(`unknown task: ${taskId} was pruned, is not committed, or is in another namespace, or a lagging replica answered`);
  }
  if (row.status !== 'SUCCESSFUL') throw Unsuccessful.of('task', row);
  return readableResult(row);
}

/** @param {Queryable} db @param {string} namespace */
function waitersOf(db, namespace) {
  const byNamespace = waiting.get(db) ?? new Map();
  waiting.set(db, byNamespace);
  if (!byNamespace.has(namespace)) {
    byNamespace.set(namespace, new Set());
    queueMicrotask(() => void poll(db, namespace, byNamespace.get(namespace), () => byNamespace.delete(namespace)));
  }
  return byNamespace.get(namespace);
}

/** @param {Queryable} db @param {string} namespace @param {Set<Waiter>} waiters @param {() => void} retire */
async function poll(db, namespace, waiters, retire) {
  while (waiters.size) {
    const asked = [...waiters];
    let delay = POLL;
    try {
      const ids = [...new Set(asked.map(({ taskId }) => taskId))];
      const rows = await call(db, 'list_settled', 'to_jsonb(r)', [['taskIds', 'uuid[]', ids], ['namespace', 'text', namespace]]);
      for (const waiter of asked) waiter.outage = undefined;
      const settled = new Map(rows.map((row) => [row.task_id, row]));
      for (const { taskId, resolve } of asked) if (settled.has(taskId)) resolve(settled.get(taskId));
      await rejectInTransaction(db, asked.filter(({ taskId, transactions }) => !settled.has(taskId) && transactions.length < 2));
    } catch (error) {
      for (const waiter of asked) {
        const answered = waiter.transactions.length > 0; // until then, the URL may be wrong
        const outage = isDisconnect(error) && (answered || !isRefusedLogin(error));
        waiter.outage = { since: waiter.outage?.since ?? now(), cause: error };
        if (!outage || now() - waiter.outage.since >= waiter.patience) waiter.reject(error);
        else delay = RECONNECT;
      }
    }
    await pause(delay);
  }
  retire();
}

/**
 * Ends the waits whose first two polls are in one transaction. The libraries have no common way to tell that one is open.
 * @param {Queryable} db @param {Waiter[]} waiters
 */
async function rejectInTransaction(db, waiters) {
  if (!waiters.length) return;
  const current = await transactionStart(db);
  for (const { transactions, reject } of waiters) {
    if (transactions.includes(current)) reject(new InvalidStateError('commit before awaiting a result: a transaction can hide the task or its outcome'));
    transactions.push(current);
  }
}
