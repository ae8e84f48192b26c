"""Prepares and closes the connections that Django opens for a task's thread, as Django does around a request."""

import logging
import sys
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from importlib import import_module
from typing import Any

from . import django_guards
from .django_reuse import lend_from_pools
from .loans import check_free

log = logging.getLogger("pgqueue")
HAS_WRITTEN = """select exists (select from pg_catalog.pg_locks where pid = pg_backend_pid() and locktype = 'relation'
    and mode not in ('AccessShareLock', 'RowShareLock'))"""  # a row lock alone also assigns a transaction ID


def uses_django() -> bool:
    return hasattr(sys.modules.get("django.db"), "connections") and sys.modules["django.conf"].settings.configured


def open_connections() -> list[Any]:
    """Returns those of this thread to PostgreSQL."""
    if not uses_django():
        return []
    connections = sys.modules["django.db"].connections
    # all() would load every backend before Django 4.1, also one whose driver is missing.
    found = filter(None, (getattr(connections._connections, alias, None) for alias in connections))
    return [connection for connection in found if connection.vendor == "postgresql" and connection.connection]


def isolate_task() -> None:
    """Called before each task, because a handler can set Django up."""
    try:
        if uses_django():
            connections = sys.modules["django.db"].connections
            django_guards.install(connections)
            lend_from_pools(connections, django_guards.worker_db)
    except Exception:
        log.exception("preparing Django's connections failed")


def accept_open_blocks() -> None:
    """A receiver of task_started can enter atomic(), and one of task_finished leave it."""
    for connection in open_connections():
        connection.pgqueue_accepted = connection.in_atomic_block


def uncommitted_writes() -> Exception | None:
    """Returns an error if closing this thread's connections would roll back writes, after the handler has returned."""
    for connection in open_connections():
        if connection.in_atomic_block and not getattr(connection, "pgqueue_accepted", False):
            try:
                check_free(connection.connection, 0)
                with connection.cursor() as cursor:
                    cursor.execute(HAS_WRITTEN)
                    if cursor.fetchone()[0]:
                        raise RuntimeError("the task has written inside an atomic() that it never left")
            except Exception as error:  # any other means that the transaction has failed
                connection.needs_rollback = True
                return error
    return None


def close_connections() -> None:
    try:
        for connection in open_connections():
            if getattr(connection, "pool", None) and not hasattr(connection.connection, "pgqueue_loan"):
                connection.connection.close()  # Django was set up during this task, so the pool has not lent it
        if uses_django():
            sys.modules["django.db"].connections.close_all()
    except Exception:
        log.exception("closing Django's connections failed")


@asynccontextmanager
async def own_connections(
    prepare: Callable[[], None] | None = None, close: Callable[[], None] = close_connections
) -> AsyncIterator[None]:
    """Gives an async handler its own thread for Django's queries. Otherwise all would share one, and its connection.

    prepare and close run in that thread.
    """
    if not uses_django():
        yield
        return

    def check_and_close() -> None:
        error = uncommitted_writes()
        close()
        if error:
            raise error

    asgiref = import_module("asgiref.sync")
    async with asgiref.ThreadSensitiveContext():
        try:
            if prepare:
                await asgiref.sync_to_async(prepare)()
            yield
        except BaseException:
            await asgiref.sync_to_async(close)()
            raise
        await asgiref.sync_to_async(check_and_close)()
