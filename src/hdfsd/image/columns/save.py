"""Core. Encodes the inodes of a large namespace in batches, and ordinary inodes straight from their
columns.

The result is the same, byte by byte, as if `image.inodes` had encoded each inode.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from itertools import islice, pairwise
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from hdfsd import __version__
from hdfsd.image import saved_snapshots
from hdfsd.image.columns import inode_tags as tags
from hdfsd.image.columns.decode import VARINT_BITS, Numbers
from hdfsd.image.columns.encode import (
    Field,
    compose,
    constant,
    fixed64,
    message,
    one_of,
    only,
    size_of,
    varint,
)
from hdfsd.image.inodes import InodePacker
from hdfsd.namespace.state.file_blocks import NO_BLOCK
from hdfsd.namespace.state.inode import BATCH_ROWS, DIRECTORY, FILE, FREE
from hdfsd.namespace.state.inode_columns import indexed_rows
from hdfsd.namespace.state.tree import Namespace

Rows = NDArray[np.int64]
_ROW_BY_ROW = __version__ == "0.4.0"
"""Whether a running NameNode of 0.4.0 has imported this module after an upgrade in place. Its
other modules do not fit the columns here, so it encodes each inode itself."""


def saved_rows(ns: Namespace) -> Iterator[Rows]:
    """Yields the rows of `saved_snapshots.all_rows` in batches."""
    if not ns.detached and not ns.snapshots.deleted_inodes and not _ROW_BY_ROW:
        yield from indexed_rows(ns)
        return
    rows = saved_snapshots.all_rows(ns)
    while (batch := np.fromiter(islice(rows, BATCH_ROWS), np.int64)).size:
        yield batch


def saved_directories(ns: Namespace) -> Iterator[int]:
    """Yields the directories among the saved rows."""
    for rows in saved_rows(ns):
        yield from rows[np.frombuffer(ns.kinds, np.uint8)[rows] == DIRECTORY].tolist()


class _Access(NamedTuple):
    """The different combinations of permission and ACL in a batch of inodes."""

    permissions: Numbers
    acls: list[bytes]
    """The encoded ACL of each combination. It is empty for a combination without an ACL."""
    chosen: Rows
    """The index of each inode's combination. It is meaningless for inodes that are not ordinary."""

    def permission_fields(self, tag: int) -> list[Field]:
        return fixed64(tag, self.permissions[self.chosen])

    def acl_fields(self, tag: int) -> list[Field]:
        if not any(self.acls):
            return []
        content = one_of(self.acls, self.chosen)
        return only(size_of(content) > 0, message(tag, content))


class InodeEncoder:
    """Encodes rows of a namespace that does not change meanwhile."""

    def __init__(
        self,
        namespace: Namespace,
        packer: InodePacker,
        encode: Callable[[int], bytes],
    ) -> None:
        """Prepares the columns. `encode` returns the record of a single row. Both `encode` and
        `packer` assign numbers to names when they first see them, so they are called in the order
        of the inodes."""
        self._ns = ns = namespace
        self._packer = packer
        self._encode = encode
        self._others = np.zeros(len(ns.ids), np.bool_)
        """Rows that are not ordinary."""
        for rows in (ns.open_files, ns.xattrs, ns.quotas):
            self._others[list(rows)] = True
        self._others[list(ns.snapshots.deleted_inodes.values())] = True
        self._replications = _numbers(layout.replication for layout in ns.layouts)
        self._block_sizes = _numbers(layout.block_size for layout in ns.layouts)
        self._policies = _numbers(layout.storage_policy_id for layout in ns.layouts)
        self._ec_policies = _numbers(layout.ec_policy_id for layout in ns.layouts)

    def records(self) -> Iterator[bytes]:
        """Yields the records of all inodes by ascending id, many in each piece."""
        for batch in saved_rows(self._ns):
            yield from map(self._encode, batch.tolist()) if _ROW_BY_ROW else self._batch(batch)

    def _batch(self, rows: Rows) -> Iterator[bytes]:
        kinds = self._kinds(rows)
        access, alone = self._in_order(rows, kinds)
        encoded: dict[int, tuple[bytes, Rows]] = {}
        for kind, encode in ((FILE, self._files), (DIRECTORY, self._directories)):
            chosen = kinds == kind
            data, sizes = encode(rows[chosen], access._replace(chosen=access.chosen[chosen]))
            encoded[kind] = data, np.append(0, np.cumsum(sizes))
        encoded[FREE] = b"".join(alone), np.cumsum([0, *map(len, alone)])
        taken = dict.fromkeys(encoded, 0)
        bounds = [*np.flatnonzero(np.diff(kinds, prepend=255)).tolist(), len(kinds)]
        for start, end in pairwise(bounds):
            kind = int(kinds[start])
            data, ends = encoded[kind]
            first = taken[kind]
            taken[kind] = last = first + end - start
            yield data[ends[first] : ends[last]]

    def _kinds(self, rows: Rows) -> NDArray[np.uint8]:
        """Returns FILE or DIRECTORY for each ordinary inode, and FREE for the others."""
        ns = self._ns
        kinds = np.frombuffer(ns.kinds, np.uint8)[rows]
        fits = (kinds == FILE) | (kinds == DIRECTORY)
        fits &= ~self._others[rows]
        for column in (ns.ids, ns.mtimes, ns.atimes):
            fits &= _is_small(np.frombuffer(column, np.uint64)[rows])
        is_file = kinds == FILE
        layouts = np.frombuffer(ns.layout_of, np.uint32)[rows]
        for column in (ns.blocks.ids, ns.blocks.stamps, ns.blocks.lengths):
            fits &= ~is_file | _is_small(np.frombuffer(column, np.uint64)[rows])
        if len(ns.layouts):
            fits &= ~is_file | _is_small(self._block_sizes[layouts * is_file])
            fits &= ~is_file | (self._ec_policies[layouts * is_file] == 0)
        return np.where(fits, kinds, FREE).astype(np.uint8)

    def _in_order(self, rows: Rows, kinds: NDArray[np.uint8]) -> tuple[_Access, list[bytes]]:
        """Returns the permission and the ACL of each ordinary inode, and the records of all
        others."""
        ns, ordinary = self._ns, np.flatnonzero(kinds != FREE)
        _, first, places = np.unique(
            self._access_codes(rows[ordinary]), return_index=True, return_inverse=True
        )
        uses = [(int(ordinary[at]), number) for number, at in enumerate(first.tolist())]
        uses += [(at, -1) for at in np.flatnonzero(kinds == FREE).tolist()]
        packed, acls, alone = [0] * len(first), [b""] * len(first), []
        for at, number in sorted(uses):
            row = int(rows[at])
            if number < 0:
                alone.append(self._encode(row))
                continue
            packed[number] = self._packer.permission(ns.perms[row])
            if entries := ns.acls.get(row):
                acls[number] = self._packer.acl(entries)
        chosen = np.zeros(len(rows), np.int64)
        chosen[ordinary] = places
        return _Access(_numbers(packed), acls, chosen), alone

    def _access_codes(self, rows: Rows) -> Rows:
        """Returns a code for each row. Rows with equal codes have the same permission and ACL."""
        codes = np.frombuffer(self._ns.perms, np.uint32)[rows].astype(np.int64)
        if self._ns.acls:
            # Most equal ACLs are one object, and identities compare much faster than entries.
            identities = _numbers(map(id, map(self._ns.acls.get, rows.tolist())))
            codes |= np.unique(identities, return_inverse=True)[1].astype(np.int64) << 32
        return codes

    def _files(self, rows: Rows, access: _Access) -> tuple[bytes, NDArray[np.int64]]:
        ns, count = self._ns, len(rows)
        layouts = np.frombuffer(ns.layout_of, np.uint32)[rows]
        block_ids = np.frombuffer(ns.blocks.ids, np.uint64)[rows]
        block = [
            varint(tags.BLOCK_ID, block_ids),
            varint(tags.BLOCK_STAMP, np.frombuffer(ns.blocks.stamps, np.uint64)[rows]),
            varint(tags.BLOCK_LENGTH, np.frombuffer(ns.blocks.lengths, np.uint64)[rows]),
        ]
        data = [
            varint(tags.FILE_REPLICATION, self._replications[layouts]),
            varint(tags.FILE_MTIME, np.frombuffer(ns.mtimes, np.uint64)[rows]),
            varint(tags.FILE_ATIME, np.frombuffer(ns.atimes, np.uint64)[rows]),
            varint(tags.FILE_BLOCK_SIZE, self._block_sizes[layouts]),
            *access.permission_fields(tags.FILE_PERMISSION),
            *only(block_ids != NO_BLOCK, message(tags.FILE_BLOCK, block)),
            *access.acl_fields(tags.FILE_ACL),
            varint(tags.FILE_POLICY, self._policies[layouts]),
            *constant(count, tags.FILE_CONTIGUOUS),
        ]
        return self._named(tags.FILE_TYPE, rows, message(tags.FILE, data))

    def _directories(self, rows: Rows, access: _Access) -> tuple[bytes, NDArray[np.int64]]:
        data = [
            varint(tags.DIRECTORY_MTIME, np.frombuffer(self._ns.mtimes, np.uint64)[rows]),
            *constant(len(rows), tags.DIRECTORY_NO_QUOTAS),
            *access.permission_fields(tags.DIRECTORY_PERMISSION),
            *access.acl_fields(tags.DIRECTORY_ACL),
        ]
        return self._named(tags.DIRECTORY_TYPE, rows, message(tags.DIRECTORY, data))

    def _named(self, kind: bytes, rows: Rows, data: list[Field]) -> tuple[bytes, NDArray[np.int64]]:
        """Builds whole records from the type, id, name and data of each inode."""
        if not len(rows):
            return b"", np.zeros(0, np.int64)
        names = [self._ns.names[row] for row in rows.tolist()]
        before = [
            *constant(len(rows), kind),
            varint(tags.ID, np.frombuffer(self._ns.ids, np.uint64)[rows]),
            varint(tags.NAME, _numbers(map(len, names))),
        ]
        return compose(before, names, data)


def _numbers(values: Iterable[int]) -> Numbers:
    return np.fromiter(values, np.uint64)


def _is_small(values: Numbers) -> NDArray[np.bool_]:
    """Returns whether each number fits into a varint field of `encode`. Negative numbers count as
    large."""
    small: NDArray[np.bool_] = values >> np.uint64(VARINT_BITS) == 0
    return small
