"""Exceptions: the outcomes that handlers raise, the reasons to stop, and rejected calls."""

import json
import math
from collections.abc import Sequence
from typing import Any

from .child import Child
from .times import Duration, interval, to_seconds

LONGEST_DELAY = 3650 * 86400  # seconds; the database shortens a longer delay to this


def as_delay(duration: Duration) -> str:
    """A negative delay counts as zero, because the time that a handler waits for may just have passed."""
    seconds = to_seconds(duration)
    if not seconds < math.inf:
        raise InvalidArgumentError(f"the delay is {seconds}, it must be a timedelta or a finite number of seconds")
    return interval(min(max(seconds, 0), LONGEST_DELAY))


class Discard(Exception):
    """Raise it to end the task without retries."""


class Snooze(Exception):
    """Raise it to run the task later without using an attempt. A negative delay counts as zero."""

    def __init__(self, seconds: Duration) -> None:
        super().__init__(seconds)
        self.delay = as_delay(seconds)


class RetryAfter(Exception):
    """Raise it to fail the attempt, with this delay instead of the task's backoff. A negative one counts as zero."""

    def __init__(self, seconds: Duration, message: str = "no reason given") -> None:
        super().__init__(message)
        self.delay = as_delay(seconds)


class SignalTimeout(Exception):
    """The deadline of a wait came before its signal."""


class ChildTimeout(Exception):
    """The deadline of a wait came before the children had finished."""

    children: Sequence[Child] = ()


class ResultTimeout(TimeoutError):
    """await_result has given up. The task is not affected."""


class NoKey(Exception):
    """A result is encrypted, and only Go has a codec."""


class Unsuccessful(Exception):
    """An awaited task or child has ended without success. The message includes its last error."""

    children: Sequence[Child] = ()  # after a wait for children, all of them

    def __init__(self, message: str, task_id: str | None = None, status: str | None = None) -> None:
        super().__init__(message)
        self.task_id, self.status = task_id, status


class Suspended(BaseException):
    """Ends the run at a sleep or wait. It passes through `except Exception`, and takes effect even if it is caught."""


class Stopped(BaseException):
    """Why a handler must stop. Like KeyboardInterrupt, it passes through `except Exception`."""


class Timeout(Stopped):
    """The attempt exceeded the task's timeout."""


class Cancelled(Stopped):
    """pgqueue.cancel was called."""


class LeaseLost(Stopped):
    """Another worker may be running the task."""


class Shutdown(Stopped):
    """The shutdown deadline has passed."""


class QueueError(Exception):
    """A rejected call, which wrote nothing. code is its SQLSTATE, and detail has the fields of its JSON DETAIL."""

    code = ""

    def __init__(self, message: str, code: str | None = None, detail: dict[str, Any] | None = None) -> None:
        super().__init__(message)
        self.code = code or self.code
        self.detail = detail or {}


class ConflictError(QueueError):
    """The window key was used for a different request, whose task is detail["task_id"]."""

    code = "PQ001"


class CompositionConflictError(QueueError):
    """The window key points to detail["task_id"], but detail["holder_id"] holds the active key."""

    code = "PQ002"


class KeyMismatchError(QueueError):
    """A key or window differs from the task type's declaration."""

    code = "PQ003"


class KeyRequiredError(QueueError):
    """The task type requires a key, and none was found."""

    code = "PQ004"


class KeySelectorError(QueueError):
    """A declared selector failed on the payload."""

    code = "PQ005"


class InvalidKeyError(QueueError):
    """A key is empty, too long or contains a control character."""

    code = "PQ006"


class InvalidWindowError(QueueError):
    """The window's length is missing, not positive or too long."""

    code = "PQ007"


class UnknownTaskError(QueueError):
    """No task has the ID or holds the key."""

    code = "PQ008"


class InvalidStateError(QueueError):
    """The state of a task or group does not allow the call."""

    code = "PQ009"


class RaceError(QueueError):
    """A concurrent transaction took or changed the key. Retry the whole transaction."""

    code = "40001"


class InvalidArgumentError(QueueError, ValueError):
    """An argument is invalid."""

    code = "22023"


class StandbyError(QueueError):
    """The server is a standby, or the transaction is read-only."""

    code = "25006"


BY_CODE: dict[str, type[QueueError]] = {
    **{kind.code: kind for kind in QueueError.__subclasses__()},
    **dict.fromkeys(["22004", "22P02", "22P05"], InvalidArgumentError),
}


def translate(error: BaseException) -> BaseException:
    """Returns the queue's exception for a driver's error, or the error itself if there is none."""
    code, message, detail, constraint = diagnostics(error)
    translated: BaseException
    if code == "PQ011":
        translated = LeaseLost(message)
    elif code in BY_CODE and (code != RaceError.code or constraint == "unique_enqueue_race"):
        translated = BY_CODE[code](message, code, parse_detail(detail))
    else:
        if (advice := schema_advice(error)) and hasattr(error, "add_note"):  # new in Python 3.11
            error.add_note(advice)
        return error
    translated.__cause__ = error
    return translated


def schema_advice(error: BaseException) -> str | None:
    code, message, *_ = diagnostics(error)
    if code in ("3F000", "42883") and "pgqueue" in message:  # no such schema, or no such function
        return "the schema pgqueue is missing or outdated: run `python -m pgqueue.schema` or `pgqueue migrate`"
    return None


def diagnostics(error: Any) -> tuple[str, str, str | None, str | None]:
    """Returns the server's SQLSTATE, message, detail and constraint."""
    for _ in range(3):  # Django and SQLAlchemy wrap the driver's error, and the latter wraps asyncpg's twice
        if diag := getattr(error, "diag", None):
            return diag.sqlstate, diag.message_primary, diag.message_detail, diag.constraint_name
        if hasattr(error, "constraint_name") and hasattr(error, "sqlstate"):
            return error.sqlstate, error.message, error.detail, error.constraint_name
        error = getattr(error, "__cause__", None)
    return "", "", None, None


def parse_detail(text: str | None) -> dict[str, Any] | None:
    try:
        detail = json.loads(text or "null")
    except ValueError:  # the server's own errors have prose
        return None
    return detail if isinstance(detail, dict) else None


def sqlstate(error: BaseException) -> str:
    if isinstance(error, QueueError):
        return error.code
    return getattr(error, "pgcode", None) or getattr(error, "sqlstate", None) or ""


def is_transient(error: BaseException) -> bool:
    """Whether a call has met an outage, which says nothing about the call: it may succeed if it is repeated."""
    diag = getattr(error, "diag", None)
    severity = diag.severity_nonlocalized if diag else getattr(error, "severity_en", None)  # the latter is asyncpg's
    if code := sqlstate(error):
        return severity in ("FATAL", "PANIC") or code.startswith(("08", "53", "57", "58", "55P03", "25006"))
    # There was no reply, unless the driver itself has refused the call.
    return isinstance(error, OSError) or (bool(diag) and type(error).__name__ not in ("DataError", "ProgrammingError"))


def is_bad_value(error: BaseException) -> bool:
    """Whether a value was rejected as invalid or too large. Some limits of the server have the same SQLSTATE."""
    routine = getattr(getattr(error, "diag", None), "source_function", None)
    if routine in ("PreCommit_Notify", "GetNewTransactionId", "GetNewMultiXactId"):
        return False
    return isinstance(error, UnicodeError) or (sqlstate(error).startswith(("22", "54")) and not is_transient(error))
