"""Core. Converts inodes of the namespace to and from the messages of an image
(FSImageFormatPBINode)."""

from __future__ import annotations

from collections.abc import Iterable

from hdfsd.base.ids import Block, BlockId, GenStamp, InodeId
from hdfsd.base.twins import restated_in
from hdfsd.journal.editlog.ops import XATTR_RAW, AclEntry, XAttr
from hdfsd.namenode.image.packing import StringNumbers, StringTable
from hdfsd.namenode.image.repairs import Repairs
from hdfsd.namenode.image.sections import has_valid_texts
from hdfsd.namenode.namespace.state.tables.inode import (
    KEY_XATTR,
    DirectoryRow,
    FileLayout,
    FileRow,
    SymlinkRow,
)
from hdfsd.namenode.namespace.state.tables.storage_policy import ORDINAL_OF_TYPE, TYPE_OF_ORDINAL
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.wire.integers import UINT64_MAX, int64
from hdfsd.protocol.wire.messages import DecodeError, hdfs
from hdfsd.protocol.wire.messages import fsimage as pb

DELETED_BLOCK_BYTES = (1 << 63) - 1
"""The length with which Hadoop marks a block that it deletes (BlockCommand.NO_ACK). An image has it
if a file or a diff still lists that block."""
_REPLICATION_MAX = (1 << 15) - 1


class InodePacker:
    """Converts records of the namespace to messages. Permissions repeat, so each one is packed only
    once."""

    def __init__(self, namespace: Namespace, strings: StringNumbers) -> None:
        self._namespace = namespace
        self._strings = strings
        self._permissions: dict[int, int] = {}

    @restated_in("namenode.image.columns.save_inodes.ColumnSaver.inodes")
    def inode(self, row: FileRow | DirectoryRow | SymlinkRow) -> pb.INodeSection.INode:
        inode = pb.INodeSection.INode(id=row.inode_id, name=row.name)
        if isinstance(row, FileRow):
            inode.type = pb.INodeSection.INode.FILE
            self.file(inode.file, row)
        elif isinstance(row, DirectoryRow):
            inode.type = pb.INodeSection.INode.DIRECTORY
            self.directory(inode.directory, row)
        else:
            inode.type = pb.INodeSection.INode.SYMLINK
            self._symlink(inode.symlink, row)
        return inode

    @restated_in("namenode.image.columns.save_inodes.ColumnSaver._file")
    def file(
        self, file: pb.INodeSection.INodeFile, row: FileRow, *, with_blocks: bool = True
    ) -> None:
        layout = self._namespace.layouts[row.layout]
        if layout.ec_policy_id:
            file.erasureCodingPolicyID = layout.ec_policy_id
        else:
            file.replication = layout.replication
        file.modificationTime = row.mtime_ms & UINT64_MAX
        file.accessTime = row.atime_ms & UINT64_MAX
        file.preferredBlockSize = layout.block_size
        file.permission = self.permission(row.permission)
        file.storagePolicyID = layout.storage_policy_id
        file.blockType = hdfs.STRIPED if layout.ec_policy_id else hdfs.CONTIGUOUS
        if with_blocks:
            add_blocks(file, row.blocks)
        if row.writer is not None:
            file.fileUC.clientName, file.fileUC.clientMachine = row.writer
        if row.acl:
            file.acl.CopyFrom(self._strings.acl(row.acl))
        if row.xattrs:
            file.xAttrs.CopyFrom(self._strings.xattrs(row.xattrs))

    @restated_in("namenode.image.columns.save_inodes.ColumnSaver._directory")
    def directory(self, directory: pb.INodeSection.INodeDirectory, row: DirectoryRow) -> None:
        directory.modificationTime = row.mtime_ms & UINT64_MAX
        directory.nsQuota = row.namespace_quota & UINT64_MAX
        directory.dsQuota = row.space_quota & UINT64_MAX
        directory.permission = self.permission(row.permission)
        if row.acl:
            directory.acl.CopyFrom(self._strings.acl(row.acl))
        if row.xattrs:
            directory.xAttrs.CopyFrom(self._strings.xattrs(row.xattrs))
        for storage_type, quota in row.type_quotas:
            directory.typeQuotas.quotas.add(
                storageType=TYPE_OF_ORDINAL[storage_type],
                quota=quota,
            )

    def _symlink(self, symlink: pb.INodeSection.INodeSymlink, row: SymlinkRow) -> None:
        symlink.permission = self.permission(row.permission)
        symlink.target = row.target
        symlink.modificationTime = row.mtime_ms & UINT64_MAX
        symlink.accessTime = row.atime_ms & UINT64_MAX

    def permission(self, index: int) -> int:
        """Returns the packed form of a permission, by its index in the namespace."""
        packed = self._permissions.get(index)
        if packed is None:
            packed = self._strings.permission(*self._namespace.permissions[index])
            self._permissions[index] = packed
        return packed

    def acl(self, entries: tuple[AclEntry, ...]) -> bytes:
        """Returns the encoded message of an ACL."""
        return self._strings.acl(entries).SerializeToString()

    def xattrs(self, xattrs: tuple[XAttr, ...]) -> bytes:
        """Returns the encoded message of an inode's xattrs."""
        return self._strings.xattrs(xattrs).SerializeToString()

    def xattr_name(self, xattr: XAttr) -> bytes:
        """Returns the encoded field with the name of an xattr."""
        (message,) = self._strings.xattrs((XAttr(xattr.namespace, xattr.name),)).xAttrs
        return message.SerializeToString()


class InodeUnpacker:
    """Converts messages to records of the namespace. Permissions and layouts are unpacked only
    once.

    Raises KeyError, ValueError or OverflowError for invalid values.
    """

    def __init__(self, namespace: Namespace, strings: StringTable) -> None:
        self._namespace = namespace
        self._strings = strings
        self._permissions: dict[int, int] = {}
        self._layouts: dict[FileLayout, int] = {}

    @restated_in("namenode.image.columns.plain_inodes._read_files")
    def file(self, inode_id: int, name: bytes, file: pb.INodeSection.INodeFile) -> FileRow:
        acl = self._strings.acl(file.acl) if file.HasField("acl") else ()
        xattrs = self._strings.xattrs(file.xAttrs) if file.HasField("xAttrs") else ()
        blocks = blocks_of(file.blocks)
        policy_id = file.erasureCodingPolicyID
        if bool(policy_id) != (file.blockType == hdfs.STRIPED):
            raise ValueError(
                f"the block type of inode {inode_id} contradicts its policy {policy_id}"
            )
        writer = None
        if file.HasField("fileUC"):
            if not has_valid_texts(file.fileUC):
                raise ValueError(f"the writer of inode {inode_id} is not UTF-8")
            writer = (file.fileUC.clientName, file.fileUC.clientMachine)
        layout = FileLayout(
            file.replication, file.preferredBlockSize, file.storagePolicyID, policy_id
        )
        return FileRow(
            InodeId(inode_id),
            name,
            self.permission(file.permission),
            self.layout(layout),
            int64(file.modificationTime),
            int64(file.accessTime),
            blocks,
            acl,
            xattrs,
            writer,
        )

    @restated_in("namenode.image.columns.plain_inodes._read_directories")
    def directory(
        self, inode_id: int, name: bytes, directory: pb.INodeSection.INodeDirectory
    ) -> DirectoryRow:
        return DirectoryRow(
            InodeId(inode_id),
            name,
            self.permission(directory.permission),
            int64(directory.modificationTime),
            self._strings.acl(directory.acl) if directory.HasField("acl") else (),
            self._strings.xattrs(directory.xAttrs) if directory.HasField("xAttrs") else (),
            int64(directory.nsQuota),
            int64(directory.dsQuota),
            tuple(
                (ORDINAL_OF_TYPE[q.storageType], int64(q.quota))
                for q in directory.typeQuotas.quotas
            ),
        )

    def symlink(
        self, inode_id: int, name: bytes, symlink: pb.INodeSection.INodeSymlink
    ) -> SymlinkRow:
        return SymlinkRow(
            InodeId(inode_id),
            name,
            self.permission(symlink.permission),
            int64(symlink.modificationTime),
            int64(symlink.accessTime),
            symlink.target,
        )

    def acl(self, message: bytes) -> tuple[AclEntry, ...]:
        """Returns the entries of an encoded ACL. Raises DecodeError if the message is damaged, and
        KeyError for an unknown user or group."""
        return self._strings.acl(pb.INodeSection.AclFeatureProto.FromString(message))

    def xattrs(self, message: bytes) -> tuple[XAttr, ...]:
        """Returns the xattrs in an encoded message. Raises DecodeError if the message is damaged,
        and KeyError for an unknown name."""
        feature = pb.INodeSection.XAttrFeatureProto.FromString(message)
        if not feature.IsInitialized():
            raise DecodeError("an xattr has no name")
        return self._strings.xattrs(feature)

    def is_key_name(self, packed: int) -> bool:
        """Returns whether this is the name of the xattr with a file's encrypted key."""
        feature = pb.INodeSection.XAttrFeatureProto()
        feature.xAttrs.add(name=packed)
        return self._strings.xattrs(feature) == (XAttr(XATTR_RAW, KEY_XATTR),)

    def layout(self, layout: FileLayout) -> int:
        """Returns the index of a layout in the namespace. A striped file gets the replication 1,
        whatever the image says. Raises KeyError for an unknown erasure coding policy, and
        ValueError for a replication that the block map can't hold."""
        index = self._layouts.get(layout)
        if index is None:
            kept = layout
            if layout.ec_policy_id:
                self._namespace.retained.ec_policy(layout.ec_policy_id)
                kept = layout._replace(replication=1)
            elif layout.replication > _REPLICATION_MAX:
                raise ValueError(f"the replication is {layout.replication}")
            index = self._layouts[layout] = self._namespace.intern_layout(kept)
        return index

    def permission(self, packed: int) -> int:
        """Returns the index of a permission in the namespace. Raises KeyError for an unknown
        owner."""
        index = self._permissions.get(packed)
        if index is None:
            index = self._namespace.intern_permission(*self._strings.permission(packed))
            self._permissions[packed] = index
        return index


@restated_in("namenode.image.columns.save_inodes.ColumnSaver._blocks")
def add_blocks(
    message: pb.INodeSection.INodeFile | pb.SnapshotDiffSection.FileDiff, blocks: Iterable[Block]
) -> None:
    for block in blocks:
        message.blocks.add(
            blockId=block.block_id & UINT64_MAX, genStamp=block.gen_stamp, numBytes=block.num_bytes
        )


def without_marks(blocks: tuple[Block, ...], block_size: int) -> tuple[Block, ...]:
    """Gives the blocks that Hadoop has deleted the length of a full block, so that sums do not
    overflow. They stay in the file as missing blocks, and readers get an error."""
    return tuple(
        Block(b.block_id, block_size, b.gen_stamp) if b.num_bytes == DELETED_BLOCK_BYTES else b
        for b in blocks
    )


@restated_in("namenode.image.columns.plain_inodes._read_blocks")
def repaired_blocks(
    inode_id: int, blocks: tuple[Block, ...], block_size: int, repairs: Repairs
) -> tuple[Block, ...]:
    """Returns the blocks as `without_marks` does, and notes a repair if any was marked."""
    for block in blocks:
        if block.num_bytes == DELETED_BLOCK_BYTES:
            problem = f"inode {inode_id} has blocks that Hadoop has deleted"
            remedy = (
                "they count as missing, which can keep the NameNode in safe mode"
                " (`hdfsd fsck / -includeSnapshots` lists the paths)"
            )
            repairs.note(problem, remedy)
            return without_marks(blocks, block_size)
    return blocks


@restated_in("namenode.image.columns.plain_inodes._read_blocks")
def blocks_of(blocks: Iterable[hdfs.BlockProto]) -> tuple[Block, ...]:
    return tuple(
        [Block(BlockId(int64(b.blockId)), b.numBytes, GenStamp(b.genStamp)) for b in blocks]
    )
