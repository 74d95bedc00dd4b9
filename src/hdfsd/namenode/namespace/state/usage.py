"""Core. Usage of inodes and trees: every directory has the total of all that is below it (T1).

Totals are updated by differences: each change of an inode, or of its place, is charged to the
directories above. So setting quotas and moving or deleting trees needs no count. The totals are
exact at any size, and only replies limit them to 63 bits (docs/reference/counters.md).

`usage_of_files` finds the blocks that a file counts, for these charges and for the checks of
quotas. `file_space` computes their space, and `usage_by_type` divides it among storage types.

A file that was renamed out of a snapshot counts at its old place too, as in Hadoop, because its
blocks stay there when the file is deleted. The space of the root leaves these repetitions out.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from typing import NamedTuple

from hdfsd.base.twins import restated_in
from hdfsd.namenode.namespace.state import attributes
from hdfsd.namenode.namespace.state.containing_snapshots import newest_snapshot
from hdfsd.namenode.namespace.state.file_space import of_blocks
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FILE, FREE, NO_ROW, ROOT
from hdfsd.namenode.namespace.state.tables.snapshot import NO_SNAPSHOT
from hdfsd.namenode.namespace.state.tables.usage_by_type import (
    Decided,
    add_decided,
    decide,
    of_striped,
    types_of,
)
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.namenode.namespace.state.usage_of_files import DELETION, DEPARTURE, Planned
from hdfsd.namenode.namespace.state.usage_of_files import held as held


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
    return types_of(decided_at(ns, directory, use).decided)


def decided_at(ns: Namespace, directory: int, use: Use) -> Use:
    """Returns a usage with all its bytes divided among storage types as in this directory."""
    policy_id = attributes.effective_policy(ns, directory)
    return Use(use.inodes, use.size, use.space, decide(policy_id, use.size, use.space, use.decided))


# ---- usage of inodes and trees


def raw_bytes(ns: Namespace, row: int) -> int:
    """Returns the bytes of one replica of a file for its quota; a block being written counts as a
    full one."""
    lengths, record, open_bytes = ns.blocks.lengths_of(row), ns.open_files.get(row), 0
    if record is not None and record.last_open and lengths:
        lengths.pop()
        open_bytes = ns.layouts[ns.layout_of[row]].block_size
    return of_blocks(lengths, 1, None, open_bytes)[0]


@restated_in("usage::usage")
def of_bytes(ns: Namespace, row: int, size: int, space: int) -> Use:
    """Returns the usage of a number of bytes in a file. `size` is 0 for a striped one. At a place
    that the file has left, the storage policy in the newest snapshot counts, because an image has
    no other."""
    versions = ns.snapshots.versions.get(row)
    state = versions[-1][1] if versions and ns.is_deleted(row) else row
    policy_id = ns.layouts[ns.layout_of[state]].storage_policy_id
    return of_files(policy_id, not size and attributes.ec_policy_id(ns, row) != 0, size, space)


def of_files(policy_id: int, is_striped: bool, size: int, space: int) -> Use:
    """Returns the usage of bytes in files whose own storage policy is `policy_id`, or 0."""
    decided = of_striped(space) if is_striped else ()
    return Use(0, size, space, decide(policy_id, size, space, decided) if policy_id else decided)


@restated_in(
    "namenode.namespace.state.settled_files.SettledFiles.add_bytes",
    "namenode.namespace.state.batch_freeing._refund",
)
@restated_in("editor::current_usage")
def of_inode(ns: Namespace, row: int) -> Use:
    """Returns the usage of a single inode."""
    if ns.kinds[row] != FILE:
        return ONE_INODE
    size, space = held(ns, row)
    return Use(1, size, space, of_bytes(ns, row, size, space).decided) if space else ONE_INODE


def below(ns: Namespace, directory: int) -> Use:
    """Returns the usage of everything below a directory; `decided` excludes the directory's own
    policy."""
    ns.totals.update_below(directory)
    return Use(
        ns.totals.inodes[directory],
        *ns.totals.bytes_below(directory),
        ns.totals.decided.get(directory, ()),
    )


@restated_in("editor::current_usage")
def of_tree(ns: Namespace, row: int) -> Use:
    """Returns the usage of an inode and everything below it, including what only snapshots contain
    there."""
    if ns.kinds[row] != DIRECTORY:
        return of_inode(ns, row)
    use = below(ns, row)
    decided = ns.totals.seen_above(row, use.size, use.space, use.decided)
    return Use(use.inodes + 1, use.size, use.space, decided)


def charged_space(ns: Namespace, directory: int, use: Use) -> int:
    """Returns the space that counts towards a directory's quota, given the usage of its tree."""
    if directory != ROOT or not ns.totals.repeated_space:
        return use.space
    # A deleted tree may leave the totals before its rows are freed.
    return max(0, use.space - ns.totals.repeated_space)


# ---- planned changes


def of_change(ns: Namespace, row: int, planned: Planned) -> Use:
    """Returns the usage that a change of a file will be charged."""
    (size, space), (old_size, old_space) = held(ns, row, planned), held(ns, row)
    return of_bytes(ns, row, size - old_size, space - old_space)


def of_removal(ns: Namespace, row: int) -> Use:
    """Returns the usage that removing a file or an empty directory is certain to free, as a
    negative amount or zero."""
    if newest_snapshot(ns, row) == NO_SNAPSHOT:
        return add(Use(0), of_inode(ns, row), -1)
    if ns.kinds[row] != FILE or row in ns.open_files:
        return Use(0)
    return of_change(ns, row, DELETION)


def of_departure(ns: Namespace, row: int) -> Use:
    """Returns the usage that a rename will leave at the old place of an inode."""
    is_new = ns.ids[row] > ns.snapshots.last_inode_id
    newest_id = NO_SNAPSHOT if is_new else newest_snapshot(ns, row)
    if newest_id == NO_SNAPSHOT:
        return Use(0)
    if ns.kinds[row] != FILE:
        return ONE_INODE
    shown = ns.snapshots.version_at(row, newest_id)
    return add(ONE_INODE, of_bytes(ns, shown, *held(ns, row, DEPARTURE)))


# ---- changes


@restated_in("editor::charge")
def charge(ns: Namespace, directory: int, use: Use, sign: int = 1) -> None:
    """Adds a usage to every directory from `directory` up to the root."""
    if not any(use):
        return
    decided = use.decided and add_decided((), use.decided, sign)
    ns.totals.add(directory, sign * use.inodes, sign * use.size, sign * use.space, decided)


@contextmanager
def recounting(ns: Namespace, rows: Iterable[int]) -> Iterator[None]:
    """Charges the difference that the enclosed code makes to the usage of these rows, which must
    stay in their directories."""
    before = {
        row: (of_inode(ns, row), row in ns.snapshots.renamed_to)
        for row in rows
        if ns.kinds[row] == FILE
    }
    yield
    for row, (old, had_left) in before.items():
        new, has_left = of_inode(ns, row), row in ns.snapshots.renamed_to
        if new != old:
            charge(ns, ns.parents[row], add(new, old, -1))
        ns.totals.repeated_space += has_left * new.space - had_left * old.space


@restated_in("editor::charge")
def change(ns: Namespace, row: int, before: tuple[int, int]) -> None:
    """Charges the difference between a file's usage now and before."""
    size, space = held(ns, row)
    if (size, space) == before:
        return
    size, space = size - before[0], space - before[1]
    layout = ns.layouts[ns.layout_of[row]]
    if has_left := row in ns.snapshots.renamed_to:
        ns.totals.repeated_space += space
    if has_left or layout.storage_policy_id or layout.ec_policy_id:
        charge(ns, ns.parents[row], of_bytes(ns, row, size, space))
    else:
        ns.totals.add(ns.parents[row], size=size, space=space)


# ---- from scratch


def count_all(ns: Namespace) -> None:
    """Counts the totals of all directories, after an image was loaded. Raises CorruptData."""
    totals = ns.totals
    totals.update()
    totals.decided.clear()
    totals.carried.clear()
    totals.repeated_space = sum(of_inode(ns, row).space for row in ns.snapshots.renamed_to)
    is_large = len(ns.kinds) >= ns.sizes.columns_from
    totals.sum_up(_count_columns(ns) if is_large else _count_rows(ns))


@restated_in("namenode.namespace.state.usage._count_columns")
def _count_rows(ns: Namespace) -> list[int]:
    """Lets each directory count its own children, and returns the directories."""
    copies = {row for versions in ns.snapshots.versions.values() for _, row in versions}
    rows = [row for row, kind in enumerate(ns.kinds) if kind != FREE and row not in copies]
    directories = [row for row in rows if ns.kinds[row] == DIRECTORY]
    for row in directories:
        ns.totals.reset(row)
    for row in rows:
        if ns.parents[row] != NO_ROW:
            ns.totals.add_alone(ns.parents[row], *of_inode(ns, row))
    return directories


def _count_columns(ns: Namespace) -> list[int]:
    """Works like `_count_rows`, but sums up most directories itself, and returns the others."""
    from hdfsd.namenode.namespace.state.settled_files import SettledFiles, sum_up_wide_levels

    files = SettledFiles(ns)
    directories, others = files.reset_totals()
    for row, size, space in files.add_bytes():
        ns.totals.add_alone(ns.parents[row], *of_bytes(ns, row, size, space))
    for row in others:
        ns.totals.add_alone(ns.parents[row], *of_bytes(ns, row, *held(ns, row)))
    return sum_up_wide_levels(ns, directories)
