"""Core. The speed at which a DataNode repairs blocks, and the work that it asks for.

Without clients there is no limit. With clients, the rate falls whenever their operations take much
longer than they do without repairs, and rises again while they do not.

The DataNode measures short reads and the opening of replicas, so it does not notice a stream that
only flushes.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from math import inf

from hdfsd.protocol.wire.repair_room import RepairRoom

BLOCK_COST_BYTES = 512 << 10
"""The bytes that each block counts as beside its own, for its connection, files and reports."""
RATE_MIN = 16 << 20
"""The bytes per second that repairs get however slow the clients are."""
WINDOW_S = 0.25
SLOWDOWN_MAX = 1.4
"""The factor by which the clients' mean latency may grow. Their slowest operations suffer more."""
SLOWDOWN_COUNTED_MAX = 2.0
SLOWDOWN_WEIGHT = 0.3
"""The limit and the weight of one window's slowdown, with which a single stall changes nothing."""
EMPTY_WEIGHT = 0.05
"""The weight of a window with too few operations, which counts as one without a slowdown."""
DECREASE, INCREASE = 0.8, 1.15
SAMPLES_MIN = 8
"""The number of operations from which a mean is taken."""
IDLE_WEIGHT, SLOWEST_WEIGHT = 0.3, 0.05
"""The weight of a new mean in the usual latency, without repairs and at their lowest rate. Without
the latter, clients whose own work has become slower would keep the rate down for ever."""
ABSENT_S = 5.0
"""The time after which clients, or repairs, count as gone."""
ORDERS_MAX, PACED_ORDERS_MAX = 16, 8
"""The most orders that a DataNode holds. Under a limit it takes fewer, because a large batch delays
clients while it is ordered and started."""
QUEUED_S = 0.5
QUEUED_BYTES_MAX = 32 << 20
"""A DataNode holds orders for this time and these bytes, so an urgent block never waits long."""
STREAMS_MIN = 2
STREAM_BYTES_PER_S = 64 << 20
"""The rate for which one more large block is copied at a time, up to one for each volume."""


@dataclass(slots=True)
class _Latency:
    """One kind of the clients' operations."""

    count: int = 0
    nanos: int = 0
    """The totals up to the last mean."""
    usual_ns: float = 0
    """The mean without repairs, or 0 while it is unknown."""

    def slowdown(self, count: int, nanos: int, weight: float) -> float:
        """Returns the mean since the last one in relation to the usual mean, or 0 if there were too
        few operations. It is infinite until a quiet time has shown what is usual."""
        if count - self.count < SAMPLES_MIN:
            return 0
        mean_ns = (nanos - self.nanos) / (count - self.count)
        self.count, self.nanos = count, nanos
        if weight:
            self.usual_ns += (mean_ns - self.usual_ns) * (weight if self.usual_ns else 1)
        return mean_ns / self.usual_ns if self.usual_ns else inf


class RepairPace:
    """The rate that all copies and reconstructions of a DataNode share, sent and received ones."""

    def __init__(self, now_s: float) -> None:
        self.rate = 0
        """The bytes per second, or 0 for no limit."""
        self._kinds: dict[str, _Latency] = {}
        self._observed_s = now_s
        self._repaired_bytes = 0
        self._slowdown = 1.0
        """The moving average of the clients' slowdown."""
        self._clients_s = self._repairs_s = -inf
        """The times at which clients and repairs were last seen."""

    def is_due(self, now_s: float) -> bool:
        return now_s - self._observed_s >= WINDOW_S

    def observe(
        self, now_s: float, repaired_bytes: int, operations: Mapping[str, tuple[int, int]]
    ) -> None:
        """Adjusts the rate; call this when it is due. The arguments are totals since the start: the
        bytes of repairs, and the number and the nanoseconds of each kind of the clients'
        operations."""
        used = (repaired_bytes - self._repaired_bytes) / (now_s - self._observed_s)
        self._observed_s, self._repaired_bytes = now_s, repaired_bytes
        weight = (SLOWEST_WEIGHT if self.rate == RATE_MIN else 0) if used else IDLE_WEIGHT
        slowdowns = [
            self._kinds.setdefault(kind, _Latency()).slowdown(*totals, weight)
            for kind, totals in operations.items()
        ]
        slowdown = max(slowdowns, default=0)
        if slowdown:
            self._clients_s = now_s
            counted = min(slowdown, SLOWDOWN_COUNTED_MAX)
            self._slowdown += (counted - self._slowdown) * SLOWDOWN_WEIGHT
        else:
            self._slowdown += (1 - self._slowdown) * EMPTY_WEIGHT
        if used:
            self._repairs_s = now_s
        if now_s - self._clients_s > ABSENT_S:
            self.rate = 0
        elif slowdown == inf or now_s - self._repairs_s > ABSENT_S:
            self.rate = RATE_MIN
        elif min(slowdown, self._slowdown) > SLOWDOWN_MAX and used:
            self.rate = max(RATE_MIN, int(min(used, self.rate or inf) * DECREASE))
        elif self._slowdown <= SLOWDOWN_MAX and used > self.rate / 2:
            self.rate = int(self.rate * INCREASE)


def repair_room(running: int, running_bytes: int, rate: int, volumes: int) -> RepairRoom:
    """Returns the work that a DataNode asks for beside its running orders. `rate` is the lowest
    limit in bytes per second, or 0 if there is none."""
    streams = min(volumes, rate // STREAM_BYTES_PER_S) if rate else volumes
    size_bytes = min(QUEUED_BYTES_MAX, int(rate * QUEUED_S) or QUEUED_BYTES_MAX)
    return RepairRoom(
        orders=max(0, (PACED_ORDERS_MAX if rate else ORDERS_MAX) - running),
        size_bytes=max(0, size_bytes - running_bytes),
        streams=max(0, max(STREAMS_MIN, streams) - running),
    )


def is_worth_asking(room: RepairRoom, running: int) -> bool:
    """Returns whether the room justifies an early heartbeat: at least half of it is free."""
    return room.is_open and room.orders >= running
