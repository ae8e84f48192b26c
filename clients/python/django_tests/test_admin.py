"""The admin, and the commands that do the same."""

from unittest.mock import patch
from uuid import uuid4

import pgqueue
from admin_support import LISTS, MARKUP, QUEUES, TASKS, AdminCase, failed, manage, status
from django.conf import settings
from django.core.management import CommandError
from django.db import connection
from django.test import TestCase, override_settings
from django.utils.html import escape
from pgqueue.django import enqueue_many
from pgqueue.django.testing import run_tasks
from shop import tasks
from support import claim, sql


class Admin(AdminCase):
    def test_filters(self) -> None:
        broken, mail, plain = failed(), tasks.reindex.enqueue().id, tasks.echo.enqueue().id
        self.assertCountEqual(self.listed(), [plain, mail, broken])
        self.assertEqual((self.listed(status="FAILED"), self.listed(queue="mail")), ([broken], [mail]))
        for query in {"name": "shop.tasks.echo"}, {"q": "shop.tasks.echo"}, {"q": f" {plain.upper()} "}:
            self.assertEqual(self.listed(**query), [plain])

    def test_pages(self) -> None:
        ids = [result.id for result in enqueue_many(tasks.echo, [([], {})] * 60)]
        first = self.client.get(TASKS, {"status": "READY"}).context["cl"]
        second = self.client.get(TASKS + first.link_url)
        self.assertEqual(
            [entry.pk for entry in first.result_list + second.context["cl"].result_list], sorted(ids)[::-1]
        )
        self.assertNotContains(second, 'href="?before')

    def test_deeply_nested_payload(self) -> None:
        task_id = tasks.echo.enqueue().id
        payload = '{"$pgqueue": ' + "[" * 10_001 + "]" * 10_001 + "}"
        sql("update pgqueue.task_live set payload = %s::text::jsonb where id = %s", payload, task_id)
        self.assertEqual(self.listed(), [task_id])
        self.assertContains(self.client.get(f"{TASKS}{task_id}/change/"), "[" * 100)
        self.assertIn(payload, manage("pgqueue_tasks", task_id))

    def test_bad_input(self) -> None:
        for query in "status=typo", "q=%00", "queue=%00", "backend=typo":
            self.assertContains(self.client.get(f"{TASKS}?{query}"), "errornote")
        self.assertEqual(self.listed(before="typo", o="2", p="9", id__gt="1"), [])
        for task_id in "typo", uuid4():
            self.assertContains(self.detail(task_id), "There is no task")
            self.assertContains(self.act("retry", task_id), "no longer exist")
        self.assertContains(self.act("retry", failed(), confirmed=1, reason="\0"), "without NUL")

    def test_task(self) -> None:
        done, retrying = tasks.renamed.enqueue().id, tasks.complain.enqueue("sold out").id
        run_tasks()
        self.assertContains(self.detail(done), "<pre>&quot;wrapped&quot;</pre>")
        sql("select pgqueue.pause_queue('default')")
        for text in "&quot;sold out&quot;", "raise OutOfStock(text)", "not due yet", "is paused", "No running worker":
            self.assertContains(self.detail(retrying), text)
        for stored, shown in ("2100-01-01 00:00:07Z", "2100-01-01 05:30:07"), ("12000-01-01Z", "12000-01-01"):
            sql("update pgqueue.task set run_after = %s where id = %s", stored, retrying)
            self.assertContains(self.detail(retrying), shown)
        holder = tasks.reindex.enqueue().id
        claim("mail")
        self.assertContains(self.detail(tasks.reindex.enqueue().id), f"It follows the task {holder}")

    def test_text_stays_text(self) -> None:
        broken, request = failed(MARKUP), pgqueue.Request(MARKUP, MARKUP, queue=MARKUP, active_key=MARKUP)
        [foreign] = pgqueue.enqueue_many(connection, [request])
        pgqueue.declare_schedules(connection, "test", [pgqueue.Schedule(MARKUP, request, every=60)])
        sql("select pgqueue.run_schedule_now(%s)", MARKUP)
        claim(MARKUP)
        pages = [*map(self.client.get, LISTS), self.detail(foreign.task_id), self.act("cancel", foreign.task_id)]
        for page in *pages, self.act("retry", broken, confirmed=1, from_task=1, reason=MARKUP):
            self.assertContains(page, escape(MARKUP))
            self.assertNotContains(page, "<img src=x")

    def test_actions_need_their_permission_and_a_confirmation(self) -> None:
        task_id = failed()
        audit = "select string_agg(concat_ws(' ', actor, action, reason), ', ') from pgqueue.list_task_actions(%s)"
        for action, after in ("retry", "READY"), ("run", "READY"), ("cancel", "DISCARDED"):
            sql("update pgqueue.task set run_after = '2100-01-01'")
            before = sql(audit, task_id)
            self.permit(f"^(?!{action})")
            self.assertNotContains(self.detail(task_id), f'value="{action}"')
            self.act(action, task_id, confirmed=1)
            self.permit(f"^(view|{action})")
            self.assertContains(self.detail(task_id), f'value="{action}"')
            self.assertContains(self.act(action, task_id, index=0), 'name="confirmed"')
            self.assertEqual(sql(audit, task_id), before)
            self.assertContains(self.act(action, task_id, confirmed=1, reason="why"), 'class="success"')
            self.assertEqual(status(task_id), after)
        self.assertEqual(sql(audit, task_id), "ada cancel why, ada run_now why, ada retry why")

    def test_one_refusal_stops_no_other_task(self) -> None:
        running = tasks.echo.enqueue().id
        claim()
        page = self.act("retry", running, broken := failed(), confirmed=1)
        self.assertEqual(
            ([m.level_tag for m in page.context["messages"]], status(broken)), (["success", "error"], "READY")
        )
        self.assertContains(self.act("run", running, confirmed=1), "this one is RUNNING")
        self.assertContains(self.act("cancel", running, confirmed=1), "told to stop")

    def test_staff_without_permission_see_nothing(self) -> None:
        self.permit("^$")
        self.assertNotContains(self.client.get("/admin/"), "pgqueue")
        pages = *map(self.client.get, LISTS), self.detail(task_id := failed()), self.act("retry", task_id, confirmed=1)
        self.assertEqual({page.status_code for page in pages}, {403})

    def test_missing_grants(self) -> None:
        task_id, role = failed(), connection.settings_dict["NAME"] + "_web"
        sql(f'create role "{role}"; grant all on all tables in schema public to "{role}"; set local role "{role}"')
        for page in *map(self.client.get, LISTS), self.detail(task_id):
            self.assertContains(page, "pgqueue.grant_reader")
        sql(f"""reset role; select pgqueue.grant_reader('{role}', 'default'); set local role "{role}" """)
        for page in *map(self.client.get, LISTS), self.detail(task_id):
            self.assertNotContains(page, "errornote")
        self.assertContains(self.confirm(self.act("retry", task_id)), "pgqueue.grant_admin")
        sql(f"""reset role; select pgqueue.grant_admin('{role}', 'default'); set local role "{role}" """)
        for action in "retry", "run", "cancel":
            self.assertContains(self.confirm(self.act(action, task_id)), 'class="success"')

    def test_another_namespace(self) -> None:
        second = settings.TASKS["second"] | {"OPTIONS": {"NAMESPACE": "second"}}
        with override_settings(TASKS=settings.TASKS | {"second": second}):
            task_id = tasks.echo.using(backend="second").enqueue().id
            self.assertEqual((self.listed(), self.listed(backend="second")), ([], [task_id]))
            self.act("cancel", task_id, url=self.detail(task_id).context["action_url"], confirmed=1)
        self.assertEqual(status(task_id, "second"), "DISCARDED")

    def test_queue_counts(self) -> None:
        enqueue_many(tasks.echo, [([], {})] * 3)
        self.assertContains(self.client.get(QUEUES), 'field-ready">3<')
        with patch("pgqueue.django.inspection.COUNT_LIMIT", 2):
            self.assertContains(page := self.client.get(QUEUES), 'field-ready">at least 2<')
            self.assertContains(self.client.get(QUEUES + page.context["cl"].link_url), 'field-ready">3<')


class Commands(TestCase):
    def test_list_retry_and_cancel(self) -> None:
        broken, waiting = failed("\x1b[2J"), tasks.echo.enqueue().id
        self.assertRegex(manage("pgqueue_tasks"), rf"{broken}  FAILED  1/1 +default  shop.tasks.complain +\\x1b")
        self.assertEqual(manage("pgqueue_tasks", "--status=failed", "--ids"), broken + "\n")
        self.assertEqual(manage("pgqueue_tasks", "--limit=1", "--ids"), waiting + "\n")
        self.assertIn("raise OutOfStock(text)", manage("pgqueue_tasks", broken))
        self.assertRaisesMessage(CommandError, "not a task ID", manage, "pgqueue_cancel", waiting, "typo")
        self.assertRaisesMessage(CommandError, "1 task(s) could not", manage, "pgqueue_retry", broken, waiting)
        manage("pgqueue_cancel", waiting, "--reason=mistake")
        self.assertEqual((status(broken), status(waiting)), ("READY", "DISCARDED"))
        self.assertEqual(sql("select reason from pgqueue.list_task_actions(%s)", waiting), "mistake")
