"""The lease under which a worker holds its tasks."""

import json
import os
import socket
import threading
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from time import monotonic
from typing import Any

from .connection import Connection
from .database import Database
from .failures import log_lost
from .times import interval

# JSON arrives as text and times as numbers, so that a value Python cannot parse fails its task instead of the claim.
COLUMNS = """id::text, name, queue, payload::text, metadata::text, resource_keys, priority, attempt, max_attempts,
    lease_number, fence, overdue, """ + ", ".join(
    f"date_part('epoch', {name}) as {name}"
    for name in ("timeout", "run_after", "scheduled_at", "created_at", "claimed_at", "next_poll")
)
HEARTBEAT_COLUMNS = """renewed, server_changed, cancelled::text[], lost_ids::text[], lost_numbers, orphan_ids::text[],
    orphan_numbers"""


def array(values: Iterable[object]) -> str:
    """Formats IDs or numbers as an untyped literal, because psycopg2 sends a list of strings as text[]."""
    return "{" + ",".join(map(str, values)) + "}"


class Lease:
    def __init__(
        self, db: Database, task_names: list[str] | None, instance: str, reschedule: Callable[[], None]
    ) -> None:
        """reschedule is called when renew_at may have moved to an earlier time."""
        self._db, self._reschedule = db, reschedule
        self._lock = threading.RLock()
        self._claiming = False
        self.compared = False  # a heartbeat has listed its tasks
        self.orphans: tuple[list[str], list[int]] | None = None  # the IDs and lease numbers that it has found
        self._lost = False
        self.worker = f"{socket.gethostname()}:{os.getpid()}"
        self.retired = False  # the server may disagree about its tasks, so it takes no more
        self._retired_at = float("-inf")
        # The IDs and lease numbers of runs that have ended without an outcome. They have started, so they are no
        # orphans: close() returns them to the queue.
        self.unfinished: list[tuple[str, int]] = []
        self.listening = False  # notifications on the lease's channel reach the worker
        self._announced: bool | None = False  # whether the last poll has said that it listens; None if that failed
        self.called = False  # a task has woken this worker and no other, so it must claim the task or pass it on
        sent = monotonic()
        args: dict[str, object] = {
            "worker": self.worker,
            "length": interval(db.config.lease),
            "queues": db.config.queues,
            "task_names": task_names,
            "details": json.dumps({"pgqueue_instance": instance}),  # lists the worker once, whatever leases it has
        }
        self.id: str = db.call("open_lease", args, "r::text")[0].r
        self.renew_at = self.expires_at = sent
        self._extend(sent)

    def _extend(self, sent: float) -> None:
        expires_at = sent + 0.9 * self._db.config.lease  # handlers stop before the server reclaims their tasks
        if expires_at >= self.expires_at:  # replies can overtake each other
            self.expires_at = expires_at
            # A failed claim may still be committing, so comparisons repeat after pauses that double.
            self.renew_at = sent + min(self._db.config.lease / 3, max(1, sent - self._retired_at))

    def held(self) -> bool:
        """Once false it stays false, even if a late heartbeat succeeds."""
        if monotonic() >= self.expires_at:
            self._lost = True
        return not self._lost

    def held_until(self) -> float:
        return self.expires_at if self.held() else float("-inf")

    def current(self) -> bool:
        """Whether the worker may claim under this lease."""
        return self.held() and not self.retired

    def retire(self) -> None:
        with self._lock:
            if not self.retired:
                self.retired, self._retired_at = True, monotonic()
                self._compare_soon()

    @contextmanager
    def claiming(self) -> Iterator[bool]:
        """Surrounds a claim until the worker lists its tasks as running. Yields whether the claim may be made."""
        with self._lock:
            self._claiming = self.current()
        try:
            yield self._claiming
        finally:
            with self._lock:
                self._claiming = False
                self._compare_soon()

    def comparable(self) -> bool:
        """Whether the lease can get no more tasks. Those of a claim in flight would look like orphans."""
        with self._lock:
            return self.retired and not self._claiming

    def _compare_soon(self) -> None:
        if self.comparable() and not self.compared:
            self.renew_now()

    def renew_now(self) -> None:
        self.renew_at = monotonic()
        self._reschedule()

    def take_heartbeat(self) -> bool:
        """Returns whether the caller must send a heartbeat. The next becomes due even if that gets no reply."""
        with self._lock:
            if due := self.held() and monotonic() >= self.renew_at:
                self.renew_at = monotonic() + self._db.config.lease / 3
            return due

    def heartbeat(self, connection: Connection, timeout: float, running: list[tuple[str, int]] | None) -> Any:
        """Renews the lease. The result says how the server's tasks differ from those running, if they are given."""
        sent = monotonic()
        args: dict[str, object] = {"lease_id": self.id}
        if running is not None:
            running = running + self.unfinished
            args |= {"task_ids": array(i for i, _ in running), "lease_numbers": array(n for _, n in running)}
        [row] = self._db.call_on(connection, "heartbeat", args, HEARTBEAT_COLUMNS, timeout)
        with self._lock:
            if row.renewed:
                self._extend(sent)
            else:
                self._lost = True
            if row.server_changed and not self.compared:  # every later heartbeat reports it too
                self._db.lag.forget()
                self.retire()
            if row.orphan_ids:
                self.orphans = row.orphan_ids, row.orphan_numbers
            self.compared |= running is not None
            self._compare_soon()
        self._reschedule()
        return row

    def hand_back_orphans(self) -> int:
        """Returns their number. If the call fails, the next heartbeat finds them again."""
        with self._lock:
            (ids, numbers), self.orphans = self.orphans or ([], []), None
        if ids:
            self._db.call("hand_back", {"task_ids": array(ids), "lease_numbers": numbers, "wait": False})
        return len(ids)

    def poll(self, count: int, routine: bool, runner: str | None, shuffle: bool = False) -> list[Any]:
        """Claims up to count tasks. The last row is no task: it has next_poll and overdue."""
        args: dict[str, object] = {"max_tasks": count, "routine": routine, "runner": runner, "shuffle": shuffle or None}
        return self._poll(args, self.listening)

    def owes_poll(self, stopping: bool) -> bool:
        """Whether the database must hear from the worker, even if that has no free slot."""
        return self.called or self._announced != (self.listening and not stopping)

    def pass_on(self, stopping: bool) -> float | None:
        """Has another worker woken for the tasks that this one cannot take. Returns next_poll."""
        next_poll: float | None = self._poll({"max_tasks": 0}, self.listening and not stopping)[-1].next_poll
        return next_poll

    def _poll(self, args: dict[str, object], listening: bool) -> list[Any]:
        self.called, self._announced = False, None
        wait_for = interval(3 * self._db.config.poll) if listening else None
        args = {"lease_id": self.id, "wait_for": wait_for, **args}
        connection = None
        try:
            with self._db.pool.connection() as connection:
                rows = self._db.call_on(connection, "poll", args, COLUMNS)
        except Exception:
            if connection and args["max_tasks"]:
                self.retire()  # the claim may have committed, or may still do so
            else:
                self.renew_now()  # to learn of a failover
            raise
        self._announced = listening
        return rows

    def drained(self) -> bool:
        """Does a round of maintenance, and returns whether no work is left. An empty claim does not prove that."""
        columns = "lost, requeued + lost + discarded > 0 as more"
        [reaped] = self._db.call("reap_lost", {"time_limit": "1 second"}, columns)
        log_lost(reaped.lost)
        return not (
            reaped.more
            or self._db.call("run_schedules", {}, "r <= interval '0' as more")[0].more
            or self._db.call("drain_step", {"lease_id": self.id}, "r as more")[0].more
        )

    def close(self, keep: list[str], urgent: bool = False) -> int:
        """Returns all other tasks to the queue, and counts them. The lease stays open while a kept task is running."""
        with self._db.pool.connection(urgent) as connection:
            [row] = self._db.call_on(connection, "close_lease", {"lease_id": self.id, "keep": array(keep)}, "r")
        return int(row.r)
