"""Writes a worker's outcomes. Those that arrive during a write share the next commit, so there is no timer."""

import logging
import math
import re
import sys
import threading
from collections.abc import Callable, Iterable, Iterator
from time import monotonic

from .backoff import growing_pauses
from .child import Status
from .database import Database
from .errors import is_bad_value, is_transient, sqlstate
from .lease import array
from .outcome import UnstorableResult, outcome

log = logging.getLogger("pgqueue")
Recorded = tuple[Status, BaseException | None]  # the task's new status, and the error that was stored
MAX_BATCH, MAX_BATCH_TEXT = 1000, 1 << 20  # outcomes and characters
LOCK_WARNING = 5  # seconds for which an outcome waits for a lock before that is logged
MAX_PLAIN_RESULT = 16384  # characters, which stay below 1 MiB even if all are numbers such as 1e+99
MAX_NESTING = 500  # the database's limit
LONG_NUMBER = re.compile(r"[eE][+-]\d{3,}(?:[,\]}]|$)")  # the server writes out all of its digits
# For the functions that take one task. The limit is that of complete_many and fail_many with wait => false.
EACH = """select pg_catalog.set_config('lock_timeout', '100ms', true);
    select pgqueue.{}(id, number, value, namespace => %s) as r
    from unnest(%s::uuid[], %s::integer[], %s::{}[]) u (id, number, value)"""


class Pending:
    """An outcome. done is called once, in the writer's thread: with None unless the database has confirmed it."""

    limit = MAX_BATCH  # the size of its next batch. Each failure halves it, to single out an outcome that is at fault
    due = -math.inf
    locked = False  # whether to ask if its task is locked, before it takes part in another write
    _pauses: Iterator[float] | None = None
    _warn_at = math.inf

    def __init__(
        self,
        run: tuple[str, int],
        result: str | None,
        error: BaseException | None,
        done: Callable[[Recorded | None], object],
    ) -> None:
        (self.task_id, self.lease_number), self.done = run, done
        self._encode(result, error)

    def _encode(self, result: str | None, error: BaseException | None) -> None:
        self.error = error
        self.function, self.args = outcome(result, error)
        if self.function == "fail" or (error is None and is_plain(result)):
            self.function += "_many"
        self.size = sum(len(value) for value in self.args.values() if isinstance(value, str))

    def refused(self, rejection: BaseException) -> None:
        self._encode(None, UnstorableResult("the handler", rejection) if self.error is None else rejection)

    def postpone(self, longest: float) -> None:
        now = monotonic()
        if self._pauses is None:
            self._pauses, self._warn_at = growing_pauses(longest), now + LOCK_WARNING
        self.due = now + next(self._pauses)
        if self.locked and now >= self._warn_at:
            self._warn_at = math.inf
            log.warning("task %s: its outcome waits for a lock that an open transaction holds", self.task_id)


def is_plain(result: str | None) -> bool:
    """Whether it is surely within the limits. complete refuses any other, but complete_many would retry its task."""
    return result is None or (
        len(result) <= MAX_PLAIN_RESULT
        and result.count("[") + result.count("{") < MAX_NESTING
        and not LONG_NUMBER.search(result)
    )


class Writer:
    """Uses one thread, and one connection at a time. New outcomes never wait for the pause of one that has failed.

    Retrying is safe, because lease_number makes a repeated write a no-op. The server may still accept an outcome after
    its lease is lost, so the writer gives up only when the worker has stopped.
    """

    def __init__(self, db: Database) -> None:
        self._db = db
        # Held while the tasks of a claim are started. Each new thread hands over the GIL, so the writer would otherwise
        # get a turn for every short task. It lets the holder go on for as long as the interpreter lets any thread.
        self.expecting = threading.Lock()
        self._changed = threading.Condition()
        self._new: list[Pending] = []
        self._running = self._closed = False
        self._failed: list[Pending] = []  # only the writer's thread uses it
        # Shorter than the pauses of close_lease, which hands back the tasks whose outcomes are unwritten.
        self._longest_pause = db.retry_pause / 2
        self._retry_at, self._pauses = -math.inf, growing_pauses(self._longest_pause)

    def start(self) -> None:
        with self._changed:
            if not self._running:
                threading.Thread(target=self._run, name="pgqueue-outcomes", daemon=True).start()
                self._running = True

    def add(self, pending: Pending) -> None:
        with self._changed:
            self._new.append(pending)
            if len(self._new) == 1:
                self.start()  # a stuck handler can return after close(), and its outcome gets one try
                self._changed.notify()

    def close(self) -> None:
        with self._changed:
            self._closed = True
            self._changed.notify()

    def _run(self) -> None:
        while True:
            with self._changed:
                while not (self._new or self._closed) and (left := self._next_retry() - monotonic()) > 0:
                    self._changed.wait(min(left, threading.TIMEOUT_MAX))
            if self.expecting.acquire(timeout=sys.getswitchinterval()):
                self.expecting.release()
            with self._changed:
                new, self._new = self._new, []
                if self._closed and not (new or self._failed):
                    self._running = False
                    return
            while new:
                self._attempt(self._write, take_batch(new, new))
            if self._closed:
                self._give_up()
            elif self._next_retry() <= monotonic():
                self._retry()

    def _next_retry(self) -> float:
        return max(self._retry_at, min((pending.due for pending in self._failed), default=math.inf))

    def _retry(self) -> None:
        now = monotonic()
        due = [pending for pending in self._failed if pending.due <= now]
        if locked := [pending for pending in due if pending.locked]:
            self._failed = without(self._failed, locked)
            self._attempt(self._check_locks, locked)
        elif self._attempt(self._write, take_batch(due, self._failed)) or not self._failed:
            self._pauses = growing_pauses(self._longest_pause)

    def _attempt(self, call: Callable[[list[Pending]], None], batch: list[Pending]) -> bool:
        try:
            call(batch)
        except Exception as error:
            self._on_error(batch, error)
            return False
        return True

    def _on_error(self, batch: list[Pending], error: Exception) -> None:
        """An error that any outcome would meet pauses all retries. Another pauses only the outcome at fault."""
        first, locked = batch[0], sqlstate(error) == "55P03"
        for pending in batch:
            pending.limit, pending.locked = max(1, len(batch) // 2), locked
        if (is_transient(error) and not locked) or sqlstate(error) == "42501":
            others = f" and {len(batch) - 1} more" if len(batch) > 1 else ""
            log.warning("task %s%s: %s: %s", first.task_id, others, first.function, error)
            if self._retry_at <= monotonic():
                self._retry_at = monotonic() + next(self._pauses)
        elif len(batch) == 1:
            if not locked:
                log.warning("task %s: %s: %s", first.task_id, first.function, error)
            if is_bad_value(error):
                first.refused(error)
            first.postpone(self._db.retry_pause)
        self._failed += batch

    def _give_up(self) -> None:
        failed, self._failed = self._failed, []
        for pending in failed:
            log.warning("task %s: its outcome could not be written, so it may run again", pending.task_id)
            pending.done(None)

    def _check_locks(self, batch: list[Pending]) -> None:
        locked = {row.r for row in self._db.call("list_locked", keys(batch), "r::text")}
        for pending in batch:
            pending.locked = pending.task_id in locked
            if pending.locked:
                pending.postpone(self._db.retry_pause)
        self._failed += batch

    def _write(self, batch: list[Pending]) -> None:
        for pending, status in zip(batch, self._send(batch), strict=True):
            if status is None:
                log.warning("task %s: the attempt had already ended", pending.task_id)
            pending.done(None if status is None else (status, pending.error))

    def _send(self, batch: list[Pending]) -> list[Status | None]:
        """Returns the new status of each task, or None if its attempt had already ended."""
        function = batch[0].function
        if function == "complete_many":
            args = keys(batch) | {"results": column(batch, "result"), "wait": False, "archive": True}
            lost = {row.r for row in self._db.call(function, args, "r::text")}
            return [None if pending.task_id in lost else "SUCCESSFUL" for pending in batch]
        if function == "fail_many":
            args = keys(batch) | {f"{name}s": column(batch, name) for name in ("error", "error_type", "error_trace")}
            args |= {"discard": column(batch, "discard"), "retry_after": column(batch, "retry_after"), "wait": False}
            return [row.status for row in self._db.call(function, args, "status")]
        name, kind = ("result", "jsonb") if function == "complete" else ("delay", "interval")
        params = [self._db.config.namespace, *keys(batch).values(), column(batch, name)]
        with self._db.pool.connection() as connection:
            rows = self._db.run_on(connection, function, EACH.format(function, kind), params)
        status: Status = "SUCCESSFUL" if function == "complete" else "READY"
        return [status if row.r == "OK" else None for row in rows]


def take_batch(candidates: list[Pending], source: list[Pending]) -> list[Pending]:
    """Removes the first candidate from source, with those that can share its statement.

    They are sorted by ID, which is the order in which all functions lock tasks.
    """
    first, size = candidates[0], 0
    batch: dict[str, Pending] = {}  # by ID, because the answer would not tell two runs of one task apart
    for pending in candidates:
        if (pending.function, pending.limit) == (first.function, first.limit) and pending.task_id not in batch:
            batch[pending.task_id] = pending
            if len(batch) == first.limit or (size := size + pending.size) >= MAX_BATCH_TEXT:
                break
    source[:] = without(source, batch.values())
    return [batch[task_id] for task_id in sorted(batch)]


def without(outcomes: list[Pending], removed: Iterable[Pending]) -> list[Pending]:
    removed = set(removed)
    return [pending for pending in outcomes if pending not in removed]


def keys(batch: list[Pending]) -> dict[str, object]:
    return {
        "task_ids": array([pending.task_id for pending in batch]),
        "lease_numbers": array([pending.lease_number for pending in batch]),
    }


def column(batch: list[Pending], name: str) -> str:
    """Formats one argument of each outcome as an untyped array literal."""
    values = [pending.args[name] for pending in batch]
    return array(
        ["NULL" if v is None else '"' + str(v).replace("\\", "\\\\").replace('"', '\\"') + '"' for v in values]
    )
