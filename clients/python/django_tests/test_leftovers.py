"""L42 and L43: what a task keeps reaches no other task's connection, and a rollback is never a success."""

import gc
import random
from unittest.mock import patch

from django.db import connection
from django.test import TransactionTestCase
from shop import careless, leftovers
from shop.models import Order
from support import drain, options, sql, start

WORKER = """from django.core.management import execute_from_command_line as run
import django, logging
django.setup()
logging.disable()
run(["manage.py", "pgqueue_worker", "--drain", "--concurrency=10", "-v0"])"""


class SessionsAndLeftovers(TransactionTestCase):
    def setUp(self) -> None:
        self.enterContext(options(MAX_ATTEMPTS=1))
        self.max_age = 0 if connection.pool else 600

    def test_writes_survive_every_leftover(self) -> None:
        Order.objects.create(pk=-1)
        careless.collect_quickly.enqueue()
        draw = random.Random(leftovers.SEED)
        for task in leftovers.mix(careless.KINDS):
            if isinstance(task, int):
                careless.write.enqueue(task)
            else:
                draw.choice([careless.leave, careless.leave_async]).enqueue(*task)
        worker = start(self, "-c", WORKER, CONN_MAX_AGE=str(self.max_age))
        seed = f"with PGQUEUE_TEST_SEED={leftovers.SEED}"
        self.assertEqual(worker.wait(timeout=300), 0, seed)
        errors = """select string_agg(distinct a.error, '; ') from pgqueue.task t, pgqueue.list_attempts(t.id) a
            where a.error_type not like '%.Failed'"""
        self.assertIsNone(sql(errors), seed)
        successful = "select count(*) from pgqueue.task where name like '%.write' and status = 'SUCCESSFUL'"
        self.assertEqual(sql(successful), leftovers.TASKS, seed)
        self.assertEqual(Order.objects.filter(pk__gte=0).count(), leftovers.TASKS, seed)

    def test_ordinary_tasks_share_their_connections(self) -> None:
        for n in range(100):
            careless.ordinary.enqueue(n)
        gc.disable()  # reuse must not depend on it
        self.addCleanup(gc.enable)
        with patch.dict(connection.settings_dict, CONN_MAX_AGE=self.max_age):
            drain("--concurrency=4")
        self.assertEqual(sql("select count(*) from pgqueue.task where status = 'SUCCESSFUL'"), 90)
        self.assertLessEqual(len(careless.pids), 4)

    def test_a_commit_that_rolls_back_fails_the_attempt(self) -> None:
        result = careless.fail_before_commit.enqueue()
        drain()
        result.refresh()
        self.assertEqual((result.status, Order.objects.count()), ("FAILED", 0))
        self.assertIn("rolled back", result.errors[0].traceback)
