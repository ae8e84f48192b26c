"""Enqueues tasks and sends signals in the caller's transaction."""

import inspect
import json
from collections.abc import Mapping
from contextlib import closing
from dataclasses import dataclass, fields
from datetime import datetime
from typing import Any, Literal
from uuid import UUID

from .arguments import ENCODERS, as_step_name, as_text
from .errors import BY_CODE, QueueError, UnknownTaskError, translate
from .times import Duration, from_epoch

Status = Literal["READY", "RUNNING", "SUCCESSFUL", "FAILED", "LOST", "DISCARDED"]

# The SQL types of the arguments that are not text.
TYPES = {
    **dict.fromkeys(["payload", "metadata", "value"], "jsonb"),
    **dict.fromkeys(["priority", "max_attempts"], "integer"),
    **dict.fromkeys(["run_after", "scheduled_at", "expires_at"], "timestamptz"),
    **dict.fromkeys(["delay", "delay_at_most", "window_length", "expires_after"], "interval"),
    **dict.fromkeys(["backoff", "max_backoff", "timeout", "lease"], "interval"),
    **dict.fromkeys(["wait", "continue_sequence", "window_key_only"], "boolean"),
    **dict.fromkeys(["group_id", "task_id"], "uuid"),
    "resource_keys": "text[]",
}
RECEIPT = """to_jsonb(r) || jsonb_build_object(
    'run_after', extract(epoch from r.run_after), 'created_at', extract(epoch from r.created_at))"""


@dataclass(frozen=True)
class Receipt:
    """The stored task, which can differ from the request. The fields from queue on are None if it was pruned."""

    task_id: str
    disposition: Literal["CREATED", "REUSED", "REPLACED"]
    duplicate_match: str | None
    policy_drift: bool
    queue: str | None
    status: Status | None
    priority: int | None
    run_after: datetime | None
    attempt: int | None
    created_at: datetime | None


@dataclass(frozen=True)
class SignalReceipt:
    """Only SENT has stored the signal."""

    task_id: str
    disposition: Literal["SENT", "DUPLICATE", "TOO_LATE"]
    status: Status


def enqueue(
    db: object,
    task_name: str,
    payload: object = None,
    *,
    unique: bool = False,
    queue: str | None = None,
    priority: int | None = None,
    run_after: datetime | None = None,
    delay: Duration | None = None,
    active_key: str | None = None,
    window_key: str | None = None,
    window_length: Duration | None = None,
    window_key_only: bool | None = None,
    on_duplicate: Literal["REUSE", "LATEST", "BY_PAYLOAD"] | None = None,
    delay_at_most: Duration | None = None,
    max_attempts: int | None = None,
    backoff: Duration | None = None,
    max_backoff: Duration | None = None,
    timeout: Duration | None = None,
    lease: Duration | None = None,
    resource_keys: list[str] | tuple[str, ...] | None = None,
    fairness_key: str | None = None,
    sequence_key: str | None = None,
    continue_sequence: bool | None = None,
    metadata: object = None,
    scheduled_at: datetime | None = None,
    expires_at: datetime | None = None,
    expires_after: Duration | None = None,
    group_id: str | UUID | None = None,
    wait: bool | None = None,
    namespace: str | None = None,
) -> Receipt:
    """Enqueues a task in db's transaction, which it does not end.

    db is a psycopg cursor or connection, a Django connection, or a SQLAlchemy Session or Connection. The options are
    the arguments of the SQL function pgqueue.enqueue, and unique selects pgqueue.enqueue_unique. A rejected request
    raises a QueueError and leaves the transaction usable.
    """
    args = dict(locals())
    del args["db"], args["unique"]
    as_text("task_name", task_name)
    row = call(db, "try_enqueue_unique" if unique else "try_enqueue", args, RECEIPT)
    if code := row["error_code"]:
        raise BY_CODE.get(code, QueueError)(row["error_message"], code, row["error_detail"])
    for name in "run_after", "created_at":
        row[name] = None if row[name] is None else from_epoch(row[name])
    return Receipt(**{field.name: row[field.name] for field in fields(Receipt)})


def send_signal(
    db: object,
    name: str,
    value: object = None,
    *,
    task_id: str | UUID | None = None,
    task_name: str | None = None,
    active_key: str | None = None,
    namespace: str | None = None,
) -> SignalReceipt:
    """Sends a signal in db's transaction. Pass either task_id, or task_name and active_key.

    Raises UnknownTaskError if there is no such task, which leaves the transaction usable.
    """
    args = dict(locals())
    del args["db"]
    as_step_name("name", name)
    row = call(db, "send_signal", args, "to_jsonb(r)")
    if row["disposition"] == "NOT_FOUND":
        task = f"task {task_id}" if task_id else f"pending task {task_name!r} with active key {active_key!r}"
        raise UnknownTaskError(f"unknown task: there is no {task} in namespace {namespace or 'default'!r}")
    return SignalReceipt(row["task_id"], row["disposition"], row["status"])


def call(db: object, function: str, args: dict[str, object], result: str) -> Any:
    """The result arrives as JSON text, so that the caller's row factory and type adapters do not affect it."""
    types = {name: TYPES.get(name, "text") for name, value in args.items() if value is not None}
    params = tuple(ENCODERS[kind](name, args[name]) for name, kind in types.items())
    named = ", ".join(f"{name} => %s::{kind}" for name, kind in types.items())
    try:
        row = fetch_one(db, f"select ({result})::text as result from pgqueue.{function}({named}) r", params)
    except Exception as error:
        raise translate(error)  # noqa: B904 (translate sets the cause)
    return json.loads(row["result"] if isinstance(row, Mapping) else row[0])


def fetch_one(db: Any, sql: str, params: tuple[object, ...]) -> Any:
    if inspect.iscoroutinefunction(getattr(db, "execute", None)):
        raise TypeError(f"db must be synchronous, and {type(db).__name__} is not")
    if hasattr(db, "get_bind"):  # a SQLAlchemy Session
        db = db.connection()
    if hasattr(db, "exec_driver_sql"):
        # Outside a transaction, SQLAlchemy 1 commits writes, but would take this call for a read and roll it back.
        return db.exec_driver_sql(sql, params, execution_options={"autocommit": True}).one()
    if hasattr(db, "fetchone"):  # the caller may still be reading this cursor's rows
        db = db.connection
    if not hasattr(db, "cursor"):
        raise TypeError(f"db must be a cursor, connection or session, not {type(db).__name__}")
    with closing(db.cursor()) as cursor:
        cursor.execute(sql, params)
        return cursor.fetchone()
