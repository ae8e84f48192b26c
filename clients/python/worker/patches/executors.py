"""Sends a task's calls in executors through its TaskConnections. Nothing is patched unless Django is in use.

Replacing the loop's default executor would miss the application's loop, and each one that a task starts itself.
"""

import asyncio
import concurrent.futures
import sys
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial, wraps
from importlib import import_module
from typing import Any

from ..task_connections import current_owner, loop_owner, track_cursors
from .django_guards import worker_db

_lock = threading.Lock()
_patched: set[type] = set()


def install() -> None:
    with _lock:
        if ThreadPoolExecutor not in _patched:
            import_module("django.db.backends.signals").connection_created.connect(track_cursors)
            extend_submit(ThreadPoolExecutor, import_module("asgiref.sync").SyncToAsync)
        for kind in asyncio.BaseEventLoop, getattr(sys.modules.get("uvloop"), "Loop", None):
            if kind and kind not in _patched:
                extend_loop(kind)


def extend_loop(kind: Any) -> None:
    """The default executor serves asyncio.to_thread, and sync_to_async without thread sensitivity."""
    run = kind.run_in_executor

    @wraps(run)
    def run_in_executor(self: Any, executor: object, func: Callable[..., object], *args: object) -> object:
        if executor is None and (owner := current_owner()):
            return run(self, None, owner.lend, None, partial(func, *args))
        return run(self, executor, func, *args)

    kind.run_in_executor = run_in_executor
    _patched.add(kind)


def extend_submit(kind: Any, sync_to_async: Any) -> None:
    original, contexts = kind.submit, sync_to_async.thread_sensitive_context
    executors, pickling = sync_to_async.context_to_thread_executor, interpreter_pools()

    def route(executor: Any) -> tuple[Any, Callable[..., object] | None]:
        """Returns the executor for a call, and the method of TaskConnections that makes it."""
        owner = current_owner()
        if executor is sync_to_async.single_thread_executor:  # the async ORM under asyncio.run()
            owner = owner or (loop_owner() if worker_db() else None)
            return (owner.orm_thread(executor), owner.lend) if owner else (executor, None)
        if owner is None or isinstance(executor, pickling):
            return executor, None
        if (context := contexts.get(None)) and executor is executors.get(context):  # an async handler's own thread
            return executor, owner.lend if getattr(context, "pgqueue_closed", False) else None
        return executor, owner.watch

    @wraps(original)
    def submit(self: Any, fn: Callable[..., object], /, *args: object, **kwargs: object) -> object:
        executor, through = route(self)
        if through is None:
            return original(self, fn, *args, **kwargs)
        return original(executor, through, self, partial(fn, *args, **kwargs))

    kind.submit = submit
    _patched.add(kind)


def interpreter_pools() -> Any:
    """Their calls run in another interpreter, since Python 3.14."""
    return getattr(concurrent.futures, "InterpreterPoolExecutor", None) or ()
