"""Keeps one task's suspended generators out of the Django transaction of another.

Django finds a connection by the current thread, but Python closes a generator in whichever thread drops or collects it.
Its `finally` blocks would then query in that thread's transaction, and leaving its atomic() would roll that back.
"""

import gc
import threading
from importlib import import_module
from typing import Any

_lock = threading.Lock()
_collecting: int | None = None  # the thread in which the garbage collector is running


def install(connections: Any) -> None:
    """The guards stay after the worker has stopped, as its tasks' garbage does."""
    with _lock:
        if note_collection not in gc.callbacks:
            gc.callbacks.append(note_collection)
            transaction = import_module("django.db.transaction")
            guard_lookup(connections, transaction)
            guard_atomic(transaction)


def note_collection(phase: str, _: object) -> None:
    global _collecting
    _collecting = threading.get_ident() if phase == "start" else None


def guard_lookup(connections: Any, transaction: Any) -> None:
    """Refusing the query itself would be too late: save() then marks the transaction for rollback."""
    kind = type(connections)
    look_up = kind.__getitem__

    def __getitem__(self: Any, alias: str) -> Any:
        connection = look_up(self, alias)
        if _collecting == threading.get_ident() and not is_idle(connection):
            raise transaction.TransactionManagementError(
                "code that the garbage collector runs cannot use the connection of the thread that it has interrupted"
            )
        return connection

    kind.__getitem__ = __getitem__


def is_idle(connection: Any) -> bool:
    """One that is not open does not count: the thread may be opening it, or would never return it to its pool."""
    session = connection.connection
    if session is None or not (connection.autocommit and getattr(session, "autocommit", True)):
        return False
    return not (hasattr(session, "pgconn") and session.lock.locked())


def guard_atomic(transaction: Any) -> None:
    leave = transaction.Atomic.__exit__

    def __exit__(self: Any, exc_type: object, exc_value: object, traceback: object) -> Any:
        if self in getattr(transaction.get_connection(self.using), "atomic_blocks", [self]):  # new in Django 4.1
            return leave(self, exc_type, exc_value, traceback)
        if exc_type is None:
            raise transaction.TransactionManagementError("this atomic() began on another connection, and cannot commit")
        return None

    transaction.Atomic.__exit__ = __exit__
