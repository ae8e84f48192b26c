"""Prepares and closes the connections that Django opens for a task's thread, as Django does around a request."""

import asyncio
import logging
import sys
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from importlib import import_module
from typing import Any

from .django_connections import close_connection, connected, thread_connections, uses_django
from .patches import django_guards, executors
from .patches.django_reuse import lend_from_pools
from .patches.loans import check_free
from .shared_threads import current_owner

log = logging.getLogger("pgqueue")
HAS_WRITTEN = """select exists (select from pg_catalog.pg_locks where pid = pg_backend_pid() and locktype = 'relation'
    and mode not in ('AccessShareLock', 'RowShareLock'))"""  # a row lock alone also assigns a transaction ID


def open_connections() -> list[Any]:
    """Returns those of this thread to PostgreSQL."""
    return connected(thread_connections().values())


def isolate_task() -> None:
    """Called before the lifespan and before each task, because a handler can set Django up."""
    try:
        if uses_django():
            connections = sys.modules["django.db"].connections
            django_guards.install(connections)
            lend_from_pools(connections, django_guards.worker_db)
            executors.wrap_orm_executor()
    except Exception:
        log.exception("preparing Django's connections failed")


def accept_open_blocks() -> None:
    """A receiver of task_started can enter atomic(), and one of task_finished leave it."""
    for connection in open_connections():
        connection.pgqueue_accepted = connection.in_atomic_block


def uncommitted_writes() -> Exception | None:
    """Returns an error if closing the task's connections would roll back writes, after the handler has returned."""
    owner = current_owner()
    error = owner.threads.check_open_blocks(owner, lost_writes) if owner else None
    return lost_writes(open_connections()) or error


def lost_writes(connections: list[Any]) -> Exception | None:
    for connection in connections:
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
    for connection in thread_connections().values():
        close_connection(connection)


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
        error = lost_writes(open_connections())
        close()
        if error:
            raise error

    executors.wrap_default_executor(asyncio.get_running_loop())
    asgiref = import_module("asgiref.sync")
    context, executor = asgiref.ThreadSensitiveContext(), None
    try:
        async with context:
            try:
                if prepare:
                    await asgiref.sync_to_async(prepare)()
                yield
            except BaseException:
                await asgiref.sync_to_async(close)()
                raise
            else:
                await asgiref.sync_to_async(check_and_close)()
            finally:
                executor = executors.take_executor(context)
    finally:
        executors.serve_late_calls(context)
        if executor:  # another coroutine may have queued a call meanwhile
            closed = executor.submit(close)
            executor.shutdown(wait=False)
            await asyncio.shield(asyncio.wrap_future(closed))
