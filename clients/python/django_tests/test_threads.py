"""L42 and L43 in threads other than the task's own. tests/test_threads.py has the rules that both workers share."""

import sys
from unittest.mock import patch

from django.db import connection, connections, transaction
from django.test import TransactionTestCase, tag
from shop import leftovers, threads
from shop.models import Order
from support import drain, in_another_session, options, sql


class SessionsOfThreads(TransactionTestCase):
    def setUp(self) -> None:
        self.enterContext(options(MAX_ATTEMPTS=1))
        self.enterContext(patch.object(sys, "unraisablehook", lambda _: None))  # of the leftovers
        self.addCleanup(lambda: threads.executor.submit(connections.close_all).result())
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

    def after(self, kind: str, close: bool) -> tuple[str, int]:
        """Returns the error and the rows of a task that follows a leftover in the project's executor."""
        Order.objects.get_or_create(pk=-1)  # for the iterator
        _, error = self.errors(*(threads.in_executor.enqueue(*args, close) for args in [("leave", kind), ("write", 1)]))
        self.assertFalse(leftovers.kept)
        return error, Order.objects.filter(pk=1).delete()[0]

    def test_a_block_that_a_leftover_aborts_in_the_projects_executor_fails(self) -> None:
        error, rows = self.after("iterator_from_atomic", close=False)
        aborts = connection.Database.__name__ == "psycopg"  # psycopg2 knows that the cursor's transaction has ended
        self.assertEqual(("rolled back after an earlier error" in error, rows), (aborts, 0 if aborts else 1))

    @tag("slow")
    def test_the_projects_executor_is_safe_if_it_closes_its_connections(self) -> None:
        for kind in "iterator_from_atomic", "suspended_atomic":
            self.assertEqual(self.after(kind, close=True), ("", 1))

    def test_writes_in_a_block_that_is_left_open_fail_their_task(self) -> None:
        tasks = threads.write_after_a_suspended_atomic, threads.write_after_a_suspended_atomic_async
        for error in self.errors(*(task.enqueue() for task in tasks)):
            self.assertIn("an atomic() that it never left", error)
        self.assertEqual(Order.objects.count(), 0)
