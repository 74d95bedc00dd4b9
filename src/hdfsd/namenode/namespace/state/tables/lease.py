"""Core. Leases of files open for writing: holders, renewal, soft and hard limits (LeaseManager)."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterator

from hdfsd.base.containers.shrinking import shrink
from hdfsd.base.delays import Delays
from hdfsd.base.ids import InodeId


class _Lease:
    """The files of one holder, in a dictionary because a set would not keep their order."""

    __slots__ = ("files", "renewed_ms")

    def __init__(self, now_ms: int) -> None:
        self.files: dict[InodeId, None] = {}
        self.renewed_ms = now_ms


class Leases:
    """One lease per holder (client name), for all files that it writes. Callers pass the time.

    Leases are ordered by their last renewal, so that expiry checks only the oldest ones.
    """

    def __init__(self, soft_limit_ms: int = 60_000, hard_limit_ms: int = 1_200_000) -> None:
        self.soft_limit_ms = soft_limit_ms
        self.hard_limit_ms = hard_limit_ms
        self.stalls = Delays()
        """The periods in which the NameNode could not read renewals. No lease ages in them."""
        self._leases: dict[str, _Lease] = {}
        self._holders: dict[InodeId, str] = {}

    def add(self, holder: str, inode_id: InodeId, now_ms: int) -> None:
        """Records that the holder writes this file, and renews the whole lease."""
        lease = self._leases.get(holder)
        if lease is None:
            lease = self._leases[holder] = _Lease(now_ms)
        elif lease.renewed_ms != now_ms:
            self.renew(holder, now_ms)
        lease.files[inode_id] = None
        self._holders[inode_id] = holder

    def remove(self, inode_id: InodeId) -> None:
        """Removes a closed or deleted file from its lease, if it has one."""
        holder = self._holders.pop(inode_id, None)
        if holder is None:
            return
        lease = self._leases[holder]
        del lease.files[inode_id]
        if not lease.files:
            del self._leases[holder]
        shrink(self._holders)
        shrink(lease.files or self._leases)

    def renew(self, holder: str, now_ms: int) -> None:
        """Renews the holder's lease. Does nothing when the holder has no lease, as in Hadoop."""
        lease = self._leases.pop(holder, None)
        if lease is not None:
            lease.renewed_ms = now_ms
            self._leases[holder] = lease

    def renew_all(self, now_ms: int) -> None:
        """Renews all leases. A NameNode calls this on becoming active, so that no lease expires
        because of the failover."""
        for lease in self._leases.values():
            lease.renewed_ms = now_ms

    def holder_of(self, inode_id: InodeId) -> str | None:
        return self._holders.get(inode_id)

    def files_of(self, holder: str) -> list[InodeId]:
        lease = self._leases.get(holder)
        return [] if lease is None else list(lease.files)

    def soft_expired(self, holder: str, now_ms: int) -> bool:
        """Returns whether the holder has a lease that is past the soft limit."""
        return self._is_older(holder, self.soft_limit_ms, now_ms)

    def is_hard_expired(self, holder: str, now_ms: int) -> bool:
        return self._is_older(holder, self.hard_limit_ms, now_ms)

    def _is_older(self, holder: str, limit_ms: int, now_ms: int) -> bool:
        lease = self._leases.get(holder)
        if lease is None:
            return False
        return now_ms - lease.renewed_ms - self.stalls.between(lease.renewed_ms, now_ms) > limit_ms

    def hard_expired(self, now_ms: int) -> list[str]:
        """Returns the holders past the hard limit, oldest renewal first."""
        holders = list(self._leases) if self._has_expired(now_ms) else []
        count = bisect_left(holders, True, key=lambda one: not self.is_hard_expired(one, now_ms))
        return holders[:count]

    def _has_expired(self, now_ms: int) -> bool:
        return self.is_hard_expired(next(iter(self._leases), ""), now_ms)

    def open_files(self, after: int = 0) -> Iterator[tuple[InodeId, str]]:
        """Yields (inode id, holder) in ascending order, from the first id above `after`
        (listOpenFiles)."""
        for inode_id in sorted(i for i in self._holders if i > after):
            holder = self._holders.get(inode_id)
            if holder is not None:  # The file may have been closed since.
                yield inode_id, holder

    def __len__(self) -> int:
        """Returns the number of files open for writing."""
        return len(self._holders)

    @property
    def holder_count(self) -> int:
        return len(self._leases)
