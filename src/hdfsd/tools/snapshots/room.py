"""Core. The quota that a restore needs, and how many files it may write at a time."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field

from hdfsd.base.units import human_size
from hdfsd.client.fs.filesystem_types import FileStatus, QuotaUsage
from hdfsd.protocol.erasure.layout import parse_layout
from hdfsd.protocol.wire.storage_policies import POLICY_BY_ID, TYPE_NAMES

NAMES, SPACE = "names", "space"
"""The kinds of quota besides the storage types."""


@dataclass(slots=True)
class Need:
    """The amounts that some new files and directories take, by the kind of quota."""

    final: Counter[str] = field(default_factory=Counter)
    open_block: Counter[str] = field(default_factory=Counter)
    """The most that one writer takes in addition, because an unfinished block counts as full."""

    def add(self, status: FileStatus, inherited_policy: int = 0) -> None:
        """Counts the copy of one entry. The inherited storage policy applies if it has none."""
        self.final[NAMES] += 1
        if status.is_directory or not status.length:
            return
        if layout := parse_layout(status.erasure_coding):
            group_bytes = status.block_size * layout.data_units
            groups, rest = divmod(status.length, group_bytes)
            self.final[SPACE] += groups * layout.stored_bytes(group_bytes)
            self.final[SPACE] += layout.stored_bytes(rest)
            self.open_block |= Counter({SPACE: status.block_size * layout.units})
            return
        copies = Counter({SPACE: status.replication})
        if policy := POLICY_BY_ID.get(status.storage_policy or inherited_policy):
            copies.update(TYPE_NAMES[one] for one in policy.wanted_types(status.replication))
        for kind, count in copies.items():
            self.final[kind] += count * status.length
            self.open_block[kind] = max(self.open_block[kind], count * status.block_size)

    def include(self, other: Need) -> None:
        self.final += other.final
        self.open_block |= other.open_block

    def describe(self) -> str:
        return f"{_amount(NAMES, self.final[NAMES])} and {_amount(SPACE, self.final[SPACE])}"

    def shortages(self, usage: QuotaUsage) -> Iterator[str]:
        """Describes each quota of a directory that is too small, even for a single writer."""
        for kind, quota, used in limits(usage):
            needed = self.final[kind] + self.open_block[kind]
            if needed and used + needed > quota:
                block = f", of which {_size(self.open_block[kind])} only while a block is written"
                yield (
                    f"it needs {_amount(kind, needed)}{block if kind != NAMES else ''}, but the"
                    f" quota leaves {_amount(kind, max(0, quota - used))} and must be at least"
                    f" {used + needed}"
                )

    def writers(self, usage: QuotaUsage, most: int) -> int:
        """Returns how many writers fit into the quotas. Each may briefly hold two full blocks."""
        fitting = (
            (quota - used - self.final[kind]) // (2 * self.open_block[kind])
            for kind, quota, used in limits(usage)
            if self.open_block[kind]
        )
        return max(1, min([most, *fitting]))


def limits(usage: QuotaUsage) -> list[tuple[str, int, int]]:
    """Returns the kind, the limit and the used amount of each quota that is set."""
    general = {NAMES: (usage.quota, usage.count), SPACE: (usage.space_quota, usage.space_consumed)}
    limits = {**general, **usage.by_type}
    return [(kind, quota, used) for kind, (quota, used) in limits.items() if quota >= 0]


def _size(size_bytes: int) -> str:
    return f"{size_bytes} bytes" + (f" ({human_size(size_bytes)})" if size_bytes >= 1024 else "")


def _amount(kind: str, amount: int) -> str:
    return f"{amount} {NAMES}" if kind == NAMES else f"{_size(amount)} of {kind}"
