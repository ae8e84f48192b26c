"""Lifts the timeouts of the migrator's role, as sql/timeouts.go does."""

from collections.abc import Iterator
from contextlib import contextmanager

from .session import Session
from .sources import render

TIMED_OUT = "57014", "25P04"
POOLER_ADVICE = (
    "through a pooler, statement_timeout and transaction_timeout apply to index builds: connect directly, "
    "or turn them off for this role"
)


def migration_session(raw: object) -> Session:
    """A session whose transactions are free of the role's timeouts."""
    return Session(raw, render("lift timeouts"))


@contextmanager
def without_session_timeouts(session: Session) -> Iterator[None]:
    """Does nothing through a pooler, where the settings would stay on a server connection that others use."""
    if session.pooled:
        yield
        return
    restore = session.value(render("save session timeouts"))
    try:
        session.transact(render("lift session timeouts"))
        yield
    finally:
        if not session.raw.closed:
            session.query(restore)
