// What a handler gets in place of a transaction's client. It stops working with the transaction, because another task gets the connection.
import { once } from 'node:events';
import pg from 'pg';
import { ignoreErrorEvents, rejectCall, rejectLateCall } from './late-call.js';
import { now, within } from './time.js';
import { TransactionControl } from './transaction-control.js';

// The reset after a commit keeps prepared statements, because pg remembers its own.
const CHANGES_PREPARED = /(?:^|;)\s*(?:prepare|deallocate)\s/i;

/** @type {unknown[]} the members of a client that are objects, but give no access to its connection */
const SETTINGS = ['connectionParameters', 'ssl'];

/** @param {pg.Client} client */
const listenersOf = (client) => client.eventNames().flatMap((name) => client.rawListeners(name));

/** Lets pending promises run. Unlike setImmediate, it also works in a test with fake timers. */
async function nextTurn() {
  const { port1, port2 } = new MessageChannel();
  port2.postMessage(null);
  await once(port1, 'message');
  port1.close();
}

function closedClient() {
  const client = new pg.Client();
  client.connection.stream.destroy();
  return client;
}

export class Loan {
  /** @type {any} */
  #lent;
  /** @type {((error: Error) => void) | undefined} */
  #report;
  #listeners;
  /** @type {unknown[]} cursors, streams and other objects to which pg hands the connection itself */
  #submittables = [];
  /** Whether the handler has changed the client, or may have kept a part of it. */
  #tainted = false;
  #disconnected = false;
  #ended = false;
  /** @type {any} a client without a connection, which takes the place of the lent one after the end */
  #standIn;
  #wake = () => {};
  control = new TransactionControl();

  /** @param {pg.Client} client @param {(error: Error) => void} report is told about the first query after the end */
  constructor(client, report) {
    this.#lent = client;
    this.#report = report;
    this.#listeners = listenersOf(client);
    client.on('drain', this.#onDrain).on('end', this.#onEnd);
    const query = { value: this.#member('query'), writable: true, configurable: true }; // a spy would otherwise take the prototype's
    /** @type {pg.Client} has the class of the lent client, and keeps what is assigned to it to itself */
    this.client = new Proxy(Object.create(Object.getPrototypeOf(client), { query }), {
      get: (own, key) => (Object.hasOwn(own, key) ? own[key] : this.#member(key)),
      has: (own, key) => key in own || key in client,
    });
  }

  #onDrain = () => this.#wake();

  #onEnd = () => {
    this.#disconnected = true;
    this.#wake();
  };

  /**
   * Waits for queries that the handler has not awaited, and for up to limit seconds for those that follow from them.
   * Throws if a cursor or stream stays open and silent for that long, because the commit would wait behind it forever.
   * @param {number} limit
   */
  async settle(limit) {
    const giveUpAt = now() + limit;
    const traffic = () => this.#lent.connection.stream.bytesRead + this.#lent.connection.stream.bytesWritten;
    await nextTurn();
    while (this.#lent.readyForQuery === false && !this.#disconnected && (this.#submittables.length || now() < giveUpAt)) {
      const before = traffic();
      const woken = await within(limit, new Promise((resolve) => { this.#wake = () => resolve(undefined); }));
      if (!woken && this.#submittables.length && traffic() === before) {
        this.#submittables.forEach(ignoreErrorEvents); // closing the connection fails them
        throw new Error('the handler has left a cursor or stream open in its transaction: read it to the end or close it');
      }
      await nextTurn();
    }
  }

  /** Cuts the handler off from the connection, and returns whether another task may use it. */
  end() {
    this.#ended = true;
    const listeners = listenersOf(this.#lent.off('drain', this.#onDrain).off('end', this.#onEnd));
    const sameListeners = listeners.length === this.#listeners.length && listeners.every((listener) => this.#listeners.includes(listener));
    return sameListeners && !this.#tainted && !this.#submittables.length;
  }

  #target() {
    return this.#ended ? this.#standIn ??= closedClient() : this.#lent;
  }

  /** @param {string | symbol} key */
  #member(key) {
    const value = this.#lent[key];
    if (typeof value === 'function' && key !== 'constructor') return (/** @type {any[]} */ ...args) => this.#call(key, args);
    if (typeof value !== 'object' || value === null || SETTINGS.includes(key)) return value;
    this.#tainted = true;
    return this.#target()[key];
  }

  /** @param {string | symbol} method @param {any[]} args */
  #call(method, args) {
    if (this.#ended && (method === 'query' || method === 'connect')) {
      const report = this.#report;
      this.#report = undefined;
      return rejectLateCall(args, report);
    }
    if (method === 'release') { // only the worker gives the client back; an argument asks the pool to close it
      this.#tainted ||= Boolean(args[0]);
      return undefined;
    }
    if (method === 'query') {
      try {
        const text = this.control.translate(args[0]);
        // A replacement can have two statements, so it must not be prepared.
        if (text) args[0] = typeof args[0] === 'string' ? text : { text, callback: args[0].callback };
      } catch (refusal) {
        return rejectCall(args, /** @type {Error} */ (refusal));
      }
      this.#noteQuery(args[0]);
    }
    if (method === 'setTypeParser') this.#tainted = true;
    const target = this.#target();
    const result = target[method](...args);
    return result === target ? this.client : result;
  }

  /** @param {any} query */
  #noteQuery(query) {
    if (typeof query?.submit === 'function') this.#submittables.push(query);
    const text = typeof query === 'string' ? query : query?.text;
    this.#tainted ||= CHANGES_PREPARED.test(text);
  }
}
