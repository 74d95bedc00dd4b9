"""Inodes converted to messages and back."""

from __future__ import annotations

import pytest

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.ids import Block, BlockId, GenStamp, InodeId
from hdfsd.journal.editlog.ops import AclEntry, XAttr
from hdfsd.namenode.image.inodes import InodePacker, InodeUnpacker, blocks_of
from hdfsd.namenode.image.packing import MASK_BITS, StringNumbers, StringTable
from hdfsd.namenode.namespace.state.tables.inode import (
    DirectoryRow,
    FileLayout,
    FileRow,
    Permission,
    SymlinkRow,
)
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.wire.messages import fsimage as pb
from hdfsd.protocol.wire.messages import hdfs

BLOCKS = (Block(BlockId(5), 100, GenStamp(1001)), Block(BlockId(6), 7, GenStamp(1002)))
ACL = (AclEntry(0, 0, 7, "bob"),)
XATTRS = (XAttr(0, "note", b"v"),)


class Both:
    """A packer, and an unpacker with the packer's string table."""

    def __init__(self) -> None:
        self.ns = Namespace(Limits(), Permission("ann", "staff", 0o755), 0)
        self._strings = StringNumbers()
        self.packer = InodePacker(self.ns, self._strings)

    def unpacker(self) -> InodeUnpacker:
        table = StringTable(MASK_BITS)
        for number, text in self._strings.entries():
            table.add(number, text)
        return InodeUnpacker(self.ns, table)


def a_file(ns: Namespace) -> FileRow:
    layout = ns.intern_layout(FileLayout(3, 128, 7, 0))
    return FileRow(
        InodeId(16390), b"f", 0, layout, 11, 12, BLOCKS, ACL, XATTRS, ("client", "machine")
    )


def test_a_file() -> None:
    both = Both()
    row = a_file(both.ns)
    message = both.packer.inode(row)
    assert both.unpacker().file(message.id, message.name, message.file) == row


def test_a_copy_for_a_snapshot_has_no_blocks() -> None:
    both = Both()
    message = pb.INodeSection.INodeFile()
    both.packer.file(message, a_file(both.ns), with_blocks=False)
    assert not message.blocks
    assert both.unpacker().file(16390, b"f", message) == a_file(both.ns)._replace(blocks=())


def test_a_directory() -> None:
    both = Both()
    row = DirectoryRow(InodeId(16391), b"d", 0, 5, ACL, XATTRS, 12, -1, ((1, 99),))
    message = both.packer.inode(row)
    assert both.unpacker().directory(message.id, message.name, message.directory) == row


def test_a_link() -> None:
    both = Both()
    row = SymlinkRow(InodeId(16392), b"l", 0, 5, 6, b"/target")
    message = both.packer.inode(row)
    assert both.unpacker().symlink(message.id, message.name, message.symlink) == row


def test_permissions_are_numbered_once() -> None:
    both = Both()
    first, second = (both.packer.inode(a_file(both.ns)).file.permission for _ in range(2))
    assert first == second


def test_unknown_strings() -> None:
    both = Both()
    message = both.packer.inode(a_file(both.ns))
    message.file.permission = 9 << 40
    with pytest.raises(KeyError):
        both.unpacker().file(message.id, message.name, message.file)


def test_a_striped_file_needs_a_known_policy() -> None:
    both = Both()
    message = both.packer.inode(a_file(both.ns))
    message.file.blockType = hdfs.STRIPED
    with pytest.raises(ValueError, match="inode 16390 contradicts its policy 0"):
        both.unpacker().file(message.id, message.name, message.file)
    message.file.erasureCodingPolicyID = 64
    with pytest.raises(KeyError, match="erasure coding policy 64"):
        both.unpacker().file(message.id, message.name, message.file)


def test_blocks() -> None:
    message = hdfs.BlockProto(blockId=5, genStamp=1001, numBytes=100)
    assert blocks_of([message]) == BLOCKS[:1]
