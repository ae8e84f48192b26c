"""Unique tasks."""

import json
import os
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import timedelta
from unittest.mock import patch

from api import InvalidTask, TaskException, task_enqueued
from django.db import connection, transaction
from django.http import QueryDict
from django.test import TestCase, TransactionTestCase, tag
from django.utils import timezone
from pgqueue import InvalidArgumentError, InvalidKeyError
from pgqueue.django import UniqueEnqueueRace, enqueue_many, unique
from pgqueue.django.testing import pending_tasks, run_tasks
from shop.models import Order
from shop.tasks import again, echo, listed, once, plain, receipt, reindex
from support import claim, count, drain, in_another_session, options, received, sql, start


class Keys(TestCase):
    def test_what_is_unique(self) -> None:
        self.assertEqual([task.enqueue().id == task.enqueue().id for task in (once, listed, echo)], [True, True, False])
        self.assertRaisesMessage(InvalidTask, "above @task", unique, plain)

    def test_equal_after_normalization(self) -> None:
        first = once.enqueue((1, b"x"), a={1: 2, b"b": 3}, b=None)
        self.assertEqual(once.enqueue([1, "x"], b=None, a={"b": 3, "1": 2}).id, first.id)

    def test_different_keys(self) -> None:
        def enqueue() -> list[str]:
            results = [once.enqueue(value) for value in (1, 1.0, True, "1", [1], None, 10**16, 1e16, 2**53, 2**53 + 1)]
            results += once.using(queue_name="mail").enqueue(1), once.using(backend="second").enqueue(1)
            results += listed.enqueue(), listed.enqueue(1), listed.enqueue(n=1)
            return [result.id for result in results]

        self.assertEqual(enqueue(), enqueue())
        self.assertEqual(count(), 15)

    def test_duplicate_is_the_stored_task(self) -> None:
        sent, later = received(self, task_enqueued), timezone.now() + timedelta(days=1)
        first = once.using(priority=5, run_after=later).enqueue(1)
        with self.assertNumQueries(1):
            second = once.using(priority=9).enqueue(1)
        self.assertEqual((second, second.task.priority, second.task.run_after, sent), (first, 5, later, [first]))
        once.enqueue(2)
        self.assertIsNone(once.using(run_after=later).enqueue(2).task.run_after)

    def test_duplicate_of_a_running_task(self) -> None:
        first = once.enqueue()
        claim()
        second = once.enqueue()
        self.assertEqual((second, second.worker_ids), (once.get_result(first.id), ["elsewhere"]))
        role = connection.settings_dict["NAME"] + "_producer"
        sql(f'create role "{role}"')
        sql("select pgqueue.grant_producer(%s), set_config('role', %s, true)", role, role)
        self.assertEqual((once.enqueue().id, once.enqueue().status), (first.id, "RUNNING"))

    def test_finished_task_frees_its_key(self) -> None:
        first = once.enqueue()
        run_tasks()
        self.assertNotEqual(once.enqueue().id, first.id)


class Rules(TestCase):
    def test_bare_key_is_the_released_one(self) -> None:
        payload = json.dumps({"backend": "default", "args": [1], "kwargs": {"a": 2}})
        stored = sql("select task_id::text from pgqueue.enqueue_unique('shop.tasks.once', %s)", payload)
        self.assertEqual(once.enqueue(1, a=2).id, stored)

    def test_latest_replaces_a_waiting_task_and_follows_a_running_one(self) -> None:
        sent = received(self, task_enqueued)
        first, second = reindex.enqueue(1, version=1), reindex.enqueue(version=2)
        self.assertEqual((second.id, pending_tasks()), (first.id, [second]))
        claim("mail")
        third = reindex.enqueue(article=1, version=3)
        self.assertEqual((sent, run_tasks()), ([first, third], []))
        sql("select pgqueue.complete(%s, 1)", first.id)
        self.assertEqual([result.return_value for result in run_tasks()], [3])

    def test_chosen_keys_differ(self) -> None:
        values = [1, "1", 1.0, True, [1], {"a": 1, 2: 3}, "\n", "x" * 600, "x" * 601]
        ids = [reindex.enqueue(value).id for value in values]
        self.assertEqual((len(set(ids)), reindex.enqueue({"2": 3, "a": 1}).id), (len(values), ids[5]))
        self.assertEqual(sql("select active_key from pgqueue.get_task(%s)", ids[0]), '{"article": 1}')

    @options(TASK_OPTIONS={"shop.tasks.echo": {"UNIQUE": {"LATEST": True, "DEBOUNCE": 60, "MAX_DELAY": 60}}})
    def test_debounce_in_settings(self) -> None:
        first, second, later = echo.enqueue(), echo.enqueue(), timezone.now() + timedelta(days=1)
        self.assertEqual((second.id, second.task.run_after), (first.id, first.enqueued_at + timedelta(seconds=60)))
        self.assertEqual(echo.using(run_after=later).enqueue(2).task.run_after, later)

    def test_bad_arguments(self) -> None:
        self.assertRaisesMessage(InvalidTask, "needs latest", unique, debounce=1)
        self.assertRaisesMessage(InvalidTask, "a list", unique, key="n")
        self.assertRaisesMessage(InvalidTask, "'typo'", unique(key=["typo"]), listed)

    def test_calls_that_would_merge_or_lose_data(self) -> None:
        for task, value, error in [
            (reindex, None, InvalidKeyError),
            (reindex, "", InvalidKeyError),
            (once, [{1: "a", "1": "b"}], InvalidArgumentError),
            (echo, {b"a": 1, "a": 2}, InvalidArgumentError),
            (echo, QueryDict("id=1&id=9"), InvalidArgumentError),
        ]:
            self.assertRaises(error, task.enqueue, value)
            self.assertRaises(error, enqueue_many, task, [([1], {}), ([value], {})])
        self.assertEqual(count(), 0)

    def test_none_in_a_part_of_a_key(self) -> None:
        with options(TASK_OPTIONS={"shop.tasks.receipt": {"UNIQUE": {"KEY": ["shop", "user"]}}}):
            self.assertRaisesMessage(InvalidKeyError, "user is None", receipt.enqueue, 1, None, "a@example.com")
            self.assertEqual(receipt.enqueue(1).id, receipt.enqueue(1, email="b@example.com").id)
        with options(TASK_OPTIONS={"shop.tasks.receipt": {"UNIQUE": {"KEY": ["shop", "user", "email"]}}}):
            self.assertEqual(receipt.enqueue(None, None).id, receipt.enqueue(None).id)  # these calls are equal

    def test_a_result_that_would_lose_data(self) -> None:
        receipt.enqueue(1)
        [result] = run_tasks()
        self.assertEqual(result.status, "FAILED")
        self.assertIn("repeated values", result.errors[0].traceback)

    def test_enqueueing_its_own_key_warns(self) -> None:
        again.enqueue()
        with self.assertLogs("pgqueue", "WARNING") as logs:
            [result] = run_tasks()
        self.assertEqual(result.return_value, result.id)
        self.assertIn("latest=True", logs.output[0])


class OpenTransaction(TransactionTestCase):
    def test_latest_starts_after_the_commit(self) -> None:
        reindex.enqueue(version=1)
        with transaction.atomic():
            reindex.enqueue(version=2)
            claimed = "select count(*) from pgqueue.claim(pgqueue.open_lease('w'), '{mail}')"
            self.assertEqual(in_another_session(sql, claimed), 0)
        self.assertEqual([result.return_value for result in run_tasks()], [2])

    def test_lock_timeout(self) -> None:
        def enqueue() -> None:
            sql("set lock_timeout = '20ms'")
            self.assertRaisesMessage(UniqueEnqueueRace, "raise lock_timeout", once.enqueue)
            self.assertRaisesMessage(UniqueEnqueueRace, "raise lock_timeout", enqueue_many, once, [([1], {}), ([], {})])
            sql("reset lock_timeout")

        with transaction.atomic():
            once.enqueue()
            in_another_session(enqueue)
        self.assertEqual(count(), 1)


class RepeatableRead(TransactionTestCase):
    level = "repeatable read"

    @contextmanager
    def snapshot(self, tasks: int = 1) -> Iterator[None]:
        """Also checks that the transaction can still commit."""
        with transaction.atomic():
            sql(f"set transaction isolation level {self.level}")
            Order.objects.create()
            yield
        self.assertEqual((Order.objects.count(), count()), (1, tasks))

    def test_key_taken(self) -> None:
        with self.snapshot():
            in_another_session(once.enqueue)
            with self.assertRaises(UniqueEnqueueRace) as raised:
                once.enqueue()
        self.assertIsInstance(raised.exception, TaskException)
        self.assertRegex(str(raised.exception), "was taken.*repeat the whole transaction")

    def test_holder_claimed(self) -> None:
        first, sent = once.using(priority=3).enqueue(), received(self, task_enqueued)
        with self.snapshot():
            in_another_session(claim)
            second = once.enqueue()
            with patch.dict(connection.settings_dict, NAME="no_such_database"):  # the fresh read fails
                self.assertRaisesMessage(UniqueEnqueueRace, "no_such_database", once.enqueue)
            with patch.dict(connection.settings_dict["OPTIONS"], connect_timeout="the project's"):
                self.assertRaisesMessage(UniqueEnqueueRace, "the project's", once.enqueue)
            self.assertEqual(enqueue_many(once, [([], {})] * 2), [second] * 2)
        self.assertEqual((second, second.status, sent), (once.get_result(first.id), "RUNNING", []))

    def test_holder_of_an_ambiguous_key(self) -> None:
        sql("select pgqueue.declare_task('shop.tasks.echo', active_key_template => '{$.kwargs.a}-{$.kwargs.b}')")
        first = echo.enqueue(a="x", b="y-z")
        echo.enqueue(a="x-y", b="z")
        with self.snapshot(tasks=2):
            in_another_session(claim)
            self.assertEqual(echo.enqueue(a="x", b="y-z").id, first.id)

    def test_holder_finished(self) -> None:
        once.enqueue()
        with self.snapshot():
            in_another_session(drain)
            self.assertRaises(UniqueEnqueueRace, once.enqueue)


class Serializable(RepeatableRead):
    level = "serializable"


@tag("once")
class Processes(TransactionTestCase):
    @tag("slow")
    def test_same_tasks(self) -> None:
        """The full size is PRODUCERS=8 UNIQUE_TASKS=1000."""
        size = int(os.environ.get("UNIQUE_TASKS", 40))
        producers = [start(self, "producer.py") for _ in range(int(os.environ.get("PRODUCERS", 3)))]
        self.assertEqual({producer.stdout.readline() for producer in producers}, {"ready\n"})
        for i, level in enumerate(["read committed", "repeatable read", "serializable"], 1):
            for producer in producers:
                print(json.dumps([level, size]), file=producer.stdin, flush=True)
            first, *others = [json.loads(producer.stdout.readline()) for producer in producers]
            self.assertEqual((len(set(first)), count()), (size, i * size), level)
            self.assertEqual(others, [first] * len(others), level)
