"""Tests that outcomes share commits and connections, and that async handlers share a thread."""

import asyncio
import itertools
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from decimal import Decimal
from typing import Any
from unittest.mock import patch

import django.db
from asgiref.sync import sync_to_async

import worker as pgqueue
from fixtures import PATIENCE, URL, configure_django, long
from relay import Relayed
from worker import gate, maintenance, writer
from worker.database import Database
from worker.execution import Run
from worker.lease import Lease
from worker.loop import spawn

TEXT = 'a "quoted\\" text, {NULL} %s \' é'


class Batches(Relayed):
    def setUp(self) -> None:
        super().setUp()
        self.database = self.enterContext(closing(Database(self.config())))
        self.database.direct = True
        self.lease = Lease(self.database, None, "test", lambda: None)
        self.writer = self.enterContext(closing(writer.Writer(self.database)))
        self.recorded: dict[str, Any] = {}

    def claim(self, count: int) -> list[str]:
        pgqueue.enqueue_many(self.db, [pgqueue.Request("t")] * count, namespace=self.namespace)
        return [row.id for row in self.lease.poll(count, False, None)[:-1]]

    def write(self, outcomes: dict[str, str | BaseException | None]) -> None:
        def add(task_id: str, value: str | BaseException | None) -> None:
            ending = (None, value) if isinstance(value, BaseException) else (value, None)
            self.writer.add(writer.Pending((task_id, 1), *ending, lambda r: self.recorded.update({task_id: r})))

        with self.writer._changed:  # so that they arrive together
            for item in outcomes.items():
                add(*item)

    def statuses(self, ids: list[str]) -> list[str | None]:
        self.eventually(lambda: self.recorded.keys() >= set(ids))
        return [self.recorded[task_id] and self.recorded[task_id][0] for task_id in ids]

    def test_each_kind_takes_one_statement(self) -> None:
        large = "x" * 20000
        results = [None, pgqueue.values.dumps(TEXT), f'"{large}"']
        errors = [ValueError(TEXT), pgqueue.Discard(), pgqueue.RetryAfter(7200), pgqueue.Snooze(7200)]
        ids = self.claim(140)
        self.value(
            "select count(*) from pgqueue.hand_back(%s::uuid[], array_fill(1, '{7}'), %s)", ids[-7:], self.namespace
        )
        self.write(dict(zip(ids, [*results, *errors] * 20, strict=True)))
        expected = ["SUCCESSFUL"] * 3 + ["READY", "DISCARDED", "READY", "READY"]
        self.assertEqual(self.statuses(ids), expected * 19 + [None] * 7)
        for function in "complete_many", "complete(", "fail_many", "snooze":
            self.assertEqual(self.relay.count(f"pgqueue.{function}"), 1)
        self.assertEqual([self.result(task_id) for task_id in ids[:3]], [None, TEXT, large])
        self.assertEqual(self.value("select error from pgqueue.attempt where task_id = %s", ids[3]), TEXT)
        later = "select run_after > now() + '1 hour' from pgqueue.task where id = %s"
        self.assertEqual([self.value(later, ids[i]) for i in (3, 5, 6)], [False, True, True])

    def test_a_refused_result_discards_only_its_task(self) -> None:
        huge = pgqueue.values.dumps([Decimal("1e100000")] * 11)
        deep = "[" * (writer.MAX_NESTING + 1) + "]" * (writer.MAX_NESTING + 1)
        ids = self.claim(12)
        self.write(dict(zip(ids, ['"\\u0000"', huge, deep, "1e+100", *["1"] * 8], strict=True)))
        self.assertEqual(self.statuses(ids), ["DISCARDED"] * 3 + ["SUCCESSFUL"] * 9)

    def test_locked_tasks_hold_up_no_other(self) -> None:
        ids = self.claim(16)
        values: list[Any] = [None, "1e+100", ValueError(), pgqueue.Snooze(1)]
        expected = ["SUCCESSFUL", "SUCCESSFUL", "READY", "READY"]
        with closing(pgqueue.connect(URL, "psycopg")) as other:
            for task_id in ids[:4]:
                other.execute("select pgqueue.guard(%s, 1, namespace => %s)", [task_id, self.namespace])
            self.write(dict(zip(ids, values * 4, strict=True)))
            self.assertEqual(self.statuses(ids[4:]), expected * 3)
            writes = self.relay.count("pgqueue.complete")
            self.await_more("list_locked", 2)
            self.assertEqual((len(self.recorded), self.relay.count("pgqueue.complete")), (12, writes))
        self.assertEqual(self.statuses(ids[:4]), expected)
        self.assertEqual(len(self.relay.sessions), 1)

    def test_a_lasting_error_holds_up_no_other(self) -> None:
        def send(batch: list[writer.Pending]) -> Any:
            if ids[0] in [pending.task_id for pending in batch]:
                self.db.execute("do $$ begin raise 'a trigger refuses this task'; end $$")
            return original(batch)

        ids, original = self.claim(8), self.writer._send
        self.writer._pauses = itertools.repeat(3600)  # of an outage
        with patch.object(self.writer, "_send", send):
            self.write(dict.fromkeys(ids))
            self.assertEqual(self.statuses(ids[1:]), ["SUCCESSFUL"] * 7)
        self.assertEqual(self.statuses(ids[:1]), ["SUCCESSFUL"])

    def test_the_end_of_an_outage_is_noticed_before_the_lease_is_closed(self) -> None:
        """A shutdown hands back the tasks whose outcomes are unwritten."""
        with patch("random.uniform", max):
            self.assertEqual(max(itertools.islice(self.writer._pauses, 20)), 0.5)

    def test_a_stalled_call_holds_up_no_other(self) -> None:
        lock = "select pg_advisory_xact_lock(hashtext(%s)) as done"
        with patch.object(gate, "STALLED", 0.05), ThreadPoolExecutor(gate.MAX_CALLS) as threads, self.db.transaction():
            self.value(lock, self.namespace)
            calls = [threads.submit(self.database.query, lock, [self.namespace]) for _ in range(gate.MAX_CALLS)]
            self.eventually(lambda: self.relay.count("advisory") == gate.MAX_CALLS)
            self.assertEqual(self.database.query("select 1 as one", []), [(1,)])
            self.assertFalse(any(call.done() for call in calls))


@long
class BatchesWithPsycopg2(Batches):
    driver = "psycopg2"


class Workers(Relayed):
    @contextmanager
    def running(self, handler: Any) -> Iterator[pgqueue.Worker]:
        """Unlike working, it passes no on_outcome, which is called in a thread."""
        worker = pgqueue.Worker(self.config(), {"t": handler})
        with ThreadPoolExecutor() as threads:
            running = threads.submit(worker.run)
            try:
                yield worker
            finally:
                worker.stop()
                running.result()

    def test_connections_do_not_grow_with_the_slots(self) -> None:
        def handler(task: pgqueue.Task) -> None:
            together.wait()
            task.steps.run("step", str)
            together.wait()
            if task.payload:
                raise pgqueue.Discard

        self.settings["concurrency"], together = 60, threading.Barrier(60, timeout=PATIENCE)
        for i in range(60):
            self.enqueue("t", i % 2)
        with patch.object(gate, "STALLED", PATIENCE), self.working(fallback=handler):
            self.assertCountEqual([self.outcome()[0] for _ in range(60)], ["SUCCESSFUL", "DISCARDED"] * 30)
        self.assertLessEqual(len(self.relay.sessions), 10)

    def test_an_async_handler_needs_no_thread(self) -> None:
        async def handler(task: pgqueue.AsyncTask) -> object:
            await asyncio.sleep(0)
            return task.payload

        with self.running(handler):
            self.assertEqual(self.result(self.enqueue("t", 0)), 0)
            self.await_idle()
            with patch.object(threading.Thread, "start", autospec=True, side_effect=threading.Thread.start) as start:
                self.assertEqual([self.result(self.enqueue("t", i)) for i in range(5)], list(range(5)))
        names = [call.args[0].name for call in start.call_args_list]
        self.assertEqual([name for name in names if not name.endswith(("(_serve)", "(copy)"))], [])  # the relay's

    def test_an_outcome_does_not_wait_for_a_handler_that_blocks_the_loop(self) -> None:
        async def handler(task: pgqueue.AsyncTask) -> None:
            if task.payload:
                self.eventually(lambda: self.state(first) == "SUCCESSFUL 1")

        first, second = self.enqueue("t", priority=1), self.enqueue("t", True, max_attempts=1)
        # With Django, the end of a handler first lets the loop start the calls that it has passed to create_task.
        with patch("worker.aio.uses_django", bool), self.running(handler):
            self.eventually(lambda: self.state(second) == "SUCCESSFUL 1")

    def test_an_outcome_does_not_wait_for_the_on_outcome_of_another_task(self) -> None:
        def handler(task: pgqueue.Task) -> None:
            if task.id == second:
                reporting.wait(PATIENCE)

        def on_outcome(task: pgqueue.Task, *_: object) -> None:
            if task.id == first:
                reporting.set()
                self.eventually(lambda: self.state(second) == "SUCCESSFUL 1")
                told.append(task.id)

        told: list[str] = []
        first, second, reporting = self.enqueue("t"), self.enqueue("t"), threading.Event()
        self.settings["exit_when_empty"] = True
        with patch("sys.getswitchinterval", return_value=2 * PATIENCE):
            pgqueue.Worker(self.config(), {"t": handler}, on_outcome=on_outcome).run()
        self.assertEqual(told, [first])

    def test_the_jobs_of_a_new_worker_do_not_wait_for_each_other(self) -> None:
        """A worker that stops after one task would skip those that wait, such as the schedules."""
        jobs = maintenance.Maintenance(database := Database(self.config()), done := threading.Event())
        together = threading.Barrier(len(maintenance.JOBS), done.set, PATIENCE)
        jobs.report(maintenance.JOBS)

        def query(*_: object) -> None:
            together.wait()
            raise ConnectionError

        with (
            closing(database),
            patch.object(database, "query", query),
            patch.object(maintenance, "monotonic", side_effect=itertools.count(0, -2 * PATIENCE)),  # no wait runs out
        ):
            for job in maintenance.JOBS:
                spawn(jobs.run, job)
            self.addCleanup(done.set)
            self.assertTrue(done.wait(PATIENCE))

    def test_on_outcome_can_run_a_coroutine_while_the_loop_is_busy(self) -> None:
        async def handler(task: pgqueue.AsyncTask) -> None:
            if task.payload:
                self.eventually(lambda: told and told[0]._awaiting)

        def on_outcome(task: pgqueue.Task, *_: object) -> None:
            told.append(task)
            task.run_coroutine(asyncio.sleep(0))

        told: list[pgqueue.Task] = []
        self.enqueue("t", priority=1)
        self.enqueue("t", True)
        self.settings["exit_when_empty"] = True
        with patch("worker.aio.uses_django", bool), patch("worker.execution.spawn", side_effect=spawn) as spawned:
            pgqueue.Worker(self.config(), {"t": handler}, on_outcome=on_outcome).run()
        self.assertEqual((spawned.call_count, len(told)), (2, 2))

    def test_tasks_that_get_no_thread_are_handed_back(self) -> None:
        def spawn_once(target: Any, *args: object) -> None:
            if args and isinstance(args[0], Run) and next(starts) == 1:
                raise RuntimeError("can't start new thread")
            spawn(target, *args)

        starts, ids = itertools.count(), [self.enqueue("t", max_attempts=1) for _ in range(2)]
        with patch("worker.execution.spawn", spawn_once), self.running(bool):
            self.assertEqual([self.result(task_id) for task_id in ids], [True, True])
        self.assertEqual(next(starts), 3)

    def test_an_async_handler_cannot_hide_the_end_of_its_run(self) -> None:
        async def handler(task: pgqueue.AsyncTask) -> object:
            if task.payload == "dropped":
                task.set_progress(1)
            elif task.payload == "huge":
                return [Decimal("1e100000")] * 11
            try:
                await task.steps.run("", str)
            except pgqueue.InvalidArgumentError:
                return None

        with self.assertLogs("pgqueue", "ERROR") as logs, self.running(handler):
            for payload, text in ("dropped", "not awaited"), ("caught", "1 to 200 bytes"), ("huge", "cannot be stored"):
                task_id = self.enqueue("t", payload, max_attempts=1)
                self.assertRaisesRegex(pgqueue.Unsuccessful, text, self.result, task_id)
        self.assertEqual(len(logs.output), 3)

    def test_the_orm_writes_of_an_async_handler_are_checked(self) -> None:
        def write() -> None:
            django.db.transaction.atomic().__enter__()
            django.db.connection.cursor().execute("create temp table never_committed ()")

        async def handler(_: pgqueue.AsyncTask) -> None:
            await sync_to_async(write)()

        configure_django()
        with self.running(handler):
            task_id = self.enqueue("t", max_attempts=1)
            self.assertRaisesRegex(pgqueue.Unsuccessful, "never left", self.result, task_id)
