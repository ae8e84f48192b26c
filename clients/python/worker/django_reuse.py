"""Makes the PostgreSQL sessions beneath Django's connections safe to reuse. It does not import Django."""

import logging
import os
import threading
from typing import Any

from .database import RESET, Database
from .drivers import ABORTED, IDLE, IN_TRANSACTION, driver_of
from .loans import has_ended, lend

log = logging.getLogger("pgqueue")
_lock = threading.Lock()


def run(db: Database, session: Any, sql: str, params: list[object]) -> bool:
    """Returns whether the session is usable. The deadline covers a server that has gone silent."""
    if session.closed:
        return False
    try:
        with db.borrow(session) as borrowed:
            borrowed.query(sql, params, db.timeout)
    except driver_of(session).errors as error:
        log.info("replacing a database connection: %s", error)
        return False
    return True


def is_alive(db: Database, session: Any) -> bool:
    return run(db, session, "select true as alive", [])


class Reset:
    """Restores the state that a Django connection gives to a new session."""

    def __init__(self, db: Database, connection: Any) -> None:
        role = connection.settings_dict["OPTIONS"].get("assume_role")
        self._db, self._settings = db, {"time zone": connection.timezone_name, "role": role}

    def __call__(self, session: Any) -> bool:
        """It is one message, so that a transaction pooler sends it to one server connection."""
        status = session.info.transaction_status
        statements = [RESET + driver_of(session).session_setup]
        if status in (IN_TRANSACTION, ABORTED) and session.autocommit:
            statements.insert(0, "rollback")
        elif status != IDLE:
            return False
        if getattr(session, "prepare_threshold", None) is None:  # or psycopg has statements of its own
            statements.append("deallocate all")
        settings = {name: value for name, value in self._settings.items() if value}  # a pool sets them only once
        statements += [f"set {name} %s" for name in settings]
        return run(self._db, session, "; ".join(statements), list(settings.values()))


class LendingPool:
    """Makes Django's pool lend its sessions and reset them, to any thread: a task can start its own."""

    def __init__(self, pool: Any, reset: Reset) -> None:
        self._get, self._put, self._reset, self._pid = pool.getconn, pool.putconn, reset, os.getpid()
        pool.getconn, pool.putconn, pool.pgqueue_lends = self.getconn, self.putconn, True

    def getconn(self, *args: object, **kwargs: object) -> Any:
        loan = lend(session := self._get(*args, **kwargs))
        loan.session.pgqueue_loan = loan, session
        return loan.session

    def putconn(self, lent: Any) -> None:
        loan, session = getattr(lent, "pgqueue_loan", None) or (None, lent)
        if os.getpid() == self._pid:  # after a fork, the session is the parent's
            if not (loan and has_ended(loan) and self._reset(session)):
                session.pgconn.finish()  # the pool replaces it
            if loan:
                lent.pgqueue_loan = lent._pool = None
        self._put(session)


def pool_of(connection: Any) -> Any:
    return getattr(connection, "pool", None) if connection.vendor == "postgresql" else None


def lend_from_pools(db: Database, connections: Any) -> None:
    """A pool keeps lending after the worker has stopped, because another worker or a stuck task may be using it."""
    for alias in connections:
        if connections.settings[alias].get("OPTIONS", {}).get("pool") and (pool := pool_of(connections[alias])):
            with _lock:
                if not hasattr(pool, "pgqueue_lends"):
                    LendingPool(pool, Reset(db, connections[alias]))
