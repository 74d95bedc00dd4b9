"""Core. Counts the files, directories and bytes of a tree, in steps (P7).

Each inode is counted as it is when the walk reaches it. (ContentSummaryComputationContext.)
"""

from __future__ import annotations

from array import array
from collections import defaultdict
from collections.abc import Generator, Iterator, Sequence
from functools import cache
from itertools import islice

from pyroaring import BitMap64

from hdfsd.base.config.sizes import OFF
from hdfsd.base.containers.column_values import divided
from hdfsd.base.errors import FileNotFound
from hdfsd.base.twins import restated_in
from hdfsd.namenode.namespace.checks import permission
from hdfsd.namenode.namespace.checks.permission import EXECUTE, READ, Principal
from hdfsd.namenode.namespace.checks.resolve import Resolved
from hdfsd.namenode.namespace.state import attributes, usage
from hdfsd.namenode.namespace.state.containing_snapshots import (
    is_in_snapshot,
    newest_of_all,
    row_in,
)
from hdfsd.namenode.namespace.state.file_space import size_and_space
from hdfsd.namenode.namespace.state.tables.file_blocks import MANY_BLOCKS
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FILE, NO_ROW, SYMLINK, FileLayout
from hdfsd.namenode.namespace.state.tables.snapshot import CURRENT, NO_SNAPSHOT
from hdfsd.namenode.namespace.state.tables.storage_policy import STORAGE_TYPE_COUNT
from hdfsd.namenode.namespace.state.tables.usage_by_type import add_by_type
from hdfsd.namenode.namespace.state.tree import Namespace

_BLOCKS_PER_COST = 4
_SINGLE_COST = 5
"""The cost of an inode that is counted by itself, where an ordinary file costs 1."""
_Position = tuple[int, int, int, int]
"""A directory's row, the value of `Shape.changes` when the row was looked up, the directory's id,
and the index of its next child."""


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


@restated_in("summary::count")
def count(
    ns: Namespace, who: Principal | None, at: Resolved
) -> Generator[None, None, tuple[Counts, Counts]]:
    """Returns the counts of the tree, and those of the part that only snapshots contain. Raises
    AccessControl unless the caller may list all its directories, and FileNotFound if the tree is in
    a snapshot that is deleted during a pause."""
    counts, deleted = Counts(), Counts()
    if at.snapshot_id != CURRENT:
        yield from _in_steps(ns, _count_snapshot(ns, who, at, counts))
        return counts, deleted
    with_deleted: list[int] = []
    top_id = ns.ids[at.row]
    yield from _in_steps(ns, _count_current(ns, who, at.row, counts, with_deleted))
    if with_deleted and ns.row_of(top_id) == at.row:
        yield from _in_steps(ns, count_deleted(ns, at.row, with_deleted, deleted))
    return counts, deleted


def depends_on_cleanup(ns: Namespace, at: Resolved) -> bool:
    """Returns whether the waiting cleanup of snapshots may change the counts of a tree. A small
    tree is searched for rows that snapshots have recorded; for a large one, the answer is True."""
    if at.snapshot_id != CURRENT or usage.of_tree(ns, at.row).inodes > _batch_size(ns):
        return True
    snapshots = ns.snapshots
    tables = snapshots.versions, snapshots.deleted_children, snapshots.renamed_from
    return any(row in table for row in ns.subtree(at.row) for table in tables)


def _in_steps(ns: Namespace, costs: Iterator[int]) -> Generator[None]:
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
    size, ids = _batch_size(ns), ns.ids
    # Rows are reused and children move during a pause, so the walk remembers ids too, each with
    # the name of the next child, or None when all that is below the directory has been counted.
    stack: list[tuple[int, int, bytes | None]] = [(top, ids[top], b"")]
    while stack:
        files, policies = array("i"), array("i")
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
            ns.totals.update_below(row)
            part = children[at : at + size]
            if ns.totals.inodes[row] > size:
                part = _small_trees(ns, part, size)
            if (end := at + (len(part) or 1)) < len(children):
                stack.append((row, inode_id, ns.names[children[end]]))
            if not part:
                stack += [(one, ids[one], b"") for one in children[at:end]]
                continue
            directories, found = _contents(ns, part)
            _check_trees(ns, who, part, directories)
            counts.directories += len(directories)
            former = filter(ns.snapshots.deleted_children.__contains__, reversed(directories))
            with_deleted += map(ids.__getitem__, former)
            files += found
            policies += _inherited_policies(ns, row, directories, found)
            cost += len(found) + len(directories)
        if files:
            single = _count_files(ns, files, counts, inherited=policies)
            stack += [(row, ids[row], b"") for row in single]
        yield cost


def _small_trees(ns: Namespace, rows: array[int], size: int) -> array[int]:
    """Returns the first rows whose trees together have at most `size` inodes."""
    kinds, below = ns.kinds, ns.totals.inodes
    for at, row in enumerate(rows):
        size -= 1 + below[row] if kinds[row] == DIRECTORY else 1
        if size < 0:
            return rows[:at]
    return rows


def _contents(ns: Namespace, level: array[int]) -> tuple[list[int], array[int]]:
    """Returns the directories of some trees, level by level, and all their other inodes."""
    directories: list[int] = []
    others = array("i")
    while level:
        found, rest = divided(ns.kinds, level, DIRECTORY, ns.sizes.gathering_from)
        directories += found
        others += rest
        level = ns.children.of_all(found)
    return directories, others


def _check_trees(
    ns: Namespace, who: Principal | None, tops: Sequence[int], directories: list[int]
) -> None:
    """Raises AccessControl for the first directory, depth first, that the caller may not list."""
    if who is None or who.is_unrestricted:
        return
    if all(permission.allows(ns, who, row, READ | EXECUTE) for row in directories):
        return
    stack = [*reversed(tops)]
    while stack:
        if ns.kinds[row := stack.pop()] == DIRECTORY:
            permission.check(ns, who, row, READ | EXECUTE)
            stack += reversed(ns.children.rows.get(row, ()))


def _inherited_policies(
    ns: Namespace, top: int, directories: list[int], files: Sequence[int]
) -> array[int]:
    """Returns the storage policy of each file's directory. The directories come parents first."""
    own, known = ns.directory_policies, {top: attributes.effective_policy(ns, top)}
    if not own or own.keys().isdisjoint(directories):
        return array("i", [known[top]]) * len(files)
    for row in directories:
        known[row] = own.get(row) or known[ns.parents[row]]
    return array("i", [known[ns.parents[row]] for row in files])


def _batch_size(ns: Namespace) -> int:
    return min(ns.sizes.counting_batch, ns.limits.summary_step or OFF)


def _count_files(
    ns: Namespace,
    files: Sequence[int],
    counts: Counts,
    *,
    inherited: Sequence[int] | None = None,
    is_former: bool = False,
) -> list[int]:
    """Counts many files at once, and returns those that must be counted one by one. `inherited` has
    the storage policy of each file's directory, if the caller knows it. With `is_former`, files may
    be deleted, and only those are counted that all snapshots show alike."""
    if len(files) < (batch_from := ns.sizes.counting_batch_from):
        return _count_few(ns, files, inherited, counts) if inherited else [*files]
    import numpy as np

    import hdfsd.namenode.namespace.state.settled_files as settled

    rows, keys = settled.integers(files), settled.integers(inherited or _latest_policies(ns, files))
    states = settled.last_states(ns, rows, settled.are_deleted(ns, rows)) if is_former else rows
    is_settled, is_uniform, replications = settled.compare(
        ns, rows, states, versions_from=batch_from
    )
    fits = (is_uniform if is_former else is_settled) & (np.asarray(ns.kinds)[rows] == FILE)
    others: list[int] = rows[~fits].tolist()
    if others:
        states, keys, replications = states[fits], keys[fits], replications[fits]
    for first, layout, number, length, _, space in settled.groups(ns, states, keys, replications):
        counts.files += number
        counts.length += length
        counts.space += space
        key = keys.item(first)
        _count_types(
            counts, layout, attributes.file_policy(layout, key) if inherited else key, length
        )
    return others


def _count_few(
    ns: Namespace, files: Sequence[int], inherited: Sequence[int], counts: Counts
) -> list[int]:
    """Counts current files that are too few for numpy. Returns the links, and the files that cost
    more than an ordinary one because they have several blocks or earlier states."""
    others, changed, renamed = [], ns.snapshots.versions.rows, ns.snapshots.renamed_from
    for row, policy_id in zip(files, inherited, strict=True):
        is_costly = ns.blocks.ids[row] == MANY_BLOCKS or row in changed or row in renamed
        if is_costly or ns.kinds[row] != FILE:
            others.append(row)
        else:
            layout = ns.layouts[ns.layout_of[row]]
            _count_file(ns, row, attributes.file_policy(layout, policy_id), counts)
    return others


# ---- snapshots


def _latest_policies(ns: Namespace, rows: Sequence[int]) -> list[int]:
    """Returns the storage policy of each row's inode. Most sites set none."""
    if ns.directory_policies or any(layout.storage_policy_id for layout in ns.layouts):
        return [attributes.latest_policy(ns, ns.ids[row]) for row in rows]
    return [0] * len(rows)


def _starts(ns: Namespace, rows: Sequence[int]) -> list[_Position]:
    return [(row, ns.shape.changes, ns.ids[row], 0) for row in rows if ns.kinds[row] == DIRECTORY]


def _parts_at(
    ns: Namespace, stack: list[_Position], snapshot_id: int, walked: BitMap64 | None = None
) -> Iterator[tuple[int, list[int]]]:
    """Yields each directory of trees in a snapshot, with its children that are no directories. The
    further parts of a large directory come with NO_ROW. The tree may change between two items, but
    the snapshot must stay. `walked` records the directories, so that later calls leave them out."""
    size, kinds, shape = _batch_size(ns), ns.kinds, ns.shape
    while stack:
        row, changes, inode_id, at = stack.pop()
        if walked is not None and not at:
            if inode_id in walked:
                continue
            walked.add(inode_id)
        if changes != shape.changes:
            row = row_in(ns, inode_id, snapshot_id)
        children = ns.children.rows.get(ns.snapshots.version_at(row, snapshot_id), ())
        if at + size < len(children):
            stack.append((row, shape.changes, inode_id, at + size))
        part = children[at : at + size]
        files = [child for child in part if kinds[child] != DIRECTORY]
        if len(files) < len(part):
            # The directories are visited in order, so that a denial names the first forbidden one.
            stack += _starts(ns, part[::-1])
        yield NO_ROW if at else row, files


def _count_snapshot(
    ns: Namespace, who: Principal | None, at: Resolved, counts: Counts
) -> Iterator[int]:
    """Counts a tree in a snapshot and yields the cost of each piece of work."""
    if ns.kinds[at.row] != DIRECTORY:
        _count_one(ns, who, at.row, counts)
        return
    top_id, snapshot_id, snapshots = ns.ids[at.row], at.snapshot_id, ns.snapshots
    parts = _parts_at(ns, _starts(ns, [row_in(ns, top_id, snapshot_id)]), snapshot_id)
    size, changes = _batch_size(ns), ns.shape.changes
    single_ids: list[int] = []
    while True:
        if changes != ns.shape.changes:
            changes, top = ns.shape.changes, row_in(ns, top_id, snapshot_id)
            if top == NO_ROW or not is_in_snapshot(ns, top, snapshot_id):
                raise FileNotFound(f"File does not exist: {at.path}")
        if single_ids:
            if (row := row_in(ns, single_ids.pop(), snapshot_id)) != NO_ROW:
                yield _count_one(ns, who, snapshots.version_at(row, snapshot_id), counts)
            continue
        states, cost, changed = [], 0, snapshots.versions.rows
        for directory, files in parts:
            if directory != NO_ROW:
                cost += _count_one(ns, who, snapshots.version_at(directory, snapshot_id), counts)
            states += [snapshots.version_at(f, snapshot_id) if f in changed else f for f in files]
            if (cost := cost + 1 + len(files)) >= size:
                break
        if not cost:
            return
        single = _count_files(ns, states, counts)
        single_ids = [ns.ids[row] for row in single]
        yield cost


def count_deleted(
    ns: Namespace, top: int, directory_ids: list[int], counts: Counts
) -> Iterator[int]:
    """Counts each inode that was in one of the directories and is no longer below `top`, once, as
    the newest snapshot contains it. A deleted file has the space of all its blocks. Yields the
    cost of each piece of work."""
    former, cost, size = _FormerInodes(ns, top, counts), 0, _batch_size(ns)
    for spent in _find_former(ns, directory_ids, former):
        if (cost := cost + spent) >= size:
            yield from former.count_files(cost)
            cost = 0
    yield from former.count_files(cost)


@restated_in("namenode.image.usage.former_inodes._appearances")
def _find_former(ns: Namespace, directory_ids: list[int], former: _FormerInodes) -> Iterator[int]:
    """Adds the trees of all former children to `former`, and yields the cost of each part."""
    walked: dict[int, BitMap64] = defaultdict(BitMap64)
    for rows in _deleted_below(ns, directory_ids):
        # Unless a deletion is in progress, the last version has the newest snapshot (S1).
        if ns.detached or not ns.snapshots.is_clean:
            newest_ids = newest_of_all(ns, rows)
        else:
            newest_ids = [*map(ns.snapshots.last_recorded, rows)]
        found: dict[int, list[int]] = defaultdict(list)
        for row, newest_id in zip(rows, newest_ids):
            found[newest_id].append(row)
        found.pop(NO_SNAPSHOT, None)
        stacks = {newest_id: _starts(ns, group) for newest_id, group in found.items()}
        for newest_id, group in found.items():
            former.add(newest_id, NO_ROW, [row for row in group if ns.kinds[row] != DIRECTORY])
        yield len(rows) + _SINGLE_COST
        while stacks:
            stack = stacks.pop(newest_id := max(stacks))
            parts = _parts_at(ns, stack, newest_id, walked[newest_id])
            while ns.snapshots.exists(newest_id) and (part := next(parts, None)):
                former.add(newest_id, *part)
                yield len(part[1]) + _SINGLE_COST
            # Directories are left if the snapshot was deleted in a pause. Its lists of children may
            # name reused rows now, so the walk continues in older snapshots.
            for _, _, inode_id, _ in stack:
                row = ns.newest_row(inode_id)
                places = [] if row == NO_ROW else ns.snapshots.earlier_rows(row)
                for place, older_id in zip(places, newest_of_all(ns, places, newest_id)):
                    if older_id != NO_SNAPSHOT:
                        stacks.setdefault(older_id, []).extend(_starts(ns, [place]))
                yield _SINGLE_COST


class _FormerInodes:
    """Counts inodes once, although several snapshots and places may show them."""

    def __init__(self, ns: Namespace, top: int, counts: Counts) -> None:
        self._ns, self._counts, self._below_top = ns, counts, ns.search_for((top,))
        self._known = BitMap64()
        self._waiting: dict[int, int] = {}
        """The newest snapshot so far of each row that waits for `count_files`."""
        self._changing: dict[int, tuple[int, Counts]] = {}
        """The snapshot id and counts of each file that a newer snapshot may show differently."""

    def _has_left(self, inode_id: int) -> bool:
        return not self._below_top.covers(self._ns.row_of(inode_id))

    @restated_in("namenode.image.usage.former_inodes._appearances")
    def add(self, snapshot_id: int, directory: int, files: list[int]) -> None:
        ns, known, waiting = self._ns, self._known, self._waiting
        if directory != NO_ROW and ns.ids[directory] not in known:
            known.add(ns.ids[directory])
            self._counts.directories += self._has_left(ns.ids[directory])
        for row in files:
            if waiting.get(row, NO_SNAPSHOT) < snapshot_id and ns.ids[row] not in known:
                waiting[row] = snapshot_id

    @restated_in("namenode.image.usage.former_inodes._ends")
    def count_files(self, cost: int) -> Iterator[int]:
        """Counts the files that were added since the last pause, and yields the costs."""
        ns, snapshots, waiting = self._ns, self._ns.snapshots, self._waiting
        batch: list[int] = []
        single: list[int] = []
        has_left = cache(self._has_left)
        for row, now in zip(waiting, ns.index.find_all(map(ns.ids.__getitem__, waiting))):
            if now == NO_ROW or has_left(ns.ids[ns.parents[now]]):
                is_renamed = row in snapshots.renamed_from or row in snapshots.renamed_to
                (single if is_renamed or ns.ids[row] in self._changing else batch).append(row)
        single += _count_files(ns, batch, self._counts, is_former=True)
        self._known.update([ns.ids[row] for row in set(batch).difference(single)])
        left = [(row, ns.ids[row], waiting[row]) for row in single]
        waiting.clear()
        yield cost
        for row, inode_id, snapshot_id in left:
            is_valid = ns.ids[row] == inode_id and row in snapshots.renamed_to
            found = row if is_valid else row_in(ns, inode_id, snapshot_id)
            if found != NO_ROW and inode_id not in self._known:
                yield self._count_once(found, snapshot_id)

    @restated_in(
        "namenode.namespace.query.tree_counts._count_files",
        "namenode.image.usage.former_inodes.former_inodes",
    )
    def _count_once(self, row: int, snapshot_id: int) -> int:
        ns, counts, changing = self._ns, self._counts, self._changing
        inode_id, copy = ns.ids[row], ns.snapshots.version_at(row, snapshot_id)
        if ns.kinds[row] != FILE:
            self._known.add(inode_id)
            return _count_one(ns, None, copy, counts)
        deleted = ns.snapshots.deleted_inodes.get(inode_id)
        if copy == row and ns.is_deleted(row):  # The version has passed to an older snapshot.
            copy = ns.snapshots.last_copy(row)
        policy_id = attributes.latest_policy(ns, inode_id)
        if inode_id not in changing and not _has_several_states(ns, row):
            self._known.add(inode_id)
            _count_file(ns, copy, policy_id, counts, deleted if _may_have_grown(ns, copy) else None)
        elif snapshot_id > (earlier := changing.get(inode_id, (NO_SNAPSHOT, Counts())))[0]:
            changing[inode_id] = snapshot_id, (newer := Counts())
            is_charged = deleted is not None and earlier[0] != NO_SNAPSHOT
            _count_file(ns, copy, policy_id, newer, None if is_charged else deleted)
            if is_charged:
                newer.space = earlier[1].space  # The space covers all states of the file.
            counts.add(earlier[1], -1)
            counts.add(newer)
        return _SINGLE_COST + ns.blocks.count(copy) // _BLOCKS_PER_COST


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


def _deleted_below(ns: Namespace, directory_ids: list[int]) -> Iterator[list[int]]:
    """Yields the former children of directories and everything below them in parts. The tree may
    change between two parts."""
    size, waiting = _batch_size(ns) // _SINGLE_COST + 1, directory_ids[::-1]
    # An entry has a directory's row and id, and where to continue. With `is_index`, it is an index
    # into the children that still await their deletion. Otherwise it is the row of a former child.
    stack: list[tuple[int, int, bool, int]] = []
    while stack or waiting:
        part: list[int] = []
        left = size
        while (stack or waiting) and left > 0:
            if not stack:
                stack.append((ns.row_of(waiting[-1]), waiting.pop(), False, 0))
            directory, inode_id, is_index, start = stack.pop()
            left -= 1
            if directory == NO_ROW or ns.ids[directory] != inode_id:
                continue
            if is_index:
                found = [*ns.children.rows.get(directory, ())[start : start + size]]
                stack.append((directory, inode_id, bool(found), start + size if found else 0))
            else:
                rows = ns.snapshots.deleted_children.get(directory)
                found = [*islice(rows.iter_equal_or_larger(start), size)] if rows else []
                if len(found) == size:
                    stack.append((directory, inode_id, False, found[-1] + 1))
            for row in found:
                if ns.kinds[row] == DIRECTORY:
                    stack.append((row, ns.ids[row], row in ns.children.rows, 0))
            part += found
            left -= len(found)
        yield part


# ---- single inodes


@restated_in("summary::count")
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


@restated_in(
    "namenode.namespace.query.tree_counts._count_files",
    "namenode.image.usage.snapshot_diffs.SnapshotDiffs.file_at",
)
@restated_in("summary::count_file")
def _count_file(
    ns: Namespace, row: int, policy_id: int, counts: Counts, charged: int | None = None
) -> None:
    """Counts a state of a file. The space is that of the row `charged`, if one is given."""
    layout, length = ns.layouts[ns.layout_of[row]], ns.blocks.length(row)
    is_open = row in ns.open_files
    has_past = row in ns.snapshots.versions or row in ns.snapshots.renamed_from
    if charged is None and (is_open or layout.ec_policy_id or has_past):
        charged = row
    counts.files += 1
    counts.length += length
    if charged is None:
        counts.space += size_and_space(length, layout.replication)[1]
    else:
        counts.space += usage.held(ns, charged)[1]
    if policy_id:
        raw = usage.raw_bytes(ns, row) if is_open and not layout.ec_policy_id else length
        _count_types(counts, layout, policy_id, raw)


@restated_in("summary::count_types")
def _count_types(counts: Counts, layout: FileLayout, policy_id: int, length: int) -> None:
    """Counts files by storage type. As in Hadoop, this leaves out the parity of striped files, and
    the blocks and replicas that only snapshots need."""
    add_by_type(counts.types, policy_id, *size_and_space(length, layout.replication))
