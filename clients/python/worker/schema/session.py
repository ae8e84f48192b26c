"""A migrator's connection, on psycopg 3 or psycopg2."""

import re
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from functools import cached_property
from typing import Any

LOCK_TIMEOUT = "1500ms"  # see sql/lock_retry.go
PRELUDE = f"set local search_path = pg_catalog, pg_temp; set local lock_timeout = '{LOCK_TIMEOUT}'; "
IDLE_TIMEOUT = "set local idle_in_transaction_session_timeout = '30s'"

Connect = Callable[[], AbstractContextManager[Any]]  # opens a new connection of the driver, and closes it on exit
Notify = Callable[[str], object]


class MigrationError(Exception):
    """The schema could not be read or migrated. code is the SQLSTATE, if the server reported the error.

    sql is the statement up to and including the line that failed, or empty if that line is unknown.
    """

    def __init__(self, message: str, code: str | None = None, sql: str = "") -> None:
        super().__init__(message)
        self.code, self.sql = code, sql


class Session:
    def __init__(self, raw: Any, timeouts: str = IDLE_TIMEOUT) -> None:
        """timeouts is SQL that runs at the start of each transaction."""
        self.raw, self._timeouts = raw, timeouts
        raw.autocommit = True
        if hasattr(raw, "prepare_threshold"):
            # Use only the simple protocol: it works behind every pooler, and leaves no portal that holds a snapshot.
            raw.prepare_threshold = None

    @cached_property
    def pooled(self) -> bool:
        """A pooler sends its clients a process ID that differs from the backend's."""
        return bool(self.value("select pg_catalog.pg_backend_pid()") != self.raw.info.backend_pid)

    def query(self, sql: str) -> Any:
        """Returns the first row, if there is one."""
        try:
            with self.raw.cursor() as cursor:
                cursor.execute(sql)
                return cursor.fetchone() if cursor.description else None
        except self.raw.Error as error:
            # The driver's own message quotes the statement, which can be the whole schema.
            parts = error.diag.message_primary or str(error), error.diag.message_detail, error.diag.message_hint
            reached = "\n".join(sql.split("\n")[: failing_line(sql, error.diag)])
            raise MigrationError("\n".join(filter(None, parts)), error.diag.sqlstate, reached) from error

    def value(self, sql: str) -> Any:
        return self.query(sql)[0]

    @contextmanager
    def transaction(self) -> Iterator[None]:
        """If this process freezes, the idle timeout releases its locks."""
        try:
            # The pooler PgDog refuses a message that has both SET and other statements.
            for text in "begin isolation level read committed", f"{PRELUDE}set local jit = off", self._timeouts:
                self.query(text)
            yield
        except BaseException:
            if not self.raw.closed:
                self.query("rollback")
            raise
        self.query("commit")

    def transact(self, *statements: str) -> Any:
        """Runs the statements in one transaction, and returns the first row of the last."""
        with self.transaction():
            return [self.query(statement) for statement in statements][-1]


def failing_line(sql: str, diagnostics: Any) -> int:
    """The number of the line of sql that an error refers to, or 0; see explain in sql/tern.go."""
    if diagnostics.statement_position:
        return sql.count("\n", 0, int(diagnostics.statement_position) - 1) + 1
    outermost = re.search(r"inline_code_block line (\d+).*$", diagnostics.context or "")
    return int(outermost[1]) if outermost else 0


def literal(text: str | None) -> str:
    return "null" if text is None else "E'" + text.replace("\\", "\\\\").replace("'", "''") + "'"
