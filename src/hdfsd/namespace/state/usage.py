"""Core. Usage of inodes and trees: every directory has the total of all that is below it (T1).

Totals are updated by differences: each change of an inode, or of its place, is charged to the
directories above. So setting quotas and moving or deleting trees needs no count.

Usage is counted as in Hadoop (INodeFile.storagespaceConsumed): every block times the file's
replication, and a block that is being written as a full one. A block group counts with the bytes of
all its units, and has no bytes "of one replica".
`usage_by_type` divides it among storage types.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from hdfsd.erasure.layout import Layout
from hdfsd.namespace.state import attributes
from hdfsd.namespace.state.inode import COLUMNS_FROM, DIRECTORY, FILE, FREE, NO_ROW
from hdfsd.namespace.state.tree import Namespace
from hdfsd.namespace.state.usage_by_type import (
    Decided,
    add_decided,
    decide,
    of_striped,
    types_of,
)


class Use(NamedTuple):
    """Usage of an inode or a tree, or a difference between two."""

    inodes: int
    size: int = 0
    """Bytes of one replica."""
    space: int = 0
    """Bytes of all replicas."""
    decided: Decided = ()


ONE_INODE = Use(1)


def add(first: Use, second: Use, sign: int = 1) -> Use:
    """Returns first + sign × second."""
    return Use(
        first.inodes + sign * second.inodes,
        first.size + sign * second.size,
        first.space + sign * second.space,
        add_decided(first.decided, second.decided, sign),
    )


def types_at(ns: Namespace, directory: int, use: Use) -> tuple[int, ...]:
    """Returns the bytes by storage type of usage that is in a directory or will be added to it."""
    policy_id = attributes.effective_policy(ns, directory)
    return types_of(decide(policy_id, use.size, use.space, use.decided))


# ---- usage of inodes and trees


def raw_bytes(ns: Namespace, row: int) -> int:
    """Returns the bytes of one replica of a file for its quota; a block being written counts as a
    full one."""
    length = ns.blocks.length(row)
    record = ns.open_files.get(row)
    if record is not None and record.last_open:
        last = ns.blocks.last(row)
        if last is not None:
            length += ns.layouts[ns.layout_of[row]].block_size - last.num_bytes
    return length


def held_bytes(ns: Namespace, row: int) -> tuple[int, int]:
    """Returns the size of one replica of all blocks that a file and its snapshots hold at this
    place, and the highest replication that any of them requires."""
    size = raw_bytes(ns, row)
    replication = ns.layouts[ns.layout_of[row]].replication or 1
    versions = ns.snapshots.versions.get(row)
    if versions is None:
        return size, replication
    if ns.is_deleted(row):
        replication = 1
    newer = row
    for _, copy in reversed(versions):
        replication = max(replication, ns.layouts[ns.layout_of[copy]].replication)
        size += ns.blocks.tail(copy, ns.blocks.common(copy, newer))[1]
        newer = copy
    return size, replication


def _held_by_groups(ns: Namespace, row: int) -> int:
    """Returns the bytes of all units that a file and its snapshots hold at this place."""
    striping = attributes.striping(ns, row)
    assert striping is not None
    space = _stored_bytes(ns, row, 0, striping)
    record = ns.open_files.get(row)
    if record is not None and record.last_open and (last := ns.blocks.last(row)) is not None:
        full = ns.layouts[ns.layout_of[row]].block_size * striping.units
        space += full - striping.stored_bytes(last.num_bytes)
    newer = row
    for _, copy in reversed(ns.snapshots.versions.get(row, ())):
        space += _stored_bytes(ns, copy, ns.blocks.common(copy, newer), striping)
        newer = copy
    return space


def _stored_bytes(ns: Namespace, row: int, first: int, striping: Layout) -> int:
    return sum(striping.stored_bytes(group.num_bytes) for group in ns.blocks.of(row)[first:])


def of_bytes(ns: Namespace, row: int, size: int, space: int) -> Use:
    """Returns the usage of a number of bytes in a file. `size` is 0 for a striped one. At a place
    that the file has left, the storage policy in the newest snapshot counts, because an image has
    no other."""
    versions = ns.snapshots.versions.get(row)
    state = versions[-1][1] if versions and ns.is_deleted(row) else row
    policy_id = ns.layouts[ns.layout_of[state]].storage_policy_id
    decided = of_striped(space) if not size and attributes.ec_policy_id(ns, row) else ()
    return Use(0, size, space, decide(policy_id, size, space, decided) if policy_id else decided)


def of_inode(ns: Namespace, row: int) -> Use:
    """Returns the usage of a single inode."""
    if ns.kinds[row] != FILE:
        return ONE_INODE
    size, space = held(ns, row)
    return Use(1, size, space, of_bytes(ns, row, size, space).decided)


def below(ns: Namespace, directory: int) -> Use:
    """Returns the usage of everything below a directory; `decided` excludes the directory's own
    policy."""
    ns.totals.update_below(directory)
    return Use(
        ns.totals.inodes[directory],
        ns.totals.size[directory],
        ns.totals.space[directory],
        ns.totals.decided.get(directory, ()),
    )


def of_tree(ns: Namespace, row: int) -> Use:
    """Returns the usage of an inode and everything below it, including what only snapshots contain
    there."""
    if ns.kinds[row] != DIRECTORY:
        return of_inode(ns, row)
    use = below(ns, row)
    decided = ns.totals.seen_above(row, use.size, use.space, use.decided)
    return Use(use.inodes + 1, use.size, use.space, decided)


# ---- changes


def charge(ns: Namespace, directory: int, use: Use, sign: int = 1) -> None:
    """Adds a usage to every directory from `directory` up to the root."""
    decided = add_decided((), use.decided, sign)
    ns.totals.add(directory, sign * use.inodes, sign * use.size, sign * use.space, decided)


def held(ns: Namespace, row: int) -> tuple[int, int]:
    """Returns the bytes of a file in one replica and in all replicas."""
    if attributes.ec_policy_id(ns, row):
        return 0, _held_by_groups(ns, row)
    size, replication = held_bytes(ns, row)
    return size, size * replication


def change(ns: Namespace, row: int, before: tuple[int, int]) -> None:
    """Charges the difference between a file's usage now and before."""
    size, space = held(ns, row)
    if (size, space) == before:
        return
    size, space = size - before[0], space - before[1]
    layout = ns.layouts[ns.layout_of[row]]
    if layout.storage_policy_id or layout.ec_policy_id:
        charge(ns, ns.parents[row], of_bytes(ns, row, size, space))
    else:
        ns.totals.add(ns.parents[row], size=size, space=space)


# ---- from scratch


def count_all(ns: Namespace) -> None:
    """Counts the totals of all directories, after an image was loaded. Raises CorruptData."""
    totals = ns.totals
    totals.update()
    totals.decided.clear()
    copies = {row for versions in ns.snapshots.versions.values() for _, row in versions}
    directories = [
        row for row, kind in enumerate(ns.kinds) if kind == DIRECTORY and row not in copies
    ]
    for row in directories:
        totals.reset(row)
    rows: Iterable[int] = range(len(ns.kinds))
    if len(ns.kinds) >= COLUMNS_FROM:
        from hdfsd.namespace.state.usage_columns import count_ordinary

        sums, rows = count_ordinary(ns)
        for directory, count, size, space in sums:
            totals.add_alone(directory, count, size, space, ())
    for row in rows:
        if ns.kinds[row] != FREE and row not in copies and ns.parents[row] != NO_ROW:
            use = of_inode(ns, row)
            totals.add_alone(ns.parents[row], use.inodes, use.size, use.space, use.decided)
    totals.sum_up(directories)
