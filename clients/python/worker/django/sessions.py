"""Gives each task live PostgreSQL sessions that have no state from earlier tasks, and that those cannot reach.

Each task has a new thread, and so new Django connection objects. Only the driver's connection beneath one, here called
its session, is reused: through Django's pool, or for CONN_MAX_AGE. Either way Django sets it up as if it were new, and
sends connection_created. Sessions of other database systems are closed, because there is no general way to reset them.
"""

import logging
import math
import os
import threading
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import AbstractAsyncContextManager, contextmanager
from dataclasses import dataclass
from functools import partial
from time import monotonic
from typing import Any

from django.db import connections

from ..cleanup import own_connections
from ..database import Database
from ..django_reuse import is_alive, reset, session_settings
from ..expiring import connection_factory
from ..loans import has_ended, lend

log = logging.getLogger("pgqueue")


@dataclass(frozen=True)
class Kept:
    session: Any
    target: dict[str, Any]  # the connection parameters, which a task can change
    isolation_level: object
    close_at: float


class Sessions:
    def __init__(self, db: Database) -> None:
        self._db, self._pid = db, os.getpid()
        self._aliases = [connection.alias for connection in connections.all() if is_reusable(connection)]
        self._idle: dict[str, list[Kept]] = defaultdict(list)  # by alias; the most recently used is last
        self._closed = False
        self._lock = threading.Lock()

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
        for connection in (connections[alias] for alias in self._aliases):
            if connection.pool:
                connection.get_new_connection = partial(self._from_pool, connection, connection.get_new_connection)
            else:
                connection.get_new_connection = partial(self._take, connection, connection.get_new_connection)

    def release(self) -> None:
        """Closes this thread's connections, and keeps the sessions that can be reused."""
        for connection in connections.all(initialized_only=True):
            try:
                self._keep(connection)
                connection.close()
            except Exception:
                log.exception("closing the connection to the database %r failed", connection.alias)

    def close(self) -> None:
        with self._lock:
            self._closed = True
        for alias in self._aliases:
            self._expire(alias, math.inf)

    def _take(self, connection: Any, connect: Callable[[Any], Any], params: dict[str, Any]) -> Any:
        target = params | {"password": None}  # it may be a new token each time
        kept = self._pop(connection.alias)
        if kept and not (kept.target == target and is_alive(self._db, kept.session)):
            kept.session.close()
            self._expire(connection.alias, math.inf)  # after a restart or failover they are all dead
            kept = None
        if kept is None:
            if connection.Database.__name__ == "psycopg2":
                params = params | {"connection_factory": connection_factory(params.get("connection_factory"))}
            close_at = math.inf if connection.close_at is None else connection.close_at
            kept = Kept(connect(params), target, connection.isolation_level, close_at)
        loan = lend(kept.session)
        connection.isolation_level, connection.pgqueue_kept = kept.isolation_level, (kept, loan)
        return loan.session

    def _pop(self, alias: str) -> Kept | None:
        if os.getpid() != self._pid:  # a task has forked, and the sessions are its parent's
            return None
        self._expire(alias, monotonic())
        with self._lock:
            return self._idle[alias].pop() if self._idle[alias] else None

    def _expire(self, alias: str, now: float) -> None:
        with self._lock:
            for kept in self._idle[alias]:
                if kept.close_at <= now:
                    kept.session.close()
            self._idle[alias] = [kept for kept in self._idle[alias] if kept.close_at > now]

    def _keep(self, connection: Any) -> None:
        kept, loan = vars(connection).pop("pgqueue_kept", (None, None))
        if kept is None or loan.session is not connection.connection or connection.in_atomic_block:
            return
        connection.connection = None
        settings = session_settings(connection)
        if has_ended(loan) and monotonic() < kept.close_at and reset(self._db, kept.session, settings):
            with self._lock:
                if not self._closed:
                    self._idle[connection.alias].append(kept)
                    return
        kept.session.close()

    def _from_pool(self, connection: Any, connect: Callable[[Any], Any], params: dict[str, Any]) -> Any:
        pool = connection.pool
        if getattr(pool, "_check", None) is pool.check_connection:  # CONN_HEALTH_CHECKS
            pool._check = partial(check_without_backoff, pool)
        for _ in range(pool.max_size):
            if is_alive(self._db, session := connect(params)):
                return session
            session.close()
            pool.putconn(session)  # the pool replaces it
        return connect(params)


def is_reusable(connection: Any) -> bool:
    return connection.vendor == "postgresql" and bool(connection.pool or connection.settings_dict["CONN_MAX_AGE"] != 0)


def check_without_backoff(pool: Any, session: Any) -> None:
    """The pool pauses twice as long after each dead session, so after a restart it would time out. Drop all at once."""
    try:
        pool.check_connection(session)
    except Exception:
        pool.check()
        raise
