"""Chooses the thread for a task's thread-sensitive calls under asyncio.run(). It does not import Django.

asgiref runs those of the whole process in one thread, and code relies on that for objects that are bound to a thread or
are not thread-safe. But each task has its own session, so a call there can wait for a lock whose holder is queued
behind it. A task that holds up others therefore continues in its own thread.
"""

import asyncio
import threading
from collections import deque
from collections.abc import Callable
from concurrent.futures import Executor, Future, ThreadPoolExecutor
from functools import partial
from time import monotonic
from typing import TypeVar
from weakref import ref

T = TypeVar("T")
MIN_INTERVAL, MAX_INTERVAL = 0.05, 1.0  # between the checks of a task whose call is stuck in the queue, in seconds


class SensitiveCalls:
    """Runs one task's calls in order. They wait here, so that either thread can take them."""

    _progress_at = 0.0  # when asgiref's thread last started a call of any task

    def __init__(self, blocks_others: Callable[[], bool]) -> None:
        self._blocks_others = blocks_others
        self._calls: deque[Callable[[], None]] = deque()
        self._turn = threading.Lock()  # for the session, while asgiref's thread may still use it
        self._own = ThreadPoolExecutor(1)  # its thread starts on first use, and ends when this object is dropped
        self._has_left = False
        self._watcher: ref[asyncio.AbstractEventLoop] | None = None

    def submit(self, shared: Executor, function: Callable[[], T], in_transaction: bool) -> Future[T]:
        result: Future[T] = Future()
        self._calls.append(partial(settle, result, function))
        if in_transaction or self._has_left:
            self._own.submit(self._leave)
            return result
        shared.submit(self._run_next)
        if (loop := asyncio._get_running_loop()) and ref(loop) != self._watcher:
            self._watcher = ref(loop)
            loop.call_later(MIN_INTERVAL, self._watch, loop)
        return result

    def _run_next(self) -> None:
        with self._turn:
            if not self._has_left:
                SensitiveCalls._progress_at = monotonic()
                self._calls.popleft()()

    def _watch(self, loop: asyncio.AbstractEventLoop) -> None:
        if self._has_left or not self._calls:
            self._watcher = None
            return
        stalled = monotonic() - self._progress_at
        if stalled >= MIN_INTERVAL and not self._turn.locked():
            self._own.submit(self._check)
        loop.call_later(min(max(stalled, MIN_INTERVAL), MAX_INTERVAL), self._watch, loop)

    def _check(self) -> None:
        with self._turn:
            if not (self._calls and self._blocks_others()):
                return
        self._leave()

    def _leave(self) -> None:
        with self._turn:
            self._has_left = True
        while self._calls:
            self._calls.popleft()()


def settle(result: Future[T], function: Callable[[], T]) -> None:
    if result.set_running_or_notify_cancel():
        try:
            result.set_result(function())
        except BaseException as error:
            result.set_exception(error)
            del result  # the traceback would keep the error alive through it
