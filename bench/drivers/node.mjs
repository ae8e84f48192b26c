// The drivers of the Node package and of graphile-worker. bench/driver.go describes their requests and replies.
import { createInterface } from 'node:readline';
import { setTimeout } from 'node:timers/promises';
import pg from 'pg';

const url = process.env.DATABASE_URL;
const key = (job) => `order:${job.number}`;
const reply = (fields) => process.stdout.write(`${JSON.stringify(fields)}\n`);

/** A request that the driver is working on. */
class Call {
  handled = 0;
  ended;
  last = new Promise((resolve) => (this.onLast = resolve));

  constructor(request) {
    Object.assign(this, request);
    this.maxAttempts = this.fail ? 1 : undefined;
    this.begin();
  }

  begin() {
    this.began = performance.now();
    this.cpu = process.cpuUsage();
  }

  /** Passes each batch of jobs to send, and adds up how many tasks that has created. */
  async enqueue(send) {
    const job = (i) => ({ number: this.first + i, ms: this.millis?.[i] ?? 0, note: this.note });
    let created = 0;
    for (let start = 0; start < this.count; start += this.batch) {
      created += await send(Array.from({ length: Math.min(this.batch, this.count - start) }, (_, i) => job(start + i)));
    }
    return created;
  }

  async handle(job) {
    if (++this.handled === this.warm) {
      this.begin();
      reply({ warmed: true });
    } else if (this.handled === this.warm + this.count) {
      this.ended = performance.now();
      this.onLast();
    }
    if (this.fail) throw new Error('failed on purpose');
    if (job.ms) await setTimeout(job.ms);
  }
}

async function pgqueueActions() {
  const { awaitResult, enqueue, enqueueMany, Worker } = await import('./worker/index.js');
  let pool;
  const db = () => (pool ??= new pg.Pool({ connectionString: url }));
  return {
    enqueue: (call) => call.enqueue(async (jobs) => {
      const request = (payload) => ({ taskName: 'order', payload, activeKey: key(payload), maxAttempts: call.maxAttempts });
      const receipts = call.batch === 1
        ? [await enqueue(db(), 'order', jobs[0], { activeKey: key(jobs[0]) })]
        : await enqueueMany(db(), jobs.map(request));
      return receipts.filter((receipt) => receipt.disposition === 'CREATED').length;
    }),
    async work(call) {
      await pool.end();
      pool = undefined;
      const config = { url, queues: ['default'], concurrency: call.slots, logger: { warn() {}, error() {} } };
      const worker = new Worker(config, { order: ({ payload }) => call.handle(payload) });
      await Promise.race([call.last, worker.run()]);
      await worker.stop();
      return call.handled;
    },
    async wait(call) {
      const results = await Promise.all(call.ids.map((id) => awaitResult(db(), id)));
      return results.filter((result) => result === 'done').length;
    },
  };
}

async function graphileActions() {
  const { Logger, makeWorkerUtils, run } = await import('graphile-worker');
  const logger = new Logger(() => () => {});
  let utils;
  return {
    enqueue: (call) => call.enqueue(async (jobs) => {
      utils ??= await makeWorkerUtils({ connectionString: url, logger });
      const spec = (payload) => ({ identifier: 'order', payload, jobKey: key(payload), maxAttempts: call.maxAttempts });
      const added = call.batch === 1
        ? [await utils.addJob('order', jobs[0], { jobKey: key(jobs[0]) })]
        : await utils.addJobs(jobs.map(spec));
      return added.filter((job) => job.revision === 0).length;
    }),
    async work(call) {
      await utils.release();
      utils = undefined;
      const taskList = { order: (job) => call.handle(job) };
      const pgPool = new pg.Pool({ connectionString: url });
      pgPool.on('error', console.error).on('connect', (client) => client.on('error', console.error));
      const runner = await run({ pgPool, logger, concurrency: call.slots, noHandleSignals: true, taskList });
      await Promise.race([call.last, runner.promise]);
      await runner.stop();
      // stop() does not wait for the outcomes that are queued in the pool.
      while (pgPool.waitingCount > 0 || pgPool.idleCount < pgPool.totalCount) await setTimeout(5);
      await pgPool.end();
      return call.handled;
    },
  };
}

const actions = await (process.env.PGQUEUE_BENCH_DRIVER === 'Node' ? pgqueueActions() : graphileActions());
for await (const line of createInterface({ input: process.stdin })) {
  const call = new Call(JSON.parse(line));
  const done = call.action === 'ready' ? 0 : await actions[call.action](call);
  const { user, system } = process.cpuUsage(call.cpu);
  reply({ done, seconds: ((call.ended ?? performance.now()) - call.began) / 1000, cpu: (user + system) / 1e6 });
}
process.exit();
