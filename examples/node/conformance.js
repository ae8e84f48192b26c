// The handlers of the conformance test, specified in integration/conformance/main.go.
import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { configFromEnv, Discard, Snooze, Worker } from './worker/index.js';

const worker = new Worker(configFromEnv(['default']), {
  echo: ({ payload }) => payload,
  end({ payload }) {
    switch (payload) {
      case 'oversized': return 'x'.repeat(2 << 20);
      case 'snooze': throw new Snooze(3600);
      case 'discard': throw new Discard('boom');
      case 'panic': throw 'boom';
      default: throw new Error("boom '\\\0");
    }
  },
  async wait({ payload, signal }) {
    console.log('started', payload);
    try {
      while (!existsSync(`${process.env.GATES}/${payload}`)) await sleep(20, undefined, { signal });
    } finally {
      console.log('ended', payload);
    }
  },
  write: (task) => task.transaction(async (client) => {
    await client.query('insert into shop_invoice values (1, 1)');
    await task.complete(client);
  }),
  async hang({ payload }) {
    console.log('started', payload);
    await sleep(3_600_000);
  },
});
process.on('SIGTERM', () => {
  worker.stop();
  console.log('stopping');
});
await worker.run();
process.exit();
