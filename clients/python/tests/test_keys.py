"""Tests that no key is skipped or blurred silently, on any way to enqueue."""

import asyncio
import pickle
from collections import OrderedDict, defaultdict
from copy import deepcopy
from dataclasses import dataclass, replace
from datetime import timedelta
from uuid import uuid4

import psycopg
from django.utils.datastructures import MultiValueDict

import worker as pgqueue
from fixtures import URL, Queue
from worker import InvalidArgumentError, InvalidKeyError, Request, Schedule
from worker.testing import TestTask

KEYS = "active_key", "window_key", "sequence_key", "fairness_key"


@dataclass
class Order(dict):
    id: object


MISTAKES = [({key: None}, InvalidKeyError, f"{key} is None") for key in KEYS]
LOSSES = [
    ({"payload": {"orders": [Order(1)]}}, InvalidArgumentError, "attributes of a Order"),
    ({"payload": {1: "a", "1": "b"}}, InvalidArgumentError, "two keys"),
    ({"metadata": MultiValueDict({"id": [1, 2]})}, InvalidArgumentError, "repeated values"),
]


class Mistakes(Queue):
    def ways(self, strict):
        shared = {"namespace": self.namespace, "strict_keys": strict}

        def single(name, options):
            pgqueue.enqueue(self.db, name, **options, **shared)

        def batch(name, options):
            pgqueue.enqueue_many(self.db, [Request(name), Request(name, **options)], **shared)

        def tolerant(name, options):
            [answer] = pgqueue.try_enqueue_many(self.db, [Request(name, **options)], **shared)
            if isinstance(answer, Exception):
                raise answer

        def schedule(name, options):
            pgqueue.declare_schedules(self.db, name, [Schedule(name, Request(name, **options), every=600)], **shared)

        def child(name, options):
            task = TestTask(lambda task: task.steps.spawn("s", [Request(name, **options)]).ids, strict_keys=strict)
            if error := task.run().error:
                raise error

        return single, batch, tolerant, schedule, child

    def test_one_warning_for_each_type(self):
        for way in self.ways(False):
            for options, _, text in MISTAKES:
                with self.subTest(way=way.__name__, text=text):
                    with self.assertLogs("pgqueue") as logs:
                        for name in [uuid4().hex] * 2:
                            way(name, options)
                    [line] = logs.output
                    self.assertRegex(line, f"WARNING.*{name}.*{text}")

    def test_a_former_template_is_reported_once(self):
        for way in self.ways(True)[0], self.ways(True)[2]:
            name = uuid4().hex
            for release, template in enumerate(["order:{$.id}", "v2:{$.shop_id}:{$.id}"], 1):
                declare = "select pgqueue.declare_task(%s, active_key_template => %s, release => %s, namespace => %s)"
                self.db.execute(declare, [name, template, release, self.namespace])
            with self.subTest(way=way.__name__), self.assertLogs("pgqueue") as logs:
                for _ in range(2):
                    way(name, {"payload": {"shop": "eu", "id": 1}})
            [line] = logs.output
            self.assertRegex(line, f"WARNING.*{name}.*from the former order:")

    def test_a_tiny_window_is_rejected(self):
        def declare(name, options):
            length = options["window_length"]
            pgqueue.declare_task(
                self.db, name, window_key_required=True, window_length=length, namespace=self.namespace
            )

        for way in *self.ways(False), *self.ways(True), declare:
            with self.subTest(way=way.__name__):
                way(uuid4().hex, {"window_key": "k", "window_length": 0.001})
                for length in timedelta(microseconds=999), 0.0005:
                    with self.assertRaisesRegex(pgqueue.InvalidWindowError, "at least 1 ms"):
                        way("t", {"window_key": "k", "window_length": length})
        self.assertEqual(self.count("t"), 0)

    def test_strict_keys_store_nothing(self):
        for way in self.ways(True):
            for options, kind, text in MISTAKES:
                with self.subTest(way=way.__name__, text=text), self.assertRaisesRegex(kind, text):
                    way("t", options)
        self.assertEqual(self.count("t"), 0)

    def test_a_loss_of_data_is_always_an_error(self):
        for way in self.ways(False):
            for options, kind, text in LOSSES:
                with self.subTest(way=way.__name__, text=text), self.assertRaisesRegex(kind, text):
                    way("t", options)
        self.assertEqual(self.count("t"), 0)

    def test_an_empty_string_is_always_an_error(self):
        for way in self.ways(False)[:-1]:  # a TestTask has no database
            for key in KEYS:
                with self.subTest(way=way.__name__, key=key), self.assertRaisesRegex(pgqueue.QueueError, key):
                    way("t", {key: "", "window_length": 60 if key == "window_key" else None})
        self.assertEqual(self.count("t"), 0)

    def test_correct_requests_pass(self):
        payload = [{}, (), OrderedDict(), defaultdict(list), {1: 1, "2": 2}, MultiValueDict({"id": [1]})]
        with self.assertNoLogs("pgqueue"):
            for way in self.ways(True):
                way("t", {"payload": payload, "queue": None})
            copies = [
                replace(Request("t"), priority=1),
                deepcopy(Request("t")),
                pickle.loads(pickle.dumps(Request("t"))),
            ]
            pgqueue.enqueue_many(self.db, copies, namespace=self.namespace, strict_keys=True)

    def test_a_copy_has_the_same_mistakes(self):
        for copy in replace(Request("t", active_key=None), priority=1), replace(Request("t"), active_key=None):
            with self.assertRaisesRegex(InvalidKeyError, "active_key is None"):
                pgqueue.enqueue_many(self.db, [copy], namespace=self.namespace, strict_keys=True)


class InHandlers(Queue):
    def test_the_workers_setting_is_the_default(self):
        def spawn(task):
            task.steps.spawn("s", [Request("t", active_key=None)])

        async def send(task):
            async with await psycopg.AsyncConnection.connect(URL) as db:
                await pgqueue.enqueue_async(db, "t", active_key=None, namespace=task.namespace, **task.payload)

        self.settings = {"strict_keys": True}
        with self.working(spawn, send):
            for name in "spawn", "send":
                self.enqueue(name, {}, max_attempts=1)
                self.assertIsInstance(self.outcome()[1], InvalidKeyError)
            self.result(self.enqueue("send", {"strict_keys": False}, max_attempts=1))
        self.assertEqual(self.count("t"), 1)

    def test_own_key(self):
        def plain(task, **options):
            self.enqueue(task.name, active_key="k", delay=3600, **options)

        async def batch(task):
            async with task.transaction() as db:
                await pgqueue.enqueue_many_async(db, [Request(task.name, active_key="k")], namespace=task.namespace)

        async def threaded(task):
            await asyncio.to_thread(plain, task)

        def latest(task):
            plain(task, on_duplicate="LATEST")

        def completed(task):
            with task.transaction() as db:
                task.complete(db)
                pgqueue.enqueue(db, task.name, active_key="k", delay=3600, namespace=task.namespace)

        tasks = {plain: 1, batch: 1, threaded: 1, latest: 2, completed: 2}
        with self.working(*tasks), self.assertLogs("pgqueue") as logs:
            for handler, count in tasks.items():
                self.enqueue(name := handler.__name__, active_key="k", max_attempts=1)
                self.assertEqual(self.outcome(), ("SUCCESSFUL", None))
                warned = any(repr(name) in line and "LATEST" in line for line in logs.output)
                self.assertEqual((self.count(name), warned), (count, count == 1), name)


class Page(list):
    def __init__(self):
        self.total = 0


class Results(Queue):
    def test_an_empty_container_of_a_library_is_stored(self):
        run = TestTask(lambda task: task.steps.run("search", lambda _: {"issues": Page()})).run()
        self.assertEqual((run.status, run.result), ("SUCCESSFUL", {"issues": []}))
        self.assertEqual(TestTask(lambda _: Order(1)).run().status, "DISCARDED")
