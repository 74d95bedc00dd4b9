"""Data. The generation stamps that a namespace has skipped after it went back in time."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from hdfsd.base.ids import Block


@dataclass(frozen=True, slots=True)
class StampGap:
    """The stamps between `after` and `end`, which belong to a discarded history."""

    after: int
    end: int
    appends_end: int = 0
    """Below this stamp, the discarded history has only added bytes to existing blocks."""
    truncated: Sequence[int] = ()
    """The ids of the blocks that are exceptions to `appends_end`."""
    is_accepted: bool = False
    """Whether an administrator has agreed to delete the replicas with these stamps."""
    skipped_inodes: int = 0
    """The number of inode ids that were skipped with this gap and all earlier ones."""

    def __contains__(self, stamp: int) -> bool:
        return self.after < stamp < self.end

    def extends(self, replica: Block, stored: Block) -> bool:
        """Returns whether a replica of this gap is known to begin with the stored block's bytes."""
        return (
            max(self.after, stored.gen_stamp) < replica.gen_stamp < min(self.appends_end, self.end)
            and replica.num_bytes >= stored.num_bytes
            and replica.block_id not in self.truncated
        )
