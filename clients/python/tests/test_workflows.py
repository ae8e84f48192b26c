"""Runs the same workflows with pgqueue.testing and with a database, so that the two cannot drift apart."""

import asyncio
import json
import math
import unittest
from contextlib import closing, suppress
from datetime import timedelta
from enum import Enum
from itertools import product

from django.utils.datastructures import MultiValueDict

import worker as pgqueue
from fixtures import Queue
from worker import ChildTimeout, Request, SignalTimeout, Unsuccessful
from worker.database import Database
from worker.lease import Lease
from worker.loop import Loop
from worker.notices import warn_once
from worker.store import DatabaseStore
from worker.testing import Run, TestTask
from worker.writer import Writer

HOUR = 3600
ENVELOPE = {
    "$pgqueue": "v1:f2317febf6e68cb4",
    "key": "2b038ce8efe4eafd",
    "digest": "a4f2e6b050db2482862b8778728545dd64c2c25317b76e4c23af90fd5e89589e",
    "data": "M4nVQv+r",
}
PARTS = [Request("part", n, max_attempts=1) for n in range(3)]

Name = Enum("Name", {"STEP": "charge", "SIGNAL": "paid", "CHILDREN": "parts"}, type=str)


class Workflows:
    def test_steps_and_signals(self):
        calls = []

        def card(key):
            calls.append(key)
            raise KeyError("declined")

        async def order(task):
            with suppress(KeyError):
                await task.steps.run("card", card)
            await task.steps.sleep("now", 0)
            with suppress(SignalTimeout):
                await task.steps.await_signal("coupon", 0)
            decision = await task.steps.await_any_signal("decision", HOUR, ["yes", "no"])
            return [task.attempt, decision, await task.steps.await_signal("paid", HOUR)]

        task = self.task(order)
        self.assertEqual(task.run(), Run("READY", waiting_for=("decision",)))
        sent = [task.send_signal(name, 2**70) for name in ("coupon", "no", "yes", "no")]
        self.assertEqual(sent, ["TOO_LATE", "SENT", "SENT", "DUPLICATE"])
        self.assertEqual(task.run().waiting_for, ("paid",))
        task.send_signal("paid", (1,))
        self.assertEqual(task.run(), Run("SUCCESSFUL", [1, ["no", 2**70], [1]]))
        self.assertEqual(len(calls), 1)

    def test_a_stored_error_repeats_its_step_only_if_it_is_raised(self):
        def raise_from(error):
            raise RuntimeError("not paid") from error

        def same_message(_):
            raise RuntimeError("connection reset")

        for ending, cards in (raise_from, 2), (same_message, 1):
            with self.subTest(ending.__name__):
                calls = []

                def card(_, calls=calls):
                    calls.append("card")
                    raise OSError("connection reset")

                def pay(task, ending=ending, card=card):
                    try:
                        task.steps.run("card", card)
                    except OSError as error:
                        task.steps.run("invoice", str)
                        ending(error)

                task = self.task(pay, max_attempts=2)
                self.assertEqual(task.run().status, "READY")
                last = task.run()
                self.assertEqual((last.status, len(calls)), ("FAILED", cards))
                notes = "".join(getattr(last.error, "__notes__", []))
                self.assertEqual("do not run again: 'card'" in notes, cards == 1)

    def test_no_branch_starts_a_step_after_the_handler_has_raised(self):
        calls = []

        async def handler(task):
            rendering, packing, ended, tried = (asyncio.Event() for _ in range(4))

            async def mail(_):
                calls.append("mail")
                if len(calls) == 1:
                    await rendering.wait()
                    await packing.wait()
                    raise OSError("429")
                ended.set()

            async def hold(started, until):
                started.set()
                await until.wait()

            async def upload():
                await task.steps.run("render", lambda _: hold(rendering, ended))
                try:
                    await task.steps.run("upload", str)
                finally:
                    tried.set()

            pack = task.steps.run("pack", lambda _: hold(packing, tried))
            try:
                await asyncio.gather(task.steps.run("mail", mail), upload(), pack)
            except OSError:
                ended.set()
                raise pgqueue.Snooze(0) from None

        task = self.task(handler)
        self.assertEqual([task.run().status, task.run().status, len(calls)], ["READY", "SUCCESSFUL", 2])

    def test_other_branches_continue_after_a_step_has_failed(self):
        shipped = []

        async def handler(task):
            started, packing, ended, tried = (asyncio.Event() for _ in range(4))

            async def decline(_):
                await started.wait()
                await packing.wait()
                raise OSError("declined")

            async def charge(_):
                started.set()
                await ended.wait()

            async def order():
                await task.steps.run("charge", charge)
                try:
                    await task.steps.run("ship", shipped.append)
                finally:
                    tried.set()

            async def pack(_):
                packing.set()
                await tried.wait()

            try:
                await asyncio.gather(task.steps.run("decline", decline), order(), task.steps.run("pack", pack))
            finally:
                ended.set()

        self.assertIsInstance(self.task(handler).run().error, OSError)
        self.assertEqual(len(shipped), 1)

    def test_a_snooze_repeats_its_cause_and_logs_other_failed_steps(self):
        calls = []

        def handler(task):
            errors = []
            for name in "card", "mail", "report":
                try:
                    task.steps.run(name, lambda _, name=name: calls.append(name) or name == "report" or 1 / 0)
                except ZeroDivisionError as error:
                    errors.append(error)
            raise pgqueue.Snooze(0) from errors[1] if len(calls) == 3 else None

        task = self.task(handler)
        warn_once.cache_clear()
        task.run()
        with self.assertLogs("pgqueue", "WARNING") as logs:
            task.run()
        self.assertEqual(calls, ["card", "mail", "report", "mail"])
        self.assertIn("snoozes, and these failed steps do not run again: 'card'", logs.output[0])

    def raising(self, kind, delay, **options):
        def handler(_):
            raise kind(delay)

        return self.task(handler, **options)

    def test_a_delay_out_of_range_is_shortened(self):
        for delay, want in (-0.2, 0), (timedelta(seconds=-1), 0), (-math.inf, 0), (1e30, 3650 * 86400):
            with self.subTest(delay):
                self.assertEqual(self.raising(pgqueue.Snooze, delay, max_attempts=1).run(), Run("READY"))
                for kind in pgqueue.Snooze, pgqueue.RetryAfter:
                    self.assertEqual(kind(delay).delay, f"{want}.000 s")
                run = self.raising(pgqueue.RetryAfter, delay, max_attempts=1).run()
                self.assertIsInstance(run.error, pgqueue.RetryAfter)

    def test_a_delay_that_is_not_finite_fails_the_attempt(self):
        for delay in math.nan, math.inf:
            tasks = [
                lambda d: self.raising(pgqueue.Snooze, d, max_attempts=1),
                lambda d: self.raising(pgqueue.RetryAfter, d, max_attempts=1),
                lambda d: self.task(lambda task: task.steps.sleep("nap", d), max_attempts=1),
            ]
            for i, create in enumerate(tasks):
                with self.subTest(delay=delay, task=i):
                    run = create(delay).run()
                    self.assertEqual(run.status, "FAILED")
                    self.assertRegex(str(run.error), f"is {delay}, it must be a timedelta or a")

    def test_a_wait_in_the_past_is_over(self):
        def handler(task):
            task.steps.sleep("nap", -0.2)
            task.steps.sleep("long ago", timedelta.min)
            with suppress(SignalTimeout):
                task.steps.await_signal("go", -math.inf)
            with suppress(ChildTimeout):
                task.steps.spawn("parts", PARTS).await_all(-1)
            with suppress(pgqueue.InvalidArgumentError):
                task.steps.spawn("late", [Request("part", delay=-1)])
                return "spawned"
            return "rejected"

        self.assertEqual(self.task(handler).run(), Run("SUCCESSFUL", "rejected"))

    def test_steps_beside_a_suspension_run_once(self):
        async def in_group(*branches):
            async with asyncio.TaskGroup() as group:
                for branch in branches:
                    group.create_task(branch)

        for combine, nested in product([asyncio.gather, in_group], [False, True]):
            calls = []

            async def handler(task, combine=combine, nested=nested, calls=calls):
                async def slow(_):
                    calls.append("slow")
                    await asyncio.sleep(0.05)  # outlasts a run that does not wait for its steps

                async def work():
                    await task.steps.run("slow", slow)
                    await task.steps.transaction("next", lambda _: calls.append("next"))

                def wait(_):
                    return task.steps.await_signal("go", HOUR)

                outer = task.steps.run("outer", wait) if nested else wait(None)
                await combine(outer, work(), task.steps.await_signal("also", HOUR))

            with self.subTest(combine=combine.__name__, nested=nested):
                task = self.task(handler)
                self.assertEqual((sorted(task.run().waiting_for), calls), (["also", "go"], ["slow", "next"]))
                task.send_signal("go")
                task.send_signal("also")
                self.assertEqual((task.run(), calls), (Run("SUCCESSFUL"), ["slow", "next"]))

    def test_a_race_keeps_its_winner(self):
        """E18. A loser that is cancelled does not delay the end of the task."""
        histories = [
            *product(["paid run", "paid run refused", "paid refused run"], [False, True]),
            ("paid run refused run", False),
        ]
        for names, (events, cancel) in product([("paid", "refused"), ("refused", "paid")], histories):
            calls = []

            async def handler(task, names=names, cancel=cancel, calls=calls):
                waits = {asyncio.create_task(task.steps.await_signal(name, HOUR)): name for name in names}
                done, pending = await asyncio.wait(waits, return_when=asyncio.FIRST_COMPLETED)
                for wait in done:
                    wait.result()
                for loser in pending if cancel else ():
                    loser.cancel()
                [winner] = map(waits.get, done)
                await task.steps.run(f"after {winner}", lambda _: calls.append(winner))
                await task.steps.await_signal("reviewed", HOUR)

            with self.subTest(names=names, events=events, cancel=cancel):
                task = self.task(handler)
                self.assertEqual(task.run().waiting_for, names)
                for event in events.split():
                    self.assertIsNone(task.run().error) if event == "run" else task.send_signal(event)
                task.send_signal("reviewed")
                status = "SUCCESSFUL" if cancel or "refused" in events else "READY"
                self.assertEqual((task.run().status, calls), (status, ["paid"]))

    def test_a_result_is_stored_whole_and_after_its_work(self):
        async def unawaited(_):
            return [asyncio.create_task(asyncio.sleep(0))]

        for handler, cause in [
            (lambda _: {1: "a", "1": "b"}, "two keys"),
            (lambda task: task.steps.run("a", lambda _: MultiValueDict({"id": [1, 2]})), "repeated values"),
            (lambda _: lambda: None, "function, whose work has not run"),
            (lambda task: task.steps.run("a", lambda _: (n for n in [1])), "generator, whose work has not run"),
            (unawaited, "Task that was not awaited"),
        ]:
            run = self.task(handler).run()
            self.assertEqual(run.status, "DISCARDED")
            self.assertIn(cause, str(run.error))

    def test_enums_stand_for_their_values(self):
        def parent(task):
            task.steps.run(Name.STEP, str)
            task.steps.await_signal(Name.SIGNAL, HOUR)
            task.steps.spawn(Name.CHILDREN, PARTS).await_all(HOUR)

        task = self.task(parent)
        self.assertEqual(task.run().waiting_for, ("paid",))
        task.send_signal(Name.SIGNAL)
        self.assertEqual(task.run().waiting_for, ("all of parts",))

    def test_waits_for_children(self):
        async def parent(task):
            children = await task.steps.spawn("parts", PARTS)
            with self.assertRaisesRegex(ChildTimeout, "3 of 3"):
                await children.await_all(0)
            with self.assertRaisesRegex(Unsuccessful, f"{children.ids[2]} is FAILED: torn"):
                await children.await_first(HOUR)
            winner = await children.await_first_success(HOUR)
            with self.assertRaises(pgqueue.InvalidArgumentError):
                await children.await_first(HOUR)
            try:
                await children.await_all(HOUR)
            except Unsuccessful as error:
                return [winner.index, *(child.error or child.result for child in error.children)]

        task = self.task(parent)
        self.assertEqual(task.run(), Run("READY", waiting_for=("first of parts",)))
        task.finish_child("parts", 2, error="torn")
        self.assertEqual(task.run().waiting_for, ("first success of parts",))
        task.finish_child("parts", 1, "b")
        self.assertEqual(task.run().waiting_for, ("all of parts (2)",))
        task.finish_child("parts", 0, "a")
        self.assertEqual(task.run(), Run("SUCCESSFUL", [1, "a", "b", "torn"]))

    def test_a_retried_child_repairs_the_parent_unless_it_has_compensated(self):
        def parent(task):
            try:
                task.steps.spawn("parts", PARTS[:1]).await_all(HOUR)
            except Unsuccessful:
                if task.payload == "own error":
                    raise ValueError("incomplete") from None
                if task.payload == "refund":
                    task.steps.run("refund", str)
                raise

        for payload, status in ("raise", "SUCCESSFUL"), ("own error", "SUCCESSFUL"), ("refund", "FAILED"):
            task = self.task(parent, payload, max_attempts=2)
            task.run()
            task.finish_child("parts", 0, error="torn")
            self.assertIsNotNone(task.run().error)
            task.finish_child("parts", 0)
            self.assertEqual(task.run().status, status, payload)

    def test_no_children(self):
        def parent(task):
            with self.assertRaisesRegex(pgqueue.InvalidArgumentError, "item 2"):
                task.steps.spawn("rejected", [PARTS[0], Request("part", {1})])
            children = task.steps.spawn("none", [])
            self.assertRaisesRegex(Unsuccessful, "no children", children.await_first, HOUR)
            task.steps.await_signal("go", HOUR)
            return children.await_all(HOUR)

        task = self.task(parent)
        self.assertIsNone(task.run().error)
        task.send_signal("go")
        self.assertEqual(task.run(), Run("SUCCESSFUL", []))

    def test_encrypted_results(self):
        def parent(task):
            encrypted, similar = task.steps.spawn("parts", PARTS[:2]).await_all(HOUR)
            self.assertRaises(pgqueue.NoKey, lambda: encrypted.result)
            return similar.result["key"]

        task = self.task(parent)
        task.run()
        task.finish_child("parts", 0, ENVELOPE)
        task.finish_child("parts", 1, {**ENVELOPE, "key": "plain"})
        self.assertEqual(task.run(), Run("SUCCESSFUL", "plain"))

    def test_a_missing_await_fails_and_records_nothing(self):
        def write(db):
            db.execute("select 1")

        async def handler(task):
            if task.attempt == 2:
                calls = [task.steps.run(name, lambda _: 1e16) for name in "ab"]
                asyncio.create_task(task.steps.sleep("cancelled", 0)).cancel()
                return repr([await call for call in calls])
            with suppress(TypeError):
                match task.payload:
                    case "dropped statement":
                        await task.steps.transaction("a", write)
                    case "kept statement":
                        await task.steps.transaction("a", lambda db: [db.execute("select 1")])
                    case "completion":
                        async with task.transaction() as db:
                            write(db)
                            await task.complete(db)
                    case "first step":
                        task.steps.run("a", str)
                        await task.steps.run("b", str)
                    case "last step":
                        task.steps.run("a", str)

        for mistake in "dropped statement", "kept statement", "completion", "first step", "last step":
            with self.subTest(mistake):
                task = self.task(handler, mistake)
                self.assertRegex(str(task.run().error), r"(execute|run)\(\) was not awaited")
                self.assertEqual(task.run(), Run("SUCCESSFUL", "[1e+16, 1e+16]"))

    def test_mistakes(self):
        async def blocking(task):
            task.steps.run("a", str)

        async def nested(task):
            async with task.transaction():
                await task.steps.sleep("a", 0)

        for handler, status, message in [
            (lambda _: object(), "DISCARDED", "cannot be stored"),
            (lambda _: "x" * (1 << 20), "DISCARDED", "cannot be stored"),
            (lambda task: task.steps.run("a", lambda _: "x" * (1 << 20)), "DISCARDED", "cannot be stored"),
            (lambda task: blocking(task), "FAILED", "block the event loop"),
            (nested, "FAILED", "inside a transaction"),
        ]:
            run = self.task(handler, max_attempts=1).run()
            self.assertEqual(run.status, status)
            self.assertIn(message, str(run.error))


class InMemory(Workflows, unittest.TestCase):
    task = TestTask

    def test_encrypted_state_is_left_to_another_worker(self):
        def handler(task):
            if task.attempt == 1:
                task.steps.run("secret", lambda _: ENVELOPE)
                task.set_progress(ENVELOPE)
                raise ValueError
            with suppress(Exception):
                return task.get_progress() if task.payload else task.steps.run("secret", str)

        for task in TestTask(handler, True), TestTask(handler, False):
            task.run()
            self.assertEqual(task.run(), Run("READY"))

    def test_clock_and_statements(self):
        async def handler(task):
            with suppress(KeyError):
                async with task.transaction() as db:
                    await db.execute("undone")
                    await task.set_progress(1)
                    raise KeyError
            await task.steps.transaction("write", lambda db: db.execute("kept", [1]))
            await task.steps.sleep("nap", 10)

        task = TestTask(handler)
        for seconds, status in (5, "READY"), (9, "READY"), (1, "SUCCESSFUL"):
            task.advance(seconds)
            self.assertEqual(asyncio.run(task.run_async()).status, status)
        self.assertEqual((task.statements, task.progress), ([("kept", [1])], None))
        self.assertRaises(pgqueue.InvalidStateError, task.run)


class InDatabase(Workflows, Queue):
    def task(self, handler, payload=None, **options):
        return StoredTask(self, handler, self.enqueue("parent", payload, **options))

    def test_encrypted_task(self):
        self.enqueue("parent", ENVELOPE, priority=1)
        task = self.task(lambda _: ENVELOPE)
        self.assertEqual(task.run().result, ENVELOPE)  # the claim has skipped the first task
        self.assertRaises(pgqueue.NoKey, self.result, task.id)

    def test_a_rejected_child_is_a_failed_step(self):
        def parent(task):
            with suppress(pgqueue.InvalidKeyError):
                task.steps.spawn("parts", [PARTS[0], Request("part", active_key="")])
            return task.steps.run("fallback", lambda _: "alone")

        self.assertEqual((self.task(parent).run().result, self.count("part")), ("alone", 0))


class StoredTask:
    """Has the methods of TestTask."""

    def __init__(self, test, handler, task_id):
        self.test, self.handler, self.id = test, handler, task_id
        self.db, self.loop = test.enterContext(closing(Database(test.config()))), Loop()
        test.addCleanup(self.loop.close, 1)
        self.parents, self.parts = (Lease(self.db, [name], name, lambda: None) for name in ("parent", "part"))
        self.claimed, self.writer = {}, test.enterContext(closing(Writer(self.db)))

    def run(self):
        self.db.call("run_now", {"task_ids": [self.id]})
        row, _ = self.parents.poll(1, False, None)
        store = DatabaseStore(self.db, self.writer, self.parents, row)
        task = pgqueue.Task(row, self.test.namespace, "test", store, self.loop)
        status, error = task.run(self.handler)
        if isinstance(error, pgqueue.Snooze):
            steps = self.db.call("list_steps", {"task_id": self.id})
            return Run(status, waiting_for=tuple(step.name for step in steps if step.state == "WAITING"))
        return Run(status, self.db.call("get_result", {"task_id": self.id})[0].result, error)

    def send_signal(self, name, value=None):
        return pgqueue.send_signal(
            self.test.db, name, value, task_id=self.id, namespace=self.test.namespace
        ).disposition

    def finish_child(self, step, index, result=None, error=None):
        child = [row for row in self.db.call("list_children", {"task_id": self.id}) if row.step == step][index]
        if child.status == "FAILED":
            self.db.call("retry", {"task_id": child.task_id})
        self.claimed |= {row.id: row for row in self.parts.poll(9, False, None)}
        store = DatabaseStore(self.db, self.writer, self.parts, self.claimed[str(child.task_id)])
        store.record(json.dumps(result), error and ValueError(error))
