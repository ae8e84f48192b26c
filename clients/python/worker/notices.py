"""Warnings about a mistake that would otherwise be repeated for every task."""

import logging
from functools import lru_cache

log = logging.getLogger("pgqueue")


@lru_cache(maxsize=4096)
def warn_once(task_name: str, problem: str) -> None:
    log.warning("task type %r: %s", task_name, problem)


@lru_cache(maxsize=4096)
def relay_once(warning: str) -> None:
    """Logs a warning that the database has returned in a receipt."""
    log.warning("%s", warning)
