"""Reports the mistakes that skip deduplication or merge different requests, and that the database cannot see."""

from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from typing import Any

from .arguments import as_boolean
from .errors import InvalidArgumentError, InvalidKeyError, QueueError
from .notices import warn_once
from .values import find_loss

KEYS = "active_key", "window_key", "sequence_key", "fairness_key"


@dataclass
class Caller:
    """The task whose handler makes a call, and the setting of its worker."""

    id: str
    name: str
    strict_keys: bool
    has_enqueued: bool = False


_caller: ContextVar[Caller | None] = ContextVar("pgqueue_caller", default=None)


@contextmanager
def calling(caller: Caller) -> Iterator[None]:
    token = _caller.set(caller)
    try:
        yield
    finally:
        _caller.reset(token)


def note_enqueue() -> None:
    if caller := _caller.get():
        caller.has_enqueued = True


class KeyChecks:
    """The checks of one call. In a handler, strict defaults to the worker's setting."""

    def __init__(self, strict: bool | None) -> None:
        self._caller = caller = _caller.get()
        self._strict = bool(caller and caller.strict_keys) if strict is None else as_boolean("strict_keys", strict)

    def request(self, args: Mapping[str, Any]) -> None:
        """Call it once args have been encoded, which rejects circular values."""
        for name in KEYS:
            if args[name] is None:  # as from a missing header. The database rejects empty strings.
                problem = f"{name} is None, which is no key; pass a string, or omit the argument"
                self._report(InvalidKeyError, args["task_name"], problem)
        for name in "payload", "metadata":
            if loss := find_loss(args[name]):
                problem = f"JSON drops {loss} in the {name}, so different requests look equal; pass plain data"
                self._report(InvalidArgumentError, args["task_name"], problem)

    def receipts(self, rows: Iterable[Mapping[str, Any]]) -> None:
        note_enqueue()
        if (caller := self._caller) and any(
            row["task_id"] == caller.id and row["disposition"] == "REUSED" and row["duplicate_match"] != "WINDOW"
            for row in rows
        ):
            warn_once(
                caller.name,
                "a handler enqueued its own active key and got itself back, so no new task will run; "
                'use on_duplicate="LATEST", or call task.complete first in the same transaction',
            )

    def _report(self, kind: type[QueueError], task_name: str, problem: str) -> None:
        if self._strict:
            raise kind(f"task type {task_name!r}: {problem}")
        warn_once(task_name, f"{problem} (strict_keys makes this an error)")
