"""Core. Decides how many repairs a DataNode gets between two rounds, and when it may ask again.

A round orders as much as Hadoop's does. If work is left after it, each DataNode that offers room in
its heartbeat gets orders for blocks that it has itself, and is invited to come back when it has
finished some. Limits that a site has set apply to these orders too.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Sequence

from hdfsd.base.config.replicas.blocks import BlockSettings
from hdfsd.namenode.blocks.datanodes import DataNode, DataNodeRegistry, Storage
from hdfsd.protocol.wire.repair_room import RepairRoom

ORDERS_MAX = 16
"""The most orders for one heartbeat, which keeps the NameNode's other calls from waiting (P7)."""
MISSES_MAX = 8
"""The number of blocks of one queue that a heartbeat may try in vain."""
EARLY_GAP_MS = 5
"""The average time between two early heartbeats, of all DataNodes together."""
INCOMING_MAX = 32
INCOMING_LARGE_MAX = 8
"""The most copies on their way to one of our DataNodes, for small and for large blocks."""
LARGE_BYTES = 8 << 20
USUAL_ROUND_MS = 3_000
"""Hadoop's default interval of rounds. A site that sets a longer one wants fewer repairs."""


class Grant:
    """The orders that one DataNode gets with one heartbeat."""

    def __init__(self, node: DataNode, room: RepairRoom, pace: RepairGrants) -> None:
        self.node = node
        self.room = room
        self.count = 0
        """The number of orders so far."""
        self.is_most_urgent = True
        """Whether no block in the cluster is more urgent than those that are being ordered."""
        self._pace = pace

    def charge(self, size_bytes: int) -> None:
        self.room = self.room.after(size_bytes)
        self.count += 1

    def take(self, targets: Sequence[Storage], copy_bytes: int, read_bytes: int) -> bool:
        """Charges an order, or returns False if a target can't take a further copy. Half of a
        target's capacity is kept for more urgent blocks, while there are any."""
        share = 1.0 if self.is_most_urgent else 0.5
        if fits := all(self._pace.can_receive(one.node, copy_bytes, share) for one in targets):
            self.charge(read_bytes)
        return fits

    def fill(self, rows: Iterable[int], order: Callable[[int], bool]) -> None:
        """Calls `order` for the rows until the room is used up, or it has failed too often."""
        misses = 0
        for row in rows if self.room.is_open else ():
            misses += not order(row)
            if misses == MISSES_MAX or not self.room.is_open:
                return


class RepairGrants:
    """The state that limits the orders between rounds."""

    def __init__(self, settings: BlockSettings, datanodes: DataNodeRegistry) -> None:
        self._settings = settings
        self._datanodes = datanodes
        self.incoming: Counter[DataNode] = Counter()
        """The number of ordered copies that each DataNode has not reported yet. Only those from
        DataNodes that offer room count: the others wait for slow heartbeats most of the time."""
        self.has_backlog = False
        """Whether blocks have been waiting ever since the last round."""
        self._round_left = 0
        """The part of the last round's budget that is unused."""
        self._served_ms: dict[DataNode, int] = {}
        """The DataNodes that offer room, and when each of them last had enough work."""
        self._early_ms = 0
        """The time for which the latest early heartbeat was invited."""

    def offers_room(self, node: DataNode) -> bool:
        return node in self._served_ms

    def round_ended(self, budget_left: int, *, has_backlog: bool) -> None:
        self._round_left, self.has_backlog = max(0, budget_left), has_backlog

    @property
    def _is_budgeted(self) -> bool:
        settings = self._settings
        is_slowed = settings.redundancy_interval_ms > USUAL_ROUND_MS
        return is_slowed or "work_multiplier" in settings.site_limits

    @property
    def may_order(self) -> bool:
        return self.has_backlog and not (self._is_budgeted and self._round_left <= 0)

    def begin(self, node: DataNode, room: RepairRoom | None, queued: Iterable[int]) -> Grant:
        """Returns the grant for a heartbeat. `queued` has the sizes of the orders that rounds have
        left for the node; they come first."""
        if room is None:
            self._served_ms.pop(node, None)
            return Grant(node, RepairRoom(), self)
        self._served_ms.setdefault(node, 0)
        settings, orders = self._settings, min(room.orders, ORDERS_MAX)
        for name in settings.site_limits & {"streams_max", "streams_hard_max"}:
            orders = min(orders, getattr(settings, name) - node.xmits)
        grant = Grant(node, room._replace(orders=max(0, orders)), self)
        for size_bytes in queued:
            if not grant.room.is_open:
                break
            grant.charge(size_bytes)
        if grant.count or not grant.room.is_open:
            self._served_ms[node] = self._datanodes.now_ms
        if self._is_budgeted:
            grant.room = grant.room._replace(orders=min(grant.room.orders, self._round_left))
        return grant

    def ordered(self, node: DataNode, count: int) -> None:
        """Call this with the number of new orders that a grant has got."""
        if count:
            self._round_left -= count
            self._served_ms[node] = self._datanodes.now_ms

    def can_receive(self, node: DataNode, size_bytes: int, share: float) -> bool:
        """Returns whether a node has less than this share of its capacity on the way. Hadoop's
        DataNodes do not slow down for their clients, so they get only a few copies at a time."""
        if not self.offers_room(node):
            capacity = self._settings.streams_hard_max
        elif size_bytes < LARGE_BYTES:
            capacity = INCOMING_MAX
        else:
            capacity = max(INCOMING_LARGE_MAX, len(node.storages))
        return self.incoming[node] < capacity * share and not self._datanodes.is_silent(node)

    def invite(self, node: DataNode) -> int | None:
        """Returns the pause after which the node may ask again, or None if it must wait for its
        regular heartbeat. The pause doubles each time that the node has asked in vain."""
        has_queued = node.transfers or node.reconstructions
        if not self.offers_room(node) or not (self.may_order or has_queued):
            return None
        now_ms = self._datanodes.now_ms
        turn_ms = max(now_ms, self._early_ms) + EARLY_GAP_MS
        pause_ms = max(turn_ms - now_ms, now_ms - self._served_ms[node])
        if pause_ms >= self._settings.heartbeat_interval_ms:
            return None
        self._early_ms = turn_ms
        return pause_ms
