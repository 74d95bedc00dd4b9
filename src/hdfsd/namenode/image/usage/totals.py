"""Core. The totals of every directory of an image. They equal those of a content summary."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from typing import Any

import numpy as np
from numpy.typing import NDArray

from hdfsd.base import paths
from hdfsd.base.errors import CorruptData, FileNotFound, PathIsNotDirectory
from hdfsd.namenode.image import sections
from hdfsd.namenode.image.columns.inode_batches import valid_values
from hdfsd.namenode.image.load import REQUIRED_SECTIONS
from hdfsd.namenode.image.sections import ImageReader
from hdfsd.namenode.image.usage.directory_tree import Values
from hdfsd.namenode.image.usage.former_inodes import former_inodes
from hdfsd.namenode.image.usage.inode_table import AGE_DAYS, InodeTable, Progress
from hdfsd.namenode.image.usage.snapshot_diffs import SnapshotDiffs
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FILE
from hdfsd.namenode.namespace.state.tables.storage_policy import (
    STORAGE_TYPE_COUNT,
    STRIPING_POLICY_IDS,
)
from hdfsd.namenode.namespace.state.tables.usage_by_type import add_by_type
from hdfsd.protocol.wire.integers import INT64_MAX
from hdfsd.protocol.wire.messages import fsimage as pb

SIZES = ("files", "bytes", "disk_bytes")
AGE_COUNT = len(AGE_DAYS) + 1
_SAFE_SUM = 1 << 58
"""Sums below this stay in int64, where up to 32 of them can be added. numpy does not report an
overflow."""
Sizes = dict[str, Values]
"""An array for each name in SIZES."""


def sums_by(groups: NDArray[Any], values: NDArray[Any] | int, size: int) -> Values:
    """Adds up the values of each group. `np.bincount` would round large sums. If the sum of all
    values is too large for int64, the result holds Python's integers."""
    totals = np.zeros(size, np.int64)
    if isinstance(values, int) or values.sum(dtype=np.float64) < _SAFE_SUM:
        np.add.at(totals, groups, values if isinstance(values, int) else values.astype(np.int64))
        return totals
    is_large = values >= _SAFE_SUM // len(values)
    np.add.at(totals, groups, np.where(is_large, 0, values))
    totals = totals.astype(object)
    np.add.at(totals, groups[is_large], values[is_large].astype(object))
    return totals


def _narrowed(totals: Values) -> Values:
    """Converts exact totals to int64. Larger ones become INT64_MAX, as in a content summary."""
    return np.minimum(totals, INT64_MAX).astype(np.int64) if totals.dtype == object else totals


class Usage:
    """The usage of an image. The constructor raises CorruptData."""

    def __init__(
        self, reader: ImageReader, now_ms: int, small_bytes: int, progress: Progress
    ) -> None:
        """Counts files below `small_bytes` as small, and computes ages from the time `now_ms`."""
        for name in REQUIRED_SECTIONS:
            if name not in reader.sections:
                raise CorruptData(reader.where, None, f"the section {name} is missing")
        self.info = reader.records(sections.NS_INFO).take(pb.NameSystemSection)
        self.table = table = InodeTable(reader, now_ms, progress)
        self.tree = table.tree
        self.small_bytes = small_bytes
        self._is_small = (table.lengths < small_bytes) & (table.kinds == FILE)
        self._held: list[tuple[int, int, int, int]] = []
        """The snapshot id, row, length and space of what snapshots add to each current file."""
        diffs = SnapshotDiffs(table)
        with valid_values(diffs.records):
            self._add_held(diffs)
            self._former = former_inodes(table, diffs)
        self.columns = dict(self._columns())
        """The figures of all directories, by their names in a report."""
        size = len(self.tree.parents)
        cells = sums_by(
            table.ages.astype(np.int64) * size + table.parents, table.spaces, AGE_COUNT * size
        )
        for _, row, _, space in self._held:
            cells[int(table.ages[row]) * size + table.parents[row]] -= space
        self.ages = [_narrowed(self.tree.sums(own)) for own in cells.reshape(AGE_COUNT, size)]
        """The bytes on the disks of each directory's current files, for each range of ages. They
        leave out what only snapshots have."""

    def _add_held(self, diffs: SnapshotDiffs) -> None:
        table, rows = self.table, np.array(list(diffs.files), np.int64)
        for row in rows[table.is_current(rows)].tolist():
            snapshot_id, length, space = diffs.held(row)
            if more := space - int(table.spaces[row]):
                self._held.append((snapshot_id, row, length, more))
                table.spaces[row] = space

    def _columns(self) -> Iterator[tuple[str, Values]]:
        table, former, size = self.table, self._former, len(self.tree.parents)
        is_directory = table.kinds == DIRECTORY
        for name, current, past in (
            ("files", ~is_directory, ~is_directory[former.rows]),
            ("directories", is_directory, is_directory[former.rows]),
            ("bytes", table.lengths, former.lengths),
            ("disk_bytes", table.spaces, former.spaces),
        ):
            kept = self._sums_of_former(past)
            own = self.tree.sums(sums_by(table.parents, current, size))
            yield name, _narrowed(own + kept + (name == "directories"))
            yield f"snapshot_{name}", _narrowed(kept)
        yield "small_files", self.tree.sums(sums_by(table.parents[self._is_small], 1, size))

    def _sums_of_former(self, values: NDArray[Any]) -> Values:
        former, size = self._former, len(self.tree.parents)
        own = sums_by(former.holders, values, size) - sums_by(former.ends, values, size)
        return self.tree.sums(own)

    # ---- directories

    def find(self, path: str) -> int:
        """Returns the index of the directory with an absolute path. Raises FileNotFound, or
        PathIsNotDirectory if no checkpoint will have such a directory."""
        table, directory = self.table, self.tree.root
        for name in filter(None, path.encode(errors="surrogateescape").split(b"/")):
            children = np.flatnonzero(self.tree.parents == directory).tolist()
            found = next((one for one in children if table.names[one] == name), None)
            if found is not None:
                directory = found
            elif name == paths.SNAPSHOT_DIRECTORY.encode():
                raise PathIsNotDirectory(f"{path} is in a snapshot; use `hdfsd dfs -du` for that")
            elif any(table.inode(row).name == name for row in table.children(directory)):
                raise PathIsNotDirectory(f"{path} is a file, or below one; name a directory")
            else:
                patterns = " (patterns are not expanded)" if set(path) & set("*?[{") else ""
                raise FileNotFound(f"the image has no directory {path}{patterns}")
        return directory

    def name(self, directory: int) -> str:
        return self.table.names[directory].decode(errors="replace")

    def path(self, directory: int) -> str:
        names = []
        while directory != self.tree.root:
            names.append(self.name(directory))
            directory = self.tree.parents[directory]
        return "/" + "/".join(reversed(names))

    # ---- the totals below one directory, by owner, age, snapshot and storage type

    def by_owner(self, top: int) -> Sizes:
        """Returns the totals of each name in `table.owner_names`, and their small files."""
        table, former, below = self.table, self._former, self.tree.below(top)
        size, chosen = len(table.owner_names), self._files_in(below)
        past = below[former.holders] & ~below[former.ends] & (table.kinds[former.rows] != DIRECTORY)
        now = _sizes(table.owners, table.lengths, table.spaces, chosen, size)
        then = _sizes(table.owners[former.rows], former.lengths, former.spaces, past, size)
        small = sums_by(table.owners[chosen & self._is_small], 1, size)
        return {name: _narrowed(now[name] + then[name]) for name in SIZES} | {"small_files": small}

    def by_age(self, top: int) -> Sizes:
        """Returns the totals of the current files in each range of ages."""
        table, chosen = self.table, self._files_in(self.tree.below(top))
        sizes = _sizes(table.ages, table.lengths, table.spaces, chosen, AGE_COUNT)
        spaces = np.array([column[top] for column in self.ages])
        return sizes | {"bytes": _narrowed(sizes["bytes"]), "disk_bytes": spaces}

    def _files_in(self, directories: NDArray[np.bool_]) -> NDArray[np.bool_]:
        chosen = directories[self.table.parents]
        chosen &= self.table.kinds != DIRECTORY
        return chosen

    def by_snapshot(self, top: int) -> dict[str, list[int]]:
        """Returns the SIZES of the data that is no longer in any current file, by the path of the
        newest snapshot that has it."""
        table, former, below = self.table, self._former, self.tree.below(top)
        chosen = below[former.holders] & (former.ends == self.tree.outside)
        chosen &= table.kinds[former.rows] != DIRECTORY
        ids, groups = np.unique(former.snapshot_ids, return_inverse=True)
        deleted = np.stack(
            [*_sizes(groups, former.lengths, former.spaces, chosen, len(ids)).values()]
        )
        totals: defaultdict[int, Values] = defaultdict(lambda: np.zeros(len(SIZES), object))
        totals.update(zip(ids.tolist(), deleted.T.astype(object), strict=True))
        for snapshot_id, row, length, space in self._held:
            if below[table.parents[row]]:
                totals[snapshot_id] += np.array((0, length, space), object)
        names = self._snapshot_paths()
        return {
            names.get(number, f"(deleted snapshot {number})"): _narrowed(sizes).tolist()
            for number, sizes in totals.items()
            if sizes.any()
        }

    def _snapshot_paths(self) -> dict[int, str]:
        reader, found = self.table.reader, {}
        with valid_values(reader.records(sections.SNAPSHOT)):
            for one in reader.messages(sections.SNAPSHOT):
                if isinstance(one, pb.SnapshotSection.Snapshot):
                    directory = int(self.table.indexes_of([one.root.id])[0])
                    if not self.tree.is_current[directory]:
                        continue
                    name = one.root.name.decode(errors="replace")
                    found[one.snapshotId] = f"{self.path(directory).rstrip('/')}/.snapshot/{name}"
        return found

    def by_storage_type(self) -> list[Values]:
        """Returns the bytes that the quota of each storage type counts in each directory."""
        table, former, size = self.table, self._former, len(self.tree.parents)
        inherited = self.tree.inherited(np.pad(table.policies[table.directory_rows], (0, 1)))
        own = [np.zeros(size, np.int64)] * STORAGE_TYPE_COUNT
        deleted = former.ends == self.tree.outside
        for rows, places, spaces in (
            (slice(None), table.parents, table.spaces),
            (former.rows[deleted], former.holders[deleted], former.spaces[deleted]),
        ):
            policies = np.where(table.policies[rows], table.policies[rows], inherited[places])
            replications = table.replications[rows]
            policies[(replications == 0) & ~np.isin(policies, list(STRIPING_POLICY_IDS))] = 0
            for policy in filter(None, np.unique(policies).tolist()):
                chosen = policies == policy
                first = spaces[chosen] // np.maximum(replications[chosen], 1)
                sums = (sums_by(places[chosen], one, size) for one in (first, spaces[chosen]))
                add_by_type(own, policy, *sums)
        return [_narrowed(self.tree.sums(values)) for values in own]


def _sizes(
    groups: NDArray[Any], lengths: Values, spaces: Values, chosen: NDArray[np.bool_], size: int
) -> Sizes:
    groups = groups[chosen]
    return {
        "files": sums_by(groups, 1, size),
        "bytes": sums_by(groups, lengths[chosen], size),
        "disk_bytes": sums_by(groups, spaces[chosen], size),
    }
