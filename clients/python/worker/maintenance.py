"""The maintenance jobs. Each runs in its own thread until done is set."""

import logging
import random
from collections.abc import Callable, Iterable
from threading import Event, Lock
from time import monotonic
from uuid import uuid4

from .backoff import jittered
from .database import Database
from .failures import log_lost
from .lag import patience

log = logging.getLogger("pgqueue")

JOBS = ("reap", "schedules", "wake", "archive", "prune", "watch")
STALE = 1.5  # seconds after the last report of overdue jobs, when a poll asks for the next
UNWATCHED = 2.5  # seconds after it, when the job watch asks because no poll has


def log_warnings(overdue: Iterable[str]) -> None:
    """Logs the warnings that run_job has listed among the overdue jobs."""
    for element in overdue:
        kind, _, text = element.partition(":")
        if kind == "warning":
            log.warning("%s", text)


class Maintenance:
    """Runs the jobs that the database gives to this worker, and stands by for the others."""

    def __init__(self, db: Database, done: Event, may_reap: Callable[[], bool] = lambda: True) -> None:
        self._db, self._done, self._may_reap = db, done, may_reap
        self._runner = str(uuid4())
        self._overdue = {job: Event() for job in JOBS}
        self._reported_at = monotonic() - STALE
        self._listed: dict[str, float] = {}  # since when every report has listed a job
        self._reluctance = random.uniform(1, 2)  # so that workers do not all take over at once
        self._lock = Lock()

    def runner(self) -> str | None:
        """Returns the argument with which a poll asks for the overdue jobs, if it should."""
        return self._runner if monotonic() - self._reported_at >= STALE else None

    def report(self, overdue: Iterable[str]) -> None:
        """On a slow server, the runner of an overdue job is probably just late."""
        delay = min(10 * self._db.lag.suspected(), 30) * self._reluctance
        with self._lock:
            now = self._reported_at = monotonic()
            self._listed = {job: self._listed.get(job, now) for job in self._overdue.keys() & overdue}
            for job, since in self._listed.items():
                if now - since >= delay:
                    self._overdue[job].set()

    def release(self) -> None:
        """Lets the threads that stand by see that done is set."""
        for overdue in self._overdue.values():
            overdue.set()

    def run(self, job: str) -> None:
        columns = "extract(epoch from next_run)::float8 as pause, overdue, lost"
        sql, params = self._db.statement("run_job", {"runner": self._runner, "job": job}, columns)
        pause: float | None = None
        timeout = self._db.timeout
        while not self._wait(job, pause):
            if job == "reap" and not self._may_reap():
                pause = self._db.retry_pause
                continue
            try:
                [row] = self._db.query(sql, params, timeout)
                log_lost(row.lost)
                log_warnings(row.overdue)
                self._overdue[job].clear()
                self.report(row.overdue)
                pause, timeout = row.pause, self._db.timeout
            except Exception as error:
                if not self._done.is_set():
                    log.warning("%s: %s", job, error)
                pause, timeout = jittered(1), min(2 * timeout, 60)  # a slow step must eventually finish

    def _wait(self, job: str, pause: float | None) -> bool:
        """Waits for the pause or, without one, until the job is overdue. Returns whether done is set."""
        if pause is not None or self._done.is_set():
            return self._done.wait(pause)
        if job == "watch":
            while (left := self._time_to_watch()) > 0 and not self._overdue[job].wait(min(left, UNWATCHED)):
                pass
        else:
            self._overdue[job].wait()
        return self._done.is_set()

    def _time_to_watch(self) -> float:
        lag = self._db.lag.suspected()
        return self._reported_at + UNWATCHED + (patience(lag) if lag else 0) - monotonic()
