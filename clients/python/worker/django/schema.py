"""Connects the package's migrator to `manage.py migrate` and the system checks."""

import sys
from collections.abc import Iterator, Sequence
from functools import partial
from typing import Any

from django.core import checks
from django.core.exceptions import ImproperlyConfigured
from django.core.management import CommandError
from django.db import DEFAULT_DB_ALIAS, DatabaseError, connections, migrations, router
from django.db.migrations.loader import MigrationLoader

from ..errors import InvalidStateError, QueueError
from ..schema import MigrationError, migrate, newest_version, read_state
from .advice import lacks_grant, migrate_command
from .backend import backends
from .compat import InvalidTask
from .connections import separate_connection
from .declarations import declare
from .differences import check_declarations

LABEL = "pgqueue"


def has_queue(database: str) -> bool:
    """Without a backend, the default database has one, for the tests that override TASKS."""
    named = {backend.config.database for backend in backends()} or {DEFAULT_DB_ALIAS}
    return database in named and connections[database].vendor == "postgresql"


def migrate_database(database: str) -> None:
    if has_queue(database) and router.allow_migrate(database, LABEL):
        try:
            migrate(partial(separate_connection, database), lambda note: print(f"\npgqueue: {note}", file=sys.stderr))
        except MigrationError as error:
            raise CommandError(f"pgqueue: {error}") from error


def forwards(apps: object, schema_editor: Any) -> None:
    """Install or upgrade the schema pgqueue"""
    migrate_database(schema_editor.connection.alias)


class SchemaMigration(migrations.Migration):
    """Goes to the package's version from any other. Reversing it keeps the schema and its tasks."""

    atomic = False
    operations: tuple[Any, ...] = (migrations.RunPython(forwards, migrations.RunPython.noop),)


def migrate_unplanned(using: str, plan: Sequence[Any] = (), **kwargs: object) -> None:
    """Migrates if Django has no migration of this app left to apply.

    Its records do not prove that the schema is current: DATABASE may have changed, tests can turn migrations off, and
    an editable install has no migration for each version.
    """
    if not has_queue(using) or any(backwards or migration.app_label == LABEL for migration, backwards in plan):
        return
    loader = MigrationLoader(connections[using])
    if all(key in loader.applied_migrations for key in loader.graph.leaf_nodes(LABEL)):
        migrate_database(using)


def apply_declarations(using: str, plan: Sequence[Any] | None = None, **kwargs: object) -> None:
    """Stores SCHEDULES and LIMITS after a migration, and again after a flush, which has no plan, has deleted them.

    Settings without them end the backend's schedules. Such a project needs neither the schema nor a grant to migrate.
    """
    for backend in backends():
        options = backend.config
        if options.database != using or not (options.has_declarations or (plan is not None and has_queue(using))):
            continue
        failure = f"pgqueue: the schedules and limits of TASKS[{backend.alias!r}] were not applied"
        if problem := missing_migration(using):  # only another app was migrated, or a router forbids this one
            if options.has_declarations:
                print(f"{failure}. {problem}", file=sys.stderr)
            continue
        try:
            declare(backend.connection, options)
        except (DatabaseError, InvalidTask, QueueError) as error:
            if options.has_declarations or not lacks_grant(error):  # a worker warns if a schedule is left
                raise CommandError(f"{failure}: {describe_rejection(error)}") from error


def describe_rejection(error: Exception) -> str:
    if lacks_grant(error):
        return "the database role needs pgqueue.grant_producer for SCHEDULES, and pgqueue.grant_admin for LIMITS."
    if isinstance(error, InvalidStateError):
        return f"{error}. Choose another name, or end that schedule first with pgqueue.end_schedule."
    if isinstance(error, QueueError) and "schedule" in error.detail:
        return f"SCHEDULES[{error.detail['schedule']!r}]: {error}"
    return str(error)


def check_schemas(databases: Sequence[str] | None = None, **kwargs: object) -> Iterator[checks.CheckMessage]:
    """It only warns, because an error would stop the migration that corrects it."""
    try:
        wanted = list(filter(has_queue, databases or ()))
    except ImproperlyConfigured:  # the backend's check reports it
        return
    migrating = sys.argv[1:2] == ["migrate"]
    for database in wanted:
        if migrating and router.allow_migrate(database, LABEL):
            continue
        if problem := missing_migration(database):
            yield checks.Warning(problem, id="pgqueue.W001")
        elif not migrating:
            for backend in backends():
                if backend.config.database == database:
                    yield from check_declarations(backend.config)


def missing_migration(database: str) -> str | None:
    """Says what is missing and how to add it, or returns None."""
    version = read_state(partial(separate_connection, database)).version
    if version >= newest_version():
        return None
    found = f"version {version} of the schema" if version else "no schema"
    remedy = f"Run '{migrate_command(database)}' or 'pgqueue migrate'."
    if not router.allow_migrate(database, LABEL):
        remedy = f"A router forbids migrating the app {LABEL!r} there: allow it, or run 'pgqueue migrate'."
    return (
        f"Missing migration: database {database!r} has {found} pgqueue; version {newest_version()} is needed. {remedy}"
    )
