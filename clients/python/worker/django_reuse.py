"""Makes the PostgreSQL sessions beneath Django's connections safe to reuse. It does not import Django."""

import logging
import os
import threading
from collections.abc import Callable
from typing import Any

from .connection import RESET
from .database import Database
from .drivers import ABORTED, IDLE, IN_TRANSACTION, driver_of
from .loans import has_ended, lend, unwrap
from .loans.twin import discard

log = logging.getLogger("pgqueue")
DJANGO_BACKEND = "django.db.backends.postgresql.base"
_lock = threading.RLock()  # the garbage collector can connect while it is held


def run(db: Database, session: Any, sql: str, params: list[object]) -> bool:
    """Returns whether the session is usable. The deadline covers a server that has gone silent."""
    if session.closed:
        return False
    try:
        with db.pool.borrow(session) as borrowed:
            borrowed.query(sql, params, db.timeout)
    except driver_of(session).errors as error:
        log.info("replacing a database connection: %s", error)
        return False
    return True


def is_alive(db: Database, session: Any) -> bool:
    return run(db, session, "select true as alive", [])


def session_settings(connection: Any) -> dict[str, str]:
    """What a Django connection sets in a new session. A pool does so only once."""
    settings = {"time zone": connection.timezone_name, "role": connection.settings_dict["OPTIONS"].get("assume_role")}
    return {name: value for name, value in settings.items() if value}


def reset(db: Database, session: Any, settings: dict[str, str]) -> bool:
    """It is one message, so that a transaction pooler sends it to one server connection."""
    status = session.info.transaction_status
    statements = [RESET + driver_of(session).session_setup]
    if status in (IN_TRANSACTION, ABORTED) and session.autocommit:
        statements.insert(0, "rollback")
    elif status != IDLE:
        return False
    if getattr(session, "prepare_threshold", None) is None:  # or psycopg has statements of its own
        statements.append("deallocate all")
    statements += [f"set {name} %s" for name in settings]
    return run(db, session, "; ".join(statements), list(settings.values()))


class LendingPool:
    """Makes Django's pool lend its sessions and reset them while a worker runs, to any thread: tasks can start some."""

    def __init__(self, connection: Any, worker_db: Callable[[], Database | None]) -> None:
        pool, self._pid, self._worker_db = connection.pool, os.getpid(), worker_db
        self._get, self._put, self._settings = pool.getconn, pool.putconn, session_settings(connection)
        configure = connection._configure_connection
        self._configure = None if configure.__module__ == DJANGO_BACKEND else configure
        pool.getconn, pool.putconn, pool.pgqueue_lends = self.getconn, self.putconn, True

    def getconn(self, *args: object, **kwargs: object) -> Any:
        session = self._get(*args, **kwargs)
        if (db := self._worker_db()) is None:
            return session
        loan = lend(session)
        loan.session.pgqueue_loan = db, loan, session
        return loan.session

    def putconn(self, session: Any) -> None:
        if lent := getattr(session, "pgqueue_loan", None):
            session.pgqueue_loan = session._pool = None
            db, loan, session = lent
            is_own = os.getpid() == self._pid  # after a fork, the session is the parent's
            if is_own and not (has_ended(loan) and self._reset(db, session)):
                discard(unwrap(session)[-1])
        self._put(session)

    def _reset(self, db: Database, session: Any) -> bool:
        if not reset(db, session, self._settings):
            return False
        if self._configure:  # a backend's own setup, which the pool has run only once
            try:
                with session.transaction():
                    self._configure(session)
            except Exception:
                log.exception("configuring a connection of Django's pool failed")
                return False
        return True


def lend_from_pools(connections: Any, worker_db: Callable[[], Database | None]) -> None:
    """It extends the backend's class, because a task can replace a pool."""
    for alias in connections:
        if connections.settings[alias].get("OPTIONS", {}).get("pool") and connections[alias].vendor == "postgresql":
            with _lock:
                if not hasattr(kind := type(connections[alias]), "pgqueue_lends"):
                    kind.get_new_connection, kind.pgqueue_lends = lending(kind.get_new_connection, worker_db), True


def lending(connect: Callable[[Any, Any], Any], worker_db: Callable[[], Database | None]) -> Callable[[Any, Any], Any]:
    def get_new_connection(self: Any, conn_params: Any) -> Any:
        with _lock:
            if getattr(self, "pool", None) and not hasattr(self.pool, "pgqueue_lends"):
                LendingPool(self, worker_db)
        return connect(self, conn_params)

    return get_new_connection


def unpooled(connection: Any) -> Any:
    """Returns a new Django connection to the same database, which connects on first use."""
    options = {name: value for name, value in connection.settings_dict["OPTIONS"].items() if name != "pool"}
    return type(connection)(connection.settings_dict | {"OPTIONS": options, "AUTOCOMMIT": True}, connection.alias)
