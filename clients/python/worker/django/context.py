"""The attempt that is running in this thread or coroutine."""

from contextvars import ContextVar
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping

    from ..aio import AsyncSteps, AsyncTask
    from ..request import Request
    from ..steps import Steps
    from ..task import Task
    from ..times import Duration

    # A type checker cannot know whether the caller is a coroutine, so these types stand for both classes. A method
    # returns Any where only one of the two is awaited.

    class CurrentSteps(Steps, AsyncSteps):
        def transaction(self, name: str, function: Callable[[Any], object]) -> Any: ...
        def sleep(self, name: str, duration: Duration) -> Any: ...
        def await_any_signal(self, name: str, timeout: Duration, signals: list[str] | tuple[str, ...]) -> Any: ...
        def spawn(self, name: str, requests: Iterable[Request]) -> Any: ...

    class CurrentTask(Task, AsyncTask):
        steps: CurrentSteps

        def set_progress(self, value: object) -> Any: ...
        def report_usage(self, usage: Mapping[str, int]) -> Any: ...
        def transaction(self) -> Any: ...
        def complete(self, db: object, result: object = None) -> Any: ...


running: ContextVar[Any] = ContextVar("pgqueue.django.running", default=None)


def current_task() -> "CurrentTask | Any":  # Any stands for None, so that a check for None is allowed but not required
    """Returns the pgqueue.Task of the running attempt, or its AsyncTask in a coroutine. Elsewhere it returns None."""
    return running.get()
