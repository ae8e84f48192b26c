"""Keeps a handler from ending its task's transaction, whose writes must commit with the step or not at all.

The server fails any commit but the worker's. It cannot refuse a rollback, after which writes would commit by
themselves, so the connection's cursors and methods refuse that before it is sent.
"""

from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import lru_cache
from importlib import import_module
from itertools import count
from typing import Any, NoReturn

from .drivers import IDLE, Cursor, driver_of
from .errors import sqlstate
from .patches.expiring import subclass
from .patches.loans import is_psycopg3, unwrap
from .transaction_end import ends_transaction

ENDED = "a handler must not end the transaction of its task"
COMPLETION_UNDONE = "the handler has rolled back the completion of its task"
# A commit runs the query of each held cursor that is still open, and this one fails. The worker closes it first.
HOLD = f"declare pgqueue_open cursor with hold for select pg_catalog.current_setting('{ENDED}')"
SENDING = "execute", "executemany", "stream", "copy", "callproc", "copy_from", "copy_to", "copy_expert"

_lent: dict[int, "LentTransaction"] = {}  # by the ID of the driver's connection: a reference would prolong its loan
_markers = count(1)


class TransactionMisuse(RuntimeError):
    """It fails the attempt even if the handler catches it."""


class LentTransaction:
    """A transaction that has run HOLD."""

    def __init__(self) -> None:
        self._refusal: TransactionMisuse | None = None
        self._marker: str | None = None  # a cursor. A rollback to a savepoint drops it together with the completion

    @contextmanager
    def guarding(self, raw: Any) -> Iterator[None]:
        """Guards the connection, and the cursors that it creates meanwhile."""
        session = unwrap(raw)[-1]
        factory, new_cursor = session.cursor_factory, session.cursor

        def psycopg2_cursor(name: object = None, cursor_factory: Any = None, *args: object, **kwargs: object) -> Any:
            return new_cursor(name, guarded(cursor_factory or session.cursor_factory), *args, **kwargs)

        others = {} if is_psycopg3(session) else {"cursor": psycopg2_cursor}
        session.cursor_factory = guarded(factory)
        try:
            with self._refusing(session, commit=self._refuse, rollback=self._refuse, **others):
                yield
                self.check(session)
        except Exception as error:
            if not isinstance(error, TransactionMisuse):
                self.check(session)
            raise
        finally:
            session.cursor_factory = factory

    @contextmanager
    def guarding_stand_in(self, cursor: Cursor) -> Iterator[None]:
        """Guards the cursor of a test, which may be a mock, and be shared by concurrent steps."""
        execute = getattr(cursor, "execute", None)

        def checked(*args: Any, **kwargs: Any) -> Any:
            self.check_sql(cursor, args, kwargs)
            return execute(*args, **kwargs) if execute else None

        with ExitStack() as stack:
            if id(cursor) not in _lent:
                stack.enter_context(self._refusing(cursor, execute=checked))
                connection = getattr(cursor, "connection", self)
                stack.enter_context(self._refusing(connection, commit=self._refuse, rollback=self._refuse))
            yield

    @contextmanager
    def _refusing(self, target: Any, **methods: Callable[..., object]) -> Iterator[None]:
        attributes = getattr(target, "__dict__", {})  # psycopg2's own classes have none, which leaves them to HOLD
        before = {name: attributes[name] for name in methods if name in attributes}
        attributes.update(methods)
        _lent[id(target)] = self
        try:
            yield
        except Exception as error:
            if self._refusal in (None, error):
                raise
        finally:
            del _lent[id(target)]
            for name in methods:
                del attributes[name]
            attributes.update(before)
        if self._refusal:
            raise self._refusal

    def _refuse(self) -> NoReturn:
        self._refusal = self._refusal or TransactionMisuse(f"{ENDED}: use a savepoint instead")
        raise self._refusal

    def check(self, session: Any) -> None:
        if session.info.transaction_status == IDLE:
            self._refuse()

    def check_sql(self, cursor: Cursor, args: tuple[Any, ...], kwargs: dict[str, Any]) -> None:
        sql: Any = args[0] if args else kwargs.get("query")
        if isinstance(sql, bytes):
            sql = sql.decode(errors="replace")
        elif hasattr(sql, "as_string") and hasattr(type(cursor), "connection"):  # from the driver's module sql
            sql = sql.as_string(cursor)
        if isinstance(sql, str) and ends_transaction(sql):
            self._refuse()

    def complete(self, session: Any, sql: str, params: list[object]) -> None:
        self.check(session)
        marker = f"pgqueue_completed_{next(_markers)}"
        driver_of(session).query(session, f"declare {marker} cursor for select; {sql}", params)
        self._marker = marker

    @contextmanager
    def closing(self) -> Iterator[str]:
        """Yields the statements that allow a commit. They fail unless the transaction and its completion are intact."""
        try:
            yield "close pgqueue_open" + (f"; close {self._marker}" if self._marker else "")
        except Exception as error:
            if "34000" in (sqlstate(error), sqlstate(error.__cause__ or error)):  # Django wraps the driver's error
                raise TransactionMisuse(ENDED if "pgqueue_open" in str(error) else COMPLETION_UNDONE) from error
            raise


def lent_transaction(session: Any) -> LentTransaction | None:
    return _lent.get(id(session))


def checking(name: str, factory: Any) -> Callable[..., Any]:
    def method(self: Any, *args: Any, **kwargs: Any) -> Any:
        if lent := lent_transaction(self.connection):
            lent.check(self.connection)
            lent.check_sql(self, args, kwargs)
        return getattr(factory, name)(self, *args, **kwargs)

    return method


@lru_cache(maxsize=64)  # some tracers make a class for each connection
def guarded(factory: Any) -> Any:
    factory = factory or import_module("psycopg2.extensions").cursor  # psycopg 3 always has one
    if not isinstance(factory, type) or hasattr(factory, "pgqueue_guarded"):
        return factory
    kind: Any = subclass(factory, factory)
    kind.pgqueue_guarded = True
    for name in filter(lambda name: hasattr(factory, name), SENDING):
        setattr(kind, name, checking(name, factory))
    return kind
