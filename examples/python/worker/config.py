"""Worker settings."""

import math
import os
from dataclasses import dataclass, field


@dataclass(frozen=True)
class Config:
    """Durations are in seconds."""

    url: str = field(repr=False)
    queues: list[str]
    namespace: str = "default"
    concurrency: int = 10
    lease: float = 30  # without a heartbeat for this long, other workers reclaim the tasks
    poll: float = 2  # between claims when no notification arrives
    shutdown: float = 20  # for running tasks to finish after stop()
    grace: float = 5  # for a handler to return after it was told to stop
    exit_when_empty: bool = False

    def __post_init__(self) -> None:
        if not 1 <= self.concurrency <= 10000:
            raise ValueError("concurrency must be from 1 to 10000")
        for name in "lease", "poll", "shutdown", "grace":
            if not 0 < getattr(self, name) < math.inf:
                raise ValueError(f"{name} must be a positive number of seconds")

    @classmethod
    def from_env(cls, queues: list[str], exit_when_empty: bool = False) -> "Config":
        env = os.environ
        return cls(
            url=env["DATABASE_URL"],
            queues=queues,
            namespace=env.get("PGQUEUE_NAMESPACE", cls.namespace),
            concurrency=int(env.get("CONCURRENCY", cls.concurrency)),
            lease=float(env.get("LEASE_SECONDS", cls.lease)),
            poll=float(env.get("POLL_SECONDS", cls.poll)),
            shutdown=float(env.get("SHUTDOWN_SECONDS", cls.shutdown)),
            grace=float(env.get("GRACE_SECONDS", cls.grace)),
            exit_when_empty=exit_when_empty,
        )
