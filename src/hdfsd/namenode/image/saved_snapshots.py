"""Core. Snapshot states (`snapshot`) in the form in which Hadoop's images store them, by inode.

To Hadoop, an inode has one last state and a list of differences that go back from it. The last
state of a deleted inode is the one that its newest snapshot contains.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterator, Sequence
from heapq import merge
from operator import itemgetter

from hdfsd.base.ids import Block
from hdfsd.base.twins import restated_in
from hdfsd.namenode.namespace.state.containing_snapshots import newest_snapshot
from hdfsd.namenode.namespace.state.tables.inode import NO_ROW
from hdfsd.namenode.namespace.state.tables.snapshot import CURRENT, NO_SNAPSHOT
from hdfsd.namenode.namespace.state.tree import Namespace


@restated_in("namenode.image.columns.save_inodes._saved_rows")
def all_rows(ns: Namespace) -> Iterator[int]:
    """Returns the newest row of each inode, by ascending id, including inodes that only snapshots
    contain."""
    deleted = ns.snapshots.deleted_inodes
    if not deleted:
        return ns.rows_by_id()
    deleted_rows = [deleted[inode_id] for inode_id in sorted(deleted)]
    return merge(ns.rows_by_id(), deleted_rows, key=ns.ids.__getitem__)


@restated_in("namenode.image.columns.save_inodes.ColumnSaver.inodes")
def last_state(ns: Namespace, row: int) -> int:
    """Returns the row with the last state of an inode. `row` is the inode's newest row."""
    if ns.is_current(row):
        return row
    versions = ns.snapshots.versions
    if row not in ns.snapshots.renamed_from:
        return versions[row][-1][1]
    return max((versions[one][-1] for one in ns.snapshots.earlier_rows(row)), key=itemgetter(0))[1]


@restated_in("namenode.image.columns.save_inodes.ColumnSaver.children")
def last_children(ns: Namespace, row: int) -> Sequence[int]:
    """Returns the children in a directory's last state, without those that were renamed out of a
    deleted directory, because they were not deleted with it."""
    rows = ns.children.rows.get(last_state(ns, row), ())
    if rows and not ns.is_current(row):
        return [child for child in rows if child not in ns.snapshots.renamed_to]
    return rows


@restated_in("namenode.image.columns.save_inodes.ColumnSaver.file_diffs")
def all_versions(ns: Namespace, row: int) -> list[tuple[int, int, int]]:
    """Returns (snapshot id, snapshot copy, row that has the version) of an inode, oldest first,
    from all its places. The list is empty for a deleted inode whose only version equals its last
    state, because the image needs no diff then."""
    versions = [
        (snapshot_id, copy, member)
        for member in reversed(ns.snapshots.earlier_rows(row))
        for snapshot_id, copy in ns.snapshots.versions.get(member, ())
    ]
    if row in ns.snapshots.renamed_from:
        # The snapshots of its places may overlap, but an inode has one state in each.
        versions = sorted({version[0]: version for version in versions}.values())
    elif len(versions) == 1 and not ns.is_current(row):
        copy = versions[0][1]
        is_all = len(last_children(ns, row)) == len(ns.children.rows.get(copy, ()))
        if is_all and last_blocks(ns, row) == ns.blocks.of(copy):
            return []
    return versions


@restated_in("namenode.image.columns.save_inodes.ColumnSaver._blocks")
def last_blocks(ns: Namespace, row: int) -> tuple[Block, ...]:
    """Returns the blocks of a file's last state, as DataNodes have them."""
    blocks = ns.blocks.of(last_state(ns, row))
    grown = ns.snapshots.grown_blocks
    if not grown or ns.is_current(row):
        return blocks
    return tuple(grown.get(block.block_id, block) for block in blocks)


def difference(older: Sequence[int], newer: Sequence[int]) -> tuple[list[int], list[int]]:
    """Compares two lists of children, and returns the rows that were created and the rows that were
    deleted."""
    if older == newer:
        return [], []
    before, after = set(older), set(newer)
    return [row for row in newer if row not in before], [row for row in older if row not in after]


@restated_in("namenode.image.columns.load_tree._cut")
def cut(blocks: Sequence[Block], size: int) -> tuple[Block, ...]:
    """Returns the blocks that hold the first `size` bytes, with the last one shortened to end
    there."""
    kept: list[Block] = []
    left = size
    for block in blocks:
        if left <= 0:
            break
        kept.append(
            block if block.num_bytes <= left else Block(block.block_id, left, block.gen_stamp)
        )
        left -= block.num_bytes
    return tuple(kept)


def last_snapshots(ns: Namespace, row: int) -> dict[int, int]:
    """Returns the id of the last snapshot for each row that an inode has left behind. Hadoop
    refuses equal ids, so a second place in the same snapshot gets the next id."""
    versions = ns.snapshots.versions
    found, last = {}, NO_SNAPSHOT
    for member in sorted(ns.snapshots.all_rows(row)[:0:-1], key=lambda one: versions[one][-1][0]):
        found[member] = last = max(versions[member][-1][0], last + 1)
    return found


def destination_snapshot(ns: Namespace, row: int, known: dict[int, int] | None = None) -> int:
    """Returns the newest snapshot of a renamed row's present place that was taken before the row
    came there, or CURRENT when there is none. (INodeReference.DstReference: changes after a later
    snapshot are recorded at the present place, earlier ones in the snapshots of the old place.)

    `known` saves work between calls for a namespace that does not change.
    """
    directory, name = ns.parents[row], ns.names[row]
    missing = NO_SNAPSHOT
    for member in reversed(ns.snapshots.earlier_rows(directory)):
        versions = ns.snapshots.versions.get(member, ())
        end = len(versions)
        if ns.is_deleted(row):  # Later versions of the directory no longer have the row.
            end = min(end, bisect_left(versions, (ns.snapshots.versions[row][-1][0],)) + 1)
        at = bisect_left(versions, True, 0, end, key=lambda v: ns.children.find(v[1], name) == row)
        if at < end:
            missing = versions[at - 1][0] if at else missing
            return missing if missing != NO_SNAPSHOT else CURRENT
        if versions:
            missing = versions[-1][0]
    if missing != NO_SNAPSHOT:
        return missing
    latest = _latest_above(ns, directory, {} if known is None else known)
    return latest if newest_snapshot(ns, row) < latest else CURRENT


def _latest_above(ns: Namespace, row: int, known: dict[int, int]) -> int:
    """Returns the snapshot that Hadoop regards as the latest for a path (INodesInPath.resolve). It
    is the newest snapshot among the ancestors, up to the first directory that was itself
    renamed."""
    snapshots = ns.snapshots
    path = []
    while row != NO_ROW and row not in known:
        path.append(row)
        row = NO_ROW if row in snapshots.renamed_from else ns.parents[row]
    latest = known.get(row, NO_SNAPSHOT)
    for row in reversed(path):
        for member in snapshots.earlier_rows(row):
            versions = snapshots.versions.get(member)
            if versions:
                latest = max(latest, versions[-1][0])
        known[row] = latest
    return latest
