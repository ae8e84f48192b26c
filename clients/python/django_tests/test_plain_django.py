"""L42: a task has the same results and rows in a worker as when Django calls it directly."""

import asyncio
import threading
from typing import Any
from unittest.mock import patch

from asgiref.sync import sync_to_async
from django.db import connection, connections
from django.test import TransactionTestCase, tag
from shop import sessions
from shop.models import Order
from support import drain, options

TASKS = sessions.plain, sessions.coroutine, sessions.under_run, sessions.under_async_to_sync


def take_rows() -> list[int]:
    rows = sorted(Order.objects.values_list("pk", flat=True))
    Order.objects.all().delete()
    return rows


class SessionsAsInDjango(TransactionTestCase):
    def compare(self, task: Any, count: int, slots: int) -> None:
        with self.subTest(task.name), options(MAX_ATTEMPTS=1):
            expected = [task.call(number) for number in range(count)], take_rows()
            asyncio.run(sync_to_async(connections.close_all)())
            results = [task.enqueue(number) for number in range(count)]
            with patch.object(sessions, "meet", threading.Barrier(slots, timeout=60).wait):
                drain(f"--concurrency={slots}")
            for result in results:
                result.refresh()
            values = [result.errors[0].traceback if result.errors else result.return_value for result in results]
            self.assertEqual((values, take_rows()), expected)

    @tag("slow")
    def test_alone(self) -> None:
        for task in TASKS:
            self.compare(task, 1, 1)

    @tag("slow")
    def test_as_many_as_the_pool_has_connections(self) -> None:
        for task in TASKS:
            self.compare(task, 4, 4)

    @tag("slow")
    def test_a_burst(self) -> None:
        for task in TASKS:
            self.compare(task, 40, connection.pool.max_size if connection.pool else 20)
