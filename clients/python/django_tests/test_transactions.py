"""L43: a task's ORM writes commit with its completion or step, in the worker and in run_tasks."""

import signal

from api import SUCCESSFUL, TaskResult
from django.test import TestCase, TransactionTestCase, tag
from pgqueue.django.testing import run_tasks
from shop import billing
from shop.models import Order
from support import drain, options, sql, start

RETRY_NOW = "select count(*) from pgqueue.run_now(array(select id from pgqueue.task where status = 'READY'))"


class Transactions:
    ways: tuple[str, ...] = "commit", "raise", "rollback", "failed commit"
    endings: tuple[str, ...] = "commit", "rollback", "commit()", "rollback()"

    def check_failures(self, message: str, *results: TaskResult) -> None:
        self.work()
        for result in results:
            result.refresh()
            self.assertEqual((result.status, Order.objects.count()), ("READY", 0))
            self.assertIn(message, result.errors[0].traceback)
            self.assertTrue(issubclass(result.errors[0].exception_class, Exception))

    def test_complete_in_atomic(self) -> None:
        results = [billing.bill.enqueue(way) for way in self.ways]
        self.work()
        self.assertEqual((Order.objects.count(), sql(RETRY_NOW)), (1, len(results) - 1))
        self.work()
        for result in results:
            result.refresh()
        self.assertEqual(({r.status for r in results}, Order.objects.count()), ({SUCCESSFUL}, len(results)))

    def test_complete_outside_atomic(self) -> None:
        self.check_failures("needs an open transaction", billing.complete_in_autocommit.enqueue())

    def test_an_undone_completion_undoes_all_writes(self) -> None:
        self.check_failures("rolled back the completion", billing.undo_completion.enqueue())

    def test_a_task_cannot_end_its_transaction(self) -> None:
        self.check_failures("must not end the transaction", *map(billing.end_transaction.enqueue, self.endings))


class Inline(Transactions, TestCase):
    ways = Transactions.ways[:3]  # a TestCase never commits
    endings = Transactions.endings[:2]  # psycopg2's methods cannot be refused, and would end the test's transaction
    work = staticmethod(run_tasks)


class Worker(Transactions, TransactionTestCase):
    work = staticmethod(drain)

    @tag("slow")
    @options(BACKOFF=0.001)
    def test_a_killed_worker(self) -> None:
        result = billing.bill.enqueue("kill")
        killed = start(self, "-m", "django", "pgqueue_worker", "--drain", "--verbosity=0", LEASE_SECONDS="3")
        self.assertEqual(killed.wait(), -signal.SIGKILL)
        while result.status != SUCCESSFUL:
            self.assertNotEqual(result.status, "FAILED")
            drain()
            result.refresh()
        self.assertEqual((result.attempts, Order.objects.count()), (2, 1))
