// Connects to the primary with the URLs that Go and the CLI accept. pg itself takes one host, and ignores connect_timeout.
import { promisify } from 'node:util';
import { withRemedy } from './errors.js';
import { secureClient } from './security.js';
import { within } from './time.js';

/** @import pg from 'pg' */

const HOST_TIMEOUT = 3; // seconds for each of several hosts, unless the URL has connect_timeout
const URL_PARTS = /^(postgres(?:ql)?:\/\/(?:[^/?]*@)?)([^/?]*)([^?]*)/s;
const UNSUPPORTED = ['passfile', 'hostaddr']; // pg ignores them, which can be why a connection fails

/**
 * Splits a URL into one for each of its hosts, which are listed before the path or in the parameter host.
 * @param {string} url @returns {{urls: string[], params: URLSearchParams}}
 */
export function parse(url) {
  const [, start, authority = '', path] = URL_PARTS.exec(url) ?? [];
  const params = new URLSearchParams(/\?(.*)/s.exec(url)?.[1]); // pg accepts any scheme
  const hosts = (params.get('host') ?? authority).split(',');
  if (hosts.length === 1) return { urls: [url], params };
  const ports = params.get('port')?.split(',') ?? [];
  if (ports.length > 1 && ports.length !== hosts.length) {
    throw new RangeError(`port has ${ports.length} values, it must have one, or one for each of the ${hosts.length} hosts`);
  }
  const urls = hosts.map((host, i) => {
    const own = new URLSearchParams(params);
    if (ports.length > 1) own.set('port', ports[i]);
    if (own.has('host')) own.set('host', host);
    return `${start}${own.has('host') ? authority : host}${path}?${own}`;
  });
  return { urls, params };
}

/** pg reads the password file and the certificates again for each connection. */
export class Connector {
  #url;
  #first = 0; // the host that worked last, so that a silent one delays only one connection

  /** @param {string} url */
  constructor(url) {
    this.#url = url;
  }

  /** @param {number} limit the longest that one host may take, in seconds @returns {Promise<pg.Client>} */
  async connect(limit = Infinity) {
    const { urls, params } = parse(this.#url);
    const timeout = this.#timeout(params.get('connect_timeout'), urls.length, limit);
    const order = urls.map((_, i) => (this.#first + i) % urls.length);
    const errors = [];
    for (const i of order) {
      try {
        const client = secureClient(urls[i], params, { connectionTimeoutMillis: timeout, keepAlive: true });
        await open(client, timeout, urls.length > 1 || params.has('target_session_attrs'));
        this.#first = i;
        return client;
      } catch (error) {
        errors.push(error);
      }
    }
    const notes = UNSUPPORTED.filter((name) => params.has(name)).map((name) => `pg does not support the parameter ${name}`);
    throw errors.length + notes.length === 1 ? errors[0] : new AggregateError(errors, `cannot connect: ${[...errors, ...notes].join('; ')}`);
  }

  /** Returns the milliseconds for each host, or 0 for no limit. @param {string | null} setting @param {number} hosts @param {number} limit */
  #timeout(setting, hosts, limit) {
    const wanted = Number(setting);
    if (Number.isNaN(wanted)) throw new RangeError(`connect_timeout is '${setting}', it must be a number of seconds`);
    const fallback = hosts > 1 ? HOST_TIMEOUT : Infinity;
    const seconds = Math.min(limit, wanted > 0 ? wanted : fallback);
    return seconds < Infinity ? 1000 * seconds : 0;
  }
}

/**
 * Opens a connection with the settings and hooks of a pool, but outside its limit.
 * @param {any} pool @param {number} timeout @returns {Promise<pg.Client>}
 */
export async function connectLike(pool, timeout) {
  const { options } = pool; // its password is not enumerable
  const client = new pool.Client({ keepAlive: true, ...options, password: options.password, connectionTimeoutMillis: 1000 * timeout });
  return open(client, 1000 * timeout, false, async () => {
    if (!await within(timeout, options.onConnect?.(client))) throw new Error("the pool's onConnect timed out");
    pool.emit('connect', client);
    if (options.verify && !await within(timeout, promisify(options.verify)(client))) throw new Error("the pool's verify timed out");
  });
}

/** @param {pg.Client} client @param {number} milliseconds @param {boolean} checkWritable @param {() => Promise<void>} [setUp] */
async function open(client, milliseconds, checkWritable, setUp) {
  const end = () => void client.end();
  client.on('error', end); // the call in progress rejects too, but without a listener the process would end
  try {
    await client.connect();
    await setUp?.();
    const check = { text: 'show transaction_read_only', query_timeout: milliseconds };
    if (checkWritable && (await client.query(check)).rows[0].transaction_read_only !== 'off') {
      throw new Error(`the server at ${client.host}:${client.port} is read-only`);
    }
  } catch (error) {
    end();
    throw error;
  }
  return client.off('error', end);
}

/** @param {string} url @returns {Promise<pg.Client>} */
export function connect(url) {
  return new Connector(url).connect().catch((error) => Promise.reject(withRemedy(error)));
}
