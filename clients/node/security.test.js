// Tests that each security setting of a URL is enforced or refused, against a stand-in that only speaks the start of the protocol.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createHash, createHmac, pbkdf2Sync, X509Certificate } from 'node:crypto';
import { on, once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { after, test } from 'node:test';
import { TLSSocket } from 'node:tls';
import { connect } from './worker/index.js';

const folder = mkdtempSync(`${tmpdir()}/tls`);
after(() => rmSync(folder, { recursive: true }));
execFileSync('sh', ['-ec', String.raw`
  new() { openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -keyout $1.key -out $1.pem -subj /CN=$1 $2; }
  new ca; new other
  new server '-CA ca.pem -CAkey ca.key -addext subjectAltName=IP:127.0.0.1'
  openssl pkey -in other.key -aes256 -passout pass:secret -out encrypted.key
  openssl x509 -in ca.pem -outform der -out ca.der
  printf '[ca]\ndefault_ca = own\n[own]\ndatabase = index\ndefault_md = sha256\ndefault_crl_days = 2\n' >config; touch index
  ca() { openssl ca -config config -cert ca.pem -keyfile ca.key "$@"; }
  ca -gencrl -out empty.crl; ca -revoke server.pem; ca -gencrl -out revoked.crl
`], { cwd: folder, stdio: 'pipe' });
const [cert, key] = ['pem', 'key'].map((ending) => readFileSync(`${folder}/server.${ending}`));

const request = (code, text = '') => Buffer.from([82, 0, 0, 0, 8 + text.length, 0, 0, 0, code, ...Buffer.from(text)]);
const ACCEPTED = Buffer.concat([request(0), Buffer.from('Z\0\0\0\x05I')]);
const hmac = (secret, text) => createHmac('sha256', secret).update(text).digest();

const scram = (mechanisms, signs = true) => async (ask) => {
  const [, first, nonce] = /(n=\*,r=(.*))/.exec(await ask(request(10, `${mechanisms.join('\0')}\0\0`)));
  const challenge = `r=${nonce}x,s=${btoa('salt')},i=4096`;
  const [, final, binding] = /(c=(.*),r=.*),p=/.exec(await ask(request(11, challenge)));
  const hash = createHash('sha256').update(new X509Certificate(cert).raw).digest();
  const signature = hmac(hmac(pbkdf2Sync('password', 'salt', 4096, 32, 'sha256'), 'Server Key'), [first, challenge, final].join());
  if (mechanisms.length > 1) assert.ok(Buffer.from(binding, 'base64').includes(hash));
  return signs ? request(12, `v=${signature.toString('base64')}`) : undefined;
};
const METHODS = {
  trust() {},
  password: async (ask) => void await ask(request(3)),
  scram: scram(['SCRAM-SHA-256']),
  bound: scram(['SCRAM-SHA-256-PLUS', 'SCRAM-SHA-256']),
  unsigned: scram(['SCRAM-SHA-256-PLUS', 'SCRAM-SHA-256'], false),
};

/** Connects to a new stand-in, and returns the error and what the stand-in has seen. FILES stands for the folder. */
async function attempt(t, query, { method = 'trust', env = {}, maxVersion, socket: local } = {}) {
  const seen = { answers: 0 };
  const server = createServer(async (plain) => {
    let socket = plain.on('error', () => {});
    t.after(() => socket.destroy());
    if ((await once(plain, 'data'))[0].length === 8) {
      plain.write('S');
      socket = new TLSSocket(plain, { isServer: true, cert, key, maxVersion, requestCert: true }).on('error', () => {});
      await new Promise((resolve) => socket.once('data', resolve));
      Object.assign(seen, { tls: true, client: socket.getPeerCertificate().subject?.CN });
    }
    const replies = on(socket, 'data');
    const last = await METHODS[method](async (message) => {
      socket.write(message);
      const { value } = await replies.next().catch(() => new Promise(() => {})); // the client has gone
      seen.answers++;
      return String(value[0]);
    });
    socket.write(Buffer.concat([last ?? Buffer.alloc(0), ACCEPTED]));
  }).listen(local ? `${folder}/.s.PGSQL.5432` : { port: 0, host: '127.0.0.1' });
  t.after(() => server.close());
  await once(server, 'listening');
  const saved = process.env;
  process.env = Object.fromEntries(Object.entries(env).map(([name, value]) => [name, value.replace('FILES', folder)]));
  const url = `postgres://app:password@127.0.0.1:${server.address().port ?? 5432}/app?${query.replaceAll('FILES', folder)}`;
  const error = await connect(url).then((client) => client.end(), (cause) => cause).finally(() => { process.env = saved; });
  return { error, seen };
}

const TLS = 'sslmode=verify-full&sslrootcert=FILES/ca.pem';
const UNCHECKED = 'sslmode=require&uselibpqcompat=true';
const CLIENT = `${TLS}&sslcert=FILES/other.pem&sslkey=FILES/encrypted.key`;

for (const [query, options, refusal, expected = {}] of [
  ['require_auth=scram-sha-256', {}, /require_auth .* method is none/],
  ['require_auth=scram-sha-256', { method: 'password' }, /require_auth .* method is password/, { answers: 0 }],
  ['require_auth=scram-sha-256', { method: 'scram' }],
  ['require_auth=md5,none', {}],
  ['require_auth=!password,!md5', { method: 'scram' }],
  ['require_auth=!none', {}, /require_auth/],
  ['require_auth=md5,!password', {}, /require_auth .* must list/],
  ['', { env: { PGREQUIREAUTH: 'md5' } }, /require_auth/],
  ['require_auth=none', { env: { PGREQUIREAUTH: 'md5' } }],
  [`${TLS}&channel_binding=require`, { method: 'bound' }],
  [`${TLS}&channel_binding=require`, { method: 'unsigned' }, /channel_binding/],
  [`${TLS}&channel_binding=require`, { method: 'scram' }, /channel_binding/, { answers: 0 }],
  [`${TLS}&channel_binding=require`, { method: 'password' }, /channel_binding/, { answers: 0 }],
  [TLS, { env: { PGCHANNELBINDING: 'require' } }, /channel_binding/],
  ['sslmode=disable&channel_binding=require', {}, /channel_binding .* needs TLS/],
  [`${TLS}&sslcrl=FILES/empty.crl`, {}],
  [`${TLS}&sslcrl=FILES/revoked.crl`, {}, /revoked/],
  [`${TLS}&ssl_min_protocol_version=TLSv1.3`, { maxVersion: 'TLSv1.2' }, /protocol version/],
  [UNCHECKED, {}, undefined, { tls: true }],
  [UNCHECKED, { env: { PGSSLROOTCERT: 'FILES/other.pem' } }, /unable to verify/],
  [`${UNCHECKED}&sslrootcert=system`, {}, /unable to verify/],
  ['', { env: { PGSSLMODE: 'verify-full', PGSSLROOTCERT: 'FILES/ca.pem' } }, undefined, { tls: true }],
  ['ssl=true', { env: { PGSSLROOTCERT: 'FILES/ca.pem' } }, undefined, { tls: true }],
  ['', { env: { PGSSLROOTCERT: 'system' } }, /unable to verify/],
  ['', { env: { PGSSLROOTCERT: 'FILES/ca.pem', PGSSLMINPROTOCOLVERSION: 'TLSv1.3' } }, undefined, { tls: undefined }],
  ['', { env: { PGSSLMODE: 'allow' } }, undefined, { tls: undefined }],
  ['', { env: { PGSERVICE: 'production' } }],
  ['host=FILES', { socket: true, env: { PGSSLROOTCERT: 'system' } }, undefined, { tls: undefined }],
  ['sslmode=disable', { env: { PGSSLROOTCERT: 'system', PGREQUIRESSL: '1', PGSSLSNI: '0' } }, undefined, { tls: undefined }],
  [TLS, { env: { PGSSLCERT: 'FILES/missing' } }, undefined, { client: undefined }],
  [TLS, { env: { PGSSLCERT: 'FILES/other.pem', PGSSLKEY: 'FILES/other.key' } }, undefined, { client: 'other' }],
  [TLS, { env: { PGSSLCRL: 'FILES/missing' } }, /cannot read sslcrl/],
  ['', { env: { PGSSLMODE: 'verify_full' } }, /PGSSLMODE is 'verify_full'/],
  ['requiressl=1', {}, /unable to verify/],
  [`${CLIENT}&sslpassword=secret`, {}, undefined, { client: 'other' }],
  [`${CLIENT}&sslpassword=secret&sslcertmode=disable`, {}, undefined, { client: undefined }],
  [CLIENT, {}, /cannot read sslkey .*encrypted.key: .+; it must be .* sslpassword/],
  ['sslrootcert=FILES/ca.der', {}, /cannot read sslrootcert .*ca.der: .+; it must be .* PEM/],
  ['sslcert=FILES/missing', {}, /cannot read sslcert .*missing: ENOENT/],
  ['sslcrl=FILES/ca.pem', {}, /cannot read sslcrl .*ca.pem/],
  ['gssencmode=prefer&sslsni=1&channel_binding=prefer', {}],
  ...['gssencmode=require', 'requirepeer=postgres', 'sslcrldir=FILES', 'sslcertmode=require', 'sslsni=0', 'min_protocol_version=3.2', 'service=a']
    .map((setting) => [setting, {}, new RegExp(`^${setting.split('=')[0]} is .* cannot enforce`)]),
]) {
  test(`${query} ${refusal ? 'is refused' : 'connects'} with ${JSON.stringify(options)}`, async (t) => {
    const { error, seen } = await attempt(t, query, options);
    if (refusal) assert.match(error?.message ?? 'connected', refusal);
    else assert.ifError(error);
    for (const [name, value] of Object.entries(expected)) assert.equal(seen[name], value, name);
  });
}
