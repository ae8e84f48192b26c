// Puts PgBouncer between a worker and the database of the tests.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmod, mkdtemp, rm, writeFile } from 'node:fs/promises';
import net from 'node:net';
import { tmpdir } from 'node:os';
import pg from 'pg';
import { url } from './fixture.js';

const { host, port, user, password, database } = new pg.Client(url);

/** Returns a port of the loopback interface that leads to the database, whose socket PgBouncer's user may be unable to open. */
async function forward(t) {
  const server = net.createServer({ noDelay: true }, (client) => {
    const upstream = net.connect(host.startsWith('/') ? { path: `${host}/.s.PGSQL.${port}` } : { host, port, noDelay: true });
    client.on('error', () => upstream.destroy()).pipe(upstream).on('error', () => client.destroy()).pipe(client);
  }).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  return server.address().port;
}

/** Starts PgBouncer in transaction mode, with one session for all clients, and returns its URL. */
export async function startPooler(t, settings = '') {
  const folder = await mkdtemp(`${tmpdir()}/pooler`);
  await chmod(folder, 0o777);
  await writeFile(`${folder}/ini`, [
    '[databases]',
    `test = host=127.0.0.1 port=${await forward(t)} dbname=${database} user=${user}${password ? ` password=${password}` : ''}`,
    '[pgbouncer]', `unix_socket_dir = ${folder}`, 'auth_type = any', 'pool_mode = transaction', 'default_pool_size = 1', settings,
  ].join('\n'));
  const child = spawn('pgbouncer', [...(process.getuid() ? [] : ['-u', 'nobody']), `${folder}/ini`],
    { env: { PATH: `${process.env.PATH}:/usr/sbin` } });
  t.after(() => {
    child.kill('SIGKILL');
    return rm(folder, { recursive: true });
  });
  await new Promise((resolve, reject) => {
    let log = '';
    child.on('error', reject).on('close', () => reject(new Error(log)));
    child.stderr.on('data', (text) => (log += text).includes('process up') && resolve());
  });
  return `postgres://test@/test?host=${folder}&port=6432`;
}
