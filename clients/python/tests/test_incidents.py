"""Tests outages, stops and failures where the conformance test does not: in async handlers, and at exact moments."""

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import asynccontextmanager, closing
from unittest.mock import patch

import asyncpg
import psycopg_pool
import sqlalchemy

import worker as pgqueue
from fixtures import PATIENCE, URL, Queue
from worker.connector import Connector
from worker.database import Database
from worker.testing import TestTask


class Outages(Queue):
    def setUp(self):
        super().setUp()
        self.down, params = False, self.config().connect_params

        def connect_params():
            if self.down:
                raise ConnectionRefusedError("the server is down")
            return params()

        self.settings = {"connect_params": connect_params}
        self.connecting, connect = threading.Lock(), Connector.connect

        def connect_in_turn(*args):
            with self.connecting:
                return connect(*args)

        self.enterContext(patch.object(Connector, "connect", connect_in_turn))

    def disconnect(self):
        sql = "select count(pg_terminate_backend(pid)) from pg_stat_activity where application_name = %s"
        with self.connecting:  # a connection that is being opened would survive the outage
            self.down = True
        self.eventually(lambda: not self.value(sql, self.namespace))

    def test_a_transaction_waits_for_the_server(self):
        async def write(task):
            self.disconnect()
            async with task.transaction() as db:
                await task.complete(db)

        with self.working(write), self.assertLogs("pgqueue") as logs:
            task_id = self.enqueue("write", max_attempts=1)
            self.eventually(lambda: sum(task_id in line for line in logs.output) >= 2)
            self.down = False
            self.assertEqual(self.outcome(), ("SUCCESSFUL", None))

    def test_a_denied_call_replaces_the_idle_connections(self):
        """They may have the same revoked role, and would each fail a task."""
        db = self.enterContext(closing(Database(self.config())))
        with db.pool.connection() as first, db.pool.connection() as second:
            pass
        with self.assertRaisesRegex(Exception, "insufficient_privilege"):
            db.query("do $$ begin raise insufficient_privilege; end $$", [])
        with db.pool.connection() as connection:
            self.assertNotIn(connection, (first, second))

    def test_a_stop_waits_for_the_server(self):
        self.settings["grace"] = PATIENCE
        with self.working(repr) as worker, self.assertLogs("pgqueue") as logs:
            self.enqueue("repr")
            self.assertEqual(self.outcome(), ("SUCCESSFUL", None))
            self.disconnect()
            worker.stop()
            self.eventually(lambda: any("close_lease: retrying" in line for line in logs.output))
            self.down = False
        sql = "select count(*) from pgqueue.lease where namespace = %s and closed_at is null"
        self.assertEqual(self.value(sql, self.namespace), 0)

    def test_an_idle_worker_stops_without_the_server(self):
        self.settings["grace"] = 0.1
        with self.assertLogs("pgqueue") as logs, self.working(repr) as worker:
            self.eventually(lambda: worker.health().running)
            self.disconnect()
        self.assertIn("left to expire", str(logs.output))


class Results(Queue):
    def test_a_pool_outlasts_a_lost_connection(self):
        def with_psycopg():
            with psycopg_pool.ConnectionPool(URL, min_size=1, open=True) as pool:
                pgqueue.await_result(pool, task_id, **options)

        def with_sqlalchemy():
            engine = sqlalchemy.create_engine("postgresql+psycopg://", creator=lambda: pgqueue.connect(URL, "psycopg"))
            self.addCleanup(engine.dispose)
            pgqueue.await_result(engine, task_id, **options)

        async def with_asyncpg():
            async with asyncpg.create_pool(URL, min_size=1) as pool:
                await pgqueue.await_result_async(pool, task_id, **options)

        options = {"timeout": PATIENCE, "namespace": self.namespace}
        disconnect = """select count(pg_terminate_backend(pid)) from pg_locks
            where not granted and pg_backend_pid() = any (pg_blocking_pids(pid))"""
        for wait in with_psycopg, with_sqlalchemy, lambda: asyncio.run(with_asyncpg()):
            task_id = self.enqueue("t")
            with ThreadPoolExecutor() as threads, self.db.transaction():
                self.db.execute("lock pgqueue.task")
                waiting = threads.submit(wait)
                self.eventually(lambda: self.value(disconnect))
                self.value("select pgqueue.cancel(%s, namespace => %s)", task_id, self.namespace)
            self.assertRaisesRegex(pgqueue.Unsuccessful, "DISCARDED", waiting.result)

    def test_a_pool_that_never_connects_fails(self):
        def refuse():
            raise ConnectionRefusedError

        engine = sqlalchemy.create_engine("postgresql+psycopg://", creator=refuse)
        self.assertRaises(ConnectionRefusedError, pgqueue.await_result, engine, self.enqueue("t"), timeout=PATIENCE)


class Stops(Queue):
    def test_while_connecting(self):
        def connect_params():
            worker.stop()
            answered.wait()
            raise ConnectionRefusedError

        answered = threading.Event()
        for shutdown in 0.1, PATIENCE:  # first the server is silent, and then it refuses
            self.settings = {"connect_params": connect_params, "shutdown": shutdown}
            worker = pgqueue.Worker(self.config(), {"t": repr})
            with self.assertNoLogs("pgqueue", "ERROR"):
                worker.run()
            answered.set()

    def test_while_the_lifespan_starts(self):
        @asynccontextmanager
        async def lifespan():
            worker.stop()
            try:
                yield await asyncio.Event().wait()
            finally:
                ended.set()

        self.settings, ended, task_id = {"shutdown": 0.1}, threading.Event(), self.enqueue("t")
        worker = pgqueue.Worker(self.config(), {"t": repr}, lifespan=lifespan)
        worker.run()
        self.assertEqual((ended.is_set(), self.state(task_id)), (True, "READY 0"))

    def test_the_end_of_asyncio_run_costs_no_attempt(self):
        async def forever(_):
            started.set()
            await asyncio.Event().wait()

        async def application():
            running = asyncio.create_task(pgqueue.Worker(self.config(), {"t": forever}).run_async())
            await asyncio.wait_for(started.wait(), PATIENCE)
            return running

        started, task_id = asyncio.Event(), self.enqueue("t", max_attempts=1)
        self.assertTrue(asyncio.run(application()).cancelled())
        self.assertEqual(self.state(task_id), "READY 0")


class Failures(Queue):
    def test_log(self):
        async def bug(_):
            return {}["email"]

        async def slow(_):
            await asyncio.Event().wait()

        async def unwanted(_):
            raise pgqueue.Discard

        async def large(_):
            return "x" * (2 << 20)

        async def late(task):
            async with task.transaction() as db:
                await task.complete(db)
            raise KeyError

        with self.working(bug, slow, unwanted, large, late):
            for name, options, levels, text in [
                ("bug", {"max_attempts": 2, "backoff": 0.01}, ["WARNING", "ERROR"], "KeyError: 'email'.*in bug"),
                ("slow", {"timeout": 0.5}, ["ERROR"], "Timeout"),
                ("unwanted", {}, ["WARNING"], "Discard.*in unwanted"),
                ("large", {"max_attempts": 9}, ["ERROR"], "cannot be stored"),
                ("late", {}, ["WARNING"], "stays successful.*in late"),
            ]:
                with self.assertLogs("pgqueue") as logs:
                    task_id = self.enqueue(name, **{"max_attempts": 1, **options})
                    for _ in levels:
                        self.outcome()
                for level, line in zip(levels, [line for line in logs.output if ") failed" in line], strict=True):
                    self.assertRegex(line, f"(?s)^{level}.*{task_id}.*{text}")

    def test_a_drain_logs_lost_tasks(self):
        task_id = self.enqueue("t", max_attempts=1)
        lease = self.value("select pgqueue.open_lease('dead', namespace => %s)", self.namespace)
        self.value("select id from pgqueue.claim(%s, namespace => %s)", lease, self.namespace)
        self.db.execute("update pgqueue.lease set expires_at = now() - interval '1 hour' where id = %s", [lease])
        self.settings = {"exit_when_empty": True}
        with self.assertLogs("pgqueue", "ERROR") as logs:
            pgqueue.Worker(self.config(), {"t": repr}).run()
        [line] = logs.output
        self.assertIn("1 task(s) are LOST", line)
        self.assertEqual(self.state(task_id), "LOST 1")


class Runs(Queue):
    def test_a_task_does_not_start_beside_its_earlier_run(self):
        def deaf(task):
            events.append("start")
            if len(events) == 1:
                sql = "select pgqueue.hand_back(array[%s::uuid], array[%s::int], %s)"
                self.db.execute(sql, [task.id, task.lease_number, task.namespace])
                self.eventually(lambda: len(events) > 1 or isinstance(task.reason, pgqueue.LeaseLost))
            events.append("end")

        events = []
        with self.working(deaf):
            self.enqueue("deaf")
            self.assertEqual(self.outcome(), ("SUCCESSFUL", None))
        self.assertEqual(events, ["start", "end"] * 2)

    def test_usage_skips_a_missing_key_and_survives_a_rollback(self):
        async def spend(task):
            async with task.transaction():
                await task.report_usage({"llm": 1, "newer": 5})
                raise pgqueue.Discard

        self.value("select pgqueue.declare_scope('llm', rate => 100, per => '1 h', namespace => %s)", self.namespace)
        with self.working(spend), self.assertLogs("pgqueue") as logs:
            for _ in range(2):  # the second fits only after the first one's report
                self.enqueue("spend", resource_keys=["llm"], resource_costs={"llm": 90})
                self.assertEqual(self.outcome()[0], "DISCARDED")
        self.assertEqual(sum("usage of 'newer'" in line for line in logs.output), 1)
        task = TestTask(spend)
        task.run()
        self.assertEqual(task.usage, {"llm": 1, "newer": 5})

    def test_os_dup_rejects_sockets_as_on_windows(self):
        with patch("os.dup", side_effect=OSError), self.working(bool):
            self.assertTrue(self.result(self.enqueue("bool")))
