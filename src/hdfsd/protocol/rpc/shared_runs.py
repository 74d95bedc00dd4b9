"""Driver. Forms runs (rpc.runs) from the single calls of many connections.

Most clients have one call in flight. The data that their connections receive in one turn of the
event loop is therefore served together, at the start of the next turn. Calls of one method whose
callers are alike for the extension share one of its runs. All other single calls, of any method,
share a mixed run: they are dispatched one after the other, and their replies are sent afterwards.
Python is much faster while no system calls interrupt it.

While many connections are ready in each turn, the extension reads their sockets in place of their
transports, groups their calls, and sends their replies together. It spreads the system calls over
several cores while the loop waits. A transport takes its socket back when reading pauses, fails or
ends.

Each caller of such a run counts as one writer for the group commit (D3). Each call has the rights
of its own user, and only a run of `create` is limited to one host. No runs are shared with the log
of slow calls, or in the simulator. With a call queue, only the extension's runs are shared, while
the queue is empty and a turn has at most 32 calls; their users are charged as usual.
"""

from __future__ import annotations

import asyncio
import logging
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import chain
from typing import Protocol, cast
from weakref import WeakValueDictionary

from hdfsd.base import native
from hdfsd.protocol.rpc.call import HeldRun
from hdfsd.protocol.rpc.call_counts import MethodCounts
from hdfsd.protocol.rpc.connection import Caller, Request, ServerEvent
from hdfsd.protocol.rpc.intake import Intake
from hdfsd.protocol.rpc.outbox import Loan
from hdfsd.protocol.rpc.peer import Peer, PeerServer
from hdfsd.protocol.rpc.runs import Frames
from hdfsd.protocol.rpc.scheduling.scheduler import Scheduler
from hdfsd.protocol.wire.framing import LENGTH
from hdfsd.protocol.wire.services import Method

log = logging.getLogger("hdfsd.rpc.shared_runs")

BYTES_MAX = 1 << 20
"""The size of the replies at which a shared run ends."""
UNGATHERED = 15
"""The number of reads that are served at once after a turn in which only one connection has
received data. Gathering costs time, and saves none on a server that is not busy."""
BUSY_MIN = 4
"""The number of connections with data in one turn from which the extension reads their sockets."""
LONE_TURNS_MAX = 16
"""The number of turns in a row with one ready socket after which the server is no longer busy."""
QUEUED_NS_MAX = 1_000_000
"""The time after which queued replies no longer wait for the other calls of their turn."""


class Server(PeerServer, Protocol):
    """The part of rpc.server.RpcServer that shared runs use."""

    intake: Intake
    scheduler: Scheduler | None

    @property
    def is_broken(self) -> bool: ...
    def is_change(self, request: Request) -> bool: ...


class RunKey:
    """One value of `Intake.run_key`. It is compared by identity, which is faster."""


MIXED = RunKey()
"""The key of the calls that the extension does not answer together."""


class Member(Protocol):
    """A connection whose calls may share runs (rpc.served_connection, which has the comments)."""

    peer: Peer
    run_keys: dict[bytes, RunKey] | None

    @property
    def caller(self) -> Caller | None: ...
    def serve_data(self, data: bytes) -> None: ...
    def take_call(self, data: bytes, now_ns: int, groups: Groups) -> None: ...
    def lend_socket(self) -> None: ...
    def reclaim_socket(self) -> None: ...
    def update_reading(self) -> None: ...
    def admit(self, request: Request) -> bool: ...
    def serve_call(self, request: Request) -> None: ...


Groups = defaultdict[RunKey, dict[Member, Request]]
"""The calls of one turn."""


class SharedRuns:
    """The data that the connections of one server have received in this turn of the loop."""

    def __init__(self, server: Server) -> None:
        self._server = server
        self._intake = server.intake
        self.now_ns = server.clock.now_ns
        self._keys: WeakValueDictionary[Hashable, RunKey] = WeakValueDictionary()
        self._arrived: dict[Member, bytes] = {}
        self._ungathered = 0
        self._sockets: native.extension.Sockets | None = None
        self._ready = 0
        """The number of lent sockets that had data in their last turn."""
        self._lone_turns = 0
        self._send_by_ns = 0
        self._dispatched: dict[Peer, None] = {}
        """The connections whose replies from Python are not sent yet."""
        self._is_send_scheduled = False

    def key_of(self, peer: Peer, caller: Caller, header: bytes) -> RunKey:
        value = self._intake.run_key(peer, caller, header)
        return MIXED if value is None else self._keys.setdefault(value, RunKey())

    def borrow(
        self,
        member: Member,
        transport: asyncio.Transport,
        protection: native.extension.PrivateFrames | None,
    ) -> Loan | None:
        """Lets the extension use the socket of a transport. Returns None if it can't."""
        if self._sockets is None:
            try:
                self._sockets = native.extension.Sockets()
            except OSError:
                return None  # The process has no descriptor left.
            asyncio.get_running_loop().add_reader(
                self._sockets.fileno(), self.send_together, self._serve_sockets
            )
        socket = transport.get_extra_info("socket").fileno()
        is_added = self._sockets.add(socket, member, member.peer, transport.is_closing, protection)
        return Loan(self._sockets, socket) if is_added else None

    def close(self) -> None:
        sockets, self._sockets = self._sockets, None
        if sockets is not None:
            asyncio.get_running_loop().remove_reader(sockets.fileno())

    def _serve_sockets(self) -> None:
        assert self._sockets is not None
        if self._arrived:
            self.serve()  # A connection's earlier data may be among it.
        server = self._server
        groups: Groups = defaultdict(dict)
        grouped_bytes, others = self._sockets.receive(
            groups,
            Request,
            server.limits.frame_bytes_max,
            self.now_ns(),
        )
        server.counts.received_bytes += grouped_bytes
        self._ready = sum(map(len, groups.values()), len(others))
        self._lone_turns = self._lone_turns + 1 if self._ready == 1 else 0
        if self._lone_turns > LONE_TURNS_MAX:
            (lone,) = chain(others, *groups.values())
            lone.reclaim_socket()
        for member, data in others.items():
            if not data:
                member.reclaim_socket()
        self._serve(others, groups)

    def send_together(self, work: Callable[[], None]) -> None:
        """Calls `work`, and then sends its output for all lent sockets at once."""
        sockets = self._sockets
        if sockets is None or sockets.is_queueing:
            work()
            return
        sockets.is_queueing = True
        try:
            work()
        finally:
            sockets.is_queueing = False
            self._send_queued(sockets)

    def send_each(self, members: list[Member], start: int, frames: bytes) -> None:
        """Sends one frame to each member from `start` on."""
        left: Iterable[tuple[Member, bytes]]
        if self._sockets is None:
            left = zip(members[start:], _split(frames), strict=False)
        else:
            left = self._sockets.queue_each(members, start, frames).items()
        for member, frame in left:
            member.peer.outbox.send(frame)

    def send_soon(self, peer: Peer) -> None:
        """Sends a connection's output after the other replies that are being released."""
        self._dispatched[peer] = None
        if not self._is_send_scheduled:
            self._is_send_scheduled = True
            asyncio.get_running_loop().call_soon(self._send_released)

    def _send_released(self) -> None:
        self._is_send_scheduled = False
        self.send_together(self._end_mixed_run)

    def _send_if_due(self) -> None:
        if self.now_ns() > self._send_by_ns:
            self._send_all()

    def _send_all(self) -> None:
        self._end_mixed_run()
        if self._sockets is not None:
            self._send_queued(self._sockets)
        self._send_by_ns = self.now_ns() + QUEUED_NS_MAX

    def _end_mixed_run(self) -> None:
        peers, self._dispatched = self._dispatched, {}
        for peer in peers:
            try:
                peer.end_batch()
            except Exception:  # outermost: a bug ends only its connection (P9)
                log.exception("unexpected error: closing a connection")
                peer.abort()

    def _send_queued(self, sockets: native.extension.Sockets) -> None:
        sent_bytes, unsent = sockets.send_queued()
        self._server.counts.sent_bytes += sent_bytes
        for member, data in unsent.items():
            member.peer.outbox.write_to_transport(data)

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
        self._serve(arrived, defaultdict(dict))
        if native.AVAILABLE and len(arrived) + self._ready >= BUSY_MIN:
            for member in arrived:
                member.lend_socket()

    def _serve(self, arrived: dict[Member, bytes], groups: Groups) -> None:
        if self._dispatched:
            self._send_all()  # Released replies must not wait for new calls.
        now_ns = self.now_ns()
        self._send_by_ns = now_ns + QUEUED_NS_MAX
        for member, data in arrived.items():
            try:
                member.take_call(data, now_ns, groups)
            except Exception:  # noqa: BLE001 - outermost: a bug ends only its connection (P9)
                _abort(member)
            if self._sockets is not None:
                self._send_if_due()
        scheduler = self._server.scheduler
        may_share = scheduler is None or (
            MIXED not in groups and scheduler.may_skip(sum(map(len, groups.values())))
        )
        for key, group in groups.items():
            try:
                if may_share and key is not MIXED and len(group) > 1:
                    self._serve_group(group)
                else:
                    self._serve_mixed(group.items(), BYTES_MAX)
            except Exception:  # noqa: BLE001 - outermost: no client may wait for ever
                _abort(*group)
        if self._dispatched:
            self._end_mixed_run()

    def _serve_mixed(self, calls: Iterable[tuple[Member, Request]], bytes_max: int) -> None:
        """Adds calls to the mixed run, or to the call queue. `bytes_max` is for `Intake.take`."""
        server = self._server
        unanswered_max, mark_ns = server.limits.unanswered_max, self.now_ns()
        for member, request in calls:
            try:
                if server.scheduler is not None:
                    member.serve_call(request)
                elif not server.is_broken and member.admit(request):
                    peer, caller = member.peer, member.caller
                    assert caller is not None
                    peer.mark_ns, peer.is_dispatching = mark_ns, True
                    self._dispatched[peer] = None
                    self._intake.take(peer, caller, [request], 0, bytes_max)
                    if peer.unanswered >= unanswered_max:
                        member.update_reading()
                    mark_ns = peer.mark_ns
            except Exception:  # noqa: BLE001 - outermost: a bug ends only its connection (P9)
                _abort(member)
            if mark_ns > self._send_by_ns:
                self._send_all()
                mark_ns = self.now_ns()

    def _serve_group(self, group: dict[Member, Request]) -> None:
        """Serves calls with equal keys. A call that is not admitted stays with its connection."""
        members, requests = [], []
        for member, request in group.items():
            try:
                if member.admit(request):
                    members.append(member)
                    requests.append(request)
            except Exception:  # noqa: BLE001 - outermost: a bug must not affect other users (P9)
                _abort(member)
        index = 0
        while index + 1 < len(members):
            count = self._offer(members, requests, index)
            if count:
                index += count
                self._send_if_due()
            # A run of reads also ends at its limits, so the next read is offered again.
            if index < len(members) and (not count or self._server.is_change(requests[index])):
                self._serve_mixed([(members[index], requests[index])], 0)
                index += 1
        if index < len(members):
            self._serve_mixed([(members[index], requests[index])], BYTES_MAX)

    def _offer(self, members: list[Member], requests: list[Request], start: int) -> int:
        """Offers the calls from `start` on as a run, and returns the number of answered ones."""
        caller, events = members[start].caller, cast("list[ServerEvent]", requests)
        assert caller is not None
        peers = _Peers(self, members, start, self.now_ns())
        count = self._intake.offer_run(peers, caller, events, start, BYTES_MAX, senders=members)
        if count and (scheduler := self._server.scheduler) is not None:
            answered = members[start : start + count]
            users = [one.user for member in answered if (one := member.caller)]
            scheduler.charge_skipped(users, requests[start], self.now_ns() - peers.began_ns)
        return count


def _abort(*members: Member) -> None:
    log.exception("unexpected error: closing %d connections", len(members))
    for member in members:
        member.peer.abort()


def _split(data: bytes) -> list[bytes]:
    found, end, size, length_at = [], 0, len(data), LENGTH.unpack_from
    while end < size:
        start, end = end, end + 4 + length_at(data, end)[0]
        found.append(data[start:end])
    return found


@dataclass(slots=True)
class _Peers:
    """The connections of one run, which stand in for a single connection at the intake."""

    runs: SharedRuns
    members: list[Member]
    start: int
    """The index of the connection that has made the run's first call."""
    began_ns: int
    held: Sequence[Peer] = ()

    def send_frames(self, frames: Frames) -> None:
        data = frames if isinstance(frames, bytes) else frames.finish()[1]
        self.runs.send_each(self.members, self.start, data)

    def end_dispatch(self, method: Method, answered: int) -> MethodCounts:
        first = self.members[self.start].peer
        first.mark_ns = self.began_ns
        counts = first.end_dispatch(method, 0)
        if answered:
            self._count(method, answered, (first.mark_ns - self.began_ns) // answered)
        return counts

    def _count(self, method: Method, calls: int, each_ns: int) -> None:
        """Counts each of the run's calls for its own user."""
        name = method.name
        for member in self.members[self.start : self.start + calls]:
            assert member.peer.counts is not None
            counts = member.peer.counts[name]
            counts.calls += 1
            counts.nanos += each_ns

    def defer(self, call: HeldRun, count: int) -> None:
        call.counts = self.end_dispatch(call.method, 0)
        self.held = [member.peer for member in self.members[self.start : self.start + count]]
        for peer in self.held:
            peer.count_held(1)

    def release(self, run: HeldRun) -> None:
        self._count(run.method, run.count, self.runs.now_ns() - self.began_ns)
        for peer in self.held:
            peer.count_held(-1)
        self.runs.send_together(partial(self.send_frames, run.frames))

    def abort(self) -> None:
        for peer in self.held:
            peer.abort()
