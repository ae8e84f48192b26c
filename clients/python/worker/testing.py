"""Runs a handler, with its steps, without a database."""

import asyncio
import time
from collections.abc import Iterable
from dataclasses import dataclass
from types import SimpleNamespace
from typing import Any, Literal
from uuid import uuid4

from .aio import AsyncHandler
from .arguments import as_boolean, as_json, as_sent_json, as_step_name
from .caller import default_namespace
from .child import Status
from .config import Config
from .drivers import Cursor
from .errors import InvalidStateError, Snooze
from .loop import Loop, in_thread
from .memory import MemoryStore, SpawnedChild
from .task import Handler, Hook, Task
from .times import Duration, to_seconds
from .values import loads

__all__ = ["Run", "SpawnedChild", "TestTask"]


@dataclass(frozen=True)
class Run:
    status: Status  # READY after a suspension, a snooze, or a failure with attempts left
    result: Any = None
    error: BaseException | None = None
    waiting_for: tuple[str, ...] = ()  # the names of the open sleeps and waits


class Attempt(Task):
    def _has_resource_key(self, key: str) -> bool:
        """A TestTask has no keys, and records the usage of any."""
        return True

    def _is_completed(self, failed: bool) -> bool:
        """Nothing was sent, so only an error shows that the application's transaction has rolled back."""
        return not failed


class TestTask:
    """A task whose steps are kept in memory between runs. Its clock moves only with advance().

    Transactions get cursor if there is one, and otherwise a cursor that records the committed statements.
    """

    __test__ = False  # for pytest

    def __init__(
        self,
        handler: Handler | AsyncHandler,
        payload: object = None,
        *,
        name: str = "test",
        metadata: object = None,
        max_attempts: int = 10,
        cursor: Cursor = None,
        hooks: Iterable[Hook] = (),
        strict_keys: bool = False,
    ) -> None:
        self._handler, self._hooks, self._store = handler, list(hooks), MemoryStore(cursor, max_attempts)
        self._strict_keys = as_boolean("strict_keys", strict_keys)
        self.status: Status = "READY"
        self.statements, self.children, self.usage = self._store.statements, self._store.children, self._store.usage
        self._row = SimpleNamespace(
            id=str(uuid4()),
            name=name,
            queue="default",
            payload=as_sent_json("payload", payload),
            metadata=as_sent_json("metadata", metadata),
            max_attempts=max_attempts,
            priority=0,
            lease_number=0,
            created_at=time.time(),
            **dict.fromkeys(["resource_keys", "timeout", "fence", "scheduled_at"]),
        )

    @property
    def progress(self) -> Any:
        return loads(self._store.progress)

    def run(self) -> Run:
        """Runs the handler once, whether or not the task is due."""
        loop = Loop()
        try:
            return self._run(loop)
        finally:
            loop.close(Config.grace)

    async def run_async(self) -> Run:
        """Like run, with an async handler on the caller's event loop."""
        loop = Loop(asyncio.get_running_loop())
        return await in_thread(lambda: self._run(loop))

    def advance(self, duration: Duration) -> None:
        self._store.now += to_seconds(duration)
        self._store.settle()

    def send_signal(self, name: str, value: object = None) -> Literal["SENT", "DUPLICATE", "TOO_LATE"]:
        if as_step_name("name", name) in self._store.signals:
            return "DUPLICATE"
        if self.status != "READY" or self._store.steps.get(name, {}).get("state") == "TIMED_OUT":
            return "TOO_LATE"
        self._store.signals[name] = loads(as_sent_json("value", value))
        self._store.settle()
        return "SENT"

    def finish_child(self, step: str, index: int, result: object = None, *, error: str | None = None) -> None:
        """Makes a child SUCCESSFUL or, with an error, FAILED. Finishing it again stands for a retry."""
        child = self.children[step][index]
        child.result, child.error = loads(as_json("result", result)), error
        child.status = "SUCCESSFUL" if error is None else "FAILED"
        self._store.finished = [*(other for other in self._store.finished if other is not child), child]
        self._store.settle()

    def _run(self, loop: Loop) -> Run:
        if self.status != "READY":
            raise InvalidStateError(f"the task is already {self.status}")
        row, store = self._row, self._store
        row.lease_number, row.attempt = row.lease_number + 1, store.attempt
        row.run_after = row.claimed_at = row.created_at + store.now
        attempt = Attempt(row, default_namespace(), "test", store, loop, self._strict_keys)
        recorded = attempt.run(self._handler, self._hooks)
        assert recorded  # only a worker can lose a task
        self.status, error = recorded
        if isinstance(error, Snooze):
            return Run(self.status, waiting_for=tuple(n for n, s in store.steps.items() if s["state"] == "WAITING"))
        return Run(self.status, loads(store.result) if self.status == "SUCCESSFUL" else None, error)
