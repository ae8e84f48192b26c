// Keeps a TestTask's steps, signals and children in memory. testing.test.js compares it with the database.
import { AsyncLocalStorage } from 'node:async_hooks';
import { randomUUID } from 'node:crypto';
import { asJson } from './arguments.js';
import { checkTransaction } from './completion.js';
import { InvalidArgumentError } from './errors.js';
import { parseJson } from './json.js';
import { rejectCall } from './late-call.js';
import { TransactionControl } from './transaction-control.js';

/** @import { Status } from './api.js' */
/** @typedef {{id: string, taskName: string, payload: any, status: Status, json?: string, error?: string, order: number}} Child */
/**
 * @typedef {object} Step
 * @property {string} kind
 * @property {string} state
 * @property {string} [json]
 * @property {string[]} [signals]
 * @property {number} [deadline]
 * @property {number} [ended] counts up as the steps and waits end
 * @property {(Child & {first: boolean})[]} [children] as a wait last saw them
 */

/** @param {string} [json] */
export const decode = (json = 'null') => parseJson(json);

/** @type {AsyncLocalStorage<{store?: MemoryStore}>} */
const enclosing = new AsyncLocalStorage();

/**
 * Refuses the statements that a worker would. It passes the others on unchanged, because the client may be outside a transaction.
 * @param {any} client @param {TransactionControl} control
 */
function watched(client, control) {
  const query = (/** @type {any[]} */ ...args) => {
    try {
      control.translate(args[0]);
    } catch (refusal) {
      return rejectCall(args, /** @type {Error} */ (refusal));
    }
    return client.query(...args);
  };
  if (typeof client.query !== 'function') return client;
  // A method needs the client itself for its private fields. A proxy cannot replace the query of a frozen object.
  const onClient = (/** @type {Function} */ method) => new Proxy(method, { apply: (_, __, args) => method.apply(client, args) });
  const get = (/** @type {any} */ _, /** @type {string | symbol} */ key) => {
    if (key === 'query') return query;
    return typeof client[key] === 'function' && key !== 'constructor' ? onClient(client[key]) : client[key];
  };
  return new Proxy(Object.isFrozen(client) ? { __proto__: Object.getPrototypeOf(client), ...client } : client, { get });
}

export class MemoryStore {
  #generation = randomUUID();
  #client;
  /** @type {Map<string, string>} in the order in which they were sent */
  #signals = new Map();
  /** @type {Map<string, number>} */
  #sentAt = new Map();
  #ended = 0;
  /** @type {Map<string, Step>} */
  steps = new Map();
  /** @type {Map<string, Child[]>} */
  spawned = new Map();
  /** @type {{progress?: string, result?: string}} what a failed transaction rolls back */
  values = {};
  /** @type {Record<string, number>} */
  usage = {};
  /** In milliseconds, which add up without rounding. */
  now = 0;

  /** @param {any} client what the functions of transactions get */
  constructor(client) {
    this.#client = client;
  }

  /** @type {Record<string, (args: any) => unknown>} the SQL functions */
  #functions = {
    guard: () => ({}),
    set_progress: ({ progress }) => {
      this.values.progress = progress;
      return { r: 'OK' };
    },
    get_checkpoint: () => ({
      generation: this.#generation,
      progress: decode(this.values.progress),
      steps: Object.fromEntries(this.#inOrder().map(([name, step], i) => [name, { ...step, result: decode(step.json), position: i + 1 }])),
    }),
    save_step: ({ name, result }) => {
      this.save(name, { kind: 'STEP', state: 'DONE', json: result });
      return { created: true, result: decode(result) };
    },
    save_step_error: ({ name, error }) => this.save(name, { kind: 'STEP', state: 'FAILED', json: error }),
    delete_step_errors: ({ names }) => {
      for (const [name, { kind, state, deadline }] of this.steps) {
        if (state === 'FAILED' && names.includes(name)) this.steps.delete(name);
        if (kind === 'CHILD_WAIT' && names.includes(name)) this.steps.set(name, { kind, state: 'WAITING', ...state !== 'DONE' && { deadline } });
      }
    },
    sleep: ({ name, duration }) => this.#wait(name, duration, false, { kind: 'SLEEP' }),
    await_signal: ({ name, timeout }) => this.#wait(name, timeout, this.#signals.has(name), { kind: 'SIGNAL', json: this.#signals.get(name) }),
    await_any_signal: ({ name, timeout, signals }) => {
      const [signal, json] = [...this.#signals].find(([sent]) => signals.includes(sent)) ?? [];
      const closed = !signal && signals.find((/** @type {string} */ wanted) => this.#closed(wanted));
      if (closed) throw new InvalidArgumentError(`signal "${closed}" can no longer be sent, because a wait with its name has timed out`);
      return { signal, ...this.#wait(name, timeout, Boolean(signal), { kind: 'SIGNAL', json, signals: signal ? [signal] : signals }) };
    },
    spawn_children: ({ name, items }) => {
      /** @type {any[]} */
      const requests = decode(items);
      if (requests.some(({ delay }) => parseFloat(delay) < 0)) throw new InvalidArgumentError('the delay of a child must not be negative');
      /** @type {Child[]} */
      const children = requests.map((item) => (
        { id: randomUUID(), taskName: item.task_name, payload: item.payload ?? null, status: 'READY', order: 0 }));
      const ids = children.map(({ id }) => id);
      this.spawned.set(name, children);
      this.save(name, { kind: 'CHILDREN', state: 'DONE', json: JSON.stringify(ids) });
      return { ids };
    },
    await_children: ({ name, children: step, timeout, until }) => {
      const all = this.spawned.get(step) ?? [];
      const ended = all.filter(({ status }) => status !== 'READY').sort((a, b) => a.order - b.order);
      const first = ended.find(({ status }) => until === 'FIRST' || (until === 'FIRST_SUCCESS' && status === 'SUCCESSFUL'));
      const children = all.map((child) => ({ ...child, first: child === first }));
      return this.#wait(name, timeout, Boolean(first) || ended.length === all.length, { kind: 'CHILD_WAIT', children });
    },
  };

  /** @param {string} name @param {Step} step */
  save(name, step) {
    this.steps.set(name, step.state === 'WAITING' ? step : { ...step, ended: ++this.#ended });
  }

  /** Returns what has ended, and then the open waits by their first signal or their deadline. */
  #inOrder() {
    const due = (/** @type {[string, Step]} */ [name, { kind, signals = [name], deadline = Infinity }]) => (
      Math.min(deadline, ...(kind === 'SIGNAL' ? signals : []).map((signal) => this.#sentAt.get(signal) ?? Infinity)));
    return [...this.steps].sort((a, b) => (a[1].ended ?? Infinity) - (b[1].ended ?? Infinity) || due(a) - due(b));
  }

  /** @param {string} name @param {string} length @param {boolean} met @param {Omit<Step, 'state'>} step */
  #wait(name, length, met, step) {
    const deadline = this.steps.get(name)?.deadline ?? this.now + Math.round(1000 * parseFloat(length));
    let state = met || step.kind === 'SLEEP' ? 'DONE' : 'TIMED_OUT';
    if (!met && this.now < deadline) state = 'WAITING';
    this.save(name, { ...step, state, deadline });
    return { state, value: decode(step.json), seconds: (deadline - this.now) / 1000 };
  }

  /** @param {string} signal */
  #closed(signal) {
    const { kind, signals, deadline = Infinity } = this.steps.get(signal) ?? {};
    return kind === 'SIGNAL' && !signals && deadline <= this.now;
  }

  /** @param {string} name @param {string} json */
  signal(name, json) {
    if (this.#signals.has(name)) return 'DUPLICATE';
    if (this.#closed(name)) return 'TOO_LATE';
    this.#signals.set(name, json);
    this.#sentAt.set(name, this.now + this.#signals.size / 1e4); // the fraction orders the signals of one millisecond
    return 'SENT';
  }

  /** @param {string} name @param {object} args */
  async call(name, args) {
    return this.#functions[name](args);
  }

  /** @param {any} db @param {string | undefined} result */
  async complete(db, result) {
    const outside = !this.inTransaction();
    if (outside) checkTransaction(db);
    this.values.result = result;
    return outside;
  }

  /** Nothing was sent, so only an error shows that the application's transaction has rolled back. @param {boolean} failed */
  async isCompleted(failed) {
    return !failed;
  }

  /** @param {Record<string, number>} usage */
  async reportUsage(usage) {
    Object.assign(this.usage, decode(asJson('usage', usage)));
  }

  /** @param {string} wait */
  async children(wait) {
    return (this.steps.get(wait)?.children ?? []).map(({ id, status, first, json, error = null }) => (
      { task_id: id, status, first, result: decode(json), result_lost: false, error }));
  }

  /** @template T @param {(client: any) => Promise<T>} work @returns {Promise<T>} */
  async transaction(work) {
    if (!this.#client) throw new Error('the handler uses a transaction: give TestTask the option client, or call saveStep');
    const before = { ...this.values };
    /** @type {{store?: MemoryStore}} */
    const scope = { store: this };
    const control = new TransactionControl();
    try {
      const result = await enclosing.run(scope, work, watched(this.#client, control));
      control.check();
      return result;
    } catch (error) {
      this.values = before;
      throw control.refusal ?? error;
    } finally {
      delete scope.store;
    }
  }

  inTransaction() {
    return enclosing.getStore()?.store === this;
  }

  idleSince() {
    return -Infinity;
  }
}
