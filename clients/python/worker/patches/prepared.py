"""Lets a borrower repeat PREPARE with psycopg 3, whose twin looks like a new connection although its session is not.

Dropping the statements at the end of a loan would break the borrowers that prepare once for each backend.
"""

import re
from functools import lru_cache
from importlib import import_module
from typing import Any

from .expiring import subclass

PREPARE = re.compile(r'(?:^|;)\s*prepare\s+([^\W\d][\w$]*|"(?:[^"]|"")+")\s*(?:\(|as\b)', re.IGNORECASE)
EXISTS = "select from pg_catalog.pg_prepared_statements where name = (pg_catalog.parse_ident(%s))[1]::name::text"


class ReplacingCursor:
    __slots__ = ()

    def execute(self: Any, query: Any, *args: object, **kwargs: object) -> Any:
        for name in () if isinstance(query, str) and not PREPARE.match(query) else prepared_names(query, self):
            psycopg = import_module("psycopg")
            with psycopg.ClientCursor(self.connection, row_factory=psycopg.rows.tuple_row) as cursor:
                if cursor.execute(EXISTS, [name]).fetchall():
                    cursor.execute(f"deallocate {name}")
        return super().execute(query, *args, **kwargs)  # type: ignore[misc]


def prepared_names(query: Any, cursor: Any) -> list[str]:
    """Returns the statements of a query that starts with PREPARE."""
    if hasattr(query, "as_string"):  # from psycopg.sql
        first: Any = next(iter(query), query) if hasattr(query, "__iter__") else query  # all of it can be long
        query = "prepare" in first.as_string(cursor).lower() and query.as_string(cursor)
    return PREPARE.findall(query) if isinstance(query, str) and PREPARE.match(query) else []


@lru_cache(maxsize=64)  # some tracers make a class for each connection
def cursor_factory(factory: Any) -> Any:
    extensible = isinstance(factory, type) and not issubclass(factory, ReplacingCursor)
    return subclass(factory, ReplacingCursor, factory) if extensible else factory
