"""Reports the mistakes that skip deduplication, and that the database cannot see."""

from collections.abc import Iterable, Mapping
from typing import Any

from .arguments import as_boolean
from .caller import current_caller, note_enqueue
from .errors import InvalidKeyError
from .notices import warn_once

KEYS = "active_key", "window_key", "sequence_key", "fairness_key"


class KeyChecks:
    """The checks of one call. In a handler, strict defaults to the worker's setting."""

    def __init__(self, strict: bool | None) -> None:
        self._caller = caller = current_caller.get()
        self._strict = bool(caller and caller.strict_keys) if strict is None else as_boolean("strict_keys", strict)

    def request(self, args: Mapping[str, Any]) -> None:
        for name in KEYS:
            if args[name] is None:  # as from a missing header. The database rejects empty strings.
                problem = f"{name} is None, which is no key; pass a string, or omit the argument"
                if self._strict:
                    raise InvalidKeyError(f"task type {args['task_name']!r}: {problem}")
                warn_once(args["task_name"], f"{problem} (strict_keys makes this an error)")

    def receipts(self, receipts: Iterable[Any]) -> None:
        note_enqueue()
        if (caller := self._caller) and any(
            receipt.task_id == caller.id and receipt.disposition == "REUSED" and receipt.duplicate_match != "WINDOW"
            for receipt in receipts
        ):
            warn_once(
                caller.name,
                "a handler enqueued its own active key and got itself back, so no new task will run; "
                'use on_duplicate="LATEST", or call task.complete first in the same transaction',
            )
