"""Core. Small images for tests of the offline viewers, damaged ones too."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from hdfsd.namenode.image import sections
from hdfsd.namenode.image.packing import StringNumbers
from hdfsd.namenode.image.sections import ImageReader, delimited
from hdfsd.namenode.image.string_table import string_records
from hdfsd.protocol.wire.messages import fsimage as pb

ROOT = 16385
_INODE = pb.INodeSection.INode


class WrittenImage:
    """Inodes are owned by ann, group staff."""

    def __init__(self) -> None:
        self.header = pb.NameSystemSection(namespaceId=7, transactionId=9)
        self.strings = StringNumbers()
        self.inodes: list[pb.INodeSection.INode] = []
        self.add_directory(ROOT, "")

    def add_directory(self, inode_id: int, name: str, mode: int = 0o755) -> pb.INodeSection.INode:
        inode = _INODE(type=_INODE.DIRECTORY, id=inode_id, name=name.encode())
        inode.directory.permission = self.strings.permission("ann", "staff", mode)
        self.inodes.append(inode)
        return inode

    def add_file(self, inode_id: int, name: str, *sizes: int) -> pb.INodeSection.INode:
        inode = _INODE(type=_INODE.FILE, id=inode_id, name=name.encode())
        inode.file.permission = self.strings.permission("ann", "staff", 0o640)
        inode.file.replication = 3
        for number, size in enumerate(sizes):
            inode.file.blocks.add(blockId=number, genStamp=1, numBytes=size)
        self.inodes.append(inode)
        return inode

    def data(
        self,
        children: Mapping[int, Iterable[int]],
        *,
        references: Iterable[int] = (),
        reference_children: Mapping[int, Iterable[int]] | None = None,
        codec: str = sections.NO_CODEC,
    ) -> bytes:
        """`children`: directory → inodes; `references`: the inodes that are referred to."""
        directories = [
            pb.INodeDirectorySection.DirEntry(
                parent=parent,
                children=inodes,
                refChildren=(reference_children or {}).get(parent, ()),
            )
            for parent, inodes in children.items()
        ]
        head = pb.INodeSection(lastInodeId=20000, numInodes=len(self.inodes))
        reference = pb.INodeReferenceSection.INodeReference
        parts = {
            sections.NS_INFO: [self.header],
            sections.INODE: [head, *self.inodes],
            sections.INODE_DIR: directories,
            sections.INODE_REFERENCE: [reference(referredId=inode) for inode in references],
        }
        records = [(name, map(delimited, part)) for name, part in parts.items()]
        table = (sections.STRING_TABLE, string_records(self.strings))
        return b"".join(sections.write([*records, table], codec=codec))

    def reader(self, children: Mapping[int, Iterable[int]], **more: object) -> ImageReader:
        return ImageReader(self.data(children, **more), "image")  # type: ignore[arg-type]
