"""Helpers of the tests of the admin and the commands."""

import json
import re
from html import unescape
from io import StringIO
from typing import Any

from django.contrib.auth.models import Permission, User
from django.core.management import call_command
from django.test import TestCase
from django.utils.html import strip_tags
from pgqueue.django.testing import run_tasks
from shop import tasks
from support import options, sql

LISTS = TASKS, QUEUES, WORKERS, SCHEDULES = [
    f"/admin/pgqueue/{model}/" for model in ("queuedtask", "queuesummary", "queueworker", "queueschedule")
]
MARKUP = "<img src=x>{0}%s"


def failed(text: str = "sold out") -> str:
    with options(MAX_ATTEMPTS=1):
        tasks.complain.enqueue(text)
        return run_tasks()[0].id


def status(task_id: str, namespace: str = "default") -> str:
    return sql("select status::text from pgqueue.get_task(%s, %s)", task_id, namespace)


def item(name: str = "job", **fields: object) -> dict[str, object]:
    """A task of another producer. The queue has the task's name, so that end() can claim it."""
    return {"task_name": name, "queue": name, "max_attempts": 1, **fields}


def batch(*items: dict[str, object]) -> list[str]:
    return sql("select array_agg(task_id::text) from pgqueue.enqueue_many(%s::jsonb)", json.dumps(items))


def enqueue(name: str = "job", **fields: object) -> str:
    return batch(item(name, **fields))[0]


def start(queue: str = "job") -> None:
    sql("select count(*) from pgqueue.claim(pgqueue.open_lease('elsewhere'), array[%s::text], 1)", queue)


def end(task_id: str, call: str = "fail(id, lease_number, 'down')") -> str:
    """Ends the task's attempt with this call, after starting it if necessary."""
    if status(task_id) == "READY":
        start(sql("select queue from pgqueue.get_task(%s)", task_id))
    assert status(task_id) == "RUNNING"
    sql(f"select pgqueue.{call}::text from pgqueue.get_task(%s)", task_id)
    return task_id


def suspend(task_id: str, call: str) -> str:
    return end(end(task_id, call), "snooze(id, lease_number, '1 hour')")


def expire(task_id: str) -> str:
    sql("update pgqueue.task_live set expires_at = now() - interval '1 hour' where id = %s", task_id)
    return task_id


def manage(*args: str, stderr: StringIO | None = None) -> str:
    call_command(*args, stdout=(out := StringIO()), stderr=stderr or StringIO())
    return out.getvalue()


def text(page: Any) -> str:
    return " ".join(unescape(strip_tags(page.content.decode().partition("<body")[2])).split())


class AdminCase(TestCase):
    maxDiff = None

    def setUp(self) -> None:
        self.user = User.objects.create(username="ada", is_staff=True)
        self.permit("")
        self.client.force_login(self.user)

    def permit(self, pattern: str) -> None:
        self.user.user_permissions.set(
            Permission.objects.filter(content_type__app_label="pgqueue", codename__regex=pattern)
        )

    def listed(self, **query: str) -> list[str]:
        return [entry.pk for entry in self.client.get(TASKS, query).context["cl"].result_list]

    def detail(self, task_id: str) -> Any:
        return self.client.get(f"{TASKS}{task_id}/change/")

    def act(self, action: str, *ids: str, url: str = TASKS, **fields: object) -> Any:
        return self.client.post(url, {"action": action, "_selected_action": ids, **fields}, follow=True)

    def confirm(self, page: Any) -> Any:
        """Submits the form of a confirmation page."""
        self.assertContains(page, 'type="submit" class="default"')
        fields = re.findall(r'<input type="hidden" name="(\w+)" value="(.*?)">', page.content.decode())
        return self.client.post(page.wsgi_request.get_full_path(), dict(fields), follow=True)
