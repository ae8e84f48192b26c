"""Gives each task its own Django connections, in its thread and in every executor. It does not import Django.

A connection that a task can hold while it waits for another thread never comes from Django's pool, so that tasks cannot
exhaust the pool and then wait for it. Whoever uses or releases connections first takes them under the lock, so no two
threads have them at once.
"""

import os
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, nullcontext
from contextvars import ContextVar
from dataclasses import dataclass, field
from enum import Enum, auto
from functools import partial
from time import monotonic
from typing import Any, TypeVar

from .django_connections import (
    ByAlias,
    close_connection,
    connected,
    replace_connections,
    thread_connections,
    uses_django,
)
from .kept_sessions import KeptSessions
from .patches.django_guards import preparing_connections, worker_db
from .patches.django_reuse import (
    before_close,
    connect_through,
    connects_as_django,
    lend_from_pool,
    may_have_hung_up,
    track_cursors,
    unpooled,
)

T = TypeVar("T")
_current: ContextVar["Owner | None"] = ContextVar("pgqueue.owner", default=None)


class Kind(Enum):
    """Of a call in an executor. Only an ordinary one uses the pool, and returns the session when it ends."""

    ORDINARY = auto()
    NESTED = auto()  # its caller holds a session of the pool
    SERIAL = auto()  # its executor has one thread, so it can rely on the session of the previous call


@dataclass(eq=False)
class Held:
    """The connections for one call at a time."""

    key: Kind | threading.Thread  # the calls that can get them: those of this kind, or the serial ones of this thread
    connections: ByAlias = field(default_factory=dict)
    created_at: float = field(default_factory=monotonic)

    def is_in_use(self) -> bool:
        return any(map(is_in_use, self.connections.values()))

    def has_lost_its_thread(self) -> bool:
        return isinstance(self.key, threading.Thread) and not self.key.is_alive()


class Owner:
    """A task or, without sessions to reuse, the lifespan."""

    def __init__(self, sessions: KeptSessions | None) -> None:
        self._sessions, self.pid = sessions, os.getpid()
        self._idle: list[Held] = []  # between calls; the most recently used is last
        self._ended = False
        self._lock = threading.RLock()  # the garbage collector can submit a call while it is held
        self._sensitive_thread: ThreadPoolExecutor | None = None

    def sensitive_thread(self) -> ThreadPoolExecutor | None:
        """Replaces asgiref's one thread, where a call could wait for the lock of a task that is queued behind it."""
        with self._lock:
            if self._sessions and not (self._sensitive_thread or self._ended):
                self._sensitive_thread = ThreadPoolExecutor(1)
            return self._sensitive_thread

    def prepare(self, connection: Any, may_use_pool: bool = False) -> Any:
        """Returns the connection to use in place of a new one."""
        if connection.vendor != "postgresql":
            return connection
        if (pooled := is_pooled(connection)) and not may_use_pool:
            connection = unpooled(connection, AUTOCOMMIT=connection.settings_dict["AUTOCOMMIT"])
            connection.pgqueue_replaces_pool = True
        track_cursors(connection)  # a task can pass one, or an iterator(), from call to call
        if is_pooled(connection):
            lend_from_pool(connection, worker_db)  # this task may have set Django up itself
        elif self._sessions and connects_as_django(connection):
            connect_through(connection, self._sessions.take)
            if pooled:
                before_close(connection, self._sessions.keep)
        return connection

    def release(self, connections: ByAlias) -> None:
        if self._sessions:
            self._sessions.release(connections.values())
        else:
            for connection in connections.values():
                close_connection(connection)

    def call(self, kind: Kind, initialized: bool, function: Callable[[], T]) -> T:
        """Runs in an executor's thread. With initialized, the connections that the thread already has stay in place."""
        thread = threading.current_thread()
        vars(thread).pop("pgqueue_owner", None)  # it serves others too, whoever has started it
        late, held = self._ended, self._take(thread if kind is Kind.SERIAL else kind)
        may_use_pool = kind is Kind.ORDINARY and self._sessions is not None and not late
        staying = thread_connections() if initialized else {}
        threads_own, token = replace_connections(staying | held.connections), _current.set(self)
        try:
            with preparing_connections(partial(self.prepare, may_use_pool=may_use_pool)):
                return function()
        finally:
            _current.reset(token)
            used = replace_connections(threads_own)
            held.connections = {alias: used[alias] for alias in used if used[alias] is not staying.get(alias)}
            self._put(held, late)

    def end(self, check: Callable[[list[Any]], T | None] = lambda _: None) -> T | None:
        """Releases the connections of its calls, and returns what check has found on them."""
        with self._lock:
            self._ended, self._sensitive_thread, idle, self._idle = True, None, self._idle, []
        found = None
        for held in idle:
            found = check(connected(held.connections.values())) or found
            self.release(held.connections)
        return found

    def end_if_unused(self) -> bool:
        """Ends it unless there are connections to release, which would block."""
        with self._lock:
            if not self._idle:
                self.end()
            return self._ended

    def _take(self, key: Kind | threading.Thread) -> Held:
        with self._lock:
            if (held := next((held for held in reversed(self._idle) if held.key is key), None)) is None:
                return Held(key)
            self._idle.remove(held)
        if not self._sessions:  # the lifespan outlasts restarts of the server
            for connection in filter(is_dead, connected(held.connections.values())):
                close_connection(connection)
        return held

    def _put(self, held: Held, late: bool) -> None:
        """A late call has begun after its task's end. What it still uses stays for the next, or is collected."""
        for connection in held.connections.values():
            if not connection.allow_thread_sharing:
                connection.inc_thread_sharing()
        for connection in connected(held.connections.values()):
            if (is_pooled(connection) or connection.connection.closed) and not is_in_use(connection):
                close_connection(connection)
        with self._lock:
            if held.connections and (not self._ended or (late and held.is_in_use())):
                self._idle.append(held)
                unwanted = surplus(self._idle)
                self._idle = [other for other in self._idle if other not in unwanted]
            else:
                unwanted = [held]
        for other in unwanted:
            self.release(other.connections)


def surplus(idle: list[Held]) -> list[Held]:
    """Of the connections that are not in use, the oldest for each key stay, because they may have a lock."""
    unused = sorted((held for held in idle if not held.is_in_use()), key=lambda held: held.created_at)
    oldest = {held.key: held for held in reversed(unused)}
    return [held for held in unused if held is not oldest[held.key] or held.has_lost_its_thread()]


def set_owner(owner: Owner) -> None:
    """For the rest of the current asyncio task. The caller must end the owner."""
    _current.set(owner)


@contextmanager
def owning(owner: Owner) -> Iterator[None]:
    token = _current.set(owner)
    try:
        yield
    finally:
        _current.reset(token)
        owner.end()


@contextmanager
def task_connections(owner: Owner) -> Iterator[None]:
    """Surrounds a task in its own thread."""
    if uses_django():
        replace_connections({})  # the worker has looked them up to patch their classes
    try:
        with owning(owner), preparing_connections(owner.prepare) if uses_django() else nullcontext():
            yield
    finally:
        owner.release(thread_connections())


def current_owner() -> Owner | None:
    owner = _current.get() or getattr(threading.current_thread(), "pgqueue_owner", None)
    return owner if owner and owner.pid == os.getpid() else None  # after a fork, the sessions are the parent's


def is_pooled(connection: Any) -> bool:
    return bool(getattr(connection, "pool", None))


def is_in_use(connection: Any) -> bool:
    """Whether a later call of the task may depend on this very session."""
    if connection.connection is None:
        return False
    cursors = getattr(connection, "pgqueue_cursors", ())
    return connection.in_atomic_block or not connection.autocommit or any(not cursor.closed for cursor in cursors)


def is_dead(connection: Any) -> bool:
    """The query would consume notifications, so a connection that may be listening gets it only after a hang-up."""
    suspect = hasattr(connection, "pgqueue_replaces_pool") or may_have_hung_up(connection.connection)
    return suspect and not is_in_use(connection) and not connection.is_usable()
