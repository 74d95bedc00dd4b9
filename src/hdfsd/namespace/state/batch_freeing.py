"""Core. Deletes many uniform files at once, or releases their versions.

The results equal those of `snapshot_history`, which takes the files that these functions return.
"""

from __future__ import annotations

import numpy as np

from hdfsd.namespace.state import snapshot_history as history
from hdfsd.namespace.state import usage
from hdfsd.namespace.state.containing_snapshots import newest_above, newest_snapshot
from hdfsd.namespace.state.file_batches import Mask, among, are_uniform, integers, totals
from hdfsd.namespace.state.file_blocks import MANY_BLOCKS, NO_BLOCK
from hdfsd.namespace.state.inode import DIRECTORY, FILE, FREE, NO_ROW
from hdfsd.namespace.state.inode_columns import Integers, blocks_of
from hdfsd.namespace.state.snapshot import NO_SNAPSHOT
from hdfsd.namespace.state.snapshot_history import Freed
from hdfsd.namespace.state.tree import Namespace
from hdfsd.namespace.state.usage_by_type import decide, of_striped


def delete_files(ns: Namespace, newest_ids: dict[int, int], freed: Freed) -> list[int]:
    """Deletes unlinked files, each given with the newest snapshot that contains it. Returns the
    files that it leaves to the caller."""
    snapshots, rows = ns.snapshots, integers([*newest_ids])
    fits = are_uniform(ns, rows, rows) & ~_are_renamed(ns, rows)
    others: list[int] = rows[~fits].tolist()
    rows, newest = rows[fits], integers([*newest_ids.values()])[fits]
    versions = snapshots.versions.get_all(rows.tolist(), ())
    recorded = integers([each[-1][0] if each else NO_SNAPSHOT for each in versions])
    is_kept = np.maximum(newest, recorded) != NO_SNAPSHOT
    _add_versions(ns, rows[newest > recorded], newest[newest > recorded])
    for inode_id in np.asarray(ns.ids)[rows].tolist():
        ns.index.delete(inode_id)
    gone, kept = rows[~is_kept], rows[is_kept]
    if snapshots.versions:
        _refund(ns, gone, gone)
    _free_blocks(ns, gone, freed)
    _free(ns, gone)
    _empty(ns, kept)
    for row in kept.tolist():
        snapshots.deleted_inodes[ns.ids[row]] = row
        snapshots.add_deleted_child(ns.parents[row], row)
    _place(ns, kept)
    return others


def release_versions(ns: Namespace, files: list[int], snapshot_id: int, freed: Freed) -> list[int]:
    """Drops the files' versions for a deleted snapshot. Returns the files that it leaves to the
    caller, including those whose version passes to an older snapshot."""
    snapshots, rows = ns.snapshots, integers(files)
    versions = snapshots.versions.get_all(files, ())
    is_deleted = np.asarray(ns.index.find_all(np.asarray(ns.ids)[rows].tolist())) != rows
    states = np.where(is_deleted, integers([each[-1][1] for each in versions]), rows)
    parents = _parents(ns, rows)
    fits = ~_are_renamed(ns, rows) & (parents != NO_ROW)
    fits[fits] = are_uniform(ns, rows[fits], states[fits])
    samples = dict(zip(parents[fits].tolist(), rows[fits].tolist()))
    above = {parent: newest_above(ns, row, snapshot_id)[0] for parent, row in samples.items()}
    copies = []
    for at in np.flatnonzero(fits).tolist():
        row, own, index, older = files[at], versions[at], 0, NO_SNAPSHOT
        while own[index][0] < snapshot_id:
            older, index = own[index][0], index + 1
        if above[ns.parents[row]] > older and newest_snapshot(ns, row, snapshot_id) > older:
            fits[at] = False
            continue
        copies.append(own[index][1])
        if len(own) > 1:
            snapshots.versions[row] = own[:index] + own[index + 1 :]
        else:
            del snapshots.versions[row]
    is_gone = fits & is_deleted & (integers([*map(len, versions)]) == 1)
    _refund(ns, rows[is_gone], states[is_gone])
    _free_blocks(ns, states[is_gone], freed)
    _free(ns, integers(copies))
    ns.extra_rows -= len(copies)
    _free_deleted(ns, rows[is_gone])
    _place(ns, rows[fits & is_deleted & ~is_gone])
    others: list[int] = rows[~fits].tolist()
    return others


def _parents(ns: Namespace, rows: Integers) -> Integers:
    return np.asarray(ns.parents)[rows].astype(np.int64)


def _are_renamed(ns: Namespace, rows: Integers) -> Mask:
    return among(rows, ns.snapshots.renamed_from, ns.snapshots.renamed_to)


def _place(ns: Namespace, rows: Integers) -> None:
    for row in rows[_are_renamed(ns, _parents(ns, rows))].tolist():
        history.place(ns, row)


def _add_versions(ns: Namespace, rows: Integers, snapshot_ids: Integers) -> None:
    """Gives files that are being deleted a last version, to which their blocks move."""
    copies = [ns.new_row(0, ns.names[row], FILE, 0, 0, 0) for row in rows.tolist()]
    ns.extra_rows += len(copies)
    blocks, targets = ns.blocks, integers(copies)
    columns = ns.ids, ns.parents, ns.perms, ns.mtimes, ns.atimes, ns.layout_of
    for column in (*columns, blocks.ids, blocks.stamps, blocks.lengths):
        np.asarray(column)[targets] = np.asarray(column)[rows]
    np.asarray(blocks.ids)[rows] = NO_BLOCK
    copy_of = dict(zip(rows.tolist(), copies))
    for table in (ns.acls, ns.xattrs):
        for row in table.among([*copy_of]):
            table.copy_row(row, copy_of[row])
    for (row, copy), snapshot_id in zip(copy_of.items(), snapshot_ids.tolist()):
        history.add_version(ns, row, snapshot_id, copy)


def _refund(ns: Namespace, rows: Integers, states: Integers) -> None:
    """Takes the usage of files out of the totals of their directories."""
    for directory, layout, count, length, space in totals(ns, states, _parents(ns, rows)):
        size, decided = (0, of_striped(space)) if layout.ec_policy_id else (length, ())
        if layout.storage_policy_id:
            decided = decide(layout.storage_policy_id, size, space, decided)
        usage.charge(ns, directory, usage.Use(count, size, space, decided), -1)


def _free_blocks(ns: Namespace, states: Integers, freed: Freed) -> None:
    block_ids = blocks_of(ns, states)[1][:, 0].tolist()
    freed.blocks += block_ids
    ns.blocks.total -= len(block_ids)


def _empty(ns: Namespace, rows: Integers) -> None:
    """Removes the blocks and attributes of closed files."""
    for row in rows[np.asarray(ns.blocks.ids)[rows] == MANY_BLOCKS].tolist():
        ns.blocks.clear(row)
    np.asarray(ns.blocks.ids)[rows] = NO_BLOCK
    for row in ns.xattrs.among(rows.tolist()):
        ns.clear_row(row)
    for row in ns.acls.among(rows.tolist()):
        ns.acls.discard(row)


def _free(ns: Namespace, rows: Integers) -> None:
    _empty(ns, rows)
    for column, value in ((ns.kinds, FREE), (ns.parents, NO_ROW), (ns.layout_of, 0)):
        np.asarray(column)[rows] = value
    for row in rows.tolist():
        ns.names[row] = b""
    ns.free_rows.extend(rows.tolist())


def _free_deleted(ns: Namespace, rows: Integers) -> None:
    """Frees deleted rows, and the deleted directories that were kept only for them."""
    parents = _parents(ns, rows).tolist()
    for row, parent in zip(rows.tolist(), parents):
        ns.snapshots.remove_deleted_child(parent, row)
        del ns.snapshots.deleted_inodes[ns.ids[row]]
    _free(ns, rows)
    for parent in dict.fromkeys(parents):
        if ns.kinds[parent] == DIRECTORY:  # It may have been freed with a directory below it.
            history.free_unused(ns, parent)
