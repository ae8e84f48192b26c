"""Lists tasks, or shows one."""

from argparse import ArgumentParser
from typing import Any

from django.core.management import CommandError

from ... import labels
from ...access import Row
from ...backend import get_backend
from ...inspection import STATUSES, Inspector
from ..base import QueueCommand, positive, printable, task_id

FIELDS = "id", "name", "queue", "status", "created_at", "run_after", "finished_at", "worker", "payload", "result"


class Command(QueueCommand):
    help = "Lists the newest tasks, or shows one with its arguments, result and tracebacks."

    def add_arguments(self, parser: ArgumentParser) -> None:
        super().add_arguments(parser)
        add = parser.add_argument
        add("id", nargs="?", type=task_id, metavar="ID")
        add("--status", action="append", type=str.upper, choices=STATUSES, help="Repeat it for several.")
        add("--queue", help="Only the tasks of this queue.")
        add("--name", metavar="PATH", help="Only the tasks with this path.")
        add("--limit", type=positive, default=50, metavar="N", help="Default: 50.")
        add("--ids", action="store_true", help="Print only IDs, for pgqueue_retry and pgqueue_cancel.")
        add("--wide", action="store_true", help="Add arguments, error classes, and why tasks wait or were discarded.")

    def handle(self, **options: Any) -> None:
        inspector = Inspector(get_backend(options["backend"]))
        if options["id"]:
            if (task := inspector.task(options["id"])) is None:
                raise CommandError(f"There is no task {options['id']}.")
            lines = describe(task, options["wide"])
        else:
            ids = self._find(inspector, options)
            lines = ids if options["ids"] else table(inspector.summaries(ids), options["wide"])
        for line in lines:
            self.stdout.write(printable(line))

    def _find(self, inspector: Inspector, options: dict[str, Any]) -> list[str]:
        statuses = [options["status"]] if isinstance(options["status"], str) else options["status"]
        ids: list[str] = []
        before = None
        while (left := options["limit"] - len(ids)) > 0:
            page, before = inspector.find(
                statuses, name=options["name"], queue=options["queue"], before=before, limit=min(left, 1000), seconds=1
            )
            ids += page
            if before is None:
                return ids
        self.stderr.write(f"These are the newest {len(ids)}. Raise --limit to look for more.")
        return ids


def table(tasks: list[Row], wide: bool) -> list[str]:
    rows = [["ID", "STATUS", "ATTEMPTS", "QUEUE", "TASK", "LAST ERROR"]]
    for task in tasks:
        status, name, error = task["status"], task["name"], task["last_error"] or ""
        if wide:
            status, name, error = state(task), f"{name}({labels.arguments(task)})", labels.last_error(task)
        attempts = f"{task['attempt']}/{task['max_attempts']}"
        rows.append([task["id"], status, attempts, task["queue"], name, " ".join(error.split())])
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    return ["  ".join(map(str.ljust, row, widths)).rstrip() for row in rows]


def state(task: Row) -> str:
    reason = labels.discard_reason(task)
    return labels.state(task).upper() + (f" ({reason})" if reason else "")


def describe(task: Row, wide: bool) -> list[str]:
    values = task | {"status": state(task)} if wide else task
    lines = [f"{name}: {values[name]}" for name in FIELDS if values[name] is not None]
    lines += task["waits"]
    for attempt in task["attempts"]:
        lines.append(f"\nAttempt {attempt['attempt']}: {attempt['outcome']} at {attempt['finished_at']}")
        lines.append(attempt["error_trace"] or attempt["error"] or "")
    return lines
