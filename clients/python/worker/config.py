"""Worker settings."""

import math
import os
from dataclasses import dataclass, field
from typing import Any, TypeVar

from .arguments import as_boolean, invalid
from .caller import default_namespace
from .connector import ConnectParams
from .drivers import DriverName, check_name, env_driver
from .errors import InvalidArgumentError

Number = TypeVar("Number", int, float)


def env_required(name: str) -> str:
    if name not in os.environ:
        raise InvalidArgumentError(f"the environment variable {name} is not set")
    return os.environ[name]


def env_number(name: str, kind: type[Number], default: Number) -> Number:
    try:
        return kind(os.environ.get(name, default))
    except ValueError:
        raise invalid(name, os.environ[name], "an integer" if kind is int else "a number") from None


@dataclass(frozen=True)
class Config:
    """Durations are in seconds."""

    url: str = field(repr=False)
    queues: list[str]
    namespace: str = field(default_factory=default_namespace)
    concurrency: int = 10
    lease: float = 30  # without a heartbeat for this long, other workers reclaim the tasks
    poll: float = 2  # between claims when no notification arrives
    shutdown: float = 20  # for running tasks to finish after stop()
    grace: float = 5  # for a handler to return after it was told to stop
    exit_when_empty: bool = False
    driver: DriverName | None = None  # by default psycopg2 if it is installed, and otherwise psycopg 3
    connect_params: ConnectParams | None = field(default=None, repr=False)
    strict_keys: bool = False  # for the children and other tasks that handlers enqueue

    def __post_init__(self) -> None:
        check_name(self.driver)
        as_boolean("strict_keys", self.strict_keys)
        if isinstance(self.queues, str):
            raise invalid("queues", self.queues, "a list of names")
        if not isinstance(self.concurrency, int) or not 1 <= self.concurrency <= 10000:
            raise invalid("concurrency", self.concurrency, "an integer from 1 to 10000")
        for name in "lease", "poll", "shutdown", "grace":
            seconds = getattr(self, name)
            if not isinstance(seconds, int | float) or not 0 < seconds < math.inf:
                raise invalid(name, seconds, "a positive number of seconds")

    @classmethod
    def from_env(cls, queues: list[str], exit_when_empty: bool = False, **fields: Any) -> "Config":
        """Reads the settings that are not among fields from the environment."""
        settings: dict[str, Any] = dict(
            url=fields["url"] if "url" in fields else env_required("DATABASE_URL"),
            driver=env_driver(),
            queues=queues,
            concurrency=env_number("CONCURRENCY", int, cls.concurrency),
            lease=env_number("LEASE_SECONDS", float, cls.lease),
            poll=env_number("POLL_SECONDS", float, cls.poll),
            shutdown=env_number("SHUTDOWN_SECONDS", float, cls.shutdown),
            grace=env_number("GRACE_SECONDS", float, cls.grace),
            exit_when_empty=exit_when_empty,
        )
        return cls(**settings | fields)
