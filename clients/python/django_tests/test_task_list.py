"""What the lists and a task's page say."""

import re
from hashlib import sha256
from html import unescape
from unittest.mock import patch

import pgqueue
from admin_support import (
    SCHEDULES,
    TASKS,
    AdminCase,
    batch,
    end,
    enqueue,
    expire,
    failed,
    item,
    manage,
    start,
    suspend,
    text,
)
from django.db import connection
from django.test.utils import CaptureQueriesContext
from django.utils.html import strip_tags
from pgqueue.django import enqueue_many
from shop import tasks
from support import sql


class TaskList(AdminCase):
    def cell(self, task_id: str, column: str) -> str:
        page = self.client.get(TASKS, {"q": task_id}).content.decode()
        return unescape(strip_tags(re.search(rf'class="field-{column}">(.*?)</t[dh]>', page, re.S)[1]))

    def test_identity_and_error(self) -> None:
        broken = failed()
        self.assertEqual(self.cell(broken, "task"), f'shop.tasks.complain "sold out" {broken}')
        self.assertEqual(self.cell(broken, "last_error"), "OutOfStock: sold out")
        self.assertIn('shop.tasks.complain("sold out")  OutOfStock: sold out', manage("pgqueue_tasks", "--wide"))
        for call, error in ("'KeyError', 'builtins.KeyError'", "KeyError"), ("'down'", "down"):
            self.assertEqual(self.cell(end(enqueue(), f"fail(id, lease_number, {call})"), "last_error"), error)

    def test_arguments(self) -> None:
        envelope = {"$pgqueue": "v1:" + sha256(b"k1:ab").hexdigest()[:16], "key": "k1", "digest": "ab", "data": "c2Vj"}
        secret = enqueue(payload=envelope)
        for task_id, shown in {
            tasks.echo.enqueue(1, [2], to="é").id: ' 1, [2], to="é" ',
            tasks.echo.enqueue(7, body="x" * 500_000).id: ' 7, "body": "' + "x" * 87 + "… ",
            tasks.echo.enqueue(body="x" * 300).id: ' "body": "xxx',
            enqueue(payload={"args": 1}): ' {"args": 1} ',
            secret: " (encoded with key k1) ",
        }.items():
            self.assertIn(shown, self.cell(task_id, "task"))
        self.assertContains(self.detail(secret), "<pre>(encoded with key k1)</pre>")

    def test_states(self) -> None:
        states = {
            "Retrying due": end(enqueue(max_attempts=2, backoff="1 hour")),
            "Blocked by signal paid": suspend(enqueue(), "await_signal(id, lease_number, 'paid', '1 hour')"),
            "Scheduled due": enqueue(delay="1 hour"),
            "Ready": enqueue(sequence_key="a"),
            "Blocked by sequence a": enqueue(sequence_key="a"),
        }
        for label, task_id in states.items():
            self.assertRegex(self.cell(task_id, "status"), f"^{label}")
            self.assertIn(task_id, self.listed(status=label.split()[0].upper()))
            self.assertContains(self.detail(task_id), f"<td>{label.split()[0]}</td>")

    def test_discard_reasons(self) -> None:
        cancelled, dependent = batch(item("a"), item(after=[1]))
        given_up = end(enqueue("b"))
        manage("pgqueue_cancel", cancelled, given_up)
        late, old = enqueue("c", max_attempts=2), end(enqueue("d"))
        start("c")
        sql("select pgqueue.copy_task(%s, discard_original => true)::text", old)
        for task_id, reason in {
            cancelled: "cancelled",
            given_up: "by an operator",
            dependent: "a task that it needs did not succeed",
            end(expire(late)): "expired",
            old: "replaced by a newer task",
            end(enqueue("e"), "fail(id, lease_number, 'no', discard => true)"): "by its own code",
        }.items():
            self.assertIn(f"Discarded {reason}", self.cell(task_id, "status"))
            self.assertContains(self.detail(task_id), f"Discarded: {reason}")
            self.assertIn(f"status: DISCARDED ({reason})\n", manage("pgqueue_tasks", task_id, "--wide"))
            self.assertIn("status: DISCARDED\n", manage("pgqueue_tasks", task_id))

    def test_counts(self) -> None:
        ids = [result.id for result in enqueue_many(tasks.echo, [([], {})] * 60)]
        self.assertIn(" 50 of 60 tasks. Older tasks", text(first := self.client.get(TASKS)))
        self.assertIn(" 10 of 60 tasks", text(self.client.get(TASKS + first.context["cl"].link_url)))
        self.assertRegex(text(self.client.get(TASKS, {"q": ids[0]})), " 1 task( |$)")
        with patch("pgqueue.django.admin.search.MAX_MATCHES", 55):
            self.assertIn(" 50 of at least 55 tasks", page := text(self.client.get(TASKS)))
            self.assertNotIn("Select all 5", page)
            self.assertIn("Too many tasks match", text(self.act("cancel", ids[0], index=0, select_across=1)))

    def test_no_query_per_row(self) -> None:
        failed()
        self.client.get(TASKS)
        with CaptureQueriesContext(connection) as few:
            self.client.get(TASKS)
        manage("pgqueue_cancel", *(end(enqueue()) for _ in range(5)))
        with self.assertNumQueries(len(few)):
            self.assertContains(self.client.get(TASKS), "by an operator", 5)

    def test_intervals(self) -> None:
        words = {604800: "week", 1209600: "2 weeks", 864000: "10 days", 5400: "1 hour 30 minutes", 1.5: "1.5 seconds"}
        schedules = [pgqueue.Schedule(f"s{every}", pgqueue.Request("job", None), every=every) for every in words]
        pgqueue.declare_schedules(connection, "test", schedules)
        page = self.client.get(SCHEDULES)
        for expected in words.values():
            self.assertContains(page, f">every {expected}<")
