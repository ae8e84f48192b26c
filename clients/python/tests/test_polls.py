"""Tests the polls of a worker that has no free slot, through which tasks wake other workers."""

import threading
from unittest.mock import patch

from fixtures import PATIENCE, Queue
from worker.database import Database


class FullWorker(Queue):
    def setUp(self):
        super().setUp()
        self.settings = {"concurrency": 1, "poll": 3600, "lease": 3600}
        self.listens, self.next_polls = [], []  # what each poll has said, and the answers to come
        call, started, gate = Database.call_on, threading.Event(), threading.Event()

        def spy(db, connection, function, args, *rest):
            rows = call(db, connection, function, args, *rest)
            if function == "poll":
                rows[-1] = rows[-1]._replace(next_poll=self.next_polls.pop() if self.next_polls else None)
                self.listens.append(args["wait_for"] is not None)
            return rows

        def hold(_):
            started.set()
            gate.wait()

        self.enqueue("hold")
        self.enterContext(patch.object(Database, "call_on", spy))
        self.worker = self.enterContext(self.working(hold))
        self.addCleanup(gate.set)
        self.assertTrue(started.wait(PATIENCE))
        self.eventually(lambda: self.listens[-1])
        self.listens.clear()

    def test_next_poll(self):
        self.next_polls += [0.01, 0.01]
        self.db.execute(
            "select pg_notify('pgqueue:' || id, '') from pgqueue.lease where namespace = %s", [self.namespace]
        )
        self.eventually(lambda: len(self.listens) >= 3)

    def test_stop(self):
        self.worker.stop()
        self.eventually(lambda: False in self.listens)

    def test_lost_listener(self):
        sql = "select pg_terminate_backend(pid) from pg_stat_activity where application_name = %s and query ^@ 'listen'"
        self.assertTrue(self.value(sql, self.namespace))
        self.eventually(lambda: self.listens[-2:] == [False, True])
