"""L42: Django's connections in the threads of asyncio and asgiref belong to one task."""

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from unittest.mock import patch

from asgiref.sync import sync_to_async
from django.db import DataError, connections, transaction

import leftovers
import worker as pgqueue
from fixtures import PATIENCE, Queue, configure_django


def fetch(sql="select pg_backend_pid()", alias="default"):
    with connections[alias].cursor() as cursor:
        cursor.execute(sql)
        return cursor.fetchone()[0]


def rows():
    """Like QuerySet.iterator()."""
    with connections["default"].chunked_cursor() as cursor:
        cursor.execute("select generate_series(1, 3)")
        while row := cursor.fetchone():
            yield row[0]


class Threads(Queue):
    def setUp(self):
        super().setUp()
        configure_django()
        self.addCleanup(connections["pooled"].close_pool)
        self.without_garbage_collection()

    def run_task(self, name, payload=None):
        return self.result(self.enqueue(name, payload, max_attempts=1))

    def alive(self, pids):
        return self.value("select count(*) from pg_stat_activity where pid = any(%s)", list(pids))

    def test_each_task_has_its_own_connections(self):
        def plain(task):
            return leftovers.ROUTES[task.payload[0]](partial(fetch, alias=task.payload[1]))

        async def coroutine(task):
            return await leftovers.ASYNC_ROUTES[task.payload[0]](partial(fetch, alias=task.payload[1]))

        async def run_sync(task):
            async with task.transaction() as cursor:
                return await cursor.run_sync(lambda _: fetch(alias=task.payload[1]))

        routes = [("plain", route) for route in leftovers.ROUTES] + [("run_sync", None)]
        routes += [("coroutine", route) for route in leftovers.ASYNC_ROUTES if route != "orm_thread"]
        with self.working(plain, coroutine, run_sync):
            for name, route in routes:
                with self.subTest(name=name, route=route):
                    pids = {self.run_task(name, [route, alias]) for alias in ("default", "pooled") * 2}
                    self.assertEqual(len(pids), 4)
                    self.eventually(lambda pids=pids: not self.alive(pids))

    def test_the_applications_loop_keeps_its_own_connections(self):
        async def handler(_):
            return await asyncio.to_thread(fetch)

        async def main():
            asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(1))
            worker = pgqueue.Worker(self.config(), {"handler": handler})
            running, before = asyncio.create_task(worker.run_async()), await asyncio.to_thread(fetch)
            with ThreadPoolExecutor(1) as thread:
                pids = [await asyncio.wrap_future(thread.submit(self.run_task, "handler")) for _ in range(2)]
            worker.stop()
            await running
            self.assertEqual(await asyncio.to_thread(fetch), before)
            await asyncio.to_thread(connections.close_all)
            return {before, *pids}

        self.assertEqual(len(pids := asyncio.run(main())), 3)
        self.eventually(lambda: not self.alive(pids))

    def test_a_task_keeps_its_connection_from_call_to_call(self):
        async def handler(_):
            pids, iterator = {await asyncio.to_thread(fetch) for _ in range(20)}, rows()
            return len(pids), [await asyncio.to_thread(next, iterator, None) for _ in range(4)]

        with self.working(handler):
            self.assertEqual(self.run_task("handler"), [1, [1, 2, 3, None]])

    def test_surplus_connections_are_closed_unless_they_are_in_use(self):
        def begin(iterator):
            together.wait(PATIENCE)
            result = next(iterator) if iterator else fetch()
            together.wait(PATIENCE)
            return result

        async def handler(_):
            pids = await asyncio.gather(*(asyncio.to_thread(begin, None) for _ in range(3)))
            await asyncio.to_thread(self.eventually, lambda: self.alive(pids) == 1)
            iterators = [rows() for _ in range(3)]
            await asyncio.gather(*(asyncio.to_thread(begin, iterator) for iterator in iterators))
            return [await asyncio.to_thread(list, iterator) for iterator in iterators]

        together = threading.Barrier(3)
        with patch("worker.task_connections.MAX_IDLE", 0), self.working(handler):
            self.assertEqual(self.run_task("handler"), [[2, 3]] * 3)

    def test_a_coroutine_that_outlives_its_handler_keeps_no_connection(self):
        async def later():
            await asyncio.to_thread(ended.wait, PATIENCE)
            for route in leftovers.orm_thread, leftovers.to_thread:
                pids.append(await route(partial(fetch, alias="pooled")))

        async def handler(_):
            background.append(asyncio.create_task(later()))

        ended, pids, background = threading.Event(), [], []
        with self.working(handler):
            self.run_task("handler")
            ended.set()
            self.eventually(lambda: len(pids) == 2 and not self.alive(pids))

    def test_a_task_that_waits_for_a_lock_does_not_block_its_holder(self):
        async def hold():
            block = transaction.atomic()
            await sync_to_async(block.__enter__)()
            await sync_to_async(fetch)(f"select pg_advisory_xact_lock({key})")
            await asyncio.to_thread(self.eventually, lambda: released.is_set() or self.value(waiting, key))
            released.set()
            await sync_to_async(block.__exit__)(None, None, None)

        def handler(_):
            asyncio.run(hold())

        key, released = self.value("select pg_backend_pid()"), threading.Event()
        waiting = "select count(*) from pg_locks where locktype = 'advisory' and objid = %s and not granted"
        with self.working(handler):
            for task_id in [self.enqueue("handler", max_attempts=1) for _ in range(2)]:
                self.assertIsNone(self.result(task_id))

    def test_thread_sensitive_calls_of_all_tasks_share_one_thread(self):
        def handler(_):
            threads.add(asyncio.run(sync_to_async(threading.current_thread)()))

        threads = {asyncio.run(sync_to_async(threading.current_thread)())}
        with self.working(handler):
            for _ in range(2):
                self.run_task("handler")
        self.assertEqual(len(threads), 1)

    def test_a_block_that_catches_an_error_fails_only_if_it_may_have_written(self):
        def handler(task):
            try:
                with transaction.atomic(), connections["default"].cursor() as cursor:
                    for statement in task.payload:
                        cursor.execute(statement)
                    with suppress(DataError):
                        cursor.execute("select 1 / 0")
            except transaction.TransactionManagementError:
                return "failed"
            return "ended"

        reads = ["set local lock_timeout = '1s'", 'SELECT 1 AS "a" FROM "pg_class" LIMIT 1']
        writes = ["create temp table lost ()"], ["SELECT pg_notify('lost', '')", *reads]
        with self.working(handler):
            outcomes = [self.run_task("handler", statements) for statements in ([], reads, *writes)]
        self.assertEqual(outcomes, ["ended", "ended", "failed", "failed"])

    def test_the_applications_executor_keeps_its_connections(self):
        def handler(_):
            return executor.submit(fetch).result()

        with ThreadPoolExecutor(1) as executor, self.working(handler):
            self.assertEqual({self.run_task("handler") for _ in range(2)}, {executor.submit(fetch).result()})
            executor.submit(connections.close_all)
