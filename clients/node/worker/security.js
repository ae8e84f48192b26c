// Enforces or refuses libpq's security settings, from a URL or the environment. pg itself ignores most of them.
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { checkServerIdentity, createSecureContext } from 'node:tls';
import pg from 'pg';
import { requireAuthentication } from './authentication.js';

/** @typedef {Record<string, string | undefined>} Settings */

const TLS_VERSIONS = ['TLSv1', 'TLSv1.1', 'TLSv1.2', 'TLSv1.3'];

/** @type {Record<string, string[] | null>} the values of each setting that can be enforced, or null for any */
const SUPPORTED = {
  sslmode: ['disable', 'allow', 'prefer', 'require', 'verify-ca', 'verify-full', 'no-verify'],
  requiressl: ['0', '1'],
  sslnegotiation: ['postgres', 'direct'],
  sslrootcert: null, sslcert: null, sslkey: null, sslpassword: null, sslcrl: null,
  sslcrldir: [],
  sslcertmode: ['disable', 'allow'],
  sslsni: ['1'],
  ssl_min_protocol_version: TLS_VERSIONS,
  ssl_max_protocol_version: TLS_VERSIONS,
  min_protocol_version: ['3.0'],
  channel_binding: ['disable', 'prefer', 'require'],
  require_auth: null,
  gssencmode: ['disable', 'prefer'],
  requirepeer: [],
  service: [], // its file can have any of these settings
};

const DEMAND_TLS = { requiressl: '1', sslnegotiation: 'direct', sslrootcert: 'system', channel_binding: 'require' };
const IMPLY_TLS = ['sslrootcert', 'sslcert', 'sslkey', 'sslcrl', 'ssl_min_protocol_version']; // in a URL without sslmode
const ONLY_FOR_TLS = /^(ssl(?!mode)|requiressl)/;
const ONLY_IN_URL = ['sslpassword', 'service']; // libpq has no variable for the first, and a URL overrides the file that PGSERVICE names

const CERTIFICATE = {
  form: 'a certificate in PEM format, as "openssl x509 -inform der" writes it',
  load(/** @type {string} */ text) {
    void new X509Certificate(text); // TLS would skip a CA that it cannot parse
    return text;
  },
};

/** @type {Record<string, {option: string, form: string, load: (text: string, passphrase?: string) => unknown}>} */
const FILES = {
  sslrootcert: { option: 'ca', ...CERTIFICATE },
  sslcert: { option: 'cert', ...CERTIFICATE },
  sslkey: {
    option: 'key',
    form: 'a private key in PEM format, as "openssl pkey" writes it, with its password in sslpassword if it is encrypted',
    load: (key, passphrase = '') => createPrivateKey({ key, passphrase }).export({ type: 'pkcs8', format: 'pem' }),
  },
  sslcrl: {
    option: 'crl',
    form: 'a revocation list in PEM format, as "openssl crl -inform der" writes it',
    load(text) {
      const crl = text.match(/-----BEGIN X509 CRL-----.*?-----END X509 CRL-----/gs) ?? [text]; // Node reads one list from each text
      createSecureContext({ crl });
      return crl;
    },
  },
};

/** @param {string} name */
const variable = (name) => `PG${name.replaceAll('_', '').toUpperCase()}`;

/** @param {URLSearchParams} params @param {string} name */
function lookUp(params, name) {
  if (params.has(name) || ONLY_IN_URL.includes(name)) return params.getAll(name).at(-1) || undefined;
  const value = process.env[variable(name)] || undefined;
  // libpq skips a client certificate that does not exist, and deployments name one to keep it out of the home directory.
  return value && ['sslcert', 'sslkey'].includes(name) && !existsSync(value) ? undefined : value;
}

/**
 * A variable that only configures TLS may be meant for another server, so it does not ask for TLS.
 * @param {string} url @param {URLSearchParams} params
 */
function asksForTls(url, params) {
  const { host } = new pg.Client({ connectionString: url.replace(/(?<=[?&])ssl[^&]*/g, ''), ssl: true }); // pg would read the files
  if (host.startsWith('/')) return false; // a Unix socket
  if (params.get('sslmode')) return lookUp(params, 'sslmode') !== 'disable';
  if (['ssl', ...IMPLY_TLS].some((name) => params.get(name))) return params.get('ssl') !== '0';
  const mode = lookUp(params, 'sslmode');
  return mode ? !['disable', 'allow'].includes(mode) : Object.entries(DEMAND_TLS).some(([name, value]) => lookUp(params, name) === value);
}

/** @param {URLSearchParams} params @param {boolean} tls @returns {Settings} */
function readSettings(params, tls) {
  return Object.fromEntries(Object.entries(SUPPORTED).map(([name, values]) => {
    const given = tls || params.has(name) || !ONLY_FOR_TLS.test(name) ? lookUp(params, name) : undefined;
    if (given && values && !values.includes(given)) {
      const remedy = values.length ? `use ${values.join(' or ')}` : 'remove it';
      throw new RangeError(`${params.has(name) ? name : variable(name)} is '${given}', which pg cannot enforce; ${remedy}`);
    }
    return [name, given];
  }));
}

/** Returns the files' contents as options of tls.connect. @param {Settings} settings */
function readFiles(settings) {
  /** @type {Record<string, unknown>} */
  const options = {};
  for (const [name, { option, form, load }] of Object.entries(FILES)) {
    const path = settings[name];
    if (!path || (name === 'sslrootcert' && path === 'system')) continue;
    try {
      options[option] = load(readFileSync(path, 'utf8'), settings.sslpassword);
    } catch (cause) {
      throw new Error(`cannot read ${name} ${path}: ${/** @type {Error} */ (cause).message}; it must be ${form}`, { cause });
    }
  }
  return options;
}

/** Returns the TLS options that pg has chosen, with the settings added. @param {any} chosen @param {Settings} settings @param {object} files */
function configureTls(chosen, settings, files) {
  const ssl = { ...chosen, key: chosen.key, ...files };
  ssl.minVersion = settings.ssl_min_protocol_version ?? ssl.minVersion;
  ssl.maxVersion = settings.ssl_max_protocol_version ?? ssl.maxVersion;
  if (ssl.key) Object.defineProperty(ssl, 'key', { enumerable: false }); // a logger may print the client
  if (settings.sslcertmode === 'disable') ssl.cert = ssl.key = undefined;
  if (ssl.rejectUnauthorized === false && (ssl.crl || (settings.sslrootcert && settings.sslmode !== 'no-verify'))) {
    Object.assign(ssl, { rejectUnauthorized: true, checkServerIdentity() {} }); // as libpq does in the modes prefer and require
  }
  if (settings.sslrootcert === 'system') Object.assign(ssl, { rejectUnauthorized: true, checkServerIdentity });
  return ssl;
}

/**
 * Returns a client that connects only in a way that the settings allow.
 * @param {string} url of one host @param {URLSearchParams} params @param {pg.ClientConfig} config
 */
export function secureClient(url, params, config) {
  const tls = asksForTls(url, params);
  const settings = readSettings(params, tls);
  const { sslmode, channel_binding: binding = 'disable' } = settings;
  const [demand] = Object.entries(DEMAND_TLS).find(([name, value]) => settings[name] === value) ?? [];
  const files = tls ? readFiles(settings) : {};
  /** @type {any} */
  const client = new pg.Client(/** @type {pg.ClientConfig} */ ({
    ...config,
    connectionString: url.replace(/(?<=[?&]sslrootcert=)system(?=&|$)/, ''), // pg would take it for a file
    ssl: tls && sslmode !== 'no-verify' ? true : undefined, // the URL overrides it
    enableChannelBinding: binding !== 'disable',
  }));
  if (demand && !client.ssl) throw new RangeError(`${demand} is '${settings[demand]}', which needs TLS; set sslmode=verify-full`);
  if (settings.sslnegotiation === 'direct' && client.sslNegotiation !== 'direct') {
    throw new RangeError("sslnegotiation is 'direct', which this version of pg cannot enforce; update pg");
  }
  if (client.ssl) client.connection.ssl = configureTls(client.ssl, settings, files);
  if (settings.require_auth || binding === 'require') requireAuthentication(client.connection, settings.require_auth, binding === 'require');
  return /** @type {pg.Client} */ (client);
}
