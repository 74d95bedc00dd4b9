"""Driver. Forms runs (rpc.runs) from the single calls of many connections.

Most clients have one call in flight. The data that their connections receive in one turn of the
event loop is therefore served together, at the start of the next turn. Calls of one method whose
callers are alike for its handler share a run. A connection serves everything else itself, including
each call that the handler leaves.

While many connections are ready in each turn, the extension reads their sockets in place of their
transports. A transport takes its socket back when reading pauses, fails or ends.
"""

from __future__ import annotations

import asyncio
import logging
from collections import defaultdict
from collections.abc import Callable, Hashable
from dataclasses import dataclass, field
from typing import Protocol, cast

from hdfsd.base import native
from hdfsd.ports.clock import Clock
from hdfsd.rpc.call import HeldRun
from hdfsd.rpc.call_counts import MethodCounts
from hdfsd.rpc.connection import Caller, Request, ServerEvent
from hdfsd.rpc.intake import Intake
from hdfsd.rpc.peer import Peer
from hdfsd.rpc.runs import Frames
from hdfsd.wire.framing import LENGTH
from hdfsd.wire.services import Method

log = logging.getLogger(__name__)

BYTES_MAX = 1 << 20
"""The size of the replies at which a shared run ends."""
UNGATHERED = 15
"""The number of reads that are served at once after a turn in which only one connection has
received data. Gathering costs time, and saves none on a server that is not busy."""
EMPTY_RUNS_MAX = 2
"""The number of shared runs in a row that answer nothing, after which the rest of their group is
served call by call. A connection offers a declined call again, so each such run is wasted."""
BUSY_MIN = 16
"""The number of connections with data in one turn from which the extension reads their sockets."""


class Member(Protocol):
    """A connection whose calls may share runs (rpc.served_connection, which has the comments)."""

    peer: Peer

    @property
    def caller(self) -> Caller | None: ...
    def serve_data(self, data: bytes) -> None: ...
    def take_call(self, data: bytes, now_ns: int, groups: Groups) -> None: ...
    def lend_socket(self) -> None: ...
    def reclaim_socket(self) -> None: ...
    def admit(self, request: Request) -> bool: ...
    def serve_call(self, request: Request) -> None: ...


Groups = defaultdict[Hashable, dict[Member, Request]]
"""The calls of one turn, by `Intake.run_key`."""


class SharedRuns:
    """The data that the connections of one server have received in this turn of the loop."""

    def __init__(self, intake: Intake, clock: Clock) -> None:
        self._intake = intake
        self._now_ns = clock.now_ns
        self._arrived: dict[Member, bytes] = {}
        self._ungathered = 0
        self._sockets: native.extension.Sockets | None = None

    def watch(self, socket: int, member: Member, is_closing: Callable[[], bool]) -> bool:
        """Lets the extension read a socket until `unwatch`. Returns False if it can't."""
        if self._sockets is None:
            try:
                self._sockets = native.extension.Sockets()
            except OSError:
                return False  # The process has no descriptor left.
            asyncio.get_running_loop().add_reader(self._sockets.fileno(), self._serve_sockets)
        return self._sockets.add(socket, member, is_closing)

    def unwatch(self, socket: int) -> None:
        if self._sockets is not None:
            self._sockets.remove(socket)

    def close(self) -> None:
        sockets, self._sockets = self._sockets, None
        if sockets is not None:
            asyncio.get_running_loop().remove_reader(sockets.fileno())

    def _serve_sockets(self) -> None:
        assert self._sockets is not None
        if self._arrived:
            self.serve()  # A connection's earlier data may be among it.
        arrived: dict[Member, bytes] = self._sockets.receive()
        if len(arrived) == 1 or not all(arrived.values()):
            for member, data in arrived.items():
                if not data or len(arrived) == 1:
                    member.reclaim_socket()
        self._serve(arrived)

    def add(self, member: Member, data: bytes) -> None:
        if member in self._arrived:
            self.serve()
        if self._arrived:
            self._arrived[member] = data
        elif self._ungathered:
            self._ungathered -= 1
            member.serve_data(data)
        else:
            self._arrived[member] = data
            asyncio.get_running_loop().call_soon(self.serve)

    def serve(self) -> None:
        """Serves the data that has arrived."""
        arrived, self._arrived = self._arrived, {}
        if len(arrived) == 1:
            self._ungathered = UNGATHERED
        self._serve(arrived)
        if len(arrived) >= BUSY_MIN:
            for member in arrived:
                member.lend_socket()

    def _serve(self, arrived: dict[Member, bytes]) -> None:
        groups: Groups = defaultdict(dict)
        now_ns = self._now_ns()
        for member, data in arrived.items():
            try:
                member.take_call(data, now_ns, groups)
            except Exception:  # noqa: BLE001 - outermost: a bug ends only its connection (P9)
                _abort(member)
        for group in groups.values():
            try:
                self._serve_group(list(group), list(group.values()))
            except Exception:  # noqa: BLE001 - outermost: no client may wait for ever
                _abort(*group)

    def _serve_group(self, members: list[Member], requests: list[Request]) -> None:
        """Serves calls with equal keys. The admission of the first call holds for the others,
        unless the service-level rules have changed since one of them was admitted."""
        index, first, is_shared = 0, members[0], False
        if len(members) > 1:
            if first.admit(requests[0]):
                is_shared = len({member.peer.authorized_edition for member in members}) == 1
            else:
                index = 1
        caller = first.caller
        assert caller is not None
        empty_runs, events = 0, cast(list[ServerEvent], requests)
        while index < len(members):
            if is_shared and empty_runs < EMPTY_RUNS_MAX and index + 1 < len(members):
                peers = _Peers(members, index, self._now_ns())
                count = self._intake.offer_run(
                    peers, caller, events, index, BYTES_MAX, is_shared=True
                )
                index += count
                empty_runs = 0 if count else empty_runs + 1
            if index < len(members):
                members[index].serve_call(requests[index])
                index += 1


def _abort(*members: Member) -> None:
    log.exception("unexpected error: closing %d connections", len(members))
    for member in members:
        member.peer.abort()


def _split(frames: Frames) -> list[bytes]:
    data = frames if isinstance(frames, bytes) else frames.finish()[1]
    found, end, size, length_at = [], 0, len(data), LENGTH.unpack_from
    while end < size:
        start, end = end, end + 4 + length_at(data, end)[0]
        found.append(data[start:end])
    return found


@dataclass(slots=True)
class _Peers:
    """The connections of one run, which stand in for a single connection at the intake."""

    members: list[Member]
    start: int
    """The index of the connection that has made the run's first call."""
    began_ns: int
    held: list[HeldRun] = field(default_factory=list)

    def send_frames(self, frames: Frames) -> None:
        members = self.members
        for index, frame in enumerate(_split(frames), self.start):
            members[index].peer.outbox.send(frame)

    def end_dispatch(self, method: Method, answered: int) -> MethodCounts:
        first = self.members[self.start].peer  # All calls of a run count for the same user.
        first.mark_ns = self.began_ns
        return first.end_dispatch(method, answered)

    def defer(self, call: HeldRun, count: int) -> None:
        for index, frame in enumerate(_split(call.frames), self.start):
            peer = self.members[index].peer
            self.held.append(part := HeldRun(peer, call.method, 1, frame))
            peer.defer_shared(part, self.began_ns)

    def release(self, run: HeldRun) -> None:
        for part in self.held:
            part.connection.release(part)

    def abort(self) -> None:
        for part in self.held:
            part.connection.abort()
