"""Connections that use the settings of a Django database, but neither its pool nor the caller's transaction."""

import os
from collections.abc import Iterator
from contextlib import closing, contextmanager
from typing import Any

from django.db import connections

from ..patches import django_reuse

NOT_FOR_LIBPQ = "autocommit", "connection_factory", "context", "cursor_factory", "prepare_threshold", "row_factory"


def unpooled(database: str) -> Any:
    """Returns a new Django connection, which connects on first use."""
    return django_reuse.unpooled(connections[database])


@contextmanager
def separate_connection(database: str, default_timeout: int | None = None) -> Iterator[Any]:
    """Yields a new connection of the driver, in autocommit mode. The project's own connect_timeout comes first."""
    with closing(unpooled(database)) as connection:
        if default_timeout and "PGCONNECT_TIMEOUT" not in os.environ:
            connection.settings_dict["OPTIONS"].setdefault("connect_timeout", default_timeout)
        connection.ensure_connection()
        yield connection.connection


def libpq_parameters(database: str) -> dict[str, Any]:
    connection = connections[database]
    parameters = {
        name: value for name, value in connection.get_connection_params().items() if name not in NOT_FOR_LIBPQ
    }
    if role := connection.settings_dict["OPTIONS"].get("assume_role"):
        escaped = role.replace("\\", "\\\\").replace(" ", "\\ ")
        parameters["options"] = f"{parameters.get('options', '')} -c role={escaped}"
    return parameters
