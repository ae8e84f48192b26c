"""Completes a task in a transaction of the application, through its own library."""

from collections.abc import Mapping
from typing import Any

from .drivers import IDLE
from .patches.loans import unwrap
from .results import lender
from .session import Operation, Query, call
from .times import interval
from .values import Encoded

STARTED = "extract(epoch from transaction_timestamp())::text"
NO_TRANSACTION = "complete needs an open transaction: no rollback would undo a call on a pool or in autocommit mode"


def session_of(db: Any) -> Any:
    """Returns the driver's connection of a cursor or of Django's connection, and otherwise db."""
    return unwrap(db.connection if hasattr(db, "fetchone") or hasattr(db, "in_atomic_block") else db)[-1]


def check_transaction(db: Any) -> None:
    """Refuses a db which shows that each statement would commit by itself. It sends nothing, and accepts a mock."""
    session = session_of(db)
    if session is None or lender(type(db)):  # Django has not connected, or it is a pool
        raise TypeError(NO_TRANSACTION)
    if getattr(session, "autocommit", None) is True and session.info.transaction_status == IDLE:
        raise TypeError(NO_TRANSACTION)
    if hasattr(type(db), "is_in_transaction") and not db.is_in_transaction():  # asyncpg
        raise TypeError(NO_TRANSACTION)


def complete_in(db: object, key: Mapping[str, object], result: str | None, idle_limit: float) -> Operation[None]:
    """idle_limit releases the task's lock if the transaction stays open, or this host disappears."""
    check_transaction(db)
    limit = f"set_config('idle_in_transaction_session_timeout', '{interval(idle_limit)}', true)"
    started, _ = yield call(db, "guard", key, f"json_build_array({STARTED}, {limit})")
    if (yield Query(db, f"select to_json({STARTED})::text as result", [])) != started:  # not every db shows it
        raise TypeError(NO_TRANSACTION)
    yield call(db, "complete", {**key, "result": result and Encoded(result)})
