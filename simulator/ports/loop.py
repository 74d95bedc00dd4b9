"""Driver. An asyncio event loop with virtual time and lanes; each simulated process has a lane.

Within a lane, callbacks run in the order that asyncio promises (first in, first out). After every
callback, the next lane is drawn at random from the seed, because the processes of a real cluster
run in parallel. When no lane can run, time jumps to the next timer. Timers never fire early, and
usually a little late.
"""

from __future__ import annotations

import asyncio
import contextvars
import hashlib
import heapq
from asyncio import events
from bisect import insort
from collections import deque
from collections.abc import Callable, Coroutine
from itertools import count
from operator import attrgetter
from types import CoroutineType, GeneratorType
from typing import Any, Union, cast

from simulator.ports.randomness import SimDice

Work = Union["CoroutineType[Any, Any, Any]", "GeneratorType[Any, Any, Any]"]
"""The work of a task: a coroutine, or the generator in which `ensure_future` wraps other
awaitables."""

STEPS_MAX = 50_000_000
"""The maximum number of callbacks in one run. More callbacks mean that code loops without time
passing."""
TIMER_LATE_S_MAX = 0.0002
TRACE_LINES_MAX = 400
CLEANUPS_MAX = 50
"""The maximum number of awaits in the `finally` clauses of one coroutine when its process dies."""


class Deadlock(Exception):
    """The error that no callback is ready and no timer is set, although the run has not ended."""


class Trace:
    """A digest of all events with their times; the last lines are kept for reading."""

    def __init__(self) -> None:
        self._hash = hashlib.blake2b(digest_size=16)
        self.lines: deque[str] = deque(maxlen=TRACE_LINES_MAX)

    def note(self, time_s: float, text: str) -> None:
        line = f"{time_s * 1000:.3f} {text}"
        self._hash.update(line.encode() + b"\n")
        self.lines.append(line)

    def digest(self) -> str:
        return self._hash.hexdigest()


class Lane:
    """The callbacks of one process, and whether they may run."""

    def __init__(self, name: str, number: int = 0) -> None:
        self.name = name
        self.number = number
        self.alive = True
        self.paused = False
        self.ready: deque[events.Handle] = deque()
        self.tasks: dict[asyncio.Task[Any], None] = {}
        """References that keep waiting tasks from being garbage-collected at a random time."""
        self.start_thread: Callable[[Callable[[], Any]], asyncio.Future[Any]] | None = None
        """The function that runs work in a simulated thread; None for a process without threads."""
        self.on_end: Callable[[], None] | None = None
        self.context = contextvars.copy_context()
        self.context.run(_lane.set, self)

    def __repr__(self) -> str:
        return f"Lane({self.name})"


_number = attrgetter("number")
_lane: contextvars.ContextVar[Lane] = contextvars.ContextVar("simulator.lane")


def current_lane() -> Lane:
    """Returns the lane whose callback is running."""
    return _lane.get()


class SimLoop(asyncio.BaseEventLoop):
    """An event loop on virtual time; `world` is the lane for code outside of all processes."""

    def __init__(self, dice: SimDice) -> None:
        super().__init__()
        self._dice = dice
        self._now_s = 0.0
        self._timers: list[tuple[float, int, events.TimerHandle, Lane]] = []
        self._timer_count = 0
        self._steps = 0
        self.trace = Trace()
        self.errors: list[BaseException | str] = []
        """The unhandled exceptions of callbacks."""
        self.world = Lane("world")
        self.lanes: list[Lane] = [self.world]
        self._lane_numbers = count(1)
        self._busy: list[Lane] = []
        """The lanes that have ready callbacks, in the order of `lanes`."""
        self.set_exception_handler(self._keep_error)
        self.set_task_factory(cast(Any, self._make_task))

    def note(self, text: str) -> None:
        self.trace.note(self._now_s, text)

    # -- lanes

    def add_lane(self, name: str) -> Lane:
        lane = Lane(name, next(self._lane_numbers))
        self.lanes.append(lane)
        return lane

    def end_lane(self, lane: Lane) -> None:
        """Stops the lane completely; its tasks don't get to handle a cancellation."""
        lane.alive = False
        self.lanes.remove(lane)
        closed_count = 0
        while closed_count < len(lane.tasks):
            # A task may start new tasks in a `finally` clause; those end too.
            unfinished = list(lane.tasks)[closed_count:]
            closed_count += len(unfinished)
            for task in unfinished:
                _close_task(task, lane)
        if lane.on_end is not None:
            lane.on_end()
        if lane.ready:
            lane.ready.clear()
            self._busy.remove(lane)

    def spawn[T](self, lane: Lane, work: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
        """Creates a task in this lane, whichever lane is running now."""
        return lane.context.copy().run(self.create_task, work)

    # -- the interface of asyncio's event loops

    def time(self) -> float:
        return self._now_s

    def _call_soon(
        self,
        callback: Callable[..., object],
        args: Any,
        context: contextvars.Context | None,
    ) -> events.Handle:
        context = contextvars.copy_context() if context is None else context
        handle = events.Handle(callback, args, self, context)
        lane = context.get(_lane) or self.world
        if lane.alive:
            self._queue(lane, handle)
        return handle

    def _queue(self, lane: Lane, handle: events.Handle) -> None:
        if not lane.ready:
            insort(self._busy, lane, key=_number)
        lane.ready.append(handle)

    def call_soon_threadsafe(  # type: ignore[override]
        self,
        callback: Callable[..., object],
        *args: Any,
        context: contextvars.Context | None = None,
    ) -> events.Handle:
        return self._call_soon(callback, args, context)

    def call_at(  # type: ignore[override]
        self,
        when: float,
        callback: Callable[..., object],
        *args: Any,
        context: contextvars.Context | None = None,
    ) -> events.TimerHandle:
        context = contextvars.copy_context() if context is None else context
        timer = events.TimerHandle(when, callback, args, self, context)
        lane = context.get(_lane) or self.world
        late_s = 0.0 if lane is self.world else TIMER_LATE_S_MAX * self._dice.fraction()
        self._timer_count += 1
        heapq.heappush(self._timers, (when + late_s, self._timer_count, timer, lane))
        return timer

    def run_in_executor(self, executor: object, work: Any, *args: Any) -> Any:  # type: ignore[override]
        start_thread = _lane.get(self.world).start_thread
        if start_thread is None:
            raise RuntimeError("threads are not simulated here: a driver must not ask for one")
        return start_thread(lambda: work(*args))

    def _asyncgen_finalizer_hook(self, generator: Any) -> None:
        """Closes an abandoned generator. asyncio would call `aclose` at once, and Python would warn
        about that call if the lane died before it is awaited."""

        async def close() -> None:
            await generator.aclose()

        if not self.is_closed():
            self.call_soon(lambda: self.create_task(close()))

    def _timer_handle_cancelled(self, handle: events.TimerHandle) -> None:
        """Does nothing: cancelled timers stay in the heap until they are due, and are then
        skipped."""

    def _process_events(self, event_list: Any) -> None:
        raise AssertionError("a simulated loop has no selector")

    def _run_once(self) -> None:
        """Runs callbacks until the loop is stopped; BaseEventLoop checks that after each call."""
        while not self._stopping:  # type: ignore[attr-defined]
            runnable = [lane for lane in self._busy if not lane.paused]
            if not runnable:
                self._advance()
                continue
            lane = runnable[self._dice.below(len(runnable))] if len(runnable) > 1 else runnable[0]
            handle = lane.ready.popleft()
            if not lane.ready:
                self._busy.remove(lane)
            self._steps += 1
            if self._steps > STEPS_MAX:
                raise Deadlock(f"{STEPS_MAX} callbacks, and time stands at {self._now_s} s")
            if not handle.cancelled():
                handle._run()

    def _advance(self) -> None:
        """Moves time to the next timer, and queues all timers that are due then."""
        while self._timers and (self._timers[0][2].cancelled() or not self._timers[0][3].alive):
            heapq.heappop(self._timers)
        if not self._timers:
            waiting = ", ".join(lane.name for lane in self.lanes if lane.paused) or "none"
            raise Deadlock(f"nothing can happen after {self._now_s} s; paused: {waiting}")
        self._now_s = max(self._now_s, self._timers[0][0])
        while self._timers and self._timers[0][0] <= self._now_s:
            _, _, timer, lane = heapq.heappop(self._timers)
            if lane.alive and not timer.cancelled():
                self._queue(lane, timer)

    # -- tasks and errors

    def _make_task(
        self, loop: asyncio.AbstractEventLoop, work: Coroutine[Any, Any, Any], **options: Any
    ) -> asyncio.Task[Any]:
        context = options.get("context") or contextvars.copy_context()
        task = asyncio.Task(work, loop=self, name=options.get("name"), context=context)
        lane = context.get(_lane) or self.world
        if lane.alive and len(lane.tasks) % 256 == 255:
            lane.tasks = {known: None for known in lane.tasks if not known.done()}
        lane.tasks[task] = None
        return task

    def _keep_error(self, loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
        if str(context.get("message")).startswith("Future exception was never retrieved"):
            return  # The task that would have retrieved it was cancelled or killed.
        self.errors.append(context.get("exception") or str(context.get("message")))

    def close(self) -> None:
        # Futures and tasks that a `finally` clause creates must belong to this loop.
        running = events._get_running_loop()
        events._set_running_loop(self)
        try:
            for lane in list(self.lanes):
                self.end_lane(lane)
        finally:
            events._set_running_loop(running)
        super().close()

    def __del__(self) -> None:
        """Does nothing: the loop has no selector and no socket, so it need not be closed if it
        never ran."""


def _close_task(task: asyncio.Task[Any], lane: Lane) -> None:
    """Ends a task's coroutine now, rather than whenever it is garbage-collected.

    Its `finally` clauses run, as they would at collection. But the lane is dead: callbacks that
    they schedule are dropped, and the ports refuse to act.
    """
    if task.done():
        return
    task._log_destroy_pending = False  # type: ignore[attr-defined]
    context = lane.context.copy()
    # If an inner coroutine awaits in its `finally` clause, closing the outer one fails and leaves
    # the inner one open, so each is closed separately.
    chain = _chain(task.get_coro())
    for work in (*chain[:1], *reversed(chain)):
        _close(work, context)


def _close(work: Work, context: contextvars.Context) -> None:
    """Closes a coroutine; repeats this if a `finally` clause awaits."""
    for _ in range(CLEANUPS_MAX):
        try:
            context.run(work.close)
            return
        except Exception, GeneratorExit, BaseExceptionGroup:  # noqa: BLE001 - there is no caller
            continue


def _chain(work: object) -> list[Work]:
    """Returns the chain of coroutines in which each awaits the next."""
    found: list[Work] = []
    while isinstance(work, CoroutineType | GeneratorType):
        found.append(work)
        work = work.cr_await if isinstance(work, CoroutineType) else work.gi_yieldfrom
    return found
