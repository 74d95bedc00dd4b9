"""Core. The paths of inodes in an image, for images of any size.

An inode does not contain its path: the section INODE_DIR lists the children of each directory. So
two passes are needed (Hadoop's PBImageTextWriter). This module remembers the parent of each inode,
the place of each directory in the image, and the paths of the directories that were used last.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from hdfsd.base.ids import ROOT_INODE_ID
from hdfsd.namenode.image import sections
from hdfsd.namenode.image.sections import ImageReader, Records
from hdfsd.namenode.image.viewer.inode_numbers import MakeColumn, MemoryColumn, Numbers, Table
from hdfsd.protocol.wire.messages import fsimage as pb

_TYPE, _ID = 0x08, 0x10
"""How a serialised inode begins: its type, one byte, then its id."""
_DIRECTORY = pb.INodeSection.INode.DIRECTORY


def all_inodes(records: Records) -> Iterator[tuple[int, int, bool]]:
    """Yields (id, offset of its record, whether it is a directory) for each inode that is left in
    the section INODE. It is fast because it reads no more than that."""
    data = records.data
    for start, end in records.spans():
        head = data[start : start + 12]  # The parser handles longer ids, which may exceed 64 bits.
        inode_id, shift, byte = 0, 0, 0x80
        if end - start > 13 and head[0] == _TYPE and head[2] == _ID:
            for byte in head[3:]:
                inode_id |= (byte & 0x7F) << shift
                shift += 7
                if byte < 0x80:
                    break
        if byte < 0x80:
            yield inode_id, records.pos, head[1] == _DIRECTORY
        else:
            inode = records.parse(pb.INodeSection.INode, start, end)
            yield inode.id, records.pos, inode.type == _DIRECTORY


def inode_places(reader: ImageReader, make_column: MakeColumn = MemoryColumn) -> Table:
    """Returns the offset of each inode's record, by inode id. Raises CorruptData."""
    places = Table(make_column, reader.sizes)
    records = reader.records(sections.INODE)
    records.take(pb.INodeSection)
    for inode_id, pos, _ in all_inodes(records):
        places.add(inode_id, pos)
    places.finish()
    return places


def referred_ids(reader: ImageReader) -> list[int]:
    """Returns the id of the inode that each reference refers to."""
    messages = reader.messages(sections.INODE_REFERENCE)
    return [message.referredId for message in messages]  # type: ignore[attr-defined]


def children_of(
    records: Records, entry: pb.INodeDirectorySection.DirEntry, referred: Sequence[int]
) -> list[int]:
    """Returns the inodes in a directory, in Hadoop's order. Raises CorruptData."""
    children = list(entry.children)
    for index in entry.refChildren:
        if index >= len(referred):
            raise records.corrupt(f"directory {entry.parent} has the unknown reference {index}")
        children.append(referred[index])
    return children


class InodePaths:
    """Looks up parents and paths. Raises CorruptData while it reads the image."""

    def __init__(self, reader: ImageReader, make_column: MakeColumn = MemoryColumn) -> None:
        self._inodes = reader.records(sections.INODE)
        self._sizes = reader.sizes
        self._directories = Table(make_column, reader.sizes)
        self._parents = Table(make_column, reader.sizes)
        self._paths: dict[int, str] = {ROOT_INODE_ID: "/"}
        self._path_chars = 0
        self._outside: set[int] = set()
        """Directories that are not in the tree."""
        self._read_directories()
        self._read_children(reader)

    def _read_directories(self) -> None:
        self._inodes.take(pb.INodeSection)
        for inode_id, pos, is_directory in all_inodes(self._inodes):
            if is_directory:
                self._directories.add(inode_id, pos)
        self._directories.finish()

    def _read_children(self, reader: ImageReader) -> None:
        referred = referred_ids(reader)
        records = reader.records(sections.INODE_DIR)
        while records:
            entry = records.take(pb.INodeDirectorySection.DirEntry)
            self._parents.add_all(children_of(records, entry, referred), entry.parent)
        self._parents.finish()
        self._prefer_present_parents()

    def _prefer_present_parents(self) -> None:
        """Chooses the parent of each inode that a deleted directory lists as well."""
        keys, values = self._parents.keys, self._parents.values
        repeated = ((keys[1:] == keys[:-1]).nonzero()[0] + 1).tolist()
        is_changed = True
        while is_changed:
            is_changed = False
            for at in repeated:
                first = int(keys.searchsorted(keys[at]))
                if self.path(int(values[at])) and not self.path(int(values[first])):
                    values[first], is_changed = values[at], True
            self._outside.clear()

    def parents(self, inode_ids: Sequence[int] | Numbers) -> list[int]:
        """Returns the parent of each inode, with 0 for the root and for inodes that only snapshots
        contain."""
        return self._parents.find_all(inode_ids)

    def name(self, directory_id: int) -> str | None:
        """Returns the name of a directory, or None if the image does not have it."""
        pos = self._directories.find(directory_id)
        if pos is None:
            return None
        self._inodes.seek(pos)
        return self._inodes.take(pb.INodeSection.INode).name.decode(errors="replace")

    def path(self, directory_id: int) -> str | None:
        """Returns the path of a directory, or None if it is not in the tree."""
        known = self._paths.get(directory_id)
        if known is not None:
            return known
        names: dict[int, str] = {}
        at = directory_id
        while (above := self._paths.get(at)) is None:
            name, parent = self.name(at), self._parents.find(at)
            if name is None or parent is None or at in names or at in self._outside:
                self._outside.update(names)
                return None
            names[at] = name
            at = parent
        count, sizes = len(self._paths) + len(names), self._sizes
        if count > sizes.viewer_paths or self._path_chars > sizes.viewer_path_chars:
            self._paths, self._path_chars = {ROOT_INODE_ID: "/"}, 0
        return self._keep(above, list(reversed(names.items())))

    def _keep(self, path: str, below: list[tuple[int, str]]) -> str:
        """Returns the path of the last of nested directories, and keeps some of their paths.
        Keeping all of them would take quadratic memory."""
        start, stride = 0, len(below) // self._sizes.viewer_ancestors + 1
        while start < len(below):
            count = 1 if len(path) < self._sizes.cached_path_chars else stride
            part = below[start : start + count]
            path = self._paths[part[-1][0]] = join(path, "/".join([name for _, name in part]))
            self._path_chars += len(path)
            start += count
        return path


def join(directory: str, name: str) -> str:
    return f"{directory}{name}" if directory == "/" else f"{directory}/{name}"
