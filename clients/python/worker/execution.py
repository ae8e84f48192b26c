"""Runs claimed tasks: a plain handler in a new thread, and an async one on the event loop."""

import asyncio
import logging
from collections import deque
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import AbstractContextManager, closing
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from .aio import AsyncHandler, is_async
from .caller import calling
from .child import Status
from .cleanup import isolate_task
from .errors import Shutdown, Snooze
from .lease import Lease
from .loop import Job, Loop, spawn
from .patches.names import NameCheck
from .shared_threads import Owner, set_owner
from .store import DatabaseStore
from .task import Ending, Handler, Hook, Task
from .writer import Recorded

log = logging.getLogger("pgqueue")
THREAD_PAUSE = 1  # seconds before the next attempt to start a thread for a task that has run


@dataclass(slots=True)
class Run:
    """A claimed task, until its slot is free again."""

    task: Task
    lease: Lease
    store: DatabaseStore
    owner: Owner
    started: float
    earlier: Iterable[Task] = ()  # runs of the same task that have not left their handlers
    ending: Ending | None = None  # of a handler that has run on the event loop


@dataclass
class Executor:
    handlers: Mapping[str, Handler | AsyncHandler]
    fallback: Handler | AsyncHandler | None
    hooks: Sequence[Hook]
    on_outcome: Callable[[Task, Status, BaseException | None], object] | None
    scope: Callable[[Task, Owner], AbstractContextManager[None]]  # surrounds what a task does in its thread
    free_slot: Callable[[Run, Recorded | None], None]
    _names: NameCheck = field(default_factory=NameCheck)

    def check_libraries(self) -> None:
        self._names.run()

    def start(self, runs: deque[Run], loop: Loop) -> None:
        """Removes the runs that it has started. It fails if the process is out of threads."""
        jobs: list[Job] = []
        try:
            while runs:
                run = runs[0]
                handler: Any = self.handlers.get(run.task.name, self.fallback)
                if self.hooks or run.earlier or not is_async(handler):  # a hook may block
                    spawn(self._execute, run, handler)
                else:
                    if not jobs:
                        loop.get()  # it may have to start a thread
                        self.check_libraries()
                        isolate_task()
                    run.task._awaiting = True
                    jobs.append((self._await_handler(run, handler), partial(self._on_job_done, run)))
                runs.popleft()
        finally:
            if jobs:
                loop.start(jobs)

    def _execute(self, run: Run, handler: Any = None) -> None:
        """Runs in a new thread: the whole task, or what is left of it after its handler has run on the event loop."""
        task, recorded = run.task, None
        try:
            for earlier in run.earlier:
                task._follow(earlier)
            self.check_libraries()
            isolate_task()
            with closing(run.store), self.scope(task, run.owner):
                if recorded := task._resume(run.ending) if run.ending else task.run(handler, self.hooks):
                    self._report(task, *recorded)
                elif isinstance(task.reason, Shutdown):
                    run.lease.unfinished.append((task.id, task.lease_number))
        except BaseException:
            run.lease.unfinished.append((task.id, task.lease_number))
            run.lease.retire()  # no outcome was recorded
            recorded = None
            raise
        finally:
            task.returned = True
            self.free_slot(run, recorded)

    def _report(self, task: Task, status: Status, error: BaseException | None) -> None:
        try:
            if self.on_outcome and not isinstance(error, Snooze):
                with calling(task._caller):
                    self.on_outcome(task, status, error)
        except Exception:
            log.exception("task %s: on_outcome failed", task.id)

    async def _await_handler(self, run: Run, handler: AsyncHandler) -> None:
        set_owner(run.owner)
        run.ending = await run.task._handle_async(handler)
        if not isinstance(run.ending[1], asyncio.CancelledError):
            self._leave_loop(run, run.ending)

    def _on_job_done(self, run: Run, _: object) -> None:
        """Ends a cancelled run. Only by now is it known whether the application has also cancelled the worker."""
        if run.ending is None or isinstance(run.ending[1], asyncio.CancelledError):
            run.task._note_cancellation()
            self._leave_loop(run, run.ending or (None, asyncio.CancelledError()))

    def _leave_loop(self, run: Run, ending: Ending) -> None:
        """What could block the event loop, such as logging a failure, gets a thread."""
        task, (result, error) = run.task, ending
        task._awaiting, run.ending = False, ending
        if error is None and not self.on_outcome and task._is_plain() and run.owner.end_if_unused():
            task.returned = True
            del task._bridge  # they refer to each other, which would leave both to the garbage collector
            run.store.submit(result, None, partial(self._on_written, run))
            return
        try:
            spawn(self._execute, run)
        except RuntimeError as failure:
            log.warning("task %s: retrying: %s", task.id, failure)
            asyncio.get_running_loop().call_later(THREAD_PAUSE, self._leave_loop, run, ending)

    def _on_written(self, run: Run, recorded: Recorded | None) -> None:
        if recorded:
            run.task._log(recorded[1])  # the database may have rejected the result
        self.free_slot(run, recorded)
