"""Loans with psycopg 3, whose cursors, copies, pipelines and transactions all do their I/O through a Connection.

The borrower gets a twin: a second Connection around the same libpq connection. Taking that from the twin closes it.
"""

import socket
import threading
from collections import deque
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import cache
from importlib import import_module
from typing import Any

from ..drivers import ACTIVE


class Busy(RuntimeError):
    """The session has been disconnected, because a query on it did not finish."""


class TwinLoan:
    def __init__(self, layers: list[Any]) -> None:
        *self._proxies, self._original = layers
        self._twin = type(self._original)(self._original.pgconn)
        for name, value in vars(self._original).items():
            if name != "lock":
                vars(self._twin)[name] = value.copy() if isinstance(value, list | deque) else value  # such as callbacks
        self.session: Any = self._twin
        if self._proxies:
            self._proxies[-1].__wrapped__ = self._twin
            self.session = Forwarder(self._proxies[0])

    def end(self, patience: float = 0) -> bool:
        intact = False
        try:
            with exclusive(self._twin, patience):
                intact = not self._twin.closed
                cut_off(self._twin)
        finally:
            if not intact:
                disconnect(self._original)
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


def check_free(session: Any, patience: float) -> None:
    """Raises Busy where a query would wait forever. psycopg2 needs no check: its calls cannot be suspended."""
    if hasattr(session, "pgconn"):
        with exclusive(session, patience):
            pass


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
    pgconn = session.pgconn
    cut_off(session)
    session.lock = threading.Lock()  # a suspended generator may hold the old one forever
    gone = OSError, session.OperationalError  # already disconnected
    with suppress(*gone), socket.socket(fileno=socket.dup(pgconn.socket)) as duplicate:
        duplicate.shutdown(socket.SHUT_RDWR)


def cut_off(session: Any) -> None:
    session.pgconn = closed_pgconn()


@cache
def closed_pgconn() -> Any:
    pgconn = import_module("psycopg.pq").PGconn.connect_start(b"invalid")  # it fails while parsing, without any I/O
    pgconn.finish()
    return pgconn
