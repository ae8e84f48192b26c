// Errors: the outcomes that handlers throw, the reasons to stop, and rejected calls.
import { parseJson } from './json.js';
import { interval } from './time.js';

/** Has the name of its class. An accessor lets a subclass set another name in any way, including on its prototype. */
class NamedError extends Error {
  get name() { return this.constructor.name; }
  set name(value) { Object.defineProperty(this, 'name', { value, writable: true, enumerable: true, configurable: true }); }
}

const LONGEST_DELAY = 3650 * 86400; // seconds; the database shortens a longer delay to this

/**
 * A negative delay counts as zero, because the time that a handler waits for may just have passed.
 * @param {number} seconds
 */
function asDelay(seconds) {
  const delay = Math.max(seconds, 0);
  if (!Number.isFinite(delay)) throw new InvalidArgumentError(`the delay is ${delay}, it must be a finite number of seconds`);
  return interval(Math.min(delay, LONGEST_DELAY));
}

export class Discard extends NamedError {}

export class Snooze extends NamedError {
  /** @param {number} seconds @param {ErrorOptions} [options] */
  constructor(seconds, options) {
    super('snoozed', options);
    this.delay = asDelay(seconds);
  }
}

export class RetryAfter extends NamedError {
  /** @param {number} seconds @param {ErrorOptions} [options] */
  constructor(seconds, message = 'no reason given', options) {
    super(message, options);
    this.delay = asDelay(seconds);
  }
}

export class SignalTimeout extends NamedError {}
export class Suspended extends NamedError {}
export class NoKey extends NamedError {}
export class ResultTimeout extends NamedError {}

export class ChildTimeout extends NamedError {
  /** @type {import('./api.js').Child[]} */
  children = [];
}

export class Unsuccessful extends NamedError {
  /** @type {string | null} */
  taskId = null;
  /** @type {import('./api.js').Status | null} */
  status = null;
  /** @type {import('./api.js').Child[]} */
  children = [];

  /** @param {string} noun @param {{task_id: string, status: import('./api.js').Status | null, error: string | null}} row */
  static of(noun, { task_id: taskId, status, error }) {
    return Object.assign(new Unsuccessful(`${noun} ${taskId} is ${status ?? 'deleted'}${error ? `: ${error}` : ''}`), { taskId, status });
  }
}

// The values of task.signal.reason.
export class Timeout extends NamedError {}
export class Cancelled extends NamedError {}
export class LeaseLost extends NamedError {}
export class Shutdown extends NamedError {}

export class QueueError extends Error {
  static code = '';

  /** @param {string} message @param {{code?: string, detail?: Record<string, any> | null} & ErrorOptions} [options] */
  constructor(message, options = {}) {
    super(message, options);
    this.name = new.target.name;
    this.code = options.code ?? new.target.code;
    this.detail = options.detail ?? {};
  }
}

export class ConflictError extends QueueError { static code = 'PQ001'; }
export class CompositionConflictError extends QueueError { static code = 'PQ002'; }
export class KeyMismatchError extends QueueError { static code = 'PQ003'; }
export class KeyRequiredError extends QueueError { static code = 'PQ004'; }
export class KeySelectorError extends QueueError { static code = 'PQ005'; }
export class InvalidKeyError extends QueueError { static code = 'PQ006'; }
export class InvalidWindowError extends QueueError { static code = 'PQ007'; }
export class UnknownTaskError extends QueueError { static code = 'PQ008'; }
export class InvalidStateError extends QueueError { static code = 'PQ009'; }
export class RaceError extends QueueError { static code = '40001'; }
export class InvalidArgumentError extends QueueError { static code = '22023'; }
export class StandbyError extends QueueError { static code = '25006'; }

const REJECTIONS = {
  ConflictError, CompositionConflictError, KeyMismatchError, KeyRequiredError, KeySelectorError, InvalidKeyError,
  InvalidWindowError, UnknownTaskError, InvalidStateError, RaceError, InvalidArgumentError, StandbyError,
};

// These names are stored with attempts and steps. A minifier renames classes, but not properties.
for (const [value, kind] of Object.entries({
  Discard, Snooze, RetryAfter, SignalTimeout, Suspended, NoKey, ResultTimeout, ChildTimeout, Unsuccessful,
  Timeout, Cancelled, LeaseLost, Shutdown, QueueError, ...REJECTIONS,
})) Object.defineProperty(kind, 'name', { value });

/** @type {Map<string, typeof QueueError>} */
export const BY_CODE = new Map(Object.values(REJECTIONS).map((kind) => [kind.code, kind]));
for (const code of ['22004', '22P02', '22P05']) BY_CODE.set(code, InvalidArgumentError);

const UNKNOWN_CA = /SELF_SIGNED_CERT|^UNABLE_TO_(VERIFY_LEAF_SIGNATURE|GET_ISSUER_CERT)/;
const NETWORK_CODES = [
  'EAI_AGAIN', 'ECONNREFUSED', 'ECONNRESET', 'EHOSTUNREACH', 'ENETUNREACH', 'ENOENT', 'ENOTFOUND', 'EPIPE', 'ETIMEDOUT',
  'CONNECTION_CLOSED', 'CONNECT_TIMEOUT', // of postgres.js
];

/** Sequelize wraps the driver's error. @param {any} error */
const driverError = (error) => error?.original ?? error ?? {};

/**
 * Returns the queue's error for a driver's, or the error itself if there is none. The caller may use another copy of pg.
 * @param {any} error @returns {unknown}
 */
export function translate(error) {
  const { code, detail, constraint, constraint_name: constraintName } = driverError(error);
  if (code === 'PQ011') return new LeaseLost(error.message, { cause: error });
  const Kind = BY_CODE.get(code);
  if (!Kind || (Kind === RaceError && (constraint ?? constraintName) !== 'unique_enqueue_race')) return withRemedy(error);
  return new Kind(error.message, { code, detail: parseDetail(detail), cause: error });
}

/** Adds what to do about a mistake in the setup. The error keeps its class and code. @param {any} error @returns {unknown} */
export function withRemedy(error) {
  const { code } = driverError(error);
  let remedy;
  if (UNKNOWN_CA.test(code)) {
    remedy = 'to trust a private CA, put sslmode=verify-full&sslrootcert=FILE in the URL';
  } else if (['3F000', '42883'].includes(code) && /\bpgqueue\b/.test(error.message)) {
    remedy = 'to install or upgrade the schema, run pgqueue migrate';
  } else {
    return error;
  }
  const message = `${error.message}; ${remedy}`;
  return Object.assign(error, { stack: error.stack?.replace(error.message, () => message), message });
}

/** @param {string} [text] */
function parseDetail(text) {
  try {
    return text?.startsWith('{') ? parseJson(text) : null;
  } catch { // the server's own errors have prose
    return null;
  }
}

/** Only the server's errors have a severity. Their class may be that of another copy of pg. @param {any} error @returns {string} */
export function sqlstate(error) {
  return (error?.severity || error instanceof QueueError) && error.code || '';
}

/**
 * Whether an error of the server or a pooler says nothing about the call. pg reports the severity in the server's language, so the codes
 * that are always FATAL are listed too.
 * @param {any} error
 */
const isOutage = ({ code, severity }) => ['FATAL', 'PANIC'].includes(severity) || /^(08|5[378]|55P03|25006|25P0[34]|28P01)/.test(code);

/**
 * Whether a call got no reply or met an outage, and may succeed if repeated.
 * @param {unknown} error
 */
export const isTransient = (error) => !sqlstate(error) || isOutage(error);

/**
 * Whether the server has rolled a statement back because of a lock, a timeout or a cancel request. The connection still works.
 * @param {unknown} error
 */
export const isInterrupted = (error) => ['55P03', '57014'].includes(sqlstate(error));

/**
 * Like isTransient, for a call through the application's library. It is false for an unknown error, such as that of a client which will
 * never reconnect.
 * @param {unknown} error
 */
export function isDisconnect(error) {
  const cause = driverError(error);
  return isOutage(cause) || NETWORK_CODES.includes(cause.code) || /Connection terminated (unexpectedly|due to)/.test(cause.message);
}

/**
 * Whether the server has refused the user, the password or the database.
 * @param {unknown} error
 */
export const isRefusedLogin = (error) => /^(28|3D|42)/.test(driverError(error).code);

/**
 * Whether a value was rejected as invalid or too large. Some limits of the server have the same SQLSTATE as a large value.
 * @param {any} error
 */
export const isBadValue = (error) => /^(22|54)/.test(sqlstate(error))
  && !['PreCommit_Notify', 'GetNewTransactionId', 'GetNewMultiXactId'].includes(error.routine);
