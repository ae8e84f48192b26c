"""Steps, sleeps and waits for signals, which survive the end of a run."""

import builtins
import inspect
import json
import logging
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any
from uuid import UUID, uuid5

from psycopg2.extensions import TRANSACTION_STATUS_IDLE
from psycopg2.extensions import cursor as Cursor

from . import error_copy
from .arguments import as_interval, as_json, as_step_name, as_texts
from .errors import Discard, InvalidArgumentError, SignalTimeout, Snooze, Stopped, Suspended, is_bad_value, is_transient
from .times import Duration, to_seconds

if TYPE_CHECKING:
    from .task import Task

log = logging.getLogger("pgqueue")
GROUP: Any = getattr(builtins, "BaseExceptionGroup", ())  # new in Python 3.11
MAX_STEPS = 1000  # the database's limit, checked before a step has any effect
MAX_REFUSALS = 1000  # calls after the end of a run, before the handler counts as being in an endless loop


@dataclass(eq=False)
class Failure:
    """The error of a step. It is stored before the next step or wait, and deleted if the handler ends with it."""

    name: str
    error: Exception
    unsaved: str | None = None  # its JSON, until that is stored
    replayed: bool = False


class Steps:
    """Steps, sleeps and waits share their names, and each name can be used once in a run."""

    def __init__(self, task: "Task") -> None:
        self._task = task
        self._lock = threading.RLock()
        self._generation: UUID | None = None  # None until the checkpoint is loaded
        self._saved: dict[str, Any] = {}
        self._used: set[str] = set()
        self._failures: list[Failure] = []
        self._notices: list[Exception] = []  # what steps and waits have raised besides failures
        self._delays: dict[int, float] = {}  # by the ID of each thread that is suspended
        self._halted: BaseException | None = None
        self._refusals = 0

    def run(self, name: str, function: Callable[[str], object]) -> Any:
        """Returns the step's stored result, or calls function and stores its result as JSON.

        function runs at least once. It gets an idempotency key that is the same on every attempt.
        """
        if saved := self._begin(name, "STEP"):
            return self._replay(name, saved)
        assert self._generation
        with self._recording(name):
            result = function(str(uuid5(self._generation, name)))
        if threading.get_ident() in self._delays:  # function has caught the suspension of a wait inside it
            self._check()
        with self._halting(name):
            return json.loads(self._save(name, result).result)

    def transaction(self, name: str, function: Callable[[Cursor], object]) -> Any:
        """Like run, but the step commits with function's writes to the cursor, which so happen exactly once."""
        if saved := self._begin(name, "STEP"):
            return self._replay(name, saved)
        phase = "begin"
        try:
            with self._task._transaction() as cursor:
                phase = "function"
                result = function(cursor)
                phase = "save"
                self._check_halted()
                if cursor.connection.get_transaction_status() == TRANSACTION_STATUS_IDLE:
                    raise RuntimeError(f"step {name!r} has ended its transaction, which it must leave open")
                row = self._save(name, result)
                if not row.created:
                    cursor.execute("rollback and chain")
                phase = "commit"
        except BaseException as error:
            # A commit can be rejected because of the function's writes, as by a deferred constraint.
            failed = phase == "function" or (phase == "commit" and not is_transient(error))
            with self._recording(name) if failed else self._halting(name):
                raise
        return json.loads(row.result)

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
        with self._halting():
            text = as_interval(argument, length)
        args: dict[str, object] = {"name": name, argument: text if to_seconds(length) > 0 else "0"}
        if signals is not None:
            args["signals"] = signals
        wait = self._begin(name, kind, any_signal=signals is not None)
        if wait and wait["state"] != "WAITING":
            wait = {"state": wait["state"], "value": wait["result"], "signal": wait.get("signals", [name])[0]}
        else:
            with self._halting():
                row = self._task._call(function, args, "to_jsonb(r)::text as wait, extract(epoch from delay) as delay")
                wait = json.loads(row.wait)
            if wait["state"] == "WAITING":
                with self._lock:
                    self._delays[threading.get_ident()] = float(row.delay)
                raise Suspended(f"suspended at {name!r}")
        if wait["state"] == "TIMED_OUT":
            timeout = SignalTimeout(f"timed out waiting for a signal: {name!r}")
            self._notices.append(timeout)
            raise timeout
        return wait.get("signal", name), wait["value"]

    def _begin(self, name: str, kind: str, any_signal: bool = False) -> Any:
        """Reserves a name, and returns what earlier runs stored under it, or None."""
        with self._lock:
            self._check()
            with self._halting():
                as_step_name("name", name)
                if self._task._connection():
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
                elif saved["state"] == "FAILED" and kind != "STEP":  # new code uses the name for a wait
                    saved = None
                elif (saved["kind"], "signals" in saved) != (kind, any_signal):
                    raise InvalidArgumentError(f"name {name!r} is already used by another kind of step or wait")
                self._save_failures()
                self._task.check()
                return saved

    def _load(self) -> None:
        if not self._generation:
            row = self._task._call("get_checkpoint", {"errors": True}, "generation::text, steps::text")
            self._saved, self._generation = json.loads(row.steps), UUID(row.generation)

    def _replay(self, name: str, saved: Any) -> Any:
        if saved["state"] != "FAILED":
            return saved["result"]
        error = error_copy.load(saved["result"])
        self._failures.append(Failure(name, error, replayed=True))
        raise error

    def _save(self, name: str, result: object) -> Any:
        if inspect.iscoroutine(result):
            result.close()
            raise TypeError(f"step {name!r} did not run: async functions are not supported")
        args: dict[str, object] = {"name": name, "result": as_json("result", result)}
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
                elif isinstance(error, Exception) and threading.get_ident() not in self._delays:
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
                    self._halted = Discard(
                        f"step {finished_step!r} ran, but its result cannot be stored; "
                        f"return a smaller or plainer value, such as an ID: {error}"
                    )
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
            if not reported and not any(notice is e for notice in self._notices for e in raised):
                reported = [failure for failure in self._failures if quotes(error, failure.error)]
                if not reported and not any(quotes(error, notice) for notice in self._notices):
                    # An error of the handler's own, such as "3 of 10 uploads failed", may stand for any failure.
                    if self._failures or any(step["state"] == "FAILED" for step in self._saved.values()):
                        self._delete_errors(None)
                    return error
            names = [failure.name for failure in reported if not failure.unsaved]
            # If no step has failed in this run, the stored error has already cost an attempt or been handled.
            only_replayed = all(failure.replayed for failure in self._failures)
            if names and self._delete_errors(names) and only_replayed and not isinstance(error, Discard | Snooze):
                return Snooze(0)
            return error

    def _delete_errors(self, names: list[str] | None) -> bool:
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


def quotes(error: BaseException, cause: BaseException) -> bool:
    """Whether error includes the message of cause, as after an f-string."""
    message = error_copy.message_of(cause)
    return bool(message) and message in error_copy.message_of(error)
