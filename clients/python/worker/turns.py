"""Orders the steps and waits of an async handler's branches, so that a race has the same winner in every run."""

import asyncio
import math
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from contextlib import asynccontextmanager, contextmanager
from contextvars import ContextVar

from . import branch

# asyncio cannot tell when tasks have reacted to an event. Each level of gather(), wait() or TaskGroup takes at most
# three iterations of the loop.
SETTLING_ITERATIONS = 30

Delays = dict[branch.Branch, float]
postponed: ContextVar[Delays] = ContextVar("pgqueue_postponed")  # where an async wait notes its delay at first


async def settle() -> None:
    for _ in range(SETTLING_ITERATIONS):
        await asyncio.sleep(0)


class Turns:
    """Lets one branch at a time pass a step or wait, the one at the lowest position first."""

    def __init__(self, load: Callable[[], Awaitable[None]], position: Callable[[str], float]) -> None:
        self._load, self._position = load, position
        self._waiting: dict[asyncio.Event, str] = {}
        self._holder: asyncio.Event | None = None
        self._settled = False  # every branch has reached its next step or wait

    @asynccontextmanager
    async def take(self, name: str) -> AsyncIterator[None]:
        """No other branch gets its turn until the block has ended, and the handler has reacted."""
        async with self._first(name):
            self._settled = False
            yield

    @asynccontextmanager
    async def take_unless_new(self, name: str) -> AsyncIterator[None]:
        """A step that has no stored outcome only starts in its turn, and then runs beside the others."""
        async with self._first(name):
            if self._position(name) < math.inf:
                self._settled = False
                yield
                return
        yield

    @asynccontextmanager
    async def _first(self, name: str) -> AsyncIterator[None]:
        own = asyncio.Event()
        self._waiting[own] = name
        if self._holder is None:
            self._settled = False
            self._pass_on()
        try:
            while not (own.is_set() and self._settled):
                await own.wait()
                if not self._settled:
                    await self._load()
                    await settle()
                    self._settled = True
                    own.clear()
                    self._pass_on()
            yield
        finally:
            del self._waiting[own]
            if self._holder is own:
                self._pass_on()

    def _pass_on(self) -> None:
        self._holder = min(self._waiting, key=lambda event: self._position(self._waiting[event]), default=None)
        if self._holder:
            self._holder.set()


class Suspension:
    """Postpones a suspension until the other branches have to wait too. A TaskGroup would cancel their steps."""

    def __init__(self, delays: Delays) -> None:
        self._delays = delays  # the task's, which end its run
        self._postponed: Delays = {}
        self._running: set[branch.Branch] = set()
        self._changed = asyncio.Event()
        self._watching = asyncio.Lock()

    @contextmanager
    def running(self) -> Iterator[None]:
        """Surrounds a step or wait, as a branch of its own."""
        with branch.nested():
            self._running.add(here := branch.current())
            self._changed.set()
            try:
                yield
            finally:
                self._running.discard(here)
                self._changed.set()

    async def postpone(self, delay: float) -> None:
        """Returns once the task is suspended. A wait that is cancelled before, as after losing a race, is dropped."""
        here = branch.current()
        self._postponed[here] = delay
        self._running.remove(here)
        self._changed.set()
        try:
            async with self._watching:
                if here in self._postponed:
                    await self._idle()
                    self._delays |= self._postponed
                    self._postponed.clear()
        finally:
            self._postponed.pop(here, None)

    async def _idle(self) -> None:
        """A step whose function contains a postponed wait cannot end, so it does not count."""
        while True:
            self._changed.clear()
            if all(any(branch.contains(step, wait) for wait in self._postponed) for step in self._running):
                await settle()
                if not self._changed.is_set():
                    return
            await self._changed.wait()
