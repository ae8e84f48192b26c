"""Extends Django's flush, which TransactionTestCase runs after each test, to the backends' namespaces."""

from typing import Any
from unittest.mock import patch

from django.core.management.commands import flush
from django.db import connections, transaction

from ...backend import backends, namespaces


class Command(flush.Command):
    def handle(self, **options: Any) -> None:
        connection = connections[options["database"]]
        flush_tables = connection.ops.execute_sql_flush

        def flush_all(statements: list[str]) -> None:
            with transaction.atomic(connection.alias):
                flush_tables(statements)
                delete_tasks(connection)

        # Only this call shows that the user has confirmed: post_migrate is not sent after every flush.
        with patch.object(connection.ops, "execute_sql_flush", flush_all):
            super().handle(**options)


def delete_tasks(connection: Any) -> None:
    known = {backend.config.location for backend in backends()} | namespaces
    names = sorted(name for database, name in known if database == connection.alias)
    if not names or connection.vendor != "postgresql":
        return
    with connection.cursor() as cursor:
        cursor.execute("select to_regproc('pgqueue.delete_namespace') is not null")
        if cursor.fetchone()[0]:
            for name in names:
                cursor.execute("select pgqueue.delete_namespace(force => true, namespace => %s::text)", [name])
