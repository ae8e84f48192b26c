"""Reuses the PostgreSQL sessions beneath Django's connections. It does not import Django."""

import logging
import math
import os
import threading
from collections import defaultdict
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from time import monotonic
from typing import Any

from .database import Database
from .django_connections import close_connection
from .patches.django_reuse import is_alive, reset, seems_alive, session_settings
from .patches.expiring import connection_factory
from .patches.loans import has_ended, lend

log = logging.getLogger("pgqueue")


@dataclass
class Kept:
    session: Any
    target: dict[str, Any]  # the connection parameters, which a task can change
    isolation_level: object
    close_at: float
    reset_at: float = -math.inf


class KeptSessions:
    """Resets a session when it comes back, and checks it before it is lent again.

    With trusts_resets, that check needs no query right after the reset. At most limit are kept for each database.
    """

    def __init__(self, db: Database, trusts_resets: bool = False, limit: float = math.inf) -> None:
        self._db, self._trusts_resets, self._limit, self._pid = db, trusts_resets, limit, os.getpid()
        self._idle: dict[str, list[Kept]] = defaultdict(list)  # by alias; the most recently used is last
        self._closed = False
        self._lock = threading.Lock()

    def take(self, connection: Any, connect: Callable[[Any], Any], params: dict[str, Any]) -> Any:
        """Stands in for a connection's get_new_connection, which is connect."""
        target = params | {"password": None}  # it may be a new token each time
        kept = self._pop(connection.alias)
        if kept and not (kept.target == target and self._is_alive(kept)):
            kept.session.close()
            self._expire(connection.alias, math.inf)  # after a restart or failover they are all dead
            kept = None
        if kept is None:
            if connection.Database.__name__ == "psycopg2":
                params = params | {"connection_factory": connection_factory(params.get("connection_factory"))}
            close_at = connection.close_at if connection.settings_dict["CONN_MAX_AGE"] else math.inf
            kept = Kept(connect(params), target, connection.isolation_level, close_at)
        loan = lend(kept.session)
        connection.isolation_level, connection.pgqueue_kept = kept.isolation_level, (kept, loan)
        return loan.session

    def release(self, connections: Iterable[Any]) -> None:
        """Closes connections, and keeps the sessions that can be reused."""
        for connection in connections:
            try:
                self.keep(connection)
            except Exception:
                log.exception("resetting the connection to the database %r failed", connection.alias)
            close_connection(connection)

    def keep(self, connection: Any) -> None:
        kept, loan = vars(connection).pop("pgqueue_kept", (None, None))
        if kept is None or loan.session is not connection.connection or connection.in_atomic_block:
            return
        if os.getpid() != self._pid:  # a task has forked, and nothing would reuse the session
            return
        connection.connection = None
        settings = session_settings(connection)
        if has_ended(loan) and monotonic() < kept.close_at and reset(self._db, kept.session, settings):
            kept.reset_at = monotonic()
            with self._lock:
                if not self._closed and len(self._idle[connection.alias]) < self._limit:
                    self._idle[connection.alias].append(kept)
                    return
        kept.session.close()

    def close(self) -> None:
        with self._lock:
            self._closed = True
        for alias in list(self._idle):
            self._expire(alias, math.inf)

    def _is_alive(self, kept: Kept) -> bool:
        return (self._trusts_resets and seems_alive(kept.session, kept.reset_at)) or is_alive(self._db, kept.session)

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
