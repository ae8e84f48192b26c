"""The state of a child task."""

from dataclasses import dataclass, field
from typing import Any, Literal

Status = Literal["READY", "RUNNING", "SUCCESSFUL", "FAILED", "LOST", "DISCARDED"]


@dataclass(frozen=True)
class Child:
    """A child as it was when a wait ended."""

    index: int  # of its request
    id: str
    status: Status | None  # None if it was deleted
    error: str | None
    _result: Any
    _unreadable: Exception | None = field(default=None, compare=False)  # only a handler that needs the result fails

    @property
    def result(self) -> Any:
        if self._unreadable:
            raise self._unreadable
        return self._result
