"""Tells whether an aborted transaction of Django may have lost writes. It does not import Django."""

import logging
import re
from collections.abc import Callable
from typing import Any

log = logging.getLogger("pgqueue")
# The ORM's queries, and commands that store nothing.
READ = re.compile(r'\(*SELECT .*? FROM "|\s*(?i:set|show|lock|savepoint|release|rollback)\s')
PLAIN_WRITE = re.compile(r"\s*(?i:insert|update|delete|create|alter|drop|truncate)\s")  # spares the searches below
MAX_DEFERRED = 8_000_000  # characters of other SQL that a transaction keeps, to search them only if it is aborted
# These are for other SQL, in lower case.
STRING_OR_COMMENT = re.compile(r"'[^']*'|--[^\n]*|/\*.*?\*/", re.DOTALL)
QUERY = re.compile(r"[\s(]*($|(select|with|values|table|explain|declare|fetch|close|set|show|lock)\b)")
WRITE = re.compile(r"\b(into|delete\s+from|update\s.*\sset)\b", re.DOTALL)
CALL = re.compile(r'\b(\w+)"?\s*\(')
# Only a volatile function can write. Few of the built-in ones do anything that a rollback loses.
CAN_WRITE = """select exists (select from pg_catalog.pg_proc where provolatile = 'v' and lower(proname) = any(%s)
    and (pronamespace <> 'pg_catalog'::regnamespace or proname ~ '^(pg_notify|lowrite|lo_(?!get))'))"""


class Statements:
    """An execute wrapper that notes what one transaction runs. It adds no query to a transaction that succeeds."""

    def __init__(self) -> None:
        self.clear()

    def clear(self) -> None:
        self.wrote = self.failed = False
        self._functions: set[str] = set()
        self._deferred: list[str] = []
        self._room = MAX_DEFERRED

    def __call__(self, execute: Callable[..., object], sql: Any, params: object, many: bool, context: Any) -> object:
        if self.wrote or not context["connection"].in_atomic_block:
            return execute(sql, params, many, context)
        self.failed = True
        result = execute(sql, params, many, context)
        self.failed = False
        if not (many or isinstance(sql, str)):  # composed with the driver's module sql
            sql = context["connection"].ops.last_executed_query(context["cursor"].cursor, sql, params)
        if not isinstance(sql, str) or PLAIN_WRITE.match(sql):
            self.wrote = True
        elif not READ.match(sql):
            self._room -= len(sql)
            if self._room >= 0:
                self._deferred.append(sql)
            else:
                self.wrote = not self._note_query(sql)
        return result

    def _note_query(self, sql: str) -> bool:
        """Returns false if sql is more than a query."""
        code = STRING_OR_COMMENT.sub(" ", sql).lower()
        if not all(QUERY.match(statement) and not WRITE.search(statement) for statement in code.split(";")):
            return False
        self._functions.update(CALL.findall(code))
        return True

    def lost_nothing(self, connection: Any) -> bool:
        """Whether the aborted transaction has only read, and its caller has seen why it failed.

        That is so after select_for_update(nowait=True) has found a row locked. It may begin an empty transaction in
        place of the aborted one.
        """
        if self.wrote or not self.failed or not all(map(self._note_query, self._deferred)):
            return False
        if not self._functions:
            return True
        try:
            with connection.connection.cursor() as cursor:
                cursor.execute("rollback and chain")
                cursor.execute(CAN_WRITE, [list(self._functions)])
                return not cursor.fetchone()[0]
        except connection.Database.Error as error:
            log.warning("cannot tell whether an aborted transaction had written: %s", error)
            return False


def watch_statements(connection: Any) -> None:
    if not hasattr(connection, "pgqueue_statements"):
        connection.pgqueue_statements = Statements()
        connection.execute_wrappers.insert(0, connection.pgqueue_statements)  # execute_wrapper() removes the last one
    connection.pgqueue_statements.clear()
