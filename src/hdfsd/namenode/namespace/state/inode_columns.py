"""Core. Handles many inodes at once, as columns. Only large images need this module, which
imports numpy."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from hdfsd.base.containers.id_pages import set_rows
from hdfsd.base.containers.name_column import copy_names
from hdfsd.journal.editlog.ops import AclEntry, XAttr
from hdfsd.namenode.namespace.state.attributes import set_xattrs
from hdfsd.namenode.namespace.state.stored_names import XATTR, names_in_acl
from hdfsd.namenode.namespace.state.tables.directory_totals import long
from hdfsd.namenode.namespace.state.tables.file_blocks import (
    EXACT_CAPACITY_MAX,
    MANY_BLOCKS,
    NO_BLOCK,
)
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FREE, KEY_XATTR, NO_ROW
from hdfsd.namenode.namespace.state.tables.inode_index import PAGE_BITS
from hdfsd.namenode.namespace.state.tree import Namespace

Integers = NDArray[np.int64]
Flags = NDArray[np.bool_]


@dataclass(slots=True)
class InodeColumns:
    """The columns for closed files, and for directories without quotas."""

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
    block_counts: Integers
    blocks: Integers
    """The blocks, in the form of `blocks_of`."""
    acls: Sequence[tuple[tuple[AclEntry, ...], list[int]]] = ()
    """This is not a column. It lists each ACL with the positions of the inodes that have it."""
    keys: Mapping[int, bytes] = field(default_factory=dict)
    xattrs: Mapping[int, tuple[XAttr, ...]] = field(default_factory=dict)
    """The two forms of `packed_xattrs`, by position."""


class LayoutColumns(NamedTuple):
    replications: Integers
    block_sizes: Integers
    storage_policies: Integers
    ec_policies: Integers


def layout_columns(ns: Namespace) -> LayoutColumns:
    """Returns the fields of `ns.layouts`. Index 0 always exists, because directories have it."""
    table = [list(map(long, layout)) for layout in ns.layouts] or [[0, 0, 0, 0]]
    return LayoutColumns(*np.array(table, np.int64).T)


def marked(ns: Namespace, rows: Iterable[int]) -> Flags:
    """Returns a column that is true for these rows."""
    flags = np.zeros(len(ns.ids), np.bool_)
    flags[np.fromiter(rows, np.int64)] = True
    return flags


def indexed_rows(ns: Namespace) -> Iterator[NDArray[np.int64]]:
    """Yields the rows of the index by ascending id, in batches."""
    waiting = np.zeros(0, np.int64)
    for run in ns.index.runs():
        rows = np.frombuffer(run, np.int32)
        waiting = np.concatenate((waiting, rows[rows != NO_ROW]))
        if len(waiting) >= ns.sizes.batch_rows:
            yield waiting
            waiting = waiting[:0]
    if len(waiting):
        yield waiting


def ranges(starts: Integers, counts: Integers) -> Integers:
    """Returns `counts[i]` consecutive numbers from each `starts[i]`."""
    shifts = np.repeat(starts - (np.cumsum(counts) - counts), counts)
    return shifts + np.arange(len(shifts))


def sums(values: Integers | Flags, counts: Integers) -> Integers:
    """Divides the values into groups of these sizes, and returns the sum of each."""
    return np.diff(np.append(0, np.cumsum(values))[np.cumsum(counts)], prepend=0)


def block_counts(ns: Namespace, rows: Integers) -> Integers:
    """Returns the number of blocks in each row. A directory has none: its entries in the block
    columns hold its totals, which may have any value while changes are pending."""
    ids = np.asarray(ns.blocks.ids)[rows]
    if DIRECTORY in (kinds := np.asarray(ns.kinds)[rows]).tobytes():
        ids[kinds == DIRECTORY] = NO_BLOCK
    return np.asarray(
        np.where(ids == MANY_BLOCKS, np.asarray(ns.blocks.lengths)[rows], ids != NO_BLOCK), np.int64
    )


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
    _append(ns, columns, np.full(len(used), NO_ROW, np.int32))
    ns.blocks.total += len(columns.blocks)
    ns.take_next(rows[~used].tolist())
    return True


def add_copies(ns: Namespace, columns: InodeColumns, originals: Integers) -> range:
    """Adds snapshot copies of files to a namespace that is being loaded, and returns their rows.
    They get the names of their originals."""
    _append(ns, columns, np.asarray(ns.parents)[originals])
    ns.extra_rows += len(originals)
    copies = range(len(ns.ids) - len(originals), len(ns.ids))
    copy_names(ns.names, originals.tolist(), copies)
    return copies


def _append(ns: Namespace, columns: InodeColumns, parents: NDArray[np.int32]) -> None:
    first = len(ns.ids)
    ns.names.extend(columns.names)
    ns.parents.frombytes(parents.tobytes())
    ns.ids.frombytes(columns.ids.tobytes())
    ns.kinds.frombytes(columns.kinds.tobytes())
    ns.perms.frombytes(columns.permissions.tobytes())
    ns.layout_of.frombytes(columns.layouts.tobytes())
    ns.mtimes.frombytes(columns.mtimes.tobytes())
    ns.atimes.frombytes(columns.atimes.tobytes())
    _append_blocks(ns, columns.block_counts, columns.blocks)
    acls: list[object] = [None] * len(parents)
    for entries, positions in columns.acls:
        if entries:
            ns.stored_names.add(names_in_acl(entries))
            for position in positions:
                acls[position] = entries
    ns.acls.fill_slots(first, acls)
    if columns.keys:
        ns.stored_names.add([(XATTR, KEY_XATTR)])
        ns.xattrs.fill_slots(first, list(map(columns.keys.get, range(len(parents)))))
    for position, xattrs in columns.xattrs.items():
        set_xattrs(ns, first + position, xattrs)


def _append_blocks(ns: Namespace, counts: Integers, blocks: Integers) -> None:
    own = np.zeros((len(counts), 3), np.int64)
    own[counts > 0] = blocks.take(np.cumsum(counts)[counts > 0] - 1, axis=0)
    is_pooled = (counts > 1) | (own[:, 0] == MANY_BLOCKS)
    sizes = counts[is_pooled]
    capacities = np.where(sizes <= EXACT_CAPACITY_MAX, sizes, 1 << np.frexp(sizes - 1)[1])
    starts = np.cumsum(capacities) - capacities
    pool = np.zeros((capacities.sum(), 3), np.int64)
    pool[ranges(starts, sizes)] = blocks.compress(np.repeat(is_pooled, counts), axis=0)
    ids, stamps, lengths = own.T
    ids[is_pooled], lengths[is_pooled] = MANY_BLOCKS, sizes
    stamps[is_pooled] = starts + len(ns.blocks.pool) // 3
    ns.blocks.pool.frombytes(pool.tobytes())
    ns.blocks.add_rows(ids.tobytes(), stamps.tobytes(), lengths.tobytes(), 0)
