"""L42 and L43: what a handler keeps reaches no other task's connection, and a rollback is never a success."""

import asyncio
import gc
import logging
import sys
import threading
import warnings
import weakref
from contextlib import ExitStack, suppress
from importlib import import_module
from unittest.mock import patch

import django.db.transaction
import psycopg2.extras

import leftovers
import worker as pgqueue
from fixtures import PATIENCE, Queue, configure_django, long
from worker import drivers

PID = "select pg_backend_pid()"


def fetch(cursor, sql, params=None):
    cursor.execute(sql, params)
    return cursor.fetchone()[0]


class Traced:
    """Like the proxies that tracers put around a connection."""

    def __init__(self, wrapped, calls):
        vars(self).update(__wrapped__=wrapped, calls=calls)

    def __getattr__(self, name):
        return getattr(self.__wrapped__, name)

    def __setattr__(self, name, value):
        object.__setattr__(self, name, value) if name == "__wrapped__" else setattr(self.__wrapped__, name, value)

    def cursor(self, *args, **kwargs):
        self.calls.append(threading.current_thread())
        return self.__wrapped__.cursor(*args, **kwargs)


class Writes(Queue):
    def setUp(self):
        super().setUp()
        self.table = f"rows_{self.namespace}"
        self.db.execute(f"create table {self.table} (n int)")
        self.addCleanup(self.db.execute, f"drop table {self.table}")

    def rows(self):
        return self.value(f"select coalesce(array_agg(n order by n), '{{}}') from {self.table}")

    def collect_quickly(self):
        self.enterContext(patch.object(sys, "unraisablehook", lambda _: None))  # leftovers fail as they are collected
        self.enterContext(warnings.catch_warnings(action="ignore", category=ResourceWarning))
        self.enterContext(patch.object(logging.getLogger("psycopg"), "handlers", [logging.NullHandler()]))
        gc.freeze()
        self.addCleanup(gc.collect)
        self.addCleanup(leftovers.kept.clear)
        self.addCleanup(gc.unfreeze)

    def run_among_leftovers(self, write, leave, kinds):
        self.collect_quickly()
        tasks = leftovers.mix(kinds)
        requests = [pgqueue.Request("write" if isinstance(t, int) else "leave", t, max_attempts=1) for t in tasks]
        pgqueue.enqueue_many(self.db, requests, namespace=self.namespace)
        with self.working(write, leave):
            for _ in tasks:
                self.outcome()
        sql = "select count(*) from pgqueue.task where namespace = %s and name = 'write' and status = 'SUCCESSFUL'"
        seed = f"with PGQUEUE_TEST_SEED={leftovers.SEED}"
        self.assertEqual(self.value(sql, self.namespace), leftovers.TASKS, seed)
        self.assertEqual(self.rows(), list(range(leftovers.TASKS)), seed)


class Leftovers(Writes):
    def test_writes_survive_every_leftover(self):
        kinds = leftovers.of_driver(self.driver)

        def write(task):
            with task.transaction() as cursor:
                cursor.execute("do $$ begin raise notice 'for any callback'; end $$")
                leftovers.disturb()
                cursor.execute(f"insert into {self.table} values (%s)", [task.payload])
                leftovers.disturb()
                fetch(cursor, PID)

        def leave(task):
            kind, way = task.payload
            with task.transaction() as cursor:
                use = kinds[kind](cursor)
            leftovers.leave(use, way)

        # A stream keeps its commit waiting for a third of the lease, so it has a test of its own.
        self.settings = {"concurrency": 10}
        self.run_among_leftovers(write, leave, [kind for kind in kinds if kind != "stream"])

    def test_an_async_task_cannot_use_or_interrupt_a_later_transaction(self):
        async def first(task):
            async with task.transaction() as cursor:
                kept.append(cursor)

        async def second(task):
            async with task.transaction() as cursor:
                await cursor.execute(f"insert into {self.table} values (1)")
                running, cancelled = threading.Event(), threading.Event()
                late = asyncio.create_task(kept[0].run_sync(lambda _: (running.set(), cancelled.wait(PATIENCE))))
                await asyncio.to_thread(running.wait, PATIENCE)
                late.cancel()
                await asyncio.sleep(0)
                cancelled.set()
                await asyncio.wait([late])
                with self.assertRaisesRegex(Exception, "closed"):
                    await kept[0].run_sync(pgqueue.enqueue, "late")

        kept, self.settings = [], {"concurrency": 1}
        with self.working(first, second):
            for name in "first", "second":
                self.result(self.enqueue(name, max_attempts=1))
        self.assertEqual(self.rows(), [1])

    def test_ordinary_tasks_share_their_connections(self):
        def ordinary(task):
            with task.transaction() as cursor:
                options = {"cursor_factory": psycopg2.extras.RealDictCursor} if self.driver == "psycopg2" else {}
                other = cursor.connection.cursor(**options)
                params = [["a"], psycopg2.extras.Json({}) if self.driver == "psycopg2" else "{}"]
                other.execute("select %s::text[], %s::jsonb", params)
                pgqueue.enqueue(cursor, "next", queue="other", resource_keys=["a"], namespace=self.namespace)
                pid = fetch(cursor, PID)
            self.assertEqual(len(other.fetchall()), 1)  # psycopg 3 decodes the array only now
            self.assertTrue(cursor.connection.closed)
            self.assertEqual(cursor.connection.info.dbname, self.db.info.dbname)
            return [pid, task.steps.transaction("step", lambda cursor: fetch(cursor, PID))]

        self.without_garbage_collection()
        self.settings = {"concurrency": 4}
        ids = [self.enqueue("ordinary") for _ in range(100)]
        with self.working(ordinary):
            pids = {pid for task_id in ids for pid in self.result(task_id)}
        self.assertLessEqual(len(pids), 4 + 6)  # the worker's own calls take turns on the same connections

    def test_a_connection_in_a_local_variable_is_reused(self):
        def local(task):
            pids = []
            for _ in range(3):
                with task.transaction() as cursor:
                    connection = cursor.connection
                    pids.append(fetch(connection.cursor(), PID))
            return pids

        with self.working(local):
            pids = {pid for _ in range(20) for pid in self.result(self.enqueue("local"))}
        self.assertLess(len(pids), 10)

    def test_a_statement_is_prepared_once_for_each_connection_or_backend(self):
        def prepare(task):
            with task.transaction() as cursor:
                if (connection := cursor.connection) not in connections:
                    cursor.execute(sql.SQL("PREPARE {} AS select 1").format(sql.Identifier("A b")))
                    connection.cursor().execute(" prepare Two (int) as select $1; prepare three as select 3")
                    connections.add(connection)
                if (pid := fetch(cursor, PID)) not in backends:
                    cursor.execute("prepare four as select 4")
                    backends.add(pid)
                return [fetch(cursor, f"execute {name}") for name in ('"A b"', "two(2)", "three", "four")]

        sql, connections, backends = import_module(f"{self.driver}.sql"), weakref.WeakSet(), set()
        with self.working(prepare):
            for _ in range(20):
                self.assertEqual(self.result(self.enqueue("prepare", max_attempts=1)), [1, 2, 3, 4])
        self.assertLess(len(backends), 10)

    def test_a_tracer_sees_the_queries_and_keeps_the_connection(self):
        def traced(task):
            with task.transaction() as cursor:
                return fetch(cursor, PID), threading.current_thread() in calls

        driver, calls = drivers.load(self.driver), []
        connect = driver.connect
        self.enterContext(patch.object(driver, "connect", lambda params: Traced(connect(params), calls)))
        with self.working(traced):
            pids, seen = zip(*(self.result(self.enqueue("traced")) for _ in range(20)), strict=True)
        self.assertTrue(all(seen))
        self.assertLess(len(set(pids)), 10)

    def test_a_statement_that_fails_just_before_the_commit(self):
        def late(task):
            def fail(cursor):
                with suppress(Exception):
                    cursor.execute("select 1 / (pg_advisory_xact_lock(%s) is null)::int", [key])

            with task.transaction() as cursor:
                cursor.execute(f"insert into {self.table} values (1)")
                threading.Thread(target=fail, args=[cursor.connection.cursor()]).start()
                self.eventually(lambda: self.value(waiting, key))
                leaving.set()

        key, leaving = self.value(PID), threading.Event()
        waiting = "select count(*) from pg_locks where locktype = 'advisory' and objid = %s and not granted"
        self.value("select pg_advisory_lock(%s)", key)
        self.enqueue("late", max_attempts=1)
        with self.working(late):
            leaving.wait(PATIENCE)
            self.value("select pg_advisory_unlock(%s)", key)
            status, error = self.outcome()
        self.assertEqual((status, self.rows()), ("FAILED", []))
        self.assertRegex(str(error), "rolled back")


@long
class Psycopg2Leftovers(Leftovers):
    driver = "psycopg2"


class Streams(Writes):
    def test_a_suspended_stream_fails_its_transaction_instead_of_hanging(self):
        def stream(task):
            def begin(cursor):
                kept.append(leftovers.stream(cursor))

            if task.payload == "step":
                task.steps.transaction("step", begin)
            with task.transaction() as cursor:
                begin(cursor)

        kept, self.settings = [], {"lease": 3}
        for way in "step", "transaction":
            self.enqueue("stream", way, max_attempts=1)
        with self.working(stream):
            for status, error in self.outcome(), self.outcome():
                self.assertEqual(status, "FAILED")
                self.assertRegex(str(error), "still in use")


@long
class DjangoPool(Writes):
    def test_writes_survive_every_leftover(self):
        kinds = leftovers.of_driver("psycopg")

        def write(task):
            with django.db.transaction.atomic("pooled"), django.db.connections["pooled"].cursor() as cursor:
                cursor.execute(f"insert into {self.table} values (%s)", [task.payload])
                leftovers.disturb()

        def leave(task):
            kind, way = task.payload
            leftovers.leave(kinds[kind](django.db.connections["pooled"].cursor()), way)

        configure_django()
        self.addCleanup(django.db.connections["pooled"].close_pool)
        self.settings = {"concurrency": 10}
        self.run_among_leftovers(write, leave, kinds)

    def test_the_setup_of_a_backend_survives_the_reset(self):
        def configure(connection, session):
            session.execute("set app.setup = 'on'")

        def read(_):
            return fetch(django.db.connections["pooled"].cursor(), "select current_setting('app.setup')")

        configure_django()
        for method in "_configure_connection", "_configure_role":
            django.db.connections["pooled"].close_pool()  # it would keep the original method
            with ExitStack() as stack:
                stack.callback(django.db.connections["pooled"].close_pool)
                stack.enter_context(patch.object(type(django.db.connections["pooled"]), method, configure))
                stack.enter_context(self.working(read))
                self.assertEqual([self.result(self.enqueue("read", max_attempts=1)) for _ in range(2)], ["on", "on"])
