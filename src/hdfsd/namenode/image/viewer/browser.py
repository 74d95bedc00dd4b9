"""Core. Looks up paths in an image, for a read-only WebHDFS server (Hadoop's FSImageLoader).

It remembers the place of each inode and each directory, 16 bytes each, and reads the rest from the
image when it is asked for.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from hdfsd.base.errors import CorruptData, FileNotFound
from hdfsd.base.ids import ROOT_INODE_ID
from hdfsd.journal.editlog.ops import XAttr
from hdfsd.namenode.image import sections
from hdfsd.namenode.image.columns.inode_batches import valid_values
from hdfsd.namenode.image.sections import ImageReader
from hdfsd.namenode.image.string_table import read_strings
from hdfsd.namenode.image.viewer.inode_numbers import MemoryColumn, Table
from hdfsd.namenode.image.viewer.inode_paths import children_of, inode_places, referred_ids
from hdfsd.namenode.namespace.state.acl import entry_text
from hdfsd.protocol.wire.integers import int64
from hdfsd.protocol.wire.messages import fsimage as pb

type Json = dict[str, Any]
Inode = pb.INodeSection.INode
_INODE = pb.INodeSection.INode
STRIPED_REPLICATION = 1


class ImageBrowser:
    """A view of the tree in an image. The methods raise FileNotFound for a path that the image does
    not have."""

    def __init__(self, reader: ImageReader) -> None:
        """Indexes the image. Raises CorruptData."""
        self._reader = reader
        self._section = reader.place_of(sections.INODE)
        self._strings = read_strings(reader)
        self._referred = referred_ids(reader)
        self._inodes = inode_places(reader)
        self._directories = Table(MemoryColumn, reader.sizes)
        records = reader.records(sections.INODE_DIR)
        while records:
            entry = records.take(pb.INodeDirectorySection.DirEntry)
            self._directories.add(entry.parent, records.pos)
        self._directories.finish()

    def status(self, path: str) -> Json:
        return self._status(self._find(path), "")

    def listing(self, path: str) -> list[Json]:
        """Returns the children of a directory, or the file itself."""
        inode = self._find(path)
        if inode.type != _INODE.DIRECTORY:
            return [self._status(inode, "")]
        return [self._status(child, _name(child)) for child in self._children(inode.id)]

    def summary(self, path: str) -> Json:
        """Returns the counts and sizes of everything below a path."""
        top = self._find(path)
        directories = files = length = space = 0
        waiting, seen = [top], set[int]()
        while waiting:
            inode = waiting.pop()
            if inode.type == _INODE.DIRECTORY:
                if inode.id not in seen:  # A damaged image may have a directory inside itself.
                    seen.add(inode.id)
                    directories += 1
                    waiting += self._children(inode.id)
                continue
            files += 1
            size = _length(inode)
            length += size
            space += size * inode.file.replication
        is_directory = top.type == _INODE.DIRECTORY
        return {
            "directoryCount": directories,
            "fileCount": files,
            "length": length,
            "quota": int64(top.directory.nsQuota) if is_directory else -1,
            "spaceConsumed": space,
            "spaceQuota": int64(top.directory.dsQuota) if is_directory else -1,
        }

    def acl(self, path: str) -> Json:
        inode = self._find(path)
        content = _content(inode)
        with valid_values(self._section):
            user, group, mode = self._strings.permission(content.permission)
            entries = () if inode.type == _INODE.SYMLINK else self._strings.acl(content.acl)
        return {
            "entries": [entry_text(entry) for entry in entries],
            "group": group,
            "owner": user,
            "permission": f"{mode & 0o1777:o}",
            "stickyBit": bool(mode & 0o1000),
        }

    def xattrs(self, path: str) -> tuple[XAttr, ...]:
        inode = self._find(path)
        if inode.type == _INODE.SYMLINK:
            return ()
        with valid_values(self._section):
            return self._strings.xattrs(_content(inode).xAttrs)

    def _find(self, path: str) -> Inode:
        inode = self._inode(ROOT_INODE_ID)
        for name in filter(None, path.split("/")):
            wanted = name.encode(errors="surrogateescape")
            for child in self._children(inode.id):
                if child.name == wanted:
                    inode = child
                    break
            else:
                raise FileNotFound(path)
        return inode

    def _inode(self, inode_id: int) -> Inode:
        pos = self._inodes.find(inode_id)
        if pos is None:
            raise CorruptData(self._reader.where, None, f"inode {inode_id} is missing")
        records = self._reader.records(sections.INODE)
        records.seek(pos)
        return records.take(_INODE)

    def _child_ids(self, directory_id: int) -> list[int]:
        pos = self._directories.find(directory_id)
        if pos is None:
            return []
        records = self._reader.records(sections.INODE_DIR)
        records.seek(pos)
        entry = records.take(pb.INodeDirectorySection.DirEntry)
        return children_of(records, entry, self._referred)

    def _children(self, directory_id: int) -> Iterator[Inode]:
        return map(self._inode, self._child_ids(directory_id))

    def _status(self, inode: Inode, suffix: str) -> Json:
        content = _content(inode)
        with valid_values(self._section):
            user, group, mode = self._strings.permission(content.permission)
        shown: Json = {
            "accessTime": 0,
            "blockSize": 0,
            "childrenNum": 0,
            "fileId": inode.id,
            "group": group,
            "length": _length(inode),
            "modificationTime": int64(content.modificationTime),
            "owner": user,
            "pathSuffix": suffix,
            "permission": f"{mode & 0o1777:o}",
            "replication": 0,
            "type": _INODE.Type.Name(inode.type),
        }
        if inode.type == _INODE.DIRECTORY:
            return shown | {"childrenNum": len(self._child_ids(inode.id))}
        shown["accessTime"] = int64(content.accessTime)
        if inode.type == _INODE.SYMLINK:
            return shown | {"symlink": content.target.decode(errors="replace")}
        striped = content.HasField("erasureCodingPolicyID")
        replication = STRIPED_REPLICATION if striped else content.replication
        return shown | {
            "blockSize": int64(content.preferredBlockSize),
            "replication": replication,
        }


def _content(inode: Inode) -> Any:
    """Returns the part of the message that depends on the type of the inode."""
    if inode.type == _INODE.FILE:
        return inode.file
    return inode.directory if inode.type == _INODE.DIRECTORY else inode.symlink


def _length(inode: Inode) -> int:
    return sum([block.numBytes for block in inode.file.blocks])


def _name(inode: Inode) -> str:
    return inode.name.decode(errors="replace")
