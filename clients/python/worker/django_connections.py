"""Finds, replaces and closes the connections that Django has for the current thread. It does not import Django."""

import logging
import sys
from collections.abc import Iterable
from contextlib import suppress
from typing import Any

from .patches.django_reuse import is_djangos
from .patches.loans import Busy, check_free, close_if_free

log = logging.getLogger("pgqueue")
ByAlias = dict[str, Any]


def uses_django() -> bool:
    return hasattr(sys.modules.get("django.db"), "connections") and sys.modules["django.conf"].settings.configured


def thread_connections() -> ByAlias:
    """all() would load every backend before Django 4.1, also one whose driver is missing."""
    if not uses_django():
        return {}
    connections = sys.modules["django.db"].connections
    aliases = list(connections)  # another thread may add one
    return {alias: found for alias in aliases if (found := getattr(connections._connections, alias, None))}


def replace_connections(new: ByAlias) -> ByAlias:
    """Returns the old ones."""
    connections, old = sys.modules["django.db"].connections, thread_connections()
    for alias in old.keys() - new.keys():
        del connections[alias]
    for alias, connection in new.items():
        connections[alias] = connection
    return old


def connected(connections: Iterable[Any]) -> list[Any]:
    """Returns those that have a PostgreSQL session."""
    return [connection for connection in connections if connection.vendor == "postgresql" and connection.connection]


def close_connection(connection: Any) -> None:
    """A thread that a task has left behind may be in a query, and psycopg 3's close() would free its memory."""
    try:
        session = connection.vendor == "postgresql" and connection.connection
        if session and not hasattr(session, "pgqueue_loan"):  # the end of a pool's loan cuts such threads off
            with suppress(Busy):  # the session is disconnected
                if getattr(connection, "pool", None) or only_closes(type(connection), session):
                    close_if_free(session)  # a pool has not lent it if Django was set up during this task
                else:
                    check_free(session, 0)
        connection.close()
    except Exception:
        log.exception("closing the connection to the database %r failed", connection.alias)


def only_closes(engine: Any, session: Any) -> bool:
    """Another engine may still query, or put the session into a pool of its own."""
    return is_djangos(engine.close) and is_djangos(engine._close) and not getattr(session, "_pool", None)
