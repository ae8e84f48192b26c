"""The tasks, URLs and actions of django_driver.py."""

import re
import time
from functools import cache
from io import StringIO
from typing import Any

from django.contrib import admin
from django.contrib.auth.models import User
from django.core.management import call_command
from django.tasks import task
from django.test import Client
from django.urls import path
from pgqueue.django import enqueue_many, unique
from protocol import Call, Job, serve

urlpatterns = [path("admin/", admin.site.urls)]
working: Call


def handle(job: Job) -> None:
    if seconds := working.handle(job):
        time.sleep(seconds)
    if working.query:
        User.objects.filter(pk=job["number"]).exists()


@unique(key=["number"])
@task
def order(number: int, ms: int, note: str) -> None:
    handle({"number": number, "ms": ms})


@unique(key=["number"])
@task
def order_once(number: int, ms: int, note: str) -> None:
    handle({"number": number, "ms": ms})


seen: set[str] = set()  # a result does not say whether its task is new


def enqueue(call: Call) -> int:
    before = len(seen)
    for jobs in call.batches():
        if call.batch == 1:
            seen.add(order.enqueue(**jobs[0]).id)
        else:
            results = enqueue_many(order_once if call.fail else order, [([], job) for job in jobs])
            seen.update(result.id for result in results)
    return len(seen) - before


def work(call: Call) -> int:
    global working
    working = call
    tasks = call.warm + call.count
    call_command("pgqueue_worker", max_tasks=tasks, concurrency=call.slots, verbosity=0, skip_checks=True)
    return call.handled


def act(call: Call, command: str, *flags: str) -> int:
    output = StringIO()
    call_command(command, *flags, *call.ids, stdout=output, stderr=StringIO(), skip_checks=True)
    return output.getvalue().count("\n")


@cache
def browser() -> Any:
    client = Client()
    client.force_login(User.objects.get_or_create(username="bench", is_staff=True, is_superuser=True)[0])
    return client


def read(call: Call, page: str) -> int:
    return sum(bool(re.search(call.expect, browser().get(page).text)) for _ in range(call.count))


def main() -> None:
    call_command("migrate", verbosity=0, skip_checks=True)
    serve(
        enqueue=enqueue,
        work=work,
        cancel=lambda call: act(call, "pgqueue_cancel"),
        discard=lambda call: act(call, "pgqueue_cancel"),
        retry=lambda call: act(call, "pgqueue_retry", "--skip-duplicates"),
        count=lambda call: read(call, "/admin/pgqueue/queuesummary/?exact=1"),
        list=lambda call: read(call, "/admin/pgqueue/queuedtask/"),
    )
