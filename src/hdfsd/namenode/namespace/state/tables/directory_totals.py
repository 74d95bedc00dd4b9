"""Core. The numbers of inodes and bytes below each directory, by its row. `usage` defines what is
counted."""

from __future__ import annotations

from array import array
from collections import Counter
from collections.abc import Sequence

from hdfsd.base.config.sizes import ORDINARY, Sizes
from hdfsd.base.errors import CorruptData
from hdfsd.base.twins import restated_in
from hdfsd.namenode.namespace.state.tables.inode import NO_ROW
from hdfsd.namenode.namespace.state.tables.usage_by_type import Decided, add_decided, decide


def long(value: int) -> int:
    """Wraps a value around like Java's long."""
    if -(2**63) <= value < 2**63:
        return value
    return (value + 2**63) % 2**64 - 2**63


class _Change:
    """The pending change of one directory's totals. It does not include the pending changes below
    the directory."""

    __slots__ = ("above", "below", "decided", "depth", "inodes", "size", "space")

    def __init__(self, above: _Change | None) -> None:
        self.above = above
        """The pending change of the parent directory."""
        self.below: dict[int, None] = {}
        """Rows of the children that have pending changes."""
        self.depth: int = 0 if above is None else above.depth + 1
        self.inodes = 0
        self.size = 0
        self.space = 0
        self.decided: Decided = ()


class DirectoryTotals:
    """The totals of all directories. Changes are collected by directory, and move up only as far as
    totals are read. So a walk that reads and changes the totals of each directory takes linear time
    at any depth. The extension also adds to the columns directly.

    Totals of bytes are exact at any size. The columns hold only their low 64 bits, so read them
    with `bytes_below`."""

    def __init__(
        self,
        parents: array[int],
        inodes: array[int],
        size: array[int],
        space: array[int],
        policies: dict[int, int],
        sizes: Sizes = ORDINARY,
    ) -> None:
        """Uses the given columns for the totals: `size` for the bytes of one replica, and `space`
        for those of all replicas. `policies` holds the storage policies of directories, by row."""
        self._parents = parents
        self._policies = policies
        self._pending_max = sizes.pending_totals
        self.inodes = inodes
        self.size = size
        self.space = space
        self.carried: dict[int, tuple[int, int]] = {}
        """How often 2⁶⁴ must be added to a directory's values in the columns `size` and `space`.
        Only directories whose totals have overflowed have an entry."""
        self.repeated_space = 0
        """The space that renamed files count for at their former places."""
        self.decided: dict[int, Decided] = {}
        """Usage by storage type of directories with storage policies below them."""
        self.pending: dict[int, _Change] = {}
        """The pending changes, by row. Every directory comes after all of its ancestors."""
        self.pending_inodes_max = self.pending_space_max = 0
        """The pending changes add at most this much to the totals of any directory."""
        self._depth_max = 0
        self.levels_climbed = 0
        """Counts the work of `add`, for callers that work in steps."""

    def add(
        self, directory: int, inodes: int = 0, size: int = 0, space: int = 0, decided: Decided = ()
    ) -> None:
        """Adds to the totals of this directory and all its ancestors."""
        change = self.pending.get(directory)
        if change is None:
            change = self._begin(directory)
        change.inodes += inodes
        change.size += size
        change.space += space
        if inodes > 0:
            self.pending_inodes_max += inodes
        if space > 0:
            self.pending_space_max += space
        if decided:
            change.decided = add_decided(change.decided, decided)

    def _begin(self, row: int) -> _Change:
        """Gives a directory and its ancestors a pending change."""
        pending = self.pending
        if len(pending) >= self._pending_max + 2 * self._depth_max:
            self.update()
        missing: list[int] = []
        while row != NO_ROW and row not in pending:
            missing.append(row)
            row = self._parents[row]
        self.levels_climbed += len(missing)
        change = pending.get(row)
        for row in reversed(missing):
            if change is not None:
                change.below[row] = None
            change = pending[row] = _Change(change)
        if change is None:
            return _Change(None)  # The top of a deleted tree has no directory to charge.
        self._depth_max = max(self._depth_max, change.depth)
        return change

    def update(self) -> None:
        """Brings all totals up to date."""
        self._apply(list(self.pending))
        self._depth_max = self.pending_inodes_max = self.pending_space_max = 0

    def update_below(self, directory: int) -> None:
        """Applies the pending changes at and below a directory. Call this before its totals are
        read, or its parent or policy changes."""
        if directory in self.pending:
            rows = [directory]
            for row in rows:
                rows.extend(self.pending[row].below)
            self._apply(rows)

    def _apply(self, rows: list[int]) -> None:
        """Applies the changes of these rows, which are listed parents first, and passes them up."""
        for row in reversed(rows):
            change = self.pending.pop(row)
            inodes, size, space, decided = change.inodes, change.size, change.space, change.decided
            self.add_alone(row, inodes, size, space, decided)
            above = change.above
            if above is not None:
                del above.below[row]
                above.inodes += inodes
                above.size += size
                above.space += space
                if decided or row in self._policies:
                    seen = self.seen_above(row, size, space, decided)
                    above.decided = add_decided(above.decided, seen)

    def seen_above(self, directory: int, size: int, space: int, decided: Decided) -> Decided:
        """Returns the decided part of a usage below a directory, as its ancestors count it."""
        policy_id = self._policies.get(directory, 0)
        return decide(policy_id, size, space, decided) if policy_id else decided

    def add_alone(self, row: int, inodes: int, size: int, space: int, decided: Decided) -> None:
        """Adds to the totals of a directory, but not to those of its ancestors."""
        self.inodes[row] += inodes
        if size or space:
            size, space = self.size[row] + size, self.space[row] + space
            try:
                self.size[row], self.space[row] = size, space
            except OverflowError:
                self.size[row], self.space[row] = long(size), long(space)
                self.carry(row, (size - long(size)) >> 64, (space - long(space)) >> 64)
        if decided:
            total = add_decided(self.decided.get(row, ()), decided)
            if total:
                self.decided[row] = total
            else:
                self.decided.pop(row, None)

    def carry(self, row: int, size_wraps: int, space_wraps: int) -> None:
        """Records how often the columns of a row have wrapped around in an addition."""
        size, space = self.carried.pop(row, (0, 0))
        if any(total := (size + size_wraps, space + space_wraps)):
            self.carried[row] = total

    def bytes_below(self, row: int) -> tuple[int, int]:
        """Returns the size and the space below a directory, without its pending changes."""
        if (carried := self.carried.get(row)) is None:
            return self.size[row], self.space[row]
        return self.size[row] + (carried[0] << 64), self.space[row] + (carried[1] << 64)

    @restated_in("namenode.namespace.state.settled_files.sum_up_wide_levels")
    def sum_up(self, directories: Sequence[int]) -> None:
        """Completes totals that only count the children of each directory (`add_alone`). Raises
        CorruptData if directories of an image contain one another."""
        parents = self._parents
        unfinished = Counter([parents[row] for row in directories])
        finished = [row for row in directories if row not in unfinished]
        for row in finished:
            parent = parents[row]
            if parent != NO_ROW:
                size, space = self.bytes_below(row)
                decided = self.seen_above(row, size, space, self.decided.get(row, ()))
                self.add_alone(parent, self.inodes[row], size, space, decided)
                unfinished[parent] -= 1
                if not unfinished[parent]:
                    finished.append(parent)
        if len(finished) < len(directories):
            raise CorruptData("image", None, "a directory is its own ancestor")

    def reset(self, row: int) -> None:
        self.inodes[row] = self.size[row] = self.space[row] = 0
        if self.carried:
            self.carried.pop(row, None)

    def forget(self, row: int) -> None:
        """Drops the totals of a row. Call this before the row is freed."""
        self.update_below(row)
        if self.decided or self.carried:
            self.decided.pop(row, None)
            self.carried.pop(row, None)
