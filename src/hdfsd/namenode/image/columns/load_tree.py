"""Core. Loads the lists of children and the diffs of files in a large image as whole columns.

A record that is unusual or contradicts another is left to the caller, which reports or repairs it.
"""

from __future__ import annotations

from array import array
from collections.abc import Iterable, Sequence
from itertools import islice
from operator import lt
from typing import NamedTuple

import numpy as np

from hdfsd.base.containers.name_column import names_of
from hdfsd.base.containers.row_pair_columns import add_to_sets, set_pairs
from hdfsd.namenode.image.columns import inode_tags as tags
from hdfsd.namenode.image.columns.decode import VARINT_BITS, Cursors
from hdfsd.namenode.image.columns.load_inodes import columns_of
from hdfsd.namenode.image.columns.plain_inodes import decode_file_diffs
from hdfsd.namenode.image.inodes import InodeUnpacker
from hdfsd.namenode.image.places import Places
from hdfsd.namenode.image.visibility import Visibility
from hdfsd.namenode.namespace.state import inode_columns
from hdfsd.namenode.namespace.state.inode_columns import Integers, blocks_of, sums
from hdfsd.namenode.namespace.state.tables.children import name_order
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FILE, NO_ROW, ROOT
from hdfsd.namenode.namespace.state.tables.snapshot import CURRENT, Version
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.wire.messages import DecodeError


class FileStates(NamedTuple):
    """The states that snapshots keep of many files.

    The file `rows[i]` has the next `counts[i]` entries of `snapshot_ids` and `copies`, oldest
    first. As tuples, the states would leave 200 bytes each in Python's allocator after the load.
    """

    rows: Integers
    counts: Integers
    snapshot_ids: Integers
    copies: Integers

    def adopt(
        self, ns: Namespace, places: Places, shown: Visibility
    ) -> dict[int, tuple[Version, ...]]:
        """Makes the states of each file its versions, if the file has stayed at one place where the
        snapshot of each state shows it. Returns the states of the other files."""
        rows, counts, ids, copies = self
        owners, are_shown = rows.repeat(counts), []
        answers: dict[object, bool] = {}  # The files of a directory share answers.
        for row, one in zip(owners.tolist(), ids.tolist(), strict=True):
            link = places.only_link(row)
            if (answer := answers.get((link, one))) is None:
                answer = link is not None and shown.newest(shown.of_present(row), one) == one
                answers[link, one] = answer
            are_shown.append(answer)
        fits = sums(np.array(are_shown), counts) == counts
        kept = fits.repeat(counts)
        set_pairs(ns.snapshots.versions, rows[fits], counts[fits], ids[kept], copies[kept])
        add_to_sets(ns.snapshots.rows_by_snapshot, ids[kept], owners[kept])
        left = zip(ids[~kept].tolist(), copies[~kept].tolist(), strict=True)
        others = zip(rows[~fits].tolist(), counts[~fits].tolist(), strict=True)
        return {row: tuple(islice(left, count)) for row, count in others}


class TreeLoader:
    """A loader for the sections INODE_DIR and SNAPSHOT_DIFF. Create it when the namespace has all
    inodes of the image, and before the first snapshot copy is made."""

    def __init__(self, ns: Namespace, unpacker: InodeUnpacker, referred: Iterable[int]) -> None:
        """`referred` has the ids of the inodes that were renamed."""
        self._ns, self._unpacker = ns, unpacker
        self._rows = np.concatenate(list(inode_columns.indexed_rows(ns)), dtype=np.int32)
        self._ids = np.asarray(ns.ids)[self._rows]
        self._is_referred = inode_columns.marked(ns, ns.index.find_all(referred))

    def _rows_of(self, ids: Integers) -> Integers:
        """Returns the row of each id, or NO_ROW."""
        at = np.searchsorted(self._ids[:-1], ids)
        return np.where(self._ids[at] == ids, self._rows[at], NO_ROW).astype(np.int64)

    def children(self, data: bytes, starts: array[int], ends: array[int]) -> list[int] | None:
        """Links the children in entries of INODE_DIR, and returns the indexes of the entries that
        also have references. Returns None, without any change, unless all entries are sound."""
        ns, entries = self._ns, Cursors(data, np.asarray(starts), np.asarray(ends))
        directories = self._rows_of(entries.varint(tags.ENTRY_PARENT).view(np.int64))
        counts, ids = entries.packed(tags.ENTRY_CHILDREN)
        has_references = np.less(*entries.optional_text(tags.ENTRY_REFERENCES))
        rows = self._rows_of(ids.view(np.int64))
        if not (entries.finished().all() and self._can_link(directories, rows)):
            return None
        parents = np.repeat(directories, counts)
        names = names_of(ns.names, rows.tolist())
        is_ascii = all(map(bytes.isascii, names))
        keys = names if is_ascii else list(map(name_order, names))
        ascends = np.frombuffer(bytes(map(lt, keys, islice(keys, 1, None))), np.bool_)
        if not (ascends | (np.diff(parents) != 0)).all():
            return None
        np.asarray(ns.parents)[rows] = parents
        listed, start = array("i", rows.astype(np.int32).tobytes()), 0
        set_all = ns.children.rows.__setitem__ if is_ascii else ns.children.set_all
        for directory, end in zip(directories.tolist(), np.cumsum(counts).tolist(), strict=True):
            if start < end:
                set_all(directory, listed[start:end])
            start = end
        ns.children.forget_search()
        return np.flatnonzero(has_references).tolist()

    def _can_link(self, directories: Integers, rows: Integers) -> bool:
        ns = self._ns
        return bool(
            (directories != NO_ROW).all()
            and (rows > ROOT).all()
            and (np.asarray(ns.kinds)[directories] == DIRECTORY).all()
            and (np.asarray(ns.parents)[rows] == NO_ROW).all()
            and not self._is_referred[rows].any()
            and np.diff(np.sort(directories)).all()
            and np.diff(np.sort(rows)).all()
            and ns.children.rows.keys().isdisjoint(directories.tolist())
        )

    def file_states(
        self,
        data: bytes,
        spans: tuple[array[int], array[int]],
        inode_ids: Sequence[int],
        diff_counts: Sequence[int],
    ) -> tuple[FileStates | None, Sequence[int]]:
        """Creates a snapshot copy for each diff of the files whose diffs are all ordinary. Returns
        the states of these files, and the indexes of the other files in `inode_ids`."""
        ns, counts = self._ns, np.array(diff_counts, np.int64)
        files = self._rows_of(np.array(inode_ids, np.uint64).view(np.int64))
        files[files == NO_ROW] = ROOT  # ROOT is a valid index, and is rejected below as no file.
        starts, ends = np.asarray(spans[0]), np.asarray(spans[1])
        snapshot_ids, sizes, found = decode_file_diffs(data, starts, ends)
        newer = np.roll(snapshot_ids, 1)
        newer[np.cumsum(counts) - counts] = min(ns.snapshots.counter, CURRENT)
        block_counts, blocks = blocks_of(ns, files)
        fits = (found.kinds == FILE) & (snapshot_ids < newer)
        fits &= sizes <= np.repeat(sums(blocks[:, 2], block_counts), counts)
        chosen = np.asarray(ns.kinds)[files] == FILE
        chosen &= sums(fits, counts) == counts
        chosen &= sums(blocks[:, 2] >> VARINT_BITS, block_counts) == 0  # Sums must not overflow.
        if not chosen.any():
            return None, range(len(inode_ids))
        if not chosen.all():
            kept, files, counts = np.repeat(chosen, counts), files[chosen], counts[chosen]
            snapshot_ids, sizes, found = decode_file_diffs(data, starts[kept], ends[kept])
        rows = np.repeat(files, counts)
        try:
            columns = columns_of(data, found, [b""] * len(rows), self._unpacker)
        except KeyError, ValueError, DecodeError:
            return None, range(len(inode_ids))
        columns.ids = np.asarray(ns.ids)[rows]
        columns.block_counts, columns.blocks = _cut(*blocks_of(ns, rows), sizes)
        copies = inode_columns.add_copies(ns, columns, rows)
        states = files, counts, snapshot_ids, np.arange(copies.start, copies.stop)
        return FileStates(*(column[::-1] for column in states)), np.flatnonzero(~chosen).tolist()


def _cut(counts: Integers, blocks: Integers, sizes: Integers) -> tuple[Integers, Integers]:
    """Shortens the blocks of each file to its size: lengths of [100, 100, 50] and a size of 130
    give [100, 30]. The counts and blocks are taken and returned in the form of `blocks_of`."""
    lengths = blocks[:, 2]
    totals = sums(lengths, counts)
    left = np.repeat(np.cumsum(totals) - totals + sizes, counts) - (np.cumsum(lengths) - lengths)
    np.minimum(lengths, left, out=lengths)
    return sums(left > 0, counts), blocks[left > 0]
