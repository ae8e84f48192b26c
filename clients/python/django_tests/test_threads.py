"""L42 and L43 in threads other than the task's own. tests/test_threads.py has the rules that both workers share."""

import sys
from threading import Thread
from typing import Any
from unittest.mock import patch

from django.db import connection, transaction
from django.test import TransactionTestCase, tag
from shop import leftovers, threads
from shop.models import Order
from support import drain, in_another_session, options, sql


class SessionsOfThreads(TransactionTestCase):
    def setUp(self) -> None:
        self.enterContext(options(MAX_ATTEMPTS=1))
        self.enterContext(patch.object(sys, "unraisablehook", lambda _: None))  # of the leftovers
        self.addCleanup(leftovers.kept.clear)

    def errors(self, *results: object) -> list[str]:
        """Returns the last line of each task's error."""
        drain("--concurrency=1")
        for result in results:
            result.refresh()
        return [result.errors[0].traceback.splitlines()[-1] if result.errors else "" for result in results]

    def test_tasks_do_not_wait_for_each_others_share_of_the_pool(self) -> None:
        for task in [threads.hold_two] * 4 + [threads.overlap] * 4:
            task.enqueue()
        connection.close()
        drain("--concurrency=4")
        self.assertEqual(sql("select count(*) from pgqueue.task where status = 'SUCCESSFUL'"), 8)

    @tag("slow")
    def test_a_block_that_has_only_read_can_catch_a_lock_error(self) -> None:
        Order.objects.create()
        result = threads.skip_if_locked.enqueue()
        with transaction.atomic():
            Order.objects.select_for_update().get()
            in_another_session(drain)
        result.refresh()
        self.assertEqual(result.return_value, "locked")

    def after(self, kind: str, task: Any) -> tuple[str, int]:
        """Returns the error and the rows of a task that follows a leftover in a thread of the project."""
        Order.objects.get_or_create(pk=-1)  # for the iterator
        _, error = self.errors(task.enqueue("leave", kind), task.enqueue("write", 1))
        self.assertFalse(leftovers.kept)
        return error, Order.objects.filter(pk=1).delete()[0]

    def test_a_block_that_a_leftover_aborts_in_the_projects_thread_fails(self) -> None:
        (thread := Thread(target=threads.serve)).start()
        self.addCleanup(thread.join)
        self.addCleanup(threads.requests.put, None)
        error, rows = self.after("iterator_from_atomic", threads.in_own_thread)
        aborts = connection.Database.__name__ == "psycopg"  # psycopg2 knows that the cursor's transaction has ended
        self.assertEqual(("rolled back after an earlier error" in error, rows), (aborts, 0 if aborts else 1))

    def test_a_leftover_in_the_projects_executor_does_not_reach_the_next_task(self) -> None:
        for kind in "iterator_from_atomic", "suspended_atomic":
            self.assertEqual(self.after(kind, threads.in_executor), ("", 1))

    def test_writes_in_a_block_that_is_left_open_fail_their_task(self) -> None:
        tasks = threads.write_after_a_suspended_atomic, threads.write_after_a_suspended_atomic_async
        for error in self.errors(*(task.enqueue() for task in tasks)):
            self.assertIn("an atomic() that it never left", error)
        self.assertEqual(Order.objects.count(), 0)
