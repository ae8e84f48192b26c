"""Tests what counts as an outage, and that a worker repeats no finished work after one."""

import asyncio
import json
import re
import socket
import struct
import threading
import unittest
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from importlib import import_module
from itertools import islice
from pathlib import Path
from typing import Any
from unittest.mock import patch

import asyncpg
import psycopg
import psycopg2

import worker as pgqueue
from fixtures import PATIENCE, configure_django
from relay import Relayed
from worker.backoff import growing_pauses
from worker.connection import Connection
from worker.connector import FULL
from worker.delivery import Delivery
from worker.errors import is_bad_value, is_transient
from worker.loop import spawn

VECTORS = Path(__file__).parents[3] / "integration/testdata/outage_vectors.json"


def message(kind: bytes, body: bytes) -> bytes:
    return kind + struct.pack("!i", len(body) + 4) + body


@contextmanager
def failing_server(code: str, severity: str, routine: str = "") -> Iterator[str]:
    """Yields the URL of a server that answers a query with this error, in another language, and stays connected."""

    def serve() -> None:
        with server.accept()[0] as client, suppress(OSError):
            client.recv(1 << 16)
            settings = "client_encoding\0UTF8", "server_version\00015.0", "DateStyle\0ISO"
            greeting = b"".join(message(b"S", f"{setting}\0".encode()) for setting in settings)
            client.sendall(message(b"R", bytes(4)) + greeting + message(b"Z", b"I"))
            while client.recv(1 << 16).startswith(b"Q"):
                error = f"SFEHLER\0V{severity}\0C{code}\0Mfailed\0R{routine}\0\0"
                client.sendall(message(b"E", error.encode()) + message(b"Z", b"I"))

    with socket.create_server(("127.0.0.1", 0)) as server:
        spawn(serve)
        yield f"postgres://test@127.0.0.1:{server.getsockname()[1]}/test?sslmode=disable"


def query(driver: Any, url: str) -> None:
    with closing(driver.connect(url, gssencmode="disable")) as db:
        db.autocommit = True
        db.cursor().execute("select")


class Rule(unittest.TestCase):
    def test_the_shared_cases(self) -> None:
        async def query_async(url: str) -> None:
            db = await asyncpg.connect(url)
            try:
                await db.execute("select")
            finally:
                db.terminate()

        for case in json.loads(VECTORS.read_text())["cases"]:
            for driver in psycopg, psycopg2, asyncpg:
                with self.subTest(driver=driver.__name__, **case):
                    with (
                        failing_server(case["code"], case["severity"]) as url,
                        self.assertRaisesRegex(Exception, "failed") as raised,
                    ):
                        asyncio.run(query_async(url)) if driver is asyncpg else query(driver, url)
                    self.assertEqual(is_transient(raised.exception), case["outage"])
                    self.assertFalse(case["outage"] and is_bad_value(raised.exception))

    def test_a_limit_of_the_server_is_no_bad_value(self) -> None:
        for driver in psycopg, psycopg2:
            for case in json.loads(VECTORS.read_text())["limits"]:
                routine = case["routine"]
                with failing_server("54000", "ERROR", routine) as url, self.assertRaises(driver.Error) as raised:
                    query(driver, url)
                self.assertEqual(is_bad_value(raised.exception), case["refused"], routine)

    def test_errors_without_a_reply(self) -> None:
        for driver in psycopg, psycopg2:
            self.assertTrue(is_transient(driver.OperationalError("server closed the connection unexpectedly")))
            self.assertFalse(is_transient(driver.ProgrammingError("can't adapt type")))

    def test_supavisor_is_full(self) -> None:
        for text in "Max client connections reached", "(EMAXCONN) max client connections reached, limit: 200":
            self.assertRegex(text, FULL)

    def test_pauses_grow_to_a_limit(self) -> None:
        with patch("random.uniform", max):
            self.assertEqual(list(islice(growing_pauses(0.3), 5)), [0.05, 0.1, 0.2, 0.3, 0.3])


class Retries(Relayed):
    def setUp(self) -> None:
        super().setUp()
        self.failing: str | None = None  # part of the statements that fail, as on a full disk
        self.failures = 0
        self.runs: list[str] = []
        query = Connection.query

        def failing_query(connection: Connection, sql: str, params: list[object], timeout: float) -> list[Any]:
            if self.failing is not None and self.failing in sql:
                self.failures += 1
                sql, params = "do $$ begin raise disk_full; end $$", []
            return query(connection, sql, params, timeout)

        self.enterContext(patch.object(Connection, "query", failing_query))

    def test_a_save_outlasts_the_length_of_the_lease_and_a_timeout(self) -> None:
        def charge(task: pgqueue.Task) -> None:
            tasks.append(task)
            task.steps.run("charge", self.runs.append)

        tasks: list[pgqueue.Task] = []
        self.settings["lease"], self.failing = 3, "save_step"
        with self.working(charge):
            self.enqueue("charge", timeout=2)
            self.eventually(lambda: self.failures and tasks[0].reason)
            self.await_more("pgqueue.heartbeat", 3)
            self.failing = None
            self.assertEqual(self.outcome(), ("SUCCESSFUL", None))
        self.assertEqual(len(self.runs), 1)

    def test_a_save_that_always_times_out_fails_the_attempt(self) -> None:
        def charge(task: pgqueue.Task) -> None:
            task.steps.run("charge", self.runs.append)

        def slow_save(connection: Connection, sql: str, params: list[object], timeout: float) -> list[Any]:
            sql = sql.replace("from pgqueue.save_step", "from pg_sleep(3600), pgqueue.save_step")
            return query(connection, sql, params, timeout)

        query, self.settings["lease"] = Connection.query, 3
        with patch.object(Connection, "query", slow_save), self.working(charge):
            self.enqueue("charge", max_attempts=1)
            status, error = self.outcome()
        self.assertEqual(status, "FAILED")
        self.assertIn("statement timeout", str(error))

    def test_an_outcome_is_offered_after_the_lease_is_lost(self) -> None:
        def charge(task: pgqueue.Task) -> None:
            self.runs.append(task.id)
            self.failing = ""

        self.settings["lease"] = 2
        with self.working(charge), self.assertLogs("pgqueue") as logs:
            task_id = self.enqueue("charge", max_attempts=1)
            self.eventually(lambda: any("is lost" in line for line in logs.output))
            self.failing = "pgqueue.complete"
            self.eventually(lambda: self.state(task_id) == "LOST 1")
            self.failing = None
            self.assertEqual(self.outcome(), ("SUCCESSFUL", None))
        self.assertEqual((self.state(task_id), self.runs), ("SUCCESSFUL 1", [task_id]))

    def test_nothing_is_reclaimed_right_after_the_lease_is_lost(self) -> None:
        self.settings["lease"] = 3600
        with patch("worker.worker.MAX_REAP_DELAY", 3600), self.working(bool) as worker:
            self.await_idle()
            self.assertTrue(worker._may_reap())
            (lost := worker._leases[0]).expires_at = 0
            self.assertFalse(worker._may_reap())
            task_id = self.enqueue("other")
            dead = self.value("select pgqueue.open_lease('dead', namespace => %s)", self.namespace)
            self.value("select id from pgqueue.claim(%s, namespace => %s)", dead, self.namespace)
            worker._wake.set()
            self.eventually(lambda: worker._leases[:1] not in ([], [lost]))
            with patch.object(worker._maintenance, "_may_reap", side_effect=worker._may_reap) as asked:
                self.eventually(lambda: asked.call_count)  # a round that began earlier has ended
                self.db.execute("update pgqueue.lease set expires_at = now() - interval '1 h' where id = %s", [dead])
                self.eventually(lambda: asked.call_count >= 3)
            self.assertEqual(self.state(task_id), "RUNNING 1")
            worker._db.outage_at -= 3600
            self.eventually(lambda: self.state(task_id) == "READY 1")

    def test_nothing_is_reclaimed_right_after_a_short_outage(self) -> None:
        self.settings["lease"] = 3600
        with patch("worker.worker.MAX_REAP_DELAY", 3600), self.working(bool) as worker:
            self.await_idle()
            self.assertTrue(worker._may_reap())
            self.failing = "pgqueue.heartbeat"
            (lease := worker._leases[0]).renew_now()
            self.eventually(lambda: self.failures > 1)
            self.failing = None
            self.assertEqual((lease.held(), worker._may_reap()), (True, False))

    def test_a_drain_reclaims_nothing_right_after_an_outage(self) -> None:
        self.settings["exit_when_empty"] = True
        with patch.object(pgqueue.Worker, "_may_reap", return_value=False), self.working(bool):
            self.eventually(lambda: self.relay.count("reap_lost") or self.relay.count("poll") > 5)
        self.assertEqual(self.relay.count("reap_lost"), 0)

    def test_a_shutdown_does_not_wait_for_the_end_of_an_outage(self) -> None:
        def charge(_: pgqueue.Task) -> None:
            self.failing = ""

        self.settings |= {"shutdown": 0.1, "grace": 0.1, "lease": 3600}
        with self.assertRaisesRegex(Exception, "disk_full"), self.working(charge) as worker:
            self.enqueue("charge")
            self.eventually(lambda: self.failures)
        self.eventually(lambda: not worker._running())

    def test_a_stopped_task_is_no_orphan(self) -> None:
        def stopped(task: pgqueue.Task) -> None:
            task.stop(pgqueue.Shutdown())
            self.runs.append(task.id)
            task.check()

        def hold(_: pgqueue.Task) -> None:
            gate.wait(PATIENCE)

        gate = threading.Event()
        self.enqueue("hold")
        self.enqueue("stopped")
        with self.working(stopped, hold) as worker:
            self.eventually(lambda: self.runs and len(worker._running()) == 1)
            worker._leases[0].retire()
            self.await_more("pgqueue.heartbeat", 2)
            worker.stop()
            gate.set()
        self.assertEqual((self.relay.count("hand_back"), len(self.runs)), (0, 1))


class Messages(Relayed):
    def test_poolers_can_pass_each_one_on(self) -> None:
        def write(task: pgqueue.Task) -> None:
            with import_module("django.db").connection.cursor() as cursor:
                cursor.execute("select")
            with task.transaction() as cursor:
                kept = cursor.connection  # with psycopg2, it is reset after the handler
                kept.cursor().execute("select")

        def spy(connection: Connection, sql: str, params: list[object], timeout: float) -> list[Any]:
            sent.add(sql)
            # A pooler gives its client another process ID than the server's.
            return query(connection, sql.replace("pg_catalog.pg_backend_pid() as pid", "0 as pid"), params, timeout)

        configure_django()
        sent: set[str] = set()
        query = Connection.query
        for self.driver in "psycopg", "psycopg2":
            with patch.object(Connection, "query", spy), self.working(write):
                self.await_idle()
                self.enqueue("write")
                self.assertEqual(self.outcome(), ("SUCCESSFUL", None))
        self.assertGreaterEqual(sum("reset all" in sql for sql in sent), 3)
        for sql in sent:
            self.assertNotRegex(re.sub(r"(?s)\$\$.*?\$\$", "", sql), r"(^|;)\s*(re)?set\s(?!transaction)|^\s*begin")

    def test_a_transaction_needs_no_privilege_on_plpgsql(self) -> None:
        def write(task: pgqueue.Task) -> None:
            for _ in range(2):
                with task.transaction() as cursor:
                    cursor.execute("select current_setting('app.tenant', true), set_config('app.tenant', 'a', false)")
                    self.assertFalse(cursor.fetchone()[0])

        role = f"worker_{self.namespace}"
        self.db.execute(f"create role {role}; revoke usage on language plpgsql from public")
        self.addCleanup(self.db.execute, f"drop owned by {role}; drop role {role}")
        self.addCleanup(self.db.execute, "grant usage on language plpgsql to public")
        self.value("select pgqueue.grant_worker(%s, %s)", role, self.namespace)
        self.addCleanup(self.value, "select pgqueue.revoke_grants(%s, %s)", role, self.namespace)
        self.settings["connect_params"]["options"] = f"-c role={role}"
        self.enqueue("write")
        with self.working(write) as worker:
            self.assertEqual(self.outcome(), ("SUCCESSFUL", None))
            with worker._db.pool.connection() as connection:
                self.assertFalse(Delivery(worker._db)._shares_session(connection))
