"""Waits for the result of a task."""

import asyncio
import logging
import math
import threading
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager, suppress
from typing import Any
from uuid import UUID

from .arguments import as_interval, as_uuid
from .caller import callers_namespace
from .drivers import IDLE
from .envelope import readable_result
from .errors import InvalidStateError, ResultTimeout, UnknownTaskError, Unsuccessful, is_transient
from .session import Query, call, fetch, fetch_async, is_async
from .shared_polls import Group, Turns, Wait, sharing_turns
from .times import Duration, to_seconds

log = logging.getLogger("pgqueue")
SETTLED = "json_build_array((current_user, session_user, current_database())::text, coalesce(json_agg(r), '[]'))"


def await_result(
    db: object, task_id: str | UUID, *, timeout: Duration | None = None, namespace: str | None = None
) -> Any:
    """Returns the task's result, or raises Unsuccessful, ResultTimeout or UnknownTaskError.

    db is a connection or session outside a transaction, or a pool or engine, which lends a connection for each poll.
    The waits on one pool or engine share their polls.
    """
    woken = threading.Event()
    wait = new_wait(task_id, timeout, woken.set)
    with closing(turns(wait, db, namespace)) as its_turns:
        for group, pause in its_turns:
            if pause:
                woken.wait(pause)
                woken.clear()
            else:
                with group.polling(wait) as (task_ids, rows):
                    rows += poll(group, *settled(group, task_ids))
    return result_of(wait)


async def await_result_async(
    db: object, task_id: str | UUID, *, timeout: Duration | None = None, namespace: str | None = None
) -> Any:
    """Like await_result, for asyncpg, async psycopg and async SQLAlchemy."""

    def wake() -> None:
        with suppress(RuntimeError):  # the loop was closed before its tasks had ended
            woken.set()

    loop, woken = asyncio.get_running_loop(), asyncio.Event()
    wait = new_wait(task_id, timeout, wake)
    with closing(turns(wait, db, namespace, loop)) as its_turns:
        for group, pause in its_turns:
            if pause:
                timer = loop.call_later(pause, wake)
                try:
                    await woken.wait()
                finally:
                    timer.cancel()
                woken.clear()
            else:
                with group.polling(wait) as (task_ids, rows):
                    rows += await poll_async(group, *settled(group, task_ids))
    return result_of(wait)


def new_wait(task_id: str | UUID, timeout: Duration | None, wake: Callable[[], object]) -> Wait:
    if timeout is not None:
        as_interval("timeout", timeout)
    return Wait(as_uuid("task_id", task_id), math.inf if timeout is None else to_seconds(timeout), wake)


def turns(wait: Wait, db: Any, namespace: str | None, loop: object = None) -> Turns:
    """A connection belongs to one caller, and Django's stands for another in each thread. So only pools are shared."""
    namespace = callers_namespace() if namespace is None else namespace
    if lender(db):
        return sharing_turns(wait, Group(db, namespace), loop)
    return Group(db.connection if hasattr(db, "fetchone") else db, namespace).turns(wait)


def settled(group: Group, task_ids: list[str]) -> Query:
    return call(group.db, "list_settled", {"task_ids": task_ids, "namespace": group.namespace}, SETTLED)


@contextmanager
def outlasting(group: Group) -> Iterator[None]:
    """A pool replaces a lost connection, so the wait goes on. One that has never connected may be misconfigured."""
    try:
        yield
        group.outage = None
    except Exception as error:
        if not (group.connected and is_transient(getattr(error, "orig", error))):  # SQLAlchemy wraps the driver's
            raise
        if group.outage is None:
            log.warning("await_result: retrying: %s", error)
        group.outage = error


def result_of(wait: Wait) -> Any:
    if not (row := wait.row):
        raise ResultTimeout(f"task {wait.task_id} has not finished") from wait.outage
    task_id, status = row["task_id"], row["status"]
    if status is None:
        raise UnknownTaskError(
            f"unknown task: {task_id} is uncommitted, past its retention or in another namespace, "
            "or a lagging replica answered"
        )
    if status != "SUCCESSFUL":
        raise Unsuccessful(f"task {task_id} is {status}: {row['error'] or 'no error'}", task_id, status)
    return readable_result(task_id, row["result"])


def poll(group: Group, db: Any, *query: Any) -> Any:
    if is_async(db) or not (borrow := lender(db)):
        return read(db, *query)[1]
    rows = []
    with outlasting(group), borrow() as connection:
        group.connected = True
        group.identity, rows = read(connection, *query)
    return rows


async def poll_async(group: Group, db: Any, *query: Any) -> Any:
    if not (borrow := lender(db)):
        return (await read_async(db, *query))[1]
    rows = []
    with outlasting(group):
        async with borrow() as connection:
            group.connected = True
            group.identity, rows = await read_async(connection, *query)
    return rows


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
