"""Core. Decodes ordinary files and directories of an image many at a time.

The loader, `hdfsd usage` and `oiv` all use this decoder. `inode_tags` defines which inodes are
ordinary. The caller parses each other inode by itself.
"""

from __future__ import annotations

import numpy as np

from hdfsd.namenode.image.columns import inode_tags as tags
from hdfsd.namenode.image.columns.decode import Cursors, Positions
from hdfsd.namenode.namespace.state.inode_columns import Flags
from hdfsd.namenode.namespace.state.tables.file_blocks import MANY_BLOCKS, NO_BLOCK
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FILE, FREE

REPLICATION_BITS, POLICY_BITS = np.uint64(16), np.uint64(8)
"""The widths of the replication and of the ids of policies. A file with a larger value is not
ordinary."""


class PlainInodes:
    """The decoded inodes, with a column for each field and a row for each message.

    Names, ACLs and xattrs stay encoded: the name in row 3 is `data[name_starts[3]:name_ends[3]]`.
    A missing text is empty, and a missing number is 0. Permissions are packed as in the image.
    """

    def __init__(self, cursors: Cursors) -> None:
        """Reads the fields up to the name."""
        count = len(cursors.at)
        self.kinds = np.full(count, FREE, np.uint8)
        """FREE marks a message that is not ordinary, whose other values are meaningless."""
        self.types, self.ids = cursors.varint(tags.TYPE), cursors.varint(tags.ID)
        self.name_starts, self.name_ends = cursors.text(tags.NAME)
        self.acl_starts, self.acl_ends = np.zeros((2, count), np.int64)
        self.xattr_starts, self.xattr_ends = np.zeros((2, count), np.int64)
        self.permissions, self.mtimes, self.atimes = np.zeros((3, count), np.uint64)
        self.replications, self.block_sizes = np.zeros((2, count), np.uint64)
        self.policies, self.ec_policies = np.zeros((2, count), np.uint64)
        self.name_quotas, self.space_quotas = np.zeros((2, count), np.uint64)
        """The quotas of directories, if `decode` was asked for them."""
        self.blocks: Positions = np.zeros((0, 3), np.int64)
        """The id, generation stamp and length of all blocks, in order."""
        self.block_owners: Positions = np.zeros(0, np.int64)
        """The index of each block's message."""

    def has_acl(self) -> Flags:
        return self.acl_ends > self.acl_starts

    def has_xattrs(self) -> Flags:
        return self.xattr_ends > self.xattr_starts

    def block_totals(self) -> tuple[Positions, Positions]:
        """Returns the number of blocks of each inode, and the sum of their lengths."""
        lengths = np.zeros(len(self.ids), np.int64)
        np.add.at(lengths, self.block_owners, self.blocks[:, 2])
        return np.bincount(self.block_owners, minlength=len(lengths)), lengths


def decode(
    data: bytes,
    starts: Positions,
    ends: Positions,
    *,
    blocks_max: int | None = None,
    with_quotas: bool = False,
) -> PlainInodes:
    """Decodes the messages of consecutive inodes, given their bounds in `data`. A file with more
    than `blocks_max` blocks is left to the caller. So is a directory with a quota on names or
    space, unless `with_quotas` is set."""
    cursors = Cursors(data, starts, ends)
    found = PlainInodes(cursors)
    cursors.fits &= found.name_ends > found.name_starts
    if len(at := np.flatnonzero((found.types == FILE) & cursors.fits)):
        _read_files(cursors.some(at), at, found, blocks_max)
    if len(at := np.flatnonzero((found.types == DIRECTORY) & cursors.fits)):
        _read_directories(cursors.some(at), at, found, with_quotas)
    return found


def decode_file_diffs(
    data: bytes, starts: Positions, ends: Positions
) -> tuple[Positions, Positions, PlainInodes]:
    """Returns the snapshot id, the file's size and the attributes in each diff. An ordinary diff
    has attributes and no blocks, and therefore the same tags as the message of a file."""
    cursors = Cursors(data, starts, ends)
    found = PlainInodes(cursors)
    _read_files(cursors, np.arange(len(starts)), found, None)
    return found.types.astype(np.int64), found.ids.astype(np.int64), found


def _read_files(files: Cursors, at: Positions, found: PlainInodes, blocks_max: int | None) -> None:
    files.fits &= files.enter(tags.FILE) == files.ends
    found.replications[at] = replications = files.optional(tags.FILE_REPLICATION)
    found.mtimes[at] = files.varint(tags.FILE_MTIME)
    found.atimes[at] = files.varint(tags.FILE_ATIME)
    found.block_sizes[at] = files.varint(tags.FILE_BLOCK_SIZE)
    found.permissions[at] = files.fixed64(tags.FILE_PERMISSION)
    _read_blocks(files, at, found, blocks_max)
    found.acl_starts[at], found.acl_ends[at] = files.optional_text(tags.FILE_ACL)
    found.xattr_starts[at], found.xattr_ends[at] = files.optional_text(tags.FILE_XATTRS)
    found.policies[at] = policies = files.optional(tags.FILE_POLICY)
    block_types = files.optional(tags.FILE_BLOCK_TYPE)
    found.ec_policies[at] = ec_policies = files.optional(tags.FILE_EC_POLICY)
    files.fits &= block_types == (ec_policies != 0)
    files.fits &= replications >> REPLICATION_BITS == 0
    files.fits &= (policies | ec_policies) >> POLICY_BITS == 0
    found.kinds[at[files.finished()]] = FILE


def _read_blocks(files: Cursors, at: Positions, found: PlainInodes, blocks_max: int | None) -> None:
    """Reads the blocks of the files. A file with a block that Hadoop has marked as deleted is left
    to the caller, because DELETED_BLOCK_BYTES has more bits than `Cursors.varint` reads."""
    owners, blocks = files.repeated(tags.FILE_BLOCK, blocks_max)
    ids = blocks.long(tags.BLOCK_ID).view(np.int64)
    rest = [blocks.varint(tag).view(np.int64) for tag in (tags.BLOCK_STAMP, tags.BLOCK_LENGTH)]
    files.fits[owners[~blocks.finished() | (ids == NO_BLOCK) | (ids == MANY_BLOCKS)]] = False
    found.blocks, found.block_owners = np.column_stack((ids, *rest)), at[owners]


def _read_directories(read: Cursors, at: Positions, found: PlainInodes, with_quotas: bool) -> None:
    read.fits &= read.enter(tags.DIRECTORY) == read.ends
    found.mtimes[at] = read.varint(tags.DIRECTORY_MTIME)
    if with_quotas:
        found.name_quotas[at] = read.long(tags.DIRECTORY_NAME_QUOTA)
        found.space_quotas[at] = read.long(tags.DIRECTORY_SPACE_QUOTA)
    else:
        read.expect(tags.DIRECTORY_NO_QUOTAS)
    found.permissions[at] = read.fixed64(tags.DIRECTORY_PERMISSION)
    found.acl_starts[at], found.acl_ends[at] = read.optional_text(tags.DIRECTORY_ACL)
    found.xattr_starts[at], found.xattr_ends[at] = read.optional_text(tags.DIRECTORY_XATTRS)
    found.kinds[at[read.finished()]] = DIRECTORY
