// Steps, sleeps and waits for signals, which survive the end of a run.
import { AsyncLocalStorage } from 'node:async_hooks';
import { createHash } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import { asInterval, asJson, asJsonArray, asResult, asStepName, asTexts } from './arguments.js';
import { Children } from './children.js';
import { leaveIfEncrypted } from './envelope.js';
import { ErrorClasses } from './error-classes.js';
import { causes, dump, load } from './error-copy.js';
import { Discard, InvalidArgumentError, isBadValue, isTransient, SignalTimeout, Snooze, sqlstate, Suspended } from './errors.js';
import { parseJson } from './json.js';
import { markLate } from './late-call.js';
import { unstorable } from './outcomes.js';
import { asItem } from './producer.js';
import { Turns } from './turns.js';

/** @import pg from 'pg' */
/** @import { StepOptions } from './api.js' */
/** @import { Args } from './database.js' */
/**
 * @typedef {object} Host The task that the steps belong to.
 * @property {AbortSignal} signal
 * @property {import('./store.js').Store} store
 * @property {<T>(work: (client: pg.Client) => Promise<T>) => Promise<T>} transaction
 * @property {(what: string, error: unknown) => void} warn
 * @property {(advice: string) => void} advise
 * @property {import('./key-checks.js').KeyChecks} checks
 */
/**
 * @typedef {object} Failure The error of a step. It is stored before the next step or wait, and deleted if the handler ends with it.
 * @property {string} name
 * @property {unknown} error what the handler received
 * @property {unknown} [original] what the function threw
 * @property {string} [json] absent if an earlier run stored it
 * @property {Promise<unknown>} [saved]
 */
/** @typedef {{error: unknown, note?: string} | undefined} Ending Any value can be thrown, undefined included. */

const MAX_STEPS = 1000; // the database's limit, checked before a step has any effect
const MAX_CHILDREN_NAME = 175; // bytes, which leaves room for the names of the waits
const WAIT_KINDS = { sleep: 'SLEEP', await_signal: 'SIGNAL', await_any_signal: 'SIGNAL', await_children: 'CHILD_WAIT' };
const MAX_LISTED_STEPS = 5;
const MAX_REFUSALS = 100; // calls after the end of a run, before the handler counts as being in an endless loop

/** @type {AsyncLocalStorage<{steps: Steps, suspended: boolean}[]>} the steps whose functions enclose the current code */
const enclosing = new AsyncLocalStorage();

export class Steps {
  #host;
  /** @type {Promise<{generation: string, steps: object}> | undefined} */
  #checkpoint;
  #generation = '';
  /** @type {Map<string, any>} */
  #saved = new Map();
  /** @type {Set<string>} */
  #used = new Set();
  /** @type {Set<Promise<unknown>>} */
  #running = new Set();
  #turns = new Turns();
  /** @type {Failure[]} */
  #failures = [];
  /** @type {unknown[]} what steps and waits have thrown besides failures */
  #notices = [];
  /** @type {{name: string, error: unknown}[]} waits for children that have thrown since the last step began, so that none depends on them */
  #failedWaits = [];
  #delay = Infinity; // until the first open wait ends
  /** @type {Suspended | undefined} */
  #suspension;
  /** @type {Ending} */
  #halted;
  #refusals = 0;
  #reacted = false; // the handler has thrown its own error after a step's, and its other branches may still be running
  #abandon = () => {};
  /** @type {Promise<void>} resolves if the handler will never return */
  abandoned = new Promise((resolve) => { this.#abandon = resolve; });

  /** @param {Host} host */
  constructor(host) {
    this.#host = host;
  }

  /** @param {string} name @param {(idempotencyKey: string) => unknown} work @param {StepOptions} [options] */
  run(name, work, options) {
    return this.#step('STEP', name, work, options, async (fail) => {
      const frame = { steps: this, suspended: false };
      let result;
      try {
        result = await enclosing.run([...this.#enclosing(), frame], () => work(uuid5(this.#generation, name)));
      } catch (error) {
        if (!frame.suspended) throw fail(error);
      }
      if (frame.suspended) throw this.#suspension; // even if work has caught it
      return this.#save(name, result).then((row) => row.result, (error) => Promise.reject(this.#haltUnsaved(name, error)));
    });
  }

  /** @param {string} name @param {(client: pg.Client) => unknown} work @param {StepOptions} [options] */
  transaction(name, work, options) {
    return this.#step('STEP', name, work, options, async (fail) => {
      let phase = 'begin';
      /** @type {{result: unknown} | undefined} */
      let earlier;
      try {
        return await this.#host.transaction(async (client) => {
          phase = 'work';
          const result = await work(client);
          phase = 'save';
          this.checkHalted();
          const row = await this.#save(name, result);
          if (!row.created) {
            earlier = row;
            throw new Error('the step is already saved'); // rolls back
          }
          phase = 'commit';
          return row.result;
        });
      } catch (error) {
        if (earlier) return earlier.result;
        // A commit can be rejected because of the function's writes, as by a deferred constraint.
        throw phase === 'work' || (phase === 'commit' && !isTransient(error)) ? fail(error) : this.#haltUnsaved(name, error);
      }
    });
  }

  /** @param {string} name @param {number} seconds */
  sleep(name, seconds) {
    return handled(this.#wait('sleep', name, seconds).then(() => {}));
  }

  /** @param {string} name @param {number} timeout */
  awaitSignal(name, timeout) {
    return handled(this.#receive('await_signal', name, timeout).then(({ value }) => value));
  }

  /** @param {string} name @param {number} timeout @param {readonly string[]} signals */
  awaitAnySignal(name, timeout, signals) {
    return handled(this.#receive('await_any_signal', name, timeout, () => ({ signals: asTexts('signals', signals) })));
  }

  /** @param {string} name @param {readonly import('./api.js').Request[]} requests */
  spawn(name, requests) {
    const enqueue = async () => {
      const items = asJsonArray('requests', requests, (request) => asItem(request, this.#host.checks)).text;
      const args = { name: asStepName('name', name, MAX_CHILDREN_NAME), items };
      const { ids, warnings } = await this.#host.store.call('spawn_children', args,
        "jsonb_agg(task_id order by ordinal) as ids, jsonb_agg(distinct error_detail ->> 'warning') as warnings");
      for (const warning of warnings ?? []) this.#host.checks.relay(warning);
      return ids ?? [];
    };
    // Only after a rejected request is it certain that no child runs beside the handler's fallback.
    const spawned = this.#step('CHILDREN', name, enqueue, undefined, (fail) => enqueue().catch((error) => {
      throw isBadValue(error) || /^PQ00[1-7]/.test(sqlstate(error)) ? fail(error) : this.#halt(error);
    }));
    return handled(spawned.then((ids) => new Children(name, ids, (...wait) => handled(this.#awaitChildren(name, ids.length, ...wait)))));
  }

  /**
   * @template T @param {string} children @param {number} count @param {string} name @param {string} until @param {number} timeout
   * @param {(rows: import('./children.js').Row[], timedOut: boolean) => T} decide
   */
  async #awaitChildren(children, count, name, until, timeout, decide) {
    const { state, rows } = await this.#wait('await_children', name, timeout, () => ({ children, until }));
    if (rows.length !== count) throw this.#halt(new Error(`found ${rows.length} of the ${count} children of step "${children}"`));
    try {
      return decide(rows, state === 'TIMED_OUT');
    } catch (error) {
      this.#notices.push(error);
      this.#failedWaits.push({ name, error });
      throw error;
    }
  }

  /**
   * @param {string} kind @param {string} name @param {unknown} work @param {StepOptions | undefined} options
   * @param {(fail: (error: unknown) => unknown) => Promise<unknown>} execute @returns {Promise<any>}
   */
  #step(kind, name, work, options, execute) {
    return this.#track(async () => {
      if (typeof work !== 'function') throw this.#halt(new InvalidArgumentError(`step "${name}" needs a function`));
      const known = this.#orHalt(() => new ErrorClasses(name, options?.errors));
      if (known.unstable.length) this.#host.advise("a step's error classes look minified; list them by name, as in errors: { Declined }");
      this.#failedWaits = [];
      const saved = await this.#begin(name, kind, false);
      await this.#inTurn(saved, () => {});
      if (!saved) return execute((error) => this.#fail(name, error, known));
      if (saved.state !== 'FAILED') return saved.result;
      const error = this.#orHalt(() => load(saved.result, known));
      this.#failures.push({ name, error, saved: Promise.resolve() });
      throw error;
    });
  }

  /** @param {keyof typeof WAIT_KINDS} call @param {string} name @param {number} seconds @param {() => Args} [more] further arguments */
  async #wait(call, name, seconds, more) {
    const length = call === 'sleep' ? 'duration' : 'timeout';
    const any = call === 'await_any_signal';
    const wait = await this.#track(async () => {
      const saved = await this.#begin(name, WAIT_KINDS[call], any);
      // The calls are part of the turn, so the database stores the waits in the order in which the handler sees them end.
      return this.#inTurn(saved, async () => {
        let row = { state: saved?.state ?? 'WAITING', value: saved?.result, signal: saved?.signals?.[0], seconds: Infinity };
        if (row.state === 'WAITING') {
          const args = { name, [length]: asInterval(length, seconds < 0 ? 0 : seconds), ...more?.() };
          row = await this.#host.store.call(call, args, '*, extract(epoch from delay)::float8 as seconds');
        }
        if (row.state === 'WAITING') this.#delay = Math.min(this.#delay, row.seconds);
        return { ...row, rows: call === 'await_children' && row.state !== 'WAITING' ? await this.#host.store.children(name) : [] };
      });
    });
    if (wait.state === 'WAITING') {
      const frames = this.#enclosing();
      for (const frame of frames) frame.suspended = true;
      if (!frames.length) await this.idle(); // other branches of the handler continue until they have to wait too
      throw this.#suspension ??= new Suspended(`suspended at "${name}"`);
    }
    return wait;
  }

  /**
   * @param {keyof typeof WAIT_KINDS} call @param {string} name @param {number} seconds @param {() => Args} [more]
   * @returns {Promise<{signal: string, value: any}>}
   */
  async #receive(call, name, seconds, more) {
    const wait = await this.#wait(call, name, seconds, more);
    if (wait.state === 'TIMED_OUT') {
      const timeout = new SignalTimeout(`timed out waiting for a signal: "${name}"`);
      this.#notices.push(timeout);
      throw timeout;
    }
    return { signal: wait.signal ?? name, value: wait.value };
  }

  /**
   * Reserves a name, and returns what earlier runs stored under it.
   * @param {string} name @param {string} kind @param {boolean} anySignal
   */
  async #begin(name, kind, anySignal) {
    try {
      asStepName('name', name);
      if (this.#host.store.inTransaction()) throw new InvalidArgumentError(`"${name}" cannot start inside a transaction of this task`);
      if (this.#used.has(name)) throw new InvalidArgumentError(`name "${name}" is used twice in one attempt; in a loop, add the index`);
      this.#used.add(name);
      this.#host.signal.throwIfAborted();
      await (this.#checkpoint ??= this.#load());
      let saved = this.#saved.get(name);
      if (!saved) {
        if (this.#saved.set(name, null).size > MAX_STEPS) throw new InvalidArgumentError(`a task can have at most ${MAX_STEPS} steps`);
      } else if (saved.state === 'FAILED') {
        if (Object.values(WAIT_KINDS).includes(kind)) saved = null; // new code uses the name for a wait
      } else if (saved.kind !== kind || 'signals' in saved !== anySignal) {
        throw new InvalidArgumentError(`name "${name}" is already used by another kind of step or wait`);
      }
      await this.#saveFailures();
      return saved;
    } catch (error) {
      throw this.#halt(error);
    }
  }

  /**
   * What earlier runs have stored comes first, in the order in which it ended.
   * @template T @param {{position?: number} | null | undefined} saved @param {() => T} work
   */
  #inTurn(saved, work) {
    return this.#turns.take(saved?.position ?? Infinity, () => {
      this.#host.signal.throwIfAborted();
      this.checkHalted();
      return work();
    }).catch((error) => Promise.reject(this.#halt(error)));
  }

  async #load() {
    const checkpoint = await this.#host.store.call('get_checkpoint', { errors: true }, 'generation, steps');
    this.#generation = checkpoint.generation;
    this.#saved = new Map(Object.entries(checkpoint.steps));
    for (const step of this.#saved.values()) leaveIfEncrypted(step.result);
    return checkpoint;
  }

  /** @param {string} name @param {unknown} result */
  async #save(name, result) {
    return this.#host.store.call('save_step', { name, result: asResult(result) }, 'created, result');
  }

  #saveFailures() {
    return Promise.all(this.#failures.map((f) => f.saved ??= this.#host.store.call('save_step_error', { name: f.name, error: f.json })));
  }

  /**
   * Notes the error of a step's function, unless that was only interrupted or asks to run again. Returns what to throw.
   * @param {string} name @param {unknown} original @param {ErrorClasses} known
   */
  #fail(name, original, known) {
    if (this.#host.signal.aborted) return this.#halt(this.#host.signal.reason);
    if (original instanceof Suspended) return original;
    if (original instanceof Snooze) {
      this.#notices.push(original);
      return original;
    }
    try {
      const json = asJson('error', dump(original, known));
      let error = original;
      // A class that later runs cannot restore must not match in this one either, or they would take different branches.
      if (!(original instanceof Error && known.nameOf(original.constructor) !== undefined)) {
        error = Object.assign(load(parseJson(json), known), original instanceof Error && { stack: original.stack });
      }
      this.#failures.push({ name, error, original, json });
      return error;
    } catch (error) { // such as a getter that throws
      return this.#halt(error);
    }
  }

  /**
   * Makes an error end the run even if it is caught: the handler could mistake it for the step's own.
   * @param {unknown} error
   */
  #halt(error) {
    this.#halted ??= { error };
    return error;
  }

  /** @template T @param {() => T} work */
  #orHalt(work) {
    try {
      return work();
    } catch (error) {
      throw this.#halt(error);
    }
  }

  /** @param {string} name @param {unknown} error */
  #haltUnsaved(name, error) {
    if (!isBadValue(error) || error === this.#halted?.error) return this.#halt(error);
    this.#halted = { error: unstorable(`step "${name}"`, error) };
    return this.#halted.error;
  }

  #enclosing() {
    return enclosing.getStore()?.filter((frame) => frame.steps === this) ?? [];
  }

  /** @template T @param {() => Promise<T>} operation @returns {Promise<T>} */
  #track(operation) {
    // A new step would store the errors that the handler has reacted to. A running step may still finish.
    if (this.#halted || this.#suspension || (this.#reacted && !this.#enclosing().length)) return handled(this.#refuse());
    const promise = operation().finally(() => this.#running.delete(promise));
    this.#running.add(promise);
    return handled(promise);
  }

  /** Waits until no step or call is running, and no branch of the handler is about to start one. */
  async idle() {
    do {
      await Promise.allSettled(this.#running);
      await setImmediate();
    } while (this.#running.size);
  }

  /** @param {unknown} error */
  halt(error) {
    this.#halt(error);
  }

  checkHalted() {
    if (this.#halted) throw this.#halted.error;
  }

  /** Keeps a handler that has caught the end of its run from having further effects. */
  async check() {
    if (this.#halted || this.#suspension) await this.#refuse();
  }

  /** @returns {Promise<never>} */
  async #refuse() {
    // A loop that catches everything would never end. Where it holds no step or transaction, it is left to the garbage collector.
    if (++this.#refusals > MAX_REFUSALS && !this.#enclosing().length && !this.#host.store.inTransaction()) {
      this.#abandon();
      await new Promise(() => {});
    }
    await setImmediate(); // such a loop must not block heartbeats
    this.checkHalted();
    throw this.#suspension ?? markLate(new Error('the handler has ended'));
  }

  /**
   * Called when the handler has ended. Waits for steps that are still running, and returns the outcome of the run.
   * @param {Ending} ending @returns {Promise<Ending>}
   */
  async finish(ending) {
    if (!this.#used.size) return this.#halted ?? ending;
    // An error that follows a suspension is a reaction to it, unless it comes from a step.
    const fromStep = this.#failures.some((f) => causes(ending?.error).has(f.error));
    const reaction = Boolean(this.#suspension) && !fromStep;
    const seen = this.#failures.length;
    this.#reacted = Boolean(ending) && !fromStep && this.#failures.some((f) => !f.saved);
    await this.idle();
    if (this.#halted) return this.#halted;
    if (!ending && this.#failures.length > seen) ending = { error: this.#failures[seen].error }; // the handler did not await that step
    else if (reaction) ending = undefined;
    this.#halt(new Error('the handler has ended'));
    if (ending) return this.#host.signal.aborted ? ending : this.#afterError(ending.error);
    if (this.#delay === Infinity) return undefined;
    return this.#saveFailures().then(() => ({ error: new Snooze(this.#delay) }), (error) => ({ error }));
  }

  /**
   * Decides which failed steps run again, and returns the ending to record.
   * @param {unknown} error @returns {Promise<Ending>}
   */
  async #afterError(error) {
    const thrown = causes(error);
    const reported = this.#failures.filter((f) => thrown.has(f.error));
    const own = !reported.length && !this.#notices.some((notice) => thrown.has(notice));
    const waits = this.#failedWaits.filter((wait) => own || thrown.has(wait.error));
    if (waits.length) await this.#deleteErrors(waits.map((wait) => wait.name)); // the next run checks the children again
    if (own) {
      const note = keptSteps(this.#failures.filter((f) => f.saved).map((f) => f.name));
      if (note && error instanceof Snooze) this.#host.advise(`the task snoozes, and ${note}`); // a snooze records no error
      return { error, note };
    }
    const names = reported.filter((f) => f.saved).map((f) => f.name);
    // If no step has failed in this run, the stored error has already cost an attempt or been handled.
    const onlyReplayed = this.#failures.every((f) => !f.json);
    if (names.length && await this.#deleteErrors(names) && onlyReplayed && !(error instanceof Discard || error instanceof Snooze)) {
      return { error: new Snooze(0) };
    }
    return { error: reported.findLast((f) => f.error === error)?.original ?? error };
  }

  /** @param {string[]} names */
  async #deleteErrors(names) {
    try {
      await this.#host.store.call('delete_step_errors', { names });
      return true;
    } catch (error) { // the next run gets the errors again, and deletes them then
      this.#host.warn('delete_step_errors', error);
      return false;
    }
  }
}

/**
 * A handler may await a promise only after it has been rejected, which must not end the process.
 * @template T @param {Promise<T>} promise
 */
function handled(promise) {
  promise.catch(() => {});
  return promise;
}

/**
 * Returns the note for an attempt's error that names the steps whose errors stay stored.
 * @param {string[]} names
 */
function keptSteps(names) {
  if (!names.length) return undefined;
  const listed = names.slice(0, MAX_LISTED_STEPS).map((name) => JSON.stringify(name));
  if (names.length > MAX_LISTED_STEPS) listed.push(`${names.length - MAX_LISTED_STEPS} more`);
  return `these failed steps do not run again: ${listed.join(', ')}. `
    + 'To repeat one, throw its error or pass it as the cause, or use pgqueue delete-step';
}

/** @param {string} namespace a UUID @param {string} name */
function uuid5(namespace, name) {
  const hash = createHash('sha1').update(namespace.replaceAll('-', ''), 'hex').update(name).digest();
  hash[6] = (hash[6] & 0x0f) | 0x50;
  hash[8] = (hash[8] & 0x3f) | 0x80;
  return hash.toString('hex', 0, 16).replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}
