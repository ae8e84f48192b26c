"""The differences between psycopg2 and psycopg 3. Neither is imported before it is needed."""

import os
from abc import ABC, abstractmethod
from collections.abc import Callable
from functools import cache
from importlib import import_module
from importlib.util import find_spec
from typing import Any, Literal, TypeAlias, cast

from .arguments import invalid
from .patches.expiring import connection_factory

DriverName = Literal["psycopg", "psycopg2"]
Cursor: TypeAlias = Any  # of the worker's driver
Notifications = Callable[[], list[tuple[str, str]]]  # returns the channels and payloads that have arrived
IDLE, ACTIVE, IN_TRANSACTION, ABORTED = range(4)  # values of connection.info.transaction_status


class Driver(ABC):
    session_setup = ""  # what the driver needs after RESET ALL
    after_commit = ""  # what it needs after a COMMIT in SQL, unless it is in autocommit mode

    def __init__(self, name: str) -> None:
        self._module: Any = import_module(name)
        self.errors: tuple[type[Exception], ...] = (self._module.Error, OSError)

    @abstractmethod
    def parse(self, url: str) -> dict[str, Any]: ...

    @abstractmethod
    def connect(self, params: dict[str, Any]) -> Any: ...

    @abstractmethod
    def query(self, raw: Any, sql: str, params: list[object]) -> list[Any]:
        """Sends one or more statements in one message, and returns the last one's rows as named tuples."""

    @abstractmethod
    def notifications(self, raw: Any) -> Notifications: ...


class Psycopg2(Driver):
    session_setup = "select pg_catalog.set_config('datestyle', 'iso', false)"
    after_commit = "begin"  # it does not notice, and sends another

    def __init__(self, name: str) -> None:
        super().__init__(name)
        self._cursor = import_module("psycopg2.extras").NamedTupleCursor

    def parse(self, url: str) -> dict[str, Any]:
        return dict(self._module.extensions.parse_dsn(url))

    def connect(self, params: dict[str, Any]) -> Any:
        return self._module.connect("", connection_factory=connection_factory(), **params)

    def query(self, raw: Any, sql: str, params: list[object]) -> list[Any]:
        with raw.cursor(cursor_factory=self._cursor) as cursor:
            cursor.execute(sql, params or None)
            return list(cursor.fetchall()) if cursor.description else []

    def notifications(self, raw: Any) -> Notifications:
        def read() -> list[tuple[str, str]]:
            raw.poll()
            found = [(n.channel, n.payload) for n in raw.notifies]
            raw.notifies.clear()
            return found

        return read


class Psycopg3(Driver):
    def parse(self, url: str) -> dict[str, Any]:
        return dict(self._module.conninfo.conninfo_to_dict(url))

    def connect(self, params: dict[str, Any]) -> Any:
        return self._module.connect("", prepare_threshold=None, **params)  # not every pooler has prepared statements

    def query(self, raw: Any, sql: str, params: list[object]) -> list[Any]:
        with self._module.ClientCursor(raw, row_factory=self._module.rows.tuple_row) as cursor:
            cursor.execute(sql, params or None)
            while cursor.nextset():
                pass
            cursor.row_factory = self._module.rows.namedtuple_row  # it has a cost for each result
            return list(cursor.fetchall()) if cursor.pgresult.nfields else []

    def notifications(self, raw: Any) -> Notifications:
        during_queries: list[Any] = []
        raw.add_notify_handler(during_queries.append)

        def read() -> list[tuple[str, str]]:
            found = [(n.channel, n.payload) for n in during_queries]
            during_queries.clear()
            raw.pgconn.consume_input()
            while n := raw.pgconn.notifies():
                found.append((n.relname.decode(raw.info.encoding), n.extra.decode(raw.info.encoding)))
            return found

        return read


# In order of preference: installing psycopg 3 must not change the cursors of handlers that were written for psycopg2.
DRIVERS: dict[str, Callable[[str], Driver]] = {"psycopg2": Psycopg2, "psycopg": Psycopg3}


def env_driver() -> DriverName | None:
    return cast(DriverName | None, os.environ.get("PGQUEUE_DRIVER") or None)  # load() checks it


def check_name(name: str | None) -> None:
    if name not in (None, *DRIVERS):
        raise invalid("driver", name, "'psycopg' or 'psycopg2'")


@cache
def load(name: str | None) -> Driver:
    check_name(name)
    if not (name := name or next(filter(find_spec, DRIVERS), None)):
        raise ImportError("pgqueue needs a driver to connect: install psycopg or psycopg2")
    return DRIVERS[name](name)


def driver_of(raw: Any) -> Driver:
    return load("psycopg" if hasattr(raw, "pgconn") else "psycopg2")
