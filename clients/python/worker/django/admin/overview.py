"""The lists of queues, workers and schedules."""

from typing import Any
from urllib.parse import urlencode

from django.http import HttpRequest
from django.template.defaultfilters import yesno
from django.utils.html import format_html, format_html_join

from ..backend import PgqueueBackend
from ..inspection import COUNT_LIMIT, Inspector
from ..labels import period
from ..models import Entry
from .base import EntryAdmin, Page, column, dotted, moment


class QueueAdmin(EntryAdmin):
    key = "queue"
    list_display = (
        "queue",
        column("ready", "due"),
        *(column(name, name) for name in ("scheduled", "running", "successful", "failed", "lost", "discarded")),
        column("oldest_ready_at", "waiting since", moment),
        column("paused", "paused", yesno),
    )

    def page(self, request: HttpRequest, backend: PgqueueBackend) -> Page:
        inspector = Inspector(backend)
        if "exact" in request.GET or not inspector.has_backlog():
            return Page(inspector.queue_counts())
        rows = [row | {"ready": f"at least {row['startable']}"} for row in inspector.queue_samples()]
        note = f"With {COUNT_LIMIT:,} or more pending tasks, this page reads only a sample."
        return Page(rows, note, ("Count all tasks", {"exact": "1"}))

    def queue(self, entry: Entry) -> Any:
        query = urlencode({"backend": entry.row["backend"], "queue": entry.pk})
        return format_html('<a href="{}?{}">{}</a>', self.task_url("changelist"), query, entry.pk)


class WorkerAdmin(EntryAdmin):
    key = "lease_id"
    list_display = (
        column("worker", "worker"),
        column("expired", "state", lambda expired: "lost" if expired else "alive"),
        column("queues", "queues"),
        column("opened_at", "started", moment),
        column("renewed_at", "last heartbeat", moment),
        column("running", "running"),
        "longest_running",
    )

    def page(self, request: HttpRequest, backend: PgqueueBackend) -> Page:
        return Page(Inspector(backend).workers())

    def longest_running(self, entry: Entry) -> Any:
        return format_html_join(", ", "{}", ([self.task_link(t["id"], t["name"])] for t in entry.row["tasks"] or ()))


class ScheduleAdmin(EntryAdmin):
    key = "name"
    list_display = (
        column("name", "name"),
        column("task_name", "task", dotted),
        "when",
        column("next_at", "next tick", moment),
        column("last_at", "last tick", moment),
        "last_task",
        column("paused", "paused", yesno),
        column("error", "error"),
    )

    def page(self, request: HttpRequest, backend: PgqueueBackend) -> Page:
        return Page(Inspector(backend).schedules())

    def when(self, entry: Entry) -> str:
        row = entry.row
        return f"{row['cron']} ({row['zone'] or 'UTC'})" if row["cron"] else f"every {period(row['seconds'])}"

    def last_task(self, entry: Entry) -> Any:
        coalesced = entry.row["last_disposition"] != "CREATED"
        return self.task_link(entry.row["last_task_id"], "coalesced with a pending task" if coalesced else None)
