"""L42 and L43: what a task keeps reaches no other task's connection, and a rollback is never a success."""

import gc
import random
import sys
from subprocess import TimeoutExpired
from time import monotonic
from typing import Any
from unittest.mock import patch

from api import task_finished, task_started
from django.db import connection, transaction
from django.test import TransactionTestCase, tag
from shop import careless, leftovers
from shop.models import Order
from support import connect, drain, options, sql, start

WORKER = """from django.core.management import execute_from_command_line as run
import django, logging
django.setup()
logging.disable()
run(["manage.py", "pgqueue_worker", "--concurrency=10", "-v0"])"""
RESTART = """select count(pg_terminate_backend(pid, 60000)) from pg_stat_activity
    where datname = current_database() and backend_type = 'client backend' and pid <> pg_backend_pid()"""


def enqueue_somewhere(task: Any, draw: random.Random) -> None:
    """Half of the tasks use an executor's thread."""
    route, async_route = draw.choice(list(leftovers.ROUTES)), draw.choice(list(leftovers.ASYNC_ROUTES))
    if isinstance(task, int):
        own, other = (
            [careless.write],
            [(careless.write_in_thread, route), (careless.write_in_thread_async, async_route)],
        )
        args = [task]
    else:
        own = [careless.leave, careless.leave_async]
        other = [(careless.leave_in_thread, route), (careless.leave_in_thread_async, async_route)]
        args = task
    function, *more = draw.choice(other) if draw.random() < 0.5 else [draw.choice(own)]
    function.enqueue(*args, *more)


class SessionsAndLeftovers(TransactionTestCase):
    def setUp(self) -> None:
        self.enterContext(options(MAX_ATTEMPTS=1))
        self.max_age = 0 if connection.pool else 600

    @tag("slow")
    def test_writes_survive_every_leftover(self) -> None:
        Order.objects.create(pk=-1)
        careless.collect_quickly.enqueue()
        draw = random.Random(leftovers.SEED)
        seed, tasks = f"with PGQUEUE_TEST_SEED={leftovers.SEED}", leftovers.mix(careless.KINDS)
        worker = start(self, "-c", WORKER, CONN_MAX_AGE=str(self.max_age))
        for half in tasks[: len(tasks) // 2], tasks[len(tasks) // 2 :]:
            with transaction.atomic():
                for task in half:
                    enqueue_somewhere(task, draw)
            deadline = monotonic() + 300
            while sql("select count(*) from pgqueue.task where status in ('READY', 'RUNNING')"):
                self.assertRaises(TimeoutExpired, worker.wait, 0.05)
                self.assertLess(monotonic(), deadline, seed)
            sql(RESTART)
            connection.close()
            connection.close_pool()  # the test's own, whose other sessions have ended too
        worker.terminate()
        self.assertEqual(worker.wait(timeout=300), 0, seed)
        errors = """select string_agg(distinct a.error, '; ') from pgqueue.task t, pgqueue.list_attempts(t.id) a
            where a.error_type not like '%.Failed'"""
        self.assertIsNone(sql(errors), seed)
        successful = "select count(*) from pgqueue.task where name like '%.write%' and status = 'SUCCESSFUL'"
        self.assertEqual(sql(successful), leftovers.TASKS, seed)
        self.assertEqual(Order.objects.filter(pk__gte=0).count(), leftovers.TASKS, seed)

    @tag("slow")
    def test_ordinary_tasks_share_their_connections(self) -> None:
        for n in range(100):
            careless.ordinary.enqueue(n)
        gc.disable()  # reuse must not depend on it
        self.addCleanup(gc.enable)
        with patch.dict(connection.settings_dict, CONN_MAX_AGE=self.max_age):
            drain("--concurrency=4")
        self.assertEqual(sql("select count(*) from pgqueue.task where status = 'SUCCESSFUL'"), 90)
        self.assertLessEqual(len(careless.pids), 4)

    def outcomes(self, *results: Any) -> list[str]:
        """Returns the last line of each task's error."""
        self.addCleanup(leftovers.kept.clear)
        self.enterContext(patch.object(sys, "unraisablehook", lambda _: None))  # of the generators that fail
        drain("--concurrency=1")
        for result in results:
            result.refresh()
            self.assertEqual(result.status == "FAILED", bool(result.errors))
        return [result.errors[0].traceback.splitlines()[-1] if result.errors else "" for result in results]

    def orders(self) -> list[int]:
        return sorted(Order.objects.values_list("pk", flat=True))

    def test_a_rollback_is_no_success(self) -> None:
        tasks = careless.undo_completion, careless.fail_before_commit, careless.fail_in_commit, careless.ignore_an_error
        undone, *aborted = self.outcomes(*(task.enqueue() for task in tasks))
        for error in aborted:
            self.assertIn("rolled back after an earlier error", error)
        self.assertIn("rolled back the completion", undone)
        self.assertEqual(self.orders(), [])

    def test_writes_after_the_tasks_own_suspended_atomic(self) -> None:
        task = careless.write_after_a_suspended_atomic
        collected, kept = self.outcomes(task.enqueue(True), task.enqueue(False))
        self.assertEqual((collected, len(self.orders())), ("", 1))
        self.assertIn("an atomic() that it never left", kept)

    def test_unusual_blocks_that_lose_nothing(self) -> None:
        results = careless.leave_with_another_object.enqueue(), careless.lock_in_a_suspended_atomic.enqueue()
        self.assertEqual((self.outcomes(*results), self.orders()), (["", ""], [1]))

    def test_a_block_from_task_started_to_task_finished(self) -> None:
        block = transaction.atomic()
        connect(self, task_started, lambda **_: block.__enter__())
        connect(self, task_finished, lambda **_: block.__exit__(None, None, None))
        self.assertEqual((self.outcomes(careless.finalize_and_write.enqueue(1)), self.orders()), ([""], [1]))

    def test_a_library_can_refuse_the_commit(self) -> None:
        [error] = self.outcomes(careless.refused_before_commit.enqueue())
        self.assertEqual((error.endswith("refused"), self.orders()), (True, []))

    def test_collected_generators_query_outside_the_transaction_that_they_interrupt(self) -> None:
        careless.abandon_generator.enqueue(1, "cycle")
        self.outcomes(careless.finalize_and_write.enqueue(2, fail=True))
        self.assertEqual(self.orders(), [1])

    def test_a_dropped_generator_that_fails_in_a_transaction_fails_the_attempt(self) -> None:
        careless.abandon_generator.enqueue(1, "global")
        [error] = self.outcomes(careless.finalize_and_write.enqueue(1))
        self.assertIn("generator that was being closed", error)

    def test_a_pool_that_a_task_replaces_is_protected_too(self) -> None:
        self.assertEqual(self.outcomes(careless.replace_pool.enqueue()), [""])
        self.assertRaisesRegex(connection.Database.Error, "closed", leftovers.kept.pop())
