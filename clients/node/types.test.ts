// TestPackages compiles this beside the installed package and tasks.ts of docs/clients/node.md.
import type { NodePgDatabase } from 'drizzle-orm/node-postgres';
import type { PostgresJsDatabase } from 'drizzle-orm/postgres-js';
import type { Knex } from 'knex';
import type { Transaction } from 'kysely';
import type { Pool } from 'pg';
import type { Logger } from 'pino';
import type { Sql, TransactionSql } from 'postgres';
import type { Sequelize, Transaction as SequelizeTransaction } from 'sequelize';
import type { DataSource, EntityManager, QueryRunner } from 'typeorm';
import { cancel, declareSchedules, enqueue, enqueueMany, getTask, type LargeInteger, retry, type Steps, Worker } from 'pgqueue';

declare module 'pgqueue' {
  interface Tasks {
    refund: { account: bigint; at: Date; note?: string };
  }
}

type Db = NodePgDatabase | PostgresJsDatabase | Knex.Transaction | Transaction<object> | Sql | TransactionSql
  | Sequelize | SequelizeTransaction | DataSource | EntityManager | QueryRunner;

class Declined extends Error {}

export async function check(pool: Pool, steps: Steps, db: Db, logger: Logger) {
  await enqueue(db, 'report', undefined, { strictKeys: true, logger });
  // @ts-expect-error: not a database
  await enqueue(logger, 'report');
  for (const errors of [[Declined], { Declined }]) await steps.run('card', () => 1, { errors });
  await new Worker({ pool, queues: [], logger }, {}).stop();
  new Worker({ pool, queues: [], logger: { warn: (message, fields) => message.trim() + fields.taskId, error() {} } }, {});
  await enqueue(db, 'refund', { account: 1n, at: new Date() }, { resourceCosts: { bank: 2 } });
  // @ts-expect-error: an unknown name
  await enqueue(db, 'reprot');
  // @ts-expect-error: a missing payload
  await enqueue(db, 'refund');
  // @ts-expect-error: another task's payload
  await steps.spawn('parts', [{ taskName: 'refund', payload: { order_id: 1 } }]);
  // @ts-expect-error: an unknown name
  await declareSchedules(db, 'shop', [{ name: 'a', every: 1, task: { taskName: 'reprot' } }]);
  // @ts-expect-error: an unknown name
  new Worker({ pool, queues: [] }, { reprot() {} });
  new Worker({ pool, queues: [], logger: console }, {
    refund: ({ payload }): { account: number | LargeInteger; at: string; note?: string } => payload,
  });
  new Worker({ pool, queues: [] }, { report: (task) => task.complete(db, 1) });
  return [
    (await getTask(db, 'id'))?.finishedAt?.getTime(),
    await cancel(db, 'id', { force: true }) === 'RUNNING' || (await retry(db, 'id', { startOver: true })).keyHolderId,
    (await enqueueMany(db, [{ taskName: 'report' }, { taskName: 'fulfill_order', payload: { order_id: 1 }, after: [1] }]))[0].taskId,
    // @ts-expect-error: it may be an error
    (await enqueueMany(db, [], { continueOnConflict: true }))[0].taskId,
  ];
}
