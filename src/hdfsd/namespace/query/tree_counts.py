"""Core. Counts the files, directories and bytes of a tree, in steps (P7).

Each inode is counted as it is when the walk reaches it. (ContentSummaryComputationContext.)
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterator
from functools import partial
from itertools import islice

from pyroaring import BitMap64

from hdfsd.namespace.checks import permission
from hdfsd.namespace.checks.permission import EXECUTE, READ, Principal
from hdfsd.namespace.checks.resolve import Resolved
from hdfsd.namespace.state import attributes, usage
from hdfsd.namespace.state import snapshot_history as history
from hdfsd.namespace.state.containing_snapshots import newest_snapshot
from hdfsd.namespace.state.file_blocks import MANY_BLOCKS
from hdfsd.namespace.state.inode import DIRECTORY, FILE, NO_ROW, SYMLINK
from hdfsd.namespace.state.snapshot import CURRENT, NO_SNAPSHOT
from hdfsd.namespace.state.storage_policy import STORAGE_TYPE_COUNT, STRIPING_POLICY_IDS
from hdfsd.namespace.state.tree import Namespace
from hdfsd.namespace.state.usage_by_type import charged_types

_BATCH_MAX = 5000
"""The greatest cost of the inodes that are counted at once."""
_BATCHES_PER_STEP = 200
"""Files that fill less than this part of a batch are not worth the fixed cost of numpy."""
_BLOCKS_PER_COST = 4
_SINGLE_COST = 5
"""The cost of an inode that is counted by itself, where an ordinary file costs 1."""


class Counts:
    """Totals of a tree. `types` holds the bytes by storage type, where a policy is set."""

    __slots__ = ("directories", "files", "length", "space", "types")

    def __init__(self) -> None:
        self.length = self.files = self.directories = self.space = 0
        self.types = [0] * STORAGE_TYPE_COUNT

    def add(self, other: Counts, sign: int = 1) -> None:
        if other.files or other.directories:
            self.length += sign * other.length
            self.files += sign * other.files
            self.directories += sign * other.directories
            self.space += sign * other.space
            self.types = [mine + sign * more for mine, more in zip(self.types, other.types)]


def count(
    ns: Namespace, who: Principal | None, at: Resolved
) -> Generator[None, None, tuple[Counts, Counts]]:
    """Returns the counts of the tree, and those of the part that only snapshots contain. Raises
    AccessControl unless the caller may list all its directories."""
    counts, deleted = Counts(), Counts()
    if at.snapshot_id != CURRENT:
        yield from _in_steps(ns, _count_snapshot(ns, who, at, counts))
        return counts, deleted
    with_deleted: list[int] = []
    yield from _in_steps(ns, _count_current(ns, who, at.row, counts, with_deleted))
    if with_deleted:
        yield from _in_steps(ns, count_deleted(ns, at.row, with_deleted, deleted))
    return counts, deleted


def _in_steps(ns: Namespace, costs: Iterator[int]) -> Generator[None, None, None]:
    """Pauses whenever the work has cost as much as a step may."""
    spent = 0
    for cost in costs:
        spent += cost
        if spent >= ns.limits.summary_step > 0:
            spent = 0
            yield


# ---- the present tree


def _count_current(
    ns: Namespace, who: Principal | None, top: int, counts: Counts, with_deleted: list[int]
) -> Iterator[int]:
    """Counts the present tree and yields the cost of each piece of work. Adds the directories that
    have deleted children to `with_deleted`."""
    if ns.kinds[top] != DIRECTORY:
        _count_one(ns, who, top, counts)
        return
    size, kinds, ids = _batch_size(ns), ns.kinds, ns.ids
    # Rows are reused and children move during a pause, so the walk remembers ids too, each with
    # the name of the next child, or None when all that is below the directory has been counted.
    stack: list[tuple[int, int, bytes | None]] = [(top, ids[top], b"")]
    while stack:
        files: list[int] = []
        policies: list[int] = []
        cost, outdated = 0, len(stack)
        while stack and cost < size:
            row, inode_id, first = stack.pop()
            cost += 1
            if len(stack) < outdated:
                row, outdated = ns.row_of(inode_id), len(stack)
            if first is None:
                with_deleted.append(inode_id)
            if first is None or row == NO_ROW:
                continue
            if not first:
                cost += _count_one(ns, who, row, counts)
                if row in ns.snapshots.deleted_children:
                    stack.append((row, inode_id, None))
            if (children := ns.children.rows.get(row)) is None:
                continue
            at = ns.children.index_from(row, first) if first else 0
            if at + size < len(children):
                stack.append((row, inode_id, ns.names[children[at + size]]))
            part = children[at : at + size]
            found = [child for child in part if kinds[child] == FILE]
            if len(found) < len(part):
                stack += [(one, ids[one], b"") for one in reversed(part) if kinds[one] != FILE]
            if found:
                files += found
                policies += [attributes.effective_policy(ns, row)] * len(found)
            cost += len(part)
        single = _count_files(ns, files, policies, counts, is_inherited=True)
        stack += [(row, ids[row], b"") for row in single]
        yield cost


def _batch_size(ns: Namespace) -> int:
    return min(_BATCH_MAX, ns.limits.summary_step or _BATCH_MAX)


def _count_files(
    ns: Namespace, files: list[int], policies: list[int], counts: Counts, *, is_inherited: bool
) -> list[int]:
    """Counts many files at once, and returns those that must be counted one by one. `policies` has
    the storage policy of each file, or with `is_inherited` that of its directory."""
    if len(files) <= _batch_size(ns) // _BATCHES_PER_STEP:
        return files
    from hdfsd.namespace.state.file_batches import are_uniform, integers, totals

    rows = integers(files)
    fits = are_uniform(ns, rows, rows)
    for key, layout, number, length, space in totals(ns, rows[fits], integers(policies)[fits]):
        counts.files += number
        counts.length += length
        counts.space += space
        policy_id = (is_inherited and layout.storage_policy_id) or key
        if not layout.ec_policy_id or policy_id in STRIPING_POLICY_IDS:
            _count_types(counts, policy_id, length, length * (layout.replication or 1))
    others: list[int] = rows[~fits].tolist()
    return others


# ---- snapshots


def _policy_finder(ns: Namespace) -> Callable[[int], int]:
    """Returns a function that finds the storage policy for an inode id. Most sites set none."""
    if ns.directory_policies or any(layout.storage_policy_id for layout in ns.layouts):
        return partial(attributes.latest_policy, ns)
    return lambda inode_id: 0


def _count_snapshot(
    ns: Namespace, who: Principal | None, at: Resolved, counts: Counts
) -> Iterator[int]:
    """Counts a tree in a snapshot and yields the cost of each piece of work."""
    tree, size = history.tree_at(ns, at.row, at.snapshot_id), _batch_size(ns) // _SINGLE_COST + 1
    policy_of = _policy_finder(ns)
    while states := [copy for _, copy in islice(tree, size)]:
        files = [row for row in states if ns.kinds[row] == FILE]
        others = [row for row in states if ns.kinds[row] != FILE]
        policies = [policy_of(ns.ids[row]) for row in files]
        single = _count_files(ns, files, policies, counts, is_inherited=False)
        yield sum(_count_one(ns, who, row, counts) for row in others) + _SINGLE_COST * len(files)
        for row in single:
            # The file may have changed during a pause, and got a copy for the snapshot.
            yield _count_one(ns, who, ns.snapshots.version_at(row, at.snapshot_id), counts)


def count_deleted(
    ns: Namespace, top: int, directory_ids: list[int], counts: Counts
) -> Iterator[int]:
    """Counts each inode that was in one of the directories and is no longer below `top`, once, as
    the newest snapshot contains it. A deleted file has the space of all its blocks. Yields the
    cost of each piece of work."""
    known, walked, policy_of = BitMap64(), BitMap64(), _policy_finder(ns)
    below_top, deleted = ns.search_for((top,)), ns.snapshots.deleted_inodes
    changing: dict[int, tuple[int, Counts]] = {}
    """The snapshot id and the counts of each file that a newer snapshot may show differently."""

    def count_once(row: int, copy: int, snapshot_id: int, policy_id: int) -> None:
        inode_id = ns.ids[row]
        if inode_id in known:
            return
        if ns.kinds[row] != FILE:
            known.add(inode_id)
            _count_one(ns, None, copy, counts)
        elif inode_id not in changing and not _has_several_states(ns, row):
            known.add(inode_id)
            is_whole = not _may_have_grown(ns, copy)
            _count_file(ns, copy, policy_id, counts, None if is_whole else deleted.get(inode_id))
        elif snapshot_id > (earlier := changing.get(inode_id, (NO_SNAPSHOT, Counts())))[0]:
            changing[inode_id] = snapshot_id, (newer := Counts())
            is_charged = inode_id in deleted and earlier[0] != NO_SNAPSHOT
            _count_file(ns, copy, policy_id, newer, None if is_charged else deleted.get(inode_id))
            if is_charged:
                newer.space = earlier[1].space  # The space covers all states of the file.
            counts.add(earlier[1], -1)
            counts.add(newer)

    def is_new(snapshot_id: int, directory: int) -> bool:
        """Returns whether a directory is seen for the first time. Deleted directories contain one
        another, and each tree must be walked only once."""
        key = snapshot_id << 32 | directory
        found = key in walked
        walked.add(key)
        return not found

    for directory_id in directory_ids:
        for row in _deleted_below(ns, ns.row_of(directory_id)):
            yield _SINGLE_COST
            if ns.kinds[row] == FILE and ns.ids[row] in known:
                continue
            if (copy := _copy_of_deleted_file(ns, row, directory_id)) != NO_ROW:
                newest_id = ns.snapshots.versions[row][-1][0]
                count_once(row, copy, newest_id, attributes.effective_policy(ns, copy))
                continue
            newest_id = _newest_of_deleted(ns, row)
            if newest_id == NO_SNAPSHOT or ns.is_current(row):
                continue
            for member, copy in history.tree_at(ns, row, newest_id, partial(is_new, newest_id)):
                inode_id = ns.ids[member]
                if inode_id not in known and (
                    inode_id in deleted or not below_top.covers(ns.row_of(inode_id))
                ):
                    count_once(member, copy, newest_id, policy_of(inode_id))
                yield _SINGLE_COST


def _newest_of_deleted(ns: Namespace, row: int) -> int:
    """Returns the newest snapshot of a former child. Unless a deletion is in progress, that is the
    one of its last version (S1), and the other places of its directory need not be examined."""
    if ns.detached or not ns.snapshots.is_clean or row not in ns.snapshots.versions:
        return newest_snapshot(ns, row)
    return ns.snapshots.versions[row][-1][0]


def _has_several_states(ns: Namespace, row: int) -> bool:
    """Returns whether two snapshots may show a file with different lengths or layouts."""
    snapshots = ns.snapshots
    is_renamed = row in snapshots.renamed_from or row in snapshots.renamed_to
    versions = len(snapshots.versions.get(row, ()))
    if is_renamed or versions != 1:
        return is_renamed or versions > 1
    return ns.ids[row] not in snapshots.deleted_inodes and ns.is_current(row)


def _may_have_grown(ns: Namespace, copy: int) -> bool:
    """Returns whether a block may take more space than a snapshot copy shows."""
    block_id = ns.blocks.ids[copy]
    grown, unfinished = ns.snapshots.grown_blocks, ns.snapshots.unfinished_blocks
    if block_id == MANY_BLOCKS:
        return bool(grown or unfinished)
    return block_id in grown or block_id in unfinished


def _copy_of_deleted_file(ns: Namespace, row: int, directory_id: int) -> int:
    """Returns the last copy of a file that was deleted from a directory that still exists, or
    NO_ROW. Unless a deletion is in progress, the newest snapshot of the file has that copy (S1)."""
    snapshots = ns.snapshots
    if ns.kinds[row] != FILE or ns.detached or not snapshots.is_clean:
        return NO_ROW
    versions = snapshots.versions.get(row)
    if not versions or snapshots.deleted_inodes.get(ns.ids[row]) != row:
        return NO_ROW
    copy = versions[-1][1]
    return copy if ns.parents[copy] == ns.index.find(directory_id) else NO_ROW


def _deleted_below(ns: Namespace, directory: int) -> Iterator[int]:
    """Yields the former children of a directory and everything below them, parents first. The tree
    may change between two items."""
    stack = [_deleted_children(ns, directory)]
    while stack:
        row = next(stack[-1], NO_ROW)
        if row == NO_ROW:
            stack.pop()
            continue
        yield row
        if row in ns.snapshots.deleted_children:
            stack.append(_deleted_children(ns, row))
        if row in ns.children.rows:
            stack.append(iter(ns.children.rows[row][:]))


def _deleted_children(ns: Namespace, directory: int) -> Iterator[int]:
    rows = ns.snapshots.deleted_children.get(directory)
    return iter(()) if rows is None else rows.keys_while_changing()


# ---- single inodes


def _count_one(ns: Namespace, who: Principal | None, row: int, counts: Counts) -> int:
    """Counts an inode and returns the cost."""
    kind = ns.kinds[row]
    if kind == DIRECTORY:
        if who is not None:
            permission.check(ns, who, row, READ | EXECUTE)
        counts.directories += 1
    elif kind == SYMLINK:
        counts.files += 1
    elif kind == FILE:
        _count_file(ns, row, attributes.latest_policy(ns, ns.ids[row]), counts)
        return _SINGLE_COST + ns.blocks.count(row) // _BLOCKS_PER_COST
    return _SINGLE_COST


def _count_file(
    ns: Namespace, row: int, policy_id: int, counts: Counts, charged: int | None = None
) -> None:
    """Counts a state of a file. The space is that of the row `charged`, if one is given."""
    layout, length = ns.layouts[ns.layout_of[row]], ns.blocks.length(row)
    is_open, replicas = row in ns.open_files, layout.replication or 1
    has_past = row in ns.snapshots.versions or row in ns.snapshots.renamed_from
    if charged is None and (is_open or layout.ec_policy_id or has_past):
        charged = row
    counts.files += 1
    counts.length += length
    counts.space += length * replicas if charged is None else usage.held(ns, charged)[1]
    # Hadoop counts only the current file by storage type, not what snapshots hold, and of a
    # striped file only its data.
    raw = usage.raw_bytes(ns, row) if is_open and not layout.ec_policy_id else length
    _count_types(counts, policy_id, raw, raw * replicas)


def _count_types(counts: Counts, policy_id: int, size: int, space: int) -> None:
    if policy_id and (charged := charged_types(policy_id)) is not None:
        first, other = charged
        counts.types[first] += size
        counts.types[other] += space - size
