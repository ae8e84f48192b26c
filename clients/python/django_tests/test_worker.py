"""Running tasks, in the worker and in run_tasks."""

import json
import sys
from collections.abc import Iterator
from contextlib import closing, contextmanager
from datetime import timedelta
from functools import partial
from http.client import HTTPConnection
from io import StringIO
from threading import Timer
from unittest.mock import patch

import pgqueue
from api import MODULE, SUCCESSFUL, TaskResult, default_task_backend, task_finished, task_started
from django.conf import settings
from django.core.management import CommandError, call_command
from django.db import IntegrityError, connection
from django.test import TestCase, TransactionTestCase, tag
from django.utils import timezone
from pgqueue.django import current_task
from pgqueue.django.testing import run_tasks
from shop import tasks
from shop.models import Order
from support import connect, drain, options, received, sql, start

RETRY_NOW = "select count(*) from pgqueue.run_now(array(select id from pgqueue.task where attempt > 0))"
hooked: list[str] = []


@contextmanager
def hook(task: pgqueue.Task) -> Iterator[None]:
    yield
    hooked.append(task.id)


class Running:
    def finish(self, *results: TaskResult) -> None:
        self.work()
        if sql(RETRY_NOW):
            self.work()
        for result in results:
            result.refresh()

    @options(HOOKS=["test_worker.hook"])
    def test_success(self) -> None:
        values = [1, 1.0, 1e23, 2**64 + 1, 0.1, "é", None]
        started, finished, stored = received(self, task_started), received(self, task_finished), []
        connect(self, task_finished, lambda task_result, **_: stored.append(tasks.echo.get_result(task_result.id)))
        self.finish(result := tasks.echo.enqueue(*values, a=1))
        self.assertEqual(repr(result.return_value), repr([values, {"a": 1}]))
        self.assertTrue(result.enqueued_at <= result.started_at == result.last_attempted_at <= result.finished_at)
        self.assertEqual([(r.status, r.worker_ids) for r in started], [("RUNNING", result.worker_ids)])
        self.assertEqual([r.return_value for r in finished], [result.return_value])
        self.assertEqual((stored, hooked[-1], current_task()), ([result], result.id, None))

    def test_failure(self) -> None:
        started, finished = received(self, task_started), received(self, task_finished)
        with self.assertLogs(MODULE, "ERROR") as logs, self.assertNoLogs("pgqueue", "ERROR"):
            self.finish(result := tasks.broken.enqueue())
        self.assertIs(logs.records[0].exc_info[0], tasks.OutOfStock)
        self.assertEqual([error.exception_class for error in result.errors], [tasks.OutOfStock] * 2)
        self.assertIn("KeyError: 'shelf'", result.errors[0].traceback)
        self.assertLess(result.started_at, result.last_attempted_at)
        self.assertEqual([r.attempts for r in started], [1, 2])
        self.assertEqual([(r.status, r.errors, r.attempts) for r in finished], [("FAILED", result.errors, 2)])

    def test_context(self) -> None:
        self.finish(result := tasks.flaky.enqueue())
        self.assertEqual(result.return_value, [result.id, "RUNNING", 2, ["builtins.SystemExit"]])

    def test_snooze_with_a_negative_delay_or_nan(self) -> None:
        past, invalid = tasks.snoozes.enqueue("-0.2"), tasks.snoozes.enqueue("nan")
        self.finish(past, invalid)
        self.assertEqual((past.status, past.errors), (SUCCESSFUL, []))
        self.assertEqual([error.exception_class for error in invalid.errors], [pgqueue.InvalidArgumentError])

    def test_coroutine(self) -> None:
        self.finish(result := tasks.create_async.enqueue(5))
        self.assertEqual((result.return_value, Order.objects.get().pk), ([5, 7], 5))

    @options(QUEUE_ORDER="strict")
    def test_order(self) -> None:
        started = received(self, task_started)
        for priority in 0, -5, 5:
            tasks.echo.using(priority=priority).enqueue()
        tasks.echo.using(priority=-9, queue_name="mail").enqueue()
        self.finish(tasks.echo.using(priority=9, run_after=timezone.now() + timedelta(hours=1)).enqueue())
        self.assertEqual([r.task.priority for r in started], [-9, 5, 0, -5])

    def test_database_error(self) -> None:
        self.finish(*(results := [tasks.create.enqueue(pk) for pk in (1, 1, 2)]))
        self.assertEqual([r.status for r in results], [SUCCESSFUL, "FAILED", SUCCESSFUL])
        self.assertIs(results[1].errors[0].exception_class, IntegrityError)

    def test_unstorable_result_is_not_repeated(self) -> None:
        self.finish(*(results := [tasks.unstorable.enqueue(kind) for kind in ("model", "nul", "large")]))
        self.assertEqual(({r.status for r in results}, Order.objects.count()), ({"FAILED"}, 3))
        self.assertEqual([r.errors[0].exception_class for r in results], [TypeError, pgqueue.Discard, pgqueue.Discard])

    def test_receivers_cannot_fail_a_task(self) -> None:
        for signal in task_started, task_finished:
            connect(self, signal, lambda **kwargs: 1 / 0)
        with self.assertLogs("django.dispatch") as logs:
            self.finish(result := tasks.renamed.enqueue())
        self.assertEqual((result.return_value, result.attempts, len(logs.records)), ("wrapped", 1, 2))

    @tag("slow")
    def test_transactions_of_functions_and_coroutines_include_the_orm(self) -> None:
        for way in "step", "completion", "atomic", "async":
            with self.subTest(way):
                Order.objects.all().delete()
                tasks.committed.clear()
                self.finish(result := tasks.transact_async.enqueue() if way == "async" else tasks.transact.enqueue(way))
                orders = [order.pk for order in Order.objects.all()]
                self.assertEqual((result.status, orders, tasks.committed), (SUCCESSFUL, [2], [2]))

    def test_a_transaction_succeeds_only_by_committing(self) -> None:
        with self.assertLogs("pgqueue", "ERROR"):
            self.finish(*(results := [tasks.transact.enqueue(way) for way in ("nested", "rollback", "callback")]))
        self.assertEqual([r.status for r in results], ["FAILED", "FAILED", SUCCESSFUL])
        self.assertIn("inside atomic()", results[0].errors[0].traceback)

    def test_steps(self) -> None:
        self.finish(result := tasks.approve.enqueue())
        self.assertEqual(result.status, "READY")
        pgqueue.send_signal(connection, "approved", "yes", task_id=result.id)
        self.finish(result)
        self.assertEqual((result.return_value, result.attempts, Order.objects.count()), ("yes", 1, 1))


class Inline(Running, TestCase):
    work = staticmethod(run_tasks)

    def test_moved_task(self) -> None:
        for path in "shop.moved.remind", "shop.moved.nag":
            with self.subTest(path), patch.dict(sys.modules):  # forgets the import
                pgqueue.enqueue(connection, path)
                [result] = run_tasks()
                self.assertEqual(sys.modules["shop.moved.mail"].remind.get_result(result.id).return_value, "sent")

    def test_deferred(self) -> None:
        tasks.flaky.using(run_after=timezone.now() + timedelta(days=1)).enqueue()
        statuses = [[r.status for r in run_tasks(deferred=deferred)] for deferred in (False, True, False, True)]
        self.assertEqual(statuses, [[], ["READY"], [], [SUCCESSFUL]])

    def test_needs_no_deprecated_function(self) -> None:
        with patch("django.db.transaction.savepoint", side_effect=DeprecationWarning):  # as of Django 6.1
            self.finish(result := tasks.create.enqueue(1))
        self.assertEqual(result.status, SUCCESSFUL)

    def test_worker_refuses_a_transaction(self) -> None:
        self.assertRaisesMessage(CommandError, "run_tasks", drain)


class Worker(Running, TransactionTestCase):
    def work(self) -> None:
        drain("--concurrency=1")

    def test_only_tasks_run(self) -> None:
        names = ["shop.tasks.plain", "shop.tasks.Order", "shop.tasks.echo.func", "shop.script.main", "shop.script.x.y"]
        for name in *names, "os.getpid", "missing.module.task", "word", ".a.b", "shop.script.alias":
            pgqueue.enqueue(connection, name)
        for payload in [], {"args": "ab"}, {"order_id": 1}:
            pgqueue.enqueue(connection, "shop.tasks.echo", payload)
        found = pgqueue.enqueue(connection, "shop.jobs.elsewhere")
        drain()
        self.assertEqual(sql("select count(distinct task_id) from pgqueue.attempt where error_type ~ 'InvalidTask'"), 3)
        self.assertEqual(sql("select count(*) from pgqueue.task where status = 'READY' and attempt = 0"), 10)
        self.assertEqual((Order.objects.count(), "shop.script" in sys.modules), (0, False))
        self.assertEqual(default_task_backend.get_result(found.task_id).return_value, "found")

    def test_an_unknown_task_keeps_its_attempts_for_a_worker_that_knows_it(self) -> None:
        started = received(self, task_started)
        task_id = pgqueue.enqueue(connection, "shop.tasks.newer", max_attempts=1).task_id
        run_now = partial(sql, "select count(*) from pgqueue.run_now(array[%s::uuid])", task_id)
        with self.assertLogs("pgqueue", "WARNING") as logs:
            for _ in range(2):
                drain()
                run_now()
        self.assertEqual((sum("shop.tasks.newer" in line for line in logs.output), started), (1, []))
        with patch.object(tasks, "newer", tasks.echo, create=True):
            drain()
            result = default_task_backend.get_result(task_id)
        self.assertEqual((result.status, result.attempts, result.errors), (SUCCESSFUL, 1, []))

    @options(TIMEOUT=0.05, MAX_ATTEMPTS=1)
    def test_timeout_cancels_a_coroutine(self) -> None:
        self.finish(result := tasks.forever.enqueue())
        self.assertEqual([error.exception_class for error in result.errors], [pgqueue.Timeout])

    @options(TIMEOUT=0.5, MAX_ATTEMPTS=1)
    def test_timeout_aborts_a_transaction(self) -> None:
        self.finish(result := tasks.transact.enqueue("slow"))
        self.assertEqual((result.errors[0].exception_class, Order.objects.count()), (pgqueue.Timeout, 0))

    def test_other_coroutines_stay_out_of_a_transaction(self) -> None:
        self.finish(tasks.beside_a_rollback.enqueue())
        self.assertEqual(Order.objects.get().pk, 2)

    def test_more_tasks_than_connections(self) -> None:
        for pk in range(20):
            (tasks.create if pk < 8 else tasks.create_async).enqueue(pk)
        drain()
        sql(RETRY_NOW)
        drain()
        self.assertEqual(Order.objects.count(), 20)

    def test_max_tasks(self) -> None:
        for pk in range(5):
            tasks.create.enqueue(pk)
        drain("--max-tasks=3", "--concurrency=2")
        self.assertEqual((Order.objects.count(), sql("select sum(attempt) from pgqueue.task")), (3, 3))

    @tag("once")
    @tag("slow")
    def test_max_tasks_drains_beside_a_long_task(self) -> None:
        long = tasks.read_line.using(priority=1).enqueue()
        for pk in range(3):
            tasks.create.enqueue(pk)
        arguments = "pgqueue_worker", "--max-tasks=2", "--shutdown=0.1", "--health=127.0.0.1:0"
        worker = start(self, "-m", "manage_merged", *arguments)
        (deadline := Timer(60, worker.kill)).start()
        self.addCleanup(deadline.cancel)
        port = int(worker.stdout.readline().rpartition(":")[2])
        self.assertIn(f"{long.id} (shop.tasks.read_line)", next(line for line in worker.stdout if "stay idle" in line))
        with closing(HTTPConnection("127.0.0.1", port)) as probe:
            probe.request("GET", "/")
            response = probe.getresponse()
            self.assertEqual((response.status, json.load(response)["draining"]), (200, True))
        self.assertNotIn("stay idle", worker.communicate("done\n", timeout=60)[0])
        long.refresh()
        self.assertEqual((worker.returncode, long.return_value, Order.objects.count()), (0, "done", 1))

    def test_rotation(self) -> None:
        started = received(self, task_started)
        for _ in range(30):
            tasks.echo.using(queue_name="mail").enqueue()
        tasks.echo.enqueue()
        call_command("pgqueue_worker", drain=True, concurrency=1, stdout=(out := StringIO()))
        self.assertEqual((len(started), started[-1].task.queue_name), (31, "mail"))
        self.assertIn("from mail, default in rotation,", out.getvalue())

    def test_start_up_lines(self) -> None:
        strict = settings.TASKS["default"] | {"OPTIONS": {"QUEUE_ORDER": "strict"}}
        with self.settings(TASKS=settings.TASKS | {"default": strict}):
            call_command("pgqueue_worker", drain=True, stdout=(out := StringIO()), stderr=out)
        self.assertRegex(out.getvalue(), r"mail, default in strict order.*\nTASKS\['second'\] shares a queue")

    def test_arguments(self) -> None:
        tasks.create.enqueue(1)
        tasks.create.using(queue_name="mail").enqueue(2)
        for argument in "--queue=typo", "--backend=typo", "--concurrency=-7", "--health=typo", "--max-tasks=-3":
            self.assertRaisesMessage(CommandError, argument.partition("=")[2], drain, argument)
        drain("--queue=mail", "--health=127.0.0.1:0")
        self.assertEqual(Order.objects.get().pk, 2)

    @tag("once")
    def test_role(self) -> None:
        role = connection.settings_dict["NAME"] + " worker"
        sql(f'create role "{role}"')
        self.addCleanup(sql, f'drop owned by "{role}"; drop role "{role}"')
        self.addCleanup(sql, "select pgqueue.revoke_grants(%s)", role)

        def work_with(grant: str) -> None:
            sql(f"select pgqueue.{grant}(%s)", role)
            connection.close()
            # Django's pool cannot connect with assume_role: setting the role waits for another of its connections.
            with patch.dict(connection.settings_dict["OPTIONS"], assume_role=role, pool=False), closing(connection):
                drain()

        result = tasks.flaky.enqueue()
        run_tasks()
        sql(RETRY_NOW)
        self.assertRaisesMessage(CommandError, "grant_reader", work_with, "grant_producer")
        self.assertRaisesMessage(Exception, "permission denied for function open_lease", work_with, "grant_reader")
        work_with("grant_worker")
        self.assertEqual(tasks.flaky.get_result(result.id).status, SUCCESSFUL)

    @tag("once")
    def test_sigterm_waits_for_the_task(self) -> None:
        result, worker = tasks.read_line.enqueue(), start(self, "-m", "django", "pgqueue_worker", "-v0")
        self.assertEqual(worker.stdout.readline(), "reading\n")
        worker.terminate()
        worker.communicate("done\n", timeout=60)
        result.refresh()
        self.assertEqual((worker.returncode, result.return_value), (0, "done"))
        self.assertRegex(result.worker_ids[0], f":{worker.pid}$")
