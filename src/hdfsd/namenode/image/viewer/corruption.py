"""Core. Finds the directories of an image whose children are missing: `oiv -p DetectCorruption`
(Hadoop's PBImageCorruptionDetector).

It finds inodes that the section INODE_DIR mentions, but INODE does not have.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from hdfsd.base.ids import ROOT_INODE_ID
from hdfsd.namenode.image import sections
from hdfsd.namenode.image.sections import ImageReader
from hdfsd.namenode.image.viewer.delimited import csv
from hdfsd.namenode.image.viewer.inode_numbers import MakeColumn, MemoryColumn
from hdfsd.namenode.image.viewer.inode_paths import (
    InodePaths,
    children_of,
    inode_places,
    referred_ids,
)
from hdfsd.protocol.wire.messages import fsimage as pb

HEADER = (
    *("CorruptionType", "Id", "IsSnapshot", "ParentPath"),
    *("ParentId", "Name", "NodeType", "CorruptChildren"),
)
NO_PARENT = "Missing"


@dataclass(slots=True)
class Corruption:
    """What is wrong with one inode."""

    is_missing: bool = False
    missing_children: int = 0

    def __str__(self) -> str:
        kinds = ("CorruptNode", self.is_missing), ("MissingChild", self.missing_children > 0)
        return "With".join(name for name, applies in kinds if applies)


class CorruptionReport:
    def __init__(
        self,
        reader: ImageReader,
        paths: InodePaths,
        delimiter: str = "\t",
        make_column: MakeColumn = MemoryColumn,
    ) -> None:
        self._reader = reader
        self._paths = paths
        self._delimiter = delimiter
        self._inodes = inode_places(reader, make_column)
        self._referred = referred_ids(reader)
        self._found: dict[int, Corruption] = {}

    def lines(self) -> Iterator[str]:
        """Yields a header and a line for each inode with a problem. Raises CorruptData."""
        yield self._delimiter.join(HEADER) + "\n"
        self._check_directories()
        yield from self._with_path()
        for inode_id in sorted(self._found):
            yield self._line(inode_id, None, self._paths.name(inode_id) or "")

    def _check_directories(self) -> None:
        records = self._reader.records(sections.INODE_DIR)
        while records:
            entry = records.take(pb.INodeDirectorySection.DirEntry)
            children_of(records, entry, self._referred)
            # References are looked up by their position, so Hadoop does not check them.
            children = list(entry.children)
            positions = self._inodes.find_all([entry.parent, *children])
            if not positions[0]:
                self._problem(entry.parent).is_missing = True
            missing = [child for child, pos in zip(children, positions[1:], strict=True) if not pos]
            for child in missing:
                self._problem(child).is_missing = True
            if missing:
                self._problem(entry.parent).missing_children = len(missing)

    def _problem(self, inode_id: int) -> Corruption:
        return self._found.setdefault(inode_id, Corruption())

    def _with_path(self) -> Iterator[str]:
        """Yields the lines of the damaged inodes that are in the tree, in the order of the
        image."""
        records = self._reader.records(sections.INODE)
        present = [
            (pos, inode_id)
            for inode_id in self._found
            if (pos := self._inodes.find(inode_id)) is not None
        ]
        for pos, inode_id in sorted(present):
            parent = self._paths.parents([inode_id])[0]
            path = self._paths.path(parent) if parent else None
            if inode_id == ROOT_INODE_ID:
                path = "/"
            if path is None:
                continue
            records.seek(pos)
            name = records.take(pb.INodeSection.INode).name.decode(errors="replace")
            yield self._line(inode_id, path, name)
            del self._found[inode_id]

    def _line(self, inode_id: int, parent_path: str | None, name: str) -> str:
        parent = self._paths.parents([inode_id])[0]
        if self._inodes.find(inode_id) is not None:
            kind = "Node"
        else:
            kind = "Ref" if inode_id in self._referred else "Unknown"
        corruption = self._found[inode_id]
        values = (
            str(corruption),
            str(inode_id),
            "true" if parent_path is None else "false",
            csv(parent_path or "", self._delimiter),
            str(parent or NO_PARENT),
            csv(name, self._delimiter),
            kind,
            str(corruption.missing_children),
        )
        return self._delimiter.join(values) + "\n"
