"""Enqueues and results."""

from datetime import datetime, timedelta, timezone
from uuid import uuid4

from api import InvalidTask, TaskResultDoesNotExist, TaskResultMismatch, default_task_backend, task, task_enqueued
from django.db import transaction
from django.test import TestCase, override_settings
from pgqueue.django import PgqueueBackend, TaskDiscarded, TaskLost
from pgqueue.django.testing import pending_tasks
from shop.tasks import echo, once, plain
from support import claim, connect, count, options, sql


class Enqueue(TestCase):
    def test_result(self) -> None:
        sent = []
        connect(self, task_enqueued, lambda sender, task_result, **kwargs: sent.append((sender, task_result)))
        with self.assertNumQueries(1):
            result = echo.enqueue((1, 2), key="100%s")
        self.assertEqual((result.task, result.args, result.kwargs), (echo, [[1, 2]], {"key": "100%s"}))
        self.assertEqual((result.status, result.attempts, result.started_at), ("READY", 0, None))
        self.assertEqual((pending_tasks(), sent), ([result], [(PgqueueBackend, result)]))

    async def test_async(self) -> None:
        result = await echo.using(backend="second", priority=-100.0).aenqueue(1)
        self.assertEqual((await echo.aget_result(result.id), result.backend), (result, "second"))

    def test_rollback(self) -> None:
        with transaction.atomic():
            result = echo.enqueue()
            transaction.set_rollback(True)
        self.assertRaises(TaskResultDoesNotExist, result.refresh)

    def test_bad_input_leaves_the_transaction_usable(self) -> None:
        self.assertRaises(TypeError, echo.enqueue, object())
        for value in float("nan"), "\0", b"\xff", "x" * 2**21:
            self.assertRaises(ValueError, echo.enqueue, value)
        self.assertRaises(InvalidTask, task(plain).enqueue)
        foreign = sql("select task_id from pgqueue.enqueue('send_invoice')")
        for result_id in "", "1", None, uuid4(), foreign:
            self.assertRaises(TaskResultDoesNotExist, default_task_backend.get_result, result_id)
        self.assertEqual(count(), 1)
        self.assertRaises(TaskResultMismatch, once.get_result, echo.enqueue().id)

    @override_settings(USE_TZ=False)
    def test_naive_times(self) -> None:
        later = datetime(2100, 1, 1, 5, 30)
        result = echo.using(run_after=later).enqueue()
        self.assertEqual((result.task.run_after, echo.get_result(result.id)), (later, result))
        self.assertTrue(sql("select run_after = '2100-01-01 00:00+00' from pgqueue.task"))

    def test_a_time_that_is_in_the_year_10000_for_the_session(self) -> None:
        later = datetime(9999, 12, 31, 12, tzinfo=timezone.utc)
        sql("set local timezone = 'Pacific/Kiritimati'")
        with self.assertNumQueries(1) as queries:
            self.assertEqual(echo.using(run_after=later).enqueue().task.run_after, later)
        self.assertIn("to_json(pgqueue.try_enqueue(", queries[0]["sql"])

    @options(NAMESPACE="shop", TASK_OPTIONS={"shop.tasks.echo": {"MAX_ATTEMPTS": 7, "TIMEOUT": timedelta(minutes=1)}})
    def test_options(self) -> None:
        query = "select concat_ws(' ', max_attempts, policy ->> 'timeout') from pgqueue.get_task(%s, 'shop')"
        self.assertEqual([sql(query, task.enqueue().id) for task in (echo, once)], ["7 60000", "2"])

    def test_task_that_an_operator_has_changed(self) -> None:
        task_id = sql(
            "select task_id from pgqueue.enqueue('shop.tasks.echo', queue => 'x', run_after => '2100-01-01Z')"
        )
        stored = echo.get_result(task_id).task
        self.assertEqual((stored.queue_name, stored.run_after), ("x", datetime(2100, 1, 1, tzinfo=timezone.utc)))

    def test_discarded(self) -> None:
        running, waiting = echo.enqueue(), echo.enqueue()
        claim()
        for result, attempts in (running, 1), (waiting, 0):
            sql("select pgqueue.cancel(%s, force => true)", result.id)
            result.refresh()
            self.assertEqual((result.status, result.attempts), ("FAILED", attempts))
            self.assertEqual([error.exception_class for error in result.errors], [TaskDiscarded])

    @options(MAX_ATTEMPTS=1)
    def test_lost(self) -> None:
        result = echo.enqueue()
        claim()
        sql("update pgqueue.lease set expires_at = now() - interval '1 hour'")
        self.assertEqual(sql("select lost from pgqueue.reap_lost()"), 1)
        result.refresh()
        self.assertEqual((result.status, result.errors[0].exception_class), ("FAILED", TaskLost))
        sql("select pgqueue.complete(%s, 1, '5')", result.id)
        result.refresh()
        self.assertEqual((result.return_value, result.worker_ids), (5, ["elsewhere"]))
