"""Connections of psycopg2 whose ordinary cursors can be made to expire, as at the end of a loan."""

import weakref
from collections.abc import Callable
from functools import lru_cache
from importlib import import_module
from typing import Any, NoReturn


class Cursors:
    """The ordinary cursors of a session. Those of earlier generations have expired."""

    def __init__(self) -> None:
        self.generation = 0
        self.running: list[None] = []  # an entry for each statement, because appending is atomic
        self._all: set[weakref.ref[Any]] = set()

    def add(self, cursor: Any) -> None:
        cursor.pgqueue_cursors, cursor.pgqueue_generation = self, self.generation
        self._all.add(weakref.ref(cursor, self._all.discard))

    def alive(self) -> list[Any]:
        return [cursor for ref in self._all.copy() if (cursor := ref()) is not None]


def unless_expired(name: str) -> Callable[..., Any]:
    def method(self: "ExpiringCursor", *args: object, **kwargs: object) -> Any:
        self.pgqueue_cursors.running.append(None)
        try:
            if self.pgqueue_expired():
                refuse()
            return getattr(super(ExpiringCursor, self), name)(*args, **kwargs)
        finally:
            self.pgqueue_cursors.running.pop()

    return method


class ExpiringCursor:
    """Once expired, it still returns the rows that it has received."""

    pgqueue_cursors, pgqueue_generation = Cursors(), 0  # until Cursors.add
    execute, executemany, callproc = map(unless_expired, ("execute", "executemany", "callproc"))
    copy_from, copy_to, copy_expert = map(unless_expired, ("copy_from", "copy_to", "copy_expert"))

    @property
    def connection(self) -> Any:
        session = super().connection  # type: ignore[misc]
        # In this order, the end of a loan either counts the reference or has expired the cursor.
        return ExpiredConnection(session) if self.pgqueue_expired() else session

    def pgqueue_expired(self) -> bool:
        return self.pgqueue_generation != self.pgqueue_cursors.generation


class ExpiredConnection:
    """What an expired cursor has of its connection."""

    closed = 1

    def __init__(self, session: Any) -> None:
        self.notices, self.info = list(session.notices), session.info
        self.dsn, self.encoding, self.server_version = session.dsn, session.encoding, session.server_version

    def close(self) -> None:
        """The session is no longer its own."""

    def __getattr__(self, name: str) -> Callable[..., NoReturn]:
        if not callable(getattr(import_module("psycopg2.extensions").connection, name)):
            refuse()
        return refuse


def refuse(*args: object, **kwargs: object) -> NoReturn:
    raise import_module("psycopg2").InterfaceError("the connection is closed: its transaction or task has ended")


class WeakConnection:
    """A Json parameter remembers its connection, only to quote text. That must not count as a way to reach it."""

    def __get__(self, adapter: object, _: object = None) -> object:
        ref = getattr(adapter, "pgqueue_connection", None)
        return ref and ref()

    def __set__(self, adapter: Any, session: object) -> None:
        adapter.pgqueue_connection = None if session is None else weakref.ref(session)


def subclass(like: type, *bases: type) -> type:
    """It has the name and module of like, by which libraries recognize the driver."""
    return type(like.__name__, bases, {"__module__": like.__module__})


@lru_cache(maxsize=64)  # some tracers make a class for each connection
def cursor_class(factory: type) -> type:
    return subclass(factory, ExpiringCursor, factory)


@lru_cache(maxsize=64)
def connection_factory(factory: Any = None) -> Any:
    """Returns a connection_factory for psycopg2 that extends the given one, and whose cursors can expire."""
    extensions: Any = import_module("psycopg2.extensions")
    import_module("psycopg2.extras").Json._conn = WeakConnection()

    class Connection(extensions.connection):  # type: ignore[misc]
        def __init__(self, *args: object, **kwargs: object) -> None:
            self.pgqueue_cursors = Cursors()
            super().__init__(*args, **kwargs)

        def cursor(self, name: object = None, cursor_factory: Any = None, *args: object, **kwargs: object) -> Any:
            kind = cursor_factory or self.cursor_factory or extensions.cursor
            if name is not None or not isinstance(kind, type):
                return super().cursor(name, kind, *args, **kwargs)
            self.pgqueue_cursors.add(cursor := super().cursor(name, cursor_class(kind), *args, **kwargs))
            return cursor

    if factory in (None, extensions.connection):
        return subclass(extensions.connection, Connection)
    return subclass(factory, factory, Connection) if isinstance(factory, type) else factory
