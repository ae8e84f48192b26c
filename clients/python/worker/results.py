"""Waits for the result of a task."""

import asyncio
import logging
import math
from collections.abc import Iterator
from contextlib import contextmanager
from time import monotonic, sleep
from typing import Any
from uuid import UUID

from .arguments import as_interval, as_uuid
from .drivers import IDLE
from .envelope import readable_result
from .errors import InvalidStateError, ResultTimeout, UnknownTaskError, Unsuccessful, is_transient
from .session import Query, call, fetch, fetch_async, is_async
from .times import Duration, to_seconds

log = logging.getLogger("pgqueue")
FIRST_PAUSE, LONGEST_PAUSE = 0.01, 0.5


class Outage:
    """A pool replaces a lost connection, so the wait goes on. One that has never connected may be misconfigured."""

    connected = False
    error: Exception | None = None  # of the last poll

    @contextmanager
    def outlasted(self) -> Iterator[None]:
        try:
            yield
            self.error = None
        except Exception as error:
            if not (self.connected and is_transient(getattr(error, "orig", error))):  # SQLAlchemy wraps the driver's
                raise
            if self.error is None:
                log.warning("await_result: retrying: %s", error)
            self.error = error


def await_result(
    db: object, task_id: str | UUID, *, timeout: Duration | None = None, namespace: str | None = None
) -> Any:
    """Returns the task's result, or raises Unsuccessful, ResultTimeout or UnknownTaskError.

    db is a connection or session outside a transaction, or a pool or engine, which lends a connection for each poll.
    """
    query, outage = settled(db, task_id, namespace), Outage()
    for pause in pauses(timeout):
        sleep(pause)
        if row := poll(outage, *query):
            return result_of(row)
    raise ResultTimeout(f"task {task_id} has not finished") from outage.error


async def await_result_async(
    db: object, task_id: str | UUID, *, timeout: Duration | None = None, namespace: str | None = None
) -> Any:
    """Like await_result, for asyncpg, async psycopg and async SQLAlchemy."""
    query, outage = settled(db, task_id, namespace), Outage()
    for pause in pauses(timeout):
        await asyncio.sleep(pause)
        if row := await poll_async(outage, *query):
            return result_of(row)
    raise ResultTimeout(f"task {task_id} has not finished") from outage.error


def settled(db: object, task_id: str | UUID, namespace: str | None) -> Query:
    args = {"task_ids": [as_uuid("task_id", task_id)], "namespace": namespace}
    return call(
        getattr(db, "connection", db) if hasattr(db, "fetchone") else db, "list_settled", args, "jsonb_agg(r) -> 0"
    )


def pauses(timeout: Duration | None) -> Iterator[float]:
    deadline, pause = math.inf, FIRST_PAUSE
    if timeout is not None:
        as_interval("timeout", timeout)
        deadline = monotonic() + to_seconds(timeout)
    yield 0
    while (left := deadline - monotonic()) > 0:
        yield min(pause, left)
        pause = min(1.3 * pause, LONGEST_PAUSE)


def result_of(row: dict[str, Any]) -> Any:
    task_id, status = row["task_id"], row["status"]
    if status is None:
        raise UnknownTaskError(
            f"unknown task: {task_id} is uncommitted, past its retention or in another namespace, "
            "or a lagging replica answered"
        )
    if status != "SUCCESSFUL":
        raise Unsuccessful(f"task {task_id} is {status}: {row['error'] or 'no error'}", task_id, status)
    return readable_result(task_id, row["result"])


def poll(outage: Outage, db: Any, *query: Any) -> Any:
    if is_async(db) or not (borrow := lender(db)):
        return read(db, *query)
    row = None
    with outage.outlasted(), borrow() as connection:
        outage.connected = True
        row = read(connection, *query)
    return row


async def poll_async(outage: Outage, db: Any, *query: Any) -> Any:
    if not (borrow := lender(db)):
        return await read_async(db, *query)
    row = None
    with outage.outlasted():
        async with borrow() as connection:
            outage.connected = True
            row = await read_async(connection, *query)
    return row


def read(db: Any, *query: Any) -> Any:
    check_idle(db)
    try:
        row = fetch(db, *query)
    except BaseException:
        if in_transaction(db):
            db.rollback()
        raise
    if in_transaction(db):  # the driver has begun it. A rollback would expire the objects of any session
        db.commit()
    return row


async def read_async(db: Any, *query: Any) -> Any:
    check_idle(db)
    try:
        row = await fetch_async(db, *query)
    except BaseException:
        if hasattr(db, "rollback") and in_transaction(db):
            await db.rollback()
        raise
    if in_transaction(db):
        await db.commit()
    return row


def lender(db: Any) -> Any:
    """Returns the method that lends a connection if db is a pool: of asyncpg, SQLAlchemy or psycopg 3."""
    for mark, method in ("acquire", "acquire"), ("dispose", "connect"), ("getconn", "connection"):
        if hasattr(db, mark) and hasattr(db, method):
            return getattr(db, method)
    return None


def check_idle(db: Any) -> None:
    if in_transaction(db):
        raise InvalidStateError("commit before awaiting a result: a transaction can hide the task or its outcome")


def in_transaction(db: Any) -> bool:
    if hasattr(db, "session_factory"):  # a scoped session of SQLAlchemy
        db = db()
    for method in "in_transaction", "is_in_transaction":  # SQLAlchemy, asyncpg
        if hasattr(db, method):
            return bool(getattr(db, method)())
    if hasattr(db, "in_atomic_block"):  # Django
        return bool(db.in_atomic_block) or in_transaction(db.connection)
    return hasattr(db, "info") and not db.closed and db.info.transaction_status != IDLE
