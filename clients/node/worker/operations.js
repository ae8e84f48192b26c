// Reads, cancels and retries one task in the caller's transaction.
import { asUuid, withTypes } from './arguments.js';
import { isEnvelope } from './envelope.js';
import { NoKey } from './errors.js';
import { call } from './queryable.js';
import { fromEpoch } from './time.js';

/** @import { CancelOptions, Queryable, Retried, RetryOptions, Status, TaskInfo } from './api.js' */
/** @import { SqlType } from './arguments.js' */

const TIMES = ['run_after', 'scheduled_at', 'created_at', 'started_at', 'finished_at', 'cancel_requested_at', 'lease_expires_at'];
const TASK = `to_jsonb(r) || jsonb_build_object(${TIMES.map((name) => `'${name}', extract(epoch from r.${name})::float8`).join(', ')})`;
/** @type {Record<Exclude<keyof RetryOptions, 'namespace'>, SqlType>} */
const RETRY_OPTIONS = { startOver: 'boolean', ignoreMembers: 'boolean', ignoreFailureTask: 'boolean', ignoreExpiry: 'boolean' };

/** @param {string} taskId @param {object} options @param {Record<string, SqlType>} [types] */
const argumentsOf = (taskId, options, types) => (
  withTypes({ ...options, taskId: asUuid('taskId', taskId) }, { taskId: 'uuid', namespace: 'text', ...types }));

/** @param {Record<string, unknown>} row @returns {any} */
const camelCased = (row) => Object.fromEntries(Object.entries(row).map(([name, value]) => (
  [name.replace(/_(.)/g, (_, letter) => letter.toUpperCase()), value])));

/** @param {Queryable} db @param {string} taskId @param {{namespace?: string}} [options] @returns {Promise<TaskInfo | null>} */
export async function getTask(db, taskId, options = {}) {
  const [row] = await call(db, 'get_task', TASK, argumentsOf(taskId, options));
  if (!row) return null;
  const encrypted = [row.payload, row.result, row.progress].find(isEnvelope);
  if (encrypted) throw new NoKey(`task ${taskId} is ${row.status}, and its values are encrypted with key ${encrypted.key}`);
  for (const name of TIMES) if (row[name] !== null) row[name] = fromEpoch(row[name]);
  return camelCased({ ...row, resource_keys: row.resource_keys ?? [] });
}

/** @param {Queryable} db @param {string} taskId @param {CancelOptions} [options] @returns {Promise<Status>} */
export async function cancel(db, taskId, options = {}) {
  return (await call(db, 'cancel', null, argumentsOf(taskId, options, { force: 'boolean' })))[0];
}

/** @param {Queryable} db @param {string} taskId @param {RetryOptions} [options] @returns {Promise<Retried>} */
export async function retry(db, taskId, options = {}) {
  return camelCased((await call(db, 'retry', null, argumentsOf(taskId, options, RETRY_OPTIONS)))[0]);
}
