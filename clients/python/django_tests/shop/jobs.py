"""Only the lookup of a task imports this module."""

from api import task


@task
def elsewhere() -> str:
    return "found"
