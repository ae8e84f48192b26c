"""What a handler can leave on a connection of either driver. The tests of the Django backend use it too."""

import asyncio
import gc
import os
import random
import threading
from collections import deque
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress

from asgiref.sync import async_to_sync, sync_to_async

TASKS = 2000 if os.environ.get("PGQUEUE_TEST_LONG") == "1" else 150  # that write
SEED = int(os.environ.get("PGQUEUE_TEST_SEED", 1))
ROWS = "select generate_series(1, 100000)"
kept = deque()  # a function that uses each leftover, and has the last reference to it
executor = ThreadPoolExecutor(4)  # the project's


class Failed(Exception):
    pass


def mix(kinds):
    """Yields the number of each writing task, and between them each kind of leftover with the way it is left."""
    draw = random.Random(SEED)
    cases = [(kind, way) for kind in kinds for way in ("traceback", "global")]
    tasks = [*range(TASKS), *cases * max(3, TASKS // 4 // len(cases))]
    draw.shuffle(tasks)
    return tasks


def leave(use, way):
    if way == "traceback":
        raise Failed
    kept.append(use)


def disturb():
    """Lets the leftovers of other tasks act. They must fail, or have no effect on the caller."""
    with suppress(IndexError):
        use = kept.popleft()
        with suppress(Exception):
            use()
        del use
    gc.collect()


def suspended(generator):
    next(generator)
    return lambda: next(generator, None)


def plain_cursor(cursor):
    other = cursor.connection.cursor()
    return lambda: other.execute("rollback")


def connection_of_cursor(cursor):
    return lambda: cursor.connection.cursor().execute("rollback")


def connection(cursor):
    raw = cursor.connection
    return lambda: raw.cursor().execute("rollback")


def named_cursor(cursor):
    def rows(named):
        with named:
            named.execute(ROWS)
            yield named.fetchone()

    return suspended(rows(cursor.connection.cursor("rows", withhold=True)))


def thread(cursor):
    def repeat(other):
        with suppress(Exception):
            for _ in range(1000):
                other.execute("select pg_sleep(0.002); set local transaction_read_only = on")
                started.set()
        started.set()

    started = threading.Event()
    threading.Thread(target=repeat, args=[cursor.connection.cursor()], daemon=True).start()
    started.wait()
    return started.wait


def copy(cursor):
    def rows(other):
        with other.copy(f"copy ({ROWS}) to stdout") as running:
            yield running.read()

    return suspended(rows(cursor.connection.cursor()))


def stream(cursor):
    return suspended(cursor.connection.cursor().stream(ROWS))


def pipeline(cursor):
    def queue(raw):
        with raw.pipeline():
            yield
            raw.execute("rollback")

    return suspended(queue(cursor.connection))


def callback(cursor):
    raw = cursor.connection
    raw.add_notice_handler(lambda _: raw.close())
    raw.row_factory = None
    return raw.close


def of_driver(name):
    kinds = [plain_cursor, connection_of_cursor, connection, named_cursor, thread]
    return {kind.__name__: kind for kind in kinds + ([copy, stream, pipeline, callback] if name == "psycopg" else [])}


async def to_thread(function):
    return await asyncio.to_thread(function)


async def default_executor(function):
    return await asyncio.get_running_loop().run_in_executor(None, function)


async def any_thread(function):
    return await sync_to_async(function, thread_sensitive=False)()


async def orm_thread(function):
    return await sync_to_async(function)()


def in_own_thread(function):
    async def run():
        try:
            future.set_result(await orm_thread(function))
        except Exception as error:
            future.set_exception(error)

    future = Future()
    (own := threading.Thread(target=asyncio.run, args=[run()])).start()
    own.join()
    return future.result()


# The ways in which a coroutine, or a plain function, reaches an executor's thread. None closes a connection.
ASYNC_ROUTES = {route.__name__: route for route in (to_thread, default_executor, any_thread, orm_thread)}
ROUTES = {
    "run orm_thread": lambda function: asyncio.run(orm_thread(function)),
    "run to_thread": lambda function: asyncio.run(to_thread(function)),
    "async_to_sync any_thread": lambda function: async_to_sync(any_thread)(function),
    "own thread": in_own_thread,
    "own executor": lambda function: executor.submit(function).result(),
}
