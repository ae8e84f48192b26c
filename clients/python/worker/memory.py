"""The steps, signals and children of one task in memory. Each method _NAME stands in for the SQL function NAME."""

import itertools
import threading
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from types import SimpleNamespace as Row
from typing import Any, NoReturn
from uuid import uuid4

from . import branch
from .child import Status
from .completion import check_transaction
from .drivers import Cursor
from .errors import Discard, InvalidArgumentError, Snooze, Stopped
from .lent_transaction import LentTransaction
from .session import Operation
from .values import dumps, loads
from .writer import Recorded


@dataclass
class SpawnedChild:
    task_name: str
    payload: Any
    options: dict[str, Any]  # as pgqueue.enqueue_many takes them
    id: str = field(default_factory=lambda: str(uuid4()))
    status: Status = "READY"
    result: Any = None
    error: str | None = None


class RecordingCursor:
    def __init__(self) -> None:
        self.statements: list[tuple[Any, Any]] = []

    def execute(self, sql: Any, params: Any = None) -> None:
        self.statements.append((sql, params))

    def executemany(self, sql: Any, rows: Iterable[Any]) -> None:
        self.statements += [(sql, row) for row in rows]

    def __getattr__(self, name: str) -> NoReturn:
        raise AttributeError(f"this cursor only records statements: for {name}, pass a cursor or a mock to TestTask")


class MemoryStore:
    def __init__(self, cursor: Cursor, max_attempts: int) -> None:
        self.now = 0.0
        self.attempt, self.max_attempts = 1, max_attempts
        self.steps: dict[str, dict[str, Any]] = {}
        self.signals: dict[str, Any] = {}  # in the order of sending
        self.children: dict[str, list[SpawnedChild]] = {}
        self.finished: list[SpawnedChild] = []  # in the order of finishing
        self.statements: list[tuple[Any, Any]] = []
        self.usage: dict[str, int] = {}
        self.progress: str | None = None
        self.result: str | None = None
        self._cursor, self._generation = cursor, str(uuid4())
        self._open: list[branch.Branch] = []
        self._decide: dict[str, Callable[[], dict[str, Any] | None]] = {}  # for each wait
        self._positions = itertools.count(1)
        self._lock = threading.Lock()

    def call(self, function: str, args: dict[str, object], columns: str = "r") -> Any:
        with self._lock:
            return getattr(self, "_" + function)(**args)

    def complete(self, db: object, result: str | None) -> Operation[bool]:
        if outside := not self.in_transaction():
            check_transaction(db)
        self._complete(result)
        yield from ()
        return outside

    @contextmanager
    def transaction(self) -> Iterator[Cursor]:
        before, recorder, owner = (self.progress, self.result), RecordingCursor(), branch.current()
        self._open.append(owner)
        try:
            cursor = recorder if self._cursor is None else self._cursor
            with LentTransaction().guarding_stand_in(cursor):
                yield cursor
            self.statements += recorder.statements
        except BaseException:
            self.progress, self.result = before
            raise
        finally:
            self._open.remove(owner)

    def connection(self) -> None:
        return None

    def in_transaction(self) -> bool:
        return any(branch.contains(owner, branch.current()) for owner in list(self._open))

    def record(self, result: str | None, error: BaseException | None) -> Recorded:
        if error is None:
            self._complete(result)
            return "SUCCESSFUL", None
        if isinstance(error, Discard):
            return "DISCARDED", error
        if not isinstance(error, Snooze):
            self.attempt += 1
        return "READY" if self.attempt <= self.max_attempts else "FAILED", error

    def stop(self, reason: Stopped) -> None:
        """No call blocks, so there is nothing to interrupt."""

    def settle(self) -> None:
        """Ends the waits whose condition is met or whose deadline has passed."""
        for name in sorted(self._decide, key=lambda name: self.steps[name]["deadline"]):
            if self.steps[name]["state"] == "WAITING" and (outcome := self._decide[name]()):
                self.steps[name] |= outcome | {"position": next(self._positions)}

    def _save(self, name: str, **step: object) -> None:
        self.steps[name] = step | {"position": next(self._positions)}

    def _guard(self) -> None:
        """No other worker can take the task."""

    def _complete(self, result: str | None) -> None:
        self.result = result

    def _report_usage(self, usage: str) -> None:
        self.usage |= loads(usage)

    def _set_progress(self, progress: str) -> Row:
        self.progress = progress
        return Row(r="OK")

    def _get_checkpoint(self, errors: bool = False) -> Row:
        last = {"position": next(self._positions)}  # settle() has ended the waits that can end, so the others are equal
        steps = {name: step | last if step["state"] == "WAITING" else step for name, step in self.steps.items()}
        return Row(generation=self._generation, steps=dumps(steps), progress=self.progress)

    def _save_step(self, name: str, result: str) -> Row:
        self._save(name, kind="STEP", state="DONE", result=loads(result))
        return Row(created=True, result=result)

    def _save_step_error(self, name: str, error: str) -> None:
        self._save(name, kind="STEP", state="FAILED", result=loads(error))

    def _delete_step_errors(self, names: list[str]) -> None:
        for name in names:
            step = self.steps[name]
            if step["state"] == "FAILED":
                del self.steps[name]
            elif step["kind"] == "CHILD_WAIT":
                step["state"] = "WAITING"
                del self._decide[name]

    def _sleep(self, name: str, duration: str) -> Row:
        return self._wait(name, {"kind": "SLEEP"}, duration, lambda late: {"state": "DONE"} if late else None)

    def _await_signal(self, name: str, timeout: str, signals: list[str] | None = None) -> Row:
        def decide(late: bool) -> dict[str, Any] | None:
            for signal, value in self.signals.items():
                if signal in (signals or [name]):
                    return {"state": "DONE", "result": value, **({"signals": [signal]} if signals else {})}
            return {"state": "TIMED_OUT"} if late else None

        return self._wait(name, {"kind": "SIGNAL", **({"signals": signals} if signals else {})}, timeout, decide)

    _await_any_signal = _await_signal

    def _spawn_children(self, name: str, items: str) -> Row:
        children = [SpawnedChild(i.pop("task_name"), i.pop("payload", None), i) for i in loads(items)]
        if any(child.options.get("delay", "").startswith("-") for child in children):
            raise InvalidArgumentError("the delay of a child must not be negative")
        self.children[name] = children
        self._save(name, kind="CHILDREN", state="DONE", result=[child.id for child in children])
        return Row(ids=dumps(self.steps[name]["result"]), warnings="[]")

    def _await_children(self, name: str, children: str, until: str, timeout: str) -> Row:
        def decide(late: bool) -> dict[str, Any] | None:
            spawned = {child.id: child for child in self.children[children]}
            finished = [child for child in self.finished if child.id in spawned]
            wanted = [c for c in finished if until == "FIRST" or (until, c.status) == ("FIRST_SUCCESS", "SUCCESSFUL")]
            done = wanted or len(finished) == len(spawned)
            if not done and not late:
                return None
            rows = [
                {**vars(child), "ordinal": i, "task_id": child.id, "first": child in wanted[:1], "result_lost": False}
                for i, child in enumerate(spawned.values(), 1)
            ]
            return {"state": "DONE" if done else "TIMED_OUT", "children": rows}

        return self._wait(name, {"kind": "CHILD_WAIT"}, timeout, decide)

    def _list_children(self, as_of: str) -> Row:
        return Row(children=dumps(self.steps[as_of]["children"]))

    def _wait(
        self, name: str, new: dict[str, Any], length: str, decide: Callable[[bool], dict[str, Any] | None]
    ) -> Row:
        deadline = self.now + float(length.removesuffix(" s"))
        step = self.steps.setdefault(name, {**new, "state": "WAITING", "result": None, "deadline": deadline})
        self._decide[name] = lambda: decide(self.now >= step["deadline"])
        self.settle()
        wait = {"state": step["state"], "value": step["result"], "signal": step.get("signals", [name])[0]}
        return Row(wait=dumps(wait), delay=step["deadline"] - self.now)
