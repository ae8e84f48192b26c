// Builds the text of a worker's statements.

/** @typedef {string | number | boolean | (string | number | boolean | undefined)[] | undefined} Value */

/** Returns a value in PostgreSQL's input syntax. @param {unknown} value */
export function inputText(value) {
  if (!Array.isArray(value)) return String(value);
  return `{${value.map((item) => (item === undefined ? 'null' : `"${String(item).replace(/["\\]/g, '\\$&')}"`)).join()}}`;
}

/**
 * Quotes a value. Bind parameters would not allow a statement and its settings to share one round trip.
 * @param {Value} value @returns {string}
 */
export function literal(value) {
  if (value === undefined) return 'null';
  // pg.escapeLiteral gives the same result, but builds it one character at a time.
  const text = inputText(value).replaceAll("'", "''");
  return text.includes('\\') ? ` E'${text.replaceAll('\\', '\\\\')}'` : `'${text}'`;
}

/**
 * Builds a call of a pgqueue function, aliased r. Only the values of args may be untrusted.
 * @param {string} name @param {Record<string, Value>} args @param {string} columns
 * @param {(value: Value, index: number) => string} encode
 */
export function select(name, args, columns, encode = literal) {
  const named = Object.entries(args).map(([key, value], i) => `${key} => ${encode(value, i)}`);
  return `select ${columns} from pgqueue.${name}(${named.join(', ')}) r`;
}
