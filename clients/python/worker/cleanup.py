"""Closes the connections that Django opens for a task's thread, as Django does at the end of a request."""

import logging
import sys
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from importlib import import_module

from . import django_finalizers
from .database import Database
from .django_reuse import lend_from_pools, pool_of

log = logging.getLogger("pgqueue")


def uses_django() -> bool:
    return hasattr(sys.modules.get("django.db"), "connections") and sys.modules["django.conf"].settings.configured


def isolate_tasks(db: Database) -> None:
    """Called before each task, because a handler can set Django up, or replace a pool."""
    try:
        if uses_django():
            connections = sys.modules["django.db"].connections
            django_finalizers.install(connections)
            lend_from_pools(db, connections)
    except Exception:
        log.exception("preparing Django's connections failed")


def close_connections() -> None:
    try:
        if uses_django():
            connections = sys.modules["django.db"].connections
            if sys.modules["django"].VERSION >= (5, 1):  # the first with pools
                for connection in connections.all(initialized_only=True):
                    if connection.connection and pool_of(connection) and not hasattr(connection.pool, "pgqueue_lends"):
                        connection.connection.close()  # the pool is newer than this task, and would not reset it
            connections.close_all()
    except Exception:
        log.exception("closing Django's connections failed")


@asynccontextmanager
async def own_connections() -> AsyncIterator[None]:
    """Gives an async handler its own thread for Django's queries. Otherwise all would share one, and its connection."""
    if not uses_django():
        yield
        return
    asgiref = import_module("asgiref.sync")
    async with asgiref.ThreadSensitiveContext():
        try:
            yield
        finally:
            await asgiref.sync_to_async(close_connections)()
