"""Connections of psycopg2 whose ordinary cursors can be made to expire, as at the end of a loan."""

import weakref
from collections.abc import Callable
from functools import lru_cache
from importlib import import_module
from typing import Any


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
            self.pgqueue_check()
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
        self.pgqueue_check()  # afterwards, so that the end of a loan sees either the reference or an error
        return session

    def pgqueue_check(self) -> None:
        if self.pgqueue_generation != self.pgqueue_cursors.generation:
            raise import_module("psycopg2").InterfaceError("the cursor is closed: its transaction or task has ended")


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
