"""Core. Deletes many inodes at once, or releases their versions. It imports numpy.

A batch handles uniform files (`settled_files`) and directories, unless they were renamed under
snapshots. The results equal those of `snapshot_history`, which takes the rows that a batch returns.
Both take their decisions from `snapshot.needs_version` and `snapshot.is_unused`.
"""

from __future__ import annotations

from collections import Counter
from itertools import product

import numpy as np
from pyroaring import BitMap

from hdfsd.base.containers.name_column import copy_names
from hdfsd.base.containers.row_pair_columns import (
    add_to_sets,
    bitmap,
    grouped,
    pair_counts,
    set_pairs,
)
from hdfsd.namenode.namespace.state import snapshot_history as history
from hdfsd.namenode.namespace.state import usage
from hdfsd.namenode.namespace.state.containing_snapshots import newest_of_all
from hdfsd.namenode.namespace.state.inode_columns import Flags, Integers, block_counts, blocks_of
from hdfsd.namenode.namespace.state.settled_files import (
    among,
    are_deleted,
    compare,
    groups,
    integers,
    last_states,
    versions_of,
)
from hdfsd.namenode.namespace.state.snapshot_history import Freed
from hdfsd.namenode.namespace.state.tables.file_blocks import MANY_BLOCKS, NO_BLOCK
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FILE, FREE, NO_ROW
from hdfsd.namenode.namespace.state.tables.snapshot import NO_SNAPSHOT, is_unused, needs_version
from hdfsd.namenode.namespace.state.tree import Namespace

_VERSIONS_PER_COST = 4


class _Batch:
    """The first rows of a list, up to the cost `cost_max` of one step. A row that the batch leaves
    to its caller costs at least `single_cost`, and another row at least 1."""

    _has_deleted_rows = False

    def __init__(self, ns: Namespace, listed: list[int], cost_max: int, single_cost: int) -> None:
        self._ns, self._cost_max, self._single_cost = ns, cost_max, single_cost
        rows = integers(listed)
        self._versions = pair_counts(ns.snapshots.versions, rows)
        states = rows = rows[: _affordable(1 + self._versions // _VERSIONS_PER_COST, cost_max)]
        if self._has_deleted_rows:
            states = last_states(ns, rows, are_deleted(ns, rows))
        is_file, fits = _are(ns, rows, FILE), _are(ns, rows, DIRECTORY)
        fits[is_file] = compare(ns, rows[is_file], states[is_file]).is_uniform
        self._blocks = block_counts(ns, states)
        if len(single := np.flatnonzero(is_file & ~fits)):
            counts, _, copies = versions_of(ns, rows[single])
            np.maximum.at(self._blocks, single.repeat(counts), block_counts(ns, copies))
        self.rows, self._states = rows, states
        self._cut(fits & ~_are_renamed(ns, rows) & ~_have_rare_attributes(ns, rows))

    def _cut(self, fits: Flags) -> None:
        """Shortens the batch to the cost of one step. `fits` marks the rows that are handled in
        bulk; the others cost more."""
        blocks, versions = self._blocks[: len(fits)], self._versions[: len(fits)]
        costs = np.maximum(blocks, np.where(fits, 1, self._single_cost))
        costs += np.where(fits, versions // _VERSIONS_PER_COST, versions)
        end = _affordable(costs, self._cost_max)
        self.rows, self._states, self._fits = self.rows[:end], self._states[:end], fits[:end]
        self.cost = int(costs[:end].sum())


def _affordable(costs: Integers, cost_max: int) -> int:
    return int(costs.cumsum().searchsorted(cost_max)) + 1


class Deletion(_Batch):
    """The rows of whole trees, in which each directory comes after its children."""

    def __init__(self, ns: Namespace, listed: list[int], cost_max: int, single_cost: int) -> None:
        """Chooses the rows that the batch deletes. The caller deletes the others one by one.

        Besides the rows that no batch takes, it leaves an inode that is in no snapshot but still
        has versions or former children. It also leaves every directory above such a row, because a
        directory must go after its children: if /a/b/f is left, so are /a/b and /a.
        """
        super().__init__(ns, listed, cost_max, single_cost)
        rows, fits, snapshots = self.rows, self._fits, ns.snapshots
        self._newest = integers(newest_of_all(ns, rows.tolist()))
        is_new, has_past = self._newest == NO_SNAPSHOT, pair_counts(snapshots.versions, rows) > 0
        fits &= ~(is_new & (has_past | among(rows, snapshots.deleted_children)))
        above = _positions(rows, _parents(ns, rows))
        fits[above[(above >= 0) & ~is_new & is_new[above]]] = False
        for at in above[~fits].tolist():
            while at >= 0 and fits[at]:
                fits[at], at = False, above[at]
        self._cut(fits)

    def run(self, freed: Freed) -> list[int]:
        """Deletes the rows, whose trees must be unlinked already. A row that a snapshot contains
        stays as a deleted row. Returns the rows for which the caller must call `delete_inode`."""
        ns, fits, newest = self._ns, self._fits, self._newest[: len(self.rows)]
        single: list[int] = self.rows[~fits].tolist()
        history.record_deletions(ns, single, newest[~fits].tolist())
        rows, newest = self.rows[fits], newest[fits]
        ns.index.delete_all(np.sort(np.asarray(ns.ids)[rows]).tolist())
        is_gone = _are_unused(is_deleted=True, has_versions=newest != NO_SNAPSHOT)
        if len(gone := rows[is_gone]):
            _refund(ns, gone, gone, freed)
            _free(ns, gone)
        if len(kept := rows[~is_gone]):
            _add_last_versions(ns, kept, newest[~is_gone])
            _empty(ns, kept)
            inode_ids = np.asarray(ns.ids)[kept].tolist()
            ns.snapshots.deleted_inodes.update(zip(inode_ids, kept.tolist()))
            add_to_sets(ns.snapshots.deleted_children, _parents(ns, kept), kept)
            _place(ns, kept)
        return single


class Release(_Batch):
    """Rows that have a version for a deleted snapshot."""

    _has_deleted_rows = True

    def run(self, snapshot_id: int, freed: Freed) -> list[int]:
        """Passes each row's version on to the next older snapshot if that needs it, and drops it
        otherwise. Returns the rows for which the caller must call `release_version`."""
        ns, snapshots = self._ns, self._ns.snapshots
        rows, states = self.rows[self._fits], self._states[self._fits]
        heirs = integers(newest_of_all(ns, rows.tolist(), snapshot_id))
        counts, ids, copies = versions_of(ns, rows)
        at = np.flatnonzero(ids == snapshot_id)
        older = np.where(at > counts.cumsum() - counts, ids[at - 1], NO_SNAPSHOT)
        passes = needs_version(heirs, older)
        ids[at] = np.where(passes, heirs, NO_SNAPSHOT)
        counts, stays = counts - ~passes, ids != NO_SNAPSHOT
        set_pairs(snapshots.versions, rows, counts, ids[stays], copies[stays])
        snapshots.rows_by_snapshot[snapshot_id] -= bitmap(rows)
        add_to_sets(snapshots.rows_by_snapshot, heirs[passes], rows[passes])
        is_deleted, above = states != rows, []
        if (is_gone := _are_unused(is_deleted, counts > 0)).any():
            above = _free_deleted(ns, rows[is_gone], states[is_gone], freed)
        dropped = copies[~stays]
        for copy in dropped[_have_rare_attributes(ns, dropped)].tolist():
            ns.clear_row(copy)
        _free(ns, dropped)
        ns.extra_rows -= len(dropped)
        for directory in above:
            if ns.kinds[directory] == DIRECTORY:  # It may have been freed with one below it.
                history.free_unused(ns, directory)
        _place(ns, rows[is_deleted & ~is_gone])
        single: list[int] = self.rows[~self._fits].tolist()
        return single


# ---- columns


def _are(ns: Namespace, rows: Integers, kind: int) -> Flags:
    found: Flags = np.asarray(ns.kinds)[rows] == kind
    return found


def _parents(ns: Namespace, rows: Integers) -> Integers:
    return np.asarray(np.asarray(ns.parents)[rows], np.int64)


def _are_unused(is_deleted: Flags | bool, has_versions: Flags) -> Flags:
    """Returns which rows can be freed once their former children are gone. The rule is asked once
    for each of the four combinations."""
    pairs = product((False, True), repeat=2)
    answers = np.array([is_unused(one, other, has_former_children=False) for one, other in pairs])
    return answers.take(2 * is_deleted + has_versions)


def _are_renamed(ns: Namespace, rows: Integers) -> Flags:
    return among(rows, ns.snapshots.renamed_from, ns.snapshots.renamed_to)


def _have_rare_attributes(ns: Namespace, rows: Integers) -> Flags:
    """Returns which rows are in the side tables that only `Namespace.clear_row` empties."""
    policies = ns.directory_policies, ns.directory_ec_policies, ns.zones
    quotas = ns.quotas, ns.snapshots.copied_quotas, ns.snapshots.directories
    return among(rows, *policies, *quotas, ns.satisfier_queue, ns.satisfier_taken)


def _positions(rows: Integers, wanted: Integers) -> Integers:
    """Returns the index in `rows` of each wanted row, or -1."""
    order = rows.argsort()
    found = order.take(rows[order].searchsorted(wanted), mode="clip")
    return np.where(rows[found] == wanted, found, -1)


# ---- changes


def _place(ns: Namespace, rows: Integers) -> None:
    for row in rows[_are_renamed(ns, _parents(ns, rows))].tolist():
        history.place(ns, row)


def _add_last_versions(ns: Namespace, rows: Integers, newest: Integers) -> None:
    """Moves the state of inodes that are being deleted to a version for their newest snapshot,
    unless they have one."""
    snapshots = ns.snapshots
    counts, ids, _ = versions_of(ns, rows)
    lacks = needs_version(newest, np.append(NO_SNAPSHOT, ids)[counts.cumsum() * (counts > 0)])
    rows, newest = rows[lacks], newest[lacks]
    counts, ids, copies = versions_of(ns, rows)
    ends, added = counts.cumsum(), _move_to_copies(ns, rows)
    ids, copies = np.insert(ids, ends, newest), np.insert(copies, ends, added)
    set_pairs(snapshots.versions, rows, counts + 1, ids, copies)
    add_to_sets(snapshots.rows_by_snapshot, newest, rows)


def _move_to_copies(ns: Namespace, rows: Integers) -> Integers:
    blocks, copies, is_file = ns.blocks, _new_rows(ns, len(rows)), _are(ns, rows, FILE)
    ns.extra_rows += len(rows)
    for column in (ns.ids, ns.kinds, ns.parents, ns.perms, ns.mtimes, ns.atimes, ns.layout_of):
        np.asarray(column)[copies] = np.asarray(column)[rows]
    for column in (blocks.ids, blocks.stamps, blocks.lengths):  # A directory keeps its totals.
        np.asarray(column)[copies] = np.asarray(column)[rows] * is_file
    np.asarray(blocks.ids)[rows[is_file]] = NO_BLOCK
    sources, targets = rows.tolist(), copies.tolist()
    copy_names(ns.names, sources, targets)
    for table in (ns.acls, ns.xattrs):
        for copy, slot in zip(targets, table.slots_of(sources)):
            if slot is not None:
                table.set_slot(copy, slot)
    for row, copy in zip(rows[~is_file].tolist(), copies[~is_file].tolist()):
        ns.children.copy(row, copy)
        if versions := ns.snapshots.versions.get(row):
            ns.children.share_if_equal(copy, versions[-1][1])
    return copies


def _new_rows(ns: Namespace, count: int) -> Integers:
    """Takes free rows, and extends the columns for the rest. The caller fills all columns."""
    start, first = max(0, len(ns.free_rows) - count), len(ns.ids)
    reused = ns.free_rows[start:]
    del ns.free_rows[start:]
    added = count - len(reused)
    for column in (ns.ids, ns.kinds, ns.parents, ns.perms, ns.mtimes, ns.atimes, ns.layout_of):
        column.frombytes(bytes(column.itemsize * added))
    ns.blocks.add_rows(zeros := bytes(8 * added), zeros, zeros, 0)
    ns.names.extend([b""] * added)
    return np.append(reused, np.arange(first, first + added))


def _refund(ns: Namespace, rows: Integers, states: Integers, freed: Freed) -> None:
    """Releases the blocks of whole trees, and takes their usage out of the totals above them. None
    of their directories may have a storage policy."""
    is_file, parents = _are(ns, rows, FILE), _parents(ns, rows)
    block_ids = blocks_of(ns, states[is_file])[1][:, 0].tolist()
    freed.blocks += block_ids
    ns.blocks.total -= len(block_ids)
    above = _positions(rows, parents)
    tops = np.where(above < 0, np.arange(len(rows)), above)
    while (above[tops] >= 0).any():
        tops = tops[tops]
    holders = parents[tops]
    for directory, count in Counter(holders.tolist()).items():
        ns.totals.add(directory, -count)
    holders = holders[is_file]
    files = groups(ns, states[is_file], holders, np.zeros_like(holders))
    for first, layout, _, _, size, space in files:
        use = usage.of_files(layout.storage_policy_id, layout.ec_policy_id != 0, size, space)
        usage.charge(ns, holders.item(first), use, -1)


def _empty(ns: Namespace, rows: Integers) -> None:
    """Removes the blocks, children, ACLs and xattrs of closed files and of directories."""
    blocks, is_file = ns.blocks, _are(ns, rows, FILE)
    files = rows[is_file]
    for row in files[np.asarray(blocks.ids)[files] == MANY_BLOCKS].tolist():
        blocks.clear(row)
    np.asarray(blocks.ids)[files] = NO_BLOCK
    for row in rows[~is_file].tolist():
        ns.children.clear(row)
        ns.shape.changes += 1
    for table in (ns.acls, ns.xattrs):
        table.discard_all(rows.tolist())


def _free(ns: Namespace, rows: Integers) -> None:
    _empty(ns, rows)
    for row in rows[_are(ns, rows, DIRECTORY)].tolist():
        ns.totals.forget(row)
        ns.snapshots.containing.discard(row)
    for column in (ns.layout_of, ns.blocks.ids, ns.blocks.stamps, ns.blocks.lengths):
        np.asarray(column)[rows] = 0
    np.asarray(ns.kinds)[rows], np.asarray(ns.parents)[rows] = FREE, NO_ROW
    for row in rows.tolist():
        ns.names[row] = b""
    ns.free_rows.frombytes(rows.astype(np.int32).tobytes())


def _free_deleted(ns: Namespace, rows: Integers, states: Integers, freed: Freed) -> list[int]:
    """Frees deleted rows that have lost their last version, except for directories that keep a
    former child. Returns the other directories that have lost their last former child."""
    former, parents = ns.snapshots.deleted_children, _parents(ns, rows)
    going, is_gone = Counter(parents.tolist()), np.ones(len(rows), np.bool_)
    above, directories = _positions(rows, parents), np.flatnonzero(_are(ns, rows, DIRECTORY))
    for at, row in zip(directories.tolist(), rows[directories].tolist()):
        keeps_child = len(former.get(row, ())) > going[row]
        if not is_unused(is_deleted=True, has_versions=False, has_former_children=keeps_child):
            while at >= 0 and is_gone[at]:
                is_gone[at], at = False, above[at]
    if not is_gone.any():
        return []
    rows, emptied = rows[is_gone], []
    for parent, group in grouped(parents[is_gone], rows):
        if len(group) == len(former[parent]):
            del former[parent]
            # The top of a deleted tree has no parent if no snapshot contained it at its deletion.
            if parent != NO_ROW:
                emptied.append(parent)
        else:
            former[parent] -= BitMap(group)
    for inode_id in np.asarray(ns.ids)[rows].tolist():
        del ns.snapshots.deleted_inodes[inode_id]
    _refund(ns, rows, states[is_gone], freed)
    _free(ns, rows)
    return emptied
