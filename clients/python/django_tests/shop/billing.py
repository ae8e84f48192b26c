"""Tasks that complete in their own atomic(), or try to end the task's transaction."""

import os
import signal
from contextlib import suppress

from api import task
from django.db import IntegrityError, connection, transaction
from pgqueue.django import current_task

from .models import Order

FAIL_COMMIT = """create temporary table once (n int unique deferrable initially deferred);
    insert into once values (1), (1)"""


@task
def bill(way: str) -> None:
    run = current_task()
    way = way if run.attempt == 1 else "commit"
    with suppress(IntegrityError), transaction.atomic():
        Order.objects.create()
        run.complete(connection)
        match way:
            case "raise":
                raise ValueError("declined")
            case "rollback":
                transaction.set_rollback(True)
            case "failed commit":
                connection.cursor().execute(FAIL_COMMIT)
            case "kill":
                os.kill(os.getpid(), signal.SIGKILL)


@task
def complete_in_autocommit() -> None:
    Order.objects.exists()
    current_task().complete(connection)


@task
def undo_completion() -> None:
    with current_task().transaction():
        Order.objects.create()
        with transaction.atomic():
            current_task().complete(connection)
            transaction.set_rollback(True)


@task
def end_transaction(way: str) -> None:
    def write(_: object) -> None:
        Order.objects.create()
        with suppress(Exception):
            if way.endswith("()"):
                getattr(connection.connection, way[:-2])()
            else:
                connection.cursor().execute(way)
        Order.objects.create()

    with suppress(Exception):
        current_task().steps.transaction("write", write)
