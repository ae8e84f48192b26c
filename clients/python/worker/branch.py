"""Tells apart the parts of a handler that run concurrently: its threads, or the steps that it awaits."""

import threading
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar

Branch = tuple[object, ...]  # a path: a nested branch begins with the one around it
_awaited: ContextVar[Branch] = ContextVar("pgqueue_branch", default=())


def current() -> Branch:
    return _awaited.get() or (threading.get_ident(),)


def is_nested() -> bool:
    return bool(_awaited.get())


def contains(outer: Branch, inner: Branch) -> bool:
    return inner[: len(outer)] == outer


@contextmanager
def nested() -> Iterator[None]:
    token = _awaited.set((*_awaited.get(), object()))
    try:
        yield
    finally:
        _awaited.reset(token)
