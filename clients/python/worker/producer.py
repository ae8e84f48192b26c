"""Enqueues tasks and sends signals in the caller's transaction."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, fields
from datetime import datetime
from typing import Any, Literal, cast
from uuid import UUID

from .arguments import OMITTED, as_step_name, as_text
from .caller import callers_namespace
from .child import Status
from .errors import BY_CODE, QueueError, UnknownTaskError
from .key_checks import KeyChecks
from .notices import relay_once
from .request import Request, as_items
from .session import Operation, awaitable, blocking, call
from .times import Duration, from_json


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


Answer = Receipt | QueueError
FIELDS = [field.name for field in fields(Receipt)]
# An array for each field costs both sides far less than an object for each item. Only the items with an error or a
# warning also come as objects.
RECEIPTS = f"""json_build_array(
    json_agg(r) filter (where r.error_code is not null or r.error_detail is not null),
    array_agg(r.ordinal), {", ".join(f"array_agg(r.{name})" for name in FIELDS)})"""


@dataclass(frozen=True)
class SignalReceipt:
    """Only SENT has stored the signal."""

    task_id: str
    disposition: Literal["SENT", "DUPLICATE", "TOO_LATE"]
    status: Status


def _enqueue(
    db: object,
    task_name: str,
    payload: object = None,
    *,
    unique: bool = False,
    queue: str | None = None,
    priority: int | None = None,
    run_after: datetime | None = None,
    delay: Duration | None = None,
    active_key: str | None = OMITTED,
    window_key: str | None = OMITTED,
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
    resource_costs: Mapping[str, int] | None = None,
    fairness_key: str | None = OMITTED,
    sequence_key: str | None = OMITTED,
    continue_sequence: bool | None = None,
    metadata: object = None,
    scheduled_at: datetime | None = None,
    expires_at: datetime | None = None,
    expires_after: Duration | None = None,
    group_id: str | UUID | None = None,
    wait: bool | None = None,
    namespace: str | None = None,
    strict_keys: bool | None = None,
) -> Operation[Receipt]:
    """Enqueues a task in db's transaction, which it does not end.

    db is a cursor, connection or session of psycopg, asyncpg, Django or SQLAlchemy. The options are the arguments of
    the SQL function pgqueue.enqueue, and unique selects pgqueue.enqueue_unique. A rejected request raises a QueueError
    and leaves the transaction usable. A key that is None gets a warning, and with strict_keys is rejected. In every
    function, namespace defaults to the calling handler's, or else to PGQUEUE_NAMESPACE.
    """
    args = dict(locals())
    del args["db"], args["unique"], args["strict_keys"]
    as_text("task_name", task_name)
    query, checks = call(db, "try_enqueue_unique" if unique else "try_enqueue", args), KeyChecks(strict_keys)
    checks.request(args)
    if isinstance(answer := answer_of((yield query)), QueueError):
        checks.receipts([])
        raise answer
    checks.receipts([answer])
    return answer


def _enqueue_many(
    db: object,
    requests: Iterable[Request],
    *,
    group_id: str | UUID | None = None,
    wait: bool | None = None,
    namespace: str | None = None,
    strict_keys: bool | None = None,
) -> Operation[list[Receipt]]:
    """Enqueues all requests with one statement in db's transaction, and returns their receipts in order.

    If the database rejects one, it aborts the transaction. The QueueError has the 1-based detail["ordinal"].
    """
    checks = KeyChecks(strict_keys)
    args = {"items": as_items(requests, checks), "group_id": group_id, "wait": wait, "namespace": namespace}
    receipts = cast(list[Receipt], answers_of((yield call(db, "enqueue_many", args, RECEIPTS))))
    checks.receipts(receipts)
    return receipts


def _try_enqueue_many(
    db: object,
    requests: Iterable[Request],
    *,
    group_id: str | UUID | None = None,
    wait: bool | None = None,
    namespace: str | None = None,
    strict_keys: bool | None = None,
) -> Operation[list[Receipt | QueueError]]:
    """Like enqueue_many, but returns the error of a request that the database rejects, and enqueues the others."""
    checks = KeyChecks(strict_keys)
    args = {"items": as_items(requests, checks), "group_id": group_id, "wait": wait, "namespace": namespace}
    answers = answers_of((yield call(db, "enqueue_many", {**args, "continue_on_conflict": True}, RECEIPTS)))
    checks.receipts(answer for answer in answers if isinstance(answer, Receipt))
    return answers


def answer_of(row: dict[str, Any], prefix: str = "") -> Answer:
    if code := row["error_code"]:
        return BY_CODE.get(code, QueueError)(prefix + row["error_message"], code, row["error_detail"])
    if warning := (row["error_detail"] or {}).get("warning"):
        relay_once(warning)
    return receipt([row[name] for name in FIELDS])


def answers_of(result: list[Any], numbered: bool = False) -> list[Answer]:
    """Reads the result of RECEIPTS. With numbered, the message of a rejection begins with the item's position."""
    rows, ordinals, *columns = (column or () for column in result)
    answers: dict[int, Answer] = dict(zip(ordinals, map(receipt, zip(*columns, strict=True)), strict=True))
    for row in rows:
        answers[row["ordinal"]] = answer_of(row, f"item {row['ordinal']}: " if numbered else "")
    return [answers[ordinal] for ordinal in sorted(answers)]


def receipt(values: Sequence[Any]) -> Receipt:
    task_id, disposition, match, drift, queue, status, priority, run_after, attempt, created_at = values
    run_after, created_at = run_after and from_json(run_after), created_at and from_json(created_at)
    return Receipt(task_id, disposition, match, drift, queue, status, priority, run_after, attempt, created_at)


def _send_signal(
    db: object,
    name: str,
    value: object = None,
    *,
    task_id: str | UUID | None = None,
    task_name: str | None = None,
    active_key: str | None = None,
    namespace: str | None = None,
) -> Operation[SignalReceipt]:
    """Sends a signal in db's transaction. Pass either task_id, or task_name and active_key.

    Raises UnknownTaskError if there is no such task, which leaves the transaction usable.
    """
    args = dict(locals())
    del args["db"]
    as_step_name("name", name)
    row = yield call(db, "send_signal", args, "to_jsonb(r)")
    if row["disposition"] == "NOT_FOUND":
        task = f"task {task_id}" if task_id else f"pending task {task_name!r} with active key {active_key!r}"
        namespace = namespace or callers_namespace() or "default"
        raise UnknownTaskError(f"unknown task: there is no {task} in namespace {namespace!r}")
    return SignalReceipt(row["task_id"], row["disposition"], row["status"])


enqueue, enqueue_async = blocking(_enqueue), awaitable(_enqueue)
enqueue_many, enqueue_many_async = blocking(_enqueue_many), awaitable(_enqueue_many)
try_enqueue_many, try_enqueue_many_async = blocking(_try_enqueue_many), awaitable(_try_enqueue_many)
send_signal, send_signal_async = blocking(_send_signal), awaitable(_send_signal)
