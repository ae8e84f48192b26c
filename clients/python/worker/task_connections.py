"""Ties Django's connections to a task, in the threads that serve one task after another. It does not import Django.

Django keeps a connection for each thread. So a call in such a thread gets the task's connections in place of the
thread's, and gives them back when it returns. They are closed when the task ends.
"""

import asyncio
import logging
import os
import sys
import threading
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any, TypeVar
from weakref import WeakSet

from .patches.django_reuse import unpooled

log = logging.getLogger("pgqueue")
T = TypeVar("T")
ByAlias = dict[str, Any]
# While the process has this many idle sets of connections, a task keeps only one. It is the size of asyncio's executor.
MAX_IDLE = min(32, (os.cpu_count() or 1) + 4)
POOL_LIFETIME = 3600  # seconds for which psycopg_pool keeps a connection by default

current: "ContextVar[TaskConnections | None]" = ContextVar("pgqueue.task_connections", default=None)
_lock = threading.RLock()  # the garbage collector can run any code while it is held
_idle_owners: "set[TaskConnections]" = set()  # those of running tasks that have had idle connections
_loop_owners: "dict[asyncio.AbstractEventLoop, TaskConnections]" = {}
_thread = threading.local()


def uses_django() -> bool:
    return hasattr(sys.modules.get("django.db"), "connections") and sys.modules["django.conf"].settings.configured


def thread_connections() -> ByAlias:
    """all() would load every backend before Django 4.1, also one whose driver is missing."""
    if not uses_django():
        return {}
    connections = sys.modules["django.db"].connections
    return {alias: found for alias in connections if (found := getattr(connections._connections, alias, None))}


def close_each(connections: Iterable[Any]) -> None:
    for connection in connections:
        try:
            session = connection.vendor == "postgresql" and connection.connection
            if session and getattr(connection, "pool", None) and not hasattr(session, "pgqueue_loan"):
                session.close()  # Django was set up during this task, so the pool has not lent it
            connection.close()
        except Exception:
            log.exception("closing the connection to the database %r failed", connection.alias)


class TaskConnections:
    """Has a set of connections for each call that a task makes concurrently, and reuses it for its later calls.

    prepare sets up the calling thread's new connections, and release closes the given ones.
    """

    def __init__(
        self, prepare: Callable[[], None] = lambda: None, release: Callable[[Iterable[Any]], None] = close_each
    ) -> None:
        self._prepare, self._release, self.pid = prepare, release, os.getpid()
        self._idle: list[tuple[object, ByAlias]] = []  # each with its executor; the most recently used is last
        self._orm_thread: ThreadPoolExecutor | None = None
        self._ended = False

    @contextmanager
    def scope(self) -> Iterator[None]:
        token = current.set(self)
        try:
            yield
        finally:
            current.reset(token)
            self.close()
            close_stopped_loops()

    def close(self) -> None:
        with _lock:
            idle, self._idle, self._orm_thread, self._ended = self._idle, [], None, True
            _idle_owners.discard(self)
        for _, held in idle:
            self._release(held.values())

    def idle(self) -> list[Any]:
        with _lock:
            return [connection for _, held in self._idle for connection in held.values()]

    def orm_thread(self, shared: ThreadPoolExecutor) -> ThreadPoolExecutor:
        """Code may rely on asgiref's one thread for its objects, and to run its calls one at a time.

        A task leaves it once a transaction spans its calls: one that waits there for a lock would keep it from ending.
        """
        with _lock:
            if self._orm_thread is None and any(map(is_in_transaction, self.idle())):
                self._orm_thread = ThreadPoolExecutor(1, "pgqueue-orm")
            return self._orm_thread or shared

    def lend(self, executor: object, function: Callable[[], T]) -> T:
        """Calls function with the task's connections in place of this thread's."""
        late, held = self._ended, self._take(executor)
        own = replace(held)
        outer, _thread.borrowing = getattr(_thread, "borrowing", False), True
        try:
            if not held:
                avoid_pools()
                self._prepare()
            return self._as_current(function)
        finally:
            _thread.borrowing = outer
            self._put(executor, replace(own), late)

    def watch(self, executor: object, function: Callable[[], T]) -> T:
        """For the application's executors, whose threads keep their connections.

        The task takes one only if function leaves an atomic() open on it. Another task's block would become a savepoint
        of that one, and never commit.
        """
        late, held, own = self._ended, self._take(executor), thread_connections()
        others = {alias: found for alias, found in own.items() if found.in_atomic_block or found.allow_thread_sharing}
        replace(own | held)
        try:
            return self._as_current(function)
        finally:
            after = thread_connections()
            for alias, found in after.items():
                if found.in_atomic_block and not found.allow_thread_sharing and found is not others.get(alias):
                    held[alias] = found
            if held:
                kept = {alias: own.get(alias) if alias in held else found for alias, found in after.items()}
                replace({alias: found for alias, found in kept.items() if found and found is not held.get(alias)})
                self._put(executor, held, late)

    def _as_current(self, function: Callable[[], T]) -> T:
        """An executor does not pass on context variables, and function may run an event loop of its own."""
        token = current.set(self)
        try:
            return function()
        finally:
            current.reset(token)

    def _take(self, executor: object) -> ByAlias:
        with _lock:
            places = [place for place, (its, _) in enumerate(self._idle) if its is executor]
            return self._idle.pop(places[-1])[1] if places else {}

    def _put(self, executor: object, held: ByAlias, late: bool) -> None:
        """A late call has started after the task's end, as from a background coroutine. No later close() follows."""
        for connection in held.values():
            if not connection.allow_thread_sharing:
                connection.inc_thread_sharing()
        in_use = any(map(is_in_use, held.values()))
        with _lock:
            if (late and in_use) if self._ended else (in_use or not self._is_surplus(executor)):
                self._idle.append((executor, held))
                if not self._ended:
                    _idle_owners.add(self)
                return
        self._release(held.values())

    def _is_surplus(self, executor: object) -> bool:
        has_one = any(its is executor for its, _ in self._idle)
        return has_one and sum(len(owner._idle) for owner in list(_idle_owners)) >= MAX_IDLE


def current_owner() -> TaskConnections | None:
    owner = current.get()
    return owner if owner and owner.pid == os.getpid() else None  # after a fork, the connections are the parent's


def loop_owner() -> TaskConnections | None:
    """A thread that a task has started itself does not know that task, so each run of its event loop stands for one."""
    loop = asyncio._get_running_loop()
    if loop is None or threading.current_thread() is threading.main_thread():
        return None
    if (owner := _loop_owners.get(loop)) is None:
        owner = _loop_owners[loop] = TaskConnections(prepare=close_stopped_loops)
    return owner


def close_stopped_loops() -> None:
    for loop, owner in _loop_owners.copy().items():
        stopped = loop.is_closed() or not (loop.is_running() or any(map(is_in_use, owner.idle())))
        if stopped and owner.pid == os.getpid():
            _loop_owners.pop(loop, None)
            owner.close()


def as_task(function: Callable[[], T]) -> T:
    """Calls function in a thread that the worker has started for it, and that nothing else cleans up."""
    owner = current_owner()
    return owner.lend(None, function) if owner and uses_django() else function()


def replace(new: ByAlias) -> ByAlias:
    """Replaces all connections of this thread, and returns the old ones."""
    connections, old = sys.modules["django.db"].connections, thread_connections()
    for alias in old.keys() - new.keys():
        del connections[alias]
    for alias, connection in new.items():
        connections[alias] = connection
    return old


def avoid_pools() -> None:
    """Tasks that hold a connection of a pool in another thread could all be waiting for a second."""
    connections = sys.modules["django.db"].connections
    for alias in connections:
        settings = connections.settings[alias]
        if (pool := settings.get("OPTIONS", {}).get("pool")) and connections[alias].vendor == "postgresql":
            age = POOL_LIFETIME if pool is True else pool.get("max_lifetime", POOL_LIFETIME)
            connections[alias] = unpooled(connections[alias], AUTOCOMMIT=settings["AUTOCOMMIT"], CONN_MAX_AGE=age)


class CursorTracker(WeakSet[Any]):
    """An execute wrapper that remembers the cursors. A task can pass one, or an iterator(), from call to call."""

    def __call__(self, execute: Callable[..., object], sql: str, params: object, many: bool, context: Any) -> object:
        self.add(context["cursor"])
        return execute(sql, params, many, context)


def track_cursors(connection: Any, **_: object) -> None:
    """Receives Django's signal connection_created."""
    if getattr(_thread, "borrowing", False) and not hasattr(connection, "pgqueue_tracker"):
        connection.pgqueue_tracker = CursorTracker()
        connection.execute_wrappers.insert(0, connection.pgqueue_tracker)  # execute_wrapper() removes the last one


def is_in_use(connection: Any) -> bool:
    """Whether a later call of the task may depend on this very connection."""
    cursors = getattr(connection, "pgqueue_tracker", ())
    reading = connection.connection is not None and any(not getattr(cursor, "closed", False) for cursor in cursors)
    return reading or is_in_transaction(connection)


def is_in_transaction(connection: Any) -> bool:
    return connection.connection is not None and (connection.in_atomic_block or not connection.autocommit)
