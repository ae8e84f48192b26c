"""Decides whether this package can work with a database's schema."""

from collections.abc import Callable

from .. import __version__
from .session import MigrationError

OWN_SCHEMA = int(__version__.split(".")[1])


def check_schema(evaluate: Callable[[str], int], command: str = "python -m pgqueue.schema") -> None:
    """Raises MigrationError if it cannot. evaluate returns the value of a SQL expression, and command migrates."""
    version = evaluate("pgqueue.schema_version()")
    found = f"The database has version {version} of the schema pgqueue"
    if version < OWN_SCHEMA:
        raise MigrationError(
            f"{found}, and the package {__version__} needs {OWN_SCHEMA}: run '{command}' or 'pgqueue migrate'."
        )
    if version > OWN_SCHEMA and (oldest := evaluate("pgqueue.oldest_client_version()")) > OWN_SCHEMA:
        raise MigrationError(
            f"{found}, which is too new for {__version__}: update the package to 0.{oldest} or later.", "PQ010"
        )
