// Checks and encodes arguments. A value that the server cannot parse would abort the caller's transaction.
import { inspect } from 'node:util';
import { InvalidArgumentError } from './errors.js';
import { interval } from './time.js';

const NOT_TEXT = /[\0\p{Surrogate}]/u;
const NOT_JSON = /(?<!\\)(?:\\\\)*\\u(?:0000|d[89a-f])/; // JSON.stringify escapes only lone surrogates

/** @param {string} name @param {unknown} value @param {string} expected */
const invalid = (name, value, expected) => new InvalidArgumentError(`${name} is ${inspect(value).slice(0, 100)}, it must be ${expected}`);

/** @param {string} name @param {unknown} value */
export function asJson(name, value) {
  let text;
  try {
    text = JSON.stringify(value ?? null);
  } catch (error) {
    throw new InvalidArgumentError(`${name} cannot be encoded as JSON: ${error}`, { cause: error });
  }
  if (text === undefined || value instanceof Promise) throw invalid(name, value, 'a JSON value');
  if (NOT_JSON.test(text)) throw new InvalidArgumentError(`${name} contains NUL or a lone surrogate, which PostgreSQL cannot store`);
  return text;
}

/** @param {string} name @param {unknown} value */
export function asText(name, value) {
  if (typeof value !== 'string' || NOT_TEXT.test(value)) throw invalid(name, value, 'a string without NUL or lone surrogates');
  return value;
}

/** @param {string} name @param {unknown} value */
export function asTexts(name, value) {
  if (!Array.isArray(value)) throw invalid(name, value, 'an array of strings');
  return Array.from(value, (item) => asText(`an item of ${name}`, item));
}

/** @param {string} name @param {unknown} value */
export function asStepName(name, value) {
  const text = asText(name, value);
  if (!text || Buffer.byteLength(text) > 200 || /\p{Cc}/u.test(text)) throw invalid(name, value, '1 to 200 bytes without control characters');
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
function asUuid(name, value) {
  if (typeof value !== 'string' || !/^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i.test(value)) throw invalid(name, value, 'a UUID');
  return value;
}

export const ENCODERS = {
  boolean: asBoolean, integer: asInteger, interval: asInterval, jsonb: asJson, text: asText, 'text[]': asTexts, timestamptz: asTime, uuid: asUuid,
};
