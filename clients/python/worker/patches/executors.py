"""Chooses the executors of asyncio and asgiref, so that their calls get the connections of their task."""

import asyncio
from collections.abc import Callable, Iterator
from concurrent.futures import Executor, Future, ThreadPoolExecutor
from contextlib import contextmanager
from functools import cache, partial
from importlib import import_module
from typing import Any, TypeVar

from ..django_connections import uses_django
from ..shared_threads import current_owner

T = TypeVar("T")


class TaskExecutor(ThreadPoolExecutor):
    """Wraps an executor, and has no threads of its own. asyncio accepts only this base class."""

    def __init__(self, inner: Executor | None = None, sensitive: bool = False) -> None:
        self._inner, self._sensitive = inner or ThreadPoolExecutor(thread_name_prefix="asyncio"), sensitive

    def __getattr__(self, name: str) -> Any:
        return getattr(self._inner, name)

    def submit(self, fn: Callable[..., T], /, *args: Any, **kwargs: Any) -> Future[T]:
        if uses_django() and (owner := current_owner()):
            return owner.threads.submit(owner, self._inner, self._sensitive, partial(fn, *args, **kwargs))
        return self._inner.submit(fn, *args, **kwargs)

    def shutdown(self, wait: bool = True, *, cancel_futures: bool = False) -> None:
        self._inner.shutdown(wait, cancel_futures=cancel_futures)


def wrap_default_executor(loop: asyncio.AbstractEventLoop) -> None:
    """For one that the application may have chosen. uvloop hides it, so it stays as it is there."""
    executor: Any = getattr(loop, "_default_executor", False)
    if executor is not False and not isinstance(executor, TaskExecutor):
        loop.set_default_executor(TaskExecutor(executor))


@cache
def wrap_orm_executor() -> None:
    """The async ORM uses it under asyncio.run(). Code may rely on its one thread, so tasks keep sharing that."""
    calls = import_module("asgiref.sync").SyncToAsync
    executor = getattr(calls, "single_thread_executor", None)
    if executor and not isinstance(executor, TaskExecutor):
        calls.single_thread_executor = TaskExecutor(executor, sensitive=True)


def take_executor(context: object) -> Executor | None:
    """asgiref would block the event loop until its calls end, although they may be waiting for another handler."""
    executor: Executor | None = import_module("asgiref.sync").SyncToAsync.context_to_thread_executor.pop(context, None)
    return executor


def serve_late_calls(context: object) -> None:
    """A coroutine can outlive its handler's ThreadSensitiveContext, and would then get a thread that nothing cleans."""
    executors = import_module("asgiref.sync").SyncToAsync.context_to_thread_executor
    executors[context] = TaskExecutor(ThreadPoolExecutor(1), sensitive=True)


@contextmanager
def sensitive_calls_in(executor: Executor) -> Iterator[None]:
    asgiref = import_module("asgiref.sync")
    calls, context = asgiref.SyncToAsync, asgiref.ThreadSensitiveContext()
    calls.context_to_thread_executor[context] = executor
    token = calls.thread_sensitive_context.set(context)  # entering a nested context would have no effect
    try:
        yield
    finally:
        calls.thread_sensitive_context.reset(token)
