"""Runs calls on the application's connection, whichever library it comes from.

An operation is written once, as a generator that yields queries and receives their results. blocking() and awaitable()
turn it into a function. Values travel as text, so that the application's row factories and codecs do not affect them.
"""

import inspect
from collections.abc import Callable, Coroutine, Generator, Mapping, Sequence
from contextlib import closing
from functools import wraps
from typing import Any, NamedTuple, ParamSpec, TypeVar

from .arguments import TYPES, encode
from .caller import callers_namespace
from .errors import translate
from .values import loads

P = ParamSpec("P")
T = TypeVar("T")


class Query(NamedTuple):
    db: object
    sql: str  # has %s placeholders, and returns one row with one JSON text
    params: Sequence[object]


Operation = Generator[Query, Any, T]


def call(db: object, function: str, args: Mapping[str, object], result: str | None = None) -> Query:
    """Builds a call of a pgqueue function, aliased r. Only the values of args may be untrusted.

    Without the expression result, it returns the function's one row as it is, which costs the server less.
    """
    if "namespace" in args and args["namespace"] is None:
        args = {**args, "namespace": callers_namespace()}
    params, named = encode(args), []
    for name, value in params.items():
        named.append(f"{name} => %s::{'text[]' if isinstance(value, list) else 'text'}::{TYPES.get(name, 'text')}")
    source = f"pgqueue.{function}({', '.join(named)})"
    if result:
        sql = f"select ({result})::text as result from {source} r"
    else:
        sql = f"select to_json({source})::text as result"
    return Query(db, sql, [value if isinstance(value, list) else str(value) for value in params.values()])


def blocking(operation: Callable[P, Operation[T]]) -> Callable[P, T]:
    @wraps(operation)
    def run(*args: P.args, **kwargs: P.kwargs) -> T:
        queries, result = operation(*args, **kwargs), None
        try:
            while True:
                result = fetch(*queries.send(result))
        except StopIteration as end:
            value: T = end.value
            return value

    run.__name__ = run.__qualname__ = operation.__name__.lstrip("_")
    return run


def awaitable(operation: Callable[P, Operation[T]]) -> Callable[P, Coroutine[Any, Any, T]]:
    @wraps(operation)
    async def run(*args: P.args, **kwargs: P.kwargs) -> T:
        queries, result = operation(*args, **kwargs), None
        try:
            while True:
                result = await fetch_async(*queries.send(result))
        except StopIteration as end:
            value: T = end.value
            return value

    run.__name__ = run.__qualname__ = operation.__name__.lstrip("_") + "_async"
    return run


def fetch(db: object, sql: str, params: Sequence[object]) -> Any:
    try:
        return decode(fetch_row(db, sql, tuple(params)))
    except Exception as error:
        raise translate(error)  # noqa: B904 (translate sets the cause)


async def fetch_async(db: object, sql: str, params: Sequence[object]) -> Any:
    try:
        return decode(await fetch_row_async(db, sql, tuple(params)))
    except Exception as error:
        raise translate(error)  # noqa: B904 (translate sets the cause)


def is_async(db: object) -> bool:
    # asyncpg's pooled connections wrap their methods in plain functions, as does AsyncCursor.
    return (
        hasattr(db, "fetchval") or hasattr(db, "run_sync") or inspect.iscoroutinefunction(getattr(db, "execute", None))
    )


def fetch_row(db: Any, sql: str, params: tuple[object, ...]) -> Any:
    if is_async(db):
        raise TypeError(f"db must be synchronous, and {type(db).__name__} is not: use the function that ends in _async")
    if hasattr(db, "get_bind"):  # a SQLAlchemy Session
        db = db.connection()
    if hasattr(db, "exec_driver_sql"):
        sql = numbered(sql, params) if db.dialect.paramstyle == "numeric_dollar" else sql
        # Outside a transaction, SQLAlchemy 1 commits writes, but would take this call for a read and roll it back.
        return db.exec_driver_sql(sql, params, execution_options={"autocommit": True}).one()
    if hasattr(db, "fetchone"):  # the caller may still be reading this cursor's rows
        db = db.connection
    if not hasattr(db, "cursor"):
        raise TypeError(f"db must be a cursor, connection or session, not {type(db).__name__}")
    with closing(db.cursor()) as cursor:
        execute(cursor, sql, params)
        return cursor.fetchone()


async def fetch_row_async(db: Any, sql: str, params: tuple[object, ...]) -> Any:
    if not is_async(db) or hasattr(db, "acquire"):  # a pool has no transaction to join
        raise TypeError(f"db must be an async cursor, connection or session, not {type(db).__name__}")
    if hasattr(db, "fetchval"):  # asyncpg
        return [await db.fetchval(numbered(sql, params), *params)]
    if hasattr(db, "get_bind"):
        db = await db.connection()
    if hasattr(db, "run_sync"):  # SQLAlchemy, or the cursor of an async handler
        return await db.run_sync(fetch_row, sql, params)
    if hasattr(db, "fetchone"):
        db = db.connection
    async with db.cursor() as cursor:
        await execute(cursor, sql, params)
        return await cursor.fetchone()


def execute(cursor: Any, sql: str, params: tuple[object, ...]) -> Any:
    if hasattr(type(cursor), "row_factory") and hasattr(cursor, "pgresult"):  # psycopg 3
        cursor.row_factory = lambda _: tuple
        if any(kind.__name__ in ("RawCursor", "AsyncRawCursor") for kind in type(cursor).__mro__):
            sql = numbered(sql, params)
    return cursor.execute(sql, params)


def numbered(sql: str, params: Sequence[object]) -> str:
    return sql % tuple(f"${i + 1}" for i in range(len(params)))


def decode(row: Any) -> Any:
    return loads(next(iter(row.values())) if isinstance(row, Mapping) else row[0])
