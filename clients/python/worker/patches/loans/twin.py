"""Loans with psycopg 3, whose cursors, copies, pipelines and transactions all do their I/O through a Connection.

The borrower gets a twin: a second Connection around the same libpq connection, which acts closed after the loan.
"""

import socket
import threading
from collections import deque
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import cache
from importlib import import_module
from typing import Any, NoReturn

from ...drivers import ACTIVE
from ..prepared import cursor_factory


class Busy(RuntimeError):
    """The session has been disconnected, because a query on it did not finish."""


class TwinLoan:
    def __init__(self, layers: list[Any]) -> None:
        *self._proxies, self._original = layers
        self._twin = type(self._original)(self._original.pgconn)
        for name, value in vars(self._original).items():
            if name != "lock":
                vars(self._twin)[name] = value.copy() if isinstance(value, list | deque) else value  # such as callbacks
        self._twin.cursor_factory = cursor_factory(self._twin.cursor_factory)
        self.session: Any = self._twin
        if self._proxies:
            self._proxies[-1].__wrapped__ = self._twin
            self.session = Forwarder(self._proxies[0])

    def end(self, patience: float = 0) -> bool:
        intact = False
        try:
            with exclusive(self._twin, patience):
                intact = not self._twin.closed
                self._twin.__class__ = ended(self._twin.__class__)
        finally:
            if not intact:
                discard(self._original)
            if self._proxies:
                vars(self.session)["target"] = self._twin
                self._proxies[-1].__wrapped__ = self._original
        return intact


class Forwarder:
    """Stands for a tracer's proxy, which cannot be copied."""

    def __init__(self, target: Any) -> None:
        vars(self)["target"] = target

    def __getattribute__(self, name: str) -> Any:
        own = object.__getattribute__(self, "__dict__")
        return own if name == "__dict__" else getattr(own["target"], name)

    def __setattr__(self, name: str, value: object) -> None:
        setattr(vars(self)["target"], name, value)

    def __enter__(self) -> Any:
        vars(self)["target"].__enter__()
        return self

    def __exit__(self, *details: object) -> Any:
        return vars(self)["target"].__exit__(*details)


@contextmanager
def exclusive(session: Any, patience: float) -> Iterator[None]:
    lock = session.lock
    locked = lock.acquire(timeout=patience)
    try:
        pgconn = session.pgconn
        if not locked or (not session.closed and (pgconn.transaction_status == ACTIVE or pgconn.pipeline_status)):
            disconnect(session)
            raise Busy("the connection is still in use: finish its streams, copies, pipelines and threads first")
        yield
    finally:
        if locked:
            lock.release()


def disconnect(session: Any) -> None:
    """Unlike close(), it frees nothing that another thread is using. The last reference to pgconn does that."""
    session.__class__ = ended(session.__class__)
    session.lock = threading.Lock()  # a suspended generator may hold the old one forever
    gone = OSError, session.OperationalError  # already disconnected
    with suppress(*gone), socket.socket(fileno=socket.dup(session.pgconn.socket)) as duplicate:
        duplicate.shutdown(socket.SHUT_RDWR)


def discard(original: Any) -> None:
    """Disconnects a session that has no cursors, so that a pool, which asks its pgconn, also sees it as closed."""
    disconnect(original)
    original.pgconn = import_module("psycopg.pq").PGconn.connect_start(b"invalid")  # it fails in parsing, without I/O
    original.pgconn.finish()


def refuse(*args: object, **kwargs: object) -> NoReturn:
    raise import_module("psycopg").OperationalError("the connection is closed: its transaction or task has ended")


@cache
def ended(kind: type) -> type:
    """Such a connection keeps its pgconn, whose settings a cursor needs to decode the rows that it has received."""
    refused = dict.fromkeys(("wait", "fileno", "_check_connection_ok"), refuse)
    members = {"__module__": kind.__module__, "closed": True, "broken": False, "close": lambda _: None, **refused}
    return type(kind.__name__, (kind,), members)
