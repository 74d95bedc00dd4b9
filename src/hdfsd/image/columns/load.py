"""Core. Loads the inodes of a large image in batches, and ordinary inodes as whole columns."""

from __future__ import annotations

from array import array
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence

import numpy as np
from numpy.typing import NDArray

from hdfsd import __version__
from hdfsd.editlog.ops import AclEntry
from hdfsd.image.columns.decode import Numbers
from hdfsd.image.columns.plain_inodes import POLICY_BITS, REPLICATION_BITS, PlainInodes, decode
from hdfsd.image.inodes import InodeUnpacker
from hdfsd.image.sections import Records
from hdfsd.namespace.state import inode_columns
from hdfsd.namespace.state.inode import FILE, FREE, FileLayout
from hdfsd.namespace.state.inode_columns import InodeColumns
from hdfsd.namespace.state.tree import Namespace
from hdfsd.wire.messages import DecodeError

_DELETED_BYTES = (1 << 63) - 1
"""This repeats `image.inodes.DELETED_BLOCK_BYTES`. A running NameNode of 0.4.0 or 0.5.0 imports
this module after an upgrade in place, and its own modules lack that name."""


def restore_ordinary(
    records: Records, count: int, namespace: Namespace, unpacker: InodeUnpacker, last_id: int
) -> Iterator[None]:
    """Restores the ordinary inodes among the next `count`. Then it yields once for each other
    inode, with `records` positioned there, and the caller must restore that inode. Invalid inodes
    are left to the caller too."""
    first = records.next
    starts, ends = records.skip(count)
    end = records.next
    others = _restore_columns(records.data, starts, ends, namespace, unpacker, last_id)
    for index in others:
        records.seek(ends[index - 1] if index else first)
        yield
    records.seek(end)
    for _ in range(len(starts), count):
        yield


def _restore_columns(
    data: bytes,
    starts: array[int],
    ends: array[int],
    namespace: Namespace,
    unpacker: InodeUnpacker,
    last_id: int,
) -> Sequence[int]:
    """Restores the ordinary inodes, and returns the indexes of the inodes that are left."""
    # A running NameNode of 0.4.0 may import this module after an upgrade in place. Its namespace
    # has different columns, so it must restore each inode itself.
    if not starts or __version__ == "0.4.0":
        return range(len(starts))
    found = decode(data, np.asarray(starts, np.int64), np.asarray(ends, np.int64))
    found.kinds[(found.ids > last_id) | (found.lengths == _DELETED_BYTES)] = FREE
    try:
        columns = _columns(data, found, unpacker)
    except (KeyError, DecodeError):
        return range(len(starts))
    if not inode_columns.restore(namespace, columns):
        return range(len(starts))
    return np.flatnonzero(found.kinds == FREE).tolist()


def _columns(data: bytes, found: PlainInodes, unpacker: InodeUnpacker) -> InodeColumns:
    """Converts decoded inodes to columns. Raises KeyError for an invalid name, or a user or group
    that is not in the string table, and DecodeError for a damaged ACL."""
    used = found.kinds != FREE
    starts, ends = (found.name_starts * used).tolist(), (found.name_ends * used).tolist()
    names = [data[start:end] for start, end in zip(starts, ends, strict=True)]
    if b"/" in b"".join(names):
        raise KeyError("/")
    permissions, layouts = np.zeros((2, len(used)), np.uint32)
    permissions[used] = _indexes(found.permissions[used], unpacker.permission)
    files = found.kinds == FILE
    layouts[files] = _layouts(found, files, unpacker)
    return InodeColumns(
        kinds=found.kinds,
        names=names,
        ids=_signed(found.ids),
        permissions=permissions,
        layouts=layouts,
        mtimes=_signed(found.mtimes),
        atimes=_signed(found.atimes),
        block_ids=_signed(found.block_ids * used),
        stamps=_signed(found.stamps * used),
        lengths=_signed(found.lengths * used),
        acls=_acls(data, found, unpacker),
    )


def _acls(
    data: bytes, found: PlainInodes, unpacker: InodeUnpacker
) -> list[tuple[tuple[AclEntry, ...], list[int]]]:
    having = np.flatnonzero((found.kinds != FREE) & (found.acl_ends > found.acl_starts))
    starts, ends = found.acl_starts[having].tolist(), found.acl_ends[having].tolist()
    by_message = defaultdict(list)
    for index, start, end in zip(having.tolist(), starts, ends, strict=True):
        by_message[data[start:end]].append(index)
    return [(unpacker.acl(message), indexes) for message, indexes in by_message.items()]


def _layouts(
    found: PlainInodes, files: NDArray[np.bool_], unpacker: InodeUnpacker
) -> NDArray[np.uint32]:
    sizes, places = np.unique(found.block_sizes[files], return_inverse=True)
    rest = found.replications[files] << POLICY_BITS | found.policies[files]
    codes = places.astype(np.uint64) << (POLICY_BITS + REPLICATION_BITS) | rest

    def index_of(code: int) -> int:
        replication, policy = divmod(code, 1 << int(POLICY_BITS))
        place, replication = divmod(replication, 1 << int(REPLICATION_BITS))
        return unpacker.layout(FileLayout(replication, int(sizes[place]), policy, 0))

    return _indexes(codes, index_of)


def _indexes(codes: Numbers, index_of: Callable[[int], int]) -> NDArray[np.uint32]:
    """Maps codes to indexes, calling `index_of` only once for each distinct code."""
    different, places = np.unique(codes, return_inverse=True)
    return np.array([index_of(code) for code in different.tolist()], np.uint32)[places]


def _signed(numbers: Numbers) -> NDArray[np.int64]:
    return numbers.view(np.int64)
