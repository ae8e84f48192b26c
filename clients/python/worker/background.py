"""Notifications and maintenance. Each loop runs in its own thread until done is set."""

import logging
import selectors
from collections.abc import Iterable
from contextlib import closing
from threading import Event
from time import monotonic
from uuid import uuid4

from .database import Database
from .failures import log_lost
from .lease import Lease

log = logging.getLogger("pgqueue")

JOBS = ("reap", "schedules", "wake", "prune", "watch")  # prune also archives
STALE = 1.5  # seconds after the last report of overdue jobs, when a poll asks for the next
UNWATCHED = 2.5  # seconds after it, when the job watch asks because no poll has


class Maintenance:
    """Runs the jobs that the database gives to this worker, and stands by for the others."""

    def __init__(self, db: Database, done: Event) -> None:
        self._db, self._done = db, done
        self._runner = str(uuid4())
        self._overdue = {job: Event() for job in JOBS}
        self._reported_at = monotonic() - STALE

    def runner(self) -> str | None:
        """Returns the argument with which a poll asks for the overdue jobs, if it should."""
        return self._runner if monotonic() - self._reported_at >= STALE else None

    def report(self, overdue: Iterable[str]) -> None:
        self._reported_at = monotonic()
        for job in self._overdue.keys() & overdue:
            self._overdue[job].set()

    def release(self) -> None:
        """Lets the threads that stand by see that done is set."""
        self.report(JOBS)

    def run(self, job: str) -> None:
        columns = "extract(epoch from next_run)::float8 as pause, overdue, lost"
        sql, params = self._db.statement("run_job", {"runner": self._runner, "job": job}, columns)
        pause: float | None = None
        timeout = self._db.timeout
        while not self._wait(job, pause):
            try:
                [row] = self._db.query(sql, params, timeout)
                log_lost(row.lost)
                self._overdue[job].clear()
                self.report(row.overdue)
                pause, timeout = row.pause, self._db.timeout
            except Exception as error:
                if not self._done.is_set():
                    log.warning("%s: %s", job, error)
                pause, timeout = 1, min(2 * timeout, 60)  # a slow step must eventually finish

    def _wait(self, job: str, pause: float | None) -> bool:
        """Waits for the pause or, without one, until the job is overdue. Returns whether done is set."""
        if pause is not None or self._done.is_set():
            return self._done.wait(pause)
        if job == "watch":
            while (left := self._reported_at + UNWATCHED - monotonic()) > 0 and not self._overdue[job].wait(left):
                pass
        else:
            self._overdue[job].wait()
        return self._done.is_set()


def listen(db: Database, lease: Lease, wake: Event, done: Event) -> None:
    """Listens on the channels of the namespace and the lease, for as long as the worker claims under it."""
    queues, own = db.config.queues, "pgqueue:" + lease.id
    shared = "pgqueue:" + db.config.namespace.replace('"', '""')
    while not done.is_set() and lease.current():
        try:
            with closing(db.connect()) as connection, selectors.DefaultSelector() as selector:
                notifications = db.driver.notifications(connection.raw)
                connection.query(f'listen "{shared}"; listen "{own}"', [], db.timeout)
                selector.register(connection.raw, selectors.EVENT_READ)
                lease.listening = True
                wake.set()  # for notifications missed while disconnected
                while not done.is_set() and lease.current():
                    if not selector.select(db.timeout):
                        connection.query("select 1", [], db.timeout)  # detects a silent connection
                    for channel, queue in notifications():
                        if channel == own:
                            lease.called = True
                        if channel == own or "*" in queues or queue in queues or queue == "*":
                            wake.set()
        except Exception as error:
            if lease.listening:
                lease.listening = False
                wake.set()  # to tell the database that tasks must wake other workers
            if not done.is_set():
                log.warning("listen: %s", error)
            done.wait(1)
