"""Turns a handler's result or error into the call that records it."""

from .arguments import as_value
from .error_copy import message_of, storable
from .errors import Discard, RetryAfter, Snooze
from .notices import warn_once
from .traces import format_trace

Outcome = tuple[str, dict[str, object]]  # a SQL function and its arguments
MAX_LISTED_STEPS = 5


class UnstorableResult(Discard):
    """Another attempt would repeat the work, and then fail in the same way."""

    def __init__(self, subject: str, cause: BaseException) -> None:
        super().__init__(
            f"{subject} ran, but its result cannot be stored; "
            f"return a smaller or plainer value, such as an ID: {message_of(cause)}"
        )
        self.__cause__, self.pgqueue_error_type = cause, "Discard"


def encode_result(result: object) -> str | None:
    try:
        return None if result is None else as_value("result", result)
    except Exception as error:
        raise UnstorableResult("the handler", error) from error


def note_kept_steps(task_name: str, error: BaseException, names: list[str]) -> None:
    """Names the steps in the attempt's error, and from Python 3.11 in tracebacks. A reused error keeps one note."""
    if not names:
        return
    listed = [repr(name) for name in names[:MAX_LISTED_STEPS]]
    if len(names) > MAX_LISTED_STEPS:
        listed.append(f"{len(names) - MAX_LISTED_STEPS} more")
    remedy = "To repeat one, raise its error or raise from it, or use pgqueue delete-step"
    note = f"these failed steps do not run again: {', '.join(listed)}. {remedy}"
    if isinstance(error, Snooze):  # which records no error
        warn_once(task_name, f"a task snoozes, and {note}")
        return
    attributes = vars(error)
    others = [other for other in attributes.get("__notes__") or [] if other != attributes.get("pgqueue_note")]
    attributes.update(pgqueue_note=note, __notes__=[*others, note])


def outcome(result: str | None, error: BaseException | None) -> Outcome:
    if error is None:
        return "complete", {"result": result}
    if isinstance(error, Snooze):
        return "snooze", {"delay": error.delay}
    message = message_of(error) or type(error).__name__
    if note := vars(error).get("pgqueue_note"):
        message += f" ({note})"
    return "fail", {
        "error": storable(message),
        "error_type": vars(error).get("pgqueue_error_type", type(error).__name__),
        "error_trace": storable(format_trace(error)),
        "discard": isinstance(error, Discard),
        "retry_after": error.delay if isinstance(error, RetryAfter) else None,
    }
