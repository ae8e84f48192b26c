"""The state of a child task."""

from dataclasses import dataclass
from typing import Any, Literal

from .envelope import readable_result
from .errors import UnknownTaskError

Status = Literal["READY", "RUNNING", "SUCCESSFUL", "FAILED", "LOST", "DISCARDED"]


@dataclass(frozen=True)
class Child:
    """A child as it was when a wait ended."""

    index: int  # of its request
    id: str
    status: Status | None  # None if it was deleted
    error: str | None
    _result: Any
    _result_lost: bool

    @property
    def result(self) -> Any:
        if self._result_lost:
            raise UnknownTaskError(
                f"child {self.id} succeeded, but was deleted before it became a child; "
                "to read its result, keep its retention at least as long as its window"
            )
        return readable_result(self.id, self._result)
