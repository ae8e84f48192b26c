// What the bench cannot do from Go: the tables of graphile-worker, its client and its worker.
//
//   node graphile.mjs migrate
//   node graphile.mjs enqueue '{"connections": 8, "note": "..."}'
//   node graphile.mjs work '{"concurrency": 100, "connections": 20, "preset": {}}'
//
// enqueue reads lines with a call's number and the numbers of its orders, and answers with the call's number and how many jobs it made.
// The worker writes how many handlers have begun since its last line, and #NUMBER when a sampled order begins.
// Both stop at the end of their input.
import { createInterface } from "node:readline";
import { Logger, makeWorkerUtils, run, runMigrations } from "graphile-worker";

const connectionString = process.env.DATABASE_URL;
const logger = new Logger(() => (level, message) => {
  if (level === "error") console.error(message);
});

async function enqueue({ connections, note }) {
  const utils = await makeWorkerUtils({ connectionString, maxPoolSize: connections, logger });
  const spec = (number) => {
    const digits = String(number).padStart(8, "0");
    const payload = { number, customer: `customer-${digits}`, note };
    return { identifier: "order", payload, jobKey: `order:${digits}` };
  };
  for await (const line of createInterface({ input: process.stdin })) {
    const [call, ...numbers] = line.split(" ").map(Number);
    utils.addJobs(numbers.map(spec)).then((jobs) => {
      process.stdout.write(`${call} ${jobs.filter((job) => job.revision === 0).length}\n`);
    });
  }
  await utils.release();
}

async function work({ concurrency, connections, preset, sampleEvery }) {
  let begun = 0;
  const report = () => {
    process.stdout.write(`${begun}\n`);
    begun = 0;
  };
  const order = ({ number }) => {
    if (sampleEvery && number % sampleEvery === 0) process.stdout.write(`#${number}\n`);
    if (begun++ === 0) setImmediate(report);
  };
  const runner = await run({
    connectionString, concurrency, maxPoolSize: connections, preset, logger, noHandleSignals: true, taskList: { order },
  });
  process.stdin.on("end", () => runner.stop()).resume();
  await runner.promise;
}

const [action, options = "{}"] = process.argv.slice(2);
await { migrate: () => runMigrations({ connectionString, logger }), enqueue, work }[action](JSON.parse(options));
