"""Reads the OPTIONS of a backend."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any

from django.core.exceptions import ImproperlyConfigured
from django.db import DEFAULT_DB_ALIAS, connections

from ..arguments import as_boolean, as_integer, as_interval, as_text, as_texts, invalid
from ..errors import InvalidArgumentError
from ..times import Duration, to_seconds
from .keys import Template

Reader = Callable[[str, Any], Any]  # checks the value of a setting, whose name comes first, and returns it


@dataclass(frozen=True)
class Uniqueness:
    """The arguments of @unique."""

    latest: bool | None = None
    key: Sequence[str] | None = None
    debounce: Duration | None = None
    max_delay: Duration | None = None


def as_mapping(name: str, value: object) -> Mapping[str, Any]:
    if not isinstance(value, Mapping):
        raise invalid(name, value, "a dict")
    return value


def as_list(name: str, value: object) -> list[object]:
    if not isinstance(value, list | tuple):
        raise invalid(name, value, "a list")
    return list(value)


def read_fields(readers: Mapping[str, Reader], name: str, value: object) -> dict[str, Any]:
    """Returns the settings under lower-case names. None stands for the default."""
    found = {}
    for key, setting in as_mapping(name, value).items():
        if key not in readers:
            raise invalid(f"a key of {name}", key, "one of " + ", ".join(readers))
        found[key.lower()] = None if setting is None else readers[key](f"{name}[{key!r}]", setting)
    return found


def read_each(reader: Reader, name: str, value: object) -> dict[str, Any]:
    items = as_mapping(name, value).items()
    return {as_text(f"a key of {name}", key): reader(f"{name}[{key!r}]", item) for key, item in items}


def read_amount(check: Reader, name: str, value: Any, zero: bool = False) -> Any:
    check(name, value)
    if to_seconds(value) < 0 or not (value or zero):
        raise invalid(name, value, "0 or more" if zero else "positive")
    return value


read_count, read_duration = partial(read_amount, as_integer), partial(read_amount, as_interval)


def read_uniqueness(name: str, value: object) -> Uniqueness:
    found = Uniqueness(**read_fields(UNIQUE, name, {} if value is True else value))
    if found.debounce and not found.latest:
        raise InvalidArgumentError(f"{name}: debounce needs latest")
    if found.max_delay and not (found.debounce and to_seconds(found.debounce) <= to_seconds(found.max_delay)):
        raise InvalidArgumentError(f"{name}: max_delay needs a debounce that is no longer")
    return found


def read_schedule(name: str, value: object) -> dict[str, Any]:
    found = read_fields(SCHEDULE, name, value)
    if not found.get("task") or bool(found.get("cron")) == bool(found.get("every")):
        raise InvalidArgumentError(f"{name} needs TASK, and either CRON or EVERY")
    return found


def read_limit(name: str, value: object) -> dict[str, Any]:
    found = read_fields(LIMIT, name, value)
    if bool(found.get("rate")) != bool(found.get("per")):
        raise InvalidArgumentError(f"{name} needs both RATE and PER, or neither")
    return found


def read_order(name: str, value: object) -> object:
    if value not in ("strict", "rotate"):
        raise invalid(name, value, "'strict' or 'rotate'")
    return value


UNIQUE: dict[str, Reader] = {
    "LATEST": as_boolean,
    "KEY": as_texts,
    "DEBOUNCE": read_duration,
    "MAX_DELAY": read_duration,
}
LIMIT: dict[str, Reader] = {"CAPACITY": partial(read_count, zero=True), "RATE": read_count, "PER": read_duration}
SCHEDULE: dict[str, Reader] = {
    "TASK": as_text,
    "ARGS": as_list,
    "KWARGS": as_mapping,
    "CRON": as_text,
    "TIME_ZONE": as_text,
    "EVERY": read_duration,
    "CATCH_UP": partial(read_duration, zero=True),
}
# In lower case, the names in POLICY and TASK are arguments of enqueue.
POLICY: dict[str, Reader] = {
    "MAX_ATTEMPTS": read_count,
    "BACKOFF": read_duration,
    "MAX_BACKOFF": read_duration,
    "TIMEOUT": read_duration,
}
TASK: dict[str, Reader] = {
    **POLICY,
    "UNIQUE": read_uniqueness,
    "RESOURCE_KEYS": lambda name, value: [Template(f"an item of {name}", item) for item in as_list(name, value)],
    "SEQUENCE_KEY": Template,
    "CONTINUE_SEQUENCE": as_boolean,
    "FAIRNESS_KEY": Template,
    "EXPIRES_AFTER": read_duration,
}
BACKEND: dict[str, Reader] = {
    "DATABASE": as_text,
    "NAMESPACE": as_text,
    "UNIQUE_TASKS": lambda name, value: as_texts(name, list(value) if isinstance(value, set | frozenset) else value),
    "STRICT_KEYS": as_boolean,
    "TASK_OPTIONS": partial(read_each, partial(read_fields, TASK)),
    "SCHEDULES": partial(read_each, read_schedule),
    "LIMITS": partial(read_each, read_limit),
    "RELEASE": partial(read_amount, partial(as_integer, bits=64)),
    "QUEUE_ORDER": read_order,
    "HOOKS": as_texts,
    **POLICY,
}


class Options:
    def __init__(self, alias: str, options: Any) -> None:
        try:
            found = read_fields(BACKEND, "OPTIONS", options)
            # None is a mistake for these two, such as an unset environment variable.
            self.database = as_text("DATABASE", found.get("database", DEFAULT_DB_ALIAS))
            self.namespace = as_text("NAMESPACE", found.get("namespace", "default"))
        except InvalidArgumentError as error:
            raise ImproperlyConfigured(f"TASKS[{alias!r}]: {error}.") from None
        self.alias = alias
        self.location = self.database, self.namespace
        self.hooks: list[str] = found.get("hooks") or []
        self.unique_tasks: list[str] = found.get("unique_tasks") or []
        self.strict_keys = bool(found.get("strict_keys"))
        self.task_policies: dict[str, dict[str, Any]] = found.get("task_options") or {}
        self.schedules: dict[str, dict[str, Any]] = found.get("schedules") or {}
        self.limits: dict[str, dict[str, Any]] = found.get("limits") or {}
        self.has_declarations = bool(self.schedules or self.limits)
        self.release: int | None = found.get("release")
        self.rotate = found.get("queue_order") != "strict"
        self._policy = {name: value for name, value in found.items() if name.upper() in POLICY}

    @property
    def connection(self) -> Any:
        """This thread's connection to DATABASE."""
        name = self.database
        if name not in connections:
            raise ImproperlyConfigured(f"TASKS[{self.alias!r}] uses the database {name!r}, which is not in DATABASES.")
        if (connection := connections[name]).vendor != "postgresql":
            raise ImproperlyConfigured(f"TASKS[{self.alias!r}] uses the database {name!r}, which is not PostgreSQL.")
        return connection

    def policy(self, path: str) -> dict[str, Any]:
        return self._policy | self.task_policies.get(path, {})
