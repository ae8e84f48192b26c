// Runs a handler without a database, through the worker's own code for tasks and steps.
import { randomUUID } from 'node:crypto';
import { asJson, asResult, asStepName, asValue } from './arguments.js';
import { defaultNamespace } from './context.js';
import { InvalidArgumentError, InvalidStateError } from './errors.js';
import { decode, MemoryStore } from './memory.js';
import { Task } from './task.js';

/** @import { Handler, Status, TestOptions, TestOutcome } from './api.js' */

const silent = { warn() {}, error() {} }; // run() returns the error

export class TestTask {
  #handler;
  #payload;
  #options;
  #store;
  #attempts = 0;
  #runs = 0;
  #childrenEnded = 0;
  /** @type {Status} */
  #status = 'READY';
  id = randomUUID();

  /** @param {Handler} handler @param {unknown} [payload] @param {TestOptions} [options] */
  constructor(handler, payload, options = {}) {
    this.#handler = handler;
    this.#payload = asJson('payload', payload);
    this.#options = options;
    this.#store = new MemoryStore(options.client);
  }

  /** @returns {Promise<TestOutcome>} */
  async run() {
    if (this.#status === 'RUNNING' || this.#status === 'SUCCESSFUL') throw new InvalidStateError(`the task is ${this.#status}`);
    const task = this.#claim();
    const { name, args, error } = await task.run(this.#handler, this.#options.middleware ?? [])
      ?? { name: 'complete', args: { result: this.#store.values.result }, error: undefined };
    if (name === 'complete') {
      this.#status = 'SUCCESSFUL';
      return { status: this.#status, result: decode(/** @type {string | undefined} */ (args.result)) };
    }
    this.#status = 'READY';
    if (name === 'snooze') return { status: this.#status, delay: parseFloat(String(args.delay)) };
    if (++this.#attempts >= task.maxAttempts) this.#status = 'FAILED';
    if (args.discard) this.#status = 'DISCARDED';
    return { status: this.#status, error, ...args.retry_after ? { delay: parseFloat(String(args.retry_after)) } : {} };
  }

  #claim() {
    const { name = 'test', metadata, resourceKeys = [], maxAttempts = 10, scheduledAt, strictKeys = false } = this.#options;
    const time = (Date.now() + this.#store.now) / 1000;
    this.#status = 'RUNNING';
    return new Task({
      id: this.id, name, queue: 'default', payload: decode(this.#payload), metadata: decode(asJson('metadata', metadata)),
      resource_keys: [...resourceKeys], priority: 0, attempt: this.#attempts + 1, max_attempts: maxAttempts, lease_number: ++this.#runs,
      fence: resourceKeys.length ? String(this.#runs) : null, timeout: null,
      run_after: time, scheduled_at: scheduledAt ? scheduledAt.getTime() / 1000 : null, created_at: time, claimed_at: time,
    }, { namespace: defaultNamespace(), log: silent, strictKeys }, () => this.#store);
  }

  /** @param {number} seconds */
  advance(seconds) {
    if (!(seconds >= 0)) throw new InvalidArgumentError(`seconds is ${seconds}, it must be a number from 0`);
    this.#store.now += Math.round(1000 * seconds);
  }

  /** @param {string} name @param {unknown} [value] */
  sendSignal(name, value) {
    return this.#store.signal(asStepName('name', name), asValue('value', value));
  }

  /** @param {string} name @param {unknown} [result] */
  saveStep(name, result) {
    this.#store.save(asStepName('name', name), { kind: 'STEP', state: 'DONE', json: asResult(result) });
  }

  /** @param {string} step */
  children(step) {
    const children = this.#store.spawned.get(step);
    if (!children) throw new InvalidArgumentError(`the handler has not spawned "${step}"`);
    return children.map((child) => {
      /** @param {Status} status @param {string} [json] @param {string} [error] */
      const end = (status, json, error) => void Object.assign(child, { status, json, error, order: ++this.#childrenEnded });
      return {
        taskName: child.taskName,
        payload: child.payload,
        complete: (/** @type {unknown} */ result) => end('SUCCESSFUL', asResult(result)),
        fail: (/** @type {string} */ message) => end('FAILED', undefined, message),
      };
    });
  }

  get steps() {
    return [...this.#store.steps].filter(([, { state }]) => state !== 'FAILED').map(([name]) => name);
  }

  get progress() {
    return decode(this.#store.values.progress);
  }

  get usage() {
    return { ...this.#store.usage };
  }
}
