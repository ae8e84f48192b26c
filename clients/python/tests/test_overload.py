"""Tests heartbeats, and how a worker treats a slow or full server."""

import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, suppress
from types import SimpleNamespace
from unittest.mock import patch

from fixtures import PATIENCE, Queue, long
from relay import Relayed
from worker import Config
from worker.database import Database
from worker.lag import TICK, Lag
from worker.maintenance import Maintenance
from worker.pool import Pool

HEARTBEAT = "pgqueue.heartbeat"
RUNS = "select max(lease_number) from pgqueue.task where namespace = %s"


@long
class Heartbeats(Relayed):
    def setUp(self):
        super().setUp()
        self.settings["lease"] = 6
        self.gate, self.handling = threading.Event(), threading.Event()
        self.worker = self.enterContext(self.working(self.hold))
        self.addCleanup(self.gate.set)
        self.await_idle()

    def hold(self, task):
        self.handling.set()
        self.gate.wait(PATIENCE)
        task.check()

    def start(self):
        task_id = self.enqueue("hold")
        self.eventually(lambda: self.state(task_id) == "RUNNING 1")

    def finish(self):
        self.gate.set()
        self.assertEqual(self.outcome(), ("SUCCESSFUL", None))

    def test_a_slow_claim_delays_none_and_is_not_compared(self):
        def on_reply(_, text):
            if "hold" in text:
                answer.wait(PATIENCE)

        answer, self.relay.on_reply = threading.Event(), on_reply
        self.addCleanup(answer.set)
        self.enterContext(patch.object(Lag, "known", return_value=1))
        self.start()
        self.db.execute("update pgqueue.lease set server_started_at = 'epoch' where namespace = %s", [self.namespace])
        self.await_more(HEARTBEAT, 2)
        self.assertEqual(self.relay.count("lease_numbers"), 0)
        answer.set()
        self.eventually(lambda: "lease_numbers" in str(self.relay.listener()))
        self.finish()
        self.assertEqual((self.relay.count("hand_back"), self.value(RUNS, self.namespace)), (0, 1))

    def test_a_hung_listener_is_replaced_while_draining(self):
        self.enterContext(patch.object(Lag, "known", return_value=0))  # on a slow server, it would be kept
        self.start()
        self.assertTrue(self.handling.wait(PATIENCE))  # a stop during the claim would hand the task back
        hung = self.relay.listener()
        self.relay.on_request = lambda session, _: session is hung and self.relay.closed.wait()
        self.worker.stop()
        self.eventually(lambda: self.relay.listener() is not hung and HEARTBEAT in str(self.relay.listener()))
        self.assertEqual(self.leases(), 1)
        self.finish()

    def test_all_connections_die_after_a_slow_call(self):
        self.start()
        with ExitStack() as spares:
            for _ in range(8):
                spares.enter_context(self.worker._db.pool.connection())
        self.enterContext(patch.object(Lag, "known", return_value=3))
        dead = set(map(id, self.relay.sessions))
        self.relay.on_request = lambda session, _: id(session) in dead and self.relay.closed.wait()
        since = self.value("select now()")
        self.eventually(lambda: self.leases(f"renewed_at > '{since}'"))
        self.finish()
        self.assertEqual(self.value(RUNS, self.namespace), 1)

    def test_without_a_listener(self):
        def on_request(session, _):
            if 'listen "' in str(session):
                raise ConnectionResetError

        self.start()
        self.relay.on_request = on_request
        self.await_more(HEARTBEAT)
        since = self.value("select now()")
        self.eventually(lambda: self.leases(f"renewed_at > '{since}'"))
        self.finish()
        self.assertEqual(self.leases(), 1)


class Connections(Queue):
    def setUp(self):
        super().setUp()
        self.database = self.enterContext(closing(Database(self.config())))

    def pid(self, _=None):
        return self.database.query("select pg_backend_pid() as pid", [])[0].pid

    def test_calls_to_a_slow_server_share_one(self):
        with patch.object(Lag, "known", return_value=3), ThreadPoolExecutor(8) as threads:
            self.assertEqual(len(set(threads.map(self.pid, range(50)))), 1)

    def test_an_outcome_that_waits_for_a_lock_is_no_lag(self):
        self.enqueue("bool")
        [lease] = self.database.call("open_lease", {"worker": "test"}, "r")
        [run] = self.database.call("claim", {"lease_id": lease.r}, "id as task_id, lease_number")
        with ThreadPoolExecutor() as threads, self.db.transaction():
            self.db.execute("select pgqueue.guard(%s, %s, namespace => %s)", [*run, self.namespace])
            outcome = threads.submit(self.database.call, "complete", run._asdict())
            self.eventually(self.database.lag.suspected)
        self.assertEqual((outcome.result(), self.database.lag.known()), ([("OK",)], 0))

    def test_an_urgent_call_keeps_its_timeout(self):
        with patch.object(Lag, "stretch", return_value=10**6), self.database.pool.connection(urgent=True) as connection:
            self.assertRaises(self.database.driver.errors, connection.query, "select pg_sleep(5)", [], TICK)

    def test_a_statement_timeout_closes_none(self):
        pid = self.pid()
        with self.assertRaisesRegex(Exception, "statement timeout"):
            self.database.query("set local statement_timeout = 1; select pg_sleep(60)", [])
        self.assertEqual(self.pid(), pid)

    def test_a_full_disk_closes_none(self):
        pid = self.pid()
        self.assertRaisesRegex(Exception, "disk_full", self.database.query, "do $$ begin raise disk_full; end $$", [])
        self.assertEqual(self.pid(), pid)

    def test_a_failed_commit_does_not_fail_the_next_call(self):
        sql = "create temp table t (n int unique initially deferred); insert into t values (1), (1)"
        self.assertRaisesRegex(Exception, "duplicate key", self.database.query, sql, [])
        self.assertTrue(self.pid())

    def test_only_costly_failures_back_off(self):
        def attempts(message):
            with patch.object(self.database.driver, "connect", side_effect=OSError(message)) as connect:
                for _ in range(200):
                    clock.return_value += 0.1
                    with suppress(OSError):
                        self.pid()
            return connect.call_count

        clock = self.enterContext(patch("worker.backoff.monotonic", return_value=0))
        self.assertEqual(attempts("connection refused"), 200)
        self.assertIn(attempts("sorry, too many clients already"), range(8, 16))
        clock.return_value += 4
        self.assertTrue(self.pid())


@long
class ConnectionsWithPsycopg2(Connections):
    driver = "psycopg2"


class Slowness(unittest.TestCase):
    def setUp(self):
        def sleep(seconds):
            self.now += seconds + self.gil_wait

        self.now = self.gil_wait = 0
        self.enterContext(patch.multiple("worker.lag", monotonic=lambda: self.now, sleep=sleep))
        self.enterContext(patch("worker.maintenance.monotonic", lambda: self.now))
        self.lag = Lag()

    def lag_after(self, seconds, request="", reply=""):
        def call():
            while self.now < end - TICK / 2:
                self.lag.clock.tick()
            return [(reply,)]

        end = self.now + seconds
        self.lag.measure(call, [request])
        return round(self.lag.known(), 1)

    def test_a_lag_lasts_until_a_later_reply(self):
        self.assertEqual([self.lag_after(seconds) for seconds in (0, 2, 0)], [0, 2, 2])
        self.now += 11
        self.assertTrue(self.lag.known())
        self.assertEqual(self.lag_after(0), 0)

    def test_timeouts_grow_with_the_lag(self):
        for seconds, factor in (0, 1), (0.8, 1), (2, 2), (9, 3):
            self.lag_after(seconds)
            self.assertAlmostEqual(self.lag.stretch(10), factor)

    def test_a_hung_call_ends_a_lag_that_cannot_explain_it(self):
        self.lag_after(0)
        for seconds, remembered in (0.8, False), (2, True):
            self.lag_after(seconds)
            self.now += 10
            Pool(Config("", ["default"]), 10, self.lag).distrust()
            self.assertEqual(bool(self.lag.known()), remembered)

    def test_distance_size_and_the_gil_are_no_lag(self):
        self.assertEqual(self.lag_after(0.8), 0)
        self.assertEqual(self.lag_after(5, request="x" * 10**6), 0)
        self.assertEqual(self.lag_after(5, reply="x" * 10**6), 0)
        self.lag_after(0)
        for self.gil_wait in 0.3, 5:
            self.assertEqual(self.lag_after(10 * self.gil_wait), 0)

    def test_a_late_job_is_taken_over_only_if_it_stays_late(self):
        maintenance = Maintenance(SimpleNamespace(lag=self.lag), threading.Event())

        def taken(*overdue):
            maintenance.report(overdue)
            return {job for job, event in maintenance._overdue.items() if event.is_set()}

        self.assertEqual(taken("reap"), {"reap"})
        self.lag_after(1.5)
        self.assertEqual(taken("wake", "prune") | taken("wake"), {"reap"})
        self.now += 21
        self.assertEqual(taken("wake", "prune"), {"reap", "wake"})
