"""Core. Decodes ordinary files and directories of an image many at a time.

`inode_tags` defines which inodes are ordinary. All other inodes are left to `image.inodes`.
"""

from __future__ import annotations

import numpy as np

from hdfsd.image.columns import inode_tags as tags
from hdfsd.image.columns.decode import Cursors, Positions
from hdfsd.namespace.state.file_blocks import MANY_BLOCKS, NO_BLOCK
from hdfsd.namespace.state.inode import DIRECTORY, FILE, FREE

REPLICATION_BITS, POLICY_BITS = np.uint64(16), np.uint64(8)
"""The widths of the replication and of the ids of policies. A file with a larger value is not
ordinary."""


class PlainInodes:
    """A column for each field, with an entry for each message. A missing field is 0, or has equal
    bounds in the data. Permissions are packed as in the image."""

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
        self.blocks: Positions = np.zeros((0, 3), np.int64)
        """The id, generation stamp and length of all blocks, in order."""
        self.block_owners: Positions = np.zeros(0, np.int64)
        """The index of each block's message."""


def decode(data: bytes, starts: Positions, ends: Positions) -> PlainInodes:
    """Decodes the messages of consecutive inodes, given their bounds in `data`."""
    cursors = Cursors(data, starts, ends)
    found = PlainInodes(cursors)
    cursors.fits &= found.name_ends > found.name_starts
    for kind, read in ((FILE, _read_files), (DIRECTORY, _read_directories)):
        if len(indexes := np.flatnonzero((found.types == kind) & cursors.fits)):
            read(cursors.some(indexes), indexes, found)
    return found


def decode_file_diffs(
    data: bytes, starts: Positions, ends: Positions
) -> tuple[Positions, Positions, PlainInodes]:
    """Returns the snapshot id, the file's size and the attributes in each diff. An ordinary diff
    has attributes and no blocks, and therefore the same tags as the message of a file."""
    cursors = Cursors(data, starts, ends)
    found = PlainInodes(cursors)
    _read_files(cursors, np.arange(len(starts)), found)
    return found.types.astype(np.int64), found.ids.astype(np.int64), found


def _read_files(files: Cursors, at: Positions, found: PlainInodes) -> None:
    files.fits &= files.enter(tags.FILE) == files.ends
    replications = files.optional(tags.FILE_REPLICATION)
    found.mtimes[at] = files.varint(tags.FILE_MTIME)
    found.atimes[at] = files.varint(tags.FILE_ATIME)
    found.block_sizes[at] = files.varint(tags.FILE_BLOCK_SIZE)
    found.permissions[at] = files.fixed64(tags.FILE_PERMISSION)
    _read_blocks(files, at, found)
    found.acl_starts[at], found.acl_ends[at] = files.optional_text(tags.FILE_ACL)
    found.xattr_starts[at], found.xattr_ends[at] = files.optional_text(tags.FILE_XATTRS)
    found.policies[at] = policies = files.optional(tags.FILE_POLICY)
    block_types = files.optional(tags.FILE_BLOCK_TYPE)
    found.ec_policies[at] = ec_policies = files.optional(tags.FILE_EC_POLICY)
    found.replications[at] = np.where(ec_policies, 1, replications)
    files.fits &= block_types == (ec_policies != 0)
    files.fits &= replications >> REPLICATION_BITS == 0
    files.fits &= (policies | ec_policies) >> POLICY_BITS == 0
    found.kinds[at[files.finished()]] = FILE


def _read_blocks(files: Cursors, at: Positions, found: PlainInodes) -> None:
    """Reads all blocks. The length that marks a deleted block is too large to fit."""
    owners, blocks = files.repeated(tags.FILE_BLOCK)
    ids = blocks.long(tags.BLOCK_ID).view(np.int64)
    rest = [blocks.varint(tag).view(np.int64) for tag in (tags.BLOCK_STAMP, tags.BLOCK_LENGTH)]
    files.fits[owners[~blocks.finished() | (ids == NO_BLOCK) | (ids == MANY_BLOCKS)]] = False
    found.blocks, found.block_owners = np.column_stack((ids, *rest)), at[owners]


def _read_directories(read: Cursors, at: Positions, found: PlainInodes) -> None:
    read.fits &= read.enter(tags.DIRECTORY) == read.ends
    found.mtimes[at] = read.varint(tags.DIRECTORY_MTIME)
    read.expect(tags.DIRECTORY_NO_QUOTAS)
    found.permissions[at] = read.fixed64(tags.DIRECTORY_PERMISSION)
    found.acl_starts[at], found.acl_ends[at] = read.optional_text(tags.DIRECTORY_ACL)
    found.xattr_starts[at], found.xattr_ends[at] = read.optional_text(tags.DIRECTORY_XATTRS)
    found.kinds[at[read.finished()]] = DIRECTORY
