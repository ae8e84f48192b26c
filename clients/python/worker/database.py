"""Calls the queue's functions for a worker."""

import logging
import threading
from collections.abc import Callable
from functools import cache
from hashlib import sha256
from time import monotonic
from typing import Any, TypeVar

from .backoff import growing_pauses
from .config import Config
from .connection import Connection, is_idle
from .drivers import load
from .errors import is_transient, sqlstate
from .gate import Gate
from .lag import Lag
from .pool import Pool
from .session import numbered
from .times import interval

log = logging.getLogger("pgqueue")
T = TypeVar("T")
# Some poolers refuse a message that has both SET or RESET and other statements. SET TRANSACTION does not count.
READ_COMMITTED = "set transaction isolation level read committed; "
SETUP = READ_COMMITTED + "select pg_catalog.set_config('statement_timeout', %s, true)"
# SET costs the server less. Without the generic plan, each session would still plan the first five executions.
PREPARED_SETUP = READ_COMMITTED + "set local statement_timeout = %s; set local plan_cache_mode = force_generic_plan"
OUTCOMES = "complete", "complete_many", "fail_many", "snooze"
PREPARED = "poll", "complete_many", "fail_many"  # parsing and planning would be a third of their cost
TIMED = "poll", "heartbeat", *OUTCOMES  # their round trips show whether the server is slow
# The classes of SQLSTATE for a prepared statement that is missing, exists already, or no longer fits the schema.
UNUSABLE_STATEMENT = "26", "42", "0A"


@cache
def statement_name(function: str, sql: str) -> str:
    """Other versions of the package may share the session, so a name must stand for one text only."""
    return f'"pgqueue.{function}({sha256(sql.encode()).hexdigest()[:16]})"'


class Database:
    """Relies on no session state, so it also works through a transaction pooler."""

    def __init__(self, config: Config) -> None:
        self.config = config
        self.timeout = config.lease / 3  # leaves time for a heartbeat after one call has hung
        self.retry_pause = min(1, config.lease / 10)
        self.outage_at = float("-inf")  # when a call on a lease has last met an outage
        self.driver = load(config.driver)
        self.lag = Lag()
        self.pool = Pool(config, self.timeout, self.lag)
        self._gate = Gate()
        self.direct = False  # whether the listener has found no sign of a pooler

    def close(self) -> None:
        self.pool.close()

    def query(self, sql: str, params: list[object], timeout: float | None = None) -> list[Any]:
        """Runs one statement in its own transaction, in one round trip. Any number of threads may call it."""
        with self._gate.passing(), self.pool.connection() as connection:
            return self._run(connection, sql, params, timeout or self.timeout)

    def _run(
        self, connection: Connection, sql: str, params: list[object], timeout: float, setup: str = SETUP
    ) -> list[Any]:
        limit = interval(timeout * self.lag.stretch(self.timeout))
        return connection.query(f"{setup}; {sql}", [limit, *params], timeout)

    def _run_prepared(self, connection: Connection, name: str, sql: str, params: list[object]) -> list[Any]:
        if self.direct and connection.prepared is not None:
            execute = f"execute {name}({', '.join(['%s'] * len(params))})"
            if name not in connection.prepared:
                connection.prepared.add(name)  # even a rollback keeps it
                execute = f"prepare {name} as {numbered(sql, params)}; {execute}"
            try:
                return self._run(connection, execute, params, self.timeout, PREPARED_SETUP)
            except self.driver.errors as error:
                if not (sqlstate(error).startswith(UNUSABLE_STATEMENT) and is_idle(connection.raw)):
                    raise
                log.debug("a connection goes on without prepared statements: %s", error)
                connection.prepared = None
        return self._run(connection, sql, params, self.timeout)

    def note_error(self, error: Exception) -> None:
        """Takes the error of a call on a lease. A lock or a timeout shows no outage that other workers share."""
        if is_transient(error) and sqlstate(error) not in ("55P03", "57014"):
            self.outage_at = monotonic()

    def persist(
        self, subject: str, call: Callable[[], T], until: Callable[[], float], stop: threading.Event | None = None
    ) -> T:
        """Repeats an idempotent call during an outage, up to the time that until returns. stop ends only a pause.

        It also gives up once every try has exceeded a timeout of the server for the length of a lease.
        """
        pauses, timeouts_since, repeated = growing_pauses(self.retry_pause), monotonic(), False
        while True:
            try:
                return call()
            except self.driver.errors as error:
                if sqlstate(error) not in ("57014", "25P04"):
                    timeouts_since = monotonic()
                elif repeated and monotonic() - timeouts_since > self.config.lease:
                    raise
                repeated = True
                if not is_transient(error) or (left := until() - monotonic()) <= 0:
                    raise
                if (stop or threading.Event()).wait(min(next(pauses), left)) or self.pool.closed:
                    raise
                log.warning("%s: retrying: %s", subject, error)

    def statement(self, function: str, args: dict[str, object], columns: str = "*") -> tuple[str, list[object]]:
        """Builds a call of a pgqueue function, aliased r. Only the values of args may be untrusted."""
        args = {**args, "namespace": self.config.namespace}
        names = ", ".join(f"{name} => %s" for name in args)
        return f"select {columns} from pgqueue.{function}({names}) r", list(args.values())

    def call(self, function: str, args: dict[str, object], columns: str = "*") -> list[Any]:
        with self.pool.connection() as connection:
            return self.call_on(connection, function, args, columns)

    def call_on(
        self, connection: Connection, function: str, args: dict[str, object], columns: str, timeout: float | None = None
    ) -> list[Any]:
        return self.run_on(connection, function, *self.statement(function, args, columns), timeout)

    def run_on(
        self, connection: Connection, function: str, sql: str, params: list[object], timeout: float | None = None
    ) -> list[Any]:
        def run() -> list[Any]:
            if function in PREPARED:
                return self._run_prepared(connection, statement_name(function, sql), sql, params)
            return self._run(connection, sql, params, timeout or self.timeout)

        return self.lag.measure(run, params, may_block=function in OUTCOMES) if function in TIMED else run()
