"""Tests what the conformance test does not: Python's drivers, hooks and async handlers."""

import asyncio
import contextvars
import os
import sys
import threading
from contextlib import asynccontextmanager, closing, contextmanager, suppress
from unittest.mock import patch

import django.db
import psycopg
from asgiref.sync import sync_to_async

import worker as pgqueue
from fixtures import PATIENCE, URL, Queue, configure_django


class Drivers(Queue):
    def test_cursors(self):
        def cursor(task):
            task.steps.transaction("execute", lambda db: db.execute("select 1"))
            return task.steps.transaction("module", lambda db: type(db).__module__)

        for self.driver, module in (None, "psycopg2.extensions"), ("psycopg", "psycopg"):
            with self.working(cursor):
                self.assertEqual(self.result(self.enqueue("cursor")), module)

    def test_connect_reads_the_variable(self):
        for variable, driver, is_psycopg3 in ("", None, False), ("psycopg", None, True), ("psycopg", "psycopg2", False):
            with patch.dict(os.environ, PGQUEUE_DRIVER=variable), closing(pgqueue.connect(URL, driver)) as db:
                self.assertEqual(isinstance(db, psycopg.Connection), is_psycopg3)

    def test_transactions(self):
        def write(task):
            with task.transaction() as db:
                pgqueue.enqueue(db, "written", namespace=task.namespace)
                task.complete(db, {"large": "x" * (2 << 20), "object": db}.get(task.payload))
                with suppress(Exception):
                    db.execute("select 1 / 0")

        for self.driver in "psycopg2", "psycopg":
            with self.working(write):
                for payload, message in ("large", "DISCARDED"), ("object", "DISCARDED"), ("", "FAILED.*rolled back"):
                    with self.assertRaisesRegex(pgqueue.Unsuccessful, message):
                        self.result(self.enqueue("write", payload, max_attempts=1))
        self.assertEqual(self.count("written"), 0)


class Around(Queue):
    def test_hooks(self):
        events, current = [], contextvars.ContextVar("task")

        @contextmanager
        def outer(task):
            current.set(task.name)
            try:
                yield
                events.append("ok")
            except Exception as error:
                events.append(str(error))

        @contextmanager
        def broken(task):
            if task.name == "refused":
                raise ValueError("on entry")
            yield
            raise ValueError("on exit")

        async def anything(task):
            if task.name == "failing":
                raise ValueError("in the handler")
            return current.get()

        with self.working(fallback=anything, hooks=[outer, broken]):
            with self.assertLogs("pgqueue", "ERROR"):
                self.assertEqual(self.result(self.enqueue("fine")), "fine")
            self.assertEqual(self.outcome(), ("SUCCESSFUL", None))
            for name, attempts, status in ("refused", 1, "FAILED"), ("failing", 2, "READY"):
                self.enqueue(name, max_attempts=attempts, backoff=3600)
                self.assertEqual(self.outcome()[0], status)
        self.assertEqual(events, ["ok", "on entry", "in the handler"])

    def test_nothing_is_left(self):
        def query(_):
            django.db.connection.cursor().execute("select 1")

        async def query_async(task):
            await sync_to_async(query)(task)

        configure_django()
        self.without_garbage_collection()
        threads = set(threading.enumerate())
        with self.working(query, query_async):
            for name in ["query", "query_async"] * 2:
                self.result(self.enqueue(name))
            self.assertGreater(self.sessions(self.namespace), 0)
        self.eventually(lambda: self.sessions("django") == 0)
        self.eventually(lambda: self.sessions(self.namespace) == 0 and set(threading.enumerate()) <= threads)

    def test_usage(self):
        async def ask(task):
            await task.report_usage({"llm": 1})

        self.value("select pgqueue.declare_scope('llm', rate => 100, per => '1 h', namespace => %s)", self.namespace)
        with self.working(ask):
            for _ in range(2):  # the second fits only because the first has used less than its cost
                self.result(self.enqueue("ask", resource_keys=["llm"], resource_costs={"llm": 90}))
        with self.assertRaisesRegex(pgqueue.InvalidArgumentError, "other"):
            self.enqueue("ask", resource_keys=["llm"], resource_costs={"other": 1})


class Async(Queue):
    def test_lifespan(self):
        loops = []

        @asynccontextmanager
        async def lifespan():
            loops.append(asyncio.get_running_loop())
            yield
            loops.clear()

        async def same(_):
            return loops == [asyncio.get_running_loop()]

        with self.working(same, fallback=lambda task: same(task), lifespan=lifespan):
            self.assertTrue(self.result(self.enqueue("same")) and self.result(self.enqueue("wrapped")))
        self.assertEqual(loops, [])
        with self.assertRaises(ZeroDivisionError):
            pgqueue.Worker(self.config(), {"same": same}, lifespan=lambda: 1 / 0).run()

    def test_cancelling_run_async_lets_handlers_finish(self):
        async def application():
            async def handler(_):
                running.cancel()
                await asyncio.to_thread(self.eventually, lambda: worker.health().draining)
                return running.get_loop() is asyncio.get_running_loop()

            worker = pgqueue.Worker(self.config(), {"t": handler})
            running = asyncio.create_task(worker.run_async())
            with self.assertRaises(asyncio.CancelledError):
                await running

        task_id = self.enqueue("t")
        asyncio.run(application())
        self.assertTrue(self.result(task_id))

    def test_stops(self):
        async def write(task):
            async with task.transaction() as db:
                await pgqueue.enqueue_async(db, "written", namespace=task.namespace)
                await db.execute("select pg_sleep(3600)")

        async def step(task):
            await task.steps.run("forever", lambda _: asyncio.Event().wait())

        async def impatient(task):
            await asyncio.wait_for(write(task), 0.3)

        async def leave(task):
            await asyncio.gather(task.steps.run("exit", sys.exit))

        with self.working(write, step, impatient, leave):
            for name, timeout, kind in [
                ("leave", None, SystemExit),
                ("write", 0.3, pgqueue.Timeout),
                ("step", 0.3, pgqueue.Timeout),
                ("impatient", None, TimeoutError),
            ]:
                self.enqueue(name, timeout=timeout, max_attempts=1)
                self.assertIsInstance(self.outcome()[1], kind, name)
        self.assertEqual(self.count("written"), 0)

    def test_concurrent_transactions_are_separate(self):
        async def both(task):
            barrier = asyncio.Barrier(2)

            async def write(db, name):
                await pgqueue.enqueue_async(db, name, namespace=task.namespace)
                await asyncio.wait_for(barrier.wait(), PATIENCE)
                await db.execute("select 1 / %s", [int(name == "kept")])
                return await db.fetchone()

            steps = [task.steps.transaction(n, lambda db, n=n: write(db, n)) for n in ("kept", "undone")]
            kept, _ = await asyncio.gather(*steps, return_exceptions=True)
            async with task.transaction() as db:
                await task.set_progress(kept)
                await task.complete(db, await task.get_progress())

        for self.driver in "psycopg2", "psycopg":
            with self.working(both):
                self.assertEqual(self.result(self.enqueue("both", max_attempts=1)), [1])
        self.assertEqual((self.count("kept"), self.count("undone")), (2, 0))


class DjangoPool(Queue):
    def test_a_task_leaves_nothing_in_the_session(self):
        def change(_):
            with django.db.connections["pooled"].cursor() as cursor:
                cursor.execute("""select current_setting('timezone'), current_setting('work_mem'), pg_backend_pid(),
                    to_regclass('pg_temp.scratch')::text""")
                found = cursor.fetchone()
                cursor.execute("set timezone = 'UTC'; set work_mem = 77; create temp table if not exists scratch ()")
            return found

        async def change_async(task):
            return await sync_to_async(change)(task)

        configure_django()
        self.addCleanup(django.db.connections["pooled"].close_pool)
        with self.working(change, change_async):
            first, *others = (self.result(self.enqueue(name)) for name in ("change", "change_async", "change"))
        self.assertEqual(first[0], "Asia/Tokyo")
        self.assertEqual(others, [first, first])
