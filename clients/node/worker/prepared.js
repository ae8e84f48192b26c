// Prepares a frequent call on the connections that have a session to themselves.
import { createHash } from 'node:crypto';
import { sqlstate } from './errors.js';
import { literal, select } from './sql.js';

/** @import { Args, Exchange } from './database.js' */

// The statement is missing, exists already, or has another result type after an upgrade. The call has had no effect.
const UNUSABLE = ['26000', '42P05', '0A000'];

export class PreparedCall {
  #function;
  #parameters;
  #columns;
  #text;
  #name;
  /** @type {WeakMap<object, 'direct' | 'prepared' | 'plain'>} by client */
  #states = new WeakMap();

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
    return async (client, send) => {
      const state = this.#states.get(client);
      if (state === 'direct' || state === 'prepared') {
        const prepare = state === 'direct' ? `prepare ${this.#name} as ${this.#text}; ` : '';
        this.#states.set(client, 'prepared');
        try {
          return await send(`${prepare}execute ${this.#name}(${this.#parameters.map((key) => literal(args[key])).join(', ')})`);
        } catch (error) {
          if (!UNUSABLE.includes(sqlstate(error))) throw error;
          this.#states.set(client, 'plain');
        }
      }
      const plain = select(this.#function, args, this.#columns);
      if (state) return send(plain);
      // A pooler makes up the process ID that it gives to its client.
      const results = await send(`select pg_backend_pid() as pid; ${plain}`);
      const direct = 'processID' in client && client.processID === results[results.length - 2][0].pid;
      this.#states.set(client, direct ? 'direct' : 'plain');
      return results;
    };
  }
}
