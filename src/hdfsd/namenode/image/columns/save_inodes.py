"""Core. Encodes the inodes, children and file diffs of a large namespace from its columns.

The result is the same, byte by byte, as if each record had been encoded by itself.
"""

from __future__ import annotations

from array import array
from collections.abc import Callable, Iterator
from itertools import chain, repeat
from typing import Any

import numpy as np
from numpy.typing import NDArray

from hdfsd.base.containers.name_column import names_of
from hdfsd.namenode.image import saved_snapshots
from hdfsd.namenode.image.columns import inode_tags as tags
from hdfsd.namenode.image.columns.encode import (
    Field,
    Part,
    Text,
    constant,
    delimited,
    fixed64,
    joined,
    long,
    message,
    number,
    one_of,
    only,
    optional_message,
    spread,
    text,
)
from hdfsd.namenode.image.inodes import InodePacker
from hdfsd.namenode.namespace.state.inode_columns import (
    Flags,
    Integers,
    block_counts,
    blocks_of,
    indexed_rows,
    layout_columns,
    marked,
    sums,
)
from hdfsd.namenode.namespace.state.settled_files import SettledFiles, versions_of
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FILE
from hdfsd.namenode.namespace.state.tree import Namespace

Encode = Callable[[int], bytes]
"""A function that returns the records of a single row, for the rows that are not ordinary."""


def _saved_rows(ns: Namespace) -> Integers:
    """Works like `saved_snapshots.all_rows`."""
    if ns.detached:
        return np.fromiter(saved_snapshots.all_rows(ns), np.int64)
    deleted = np.fromiter(ns.snapshots.deleted_inodes.values(), np.int64)
    rows = np.concatenate((*indexed_rows(ns), deleted))
    return rows[np.argsort(np.asarray(ns.ids)[rows], kind="stable")] if len(deleted) else rows


class _Attributes:
    """The encoded permissions, ACLs and xattrs of a batch, and its records that are not ordinary.
    Names get their numbers at their first use, so all of these are encoded in the batch's order."""

    def __init__(
        self, ns: Namespace, packer: InodePacker, rows: Integers, alone: Flags, encode: Encode
    ) -> None:
        listed, codes = rows.tolist(), np.asarray(ns.perms)[rows].astype(np.int64)
        self._keys = np.full(len(rows), b"", object)
        if ns.acls:
            codes = codes * len(rows) + _identities(ns.acls.slots_of(listed))
        if ns.xattrs:
            slots = ns.xattrs.slots_of(listed)
            is_key = np.fromiter(map(isinstance, slots, repeat(bytes)), np.bool_)
            self._keys[is_key] = np.fromiter(slots, object)[is_key]
            codes = codes * (len(rows) + 1) + np.where(is_key, len(rows), _identities(slots))
        codes[alone] = -1 - np.flatnonzero(alone)
        _, first, self._chosen = np.unique(codes, return_index=True, return_inverse=True)
        self._permissions = np.zeros(len(first), np.uint64)
        self._acls, self._xattrs = [b""] * len(first), [b""] * len(first)
        self._key_name, records = b"", []
        for at in np.sort(first).tolist():
            row, choice = listed[at], self._chosen[at]
            if alone[at]:
                records.append(encode(row))
                continue
            self._permissions[choice] = packer.permission(ns.perms[row])
            if entries := ns.acls.get(row):
                self._acls[choice] = packer.acl(entries)
            if self._keys[at]:
                self._key_name = packer.xattr_name(ns.xattrs[row][0])
            elif xattrs := ns.xattrs.get(row):
                self._xattrs[choice] = packer.xattrs(xattrs)
        self.others = text(records).spread(alone)

    def permission(self, tag: int, among: Flags) -> list[Field]:
        return fixed64(tag, self._permissions[self._chosen[among]])

    def acl(self, tag: int, among: Flags) -> list[Part]:
        return optional_message(tag, one_of(self._acls, self._chosen[among]))

    def xattrs(self, tag: int, among: Flags) -> list[Part]:
        parts = one_of(self._xattrs, self._chosen[among])
        if self._key_name:
            has_key = (keys := self._keys[among]).astype(np.bool_)
            values = text(keys[has_key].tolist())
            name = constant(len(values.sizes), self._key_name)
            key = message(tags.XATTR, [*name, *message(tags.XATTR_VALUE, [values])])
            parts.append(joined(key).spread(has_key))
        return optional_message(tag, parts)


def _identities(values: list[Any]) -> Integers:
    """Numbers the different objects. Most equal values are one object."""
    return np.unique(np.fromiter(map(id, values), np.int64), return_inverse=True)[1]


class ColumnSaver:
    """Encodes a namespace that does not change meanwhile. Each yielded piece has many records."""

    def __init__(self, ns: Namespace, packer: InodePacker) -> None:
        self._ns, self._packer = ns, packer
        self._rows, self._files = _saved_rows(ns), SettledFiles(ns)
        self._kinds, self._layouts = np.array(ns.kinds), layout_columns(ns)

    def _batches(self, rows: Integers) -> Iterator[Integers]:
        """Divides rows into batches, which are shorter if their files are long."""
        for start in range(0, len(rows), size := self._ns.sizes.batch_rows):
            batch = rows[start : start + size]
            counts = block_counts(self._ns, self._files.states[batch].astype(np.int64))
            yield from (batch[part] for part in _parts(self._ns, counts))

    def inodes(self, encode: Encode) -> Iterator[bytes]:
        """Yields the records of INODE after its head."""
        ns, files = self._ns, self._files
        is_alone = marked(ns, chain(ns.open_files, ns.quotas, ns.symlinks))
        is_alone |= files.is_deleted & ~files.is_settled
        for rows in self._batches(self._rows):
            alone, kinds = is_alone[rows], self._kinds[rows]
            states = np.where(alone, rows, files.states[rows])
            attributes = _Attributes(ns, self._packer, states, alone, encode)
            is_file, is_directory = (kinds == FILE) & ~alone, (kinds == DIRECTORY) & ~alone
            file = self._file(states, attributes, is_file, [self._blocks(states[is_file])])
            directory = self._directory(states, attributes, is_directory)
            head = self._head(kinds[~alone], np.asarray(ns.ids)[rows[~alone]], rows[~alone])
            parts = [*spread(~alone, head), *spread(is_file, file), directory]
            yield joined([*delimited(parts), attributes.others]).data

    def _head(self, first: NDArray[Any], second: Integers, rows: Integers) -> list[Part]:
        """Encodes the two numbers and the name with which inodes and file diffs begin."""
        names = text(names_of(self._ns.names, rows.tolist()))
        return [*long(tags.TYPE, first), *long(tags.ID, second), *message(tags.NAME, [names])]

    def _blocks(self, rows: Integers) -> Text:
        counts, blocks = blocks_of(self._ns, rows)
        fields = map(long, (tags.BLOCK_ID, tags.BLOCK_STAMP, tags.BLOCK_LENGTH), blocks.T)
        data, sizes = joined(message(tags.FILE_BLOCK, list(chain.from_iterable(fields))))
        return Text(data, sums(sizes, counts))

    def _file(
        self, batch: Integers, attributes: _Attributes, among: Flags, blocks: list[Part]
    ) -> list[Part]:
        ns, rows = self._ns, batch[among]
        layouts = np.asarray(ns.layout_of)[rows]
        replications, block_sizes, policies, ec_policies = (c[layouts] for c in self._layouts)
        is_striped = ec_policies != 0
        fields = [
            *only(~is_striped, long(tags.FILE_REPLICATION, replications)),
            *long(tags.FILE_MTIME, np.asarray(ns.mtimes)[rows]),
            *long(tags.FILE_ATIME, np.asarray(ns.atimes)[rows]),
            *long(tags.FILE_BLOCK_SIZE, block_sizes),
            *attributes.permission(tags.FILE_PERMISSION, among),
            *blocks,
            *attributes.acl(tags.FILE_ACL, among),
            *attributes.xattrs(tags.FILE_XATTRS, among),
            *long(tags.FILE_POLICY, policies),
            *long(tags.FILE_BLOCK_TYPE, is_striped),
            *only(is_striped, long(tags.FILE_EC_POLICY, ec_policies)),
        ]
        return message(tags.FILE, fields)

    def _directory(self, batch: Integers, attributes: _Attributes, among: Flags) -> Text:
        rows = batch[among]
        fields = [
            *long(tags.DIRECTORY_MTIME, np.asarray(self._ns.mtimes)[rows]),
            *constant(len(rows), tags.DIRECTORY_NO_QUOTAS),
            *attributes.permission(tags.DIRECTORY_PERMISSION, among),
            *attributes.acl(tags.DIRECTORY_ACL, among),
            *attributes.xattrs(tags.DIRECTORY_XATTRS, among),
        ]
        return joined(message(tags.DIRECTORY, fields)).spread(among)

    def children(self, encode: Encode) -> Iterator[bytes]:
        """Yields the records of INODE_DIR."""
        ns, is_deleted = self._ns, self._files.is_deleted
        is_renamed = marked(ns, chain(ns.snapshots.renamed_from, ns.snapshots.renamed_to))
        is_listed = (self._kinds == DIRECTORY) & (marked(ns, ns.children.rows) | is_deleted)
        directories = self._rows[is_listed[self._rows]]
        all_lists = list(map(ns.children.rows.get, directories.tolist(), repeat(array("i"))))
        all_counts = np.fromiter(map(len, all_lists), np.int64)
        for part in _parts(self._ns, all_counts + 1):
            rows, counts = directories[part], all_counts[part]
            children = np.frombuffer(b"".join(all_lists[part]), np.int32)
            alone = is_deleted[rows] | (sums(is_renamed[children], counts) > 0)
            data, sizes = joined(number(np.asarray(ns.ids)[children[np.repeat(~alone, counts)]]))
            entry = [
                *long(tags.ENTRY_PARENT, np.asarray(ns.ids)[rows[~alone]]),
                *message(tags.ENTRY_CHILDREN, [Text(data, sums(sizes, counts[~alone]))]),
            ]
            others = text(list(map(encode, rows[alone].tolist()))).spread(alone)
            yield joined([*spread(~alone, delimited(entry)), others]).data

    def with_history(self, kind: int) -> Integers:
        """Returns the saved rows of a kind that may have an entry in SNAPSHOT_DIFF."""
        snapshots = self._ns.snapshots
        has_history = marked(self._ns, chain(snapshots.renamed_from, snapshots.directories))
        has_history[self._files.versioned] = True
        rows: Integers = self._rows[(has_history & (self._kinds == kind))[self._rows]]
        return rows

    def file_diffs(self, encode: Encode) -> Iterator[bytes]:
        """Yields the records of files in SNAPSHOT_DIFF."""
        ns, files = self._ns, self._files
        for batch in self._batches(self.with_history(FILE)):
            settled = files.is_settled[batch]
            counts, snapshot_ids, copies = (c[::-1] for c in versions_of(ns, batch[settled][::-1]))
            # The only version of a deleted file is its last state, which needs no diff.
            has_diffs = (counts > 1) | ~files.is_deleted[batch[settled]]
            snapshot_ids, copies = (c[np.repeat(has_diffs, counts)] for c in (snapshot_ids, copies))
            pieces = np.ones(len(batch), np.int64)
            pieces[settled] = counts = counts * has_diffs
            states, ordinary = np.repeat(batch, pieces), np.repeat(settled, pieces)
            rows, states[ordinary] = states[ordinary], copies
            attributes = _Attributes(ns, self._packer, states, ~ordinary, encode)
            entry = [
                *constant(len(rows), tags.DIFFS_OF_FILE),
                *long(tags.ID, np.asarray(ns.ids)[rows]),
                *long(tags.DIFFS_COUNT, np.repeat(counts, counts)),
            ]
            counts, blocks = blocks_of(ns, copies)
            diff = self._head(snapshot_ids, sums(blocks[:, 2], counts), rows)
            diff += self._file(states, attributes, ordinary, [])
            is_first = np.diff(rows, prepend=-1) != 0
            parts = [*delimited(only(is_first, entry)), *delimited(diff)]
            yield joined([*spread(ordinary, parts), attributes.others]).data


def _parts(ns: Namespace, weights: Integers) -> Iterator[slice]:
    """Divides items into runs of a similar weight, which bounds the memory for encoding them."""
    runs = np.cumsum(weights) // (4 * ns.sizes.batch_rows)
    starts = np.flatnonzero(np.diff(runs, prepend=-1)).tolist()
    return map(slice, starts, [*starts[1:], None])
