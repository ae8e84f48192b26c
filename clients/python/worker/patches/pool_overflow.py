"""Opens sessions beyond the size of Django's pool, for the threads that tasks await. It does not import Django.

Every session of the pool may belong to a task that awaits such a thread, so that none would ever come back. A pool
that is only busy stays a limit: a call waits for it while sessions come back, until it is about to time out.
"""

import logging
import os
import sys
import threading
from collections.abc import Callable
from time import monotonic
from typing import Any
from weakref import ref

log = logging.getLogger("pgqueue")
WAIT, MAX_WAIT = 1.0, 5.0  # seconds without a returned session before an overflow: if no call is at work, and if one is
LIMIT = 32  # for each pool: the most threads that an executor of asyncio has by default
MAX_IDLE = 5.0  # seconds
_overflows: set[ref["Overflow"]] = set()  # unlike a WeakSet, it can be copied while another thread adds to it


class Overflow:
    def __init__(self, pool: Any) -> None:
        self._pool, self._get, self._put, self._pid = pool, pool.getconn, pool.putconn, os.getpid()
        self._idle: dict[Any, float] = {}  # since when; the most recently used is last
        self.at_work: dict[int, Callable[[], bool]] = {}  # by id(session): whether an awaited thread is using it now
        self._returned_at = 0.0
        self._room = threading.Semaphore(LIMIT)
        _overflows.add(ref(self, _overflows.discard))

    def get(self, wait: float) -> Any:
        """Returns an idle session of the overflow, one that the pool lends within wait, or else a new one."""
        if wait and self._pool.max_waiting:  # a request that has timed out still counts, so others would be refused
            return self._get()
        left = self._pool.timeout
        deadline, wait = monotonic() + left, min(wait, left / 2)
        while left > wait:
            pool_first = self._idle and self._pool.get_stats()["pool_available"]  # so that the overflow can shrink
            if session := (not pool_first and self._pop()) or self._borrow(wait) or self._pop():
                return session
            left = deadline - monotonic()
            if 0 < wait < left and self._is_busy(min(self._pool.timeout - left, monotonic() - self._returned_at)):
                continue
            try:
                if session := self._open(left):
                    return session
            except Exception as error:  # the role may have no more connections than the pool
                log.warning("cannot connect beyond Django's pool, which has no free connection: %s", error)
                break
            wait = WAIT
        if session := self._borrow(max(deadline - monotonic(), 0.1)) or self._pop():  # at 0, the pool lends none
            return session
        raise sys.modules["psycopg_pool"].PoolTimeout(f"couldn't get a connection after {self._pool.timeout:.2f} sec")

    def put(self, session: Any, keep: bool) -> None:
        """Returns a session of the pool to it. One of the overflow is closed unless keep is true."""
        self.at_work.pop(id(session), None)
        if not hasattr(session, "pgqueue_expires_at"):
            self._returned_at = monotonic()
            self._put(session)
        elif keep and not (session.closed or self._pool.closed) and monotonic() < session.pgqueue_expires_at:
            self._idle[session] = monotonic()
        else:
            self._close(session)

    def idle_count(self) -> int:
        return len(self._idle)

    def close_idle(self, max_idle: float) -> None:
        for session, since in self._idle.copy().items():
            if (self._pool.closed or monotonic() - since >= max_idle) and self._idle.pop(session, None):
                self._close(session)

    def _is_busy(self, quiet: float) -> bool:
        return quiet < WAIT or (quiet < MAX_WAIT and any(is_at_work() for is_at_work in self.at_work.copy().values()))

    def _pop(self) -> Any:
        try:
            session, _ = self._idle.popitem()
        except KeyError:
            return None
        session._pool = self._pool  # where Django returns it
        return session

    def _borrow(self, wait: float) -> Any:
        try:
            return self._get(wait) if wait else None
        except sys.modules["psycopg_pool"].PoolTimeout:
            return None

    def _open(self, timeout: float) -> Any:
        if not self._room.acquire(blocking=False):
            return None
        try:
            session = self._pool._connect(timeout)  # with the pool's class, credentials and setup
        except BaseException:
            self._room.release()
            raise
        session.pgqueue_expires_at = monotonic() + self._pool.max_lifetime
        return session

    def _close(self, session: Any) -> None:
        if os.getpid() == self._pid:  # after a fork, the session is the parent's
            session._pool = None
            session.close()
            self._room.release()


def close_overflows(max_idle: float = 0) -> None:
    for weak in _overflows.copy():
        if overflow := weak():
            overflow.close_idle(max_idle)


def shrink_overflows() -> None:
    close_overflows(MAX_IDLE)
