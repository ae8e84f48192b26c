// Turns a step's error into JSON, and back into an error that a handler can test in the same way.
import { inspect, isDeepStrictEqual } from 'node:util';
import pg from 'pg';
import { asJson } from './arguments.js';
import { BY_CODE, Discard, QueueError, RetryAfter, SignalTimeout } from './errors.js';

/** @import { ErrorClass } from './api.js' */

const MAX_MESSAGE = 2000;
const MAX_FIELDS = 4000; // characters of JSON, for the properties of one error
const MAX_CAUSES = 4;

/**
 * JavaScript cannot find a class by its name, so a step lists any others that its handler tests for.
 * @type {ErrorClass[]}
 */
export const KNOWN_CLASSES = [
  Error, AggregateError, EvalError, RangeError, ReferenceError, SyntaxError, TypeError, URIError,
  pg.DatabaseError, Discard, RetryAfter, SignalTimeout, QueueError, ...BY_CODE.values(),
];

/**
 * PostgreSQL text cannot hold NUL, nor its JSON a lone surrogate.
 * @param {unknown} text
 */
export const storable = (text, limit = 65536) => String(text).slice(0, limit).replaceAll('\0', '\\0').replace(/\p{Surrogate}/gu, '\ufffd');

/** @param {any} thrown @returns {string} */
export const messageOf = (thrown) => (typeof thrown?.message === 'string' ? thrown.message : inspect(thrown));

/**
 * message, type, fields and causes mean the same as in the errors that Go stores.
 * @param {any} thrown @returns {object}
 */
export function dump(thrown, causes = MAX_CAUSES) {
  const error = typeof thrown === 'object' && thrown ? thrown : {};
  const classes = [];
  for (let p = Object.getPrototypeOf(error); p instanceof Error || p === Error.prototype; p = Object.getPrototypeOf(p)) {
    classes.push(p.constructor.name);
  }
  let room = MAX_FIELDS;
  const properties = { name: error.name, code: error.code, ...error }; // a DOMException inherits the first two
  const fields = Object.entries(properties).filter(([name, value]) => {
    const size = plainSize({ [name]: value });
    if (size > room) return false;
    room -= size;
    return true;
  });
  return {
    message: storable(messageOf(thrown), MAX_MESSAGE),
    type: classes[0] ?? 'Error',
    classes,
    fields: Object.fromEntries(fields),
    causes: error.cause instanceof Error && causes ? [dump(error.cause, causes - 1)] : [],
  };
}

/**
 * Returns the length of the value's JSON, or Infinity if JSON would not preserve it.
 * @param {unknown} value
 */
function plainSize(value) {
  try {
    const text = asJson('value', value);
    return isDeepStrictEqual(JSON.parse(text), value) ? text.length : Infinity;
  } catch {
    return Infinity;
  }
}

/**
 * Returns an instance of the original's nearest class in known, without running its constructor. Another language's error becomes an Error.
 * @param {any} stored @param {ErrorClass[]} known @returns {Error}
 */
export function load(stored, known) {
  const names = [stored.classes].flat();
  const kind = names.map((name) => known.find((candidate) => candidate.name === name)).find(Boolean) ?? Error;
  const [cause] = [stored.causes].flat();
  const copy = new Error(stored.message, cause ? { cause: load(cause, known) } : {});
  const fields = { ...stored.fields };
  if (kind.name !== stored.type && (fields.name ?? 'Error') === 'Error') fields.name = stored.type ?? 'Error'; // in place of its class
  return Object.setPrototypeOf(Object.defineProperties(copy, Object.getOwnPropertyDescriptors(fields)), kind.prototype);
}
