"""The data of a claimed task."""

from datetime import datetime
from functools import cached_property
from typing import Any

from .times import from_epoch
from .values import loads


class TaskFields:
    def __init__(self, row: Any, namespace: str, worker: str) -> None:
        self.id: str = row.id
        self.name: str = row.name
        self.queue: str = row.queue
        self.resource_keys: list[str] = row.resource_keys or []
        self.priority: int = row.priority
        self.attempt: int = row.attempt
        self.max_attempts: int = row.max_attempts
        self.timeout: float | None = row.timeout  # in seconds
        self.lease_number: int = row.lease_number
        self.namespace = namespace
        self.fence: int | None = row.fence
        self.worker = worker
        self._row = row

    @cached_property
    def payload(self) -> Any:
        return loads(self._row.payload)

    @cached_property
    def metadata(self) -> Any:
        return loads(self._row.metadata)

    @property
    def run_after(self) -> datetime:
        return from_epoch(self._row.run_after)

    @property
    def scheduled_at(self) -> datetime | None:
        """The task's logical time, or None if it has no start time, delay or schedule."""
        return None if self._row.scheduled_at is None else from_epoch(self._row.scheduled_at)

    @property
    def created_at(self) -> datetime:
        return from_epoch(self._row.created_at)

    @property
    def claimed_at(self) -> datetime:
        return from_epoch(self._row.claimed_at)
