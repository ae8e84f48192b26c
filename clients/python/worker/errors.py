"""Exceptions: the outcomes that handlers raise, the reasons to stop, and rejected calls."""

import json
from typing import Any

import psycopg2

from .times import Duration, interval, to_seconds


class Discard(Exception):
    """Raise it to end the task without retries."""


class Snooze(Exception):
    """Raise it to run the task later without using an attempt."""

    def __init__(self, seconds: Duration) -> None:
        super().__init__(seconds)
        self.delay = interval(seconds)


class RetryAfter(Exception):
    """Raise it to fail the attempt, with this delay instead of the task's backoff."""

    def __init__(self, seconds: Duration, message: str = "no reason given") -> None:
        super().__init__(message)
        self.delay = interval(max(to_seconds(seconds), 0))


class SignalTimeout(Exception):
    """The deadline of a wait came before its signal."""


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
    # SQLAlchemy and Django wrap the error of psycopg2 or psycopg 3.
    driver = error if hasattr(error, "diag") else error.__cause__
    diag: Any = getattr(driver, "diag", None)
    code = getattr(diag, "sqlstate", None)
    translated: BaseException
    if code == "PQ011":
        translated = LeaseLost(diag.message_primary)
    elif code in BY_CODE and (code != RaceError.code or diag.constraint_name == "unique_enqueue_race"):
        translated = BY_CODE[code](diag.message_primary, code, parse_detail(diag.message_detail))
    else:
        return error
    translated.__cause__ = error
    return translated


def parse_detail(text: str | None) -> dict[str, Any] | None:
    try:
        detail = json.loads(text or "null")
    except ValueError:  # the server's own errors have prose
        return None
    return detail if isinstance(detail, dict) else None


def sqlstate(error: BaseException) -> str:
    return error.code if isinstance(error, QueueError) else getattr(error, "pgcode", None) or ""


def is_transient(error: BaseException) -> bool:
    """Whether a call failed because of an outage, a failover or a lock, and may succeed if repeated."""
    if code := sqlstate(error):
        return code.startswith(("08", "53", "57", "55P03", "25006", "25P03"))
    return isinstance(error, psycopg2.Error | OSError)


def is_bad_value(error: BaseException) -> bool:
    """Whether a value was rejected as invalid or too large."""
    return isinstance(error, UnicodeError) or sqlstate(error).startswith(("22", "54"))
