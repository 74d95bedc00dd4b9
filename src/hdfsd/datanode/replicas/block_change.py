"""Data. A change of a replica, which the DataNode has to report to its NameNodes."""

from __future__ import annotations

from dataclasses import dataclass
from enum import IntEnum

from hdfsd.base.ids import Block
from hdfsd.datanode.replicas.replica import Replica

RECEIVING_DELAY_MS = 20
"""How long the report of a new replica waits. A small file's replica is finished by then, and so
needs only one report. Deletions wait as long, so that many share a call. Hadoop waits until the
next heartbeat."""
BUSY_STANDBY_DELAY_MS = 50
"""How long a busy DataNode collects the changes for a standby, so that they share one call."""
BUSY_TRANSFERS_MIN = 5
"""A DataNode is busy from this xceiverCount on, which is its data connections plus 1."""


class BlockStatus(IntEnum):
    """The kind of a change (ReceivedDeletedBlockInfoProto.BlockStatus)."""

    RECEIVING = 1
    RECEIVED = 2
    DELETED = 3


@dataclass(frozen=True, slots=True)
class BlockChange:
    """One line of an incremental report."""

    storage_id: str
    status: BlockStatus
    block: Block
    delete_hint: str = ""
    was_corrupt: bool = False
    """Whether the replica may have been reported as corrupt before, but is known to be good now."""
    moved_from: str = ""
    """The storage of the same DataNode that had the replica before, if any."""

    @classmethod
    def of(
        cls,
        replica: Replica,
        status: BlockStatus,
        delete_hint: str = "",
        *,
        was_corrupt: bool = False,
    ) -> BlockChange:
        return cls(replica.storage_id, status, replica.block, delete_hint, was_corrupt)

    def delay_ms(self, interval_ms: int, *, transfers: int = 1, is_awaited: bool = True) -> int:
        """Returns how long the report of this change may wait, if changes are collected for
        `interval_ms`. `transfers` is the DataNode's xceiverCount, and `is_awaited` says whether a
        client of the receiving NameNode may be waiting for the report."""
        if transfers >= BUSY_TRANSFERS_MIN and not is_awaited:
            interval_ms = max(interval_ms, BUSY_STANDBY_DELAY_MS)
        if self.status is not BlockStatus.RECEIVED:
            return max(interval_ms, RECEIVING_DELAY_MS)
        return interval_ms
