"""Prepares and closes the connections that Django opens for a task's thread, as Django does around a request."""

import logging
import sys
from collections.abc import AsyncIterator, Callable, Iterable
from contextlib import asynccontextmanager
from importlib import import_module
from typing import Any

from .patches import django_guards, executors
from .patches.django_reuse import lend_from_pools
from .patches.loans import check_free
from .task_connections import close_each, current, current_owner, thread_connections, uses_django

log = logging.getLogger("pgqueue")
HAS_WRITTEN = """select exists (select from pg_catalog.pg_locks where pid = pg_backend_pid() and locktype = 'relation'
    and mode not in ('AccessShareLock', 'RowShareLock'))"""  # a row lock alone also assigns a transaction ID


def connected(connections: Iterable[Any]) -> list[Any]:
    return [connection for connection in connections if connection.vendor == "postgresql" and connection.connection]


def isolate_task() -> None:
    """Called before each task, because a handler can set Django up."""
    try:
        if uses_django():
            connections = sys.modules["django.db"].connections
            django_guards.install(connections)
            lend_from_pools(connections, django_guards.worker_db)
            executors.install()
    except Exception:
        log.exception("preparing Django's connections failed")


def accept_open_blocks() -> None:
    """A receiver of task_started can enter atomic(), and one of task_finished leave it."""
    for connection in connected(thread_connections().values()):
        connection.pgqueue_accepted = connection.in_atomic_block


def uncommitted_writes() -> Exception | None:
    """Returns an error if closing the task's connections would roll back writes, after the handler has returned."""
    owner = current_owner()
    for connection in connected([*thread_connections().values(), *(owner.idle() if owner else [])]):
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
    close_each(thread_connections().values())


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
    async with asgiref.ThreadSensitiveContext() as context:
        last = close
        try:
            if prepare:
                await asgiref.sync_to_async(prepare)()
            yield
            last = check_and_close
        finally:
            # From now on, calls in this thread borrow their connections, except for the one that has no task.
            context.pgqueue_closed, token = True, current.set(None)
            try:
                await asgiref.sync_to_async(last)()
            finally:
                current.reset(token)
