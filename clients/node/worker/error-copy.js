// Turns a step's error into JSON, and back into an error that a handler can test in the same way.
import { inspect, isDeepStrictEqual } from 'node:util';
import { asJson, storable } from './arguments.js';
import { parseJson } from './json.js';

/** @import { ErrorClasses } from './error-classes.js' */

const MAX_MESSAGE = 2000;
const MAX_FIELDS = 4000; // characters of JSON, for the properties of one error
const MAX_CAUSES = 4;
const MAX_CHAIN = 10000; // a getter can make a chain endless

/** @param {any} thrown @returns {string} */
export const messageOf = (thrown) => (typeof thrown?.message === 'string' ? thrown.message : inspect(thrown));

/**
 * message, type, fields and causes mean the same as in the errors that Go stores.
 * @param {any} thrown @param {ErrorClasses} known @returns {object}
 */
export function dump(thrown, known, depth = MAX_CAUSES) {
  const error = typeof thrown === 'object' && thrown ? thrown : {};
  const classes = known.ancestry(error);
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
    listed: known.listed,
    fields: Object.fromEntries(fields),
    causes: error.cause instanceof Error && depth ? [dump(error.cause, known, depth - 1)] : [],
    members: error instanceof AggregateError
      ? error.errors?.slice(0, depth).map((member) => dump(member, known, Math.min(depth - 1, 1))) : undefined,
  };
}

/**
 * Returns the length of the value's JSON, or Infinity if JSON would not preserve it.
 * @param {unknown} value
 */
function plainSize(value) {
  try {
    const text = asJson('value', value);
    return isDeepStrictEqual(parseJson(text), value) ? text.length : Infinity;
  } catch {
    return Infinity;
  }
}

/**
 * Returns an instance of the original's nearest class in known, without running its constructor. Another language's error becomes an Error.
 * @param {any} stored @param {ErrorClasses} known @returns {Error}
 */
export function load(stored, known) {
  const [name, kind] = known.find(stored);
  const [cause] = [stored.causes].flat();
  const copy = new Error(stored.message, cause ? { cause: load(cause, known) } : {});
  const fields = { ...stored.fields };
  if (Array.isArray(stored.members)) fields.errors = stored.members.map((/** @type {unknown} */ member) => load(member, known));
  if (name !== stored.type && (fields.name ?? 'Error') === 'Error') fields.name = stored.type ?? 'Error'; // in place of its class
  return Object.setPrototypeOf(Object.defineProperties(copy, Object.getOwnPropertyDescriptors(fields)), kind.prototype);
}

/**
 * Returns error and those that it wraps.
 * @param {unknown} error
 */
export function causes(error) {
  const found = new Set([error]);
  for (const known of found) {
    if (found.size > MAX_CHAIN) break;
    if (known instanceof Error && known.cause !== undefined) found.add(known.cause);
    if (known instanceof AggregateError) for (const member of known.errors ?? []) found.add(member);
  }
  return found;
}
