"""Excludes other migrators, and gives way to the queue's users, as sql/lock.go and sql/lock_retry.go do."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from itertools import count
from time import monotonic, sleep
from typing import TypeVar

from .session import Connect, MigrationError, Notify, Session
from .sources import render
from .timeouts import migration_session

KEY = "pg_catalog.hashtextextended('pgqueue.migrate', 0)"
POLL_SECONDS, POLLS_BEFORE_REPORT = 0.05, 40
MAX_BACKOFF_SECONDS = 60
LOCK_NOT_AVAILABLE, DEADLOCK_DETECTED = "55P03", "40P01"

Result = TypeVar("Result")


@contextmanager
def migration_lock(session: Session, connect: Connect, notify: Notify) -> Iterator[None]:
    """It polls, because a waiting statement has a snapshot, for which the holder's index builds would wait."""
    for poll in count(1):
        with pooled_lock(connect) if session.pooled else session_lock(session) as locked:
            if locked:
                yield
                return
        if poll == POLLS_BEFORE_REPORT and (holder := session.transact(render("lock holder"))[0]):
            notify(f"waiting for the migration lock, which is held by {holder}")
        sleep(POLL_SECONDS)


@contextmanager
def session_lock(session: Session) -> Iterator[bool]:
    locked = session.value(f"select pg_catalog.pg_try_advisory_lock({KEY})")
    try:
        yield locked
    finally:
        if locked and not session.raw.closed:
            session.query(f"select pg_catalog.pg_advisory_unlock({KEY})")


@contextmanager
def pooled_lock(connect: Connect) -> Iterator[bool]:
    """A session's lock would stay on a pooler's server connection, so a second connection's transaction holds it."""
    with connect() as raw:
        holder = migration_session(raw)
        with holder.transaction():
            holder.query("set local idle_in_transaction_session_timeout = 0")
            yield holder.value(f"select pg_catalog.pg_try_advisory_xact_lock({KEY})")


def retry_when_blocked(session: Session, notify: Notify, change: Callable[[], Result]) -> Result:
    """Repeats change after a lock timeout or deadlock. The pause ends early if the blocking sessions finish."""

    def blockers() -> object:  # takes 200 ms
        return session.transact(render("in the way"))[0]

    backoff = 1
    while True:
        try:
            return change()
        except MigrationError as error:
            if error.code not in (LOCK_NOT_AVAILABLE, DEADLOCK_DETECTED):
                raise
        known = blockers()
        reason = known or "the blocking session could not be identified"
        notify(f"the schema cannot be changed while the queue's tables are in use: {reason}")
        until = monotonic() + backoff
        while monotonic() < until:
            if not blockers() and known:
                break
        backoff = min(2 * backoff, MAX_BACKOFF_SECONDS)
