"""Core. What cache directives and pools need, and how much of it is cached.

A scan (namenode.state.cache_scan) counts everything; between two scans, changed directives are
counted one by one, so that the limits of pools hold at any time.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from hdfsd.journal.editlog.ops import CacheDirective


@dataclass(slots=True)
class CacheUse:
    """The cache use of one directive, or of all directives of a pool. Bytes count once for each
    cached replica."""

    bytes_needed: int = 0
    bytes_cached: int = 0
    files_needed: int = 0
    files_cached: int = 0

    def add(self, other: CacheUse, sign: int = 1) -> None:
        self.bytes_needed += sign * other.bytes_needed
        self.bytes_cached += sign * other.bytes_cached
        self.files_needed += sign * other.files_needed
        self.files_cached += sign * other.files_cached


class CacheStatistics:
    def __init__(self) -> None:
        self._directives: dict[int, CacheUse] = {}
        self._pools: dict[str, CacheUse] = {}

    def of_directive(self, directive_id: int) -> CacheUse:
        return self._directives.get(directive_id) or CacheUse()

    def of_pool(self, name: str) -> CacheUse:
        return self._pools.get(name) or CacheUse()

    def replace(
        self, old: CacheDirective | None, new: CacheDirective | None, length: int = 0
    ) -> None:
        """Records that a directive was added, changed or removed. `length` is the size of the files
        at its path."""
        if old is not None:
            self._pool(old).add(self._directives.pop(old.directive_id, CacheUse()), -1)
        if new is not None:
            use = CacheUse(bytes_needed=length * (new.replication or 0))
            self._directives[new.directive_id] = use
            self._pool(new).add(use)

    def forget_pool(self, name: str) -> None:
        """Drops the totals of a pool that was removed together with its directives."""
        self._pools.pop(name, None)

    def scanned(
        self, found: Mapping[int, CacheUse], directives: Mapping[int, CacheDirective]
    ) -> None:
        """Takes the result of a scan. Directives that were added meanwhile keep their current
        figures."""
        self._directives = {
            number: found.get(number) or self.of_directive(number) for number in directives
        }
        self._pools = {}
        for number, use in self._directives.items():
            self._pool(directives[number]).add(use)

    def _pool(self, directive: CacheDirective) -> CacheUse:
        return self._pools.setdefault(directive.pool or "", CacheUse())
