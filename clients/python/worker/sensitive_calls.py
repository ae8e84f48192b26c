"""Chooses the thread for a task's thread-sensitive calls under asyncio.run(). It does not import Django.

asgiref runs those of the whole process in one thread, and code relies on that for objects that are bound to a thread or
are not thread-safe. But each task has its own session, so a call there can wait for a lock whose holder is queued
behind it. A task that holds up others therefore continues in its own thread.
"""

import threading
from collections.abc import Callable
from concurrent.futures import Executor, Future, ThreadPoolExecutor
from functools import partial
from time import monotonic
from typing import TypeVar

T = TypeVar("T")
FIRST_CHECK, LAST_CHECK = 0.05, 1.0  # the shortest and longest interval between a queued task's checks, in seconds


class SensitiveCalls:
    """Runs one task's calls in order. Its own thread hands each to asgiref's, and waits for it."""

    _progress_at = 0.0  # when asgiref's thread last started a call of any task

    def __init__(self, in_transaction: Callable[[], bool], blocks_others: Callable[[], bool]) -> None:
        self._in_transaction, self._blocks_others = in_transaction, blocks_others
        self._own = ThreadPoolExecutor(1)  # its thread ends when this object is dropped
        self._turn = threading.Lock()  # for the session, which both a call and a check use
        self._has_left = False

    def submit(self, shared: Executor, function: Callable[[], T]) -> Future[T]:
        result: Future[T] = Future()  # it can be cancelled while it is queued in either thread
        self._own.submit(self._dispatch, shared, result, partial(settle, result, function))
        return result

    def _dispatch(self, shared: Executor, result: Future[T], call: Callable[[], None]) -> None:
        try:
            if self._has_left or self._in_transaction() or not self._run_in(shared, call):
                self._has_left = True
                call()
        except Exception as error:
            result.set_exception(error)

    def _run_in(self, shared: Executor, call: Callable[[], None]) -> bool:
        """Returns false if it has withdrawn the call."""

        def run() -> None:
            with self._turn:
                SensitiveCalls._progress_at = monotonic()
                call()
            done.release()

        (done := threading.Lock()).acquire()
        queued, interval = shared.submit(run), FIRST_CHECK
        while not done.acquire(timeout=interval):
            with self._turn:
                is_stalled = not (queued.running() or queued.done()) and monotonic() >= self._progress_at + FIRST_CHECK
                if is_stalled and self._blocks_others() and queued.cancel():
                    return False
            interval = min(2 * interval, LAST_CHECK)
        return True


def settle(result: Future[T], function: Callable[[], T]) -> None:
    if result.set_running_or_notify_cancel():
        try:
            result.set_result(function())
        except BaseException as error:
            result.set_exception(error)
            del result  # the traceback would keep the error alive through it
