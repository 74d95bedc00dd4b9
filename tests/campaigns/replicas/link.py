"""The connection from one model DataNode to one NameNode.

A `Link` registers the DataNode, sends its heartbeats and reports, and passes on the commands in the
replies. Like a real DataNode, it waits for the reply to one call, or for a time-out, before it
makes the next. Only a lifeline can be sent while another call is waiting.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING

from hdfsd.base.errors import DisallowedDatanode, IOFault, RemoteFault, UnregisteredNode
from hdfsd.base.ids import BlockId
from hdfsd.datanode.namenodes.reporter import PendingChanges
from hdfsd.namenode.blocks.leases import NO_LEASE
from hdfsd.protocol.wire.integers import uint64
from hdfsd.protocol.wire.messages import datanode
from tests.campaigns.replicas import messages
from tests.campaigns.replicas.commands import obey
from tests.campaigns.replicas.datanode import DataNode
from tests.campaigns.replicas.namenode import NameNode
from tests.campaigns.replicas.site import HEARTBEAT_MS
from tests.campaigns.replicas.works import Steps

if TYPE_CHECKING:
    from tests.campaigns.replicas.cluster import Cluster


class Link:
    """Also implements `Link` of blocks.manager_parts.suspicion."""

    def __init__(self, cluster: Cluster, node: DataNode, namenode: NameNode) -> None:
        self._cluster, self._clock, self._dice = cluster, cluster.clock, cluster.dice
        self.node, self.namenode = node, namenode
        self.heard_ms, self.pulse_ms = 0, 0 if node.is_hadoop else cluster.site.tick_ms
        self.is_cut = self.is_lossy = self.breaks_report = False
        self.replies_to_lose = 0
        self.lost_until_heartbeat: set[BlockId] = set()
        self.lost_until_report: set[BlockId] = set()
        """This set and the one before have the replicas whose loss the NameNode can't know yet."""
        self.known_corrupt: set[BlockId] = set()
        self.forget()

    def forget(self) -> None:
        """Drops all that the DataNode's process has in memory. The NameNode continues its call."""
        self.changes = PendingChanges()
        self.corrupt: set[BlockId] = set()
        self._on_failure: Callable[[], object] | None = None
        self._is_registered = self.wants_report = False
        self._lease = self._due_ms = self._idle_until_ms = 0
        self._told_cached: set[BlockId] = set()

    @property
    def is_open(self) -> bool:
        return self.node.is_up and not self.is_cut

    @property
    def is_calling(self) -> bool:
        return self._on_failure is not None

    @property
    def is_ready(self) -> bool:
        return self.is_open and self._is_registered and not self.is_calling

    @property
    def is_settled(self) -> bool:
        return self.is_ready and not (self.changes.changes or self.corrupt or self.wants_report)

    def hides(self, block_id: BlockId) -> bool:
        """Returns whether the NameNode may still count on a replica that is lost or corrupt."""
        replica = self.node.replicas.get(block_id)
        if replica is not None and replica.is_corrupt and block_id not in self.known_corrupt:
            return True
        return block_id in self.lost_until_heartbeat or block_id in self.lost_until_report

    def tick(self) -> None:
        if self.is_open and self.pulse_ms:
            self.heard_ms = self._clock.ms
        if self.is_calling and self._clock.ms >= self._due_ms and self.pulse_ms:
            self.send_lifeline()
        self._advance()

    def give_up(self) -> None:
        """Stops waiting for the reply, as after a time-out."""
        on_failure, self._on_failure = self._on_failure, None
        if on_failure is not None:
            on_failure()

    def _advance(self) -> None:
        """Begins the next call."""
        now_ms = self._clock.ms
        if not self.is_open or self.is_calling or now_ms < self._idle_until_ms:
            return
        if not self._is_registered:
            self._call(self._register())
        elif now_ms >= self._due_ms:
            self._call(self._heartbeat())
        elif self.changes.changes:
            if self._lease or self.namenode.state.is_active or self._dice.chance(0.4):
                self.send_changes()
        elif self._lease:
            self._send_report()
        elif self.corrupt:
            self._call(self._report_corrupt())
        elif self._told_cached != self.node.cached:
            self._call(self._report_cache())

    def _call(self, steps: Steps, on_failure: Callable[[], object] = tuple) -> None:
        # Each call gets an object of its own, which shows whether the DataNode still waits for it.
        self._on_failure = on_failure = partial(on_failure)
        self._cluster.works.start(self._served(steps, on_failure), self.namenode)

    def _served(self, steps: Steps, on_failure: Callable[[], object]) -> Steps:
        known = self.namenode.blocks.datanodes.get(self.node.uuid)
        if known is not None:
            known.report_began(self._clock.ms)
        try:
            yield from steps
        except RemoteFault as fault:
            if self._on_failure is on_failure:
                on_failure()
                self._idle_until_ms, self._due_ms = self._clock.ms + 1, 0
                self._is_registered &= not isinstance(fault, UnregisteredNode | DisallowedDatanode)
        finally:
            if known is not None:
                known.report_ended(self._clock.ms)
        if self._on_failure is on_failure:
            self._on_failure = None
            self._advance()

    def _register(self) -> Steps:
        node = self.node
        self.namenode.blocks.heartbeats.register(node.registration, node.ip, self._clock.ms)
        self._is_registered = self.wants_report = True
        self._lease = self._due_ms = 0
        self._told_cached = {BlockId(0)}
        self.known_corrupt.clear()
        yield from ()

    def _heartbeat(self) -> Steps:
        blocks, node, now_ms = self.namenode.blocks, self.node, self._clock.ms
        request, waiting = messages.heartbeat(node, wants_lease=self.wants_report), self._on_failure
        known = blocks.datanodes.get(node.uuid)
        is_long = known is not None and blocks.heartbeats.has_many_deletions(known)
        commands, lease = blocks.heartbeats.heartbeat(
            request, now_ms, self._clock.wall_ms(), with_deletions=not is_long
        )
        if self.namenode.state.is_serving:
            commands += self.namenode.state.caching.commands(node.uuid, now_ms)
        blocks.heartbeats.connected(node.uuid, self)
        blocks.suspicion.listen(node.uuid, self)
        self.lost_until_heartbeat.clear()
        pause_ms = blocks.heartbeats.invite(node.uuid)
        self._lease, self._due_ms = lease, now_ms + (pause_ms or HEARTBEAT_MS)
        assert self.namenode.state.is_active or all(one.HasField("registerCmd") for one in commands)
        if known is not None and is_long:
            yield
            if blocks.datanodes.find_registered(request.registration) is known:
                commands += blocks.heartbeats.take_deletions(known)
        if commands and self.replies_to_lose:
            self.replies_to_lose -= 1
        elif self._on_failure is waiting:
            for command in commands:
                self._is_registered &= not command.HasField("registerCmd")
                obey(self._cluster, self, command)

    def send_lifeline(self) -> None:
        if self.is_open and self._is_registered:
            request, clock = messages.heartbeat(self.node, wants_lease=False), self._clock
            self.namenode.blocks.heartbeats.lifeline(request, clock.ms, clock.wall_ms())
            self.lost_until_heartbeat.clear()

    def send_changes(self) -> None:
        taken = self.changes.take()
        request = messages.changes(self.node, taken)
        self.namenode.datanode_service._count_report(request.registration)
        steps = self.namenode.blocks.reports.process_changes(request, self._clock.ms)

        def put_back() -> None:
            self.changes.put_back(taken)
            self.wants_report |= any(change.moved_from for change in taken)

        self._call(steps, put_back)

    def flush_changes(self) -> None:
        """Works like `send_changes` without pauses. The DataNode must be registered."""
        request = messages.changes(self.node, self.changes.take())
        self.namenode.datanode_service._count_report(request.registration)
        self.namenode.blocks.reports.received_and_deleted(request, self._clock.ms)

    def trigger_report(self) -> None:
        """Sends a full report without a lease, and so without a heartbeat before it."""
        if self.is_ready and not self.changes.changes:
            self._lease = NO_LEASE
            self._send_report()

    def _send_report(self) -> None:
        requests = messages.full_report(self.node, self._lease)
        if is_broken := self.breaks_report:
            messages.break_report(self._dice.pick(requests[0].reports), self._dice)
            self.breaks_report = False
        self._lease, self.wants_report = 0, False
        self.corrupt.update(key for key, one in self.node.replicas.items() if one.is_corrupt)
        self._call(self._report(requests, is_broken), partial(setattr, self, "wants_report", True))

    def _report(self, requests: list[datanode.BlockReportRequestProto], is_broken: bool) -> Steps:
        lost, waiting, clock = set(self.lost_until_report), self._on_failure, self._clock
        for request in requests:
            if self._on_failure is not waiting:
                return
            self.namenode.datanode_service._count_report(request.registration)
            reports = self.namenode.blocks.reports
            command = yield from reports.process_report(request, clock.ms, clock.wall_ms())
            if command is not None and command.HasField("registerCmd"):
                raise UnregisteredNode("the NameNode asks for a registration")
            if is_broken:
                assert self.node.has_lost_disk, "a broken report was accepted"
                raise IOFault("the broken part belongs to a disk that counts as failed")
        self.lost_until_report -= lost

    def _report_corrupt(self) -> Steps:
        for block_id in sorted(self.corrupt):
            replica = self.node.replicas.get(block_id)
            if replica is not None and replica.is_corrupt:
                bad = messages.bad_block(self.node, replica.block)
                if self.namenode.blocks.reports.report_bad_blocks([bad]):
                    self.known_corrupt.add(block_id)
                elif self.namenode.state.applied_txid < self._cluster.journal.last_txid:
                    raise IOFault("the standby has not applied the edits of this block yet")
            self.corrupt.remove(block_id)
        yield from ()

    def _report_cache(self) -> Steps:
        cached = sorted(map(uint64, self.node.cached))
        self.namenode.state.caching.report(
            datanode.CacheReportRequestProto(registration=self.node.registration, blocks=cached)
        )
        self._told_cached = set(self.node.cached)
        yield from ()
