// The names under which a step stores the classes of its errors. JavaScript cannot find a class by its name, so the step lists them.
import pg from 'pg';
import {
  BY_CODE, ChildTimeout, Discard, InvalidArgumentError, InvalidStateError, NoKey, QueueError, ResultTimeout, RetryAfter, SignalTimeout,
  Unsuccessful,
} from './errors.js';

/** @import { ErrorClass, StepOptions } from './api.js' */

/** @param {ErrorClass} kind @returns {[string, ErrorClass]} */
const named = (kind) => [kind.name, kind];

/** @type {[string, ErrorClass][]} */
const BUILT_IN = [['DatabaseError', pg.DatabaseError], ...[
  Error, AggregateError, EvalError, RangeError, ReferenceError, SyntaxError, TypeError, URIError,
  Discard, RetryAfter, SignalTimeout, ChildTimeout, ResultTimeout, Unsuccessful, NoKey, QueueError, ...BY_CODE.values(),
].map(named)];

/** The next build may give such a name to another class. @param {string} name */
const looksMinified = (name) => /^[\w$]{0,3}'*$/.test(name);

export class ErrorClasses {
  #step;
  /** @type {Map<string, ErrorClass>} */
  #byName = new Map();

  /** @param {string} step @param {StepOptions['errors']} errors */
  constructor(step, errors) {
    const list = errors ?? [];
    const keyed = !(Symbol.iterator in Object(list));
    const entries = Object.entries(keyed ? list : Array.from(/** @type {ErrorClass[]} */ (list)).filter(Boolean));
    if (typeof list !== 'object' || entries.some(([, kind]) => typeof kind !== 'function')) {
      throw new InvalidArgumentError(`the errors of step "${step}" must be classes, as in errors: { Declined }`);
    }
    this.#step = step;
    this.listed = entries.map(([key, kind]) => this.#add(keyed ? key : kind.name, kind));
    this.unstable = keyed ? [] : this.listed.filter(looksMinified);
    for (const [name, kind] of BUILT_IN) this.#add(name, kind);
  }

  /** Two classes can have one name. @param {string} name @param {ErrorClass} kind @returns {string} */
  #add(name, kind) {
    if ((this.#byName.get(name) ?? kind) !== kind) return this.#add(`${name}'`, kind);
    this.#byName.set(name, kind);
    return name;
  }

  /** Returns undefined for a class that cannot be restored. @param {unknown} kind */
  nameOf(kind) {
    return [...this.#byName].find(([, candidate]) => candidate === kind)?.[0];
  }

  /** Returns the names of an error's class and its ancestors. @param {object} error @returns {string[]} */
  ancestry(error) {
    const names = [];
    for (let p = Object.getPrototypeOf(error); p instanceof Error || p === Error.prototype; p = Object.getPrototypeOf(p)) {
      const known = this.nameOf(p.constructor);
      if (known !== undefined || !this.unstable.includes(p.constructor.name)) names.push(known ?? p.constructor.name);
    }
    return names;
  }

  /**
   * Returns the nearest class of a stored error that can be restored. Throws if the class that the handler saw may have another name now.
   * @param {{classes?: string[], listed?: string[], message: string}} stored only this package stores listed, and older versions do not
   * @returns {[string, ErrorClass]}
   */
  find({ classes, listed, message }) {
    const ancestry = [classes ?? []].flat();
    const doubtful = listed && listed.join() !== this.listed.join() ? this.unstable : [];
    const found = (/** @type {string} */ name) => this.#byName.has(name) && !doubtful.includes(name);
    const nearest = ancestry.find(found) ?? 'Error';
    const seen = ancestry.find((name) => listed?.includes(name) ?? (looksMinified(name) && !this.listed.includes(nearest)));
    const onlyRemoved = this.listed.every((name) => listed?.includes(name) && found(name));
    if (seen !== undefined && !found(seen) && !onlyRemoved) {
      throw new InvalidStateError(`step "${this.#step}" has a stored error (${message}) whose class "${seen}" this build cannot identify; `
        + `if it was renamed or minified, list it under that name too, as in errors: { MyError, "${seen}": MyError }`);
    }
    return [nearest, this.#byName.get(nearest) ?? Error];
  }
}
