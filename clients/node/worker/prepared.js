// Prepares a frequent call on those of the worker's own connections that have a session to themselves.
import { createHash } from 'node:crypto';
import { sqlstate } from './errors.js';
import { isDirect } from './pooler.js';
import { literal, select } from './sql.js';

/** @import { Args, Exchange } from './database.js' */

// The statement is missing, exists already, or has another result type after an upgrade. The call has had no effect.
const UNUSABLE = ['26000', '42P05', '0A000'];

/** @type {WeakMap<object, Set<PreparedCall> | null>} what each client has prepared, or null if it must not prepare */
const sessions = new WeakMap();

export class PreparedCall {
  #function;
  #parameters;
  #columns;
  #text;
  #name;

  /** @param {string} name @param {string[]} parameters @param {string} columns */
  constructor(name, parameters, columns) {
    this.#function = name;
    this.#parameters = parameters;
    this.#columns = columns;
    this.#text = select(name, Object.fromEntries(parameters.map((key) => [key, undefined])), columns, (_, i) => `$${i + 1}`);
    // Whoever else has prepared this name in a shared session has prepared the same text.
    this.#name = `"pgqueue.${name} ${createHash('sha256').update(this.#text).digest('hex').slice(0, 16)}"`;
  }

  /** @param {Args} args @returns {Exchange} */
  with(args) {
    return async (client, send, borrowed) => {
      const prepared = borrowed ? null : sessions.get(client);
      if (prepared) {
        const prepare = prepared.has(this) ? '' : `prepare ${this.#name} as ${this.#text}; `;
        prepared.add(this);
        try {
          return await send(`${prepare}execute ${this.#name}(${this.#parameters.map((key) => literal(args[key])).join(', ')})`, true);
        } catch (error) {
          if (!UNUSABLE.includes(sqlstate(error))) throw error;
          sessions.set(client, null);
        }
      }
      const plain = select(this.#function, args, this.#columns);
      if (prepared !== undefined) return send(plain);
      const results = await send(`select pg_backend_pid() as pid; ${plain}`);
      sessions.set(client, isDirect(client, results[results.length - 2][0].pid) ? new Set() : null);
      return results;
    };
  }
}
