// Enqueues tasks and sends signals in the caller's transaction.
import { asBoolean, asStepName, asText, ENCODERS } from './arguments.js';
import { BY_CODE, InvalidArgumentError, QueueError, translate, UnknownTaskError } from './errors.js';
import { fromEpoch } from './time.js';

/** @import { EnqueueOptions, Queryable, Receipt, SignalReceipt, SignalTarget } from './api.js' */
/** @typedef {keyof typeof ENCODERS} SqlType */

/** @type {Record<Exclude<keyof EnqueueOptions, 'unique'>, SqlType>} */
const ENQUEUE_OPTIONS = {
  queue: 'text', priority: 'integer', runAfter: 'timestamptz', delay: 'interval',
  activeKey: 'text', windowKey: 'text', windowLength: 'interval', windowKeyOnly: 'boolean', onDuplicate: 'text', delayAtMost: 'interval',
  maxAttempts: 'integer', backoff: 'interval', maxBackoff: 'interval', timeout: 'interval', lease: 'interval',
  resourceKeys: 'text[]', fairnessKey: 'text', sequenceKey: 'text', continueSequence: 'boolean',
  metadata: 'jsonb', scheduledAt: 'timestamptz', expiresAt: 'timestamptz', expiresAfter: 'interval',
  groupId: 'uuid', wait: 'boolean', namespace: 'text',
};
/** @type {Record<keyof SignalTarget, SqlType>} */
const SIGNAL_OPTIONS = { taskId: 'uuid', taskName: 'text', activeKey: 'text', namespace: 'text' };

const RECEIPT = `to_jsonb(r) || jsonb_build_object(
  'run_after', extract(epoch from r.run_after), 'created_at', extract(epoch from r.created_at))`;

/** @param {Queryable} db @param {string} taskName @param {unknown} [payload] @param {EnqueueOptions} [options] @returns {Promise<Receipt>} */
export async function enqueue(db, taskName, payload, { unique, ...options } = {}) {
  const r = await call(db, asBoolean('unique', unique ?? false) ? 'try_enqueue_unique' : 'try_enqueue', RECEIPT, [
    ['taskName', 'text', asText('taskName', taskName)], ['payload', 'jsonb', payload], ...withTypes(options, ENQUEUE_OPTIONS),
  ]);
  if (r.error_code) throw new (BY_CODE.get(r.error_code) ?? QueueError)(r.error_message, { code: r.error_code, detail: r.error_detail });
  return {
    taskId: r.task_id,
    disposition: r.disposition,
    duplicateMatch: r.duplicate_match,
    policyDrift: r.policy_drift,
    queue: r.queue,
    status: r.status,
    priority: r.priority,
    runAfter: r.run_after === null ? null : fromEpoch(r.run_after),
    attempt: r.attempt,
    createdAt: r.created_at === null ? null : fromEpoch(r.created_at),
  };
}

/** @param {Queryable} db @param {string} name @param {unknown} value @param {SignalTarget} target @returns {Promise<SignalReceipt>} */
export async function sendSignal(db, name, value, target) {
  const r = await call(db, 'send_signal', 'to_jsonb(r)', [
    ['name', 'text', asStepName('name', name)], ['value', 'jsonb', value], ...withTypes({ ...target }, SIGNAL_OPTIONS),
  ]);
  if (r.disposition === 'NOT_FOUND') throw new UnknownTaskError(`unknown task: there is none for ${JSON.stringify(target)}`);
  return { taskId: r.task_id, disposition: r.disposition, status: r.status };
}

/** @typedef {[name: string, type: SqlType, value: unknown]} Argument */

/** @param {Record<string, unknown>} options @param {Record<string, SqlType>} types @returns {Argument[]} */
function withTypes(options, types) {
  return Object.entries(options).map(([name, value]) => {
    if (!Object.hasOwn(types, name)) throw new InvalidArgumentError(`unknown option ${name}, there are: ${Object.keys(types).join(', ')}`);
    return [name, types[name], value];
  });
}

/**
 * The result arrives as JSON text, so that the caller's type parsers do not affect it.
 * @param {Queryable} db @param {string} name @param {string} result @param {Argument[]} args
 */
async function call(db, name, result, args) {
  const given = args.filter(([, , value]) => value !== undefined && value !== null);
  const values = given.map(([option, type, value]) => ENCODERS[type](option, value));
  const named = given.map(([option, type], i) => `${snakeCase(option)} => ${'query' in db ? `$${i + 1}` : '?'}::${type}`);
  const sql = `select (${result})::text as result from pgqueue.${name}(${named.join(', ')}) r`;
  try {
    const { rows } = await ('query' in db ? db.query(sql, values) : db.raw(sql, values));
    return JSON.parse(rows[0].result);
  } catch (error) {
    throw translate(error);
  }
}

/** @param {string} name */
const snakeCase = (name) => name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
