"""Adapter. Ends the connections to the next node of a pipeline when that node is lost or frozen.

The threads of the pipelines only note since when they have been waiting. The event loop probes a
node that keeps one waiting, and shuts the socket down if there is no answer; the thread then
reports the node as after any broken connection. A node that is slow, or that waits for its own
successor, answers the probe, so only the neighbour of a lost node ever reports it.

If this machine reaches no other server either, or if the connection to the previous node loses many
packets, this machine's link is probably the bad one. This node then leaves the pipeline, which
would otherwise lose its sound nodes one by one.
"""

from __future__ import annotations

import asyncio
import logging
import socket
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field

from hdfsd.base.config.silence import PIPELINE_KEY
from hdfsd.base.errors import one_error
from hdfsd.base.ids import Address
from hdfsd.base.ports.network import Network
from hdfsd.datanode.transfer.witnesses import Witnesses
from hdfsd.protocol.transfer.packet_loss import SAMPLE_S, PacketLoss
from hdfsd.protocol.transfer.probes import answers
from hdfsd.protocol.transfer.tcp_state import is_unacknowledged, sent_segments

log = logging.getLogger(__name__)
CHECKS_PER_TIMEOUT = 20
PATIENCE = 0.2
"""The share of the time-out that passes before a probe begins."""
UPSTREAM_REPEATS_MIN = 3
VERDICT_POLL_S = 0.02


@dataclass(slots=True, eq=False)
class Successor:
    """One connection to the next node of a pipeline."""

    address: Address
    sock: socket.socket
    waiting_since_s: Callable[[], float | None]
    """Returns since when the node has owed an answer without giving any, or None if none is due."""
    upstream: socket.socket | None
    """The connection of the previous node or the client, unless that is in this process."""
    leave: Callable[[], None]
    """Ends both connections, so that this node is the one that counts as failed."""
    upstream_loss: PacketLoss = field(default_factory=lambda: PacketLoss(UPSTREAM_REPEATS_MIN))
    is_unreachable: bool = False
    """Whether the network has reported that it has no way to the node."""
    is_ended: bool = False

    def sample_loss(self) -> None:
        self.upstream_loss.record(sent_segments(self.upstream))

    def has_waited_since(self, time_s: float) -> bool:
        since_s = self.waiting_since_s()
        return since_s is not None and since_s <= time_s

    def resolved(self) -> Address:
        """Returns the address as numbers if possible, so that a probe needs no name server."""
        try:
            return Address(self.sock.getpeername()[0], self.address.port)
        except OSError:
            return self.address


class Successors:
    """The connections of all pipelines of a DataNode. Any thread may add and discard one."""

    def __init__(self, witnesses: Witnesses | None = None) -> None:
        self._witnesses = witnesses or Witnesses()
        self._timeout_ms = 0
        self._open: dict[Successor, None] = {}
        self._probed: set[Address] = set()

    def add(self, successor: Successor) -> None:
        self._open[successor] = None

    def discard(self, successor: Successor) -> None:
        self._open.pop(successor, None)

    def report_unreachable(self, successor: Successor) -> None:
        """Blocks until the event loop has decided whether this node leaves the pipeline."""
        successor.is_unreachable = True
        end_s = time.monotonic() + self._timeout_ms / 1000
        while not successor.is_ended and time.monotonic() < end_s:
            time.sleep(VERDICT_POLL_S)

    async def watch(self, network: Network, timeout_ms: int) -> None:
        """Runs until cancelled, or returns at once if the time-out is 0."""
        if not timeout_ms:
            return
        self._timeout_ms, sample_due_s = timeout_ms, 0.0
        with one_error():
            async with asyncio.TaskGroup() as tasks:
                tasks.create_task(self._witnesses.survey(network))
                while True:
                    await asyncio.sleep(timeout_ms / CHECKS_PER_TIMEOUT / 1000)
                    if time.monotonic() >= sample_due_s:
                        sample_due_s = time.monotonic() + SAMPLE_S
                        for one in list(self._open):
                            one.sample_loss()
                    self._check(network, tasks)

    def _check(self, network: Network, tasks: asyncio.TaskGroup) -> None:
        late_s = time.monotonic() - PATIENCE * self._timeout_ms / 1000
        lost: dict[Address, list[Successor]] = {}
        for one in list(self._open):
            is_late = one.has_waited_since(late_s)
            if one.is_unreachable or (is_late and is_unacknowledged(one.sock, self._timeout_ms)):
                lost.setdefault(one.address, []).append(one)
            elif is_late and one.address not in self._probed:
                self._probed.add(one.address)
                tasks.create_task(self._probe(network, one, self._timeout_ms))
        for same in lost.values():
            tasks.create_task(self._end(network, same, "its machine acknowledges no data"))

    async def _probe(self, network: Network, successor: Successor, timeout_ms: int) -> None:
        """Probes a node once for all connections to it."""
        address, patience_s = successor.address, PATIENCE * timeout_ms / 1000
        within_ms = round((1 - PATIENCE) * timeout_ms)
        if await answers(network, successor.resolved(), within_ms, in_process=True):
            await asyncio.sleep(patience_s)
        else:
            # The node is known to be silent, so connections that began to wait later end too.
            late_s = time.monotonic() - patience_s
            same = [one for one in list(self._open) if one.address == address]
            if late := [one for one in same if one.has_waited_since(late_s)]:
                await self._end(network, late, "it does not answer a new connection either")
        self._probed.remove(address)

    async def _end(self, network: Network, connections: Sequence[Successor], reason: str) -> None:
        """Ends connections to one silent node, or leaves their pipelines."""
        for one in connections:
            self.discard(one)
        silent = connections[0].resolved()
        is_cut_off = await self._witnesses.is_cut_off(network, silent, self._timeout_ms // 2)
        for one in connections:
            log.warning(
                "the next node of a pipeline, %s, is silent, and %s (%s)",
                one.address,
                reason,
                PIPELINE_KEY,
            )
            one.sample_loss()
            if is_cut_off or one.upstream_loss.is_heavy:
                fault = "reaches no other server" if is_cut_off else "loses many packets"
                log.warning("this DataNode leaves that pipeline: its own link %s", fault)
                one.leave()
            one.is_ended = True
            with suppress(OSError):
                one.sock.shutdown(socket.SHUT_RDWR)
