"""The driver of pgqueuer, on asyncpg and uvloop. Its worker has one connection, as in its documentation."""

import asyncio
import json
from typing import Any

import asyncpg
import uvloop
from pgqueuer import AsyncpgDriver, Queries, QueueManager
from protocol import URL, Call, key, serve


async def connect() -> Any:
    queries = Queries(AsyncpgDriver(await asyncpg.connect(URL)))
    if not await queries.has_table("pgqueuer"):
        await queries.install()
    return queries


async def enqueue(call: Call) -> int:
    total = 0
    for jobs in call.batches():
        payloads, keys = [json.dumps(job).encode() for job in jobs], [key(job) for job in jobs]
        names, priorities = ["order"] * len(jobs), [0] * len(jobs)
        ids = await queries.enqueue(names, payloads, priorities, dedupe_key=keys, on_conflict="skip")
        total += len(ids) - ids.count(None)
    return total


async def work(call: Call) -> int:
    manager = QueueManager(queries)
    call.on_last = manager.shutdown.set

    @manager.entrypoint("order")
    async def order(job: Any) -> None:
        if seconds := call.handle(json.loads(job.payload)):
            await asyncio.sleep(seconds)

    # pgqueuer allows batches of up to half of the slots.
    batch = min(50, call.slots // 2)
    await manager.run(batch_size=batch, max_concurrent_tasks=call.slots)
    return call.handled


run = uvloop.new_event_loop().run_until_complete
queries = run(connect())
serve(enqueue=lambda call: run(enqueue(call)), work=lambda call: run(work(call)))
