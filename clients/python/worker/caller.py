"""Tells the package's functions which handler has called them."""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass


@dataclass
class Caller:
    """The task whose handler makes a call, and the settings of its worker."""

    id: str
    name: str
    namespace: str
    strict_keys: bool
    has_enqueued: bool = False


current_caller: ContextVar[Caller | None] = ContextVar("pgqueue_caller", default=None)


@contextmanager
def calling(caller: Caller) -> Iterator[None]:
    token = current_caller.set(caller)
    try:
        yield
    finally:
        current_caller.reset(token)


def note_enqueue() -> None:
    if caller := current_caller.get():
        caller.has_enqueued = True


def default_namespace() -> str:
    """The namespace of a worker that names none."""
    return os.environ.get("PGQUEUE_NAMESPACE", "default")


def callers_namespace() -> str | None:
    """The namespace of a call that names none."""
    return caller.namespace if (caller := current_caller.get()) else os.environ.get("PGQUEUE_NAMESPACE")
