"""Logs failures. Each final one gets one record at ERROR, which is the level that error trackers report."""

import logging
import traceback

from .error_copy import MAX_ERROR, message_of, storable
from .errors import Cancelled, Discard
from .fields import TaskFields
from .outcome import UnstorableResult

log = logging.getLogger("pgqueue")


def log_failure(task: TaskFields, error: BaseException, completed: bool, final_level: int) -> None:
    """Needs no answer from the database, so an outage or a lost reply cannot hide a failure."""
    level, when = logging.WARNING, f"in attempt {task.attempt} of {task.max_attempts}"
    if completed:
        when = "after its completion was committed, and stays successful"
    elif isinstance(error, Discard | Cancelled):
        when += ", and is discarded"
        if isinstance(error, UnstorableResult):  # nobody has asked for that
            level = final_level
    elif task.attempt >= task.max_attempts:
        level, when = final_level, "permanently " + when
    summary = ": ".join(filter(None, [type(error).__name__, storable(message_of(error))]))
    details = type(error), error, error.__traceback__  # logging would overlook an exception that is false
    if oversized := has_long_message(error):  # logging would print all of it with the traceback
        summary += "\n" + storable("".join(traceback.format_tb(error.__traceback__)))
    exc_info = None if oversized else details
    log.log(level, "task %s (%s) failed %s: %s", task.id, task.name, when, summary, exc_info=exc_info)


def has_long_message(error: BaseException | None) -> bool:
    """Whether the error, or one that has led to it, has more text than the database stores."""
    seen = set()
    while error is not None and id(error) not in seen:
        if len(message_of(error)) > MAX_ERROR:
            return True
        seen.add(id(error))
        error = error.__context__ if error.__cause__ is None else error.__cause__
    return False


def log_lost(count: int) -> None:
    """The database counts each task for the one worker that has reclaimed it."""
    if count:
        log.error("%d task(s) are LOST: their worker died in their last attempt (pgqueue tasks --status LOST)", count)
