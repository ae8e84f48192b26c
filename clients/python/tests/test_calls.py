"""Tests which polls a worker saves and which it still makes, directly and through PgBouncer."""

import itertools
import os
import shutil
import subprocess
import tempfile
import threading
import time
from contextlib import closing, contextmanager
from pathlib import Path
from unittest.mock import PropertyMock, patch

import psycopg

import worker as pgqueue
from fixtures import URL, long
from relay import Relayed
from worker.database import Database
from worker.lease import Lease
from worker.listener import Listener


class Calls(Relayed):
    def setUp(self):
        super().setUp()
        self.settings["concurrency"] = 5
        self.enterContext(self.checking_warnings())

    def checking_warnings(self):
        return self.assertNoLogs("pgqueue", "WARNING")

    def without_timers(self):
        """A poll after next_poll would find a task by chance."""

        def untimed(*args):
            return [row._replace(next_poll=None) for row in poll(*args)]

        poll = Lease.poll
        self.enterContext(patch.object(Lease, "poll", untimed))

    def succeed(self, count=1):
        for _ in range(count):
            self.assertEqual(self.outcome(), ("SUCCESSFUL", None))


class Direct(Calls):
    def test_a_task_costs_two_calls(self):
        def note(_):
            threads.append(threading.current_thread())

        threads = []
        self.without_timers()
        with self.working(note):
            self.await_idle()
            before = self.relay.count("pgqueue.poll")
            for _ in range(20):
                self.enqueue("note")
                self.succeed()
                threads.pop().join()
            self.assertLessEqual(self.relay.count("pgqueue.poll") - before, 22)
            self.assertGreaterEqual(self.relay.count('execute "pgqueue.poll'), 20)

    def test_a_backlog_and_a_sequence_need_no_periodic_poll(self):
        self.without_timers()
        with self.working(bool):
            self.await_idle()
            for options in {}, {"sequence_key": "a"}, {"resource_keys": ["a"]}:
                with self.db.transaction():
                    for _ in range(12):
                        self.enqueue("bool", **options)
                self.succeed(12)

    def test_a_handler_enqueues_without_a_notification(self):
        def quiet(task):
            with task.transaction() as cursor:
                cursor.execute("set local pgqueue.notify = off")
                pgqueue.enqueue(cursor, "bool", namespace=self.namespace)

        self.without_timers()
        with self.working(quiet, bool):
            self.await_idle()
            self.enqueue("quiet")
            self.succeed(2)

    def test_a_session_plans_the_poll_once(self):
        database = self.enterContext(closing(Database(self.config())))
        database.direct = True
        lease = Lease(database, None, "test", lambda: None)
        for _ in range(3):
            lease.poll(1, False, None)
        self.assertEqual(database.query("select generic_plans, custom_plans from pg_prepared_statements", []), [(3, 0)])

    def test_a_handler_drops_the_statement(self):
        def drop(task):
            with task.transaction() as cursor:
                cursor.execute("deallocate all")

        with self.working(drop):
            for _ in range(5):
                self.enqueue("drop")
                self.succeed()
            self.assertEqual(self.leases(), 1)


@long
class DirectWithPsycopg2(Direct):
    driver = "psycopg2"


class FreedSlots(Calls):
    """Who polls after a task with resource keys. The worker's clock almost stands still, unless a test moves it."""

    def setUp(self):
        super().setUp()
        self.settings["lease"] = 3600
        self.without_timers()
        self.time, ticks = time.monotonic(), itertools.count()
        for module in "worker", "listener":
            self.enterContext(patch(f"worker.{module}.monotonic", lambda: self.time + next(ticks) / 1e6))
        self.threads = []

    def long(self, _):
        self.threads.append(threading.current_thread())
        self.time += 1

    def lose_notifications(self):
        """From now on, it is as if each went to another worker, which is dead."""
        self.enterContext(patch.object(Listener, "_deliver", lambda _, notifications, idle=False: notifications()))

    def enqueue_in_line(self, *names):
        self.await_idle()
        requests = [pgqueue.Request(name, resource_keys=["a"], priority=-i) for i, name in enumerate(names)]
        pgqueue.enqueue_many(self.db, requests, namespace=self.namespace)

    def check_without_notification(self, first):
        with self.working(first, bool):
            self.enqueue_in_line("first", "bool")
            self.succeed(2)

    def test_a_long_task_costs_one_poll(self):
        with self.working(self.long):
            self.await_idle()
            before = self.relay.count("pgqueue.poll")
            for _ in range(20):
                self.enqueue("long", resource_keys=["a"])
                self.succeed()
                self.threads.pop().join()
            self.assertLessEqual(self.relay.count("pgqueue.poll") - before, 22)

    def test_a_short_task(self):
        def first(_):
            self.lose_notifications()
            self.time += 0.05

        self.check_without_notification(first)

    def test_a_worker_that_cannot_notify(self):
        def first(task):
            self.long(task)

        self.settings["connect_params"]["options"] = "-c pgqueue.notify=off"
        self.check_without_notification(first)

    def test_a_handler_completes_without_a_notification(self):
        def first(task):
            self.long(task)
            with task.transaction() as cursor:
                cursor.execute("set local pgqueue.notify = off")
                task.complete(cursor)

        self.check_without_notification(first)

    def test_an_async_handler_completes_without_a_notification(self):
        async def first(task):
            self.long(task)
            async with task.transaction() as cursor:
                await cursor.execute("set local pgqueue.notify = off")
                await task.complete(cursor)

        self.check_without_notification(first)

    def test_the_notified_worker_is_dead(self):
        def first(task):
            self.lose_notifications()
            self.long(task)

        with self.working(first, self.long):
            self.enqueue_in_line("first", "long", "long")
            self.succeed()
            self.threads.pop().join()
            poll = self.enterContext(patch.object(Lease, "poll", autospec=True, side_effect=Lease.poll))
            self.time += 0.3
            self.succeed(2)  # the last task needs no wait, because the worker has stopped relying on notifications
            _, _, routine, *_ = poll.call_args_list[0].args
            self.assertTrue(routine)  # only such a poll ends the turn of the dead worker


class BehindPooler(Calls):
    pooler_settings = ""

    def server(self):
        self.folder, info = self.enterContext(tempfile.TemporaryDirectory()), self.db.info
        password = f"password='{info.password}'" if info.password else ""
        (config := Path(self.folder, "pgbouncer.ini")).write_text(f"""[databases]
            * = host={info.host} port={info.port} user={info.user} {password}
            [pgbouncer]
            unix_socket_dir = {self.folder}
            auth_type = any
            pool_mode = transaction
            default_pool_size = 1
            ignore_startup_parameters = options
            {self.pooler_settings}
            """)
        if user := "postgres" if os.getuid() == 0 else None:  # it does not run as root
            shutil.chown(self.folder, user)
        program = shutil.which("pgbouncer") or "/usr/sbin/pgbouncer"
        self.addCleanup(self.enterContext(subprocess.Popen([program, "-q", config], user=user)).kill)
        self.eventually(Path(self.folder, ".s.PGSQL.6432").exists)
        return self.folder, 6432

    def ask_pooler(self, sql):
        with closing(psycopg.connect(URL, host=self.folder, port=6432)) as pooled:
            return pooled.execute(sql).fetchall()


class SessionPooled(BehindPooler):
    pooler_settings = "pool_mode = session\ndefault_pool_size = 20"

    def test_a_notification_wakes_the_worker(self):  # L35
        self.without_timers()
        with self.working(bool):
            self.await_idle()
            self.enqueue("bool")
            self.succeed()


class Pooled(BehindPooler):
    """All clients share one session."""

    @contextmanager
    def checking_warnings(self):
        with self.assertLogs("pgqueue", "WARNING") as logs:
            self.warnings = logs.output
            yield
        self.assertEqual(["through a transaction pooler" in line for line in logs.output], [True, True])

    def test_each_outcome_finds_the_next_task(self):  # L31
        self.without_timers()
        for self.workers, self.driver in enumerate(("psycopg", "psycopg2"), 1):
            self.namespace += "x"
            for _ in range(10):
                self.enqueue("warned", sequence_key="a")
            with self.working(self.warned):
                self.succeed(10)
                self.assertEqual(self.leases(), 1)
                self.assertEqual(self.leases("poll_state = 'waiting'"), 0)
        self.assertEqual(self.ask_pooler("select pg_listening_channels()"), [])
        self.check_statements()

    def warned(self, _):
        self.eventually(lambda: len(self.warnings) >= self.workers)

    def check_statements(self):
        self.assertEqual(self.ask_pooler("select name from pg_prepared_statements"), [])


@long
class UndetectedPooler(Pooled):
    def setUp(self):
        super().setUp()
        self.enterContext(patch.object(Database, "direct", PropertyMock(return_value=True), create=True))

    def check_statements(self):
        self.assertGreaterEqual(self.relay.count('prepare "pgqueue.poll'), 2)


class UndetectedPoolerThatDiscards(UndetectedPooler):
    pooler_settings = "server_reset_query_always = 1"
