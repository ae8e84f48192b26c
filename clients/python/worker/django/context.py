"""The attempt that is running in this thread or coroutine."""

from contextvars import ContextVar
from typing import Any

running: ContextVar[Any] = ContextVar("pgqueue.django.running", default=None)


def current_task() -> Any:
    """Returns the pgqueue.Task of the running attempt, or its AsyncTask in a coroutine. Elsewhere it returns None."""
    return running.get()
