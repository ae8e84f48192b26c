// The database libraries that the tests pass as db. Each transaction calls work with its db and a function that runs SQL, and commits
// unless work throws.
import { drizzle } from 'drizzle-orm/node-postgres';
import { drizzle as drizzlePostgres } from 'drizzle-orm/postgres-js';
import knex from 'knex';
import { CompiledQuery, Kysely, ParseJSONResultsPlugin, PostgresDialect } from 'kysely';
import pg from 'pg';
import postgres from 'postgres';
import { Sequelize } from 'sequelize';
import { DataSource } from 'typeorm';

const inKnex = (db, work, options) => db.transaction((trx) => work(trx, (sql) => trx.raw(sql)), options);
const inKysely = (db, work) => db.transaction().execute((trx) => work(trx, (sql) => trx.executeQuery(CompiledQuery.raw(sql))));
const inDrizzle = (db, work) => db.transaction((tx) => work(tx, (sql) => tx.execute(sql)));

/** Transactions of the libraries that can run on the client of a task's transaction. */
export const onLentClient = {
  drizzle: (client, work) => inDrizzle(drizzle(client), work),
  knex: (client, work) => inKnex(knex({ client: 'pg' }), work, { connection: client }),
  kysely(client, work) {
    const connect = async () => Object.assign(client, { release() {} });
    return inKysely(new Kysely({ dialect: new PostgresDialect({ pool: { connect } }) }), work);
  },
};

export async function openLibraries(url) {
  const pool = new pg.Pool({ connectionString: url }).on('error', () => {}); // a test ends its sessions
  const builder = knex({ client: 'pg', connection: { connectionString: url } });
  const kysely = new Kysely({ dialect: new PostgresDialect({ pool }), plugins: [new ParseJSONResultsPlugin()] });
  const { host, port, user: username, password, database } = new pg.Client(url);
  const server = { host, port, username, password, database };
  const postgresJs = postgres({ ...server, transform: postgres.pascal, fetch_types: false });
  const onPostgresJs = drizzlePostgres(postgres(server));
  const sequelize = new Sequelize({ ...server, dialect: 'postgres', logging: false });
  const typeorm = await new DataSource({ ...server, type: 'postgres' }).initialize();
  const transactions = {
    async pg(work) {
      const client = await pool.connect();
      try {
        await client.query('begin');
        await work(client, (sql) => client.query(sql));
        await client.query('commit');
      } finally {
        client.release(true); // rolls back
      }
    },
    knex: (work) => inKnex(builder, work),
    kysely: (work) => inKysely(kysely, work),
    drizzle: (work) => inDrizzle(drizzle(pool), work),
    'drizzle on postgres.js': (work) => inDrizzle(onPostgresJs, work),
    'postgres.js': (work) => postgresJs.begin((tx) => work(tx, (sql) => tx.unsafe(sql))),
    typeorm: (work) => typeorm.transaction((manager) => work(manager, (sql) => manager.query(sql))),
    sequelize: (work) => sequelize.transaction((transaction) => work(transaction, (sql) => sequelize.query(sql, { transaction }))),
  };
  return {
    transactions,
    builder,
    kysely,
    pools: [pool, builder, kysely, drizzle(pool), onPostgresJs, postgresJs, typeorm, typeorm.manager, sequelize],
    close: () => Promise.all([pool.end(), builder.destroy(), postgresJs.end(), onPostgresJs.$client.end(), sequelize.close(), typeorm.destroy()]),
  };
}
