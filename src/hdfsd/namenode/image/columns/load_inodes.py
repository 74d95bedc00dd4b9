"""Core. Loads the inodes of a large image in batches, and ordinary inodes as whole columns."""

from __future__ import annotations

from array import array
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from functools import cache

import numpy as np
from numpy.typing import NDArray

from hdfsd.journal.editlog.ops import AclEntry, XAttr
from hdfsd.namenode.image.columns import inode_tags as tags
from hdfsd.namenode.image.columns.decode import Cursors, Numbers, Positions
from hdfsd.namenode.image.columns.plain_inodes import (
    POLICY_BITS,
    REPLICATION_BITS,
    PlainInodes,
    decode,
)
from hdfsd.namenode.image.inodes import InodeUnpacker
from hdfsd.namenode.image.sections import Records
from hdfsd.namenode.namespace.state import inode_columns
from hdfsd.namenode.namespace.state.inode_columns import Flags, InodeColumns
from hdfsd.namenode.namespace.state.tables.inode import FILE, FREE, FileLayout
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.wire.messages import DecodeError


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
    if not starts:
        return range(len(starts))
    found = decode(data, np.asarray(starts, np.int64), np.asarray(ends, np.int64))
    found.kinds[found.ids > last_id] = FREE
    used = found.kinds != FREE
    names = _slices(data, found.name_starts * used, found.name_ends * used)
    if b"/" in b"".join(names):
        return range(len(starts))
    try:
        columns = columns_of(data, found, names, unpacker)
    except KeyError, ValueError, DecodeError:
        return range(len(starts))
    if not inode_columns.restore(namespace, columns):
        return range(len(starts))
    return np.flatnonzero(found.kinds == FREE).tolist()


def _slices(data: bytes, starts: Positions, ends: Positions) -> list[bytes]:
    return [data[start:end] for start, end in zip(starts.tolist(), ends.tolist(), strict=True)]


def columns_of(
    data: bytes, found: PlainInodes, names: list[bytes], unpacker: InodeUnpacker
) -> InodeColumns:
    """Converts decoded inodes to columns. Raises KeyError for an unknown policy or a name that is
    not in the string table, ValueError for an invalid replication, and DecodeError for damaged ACLs
    and xattrs."""
    used = found.kinds != FREE
    used_blocks = used[found.block_owners]
    keys, xattrs = _xattrs(data, found, unpacker)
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
        block_counts=np.bincount(found.block_owners[used_blocks], minlength=len(used)),
        blocks=found.blocks.compress(used_blocks, axis=0),
        acls=_acls(data, found, unpacker),
        keys=keys,
        xattrs=xattrs,
    )


def _acls(
    data: bytes, found: PlainInodes, unpacker: InodeUnpacker
) -> list[tuple[tuple[AclEntry, ...], list[int]]]:
    having = np.flatnonzero((found.kinds != FREE) & found.has_acl())
    starts, ends = found.acl_starts[having].tolist(), found.acl_ends[having].tolist()
    by_message = defaultdict(list)
    for index, start, end in zip(having.tolist(), starts, ends, strict=True):
        by_message[data[start:end]].append(index)
    return [(unpacker.acl(message), indexes) for message, indexes in by_message.items()]


def _xattrs(
    data: bytes, found: PlainInodes, unpacker: InodeUnpacker
) -> tuple[dict[int, bytes], dict[int, tuple[XAttr, ...]]]:
    """Returns two mappings by the inode's index in the batch. The first has the encrypted key of
    each file whose only xattr is that key. The second has the xattrs of all other inodes."""
    having = np.flatnonzero((found.kinds != FREE) & found.has_xattrs())
    if not len(having):
        return {}, {}
    starts, ends = found.xattr_starts[having], found.xattr_ends[having]
    lists = Cursors(data, starts, ends)
    lists.fits &= lists.enter(tags.XATTR) == lists.ends
    names, (value_starts, _) = lists.fixed32(tags.XATTR_NAME), lists.text(tags.XATTR_VALUE)
    is_key = lists.finished() & (value_starts < ends)
    is_key[is_key] = _indexes(names[is_key], unpacker.is_key_name)
    keys = _slices(data, value_starts[is_key], ends[is_key])
    others = map(cache(unpacker.xattrs), _slices(data, starts[~is_key], ends[~is_key]))
    return (
        dict(zip(having[is_key].tolist(), keys, strict=True)),
        dict(zip(having[~is_key].tolist(), others, strict=True)),
    )


def _layouts(found: PlainInodes, files: Flags, unpacker: InodeUnpacker) -> NDArray[np.uint32]:
    parts = (found.replications, found.block_sizes, found.policies, found.ec_policies)
    replications, sizes, policies, ec_policies = columns = [part[files] for part in parts]
    codes = np.unique(sizes, return_inverse=True)[1].astype(np.uint64) << REPLICATION_BITS
    codes = ((codes | replications) << POLICY_BITS | policies) << POLICY_BITS | ec_policies
    _, first, places = np.unique(codes, return_index=True, return_inverse=True)
    layouts = map(FileLayout, *(column[first].tolist() for column in columns))
    return np.array(list(map(unpacker.layout, layouts)), np.uint32)[places]


def _indexes(codes: Numbers, index_of: Callable[[int], int]) -> NDArray[np.uint32]:
    """Maps codes to indexes, calling `index_of` only once for each distinct code."""
    different, places = np.unique(codes, return_inverse=True)
    return np.array([index_of(code) for code in different.tolist()], np.uint32)[places]


def _signed(numbers: Numbers) -> NDArray[np.int64]:
    return numbers.view(np.int64)
