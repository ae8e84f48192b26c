// JSON without rounding. JSON.parse turns the ID 9007199254740993 into that of another row.
import { randomUUID } from 'node:crypto';
import { types } from 'node:util';

// A long number passes through JSON.parse as a string with this prefix.
const MARK = randomUUID();
const LONG_NUMBER = /\d[\d.]{15}/; // a double preserves any 15 digits
const TOKEN = /\\.|"|-?\d[\d.]{15,}(?:e[-+]?\d+)?/gi;

/** @type {(text: string) => unknown} */
const rawJson = /** @type {any} */ (JSON).rawJSON;

/** @type {Map<string, WeakRef<LargeInteger>>} equal integers are one object, so that ===, Set and Map work on IDs */
const interned = new Map();
const collected = new FinalizationRegistry((/** @type {string} */ text) => {
  if (!interned.get(text)?.deref()) interned.delete(text);
});

export class LargeInteger {
  /** @param {string | bigint} value */
  constructor(value) {
    this.text = String(BigInt(value));
    const existing = interned.get(this.text)?.deref();
    if (existing) return existing;
    interned.set(this.text, new WeakRef(this));
    collected.register(this, this.text);
    Object.freeze(this);
  }

  valueOf() { return BigInt(this.text); }
  toString() { return this.text; }
  toPostgres() { return this.text; }
  toJSON() { return rawJson(this.text); }
}

export class LongDecimal extends Number {
  /** @param {string} text */
  constructor(text) {
    if (!/^-?(0|[1-9]\d*)\.\d+$/.test(text)) throw new RangeError(`text is '${text}', it must be a decimal such as 0.5`);
    super(text);
    this.text = text;
    Object.freeze(this);
  }

  toString() { return this.text; }
  toPostgres() { return this.text; }
  toJSON() { return rawJson(this.text); }
}

/** @param {string} text */
const significantDigits = (text) => /[1-9](\d*[1-9])?/.exec(text.replace(/\.|e.*/g, ''))?.[0];

/** @param {string} text */
function parseNumber(text) {
  const number = Number(text);
  if (/e/i.test(text)) return number; // PostgreSQL never prints an exponent
  const printsBack = significantDigits(text) === significantDigits(String(number));
  const [, integer] = /^(-?\d+)(?:\.0+)?$/.exec(text) ?? [];
  if (!integer) return printsBack ? number : new LongDecimal(text);
  // PostgreSQL prints a float such as 6.02e23 as an integer. No 64-bit ID is that large.
  return Number.isSafeInteger(number) || (printsBack && Math.abs(number) >= 1e21) ? number : new LargeInteger(integer);
}

/** @param {string} text @returns {any} */
export function parseJson(text) {
  if (!LONG_NUMBER.test(text)) return JSON.parse(text);
  let inString = false;
  const root = [JSON.parse(text.replace(TOKEN, (token) => {
    if (token === '"') inString = !inString;
    return inString || token === '"' ? token : `"${MARK}${token}"`;
  }))];
  /** @type {any[]} a reviver would overflow the stack on a deeply nested value */
  const containers = [root];
  for (const container of containers) {
    for (const [key, value] of Object.entries(container)) {
      if (typeof value === 'string' && value.startsWith(MARK)) container[key] = parseNumber(value.slice(MARK.length));
      else if (typeof value === 'object' && value) containers.push(value);
    }
  }
  return root[0];
}

/** @param {any} value */
const className = (value) => value[Symbol.toStringTag] || value.constructor?.name || 'object';

/**
 * Whether JSON turns an object into {} although it may hold data, as in private fields. Only its methods and getters could reach such data.
 * @param {object} value
 */
function hidesData(value) {
  if (types.isMap(value) || types.isSet(value)) return true;
  if (Array.isArray(value) || Object.keys(value).length || types.isBoxedPrimitive(value) || types.isTypedArray(value)) return false;
  if ('toPostgres' in value) return false; // pg returns an interval of zero without fields
  for (let kind = Object.getPrototypeOf(value); kind && Object.getPrototypeOf(kind); kind = Object.getPrototypeOf(kind)) {
    if (Reflect.ownKeys(kind).some((name) => name !== 'constructor')) return true;
  }
  return false;
}

/** Throws if JSON would lose a value. @param {any} original @param {unknown} value after toJSON */
function checkKept(original, value) {
  if (typeof original?.then === 'function') throw new TypeError('it holds a promise that was not awaited; use await or Promise.all');
  if (types.isGeneratorObject(value)) throw new TypeError('it holds a generator, whose work has not run; iterate over it');
  let loss;
  if ((typeof value === 'number' && !Number.isFinite(value)) || (value === null && types.isDate(original))) loss = `${value ?? original} into null`;
  else if (typeof value === 'symbol') loss = 'a Symbol into nothing';
  else if (typeof value === 'object' && value && hidesData(value)) loss = `the ${className(value)} into {}`;
  if (loss) throw new TypeError(`JSON turns ${loss}; convert it to plain data`);
}

/**
 * Like JSON.stringify, but writes a bigint, LargeInteger or LongDecimal as a number, and throws instead of losing data or work. A function
 * inside an object is omitted as usual, because a driver's results have some.
 * @param {unknown} value @param {(value: any) => unknown} [convert] replaces an object before it is checked @returns {string | undefined}
 */
export function stringifyJson(value, convert) {
  return JSON.stringify(value, function replace(key, found) {
    if ((typeof found === 'string' || Number.isFinite(found)) && found === this[key]) return found;
    const converted = convert ? convert(found) : found;
    if (typeof converted === 'function' && (converted === value || (this === value && Array.isArray(value)))) {
      throw new TypeError('it holds a function, whose work has not run; call it');
    }
    checkKept(this[key], converted);
    const exact = [this[key], converted].find((item) => item instanceof LargeInteger || item instanceof LongDecimal);
    return exact || typeof converted === 'bigint' ? rawJson(`${exact ?? converted}`) : converted;
  });
}

/** Returns the greatest number of arrays and objects that enclose each other. @param {string} text JSON */
export function nesting(text) {
  let deepest = 0;
  for (let i = 0, depth = 0, inString = false; i < text.length; i++) {
    const character = text[i];
    if (character === '\\') i++;
    else if (character === '"') inString = !inString;
    else if (!inString && (character === '[' || character === '{')) deepest = Math.max(deepest, ++depth);
    else if (!inString && (character === ']' || character === '}')) depth--;
  }
  return deepest;
}
