// The public API. Durations are in seconds.

// @ts-ignore: without @types/pg, which is not a dependency, these are any.
import type { Client, Pool } from 'pg';

export const version: string;

/** Your task names and their payloads. Add them in `declare module 'pgqueue'`. While it is empty, any name and payload are accepted. */
// eslint-disable-next-line @typescript-eslint/no-empty-object-type
export interface Tasks {}

type Payloads = keyof Tasks extends never ? Record<string, unknown> : Tasks;
export type TaskName = keyof Payloads & string;
/** Like Stored, but an optional property stays optional instead of becoming null. */
export type Received<T> = unknown extends T ? T
  : T extends bigint | { toJSON(): unknown } ? Stored<T>
  : T extends object ? { [Key in keyof T]: Received<T[Key]> }
  : T;
export type Handlers = keyof Tasks extends never ? Record<string, Handler> : { [Name in keyof Tasks]?: Handler<Received<Tasks[Name]>> };

/** An integer beyond Number.MAX_SAFE_INTEGER. String(), BigInt(), ===, pg and this package keep it exact. Arithmetic with a number throws. */
export class LargeInteger {
  constructor(value: string | bigint);
  readonly text: string;
  valueOf(): bigint;
  /** Makes JSON.stringify write a number. */
  toJSON(): unknown;
}

/** A decimal that a number would round. String(), pg and this package keep it exact. Arithmetic uses the nearest number. */
export class LongDecimal extends Number {
  constructor(text: string);
  readonly text: string;
  /** Makes JSON.stringify write a number. */
  toJSON(): unknown;
}

/** Each message is complete without its fields. A logger of pino gets the fields first, and the error as err. */
export interface Logger {
  info?(message: string, fields: LogFields): unknown;
  warn(message: string, fields: LogFields): unknown;
  error(message: string, fields: LogFields): unknown;
}

export interface LogFields {
  taskId?: string;
  taskName?: string;
  attempt?: number;
  error?: unknown;
  /** Of a failed attempt's error and its causes. */
  stack?: string;
}

/** Wraps each run of a handler, and returns its result. next() throws Suspended at a sleep or wait. */
export type Middleware = (task: Task, next: () => Promise<unknown>) => unknown;

export interface Options extends Settings {
  url: string;
}

export interface PoolOptions extends Settings {
  /** Takes the place of url. The worker never ends it, and opens a few more connections with its settings. */
  pool: Pool;
}

export interface Settings {
  queues: string[];
  namespace?: string;
  concurrency?: number;
  /** The most tasks to claim beyond the free slots, for very short handlers or a steady backlog. A crash costs each an attempt. */
  prefetch?: number;
  /** Without a heartbeat for this long, other workers reclaim the tasks. */
  lease?: number;
  /** Between claims when no notification arrives. */
  poll?: number;
  /** For running tasks to finish after stop(). */
  shutdown?: number;
  /** For a handler to return after it was told to stop. */
  grace?: number;
  exitWhenEmpty?: boolean;
  /** As in CheckOptions, for the handlers' children and enqueues. */
  strictKeys?: boolean;
  logger?: Logger;
  /** The first is outermost. */
  middleware?: readonly Middleware[];
}

/** Reads DATABASE_URL, PGQUEUE_NAMESPACE, CONCURRENCY, LEASE_SECONDS, POLL_SECONDS, SHUTDOWN_SECONDS and GRACE_SECONDS. */
export function configFromEnv(queues: string[]): Options;

/** Opens a pg client as a worker does. Of several hosts in the URL, it chooses the primary. */
export function connect(url: string): Promise<Client>;

/** Its result is stored as JSON, or discards the task if it cannot be. Any error fails the attempt, except for Snooze and Discard. */
export type Handler<Payload = any> = (task: Task<Payload>) => unknown;

export class Worker {
  constructor(options: Options | PoolOptions, handlers: Handlers);
  /** Runs until SIGTERM, SIGINT or stop(), gives cleanup `grace` seconds, and exits the process: with 1 after an error or a stuck handler. */
  main(options?: { cleanup?: () => unknown }): Promise<never>;
  /** Runs until stop(). Exit the process afterwards, even on an error: only that ends a stuck handler. */
  run(): Promise<void>;
  /** Shuts down gracefully, and resolves once run() has ended. It never rejects. In one of the worker's handlers, it does not wait. */
  stop(): Promise<void>;
  /** Reports the worker's state without calling the database. */
  health(): Health;
  /** A listener for http.createServer, or an Express route, that serves health() as JSON with status 200 or 503. */
  readonly healthHandler: (request: unknown, response: HealthResponse) => void;
}

export interface Health {
  /** Running, with a valid lease, able to claim, and with a slot that is not stuck. */
  healthy: boolean;
  problem?: string;
  running: boolean;
  draining: boolean;
  lease_valid: boolean;
  last_heartbeat?: Date;
  stuck_handlers: number;
}

export interface HealthResponse {
  writeHead(status: number, headers: Record<string, string>): unknown;
  end(body: string): unknown;
}

export abstract class Task<Payload = any> {
  /** Only the worker creates tasks. */
  constructor(...internal: any[]);
  readonly id: string;
  readonly name: string;
  readonly namespace: string;
  readonly queue: string;
  readonly payload: Payload;
  readonly metadata: any;
  readonly resourceKeys: string[];
  readonly priority: number;
  /** Counts from 1 to maxAttempts. */
  readonly attempt: number;
  readonly maxAttempts: number;
  readonly leaseNumber: number;
  /** A fencing token as a decimal string, or null without resource keys. */
  readonly fence: string | null;
  readonly timeout: number | null;
  readonly runAfter: Date;
  /** The task's logical time, or null if it has no start time, delay or schedule. */
  readonly scheduledAt: Date | null;
  readonly createdAt: Date;
  readonly claimedAt: Date;
  /** Aborted when the handler must stop, with Timeout, Cancelled, LeaseLost or Shutdown. Pass it to everything that the handler awaits. */
  readonly signal: AbortSignal;
  readonly steps: Steps;
  /** Runs work in a transaction that commits only while this worker owns the task. Stopping the task aborts it. */
  transaction<T>(work: (client: Client) => Promise<T>): Promise<T>;
  /**
   * Completes the task atomically with the other writes of db: the client of transaction(), or a transaction of your own library.
   * Unless that commits, the attempt fails. A pool is refused.
   */
  complete(db: Queryable, result?: unknown): Promise<void>;
  /** Reads the last value that any attempt passed to setProgress(), or null. */
  getProgress(): Promise<any>;
  /** Stores any JSON value. Inside a transaction of this task, it commits with that transaction. */
  setProgress(value: unknown): Promise<void>;
  /** Replaces this attempt's resourceCosts with the totals that it has used so far. Warns of a key that the task lacks. */
  reportUsage(usage: Record<string, number>): Promise<void>;
}

/** Steps, sleeps and waits share their names, and each name can be used once in a run. */
export interface Steps {
  /** Returns the stored result, or calls work, at least once, and stores its result. The key is the same on every attempt. */
  run<T>(name: string, work: (idempotencyKey: string) => T, options?: StepOptions): Promise<Stored<Awaited<T>>>;
  /** Like run, but the step commits with work's writes to the client, which so happen exactly once. */
  transaction<T>(name: string, work: (client: Client) => T, options?: StepOptions): Promise<Stored<Awaited<T>>>;
  /** Resolves once the time has passed since the task first got here. Until then it suspends the task. */
  sleep(name: string, seconds: number): Promise<void>;
  /** Returns the signal's value, and suspends the task until then. After SignalTimeout, senders get TOO_LATE. */
  awaitSignal<T = any>(name: string, timeout: number): Promise<T>;
  /** Returns the earliest of 1 to 100 signals. SignalTimeout leaves them open. */
  awaitAnySignal<T = any>(name: string, timeout: number, signals: readonly string[]): Promise<{ signal: string; value: T }>;
  /** Enqueues up to 10,000 tasks exactly once. Later runs get the first run's children. The role also needs grant_producer. */
  spawn<Result = any>(name: string, requests: readonly Request[]): Promise<Children<Result>>;
}

/** Each wait suspends the task, throws ChildTimeout at its deadline, and has the same outcome in every run. */
export interface Children<Result = any> {
  readonly ids: readonly string[];
  /** Waits until all have finished, and throws Unsuccessful unless all have succeeded. */
  awaitAll(timeout: number): Promise<Child<Result>[]>;
  /** Throws Unsuccessful if the first to finish has not succeeded. */
  awaitFirst(timeout: number): Promise<Child<Result>>;
  /** Throws Unsuccessful if all have finished and none has succeeded. */
  awaitFirstSuccess(timeout: number): Promise<Child<Result>>;
}

/** A child as it was when a wait ended. */
export interface Child<Result = any> {
  /** The index of its request. */
  index: number;
  id: string;
  status: Status | null;
  /** Valid if error is null. */
  result: Result;
  error: Unsuccessful | ChildTimeout | null;
}

/** What JSON preserves of a value. */
export type Stored<T> = T extends LargeInteger | LongDecimal ? T | number
  : T extends bigint ? number | LargeInteger
  : T extends { toJSON(): infer Json } ? Json
  : T extends void | Response ? null
  : T extends object ? { [Key in keyof T]: Stored<T[Key]> }
  : T;

export type ErrorClass = abstract new (...args: any[]) => Error;

export interface StepOptions {
  /**
   * Your error classes that the handler tests with instanceof. An error of another class arrives as a copy, in every run.
   * They are stored under their keys, as in { Declined }. An array uses the classes' names, which a minifier changes.
   */
  errors?: Readonly<Record<string, ErrorClass>> | readonly ErrorClass[];
}

/** A client, pool or transaction of one of these libraries, or any object with pg's query method. */
export type Queryable =
  | { query(text: string, values: any[]): PromiseLike<{ rows: any[] } | any[]> } // pg, TypeORM
  | { unsafe(text: string, values: any[]): PromiseLike<unknown> } // postgres.js
  | { getQueryInterface(): unknown } | { afterCommit(hook: () => void): unknown } // Sequelize
  | { raw(text: string, values: any[]): PromiseLike<any> } // Knex
  | { executeQuery(query: any): PromiseLike<{ rows: any[] }>; withoutPlugins(): unknown } // Kysely
  | { execute(text: string): PromiseLike<{ rows: any[] } | any[]> }; // Drizzle

/** The arguments of the SQL function pgqueue.enqueue. */
export interface EnqueueOptions extends TaskOptions, CallOptions {}

export interface TaskOptions {
  /** Calls pgqueue.enqueue_unique, which derives a key from the payload if there is none. */
  unique?: boolean;
  queue?: string;
  priority?: number;
  runAfter?: Date;
  delay?: number;
  activeKey?: string;
  windowKey?: string;
  windowLength?: number;
  windowKeyOnly?: boolean;
  onDuplicate?: 'REUSE' | 'LATEST' | 'BY_PAYLOAD';
  delayAtMost?: number;
  maxAttempts?: number;
  backoff?: number;
  maxBackoff?: number;
  timeout?: number;
  lease?: number;
  resourceKeys?: readonly string[];
  /** How much of each resource key's rate the task uses. The default is 1. */
  resourceCosts?: Record<string, number>;
  fairnessKey?: string;
  sequenceKey?: string;
  continueSequence?: boolean;
  metadata?: unknown;
  scheduledAt?: Date;
  expiresAt?: Date;
  expiresAfter?: number;
}

/** In a handler, these default to the worker's. */
export interface CheckOptions {
  /** Throws instead of warning if a key is undefined or null. */
  strictKeys?: boolean;
  logger?: Logger;
}

export interface CallOptions extends CheckOptions {
  groupId?: string;
  wait?: boolean;
  /** In every function, the default is the calling handler's namespace, or else PGQUEUE_NAMESPACE, or else 'default'. */
  namespace?: string;
}

export type Status = 'READY' | 'RUNNING' | 'SUCCESSFUL' | 'FAILED' | 'LOST' | 'DISCARDED';

/** The stored task, which can differ from the request. The fields from queue on are null if it was pruned. */
export interface Receipt {
  taskId: string;
  disposition: 'CREATED' | 'REUSED' | 'REPLACED';
  duplicateMatch: string | null;
  policyDrift: boolean;
  queue: string | null;
  status: Status | null;
  priority: number | null;
  runAfter: Date | null;
  attempt: number | null;
  createdAt: Date | null;
}

/** Enqueues a task in db's transaction, and never commits. A rejected request throws a QueueError and leaves the transaction usable. */
export function enqueue<Name extends TaskName>(db: Queryable, taskName: Name, ...rest: undefined extends Payloads[Name]
  ? [payload?: Payloads[Name], options?: EnqueueOptions] : [payload: Payloads[Name], options?: EnqueueOptions]): Promise<Receipt>;

/** A task of a batch or a schedule, or a child. */
export type Request = TaskOptions & {
  [Name in TaskName]: { taskName: Name } & (undefined extends Payloads[Name] ? { payload?: Payloads[Name] } : { payload: Payloads[Name] })
}[TaskName];

export type BatchRequest = Request & {
  /** The positions, from 1, of earlier requests that must succeed first. */
  after?: readonly number[];
  /** If false, they only have to finish. */
  needsSuccess?: boolean;
};

export interface BatchOptions extends CallOptions {
  /** Returns the database's rejections in place of their receipts. Otherwise the first is thrown, and aborts the transaction. */
  continueOnConflict?: boolean;
}

/** Enqueues tasks in one statement of db's transaction, and returns their receipts in order. */
export function enqueueMany(db: Queryable, requests: readonly BatchRequest[], options?: CallOptions & { continueOnConflict?: false }): Promise<Receipt[]>;
export function enqueueMany(db: Queryable, requests: readonly BatchRequest[], options: BatchOptions): Promise<(Receipt | QueueError)[]>;

export interface AwaitOptions {
  timeout?: number;
  signal?: AbortSignal;
  namespace?: string;
}

/** Returns a task's result, or throws Unsuccessful, UnknownTaskError or ResultTimeout. In a transaction, it throws InvalidStateError instead of waiting. */
export function awaitResult<Result = any>(db: Queryable, taskId: string, options?: AwaitOptions): Promise<Result>;

/** The columns of pgqueue.task_view. */
export interface TaskInfo {
  namespace: string;
  id: string;
  name: string;
  queue: string;
  status: Status;
  waitsFor: string | null;
  priority: number;
  attempt: number;
  maxAttempts: number;
  runAfter: Date;
  scheduledAt: Date | null;
  createdAt: Date;
  startedAt: Date | null;
  finishedAt: Date | null;
  cancelRequestedAt: Date | null;
  leaseId: string | null;
  leaseNumber: number;
  worker: string | null;
  leaseExpiresAt: Date | null;
  activeKey: string | null;
  payload: any;
  metadata: any;
  resourceKeys: string[];
  policy: any;
  result: any;
  progress: any;
}

/** Returns a task, or null if it is unknown or pruned. Throws NoKey if it is encrypted. The role needs grant_reader. */
export function getTask(db: Queryable, taskId: string, options?: { namespace?: string }): Promise<TaskInfo | null>;

export interface CancelOptions {
  /** Discards a RUNNING task at once, and frees its keys although its handler may still be running. */
  force?: boolean;
  namespace?: string;
}

/**
 * Cancels a task in db's transaction, and returns DISCARDED, or RUNNING if its handler has yet to stop.
 * Throws UnknownTaskError, or InvalidStateError if it has finished. The role needs grant_admin.
 */
export function cancel(db: Queryable, taskId: string, options?: CancelOptions): Promise<Status>;

/** Arguments of the SQL function pgqueue.retry. */
export interface RetryOptions {
  /** Deletes the task's steps, signals and progress. */
  startOver?: boolean;
  ignoreMembers?: boolean;
  ignoreFailureTask?: boolean;
  ignoreExpiry?: boolean;
  namespace?: string;
}

export interface Retried {
  taskId: string;
  /** Null if the task has no active key. */
  holdsKey: boolean | null;
  /** The newer task that holds the key. Both will run. */
  keyHolderId: string | null;
  /** How many tasks wait for this one again. */
  waitingTasks: number;
}

/**
 * Makes a FAILED, LOST or DISCARDED task READY in db's transaction.
 * Throws UnknownTaskError, or InvalidStateError if it cannot be retried. The role needs grant_admin.
 */
export function retry(db: Queryable, taskId: string, options?: RetryOptions): Promise<Retried>;

/** The arguments of the SQL function pgqueue.declare_task. */
export interface TaskSettings extends Pick<TaskOptions, 'queue' | 'priority' | 'maxAttempts' | 'backoff' | 'maxBackoff' | 'timeout' | 'lease'
  | 'windowLength' | 'windowKeyOnly' | 'resourceKeys' | 'fairnessKey' | 'sequenceKey' | 'continueSequence' | 'expiresAfter'> {
  activeKeyRequired?: boolean;
  activeKeySelector?: string;
  /** Builds the key from fields of the payload, as in 'order:{$.shop}:{$.id}'. */
  activeKeyTemplate?: string;
  windowKeyRequired?: boolean;
  windowKeySelector?: string;
  windowKeyTemplate?: string;
  onDuplicate?: 'REUSE' | 'LATEST';
  resourceCosts?: Record<string, number | string>;
  onFailure?: TaskName;
  onFailureDiscarded?: boolean;
  maxPayloadBytes?: number;
  /** The settings to remove if they are omitted, by their SQL names, as in ['active_key']. The default is all of them. */
  knownSettings?: readonly string[];
}

/** It needs either cron or every. */
export interface Schedule {
  name: string;
  task: Request;
  cron?: string;
  zone?: string;
  every?: number;
  catchUp?: number;
}

export interface DeclareOptions extends CheckOptions {
  /** The database ignores the declaration if a higher release has made one. */
  release?: number | bigint;
  namespace?: string;
}

/**
 * Replaces a type's declaration. Logs and returns the reasons if the database ignores it. It throws InvalidStateError instead of removing a
 * key that other programs may rely on. To remove one, list only that key in knownSettings.
 */
export function declareTask(db: Queryable, taskName: TaskName, settings?: TaskSettings, options?: DeclareOptions): Promise<string[]>;
/** Replaces all schedules of an owner. Logs and returns the reasons if the database ignores them. */
export function declareSchedules(db: Queryable, owner: string, schedules: readonly Schedule[], options?: DeclareOptions): Promise<string[]>;

/** Runs a handler without a database. Steps, signals and children are kept in memory, and time passes only in advance(). */
export class TestTask<Payload = any> {
  constructor(handler: Handler<Payload>, payload?: Payload, options?: TestOptions);
  readonly id: string;
  /** The names of the stored steps, sleeps and waits, in order. */
  readonly steps: string[];
  readonly progress: any;
  readonly usage: Record<string, number>;
  /** Runs the handler once, whether or not the task is due. */
  run(): Promise<TestOutcome>;
  advance(seconds: number): void;
  sendSignal(name: string, value?: unknown): SignalReceipt['disposition'];
  /** Stores a step's result, so that its function does not run. */
  saveStep(name: string, result?: unknown): void;
  children(step: string): { taskName: string; payload: any; complete(result?: unknown): void; fail(message: string): void }[];
}

export interface TestOptions extends Pick<TaskOptions, 'metadata' | 'resourceKeys' | 'maxAttempts' | 'scheduledAt'> {
  name?: string;
  /** What the functions of transactions get, such as a mock. Nothing begins or commits on it. */
  client?: unknown;
  strictKeys?: boolean;
  middleware?: readonly Middleware[];
}

export interface TestOutcome {
  status: Status;
  result?: any;
  error?: any;
  /** Of a suspension, Snooze or RetryAfter. */
  delay?: number;
}

/** Either taskId, or taskName and activeKey. */
export interface SignalTarget {
  taskId?: string;
  taskName?: string;
  activeKey?: string;
  namespace?: string;
}

/** Only SENT has stored the signal. */
export interface SignalReceipt {
  taskId: string;
  disposition: 'SENT' | 'DUPLICATE' | 'TOO_LATE';
  status: Status;
}

/** Sends a signal in db's transaction. Throws UnknownTaskError if there is no such task, which leaves the transaction usable. */
export function sendSignal(db: Queryable, name: string, value: unknown, target: SignalTarget): Promise<SignalReceipt>;

/** Throw it to end the task without retries. */
export class Discard extends Error {}
/** Throw it to run the task later without using an attempt. A negative delay counts as zero. For NaN or Infinity, the constructor throws. */
export class Snooze extends Error {
  /** If the cause is a step's error, that step runs again. */
  constructor(seconds: number, options?: { cause?: unknown });
}
/** Throw it to fail the attempt, with this delay instead of the task's backoff. A negative delay counts as zero. */
export class RetryAfter extends Error {
  constructor(seconds: number, message?: string, options?: { cause?: unknown });
}
/** The deadline of a wait came before its signal. */
export class SignalTimeout extends Error {}
/** A Go client's codec has encrypted the result of an awaited task or child. */
export class NoKey extends Error {}
/** The timeout of awaitResult has passed. The task continues. */
export class ResultTimeout extends Error {}
/** The deadline of a wait for children has passed. They continue. */
export class ChildTimeout extends Error {
  readonly children: Child[];
}
/** An awaited task or child ended as FAILED, LOST or DISCARDED. */
export class Unsuccessful extends Error {
  readonly taskId: string | null;
  readonly status: Status | null;
  /** After a wait for children, all of them. */
  readonly children: Child[];
}
/** Ends the run at a sleep or wait. It takes effect even if it is caught. */
export class Suspended extends Error {}
/** The attempt exceeded the task's timeout. */
export class Timeout extends Error {}
/** pgqueue.cancel was called. */
export class Cancelled extends Error {}
/** Another worker may be running the task. */
export class LeaseLost extends Error {}
/** The shutdown deadline has passed. */
export class Shutdown extends Error {}

/** A rejected call, which wrote nothing. */
export class QueueError extends Error {
  constructor(message: string, options?: { code?: string; detail?: Record<string, any>; cause?: unknown });
  /** The SQLSTATE. */
  readonly code: string;
  /** The fields of the error's JSON DETAIL. */
  readonly detail: Record<string, any>;
}
/** The window key was used for a different request, whose task is detail.task_id. */
export class ConflictError extends QueueError {}
/** The window key points to detail.task_id, but detail.holder_id holds the active key. */
export class CompositionConflictError extends QueueError {}
/** A key or window differs from the task type's declaration. */
export class KeyMismatchError extends QueueError {}
/** The task type requires a key, and none was found. */
export class KeyRequiredError extends QueueError {}
/** A declared selector failed on the payload. */
export class KeySelectorError extends QueueError {}
/** A key is empty, too long or contains a control character. */
export class InvalidKeyError extends QueueError {}
/** The window's length is missing, not positive or too long. */
export class InvalidWindowError extends QueueError {}
/** No task has the ID or holds the key. */
export class UnknownTaskError extends QueueError {}
/** The state of a task or group does not allow the call. */
export class InvalidStateError extends QueueError {}
/** A concurrent transaction took or changed the key. Retry the whole transaction. */
export class RaceError extends QueueError {}
/** An argument is invalid. */
export class InvalidArgumentError extends QueueError {}
/** The server is a standby, or the transaction is read-only. */
export class StandbyError extends QueueError {}
