"""Driver. Runs long work in steps, so that it does not delay calls (P7).

base.priorities chooses the work for each turn, and there is one turn in an iteration of the event
loop. Only the first step of a work needs no turn, because most works have no second one.

A write takes a dozen iterations, and a transition twenty round trips. Therefore, while there are
calls to answer, long works get half of the time altogether, and during a transition they pause.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Awaitable, Callable, Generator, Sequence
from functools import wraps
from typing import Protocol

from hdfsd.base.errors import RemoteFault, one_error
from hdfsd.base.ports.clock import Clock
from hdfsd.base.priorities import Job, Priority, Scheduler
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.protocol.rpc.policy import Work
from hdfsd.protocol.rpc.server import Call
from hdfsd.protocol.wire.messages import Message

POLL_S = 0.01
PATIENCE = 1 / 3
"""The part of its interval in which a round lets each job finish before it starts the next."""


class Busy(Protocol):
    """The other work of the NameNode."""

    long_works: int
    """The number of long works in progress."""
    scheduler: Scheduler[asyncio.Future[None]]

    @property
    def in_transition(self) -> bool: ...

    @property
    def is_serving(self) -> bool:
        """Whether clients may be waiting for answers."""
        ...


type Answer[T] = T | Awaitable[T]


def begin[T](work: Generator[None, None, T], state: Busy) -> Answer[T]:
    """Starts the work; returns its value if it never pauses, else an awaitable of the value."""
    try:
        next(work)
    except StopIteration as done:
        value: T = done.value
        return value
    return run_in_steps(work, state)


class HasState(Protocol):
    @property
    def state(self) -> Busy: ...


class Service(Protocol):
    """A class with handlers."""

    @property
    def _context(self) -> HasState: ...


def in_steps[S: Service, Q: Message, T](
    handler: Callable[[S, Q, Call], Generator[None, None, T]],
) -> Callable[[S, Q, Call], Answer[T]]:
    """Decorates a handler that may pause."""

    @wraps(handler)
    def handle(service: S, request: Q, call: Call) -> Answer[T]:
        return begin(handler(service, request, call), service._context.state)

    return handle


async def run_in_steps[T](
    work: Generator[None, None, T],
    state: Busy,
    priority: Priority | Callable[[], Priority] = Priority.REQUEST,
    *,
    at_once: bool = True,
) -> T:
    """Runs the work to its end; returns its value. A function gives the priority of each step.
    With `at_once=False`, even the first step waits for its turn."""
    loop = asyncio.get_running_loop()
    state.long_works += 1
    try:
        began_s = loop.time()
        if at_once:
            next(work)
        while True:
            current = priority if isinstance(priority, Priority) else priority()
            await next_turn(state, current, loop.time() - began_s)
            began_s = loop.time()
            next(work)
    except StopIteration as done:
        value: T = done.value
        return value
    finally:
        state.long_works -= 1
        work.close()  # Cancelled work must release what it holds, such as a watch of the tree.


async def run_rounds(jobs: Sequence[Job], interval_s: float, state: Busy, clock: Clock) -> None:
    """Starts each job once in every interval, unless it is still running. Short jobs run in their
    order, so that each sees the results of the earlier ones. Long jobs continue side by side."""
    loop = asyncio.get_running_loop()
    running: dict[Job, asyncio.Task[None]] = {}

    async def finish(work: Generator[None], job: Job, worked_s: float) -> None:
        await next_turn(state, job.priority, worked_s)
        await run_in_steps(work, state, job.priority)
        del running[job]

    with one_error():
        async with asyncio.TaskGroup() as tasks:
            round_s = loop.time()
            while True:
                await asyncio.sleep(interval_s - (loop.time() - round_s))
                round_s = loop.time()
                for job in (one for one in jobs if one not in running):
                    work, began_s = job.steps(clock.now_ms()), loop.time()
                    try:
                        next(work)
                    except StopIteration:
                        if loop.time() - began_s > POLL_S:
                            await asyncio.sleep(POLL_S)
                        continue
                    running[job] = tasks.create_task(finish(work, job, loop.time() - began_s))
                    patience_s = round_s + PATIENCE * interval_s - loop.time()
                    await asyncio.wait([running[job]], timeout=max(POLL_S, patience_s))


async def values_in_steps[T](work: Generator[T], state: Busy) -> AsyncGenerator[T]:
    """Yields the values of long work. The time that the consumer takes does not count as work."""
    loop = asyncio.get_running_loop()
    while True:
        state.long_works += 1
        try:
            began_s = loop.time()
            value = next(work)
            await next_turn(state, Priority.REQUEST, loop.time() - began_s)
        except StopIteration:
            return
        finally:
            state.long_works -= 1
        yield value


async def repeat[T](state: NameNodeState, attempt: Callable[[object], T | Work]) -> T:
    """Makes attempts to carry out a call until none needs work in steps first.

    If an attempt returns work, its result goes to the next one, in the same iteration of the event
    loop. If an attempt fails because of inodes that are deleted but not freed yet, the next one
    follows when they are freed.
    """
    found: object = None
    while True:
        try:
            result = attempt(found)
        except RemoteFault as fault:
            if not fault.awaits_removal:
                raise
            work: Work = state.free_waiting()
        else:
            if not isinstance(result, Generator):
                return result
            work = result
        found = await run_in_steps(work, state)


async def next_turn(state: Busy, priority: Priority, worked_s: float = 0.0) -> None:
    """Waits until the caller may take another step. Its last one has taken `worked_s`."""
    loop, scheduler = asyncio.get_running_loop(), state.scheduler
    turn = loop.create_future()
    scheduler.add(turn, priority, worked_s)
    if scheduler.driver is not loop:
        scheduler.driver = loop
        loop.call_soon(_rest, loop, state)
    await turn


def _rest(loop: asyncio.AbstractEventLoop, state: Busy) -> None:
    if not state.scheduler.has_waiting:
        state.scheduler.driver = None
    elif rest_s := state.scheduler.take_rest_s(is_serving=state.is_serving):
        loop.call_later(rest_s, _give_turn, loop, state)
    else:
        _give_turn(loop, state)


def _give_turn(loop: asyncio.AbstractEventLoop, state: Busy) -> None:
    if state.in_transition:
        loop.call_later(POLL_S, _give_turn, loop, state)
        return
    if not (turn := state.scheduler.take()).cancelled():
        turn.set_result(None)
    # Callbacks run in order, so this one follows the step that the result has just released.
    loop.call_soon(_rest, loop, state)
