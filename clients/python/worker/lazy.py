"""Attributes that most tasks never use, and that would cost more to create than the rest of a short task."""

from collections.abc import Callable
from typing import Any, Generic, TypeVar

T = TypeVar("T")


class lazy(Generic[T]):
    """Like functools.cached_property, except that threads which race for the first value all get the same one."""

    def __init__(self, create: Callable[[Any], T]) -> None:
        self._create = create

    def __get__(self, instance: object, owner: type | None = None) -> T:
        if instance is None:
            return self  # type: ignore[return-value]
        value: T = vars(instance).setdefault(self._create.__name__, self._create(instance))
        return value
