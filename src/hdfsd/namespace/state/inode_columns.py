"""Core. Handles many inodes at once, as columns. Only large images need this module, which
imports numpy."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from hdfsd.base.containers.id_pages import set_rows
from hdfsd.editlog.ops import AclEntry
from hdfsd.namespace.state.file_blocks import MANY_BLOCKS, NO_BLOCK
from hdfsd.namespace.state.inode import BATCH_ROWS, FREE, NO_ROW
from hdfsd.namespace.state.inode_index import PAGE_BITS
from hdfsd.namespace.state.stored_names import names_in_acl
from hdfsd.namespace.state.tree import Namespace

Integers = NDArray[np.int64]


@dataclass(slots=True)
class InodeColumns:
    """The columns for closed files with at most one block, and for directories. Each column has one
    entry per inode."""

    kinds: NDArray[np.uint8]
    """The kind of each inode; FREE for an inode that is restored on its own, with
    `inode_records`."""
    names: list[bytes]
    ids: NDArray[np.int64]
    permissions: NDArray[np.uint32]
    layouts: NDArray[np.uint32]
    """Indexes into `Namespace.permissions` and `Namespace.layouts`."""
    mtimes: NDArray[np.int64]
    atimes: NDArray[np.int64]
    block_ids: NDArray[np.int64]
    """The id of each file's block; 0 if it has none."""
    stamps: NDArray[np.int64]
    lengths: NDArray[np.int64]
    acls: Sequence[tuple[tuple[AclEntry, ...], list[int]]] = ()
    """This is not a column. It lists each ACL with the positions of the inodes that have it."""


def indexed_rows(ns: Namespace) -> Iterator[NDArray[np.int64]]:
    """Yields the rows of the index by ascending id, in batches."""
    waiting = np.zeros(0, np.int64)
    for run in ns.index.runs():
        rows = np.frombuffer(run, np.int32)
        waiting = np.concatenate((waiting, rows[rows != NO_ROW]))
        if len(waiting) >= BATCH_ROWS:
            yield waiting
            waiting = waiting[:0]
    if len(waiting):
        yield waiting


def ranges(starts: Integers, counts: Integers) -> Integers:
    """Returns `counts[i]` consecutive numbers from each `starts[i]`."""
    shifts = np.repeat(starts - (np.cumsum(counts) - counts), counts)
    return shifts + np.arange(len(shifts))


def sums(values: Integers, counts: Integers) -> Integers:
    """Divides the values into groups of these sizes, and returns the sum of each."""
    return np.diff(np.append(0, np.cumsum(values))[np.cumsum(counts)], prepend=0)


def block_counts(ns: Namespace, rows: Integers) -> Integers:
    ids = np.asarray(ns.blocks.ids)[rows]
    return np.where(ids == MANY_BLOCKS, np.asarray(ns.blocks.lengths)[rows], ids != NO_BLOCK)


def blocks_of(ns: Namespace, rows: Integers) -> tuple[Integers, Integers]:
    """Returns the number of blocks of each file, and a table with the id, generation stamp and
    length of all these blocks in order."""
    blocks, counts = ns.blocks, block_counts(ns, rows)
    owners = np.repeat(rows, counts)
    table = np.column_stack(
        [np.asarray(column)[owners] for column in (blocks.ids, blocks.stamps, blocks.lengths)]
    )
    if len(pooled := np.flatnonzero(table[:, 0] == MANY_BLOCKS)):
        positions = ranges(np.asarray(blocks.stamps)[rows], counts)[pooled]
        table[pooled] = np.asarray(blocks.pool).reshape(-1, 3).take(positions, axis=0)
    return counts, table


def restore(ns: Namespace, columns: InodeColumns) -> bool:
    """Adds the inodes to a namespace that is being loaded. The inodes that are restored on their
    own must follow next. Returns False, without any change, if an id occurs twice."""
    used = columns.kinds != FREE
    rows = np.arange(len(ns.ids), len(ns.ids) + len(used), dtype=np.int32)
    pages = ns.index
    if not set_rows(
        columns.ids[used],
        rows[used],
        PAGE_BITS,
        pages.pages.get,
        pages.extended_page,
        NO_ROW,
        scattered=pages.scattered,
    ):
        return False
    ns.names.extend(columns.names)
    ns.parents.frombytes(np.full(len(used), NO_ROW, np.int32).tobytes())
    ns.ids.frombytes(columns.ids.tobytes())
    ns.kinds.frombytes(columns.kinds.tobytes())
    ns.perms.frombytes(columns.permissions.tobytes())
    ns.layout_of.frombytes(columns.layouts.tobytes())
    ns.mtimes.frombytes(columns.mtimes.tobytes())
    ns.atimes.frombytes(columns.atimes.tobytes())
    ns.blocks.add_rows(
        columns.block_ids.tobytes(),
        columns.stamps.tobytes(),
        columns.lengths.tobytes(),
        int(np.count_nonzero(columns.block_ids)),
    )
    for entries, positions in columns.acls:
        if entries:
            ns.acls.update(dict.fromkeys(rows[positions].tolist(), entries))
            ns.stored_names.add(names_in_acl(entries))
    ns.take_next(rows[~used].tolist())
    return True
