"""Gives each task live PostgreSQL sessions that have no state from earlier tasks, and that those cannot reach.

Each task has a new thread, and so new Django connection objects. Only the driver's connection beneath one, here called
its session, is reused: through Django's pool, or for CONN_MAX_AGE. Either way Django sets it up as if it were new, and
sends connection_created. Sessions of other database systems are closed, because there is no general way to reset them.
"""

from collections.abc import Iterator
from contextlib import AbstractAsyncContextManager, contextmanager
from typing import Any

from django.db import connections

from ..cleanup import own_connections
from ..database import Database
from ..kept_sessions import KeptSessions
from ..patches.django_reuse import always_check_pools, connect_through, connects_as_django


class Sessions:
    def __init__(self, db: Database) -> None:
        self._kept = KeptSessions(db)
        self._aliases = [found.alias for found in connections.all() if is_reusable(found) and connects_as_django(found)]

    @contextmanager
    def scope(self) -> Iterator[None]:
        self.attach()
        try:
            yield
        finally:
            self.release()

    def async_scope(self) -> AbstractAsyncContextManager[None]:
        return own_connections(self.attach, self.release)

    def attach(self) -> None:
        """Makes this thread's connections get their sessions here, once they need one."""
        always_check_pools()
        for alias in self._aliases:
            if not (connection := connections[alias]).pool:
                connect_through(connection, self._kept.take)

    def release(self) -> None:
        """Closes this thread's connections, and keeps the sessions that can be reused."""
        self._kept.release(connections.all(initialized_only=True))

    def close(self) -> None:
        self._kept.close()


def is_reusable(connection: Any) -> bool:
    return connection.vendor == "postgresql" and bool(connection.pool or connection.settings_dict["CONN_MAX_AGE"] != 0)
