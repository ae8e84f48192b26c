// Checks and encodes arguments. A value that the server cannot parse would abort the caller's transaction.
import { inspect } from 'node:util';
import { InvalidArgumentError, InvalidKeyError, InvalidWindowError } from './errors.js';
import { nesting, stringifyJson } from './json.js';
import { interval } from './time.js';

/** @typedef {keyof typeof ENCODERS} SqlType */
/** @typedef {[name: string, type: SqlType, value: unknown]} Argument */

const MAX_VALUE = 1 << 20;
const MAX_NESTING = 500;
const NOT_JSON = /(?<!\\)(?:\\\\)*\\u(?:0000|d[89a-f])/; // JSON.stringify escapes only lone surrogates

/** @param {string} name @param {unknown} value @param {string} expected */
const invalid = (name, value, expected) => new InvalidArgumentError(`${name} is ${inspect(value).slice(0, 100)}, it must be ${expected}`);

/** JSON text that has been checked. */
export class Encoded {
  /** @param {string} text */
  constructor(text) {
    this.text = text;
  }
}

/** @param {string} name @param {unknown} value @param {(value: any) => unknown} [convert] as for stringifyJson */
export function asJson(name, value, convert) {
  if (value instanceof Encoded) return value.text;
  let text;
  try {
    text = stringifyJson(value ?? null, convert);
  } catch (error) {
    throw new InvalidArgumentError(`${name} cannot be encoded as JSON: ${error}`, { cause: error });
  }
  if (text === undefined) throw invalid(name, value, 'a JSON value');
  if (NOT_JSON.test(text)) throw new InvalidArgumentError(`${name} contains NUL or a lone surrogate, which PostgreSQL cannot store`);
  return text;
}

/**
 * Encodes a result or the like. The database counts spaces too, so it may still reject it.
 * @param {string} name @param {unknown} value @param {(value: any) => unknown} [convert]
 */
export function asValue(name, value, convert) {
  const text = asJson(name, value, convert);
  const bytes = Buffer.byteLength(text);
  if (bytes > MAX_VALUE) throw new InvalidArgumentError(`${name} has ${bytes} bytes, at most ${MAX_VALUE} are allowed`);
  if (bytes > 2 * MAX_NESTING && nesting(text) > MAX_NESTING) {
    throw new InvalidArgumentError(`${name} is nested more than ${MAX_NESTING} levels deep`);
  }
  return text;
}

/**
 * PostgreSQL text cannot hold NUL, nor its JSON a lone surrogate.
 * @param {unknown} text
 */
export const storable = (text, limit = 65536) => String(text).slice(0, limit).replaceAll('\0', '\\0').toWellFormed();

/**
 * Converts what a function returns without meaning to: the Response of () => fetch(url), and the errors of Promise.allSettled.
 * @param {any} value
 */
function incidental(value) {
  if (Object(value)[Symbol.toStringTag] === 'Response') return null;
  return value instanceof Error ? { ...value, name: value.name, message: storable(value.message) } : value;
}

/** Encodes the result of a handler or step. @param {unknown} result */
export const asResult = (result) => asValue('result', result, incidental);

/** @param {string} name @param {unknown} value */
export function asText(name, value) {
  if (typeof value !== 'string' || value.includes('\0') || !value.isWellFormed()) throw invalid(name, value, 'a string without NUL or lone surrogates');
  return value;
}

/** @param {string} name @param {unknown} value */
export function asTexts(name, value) {
  if (!Array.isArray(value)) throw invalid(name, value, 'an array of strings');
  return Array.from(value, (item) => asText(`an item of ${name}`, item));
}

/** @param {string} name @param {unknown} value */
export function asStepName(name, value, bytes = 200) {
  const text = asText(name, value);
  if (!text || Buffer.byteLength(text) > bytes || /\p{Cc}/u.test(text)) throw invalid(name, value, `1 to ${bytes} bytes without control characters`);
  return text;
}

/** @param {string} name @param {unknown} value */
function asInteger(name, value) {
  if (typeof value !== 'number' || !Number.isInteger(value) || Math.abs(value) >= 2 ** 31) throw invalid(name, value, 'a 32-bit integer');
  return value;
}

/** @param {string} name @param {unknown} value */
export function asBoolean(name, value) {
  if (typeof value !== 'boolean') throw invalid(name, value, 'true or false');
  return value;
}

/** @param {string} name @param {unknown} value */
export function asInterval(name, value) {
  if (typeof value !== 'number' || !(Math.abs(value) < 2e9)) throw invalid(name, value, 'a number of seconds below 2e9');
  // Rounding it up would hide a wrong unit.
  if (name === 'windowLength' && value > 0 && value < 0.001) throw new InvalidWindowError(`${name} is ${value}, it must be at least 1 ms`);
  return interval(value);
}

/** @param {string} name @param {unknown} value */
function asTime(name, value) {
  if (!(value instanceof Date && value.getUTCFullYear() >= 1 && value.getUTCFullYear() <= 9999)) {
    throw invalid(name, value, 'a Date in the years 1 to 9999');
  }
  return value.toISOString();
}

/** @param {string} name @param {unknown} value */
export function asUuid(name, value) {
  if (typeof value !== 'string' || !/^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i.test(value)) throw invalid(name, value, 'a UUID');
  return value;
}

/** @param {string} name @param {unknown} value */
function asBigint(name, value) {
  if (typeof value === 'bigint' ? BigInt.asIntN(64, value) !== value : !Number.isSafeInteger(value)) throw invalid(name, value, 'a 64-bit integer');
  return String(value);
}

/** @param {string} name @param {unknown} value */
function asIntegers(name, value) {
  if (!Array.isArray(value)) throw invalid(name, value, 'an array of integers');
  return Array.from(value, (item) => asInteger(`an item of ${name}`, item));
}

const ENCODERS = {
  bigint: asBigint, boolean: asBoolean, integer: asInteger, interval: asInterval, jsonb: asJson, text: asText, timestamptz: asTime, uuid: asUuid,
  'integer[]': asIntegers, 'text[]': asTexts, 'uuid[]': asTexts,
};

/** @type {Map<string, string>} */
const sqlNames = new Map();

/** @param {string} name of a known argument */
export function snakeCase(name) {
  const sqlName = sqlNames.get(name) ?? name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
  sqlNames.set(name, sqlName);
  return sqlName;
}

/** @param {Record<string, unknown>} options @param {Record<string, SqlType>} types @returns {Argument[]} */
export function withTypes(options, types) {
  return Object.entries(options).map(([name, value]) => {
    if (!Object.hasOwn(types, name)) throw new InvalidArgumentError(`unknown option ${name}, there are: ${Object.keys(types).join(', ')}`);
    return [name, types[name], value];
  });
}

/** Returns the arguments that have a value, with their SQL names. @param {Argument[]} args @returns {Argument[]} */
export function encode(args) {
  return args.filter(([, , value]) => value !== undefined && value !== null)
    .map(([name, type, value]) => [snakeCase(name), type, ENCODERS[type](name, value)]);
}

/** @param {Argument[]} args */
export function asJsonObject(args) {
  return `{${encode(args).map(([name, type, value]) => `"${name}":${type === 'jsonb' ? value : JSON.stringify(value)}`).join()}}`;
}

/** @param {string} name @param {unknown} items @param {(item: any) => string} encodeItem */
export function asJsonArray(name, items, encodeItem) {
  if (!Array.isArray(items)) throw invalid(name, items, 'an array');
  const texts = Array.from(items, (item, i) => {
    try {
      return encodeItem(item);
    } catch (error) {
      const Kind = [InvalidKeyError, InvalidWindowError].find((kind) => error instanceof kind) ?? InvalidArgumentError;
      if (!(error instanceof Kind)) throw error;
      throw new Kind(`${name}[${i}]: ${error.message}`, { detail: { ordinal: i + 1 }, cause: error });
    }
  });
  return new Encoded(`[${texts.join()}]`);
}
