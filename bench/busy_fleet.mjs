// A worker of the workload busy-fleet. Its argument is the number of slots.
import { setTimeout } from "node:timers/promises";
import { Worker } from "./worker/index.js";

const logger = { warn: console.warn, error: console.error };
const config = { url: process.env.DATABASE_URL, queues: ["default"], concurrency: Number(process.argv[2]), logger };
await new Worker(config, { task: ({ payload }) => setTimeout(payload.ms) }).main();
