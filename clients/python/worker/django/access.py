"""Database calls on behalf of a person, in the admin or a command."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any
from uuid import UUID

from django.db import DatabaseError, transaction

from ..errors import QueueError, sqlstate
from ..schema import MigrationError, check_schema
from ..session import fetch
from .advice import lacks_grant, migrate_command, missing_schema
from .backend import PgqueueBackend

Row = dict[str, Any]
BUSY = "55P03", "40001", "40P01"  # a lock timeout, a serialization failure, a deadlock


class Refused(Exception):
    """Its message is meant for the person who made the request."""


class Busy(Refused):
    """The refusal is due to another transaction."""


@contextmanager
def access(backend: PgqueueBackend, grant: str) -> Iterator[None]:
    """A transaction that needs this grant. It raises Refused for the errors that the person can correct."""
    database, namespace = backend.config.location
    try:
        with transaction.atomic(backend.connection.alias):
            check_schema_of(backend)
            yield
    except MigrationError as error:
        raise Refused(str(error)) from error
    except (DatabaseError, QueueError) as error:
        if lacks_grant(error):
            raise Refused(
                f"The role of the database {database!r} lacks a grant for the namespace {namespace!r}. "
                f"As the schema's owner, run: select pgqueue.{grant}('ROLE')"
            ) from error
        if sqlstate(error.__cause__ or error) in BUSY:
            raise Busy("Another transaction is using the task. Try again.") from error
        if problem := str(error) if isinstance(error, QueueError) else missing_schema(error, database):
            raise Refused(problem) from error
        raise


def check_schema_of(backend: PgqueueBackend) -> None:
    """Raises MigrationError for a schema that is too old or too new: the rules of a repair depend on its version."""
    check_schema(
        lambda expression: fetch(backend.connection, f"select {expression}::text as result", ()),
        migrate_command(backend.config.database),
    )


def select(backend: PgqueueBackend, query: str, *params: object) -> list[Row]:
    """Runs a query whose last placeholder is the namespace."""
    sql = f"select json_agg(r)::text as result from ({query}) r"
    return fetch(backend.connection, sql, [*params, backend.config.namespace]) or []


def parse_id(text: str) -> str | None:
    try:
        return str(UUID(text.strip()))
    except ValueError:
        return None
