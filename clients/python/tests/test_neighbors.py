"""Tests what a handler does to the tasks around it: its follow-ups, and the other tasks of its worker."""

import asyncio
import os
import threading
from contextlib import contextmanager, nullcontext
from enum import Enum
from unittest import mock

import worker as pgqueue
from fixtures import PATIENCE, Queue


class FollowUps(Queue):
    def test_they_stay_in_the_handlers_namespace(self):
        @contextmanager
        def hook(_):
            pgqueue.enqueue(self.db, "mail")
            yield

        def plain(_):
            pgqueue.send_signal(self.db, "go", task_id=pgqueue.enqueue(self.db, "mail").task_id)
            pgqueue.enqueue(self.db, "mail", namespace=self.namespace + "x")

        async def threaded(_):
            await asyncio.to_thread(pgqueue.enqueue_many, self.db, [pgqueue.Request("mail")])

        with mock.patch.dict(os.environ, PGQUEUE_NAMESPACE="other"), self.working(plain, threaded, hooks=[hook]):
            for name in "plain", "threaded":
                self.enqueue(name)
                self.assertEqual(self.outcome(), ("SUCCESSFUL", None))
        self.assertEqual(self.count("mail"), 4)

    def test_the_environment_names_the_namespace_elsewhere(self):
        with mock.patch.dict(os.environ, PGQUEUE_NAMESPACE=self.namespace):
            pgqueue.enqueue(self.db, "mail")
            self.assertEqual((self.count("mail"), pgqueue.Config("", ["default"]).namespace), (1, self.namespace))

    def test_enums_stand_for_their_values(self):
        name = Enum("Name", {"JOB": "mail", "QUEUE": "default", "KEY": "k", "SHOP": self.namespace}, type=str)
        first = pgqueue.enqueue(self.db, name.JOB, queue=name.QUEUE, active_key=name.KEY, namespace=name.SHOP)
        self.assertEqual(self.enqueue("mail", active_key="k"), first.task_id)
        config = pgqueue.Config.from_env([name.QUEUE], True, namespace=name.SHOP, driver=self.driver)
        pgqueue.Worker(config, {name.JOB: lambda _: "sent"}).run()
        self.assertEqual(self.result(first.task_id), "sent")


class StuckHandlers(Queue):
    def test_other_tasks_are_not_cut_off(self):
        self.settings = {"concurrency": 3, "lease": 6, "grace": 0.01, "shutdown": 0.001}
        for cause in "cancellation", "timeout":
            with self.subTest(cause):
                self.check_neighbor(cause == "timeout")

    def check_neighbor(self, times_out):
        test_ended, finish = threading.Event(), threading.Event()
        self.addCleanup(test_ended.set)

        def deaf(_):
            test_ended.wait(PATIENCE)

        def other(task):
            finish.wait(PATIENCE)
            task.check()

        def later(_):
            pass

        deaf_id, other_id = self.enqueue("deaf", timeout=0.01 if times_out else None), self.enqueue("other")
        exits = self.assertRaisesRegex(RuntimeError, "stuck handlers") if times_out else nullcontext()
        with exits, self.working(deaf, other, later) as worker:
            self.eventually(lambda: self.state(other_id) == "RUNNING 1")
            if not times_out:
                self.db.execute("select pgqueue.cancel(%s, namespace => %s)", [deaf_id, self.namespace])
            self.eventually(lambda: worker.health().stuck_handlers == 1)
            later_id, now = self.enqueue("later"), self.value("select now()")
            renewed = "select bool_or(renewed_at > %s) from pgqueue.lease where namespace = %s"
            self.eventually(lambda: self.value(renewed, now, self.namespace))
            finish.set()
            self.result(other_id)
            self.eventually(lambda: not worker.health().running if times_out else "SUCC" in self.state(later_id))
        states = self.state(other_id), self.state(later_id)
        self.assertEqual(states, ("SUCCESSFUL 1", "READY 0" if times_out else "SUCCESSFUL 1"))

    def test_a_blocked_event_loop_does_not_keep_the_worker(self):
        self.settings = {"concurrency": 2, "lease": 6, "grace": 0.01, "shutdown": 0.001}
        test_ended, started = threading.Event(), asyncio.Event()
        self.addCleanup(test_ended.set)

        async def blocking(_):
            await started.wait()
            test_ended.wait(2 * PATIENCE)

        async def other(_):
            started.set()
            await asyncio.sleep(PATIENCE)

        other_id = self.enqueue("other")
        self.enqueue("blocking", timeout=1)
        with self.assertRaisesRegex(RuntimeError, "stuck handlers"), self.working(blocking, other):
            self.eventually(lambda: started.is_set() and self.state(other_id) == "READY 0")
