"""The lease under which a worker holds its tasks."""

import os
import socket
from time import monotonic
from typing import Any

from .database import Database
from .times import interval

# JSON arrives as text and times as numbers, so that a value Python cannot parse fails its task instead of the claim.
COLUMNS = """id::text, name, queue, payload::text, metadata::text, resource_keys, priority, attempt, max_attempts,
    lease_number, fence, overdue, """ + ", ".join(
    f"extract(epoch from {name})::float8 as {name}"
    for name in ("timeout", "run_after", "scheduled_at", "created_at", "claimed_at", "next_poll")
)


class Lease:
    def __init__(self, db: Database, task_names: list[str]) -> None:
        self._db = db
        self._lost = False
        self.uncertain = False  # the server may hold tasks under this lease that the worker never received
        self.listening = False  # notifications on the lease's channel reach the worker
        self.called = False  # a task has woken this worker and no other, so it must claim the task or pass it on
        sent = monotonic()
        args: dict[str, object] = {
            "worker": f"{socket.gethostname()}:{os.getpid()}",
            "length": interval(db.config.lease),
            "queues": db.config.queues,
            "task_names": task_names,
        }
        self.id: str = db.call("open_lease", args)[0].r
        self._extend(sent)

    def _extend(self, sent: float) -> None:
        self.renew_at = sent + self._db.config.lease / 3
        self._expires_at = sent + 0.9 * self._db.config.lease  # handlers stop before the server reclaims their tasks

    def held(self) -> bool:
        """Once false it stays false, even if a late heartbeat succeeds."""
        if monotonic() >= self._expires_at:
            self._lost = True
        return not self._lost

    def renew(self) -> list[str]:
        """Sends a heartbeat and returns the ids of cancelled tasks."""
        sent = monotonic()
        [row] = self._db.call("renew_lease", {"lease_id": self.id}, "renewed, cancelled::text[]")
        if row.renewed:
            self._extend(sent)
        else:
            self._lost = True
        return list(row.cancelled)

    def poll(self, count: int, routine: bool, runner: str | None) -> list[Any]:
        """Claims up to count tasks. The last row is no task: it has next_poll and overdue."""
        try:
            return self._poll({"max_tasks": count, "routine": routine, "runner": runner}, self.listening)
        except Exception:
            self.uncertain, self.renew_at = True, monotonic()
            raise

    def pass_on(self, stopping: bool) -> None:
        """Has another worker woken for the tasks that this one cannot take."""
        self._poll({"max_tasks": 0}, self.listening and not stopping)

    def _poll(self, args: dict[str, object], listening: bool) -> list[Any]:
        self.called = False
        wait_for = interval(3 * self._db.config.poll) if listening else None
        return self._db.call("poll", {"lease_id": self.id, "wait_for": wait_for, **args}, COLUMNS)

    def drained(self) -> bool:
        """Does a round of maintenance, and returns whether no work is left. An empty claim does not prove that."""
        return not (
            self._db.call("reap_lost", {}, "requeued + lost + discarded > 0 as more")[0].more
            or self._db.call("run_schedules", {}, "r <= interval '0' as more")[0].more
            or self._db.call("drain_step", {"lease_id": self.id}, "r as more")[0].more
        )

    def close(self, keep: list[str]) -> None:
        """Returns all other tasks to the queue. The lease stays open while a kept task is running."""
        self._db.call("close_lease", {"lease_id": self.id, "keep": "{" + ",".join(keep) + "}"})
