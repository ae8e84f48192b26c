"""The drivers of the Python package: one with blocking calls and plain handlers, and one with asyncio."""

import asyncio
import time
from concurrent.futures import ThreadPoolExecutor
from functools import cache
from typing import Any

import asyncpg
import pgqueue
import psycopg_pool
from protocol import NAME, URL, Call, Job, key, serve

POOL_SIZE = 10


def requests(call: Call, jobs: list[Job]) -> list[pgqueue.Request]:
    return [pgqueue.Request("order", job, active_key=key(job), max_attempts=1 if call.fail else None) for job in jobs]


def created(receipts: list[pgqueue.Receipt]) -> int:
    return sum(receipt.disposition == "CREATED" for receipt in receipts)


def worker(call: Call, handler: pgqueue.Handler | pgqueue.AsyncHandler) -> pgqueue.Worker:
    made = pgqueue.Worker(pgqueue.Config.from_env(["default"], concurrency=call.slots), {"order": handler})
    call.on_last = made.stop
    return made


@cache
def connection() -> Any:
    db = pgqueue.connect(URL)
    db.autocommit = True
    return db


@cache
def pool() -> psycopg_pool.ConnectionPool:
    return psycopg_pool.ConnectionPool(URL, min_size=1, max_size=POOL_SIZE, open=True)


def enqueue(call: Call) -> int:
    db = connection()
    if call.batch == 1:
        return created([pgqueue.enqueue(db, "order", job, active_key=key(job)) for [job] in call.batches()])
    return sum(created(pgqueue.enqueue_many(db, requests(call, jobs))) for jobs in call.batches())


def work(call: Call) -> int:
    def order(task: pgqueue.Task) -> None:
        if seconds := call.handle(task.payload):
            time.sleep(seconds)

    connection().close()
    connection.cache_clear()
    worker(call, order).run()
    return call.handled


def wait(call: Call) -> int:
    db = pool()
    with ThreadPoolExecutor(len(call.ids)) as threads:
        return list(threads.map(lambda task_id: pgqueue.await_result(db, task_id), call.ids)).count("done")


class AsyncDriver:
    def __init__(self) -> None:
        self.db: Any = None
        self.pool: Any = None

    async def enqueue(self, call: Call) -> int:
        db = self.db = self.db or await asyncpg.connect(URL)
        total = 0
        for jobs in call.batches():
            if call.batch == 1:
                total += created([await pgqueue.enqueue_async(db, "order", jobs[0], active_key=key(jobs[0]))])
            else:
                total += created(await pgqueue.enqueue_many_async(db, requests(call, jobs)))
        return total

    async def work(self, call: Call) -> int:
        async def order(task: pgqueue.AsyncTask) -> None:
            if seconds := call.handle(task.payload):
                await asyncio.sleep(seconds)

        await self.db.close()
        self.db = None
        await worker(call, order).run_async()
        return call.handled

    async def wait(self, call: Call) -> int:
        self.pool = self.pool or await asyncpg.create_pool(URL, min_size=1, max_size=POOL_SIZE)
        results = await asyncio.gather(*(pgqueue.await_result_async(self.pool, task_id) for task_id in call.ids))
        return results.count("done")


if NAME == "Python":
    serve(enqueue=enqueue, work=work, wait=wait)
else:
    driver, run = AsyncDriver(), asyncio.new_event_loop().run_until_complete
    serve(
        enqueue=lambda call: run(driver.enqueue(call)),
        work=lambda call: run(driver.work(call)),
        wait=lambda call: run(driver.wait(call)),
    )
