"""Reads, cancels and retries one task in the caller's transaction."""

from dataclasses import dataclass, fields
from datetime import datetime
from typing import Any
from uuid import UUID

from .arguments import as_uuid
from .child import Status
from .envelope import is_envelope
from .errors import NoKey
from .session import Operation, awaitable, blocking, call
from .times import from_epoch

TIMES = (
    "run_after",
    "scheduled_at",
    "created_at",
    "started_at",
    "finished_at",
    "cancel_requested_at",
    "lease_expires_at",
)
EPOCHS = ", ".join(f"'{name}', extract(epoch from r.{name})" for name in TIMES)
TASK = f"coalesce(jsonb_agg(to_jsonb(r) || jsonb_build_object({EPOCHS})) -> 0, 'null')"


@dataclass(frozen=True)
class TaskInfo:
    """The columns of pgqueue.task_view."""

    namespace: str
    id: str
    name: str
    queue: str
    status: Status
    waits_for: str | None
    priority: int
    attempt: int
    max_attempts: int
    run_after: datetime
    scheduled_at: datetime | None
    created_at: datetime
    started_at: datetime | None
    finished_at: datetime | None
    cancel_requested_at: datetime | None
    lease_id: str | None
    lease_number: int
    worker: str | None
    lease_expires_at: datetime | None
    active_key: str | None
    payload: Any
    metadata: Any
    resource_keys: list[str]
    policy: Any
    result: Any
    progress: Any


@dataclass(frozen=True)
class Retried:
    task_id: str
    holds_key: bool | None  # None if the task has no active key
    key_holder_id: str | None  # the newer task that holds the key. Both will run
    waiting_tasks: int  # how many tasks wait for this one again


def _get_task(db: object, task_id: str | UUID, *, namespace: str | None = None) -> Operation[TaskInfo | None]:
    """Returns a task, or None if it is unknown or pruned. The role needs grant_reader.

    Raises NoKey if the task is encrypted.
    """
    row = yield call(db, "get_task", {"task_id": as_uuid("task_id", task_id), "namespace": namespace}, TASK)
    if row is None:
        return None
    for value in filter(is_envelope, (row["payload"], row["result"], row["progress"])):
        raise NoKey(f"task {task_id} is {row['status']}, and its values are encrypted with key {value['key']}")
    row |= {name: from_epoch(row[name]) for name in TIMES if row[name] is not None}
    row["resource_keys"] = row["resource_keys"] or []
    return TaskInfo(**{field.name: row[field.name] for field in fields(TaskInfo)})


def _cancel(
    db: object, task_id: str | UUID, *, force: bool | None = None, namespace: str | None = None
) -> Operation[Status]:
    """Cancels a task in db's transaction, and returns DISCARDED, or RUNNING if its handler has yet to stop.

    force discards a RUNNING task at once. Raises UnknownTaskError, or InvalidStateError if the task has finished. The
    role needs grant_admin.
    """
    args = {"task_id": as_uuid("task_id", task_id), "force": force, "namespace": namespace}
    status: Status = yield call(db, "cancel", args)
    return status


def _retry(
    db: object,
    task_id: str | UUID,
    *,
    start_over: bool | None = None,
    ignore_members: bool | None = None,
    ignore_failure_task: bool | None = None,
    ignore_expiry: bool | None = None,
    namespace: str | None = None,
) -> Operation[Retried]:
    """Makes a FAILED, LOST or DISCARDED task READY in db's transaction. The options are those of pgqueue.retry.

    Raises UnknownTaskError, or InvalidStateError if the task cannot be retried. The role needs grant_admin.
    """
    args = dict(locals(), task_id=as_uuid("task_id", task_id))
    del args["db"]
    row = yield call(db, "retry", args)
    return Retried(**{field.name: row[field.name] for field in fields(Retried)})


get_task, get_task_async = blocking(_get_task), awaitable(_get_task)
cancel, cancel_async = blocking(_cancel), awaitable(_cancel)
retry, retry_async = blocking(_retry), awaitable(_retry)
