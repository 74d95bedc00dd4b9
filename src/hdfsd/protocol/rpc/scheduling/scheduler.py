"""Driver. Holds the calls of users, and dispatches them in the order that a FairQueue decides.

Calls are dispatched in short slices. Between two slices the event loop reads all connections and
answers the protocols of daemons, which are never queued. Replies that ask a client to back off are
sent in its turns too, so a client that ignores them gains nothing.
"""

from __future__ import annotations

import asyncio
from collections import Counter, deque
from collections.abc import Callable
from dataclasses import dataclass
from typing import Protocol

from hdfsd.base.errors import RemoteFault, RetriableError, StandbyError
from hdfsd.base.ports.clock import Clock
from hdfsd.protocol.rpc.connection import Request, ServerEvent
from hdfsd.protocol.rpc.scheduling.fair_queue import FairQueue
from hdfsd.protocol.rpc.scheduling.priorities import Served
from hdfsd.protocol.rpc.scheduling.settings import QueueSettings
from hdfsd.protocol.wire import services

SLICE_NS = 1_000_000
SLICE_CALLS = 256
SKIPPING_CALLS_MAX = 32
"""At most this many calls of one turn of the loop may skip an empty queue. With more, the order
matters, because one user may have many connections."""
TOO_BUSY = "Server too busy"
UNQUEUED_PROTOCOLS = frozenset(
    {
        services.DATANODE_LIFELINE_PROTOCOL,
        services.DATANODE_PROTOCOL,
        services.GENERIC_REFRESH_PROTOCOL,
        services.HA_SERVICE_PROTOCOL,
        services.INTER_DATANODE_PROTOCOL,
        services.INTER_QJOURNAL_PROTOCOL,
        services.JOURNAL_PROTOCOL,
        services.NAMENODE_PROTOCOL,
        services.QJOURNAL_PROTOCOL,
        services.REFRESH_CALL_QUEUE_PROTOCOL,
        services.ZKFC_PROTOCOL,
    }
)
"""The protocols of daemons, and the one with which an administrator repairs the queue."""


class Connection(Protocol):
    """The connection of a line (rpc.served_connection)."""

    @property
    def is_ready(self) -> bool:
        """Whether the connection can process events now."""
        ...

    def take_turn(self, events: list[ServerEvent], fault: RemoteFault | None) -> None:
        """Processes the events or, with `fault`, answers their calls with it."""
        ...


@dataclass(slots=True)
class _Arrival:
    at_ns: int
    events: list[ServerEvent]
    backs_off: bool


class Line:
    """The events of one connection that wait for their turn, in the order of their arrival."""

    __slots__ = ("arrivals", "calls_max", "connection", "length", "ready_ns", "user", "waiting")

    def __init__(self, user: str, connection: Connection) -> None:
        self.user = user
        self.connection = connection
        self.arrivals: deque[_Arrival] = deque()
        self.length = 0
        self.waiting = 0
        """The number of events that will be processed; the others back off."""
        self.ready_ns: int | None = 0
        """The time since which the connection is ready; None while it is not. Only waits after it
        count as response time, so that a client that does not read can't make others back off."""
        self.calls_max = 1
        """The number of calls that fit into a slice, judging by the last turn."""


class Scheduler:
    """The call queue of one server."""

    def __init__(
        self, settings: QueueSettings, clock: Clock, is_change: Callable[[Request], bool]
    ) -> None:
        self.queue: FairQueue[Line] = FairQueue(settings, clock.now_ms())
        self._clock = clock
        self._is_change = is_change
        self._weighs_time = settings.decay is not None and settings.decay.time_weights is not None
        self._is_scheduled = False
        self._fault: RemoteFault = RetriableError(TOO_BUSY)
        if settings.fails_over:
            self._fault = StandbyError(f"{TOO_BUSY} - disconnect and failover")

    def add(self, line: Line, events: list[ServerEvent]) -> None:
        """Appends events that have just arrived."""
        now_ns = self._clock.now_ns()
        self.queue.advance(now_ns // 1_000_000)
        openings = 0 if not events or isinstance(events[0], Request) else 1
        admitted = openings + self.queue.admit(line.user, len(events) - openings)
        for part, backs_off in ((events[:admitted], False), (events[admitted:], True)):
            if part:
                line.arrivals.append(_Arrival(now_ns, part, backs_off))
        line.length += len(events)
        line.waiting += admitted
        self.update(line)

    def may_skip(self, calls: int) -> bool:
        """Returns whether calls that have arrived together may be answered in runs, without the
        queue. They must overtake nobody, and none of them may have to back off."""
        self.queue.advance(self._clock.now_ms())
        return calls <= SKIPPING_CALLS_MAX and self.queue.is_idle

    def charge_skipped(self, users: list[str], first: Request, busy_ns: int) -> None:
        """Charges the user of each call of a run that has skipped the queue."""
        if (priorities := self.queue.priorities) is not None:
            is_change = self._weighs_time and self._is_change(first)
            for user, calls in Counter(users).items():
                share_ns = busy_ns * calls // len(users)
                priorities.charge(user, Served(calls, calls if is_change else 0, share_ns))

    def update(self, line: Line) -> None:
        """Lets a line take turns if it has events and its connection is ready."""
        if not line.connection.is_ready:
            line.ready_ns = None
        elif line.ready_ns is None:
            line.ready_ns = self._clock.now_ns()
        if not line.length or line.ready_ns is None:
            self.queue.leave(line.user, line)
            return
        self.queue.enter(line.user, line, line.waiting)
        self._schedule()

    def withdraw(self, line: Line) -> list[ServerEvent]:
        """Empties a line and returns its events."""
        events = [event for arrival in line.arrivals for event in arrival.events]
        line.arrivals.clear()
        line.length = line.waiting = 0
        self.queue.leave(line.user, line)
        return events

    async def wait_for_turn(self, user: str, request: Request) -> None:
        """Queues a call from within the process. Raises RemoteFault if it must back off."""
        waiter = _Waiter()
        self.add(Line(user, waiter), [request])
        if (fault := await waiter.turn) is not None:
            raise type(fault)(fault.message)

    def _schedule(self) -> None:
        if not self._is_scheduled:
            self._is_scheduled = True
            asyncio.get_running_loop().call_soon(self._serve_slice)

    def _serve_slice(self) -> None:
        now_ns = self._clock.now_ns()
        until_ns, calls_left = now_ns + SLICE_NS, SLICE_CALLS
        self.queue.advance(now_ns // 1_000_000)
        try:
            while self.queue and calls_left > 0 and self._clock.now_ns() < until_ns:
                calls_left -= self._serve(*self.queue.next_turn())
        finally:
            self._is_scheduled = False
            if self.queue:
                self._schedule()

    def _serve(self, line: Line, calls_max: int) -> int:
        """Gives a line its turn, and returns the number of events that it has used."""
        if not line.connection.is_ready:
            self.update(line)
            return 1
        began_ns, backs_off = self._clock.now_ns(), line.arrivals[0].backs_off
        events: list[ServerEvent] = []
        waited_ns, calls_max = 0, min(calls_max, line.calls_max)
        while line.arrivals and len(events) < calls_max and line.arrivals[0].backs_off == backs_off:
            arrival, count = line.arrivals[0], calls_max - len(events)
            taken = arrival.events[:count]
            del arrival.events[:count]
            if not arrival.events:
                line.arrivals.popleft()
            events += taken
            waited_ns += len(taken) * (began_ns - max(arrival.at_ns, line.ready_ns or 0))
        calls = 0 if backs_off else len(events)
        line.length -= len(events)
        line.waiting -= calls
        try:
            line.connection.take_turn(events, self._fault if backs_off else None)
        finally:
            self.update(line)
        changes = 0
        if self._weighs_time:
            changes = sum(isinstance(one, Request) and self._is_change(one) for one in events)
        busy_ns = self._clock.now_ns() - began_ns
        line.calls_max = max(1, len(events) * SLICE_NS // max(1, busy_ns))
        self.queue.end_turn(line.user, len(events), Served(calls, changes, busy_ns, waited_ns))
        return len(events)


class _Waiter:
    """A replacement for the connection of a call from within the process."""

    is_ready = True

    def __init__(self) -> None:
        self.turn: asyncio.Future[RemoteFault | None] = asyncio.get_running_loop().create_future()

    def take_turn(self, events: list[ServerEvent], fault: RemoteFault | None) -> None:
        if not self.turn.done():
            self.turn.set_result(fault)
