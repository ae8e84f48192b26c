"""The lease under which a worker holds its tasks."""

import json
import os
import socket
from collections.abc import Iterable
from time import monotonic
from typing import Any

from .database import Database
from .failures import log_lost
from .times import interval

# JSON arrives as text and times as numbers, so that a value Python cannot parse fails its task instead of the claim.
COLUMNS = """id::text, name, queue, payload::text, metadata::text, resource_keys, priority, attempt, max_attempts,
    lease_number, fence, overdue, """ + ", ".join(
    f"extract(epoch from {name})::float8 as {name}"
    for name in ("timeout", "run_after", "scheduled_at", "created_at", "claimed_at", "next_poll")
)
HEARTBEAT_COLUMNS = """renewed, server_changed, cancelled::text[], lost_ids::text[], lost_numbers, orphan_ids::text[],
    orphan_numbers"""


def array(values: Iterable[object]) -> str:
    """Formats IDs or numbers as an untyped literal, because psycopg2 sends a list of strings as text[]."""
    return "{" + ",".join(map(str, values)) + "}"


class Lease:
    def __init__(self, db: Database, task_names: list[str] | None, instance: str) -> None:
        self._db = db
        self._lost = False
        self.worker = f"{socket.gethostname()}:{os.getpid()}"
        self.retired = False  # the server may disagree about its tasks, so it takes no more
        self._retired_at = float("-inf")
        self.unfinished = False  # a shutdown has stopped a task, which close() must hand back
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
        self._extend(sent)

    def _extend(self, sent: float) -> None:
        # A failed claim may still be committing, so comparisons repeat after pauses that double.
        self.renew_at = sent + min(self._db.config.lease / 3, max(1, sent - self._retired_at))
        self._expires_at = sent + 0.9 * self._db.config.lease  # handlers stop before the server reclaims their tasks

    def held(self) -> bool:
        """Once false it stays false, even if a late heartbeat succeeds."""
        if monotonic() >= self._expires_at:
            self._lost = True
        return not self._lost

    def current(self) -> bool:
        """Whether the worker may claim under this lease."""
        return self.held() and not self.retired

    def retire(self) -> None:
        if not self.retired:
            self.retired = True
            self.renew_at = self._retired_at = monotonic()

    def heartbeat(self, running: list[tuple[str, int]]) -> Any:
        """Renews the lease. If it is retired, the result says how the server's tasks differ from those running."""
        sent = monotonic()
        args: dict[str, object] = {"lease_id": self.id}
        if self.retired:
            args |= {"task_ids": array(i for i, _ in running), "lease_numbers": array(n for _, n in running)}
        [row] = self._db.call("heartbeat", args, HEARTBEAT_COLUMNS)
        if row.renewed:
            self._extend(sent)
        else:
            self._lost = True
        if row.server_changed:
            self.retire()
        return row

    def hand_back(self, task_ids: list[str], lease_numbers: list[int]) -> None:
        self._db.call("hand_back", {"task_ids": array(task_ids), "lease_numbers": lease_numbers, "wait": False})

    def poll(self, count: int, routine: bool, runner: str | None, shuffle: bool = False) -> list[Any]:
        """Claims up to count tasks. The last row is no task: it has next_poll and overdue."""
        args: dict[str, object] = {"max_tasks": count, "routine": routine, "runner": runner, "shuffle": shuffle or None}
        try:
            return self._poll(args, self.listening)
        except Exception:
            self.retire()  # the claim may have committed, or may still do so
            raise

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
        rows = self._db.call("poll", {"lease_id": self.id, "wait_for": wait_for, **args}, COLUMNS)
        self._announced = listening
        return rows

    def drained(self) -> bool:
        """Does a round of maintenance, and returns whether no work is left. An empty claim does not prove that."""
        [reaped] = self._db.call("reap_lost", {}, "lost, requeued + lost + discarded > 0 as more")
        log_lost(reaped.lost)
        return not (
            reaped.more
            or self._db.call("run_schedules", {}, "r <= interval '0' as more")[0].more
            or self._db.call("drain_step", {"lease_id": self.id}, "r as more")[0].more
        )

    def close(self, keep: list[str]) -> int:
        """Returns all other tasks to the queue, and counts them. The lease stays open while a kept task is running."""
        return int(self._db.call("close_lease", {"lease_id": self.id, "keep": array(keep)}, "r")[0].r)
