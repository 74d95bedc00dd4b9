"""Data. The progress of a DataNode that leaves service.

It travels in fields of DatanodeInfoProto that Hadoop does not have, and that its clients skip.
"""

from __future__ import annotations

from dataclasses import dataclass

from hdfsd.protocol.wire.messages import hdfs
from hdfsd.protocol.wire.own_fields import add_numbers, numbers_of

FIELDS = (10_001, 10_002, 10_003)


@dataclass(frozen=True, slots=True)
class LeavingProgress:
    done: int = 0
    """The number of blocks that have got their copies."""
    left: int = 0
    elapsed_ms: int = 0
    """The time from the first count of the blocks to the latest one."""

    def after(self, left: int, interval_ms: int) -> LeavingProgress:
        """Returns the progress after another count."""
        if not self.done and not self.left:
            return LeavingProgress(0, left)
        done = self.done + max(0, self.left - left)
        return LeavingProgress(done, left, self.elapsed_ms + interval_ms)

    @property
    def percent(self) -> int:
        return 100 * self.done // (self.done + self.left or 1)

    @property
    def left_ms(self) -> int | None:
        """Returns the time left at the speed so far, or None until a block is done."""
        return self.left * self.elapsed_ms // self.done if self.done else None

    def added_to(self, info: hdfs.DatanodeInfoProto) -> hdfs.DatanodeInfoProto:
        """Returns a copy of the description with this progress."""
        copy = hdfs.DatanodeInfoProto()
        copy.CopyFrom(info)
        add_numbers(copy, FIELDS, (self.done, self.left, self.elapsed_ms))
        return copy

    @classmethod
    def of(cls, info: hdfs.DatanodeInfoProto) -> LeavingProgress | None:
        values = numbers_of(info, FIELDS)
        return None if values is None else cls(*values)
