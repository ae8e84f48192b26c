// A pgqueue worker on node-postgres. Copy this folder into your application.
export { configFromEnv } from './config.js';
export { Discard, Snooze, Task } from './task.js';
export { Worker } from './worker.js';
