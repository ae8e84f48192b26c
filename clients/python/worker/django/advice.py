"""Says how to correct a missing schema or grant, in Django's terms."""

from collections.abc import Iterator
from contextlib import contextmanager

from django.db import DEFAULT_DB_ALIAS, DatabaseError

from ..errors import schema_advice, sqlstate


def migrate_command(database: str) -> str:
    return "manage.py migrate" + ("" if database == DEFAULT_DB_ALIAS else f" --database {database}")


def missing_schema(error: BaseException, database: str) -> str | None:
    return schema_advice(error) and f"The schema pgqueue is missing or outdated: run '{migrate_command(database)}'."


def lacks_grant(error: BaseException) -> bool:
    return sqlstate(error.__cause__ or error) == "42501"


@contextmanager
def advising(database: str) -> Iterator[None]:
    """Replaces the note of pgqueue's own calls, whose commands need DATABASE_URL."""
    try:
        yield
    except DatabaseError as error:
        if advice := missing_schema(error, database):
            error.__notes__ = [advice]
        raise
