"""Core. Full block report leases: how many DataNodes may send one at the same time.

Behaviour: Hadoop's BlockReportLeaseManager.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from hdfsd.base.config.replicas.blocks import BlockSettings
from hdfsd.base.ports.randomness import Dice

NO_LEASE = 0


@dataclass(frozen=True, slots=True)
class _Lease:
    lease_id: int
    since_ms: int


class ReportLeases:
    """The leases for full block reports, by DataNode uuid."""

    def __init__(
        self,
        settings: BlockSettings,
        dice: Dice,
        delay_ms: Callable[[str, int, int], int] = lambda *_: 0,
    ) -> None:
        """`delay_ms` returns for how much of an interval the NameNode has kept a DataNode waiting.
        A lease lasts that much longer."""
        self._delay_ms = delay_ms
        self._settings = settings
        self._next_id = 1 + dice.below(1 << 62)
        self._leases: dict[str, _Lease] = {}

    def request(self, uuid: str, now_ms: int) -> int:
        """Returns a new lease id, which replaces an older lease of the node. Returns NO_LEASE if
        all leases are taken."""
        self._leases.pop(uuid, None)
        self._prune(now_ms)
        limit = self._settings.report_leases_max
        if limit and len(self._leases) >= limit:
            return NO_LEASE
        lease = _Lease(self._next_id, now_ms)
        self._next_id = self._next_id % ((1 << 63) - 1) + 1
        self._leases[uuid] = lease
        return lease.lease_id

    def valid(self, uuid: str, lease_id: int, now_ms: int) -> bool:
        """Returns whether a lease is valid. Reports without a lease (from older DataNodes, or
        triggered manually) are always valid."""
        if lease_id == NO_LEASE:
            return True
        self._prune(now_ms)
        lease = self._leases.get(uuid)
        return lease is not None and lease.lease_id == lease_id

    def release(self, uuid: str) -> None:
        self._leases.pop(uuid, None)

    def _prune(self, now_ms: int) -> None:
        for uuid, lease in list(self._leases.items()):
            late_ms = now_ms - lease.since_ms - self._settings.report_lease_ms
            if late_ms >= 0 and late_ms >= self._delay_ms(uuid, lease.since_ms, now_ms):
                del self._leases[uuid]
