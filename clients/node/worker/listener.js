// The connection that receives notifications. It also carries the heartbeats, which reveal when it has gone silent.
import pg from 'pg';
import { isInterrupted, isTransient } from './errors.js';
import { isDirect, sharesSession } from './pooler.js';
import { jitter, pause } from './time.js';

/** @import { Database, Options } from './database.js' */
/** @import { Lease } from './lease.js' */
/**
 * @typedef {object} Session
 * @property {pg.Client} client
 * @property {AbortController} ended
 * @property {number} calls under way or queued
 * @property {Promise<unknown>} last fulfilled when they have all ended
 * @property {Promise<boolean>} [usable] whether it may listen
 * @property {boolean} [notifies] whether the settings let the worker's own calls send notifications
 */

const NOTIFIES = "(current_setting('pgqueue.notify', true) = any ('{off,false,no,0}')) is not true as notifies";

/** PgDog refuses LISTEN with the SQLSTATE of an outage. @param {any} error */
const isRefusal = (error) => !isTransient(error) || /pub\/sub.* disabled/.test(error.message);

export class Listener {
  #db;
  #wake;
  #done;
  /** @type {Lease | undefined} */
  #lease;
  /** @type {Session | undefined} */
  #session;
  #loop = new AbortController();
  #pollsOnly = false; // the connection then only carries the heartbeats
  /** Notifications are known to arrive. A successful LISTEN does not show that. */
  proven = false;

  /** @param {Database} db @param {() => void} wake @param {AbortSignal} done */
  constructor(db, wake, done) {
    this.#db = db;
    this.#wake = wake;
    this.#done = done;
    done.addEventListener('abort', () => this.#stop());
  }

  /** Listens for a new lease in place of the last one. @param {Lease} lease */
  follow(lease) {
    if (this.#done.aborted) return;
    this.#lease = lease;
    if (this.#session && this.#db.lag.slow) {
      void this.#subscribe(this.#session, 'unlisten *; ');
    } else { // whatever has ended the last lease may have left this connection on a silent server
      this.#stop();
      this.#loop = new AbortController();
      void this.#run(this.#loop.signal);
    }
  }

  /** Returns the rows, or undefined if the connection is down or fails. @param {string} sql @param {Options} options */
  async query(sql, options) {
    const session = this.#session;
    if (!session) return undefined;
    try {
      return await this.#inTurn(session, () => this.#db.queryOn(session.client, sql, options));
    } catch (error) {
      if (isInterrupted(error)) throw error;
      this.#fail(session, error);
      return undefined;
    }
  }

  #stop() {
    this.#loop.abort();
    if (this.#session) this.#end(this.#session);
  }

  /** @param {AbortSignal} signal */
  async #run(signal) {
    while (!signal.aborted) {
      try {
        const client = await this.#db.own.reserve(signal);
        if (signal.aborted) return void this.#db.own.discard(client);
        const session = { client, ended: new AbortController(), calls: 0, last: Promise.resolve() };
        this.#session = session;
        client.on('error', () => this.#end(session)); // the pool logs it
        client.on('notification', (notification) => this.#receive(session, notification));
        await this.#subscribe(session);
        await pause(Infinity, session.ended.signal);
      } catch (error) {
        if (!signal.aborted) this.#db.log.warn(`listen: ${error}`, { error });
      }
      await pause(jitter(1), signal);
    }
  }

  /** @param {Session} session */
  async #subscribe(session, first = '') {
    const lease = this.#lease;
    const listen = [this.#db.config.namespace, lease?.id].map((name) => `listen ${pg.escapeIdentifier(`pgqueue:${name}`)}`);
    try {
      if (this.#pollsOnly || !await (session.usable ??= this.#check(session))) return;
      await this.#send(session, first + listen.join('; ')).catch((error) => {
        if (isRefusal(error)) this.#useOnlyPolls(`LISTEN was refused: ${error}`);
        throw error;
      });
      if (session === this.#session && lease === this.#lease) this.#setListening(true);
    } catch (error) {
      if (this.#pollsOnly) this.#end(session);
      else this.#fail(session, error);
    }
  }

  /** A LISTEN would stay in a shared session, whose other clients would get the notifications. @param {Session} session */
  async #check(session) {
    const [{ pid, notifies }] = await this.#send(session, `select pg_backend_pid() as pid, ${NOTIFIES}`);
    session.notifies = notifies;
    if (isDirect(session.client, pid) || !await sharesSession((sql) => this.#send(session, sql), (sql) => this.#db.queryOwn(sql))) return true;
    this.#useOnlyPolls('LISTEN does not work through a transaction pooler');
    return false;
  }

  /** @param {string} reason */
  #useOnlyPolls(reason) {
    if (!this.#pollsOnly) this.#db.log.warn(`notifications do not arrive, so new tasks wait for the next poll: ${reason}`, {});
    this.#pollsOnly = true;
  }

  /** @param {Session} session @param {string} sql */
  #send(session, sql) {
    return this.#inTurn(session, () => this.#db.send(session.client, sql));
  }

  /** @param {Session} session @param {pg.Notification} notification */
  #receive(session, { channel, payload = '*' }) {
    if (session !== this.#session || !this.#lease) return;
    // During a call, a transaction pooler passes on the notifications of the session that it has lent.
    if (!session.calls && session.notifies) this.proven = true;
    const { queues } = this.#db.config;
    const own = channel === `pgqueue:${this.#lease.id}`;
    if (own) this.#lease.mustPoll = true;
    if (own || payload === '*' || queues.includes('*') || queues.includes(payload)) this.#wake();
  }

  /** @template T @param {Session} session @param {() => Promise<T>} call */
  #inTurn(session, call) {
    const result = (session.calls++ ? session.last.then(call) : call()).finally(() => session.calls--);
    session.last = Promise.allSettled([result]);
    return result;
  }

  /** @param {Session} session @param {unknown} error */
  #fail(session, error) {
    if (session === this.#session) this.#db.log.warn(`listen: ${error}`, { error });
    this.#end(session);
  }

  /** @param {Session} session */
  #end(session) {
    if (session !== this.#session) return;
    this.#session = undefined;
    this.proven = false;
    this.#setListening(false);
    session.ended.abort();
    void this.#db.own.discard(session.client);
  }

  /** The poll that follows also makes up for missed notifications. @param {boolean} listening */
  #setListening(listening) {
    if (!this.#lease || this.#lease.listening === listening) return;
    this.#lease.listening = listening;
    this.#lease.mustPoll = true;
    this.#wake();
  }
}
