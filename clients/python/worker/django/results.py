"""Reads a stored task, and presents it as a TaskResult."""

import builtins
from dataclasses import dataclass, field, fields
from datetime import datetime, timezone
from typing import Any

from django.conf import settings
from django.utils.dateparse import parse_datetime
from django.utils.timezone import get_default_timezone, make_naive

from .. import errors
from ..session import fetch
from .compat import InvalidTask, Task, TaskError, TaskResult, new_result
from .exceptions import TaskDiscarded, TaskLost
from .lookup import find_task

# Rows arrive as JSON, whatever the driver. run_after is clamped to what datetime can hold in every time zone.
TIMES = "t.created_at, least(greatest(t.run_after, '0001-01-03'), '9999-12-29') as run_after"
TASKS = f"""select jsonb_agg(r)::text as result from (
    select t.id, t.name, t.payload, t.queue, t.status, t.priority, {TIMES}, t.started_at, t.finished_at, t.worker,
        t.lease_number, t.result, array(select a from pgqueue.list_attempts(t.id, t.namespace) a) as attempts
    from unnest(%s::text[]::uuid[]) i, pgqueue.get_task(i, %s::text) t) r"""
ATTEMPTS = "select jsonb_agg(a)::text as result from pgqueue.list_attempts(%s::uuid, %s::text) a"
MAY_READ = "select has_function_privilege('pgqueue.get_task'::regproc, 'execute')::text as result"

Time = datetime | str | None


@dataclass(kw_only=True)
class Stored:
    """What is known of a task. A receipt has only the fields without a default."""

    id: str
    name: str
    payload: Any
    queue: str
    status: str
    priority: int
    created_at: Time
    run_after: Time
    started_at: Time = None
    finished_at: Time = None
    worker: str | None = None
    lease_number: int = 0
    result: Any = None
    attempts: list[dict[str, Any]] = field(default_factory=list)  # the unsuccessful ones


def read_tasks(db: Any, namespace: str, task_ids: list[str]) -> dict[str, Stored]:
    return {row["id"]: Stored(**row) for row in fetch(db, TASKS, (task_ids, namespace)) or ()}


def read_attempts(db: Any, namespace: str, task_id: str) -> list[dict[str, Any]]:
    return fetch(db, ATTEMPTS, (task_id, namespace)) or []


def read_details(db: Any, namespace: str, task_ids: list[str]) -> dict[str, Stored]:
    """Like read_tasks, but finds nothing if the role may only enqueue."""
    return read_tasks(db, namespace, task_ids) if task_ids and fetch(db, MAY_READ, ()) else {}


def to_result(stored: Stored, alias: str, task: Task | None = None) -> TaskResult:
    """Raises InvalidTask unless the stored task is one of this project's. alias stands in for an unknown backend."""
    task = task or find_task(stored.name)
    alias, args, kwargs = read_payload(stored.payload, alias)
    runs = {a["lease_number"]: (a["worker"], a["started_at"]) for a in stored.attempts if a["started_at"]}
    if stored.status in ("RUNNING", "SUCCESSFUL") and stored.started_at:
        runs.setdefault(stored.lease_number, (stored.worker, stored.started_at))  # a lost run may succeed after all
    starts = [to_time(started_at) for _, started_at in runs.values()] or [None]
    run_after = None if stored.run_after == stored.created_at else to_time(stored.run_after)
    return new_result(
        task=as_stored(task, alias, stored.queue, stored.priority, run_after),
        id=stored.id,
        status="FAILED" if stored.status in ("LOST", "DISCARDED") else stored.status,
        enqueued_at=to_time(stored.created_at),
        started_at=starts[0],
        last_attempted_at=starts[-1],
        finished_at=to_time(stored.finished_at),
        args=args,
        kwargs=kwargs,
        backend=alias,
        errors=to_errors(stored),
        worker_ids=[worker or "" for worker, _ in runs.values()],
        return_value=stored.result,
    )


def read_payload(payload: Any, alias: str) -> tuple[str, list[Any], dict[str, Any]]:
    """Every key is optional, for schedules and other producers."""
    if payload is None or isinstance(payload, dict):
        backend, args, kwargs, *others = ({"backend": alias, "args": [], "kwargs": {}} | (payload or {})).values()
        if isinstance(backend, str) and isinstance(args, list) and isinstance(kwargs, dict) and not others:
            if backend != alias and settings.TASKS.get(backend, {}).get("BACKEND") != settings.TASKS[alias]["BACKEND"]:
                backend = alias
            return backend, args, kwargs
    raise InvalidTask('The payload of a Django task must have the form {"args": [...], "kwargs": {...}}.')


def as_stored(task: Task, backend: str, queue: str, priority: int, run_after: datetime | None) -> Task:
    """Task.using() cannot clear run_after, and would reject a task that an operator has moved to an unlisted queue."""
    if (task.backend, task.queue_name, task.priority, task.run_after) == (backend, queue, priority, run_after):
        return task
    changes = {"backend": backend, "queue_name": queue, "priority": priority, "run_after": run_after}
    copy = object.__new__(type(task))
    for name in (f.name for f in fields(task)):
        object.__setattr__(copy, name, changes.get(name, getattr(task, name)))
    return copy


def to_time(value: Time) -> datetime | None:
    if value is None:
        return None
    time: datetime = (parse_datetime(value) if isinstance(value, str) else value).astimezone(timezone.utc)
    return time if settings.USE_TZ else make_naive(time, get_default_timezone())


def to_errors(stored: Stored) -> list[TaskError]:
    found = [
        TaskError(exception_class_path=error_class(attempt), traceback=attempt["error_trace"] or attempt["error"] or "")
        for attempt in stored.attempts
    ]
    if stored.status == "DISCARDED" and not found:
        found.append(TaskError(exception_class_path=class_path(TaskDiscarded), traceback="The task was discarded."))
    return found


def error_class(attempt: dict[str, Any]) -> str:
    """The runner stores a path. The worker's own errors, such as Timeout, have a bare name, and SQL's have no class."""
    name: str = attempt["error_type"] or ""
    if name.rpartition(".")[0] not in ("", "pgqueue"):
        return name
    kind = getattr(errors, name, None) or getattr(builtins, name, None)
    if not (isinstance(kind, type) and issubclass(kind, BaseException)):
        kind = {"LOST": TaskLost, "DISCARDED": TaskDiscarded}.get(attempt["outcome"], Exception)
    return class_path(kind)


def class_path(kind: type) -> str:
    return f"{kind.__module__}.{kind.__qualname__}"
