// A worker's statements, with client-side deadlines, so that a silent server cannot hang the worker.
import pg from 'pg';
import { connectLike, Connector } from './connector.js';
import { parseJson } from './json.js';
import { guarded } from './log.js';
import { BorrowedPool, Lanes, OwnPool } from './pools.js';
import { interval } from './time.js';

/** @typedef {string | number | boolean | (string | number | undefined)[] | undefined} Value */
/** @typedef {Record<string, Value>} Args */

const { BOOL, INT4, FLOAT8, JSONB } = pg.types.builtins;
/** @type {Record<number, (text: string) => unknown>} the application's parsers must not change what the worker reads */
const PARSERS = { [BOOL]: (text) => text === 't', [INT4]: Number, [FLOAT8]: Number, [JSONB]: parseJson };
/** @type {any} */
const types = { getTypeParser: (/** @type {number} */ oid) => PARSERS[oid] ?? String };

/** Returns a value in PostgreSQL's input syntax. @param {unknown} value */
export function inputText(value) {
  if (!Array.isArray(value)) return String(value);
  return `{${value.map((item) => (item === undefined ? 'null' : `"${String(item).replace(/["\\]/g, '\\$&')}"`)).join()}}`;
}

/**
 * Quotes a value. Bind parameters would not allow a statement and its settings to share one round trip.
 * @param {Value} value @returns {string}
 */
export function literal(value) {
  return value === undefined ? 'null' : pg.escapeLiteral(inputText(value));
}

/**
 * Returns the rows of the last statement, which must select arrays as jsonb. After an error, the caller must discard the client.
 * @param {pg.Client} client @param {string} text @param {number} timeout @returns {Promise<any[]>}
 */
export async function query(client, text, timeout) {
  const request = { text, types, query_timeout: 1000 * timeout };
  const results = [await client.query(request)].flat();
  return results[results.length - 1].rows;
}

/** Keeps no session state, so it also works through a transaction pooler. */
export class Database {
  /** @type {Set<Promise<unknown>>} */
  #finishing = new Set();
  #lanes = new Lanes();

  /** @param {import('./config.js').Config} config */
  constructor(config) {
    const { url, pool } = config;
    this.config = config;
    this.log = guarded(config.logger);
    this.timeout = config.lease / 3; // leaves time for a heartbeat after one call has hung
    const connector = new Connector(url ?? '', this.timeout);
    this.own = new OwnPool(() => (pool ? connectLike(pool, this.timeout) : connector.connect()), this.log);
    this.pool = pool ? new BorrowedPool(pool, this.log) : this.own;
  }

  /**
   * Runs sql on a client, which the caller must release to the pool or discard.
   * @param {string} sql @param {{timeout?: number, signal?: AbortSignal, pool?: OwnPool | BorrowedPool}} options
   */
  async acquire(sql, { timeout = this.timeout, signal, pool = this.pool }) {
    const client = await pool.acquire(timeout, signal);
    try {
      return { client, rows: await query(client, sql, timeout) };
    } catch (error) {
      void pool.discard(client);
      pool.closeIdle(); // after a restart or failover they are all stale
      throw error;
    }
  }

  /**
   * Runs one statement in its own transaction, and never waits for the application's pool. Outcomes, maintenance, steps, waits, children,
   * progress and usage all come through here. Only a task's transaction, which runs the application's SQL, needs that pool.
   * @param {string} sql
   */
  query(sql, timeout = this.timeout) {
    return this.pool.available ? this.#run(sql, timeout, this.pool) : this.#lanes.run(() => this.#run(sql, timeout, this.own));
  }

  /** @param {string} sql @param {number} timeout @param {OwnPool | BorrowedPool} pool */
  async #run(sql, timeout, pool) {
    const setup = `set transaction isolation level read committed; set local statement_timeout = ${literal(interval(timeout))}; `;
    const { client, rows } = await this.acquire(setup + sql, { timeout, pool });
    pool.release(client);
    return rows;
  }

  /** Like query, but waits for no other call either: for leases, claims and aborts. @param {string} sql */
  urgent(sql) {
    return this.#run(sql, this.timeout, this.own);
  }

  /** @param {Promise<unknown>} call must not reject */
  finishBeforeClose(call) {
    this.#finishing.add(call);
    void call.then(() => this.#finishing.delete(call));
  }

  async close() {
    await Promise.all(this.#finishing);
    await Promise.all([this.pool.close(), this.own.close()]);
  }

  /**
   * Builds a call of a pgqueue function, aliased r. Only the values of args may be untrusted.
   * @param {string} name @param {Args} args
   */
  statement(name, args, columns = '*') {
    const named = Object.entries({ ...args, namespace: this.config.namespace }).map(([key, value]) => `${key} => ${literal(value)}`);
    return `select ${columns} from pgqueue.${name}(${named.join(', ')}) r`;
  }

  /** @param {string} name @param {Args} args */
  call(name, args, columns = '*') {
    return this.query(this.statement(name, args, columns));
  }
}
