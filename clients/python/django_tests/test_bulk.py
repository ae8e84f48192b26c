"""enqueue_many."""

import random

from api import MODULE, task_enqueued
from django.db import transaction
from django.test import TestCase, TransactionTestCase, override_settings, tag
from pgqueue.django import enqueue_many
from pgqueue.django.testing import pending_tasks
from shop.tasks import echo, once, reindex
from support import claim, count, options, received


class Bulk(TestCase):
    def test_one_query(self) -> None:
        first, sent = once.enqueue(1e16), received(self, task_enqueued)
        with self.assertNumQueries(1):
            results = enqueue_many(once.using(priority=3), (((n,), {}) for n in (2, 1e16, 3, 2)))
            self.assertEqual(enqueue_many(once, []), [])
        self.assertEqual(results, [sent[0], first, sent[1], sent[0]])
        self.assertEqual([(result.args, result.task.priority) for result in sent], [([2], 3), ([3], 3)])

    def test_same_as_single_enqueues(self) -> None:
        rng, sent = random.Random(1), received(self, task_enqueued)
        calls = [([rng.randrange(5)], {"version": rng.randrange(2)}) for _ in range(20)]

        def outcome(bulk: bool) -> object:
            with transaction.atomic():
                sent.clear()
                reindex.enqueue(0, version=0)
                claim("mail")
                reindex.enqueue(1, version=1)
                results = enqueue_many(reindex, calls) if bulk else [reindex.enqueue(*a, **k) for a, k in calls]
                ids = [result.id for result in sent]
                stored = sorted(pending_tasks(), key=lambda result: ids.index(result.id))
                transaction.set_rollback(True)
            return [(ids.index(r.id), r.status, r.args, r.kwargs, r.attempts) for r in (*results, *sent, *stored)]

        for rule in True, {"LATEST": True}, {"KEY": ["article"]}, {"KEY": ["article"], "LATEST": True}:
            with self.subTest(rule), options(TASK_OPTIONS={"shop.tasks.reindex": {"UNIQUE": rule}}):
                self.assertEqual(outcome(bulk=True), outcome(bulk=False))

    def test_bad_input_leaves_the_transaction_usable(self) -> None:
        for item in 1, (1, 2), ("ab", {}), ([], {1: 2}), ([object()], {}):
            self.assertRaises(TypeError, enqueue_many, echo, [([], {}), item])
        self.assertEqual(count(), 0)

    @override_settings(TASKS={"default": {"BACKEND": MODULE + ".backends.immediate.ImmediateBackend"}})
    def test_another_backend(self) -> None:
        self.assertEqual([r.return_value for r in enqueue_many(echo, [([1], {"a": 2})])], [[[1], {"a": 2}]])


class Rejection(TransactionTestCase):
    @tag("slow")
    def test_stores_nothing(self) -> None:
        calls = [([], {}), (["x" * 2**21], {})]
        self.assertRaisesMessage(ValueError, "item 2", enqueue_many, echo, calls)
        with transaction.atomic():
            self.assertRaisesMessage(ValueError, "item 2", enqueue_many, echo, calls)
        self.assertEqual(count(), 0)
