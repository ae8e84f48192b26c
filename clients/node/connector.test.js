// Tests that the URLs of the manual work. It needs a database in DATABASE_URL.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { test } from 'node:test';
import pg from 'pg';
import { Connector, parse } from './worker/connector.js';
import { connect } from './worker/index.js';

const { host, port, user, password, database } = new pg.Client(process.env.DATABASE_URL);
const urlWith = (params) =>
  `postgres:///${database}?${new URLSearchParams({ host, port, user, password: password ?? '', ...params })}`;

/** Starts a server that passes each connection to a function, and returns its port. */
async function listen(t, onConnection) {
  const server = createServer(onConnection).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  return server.address().port;
}

test('each host gets a URL', () => {
  for (const [url, want] of [
    ['postgres://u:a,b@db/app', ['postgres://u:a,b@db/app']],
    ['postgres://u@a:1,[::1]:2/app?sslmode=disable', ['postgres://u@a:1/app?sslmode=disable', 'postgres://u@[::1]:2/app?sslmode=disable']],
    ['postgresql:///app?host=a,b&port=1', ['postgresql:///app?host=a&port=1', 'postgresql:///app?host=b&port=1']],
    ['/run/postgresql app', ['/run/postgresql app']],
  ]) {
    assert.deepEqual(parse(url).urls, want);
  }
});

test('errors name the parameter', async (t) => {
  assert.throws(() => parse('postgres:///app?host=a,b&port=1,2,3'), /port has 3 values/);
  await assert.rejects(connect(urlWith({ connect_timeout: 'soon' })), /connect_timeout is 'soon'/);
  const refusing = await listen(t, (socket) => socket.destroy());
  await assert.rejects(connect(urlWith({ host: '127.0.0.1', port: refusing, passfile: 'secrets' })), /parameter passfile/);
});

test('a silent host delays one connection', async (t) => {
  let tries = 0;
  const silent = await listen(t, (socket) => {
    tries++;
    socket.resume();
  });
  const connector = new Connector(urlWith({ host: `127.0.0.1,${host}`, port: `${silent},${port}`, pool_max_conns: 9 }));
  for (let i = 0; i < 3; i++) await (await connector.connect()).end();
  assert.equal(tries, 1);
});
