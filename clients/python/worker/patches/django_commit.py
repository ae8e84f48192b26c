"""Makes the commit of a task's transaction fail if it would roll back. It does not import Django."""

import math
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from ..connection import ROLLED_BACK, Connection
from ..drivers import ABORTED
from ..lent_transaction import LentTransaction

BASE_BACKEND = "django.db.backends.base.base"


@contextmanager
def checked_commit(db: Any, connection: Connection, lent: LentTransaction) -> Iterator[None]:
    """Makes atomic() notice a commit that rolls back. It acts last, after what libraries do before a commit."""
    commit = db._commit
    is_extended = commit.__module__ != BASE_BACKEND  # so it must be the one that commits

    def checked() -> None:
        try:
            check_intact(db)
            with lent.closing() as closing, db.wrap_database_errors:
                if is_extended:
                    connection.query(closing, [], math.inf)
                else:
                    connection.commit(closing)  # the server checks, in case of a query from another thread
        except RuntimeError:
            db._rollback()
            raise
        commit()

    db._commit = checked
    try:
        yield
    finally:
        db._commit = commit


def is_broken(db: Any) -> bool:
    return bool(db.needs_rollback or db.connection.info.transaction_status == ABORTED)


def check_intact(db: Any) -> None:
    if is_broken(db):  # atomic() would roll back without an error
        raise RuntimeError(ROLLED_BACK)
