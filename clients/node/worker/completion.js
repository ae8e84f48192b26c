// Completes a task in a transaction of the application, through its own library.
import { Encoded } from './arguments.js';
import { adapt, call, transactionStart } from './queryable.js';
import { literal } from './sql.js';
import { interval } from './time.js';

/** @import { Queryable } from './api.js' */
/** @import { Argument } from './arguments.js' */

export const COMPLETION_UNDONE = 'the handler has rolled back the completion of its task';

const noTransaction = () => new TypeError(
  'complete needs an open transaction, because no rollback would undo a call on a pool or outside a transaction');

/** Whether db shows that each statement would commit by itself. @param {any} db @returns {boolean} */
function autocommits(db) {
  const has = (/** @type {string} */ method) => typeof db?.[method] === 'function';
  if (has('getTransactionStatus')) return db.readyForQuery && db.getTransactionStatus() === 'I'; // a recent pg
  if (has('raw') || has('executeQuery')) return !db.isTransaction; // Knex, Kysely
  if (has('unsafe')) return has('end'); // postgres.js
  if (has('execute') && db.$client) return autocommits(db.$client); // Drizzle
  if (has('getRepository')) return !db.queryRunner?.isTransactionActive; // TypeORM
  return typeof db?.totalCount === 'number' || db?.isTransactionActive === false || has('getQueryInterface'); // pg, TypeORM, Sequelize
}

/** Sends nothing. @param {Queryable} db */
export function checkTransaction(db) {
  try {
    adapt(db);
  } catch (cause) { // an InvalidArgumentError would count as a result that cannot be stored
    throw new TypeError(/** @type {Error} */ (cause).message, { cause });
  }
  if (autocommits(db)) throw noTransaction();
}

/**
 * @param {Queryable} db @param {{id: string, leaseNumber: number, namespace: string}} task @param {string | undefined} result
 * @param {number} idleLimit in seconds. It releases the task's lock if the transaction stays open, or this host disappears
 */
export async function completeIn(db, { id, leaseNumber, namespace }, result, idleLimit) {
  /** @type {Argument[]} */
  const key = [['taskId', 'uuid', id], ['leaseNumber', 'integer', leaseNumber], ['namespace', 'text', namespace]];
  const [[started]] = await call(db, 'guard', `json_build_array(extract(epoch from transaction_timestamp())::text,
    set_config('idle_in_transaction_session_timeout', ${literal(interval(idleLimit))}, true))`, key);
  if (await transactionStart(db) !== started) throw noTransaction(); // not every db shows it
  await call(db, 'complete', null, [...key, ['result', 'jsonb', result && new Encoded(result)]]);
}
