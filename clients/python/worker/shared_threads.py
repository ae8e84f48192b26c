"""Keeps Django's connections apart in the threads of asyncio and asgiref, which serve one task after another.

A call in such a thread gets its task's connections in place of the thread's, and they are released when the task ends.
Only where Django promises no particular session, as in to_thread, can they be released earlier to make room. Whoever
uses or releases them first takes them under the lock, so no two threads have them at once. This module does not import
Django.
"""

import asyncio
import os
import threading
from collections import Counter
from collections.abc import Callable, Iterator
from concurrent.futures import Executor, Future
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from functools import partial
from time import monotonic
from typing import Any, TypeVar
from weakref import WeakKeyDictionary, ref

from .connection import is_idle
from .database import Database
from .django_connections import ByAlias, close_connection, connected, replace_connections, thread_connections
from .kept_sessions import KeptSessions
from .patches.django_guards import preparing_connections, worker_db
from .patches.django_reuse import (
    before_close,
    blocks_others,
    connect_through,
    connects_as_django,
    is_alive,
    lend_from_pool,
    may_have_hung_up,
    seems_alive,
    track_cursors,
    unpooled,
)
from .sensitive_calls import SensitiveCalls

T = TypeVar("T")
# The limits for each kind of call. Beyond the first, a call takes the place of another task's additional connections,
# and beyond the second also of its only ones. Changing places on every call would be several times as slow.
EXECUTOR_SIZE = min(32, (os.cpu_count() or 1) + 4)  # asyncio's
MAX_HELD = max(16, EXECUTOR_SIZE)


@dataclass(eq=False)
class Owner:
    """A task, the application, or an event loop whose task is unknown.

    A loop stands for all tasks that were running at one call.
    """

    threads: "SharedThreads"
    tasks: list[object]
    loop: ref[asyncio.AbstractEventLoop] | None = None
    sensitive_calls: SensitiveCalls | None = None

    @property
    def ended(self) -> bool:
        if self.loop and ((loop := self.loop()) is None or loop.is_closed()):
            return True
        return self is not self.threads.application and self.threads.tasks.isdisjoint(self.tasks)


@dataclass(eq=False)
class Held:
    """The connections for one call at a time."""

    owner: ref[Owner]
    sensitive: bool  # for asgiref's thread-sensitive calls
    connections: ByAlias = field(default_factory=dict)
    busy: bool = True
    used_at: float = 0.0

    def any(self, test: Callable[[Any], bool]) -> bool:
        return any(map(test, self.connections.values()))

    def is_abandoned(self) -> bool:
        return (owner := self.owner()) is None or (owner.ended and not self.any(is_in_use))

    def can_make_room(self) -> bool:
        owner = self.owner()
        is_promised = owner and not owner.ended and (self.sensitive or owner is owner.threads.application)
        return not (self.busy or is_promised or self.any(is_in_use))


_current: ContextVar[Owner | None] = ContextVar("pgqueue.owner", default=None)
_workers: list["SharedThreads"] = []


class SharedThreads:
    def __init__(self, db: Database, in_workers_loop: Callable[[], bool]) -> None:
        self._db, self.in_workers_loop = db, in_workers_loop
        self._lock = threading.RLock()  # the garbage collector can connect while it is held
        self.application = Owner(self, [])  # of what runs in that loop outside any task, such as the lifespan
        self._held: list[Held] = []  # the most recently used is last
        self.loops: WeakKeyDictionary[asyncio.AbstractEventLoop, Owner] = WeakKeyDictionary()
        self.tasks: set[object] = set()  # a token for each that is running
        self.pid: int | None = None  # while the worker runs

    @contextmanager
    def running(self) -> Iterator[None]:
        self._sessions, self.pid = KeptSessions(self._db, trusts_resets=True, limit=MAX_HELD), os.getpid()
        _workers.append(self)
        try:
            yield
        finally:
            _workers.remove(self)
            self.pid = None
            self._sessions.close()
            self._release(lambda _: True)

    @contextmanager
    def task_scope(self) -> Iterator[None]:
        self.tasks.add(task := object())
        token = _current.set(owner := Owner(self, [task]))
        try:
            yield
        finally:
            _current.reset(token)
            self.tasks.remove(task)
            owner.sensitive_calls = None  # or whatever keeps the task's context would keep a thread
            self._release(lambda held: held.owner() is owner or held.is_abandoned())

    def submit(self, owner: Owner, executor: Executor, sensitive: bool, function: Callable[[], T]) -> Future[T]:
        call = partial(self._call, owner, sensitive, has_initializer(executor), function)
        if not sensitive:
            return executor.submit(call)
        with self._lock:
            if (calls := owner.sensitive_calls) is None:
                calls = owner.sensitive_calls = SensitiveCalls(partial(self._blocks_others, ref(owner)))
            in_transaction = any(held.any(is_in_transaction) for held in self._idle(owner, True))
        return calls.submit(executor, call, in_transaction)

    def check_open_blocks(self, owner: Owner, check: Callable[[list[Any]], T | None]) -> T | None:
        """Returns what check finds on the connections with an atomic() that a call has left open. Releases them."""
        found = None
        while self._held and (held := self._pop(lambda held: held.owner() is owner and held.any(is_in_a_block))):
            found = check(connected(held.connections.values())) or found
            self._sessions.release(held.connections.values())
        return found

    def _call(self, owner: Owner, sensitive: bool, initialized: bool, function: Callable[[], T]) -> T:
        """With initialized, the connections that the thread already has stay in place."""
        with self._holding(owner, sensitive) as held, preparing_connections(partial(self._prepare, owner, held)):
            if owner is self.application:
                self._close_dead(held)
            staying = thread_connections() if initialized else {}
            threads_own = replace_connections(staying | held.connections)
            try:
                return function()
            finally:
                used = replace_connections(threads_own)
                held.connections = {alias: used[alias] for alias in used if used[alias] is not staying.get(alias)}

    def _close_dead(self, held: Held) -> None:
        """Checks the sessions that stay from call to call, as the pool does before it lends one."""
        for connection in connected(held.connections.values()):
            session = connection.connection
            suspect = not is_in_use(connection) and (getattr(connection, "pool", None) or may_have_hung_up(session))
            if suspect and is_idle(session) and not (seems_alive(session, held.used_at) or is_alive(self._db, session)):
                close_connection(connection)

    def _blocks_others(self, owner_ref: ref[Owner]) -> bool:
        owner = owner_ref()
        assert owner  # its queued call refers to it
        with self._holding(owner, True) as held:
            return held.any(lambda found: is_in_transaction(found) or blocks_others(self._db, found))

    @contextmanager
    def _holding(self, owner: Owner, sensitive: bool) -> Iterator[Held]:
        late, held = owner.loop is not None or owner.ended, self._take(owner, sensitive)
        try:
            yield held
        finally:
            self._put(held, owner, late)

    def _idle(self, owner: Owner, sensitive: bool) -> list[Held]:
        return [held for held in self._held if held.owner() is owner and held.sensitive == sensitive and not held.busy]

    def _take(self, owner: Owner, sensitive: bool) -> Held:
        with self._lock:
            if idle := self._idle(owner, sensitive):
                idle[-1].busy = True
                return idle[-1]
            replaced = replaceable([held for held in self._held if held.sensitive == sensitive])
            if replaced:
                self._held.remove(replaced)
            self._held.append(new := Held(ref(owner), sensitive))
        if replaced:
            self._sessions.release(replaced.connections.values())
        return new

    def _put(self, held: Held, owner: Owner, late: bool) -> None:
        """A late call may belong to no running task. What it still uses is released once its owner is garbage."""
        for connection in held.connections.values():
            if not connection.allow_thread_sharing:
                connection.inc_thread_sharing()
            if connection.connection and is_unwanted(connection, owner) and not is_in_use(connection):
                close_connection(connection)
        with self._lock:
            self._held.remove(held)
            if self.pid and (not owner.ended or (late and held.any(is_in_use))):
                held.busy, held.used_at = False, monotonic()
                self._held.append(held)
                return
        self._sessions.release(held.connections.values())

    def _pop(self, matches: Callable[[Held], bool]) -> Held | None:
        with self._lock:
            for held in self._held:
                if not held.busy and matches(held):
                    self._held.remove(held)
                    return held
        return None

    def _release(self, matches: Callable[[Held], bool]) -> None:
        while held := self._pop(matches):
            self._sessions.release(held.connections.values())

    def _prepare(self, owner: Owner, held: Held, connection: Any) -> Any:
        """Sessions are reused whatever CONN_MAX_AGE is, as these threads would reuse theirs.

        The tasks that hold the connections of Django's pool could all be waiting for these calls. So thread-sensitive
        ones avoid it, and the others can overflow it. All the application's do so at once: it keeps its sessions.
        """
        pooled = bool(getattr(connection, "pool", None))
        if avoids_pool := pooled and held.sensitive and owner is not self.application:
            connection = unpooled(connection, AUTOCOMMIT=connection.settings_dict["AUTOCOMMIT"])
        track_cursors(connection)  # a task can pass one, or an iterator(), from call to call
        if pooled and not avoids_pool:
            lend_from_pool(connection, worker_db)  # the lifespan or this task may have set Django up itself
            if owner is self.application:
                connection.pgqueue_pool_wait = 0
            else:
                connection.pgqueue_in_call = lambda: held.busy
        elif connection.vendor == "postgresql" and connects_as_django(connection):
            connect_through(connection, self._sessions.take)
            if pooled:
                before_close(connection, self._sessions.keep)
        return connection


def replaceable(peers: list[Held]) -> Held | None:
    counts = Counter(held.owner() for held in peers)
    additional = [held for held in peers if counts[held.owner()] > 1] if len(peers) >= EXECUTOR_SIZE else []
    candidates = additional + (peers if len(peers) >= MAX_HELD else [])
    return next((held for held in candidates if held.can_make_room()), None)


def current_owner() -> Owner | None:
    """A thread that a task has started does not know that task, so its event loop stands in for it."""
    owner, loop = _current.get(), asyncio._get_running_loop()
    if owner is None and loop and threading.current_thread() is not threading.main_thread():
        owner = next((threads.application for threads in _workers if threads.in_workers_loop()), None)
        for threads in [] if owner else _workers[:1]:
            owner = threads.loops.setdefault(loop, Owner(threads, [], ref(loop)))
            if owner.ended:
                owner.tasks = list(threads.tasks)
    return owner if owner and owner.threads.pid == os.getpid() else None  # after a fork, the sessions are the parent's


def has_initializer(executor: Executor) -> bool:
    if create_context := getattr(executor, "_create_worker_context", None):  # since Python 3.14
        return bool(getattr(create_context(), "initializer", None))
    return bool(getattr(executor, "_initializer", None))


def is_unwanted(connection: Any, owner: Owner) -> bool:
    """Other threads may be waiting for a session of the pool, and a lost one would fail the next call too."""
    lost = connection.vendor == "postgresql" and connection.connection.closed
    return bool(lost or (getattr(connection, "pool", None) and owner is not owner.threads.application))


def is_in_use(connection: Any) -> bool:
    """Whether a later call of the task may depend on this very session."""
    cursors = getattr(connection, "pgqueue_cursors", ()) if connection.connection else ()
    return is_in_transaction(connection) or any(not getattr(cursor, "closed", False) for cursor in cursors)


def is_in_a_block(connection: Any) -> bool:
    return bool(connection.in_atomic_block)


def is_in_transaction(connection: Any) -> bool:
    return connection.connection is not None and (connection.in_atomic_block or not connection.autocommit)
