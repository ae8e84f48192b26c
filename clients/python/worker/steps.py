"""Steps, sleeps and waits for signals, which survive the end of a run."""

import builtins
import inspect
import logging
import math
import threading
from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager, contextmanager, suppress
from dataclasses import dataclass
from datetime import timedelta
from typing import Any, Protocol
from uuid import UUID, uuid5

from . import branch, error_copy
from .arguments import as_interval, as_json, as_step_name, as_texts, as_value, invalid
from .caller import Caller
from .children import Children
from .drivers import Cursor
from .envelope import leave_if_encrypted
from .errors import (
    Discard,
    InvalidArgumentError,
    SignalTimeout,
    Snooze,
    Stopped,
    Suspended,
    is_bad_value,
    is_transient,
    sqlstate,
)
from .key_checks import KeyChecks
from .notices import relay_once
from .outcome import UnstorableResult, note_kept_steps
from .request import Request, as_items
from .store import Store
from .times import Duration, to_seconds
from .turns import postponed
from .values import loads

log = logging.getLogger("pgqueue")
GROUP: Any = getattr(builtins, "BaseExceptionGroup", ())  # new in Python 3.11
MAX_STEPS = 1000  # the database's limit, checked before a step has any effect
SPAWNED = """json_agg(task_id order by ordinal)::text as ids,
    json_agg(distinct error_detail ->> 'warning')::text as warnings"""
MAX_CHILDREN_NAME = 175  # bytes, which leaves room for the names of the waits
WAIT_COLUMNS = "to_jsonb(r)::text as wait, extract(epoch from delay) as delay"
MAX_REFUSALS = 1000  # calls after the end of a run, before the handler counts as being in an endless loop


class Host(Protocol):
    """The task that the steps belong to."""

    id: str
    name: str
    reason: Stopped | None
    _caller: Caller
    _store: Store

    def check(self) -> None: ...

    def stop(self, reason: Stopped) -> None: ...

    def _call(self, function: str, args: dict[str, object], columns: str = "r") -> Any: ...

    def _transaction(self) -> AbstractContextManager[Cursor]: ...


class AlreadySaved(Exception):
    """Rolls back the transaction of a step that an earlier run has committed in the meantime."""


@dataclass(eq=False)
class Failure:
    """The error of a step. It is stored before the next step or wait, and deleted if the handler ends with it."""

    name: str
    error: Exception
    unsaved: str | None = None  # its JSON, until that is stored
    replayed: bool = False


@dataclass
class Step:
    """Lets sync and async handlers share the code around a step. Unless it is saved, they call its function."""

    argument: Any = None
    result: Any = None
    saved: Any = None  # what an earlier run has stored


class Steps:
    """Steps, sleeps and waits share their names, and each name can be used once in a run."""

    def __init__(self, task: Host) -> None:
        self._task = task
        self._lock = threading.RLock()
        self._generation: UUID | None = None  # None until the checkpoint is loaded
        self._saved: dict[str, Any] = {}
        self._used: set[str] = set()
        self._failures: list[Failure] = []
        self._notices: list[Exception] = []  # what steps and waits have raised besides failures
        self._delays: dict[branch.Branch, float] = {}  # of each branch that is suspended
        self._failed_waits: dict[str, Exception] = {}  # for children, since the last step began
        self._halted: BaseException | None = None
        self._refusals = 0

    def run(self, name: str, function: Callable[[str], object]) -> Any:
        """Returns the step's stored result, or calls function and stores its result as JSON.

        function runs at least once. It gets an idempotency key that is the same on every attempt.
        """
        with self._run(name) as step:
            if not step.saved:
                step.result = function(step.argument)
        return self._result(name, step)

    def transaction(self, name: str, function: Callable[[Cursor], object]) -> Any:
        """Like run, but the step commits with function's writes to the cursor, which so happen exactly once."""
        with self._transaction(name) as step:
            if not step.saved:
                result = function(step.argument)
                step.result = None if result is step.argument else result  # psycopg 3's execute returns the cursor
        return self._result(name, step)

    def spawn(self, name: str, requests: Iterable[Request]) -> Children:
        """Enqueues up to 10,000 child tasks exactly once. Later runs get the same children, whatever they pass."""
        with self._halting():
            if len((name := as_step_name("name", name)).encode()) > MAX_CHILDREN_NAME:
                raise invalid("name", name, f"at most {MAX_CHILDREN_NAME} bytes")
        if saved := self._begin(name, "CHILDREN"):
            return Children(name, self._replay(name, saved), self._await_children, self._wait_failed)
        with self._recording(name):
            items = as_items(requests, KeyChecks(self._task._caller.strict_keys))
            args: dict[str, object] = {"name": name, "items": as_json("requests", items)}
        try:
            row = self._task._call("spawn_children", args, SPAWNED)
        except BaseException as error:
            # The handler may run a fallback only if it is certain that there are no children.
            rejected = is_bad_value(error) or "PQ001" <= sqlstate(error) <= "PQ007"
            with self._recording(name) if rejected else self._halting():
                raise
        for warning in filter(None, loads(row.warnings) or []):
            relay_once(warning)
        return Children(name, loads(row.ids) or [], self._await_children, self._wait_failed)

    @contextmanager
    def _run(self, name: str) -> Iterator[Step]:
        if saved := self._begin(name, "STEP"):
            yield Step(saved=saved)
            return
        assert self._generation
        with self._recording(name):
            yield (step := Step(str(uuid5(self._generation, name))))
        if self._suspended_here():  # the function has caught the suspension of a wait inside it
            self._check()
        with self._halting(name):
            step.result = loads(self._save(name, step.result).result)

    @contextmanager
    def _transaction(self, name: str) -> Iterator[Step]:
        if saved := self._begin(name, "STEP"):
            yield Step(saved=saved)
            return
        phase = "begin"
        try:
            with suppress(AlreadySaved), self._task._transaction() as cursor:
                phase = "function"
                yield (step := Step(cursor))
                phase = "save"
                self._check_halted()
                if not self._task._store.in_transaction():
                    raise RuntimeError(f"step {name!r} has ended its transaction, which it must leave open")
                row = self._save(name, step.result)
                if not row.created:
                    raise AlreadySaved
                phase = "commit"
        except BaseException as error:
            # A commit can be rejected because of the function's writes, as by a deferred constraint.
            failed = phase == "function" or (phase == "commit" and not is_transient(error))
            with self._recording(name) if failed else self._halting(name):
                raise
        step.result = loads(row.result)

    def sleep(self, name: str, duration: Duration) -> None:
        """Returns once duration has passed since the task first got here. Until then it suspends the task."""
        self._wait("sleep", name, duration)

    def await_signal(self, name: str, timeout: Duration) -> Any:
        """Returns the signal's value, and suspends the task until then. After SignalTimeout, senders get TOO_LATE."""
        return self._wait("await_signal", name, timeout)[1]

    def await_any_signal(self, name: str, timeout: Duration, signals: list[str] | tuple[str, ...]) -> tuple[str, Any]:
        """Returns the name and value of the earliest of 1 to 100 signals. SignalTimeout leaves them open."""
        with self._halting():
            signals = as_texts("signals", signals)
        return self._wait("await_any_signal", name, timeout, signals)

    def _wait(self, function: str, name: str, length: Duration, signals: list[str] | None = None) -> tuple[str, Any]:
        kind, argument = ("SLEEP", "duration") if function == "sleep" else ("SIGNAL", "timeout")
        args: dict[str, object] = {"name": name, argument: self._length(argument, length)}
        if signals is not None:
            args["signals"] = signals
        wait = self._begin(name, kind, any_signal=signals is not None)
        if wait and wait["state"] != "WAITING":
            wait = {"state": wait["state"], "value": wait["result"], "signal": wait.get("signals", [name])[0]}
        else:
            wait = self._suspend_until(function, args)
        if wait["state"] == "TIMED_OUT":
            timeout = SignalTimeout(f"timed out waiting for a signal: {name!r}")
            self._notices.append(timeout)
            raise timeout
        return wait.get("signal", name), wait["value"]

    def _await_children(
        self, name: str, step: str, until: str, timeout: Duration, count: int
    ) -> tuple[bool, list[Any]]:
        """Returns whether the wait has timed out, and the children as they were at its end."""
        length = self._length("timeout", timeout)
        wait = self._begin(name, "CHILD_WAIT")
        if not wait or wait["state"] == "WAITING":
            args: dict[str, object] = {"name": name, "children": step, "until": until, "timeout": length}
            wait = self._suspend_until("await_children", args)
        with self._halting():
            row = self._task._call("list_children", {"as_of": name}, "json_agg(r order by ordinal)::text as children")
            if len(children := loads(row.children) or []) != count:
                raise RuntimeError(f"found {len(children)} of the {count} children of step {step!r}")
        return wait["state"] == "TIMED_OUT", children

    def _wait_failed(self, name: str, error: Exception) -> None:
        with self._lock:
            self._notices.append(error)
            self._failed_waits[name] = error

    def _length(self, argument: str, length: Duration) -> str:
        if isinstance(length, int | float | timedelta) and to_seconds(length) < 0:
            length = 0
        with self._halting():
            return as_interval(argument, length)

    def _suspend_until(self, function: str, args: dict[str, object]) -> Any:
        with self._halting():
            row = self._task._call(function, args, WAIT_COLUMNS)
            wait = loads(row.wait)
        if wait["state"] == "WAITING":
            with self._lock:
                postponed.get(self._delays)[branch.current()] = float(row.delay)
            raise Suspended(f"suspended at {args['name']!r}")
        return wait

    def _suspended_here(self) -> bool:
        return any(branch.contains(branch.current(), suspended) for suspended in list(self._delays))

    def _begin(self, name: str, kind: str, any_signal: bool = False) -> Any:
        """Reserves a name, and returns what earlier runs stored under it, or None."""
        with self._lock:
            self._check()
            if has_effect := kind in ("STEP", "CHILDREN"):
                self._failed_waits.clear()
            with self._halting():
                as_step_name("name", name)
                if self._task._store.in_transaction():
                    raise InvalidArgumentError(f"{name!r} cannot start inside a transaction of this task")
                if name in self._used:
                    raise InvalidArgumentError(f"name {name!r} is used twice in one attempt; in a loop, add the index")
                self._task.check()
                self._load()
                saved = self._saved.get(name)
                self._used.add(name)
                if not saved:
                    if len(self._used | self._saved.keys()) > MAX_STEPS:
                        raise InvalidArgumentError(f"a task can have at most {MAX_STEPS} steps")
                elif saved["state"] == "FAILED":
                    saved = saved if has_effect else None  # new code may use the name for a wait
                elif (saved["kind"], "signals" in saved) != (kind, any_signal):
                    raise InvalidArgumentError(f"name {name!r} is already used by another kind of step or wait")
                self._save_failures()
                self._task.check()
                return saved

    def _load(self) -> None:
        if not self._generation:
            row = self._task._call("get_checkpoint", {"errors": True}, "generation::text, steps::text")
            self._saved, self._generation = loads(row.steps), UUID(row.generation)
            for step in self._saved.values():
                leave_if_encrypted(step["result"])

    def _prepare(self) -> None:
        """Loads the checkpoint for _position, before any step begins."""
        with self._lock:
            self._check()
            with self._halting():
                self._task.check()
                self._load()

    def _position(self, name: str) -> float:
        """What earlier runs have stored comes first, in the order in which it ended."""
        saved = self._saved.get(name) if isinstance(name, str) else None  # _begin rejects other names
        return float(saved["position"]) if saved else math.inf

    def _result(self, name: str, step: Step) -> Any:
        return self._replay(name, step.saved) if step.saved else step.result

    def _replay(self, name: str, saved: Any) -> Any:
        if saved["state"] != "FAILED":
            return saved["result"]
        error = error_copy.load(saved["result"])
        self._failures.append(Failure(name, error, replayed=True))
        raise error

    def _save(self, name: str, result: object) -> Any:
        if inspect.iscoroutine(result):
            result.close()
            raise TypeError(f"step {name!r} did not run: outside an async handler, async functions are not supported")
        args: dict[str, object] = {"name": name, "result": as_value("result", result)}
        return self._task._call("save_step", args, "created, result::text")

    def _save_failures(self) -> None:
        for failure in self._failures:
            if failure.unsaved:
                self._task._call("save_step_error", {"name": failure.name, "error": failure.unsaved})
                failure.unsaved = None

    @contextmanager
    def _recording(self, name: str) -> Iterator[None]:
        """Notes the error of a step's function, unless that was only interrupted or asks to run again."""
        try:
            yield
        except BaseException as error:
            with self._halting():
                self._task.check()
                if isinstance(error, Snooze):
                    self._notices.append(error)
                elif isinstance(error, Exception) and not self._suspended_here():
                    self._failures.append(Failure(name, error, as_json("error", error_copy.dump(error))))
            raise

    @contextmanager
    def _halting(self, finished_step: str | None = None) -> Iterator[None]:
        """Makes an error end the run even if it is caught: the handler could mistake it for the step's own."""
        try:
            yield
        except BaseException as error:
            with self._lock:
                if finished_step and is_bad_value(error):
                    self._halted = UnstorableResult(f"step {finished_step!r}", error)
                    raise self._halted from error
                if self._halted is None:
                    self._halted = error
            raise

    def _check_halted(self) -> None:
        if self._halted is not None:
            raise Stopped(f"the run has ended: {self._halted}") from self._halted

    def _check(self) -> None:
        """Keeps a handler that has caught the end of its run from having further effects."""
        if self._halted is not None or self._delays:
            self._refusals += 1
            if self._refusals > MAX_REFUSALS:
                self._task.stop(Stopped("the handler keeps catching the end of its run: catch only Exception"))
        self._check_halted()
        if self._delays:
            raise Suspended("the task is suspended")

    def _is_reaction(self, error: BaseException) -> bool:
        """Whether error is the handler's own, and follows a step's error that is not stored yet."""
        failures, raised = list(self._failures), causes(error)
        return any(f.unsaved for f in failures) and not any(f.error is e for f in failures for e in raised)

    def _finish(self, error: BaseException | None) -> BaseException | None:
        """Returns the outcome of a handler that has ended with error, and decides which failed steps run again."""
        with self._lock:
            if self._halted is not None:
                return self._halted
            raised = causes(error)
            reported = [failure for failure in self._failures if any(failure.error is e for e in raised)]
            if self._delays and not reported:
                try:
                    self._save_failures()
                except BaseException as unsaved:
                    return unsaved
                return Snooze(min(self._delays.values()))
            if not isinstance(error, Exception) or self._task.reason:
                return error
            own = not reported and not any(notice is e for notice in self._notices for e in raised)
            # Reopens the waits, so that retrying a child and then the parent repairs both.
            if waits := [name for name, cause in self._failed_waits.items() if own or cause in raised]:
                self._delete_errors(waits)
            if own:
                note_kept_steps(self._task.name, error, [f.name for f in self._failures if not f.unsaved])
            names = [failure.name for failure in reported if not failure.unsaved]
            # If no step has failed in this run, the stored error has already cost an attempt or been handled.
            only_replayed = all(failure.replayed for failure in self._failures)
            if names and self._delete_errors(names) and only_replayed and not isinstance(error, Discard | Snooze):
                return Snooze(0)
            return error

    def _delete_errors(self, names: list[str]) -> bool:
        try:
            self._task._call("delete_step_errors", {"names": names})
        except BaseException as error:  # the next run gets the errors again, and deletes them then
            log.warning("task %s: delete_step_errors: %s", self._task.id, error)
            return False
        return True


def causes(error: BaseException | None) -> list[BaseException]:
    """Returns error and those that it wraps. __context__ does not count: a fallback runs inside an except clause."""
    found: list[BaseException] = []
    pending = [error]
    while pending:
        if isinstance(error := pending.pop(), BaseException) and not any(error is known for known in found):
            found.append(error)
            pending.append(error.__cause__)
            if isinstance(error, GROUP):
                pending += error.exceptions
    return found
