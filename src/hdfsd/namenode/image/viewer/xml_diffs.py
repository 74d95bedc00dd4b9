"""Core. SnapshotDiffSection in an image's XML: what changed since each snapshot.

In the image, an entry is followed by its diffs, and the diff of a directory by the names that were
created since. In the XML, they are nested.
"""

from __future__ import annotations

from collections.abc import Iterator

from hdfsd.journal.editlog.xml_records import BadXml, XmlElement
from hdfsd.namenode.image.packing import StringNumbers, StringTable
from hdfsd.namenode.image.sections import Records, delimited
from hdfsd.namenode.image.viewer.xml_elements import (
    NAME,
    UINT32,
    UINT64,
    Fields,
    Flag,
    Group,
    Leaf,
    Leaves,
)
from hdfsd.namenode.image.viewer.xml_sections import BLOCKS, DIRECTORY, FILE
from hdfsd.protocol.wire.messages import fsimage as pb

_Section = pb.SnapshotDiffSection
_ENTRY = Fields(
    Leaf("inodeId", "inodeId", UINT64, needed=True),
    Leaf("count", "numOfDiff", UINT32, needed=True),
)
_FILE_DIFF = Fields(
    Leaf("snapshotId", "snapshotId", UINT32),
    Leaf("size", "fileSize", UINT64),
    Leaf("name", "name", NAME),
    Group("snapshotCopy", "snapshotCopy", FILE, always=True),
    BLOCKS,
)
_DIRECTORY_DIFF = Fields(
    Leaf("snapshotId", "snapshotId", UINT32),
    Leaf("childrenSize", "childrenSize", UINT32, needed=True),
    Flag("isSnapshotRoot", "isSnapshotRoot"),
    Leaf("name", "name", NAME),
    Group("snapshotCopy", "snapshotCopy", DIRECTORY),
    Leaf("createdListSize", "createdListSize", UINT32, needed=True),
    Leaves("deletedInode", "deletedINode", UINT64),
    Leaves("deletedInoderef", "deletedINodeRef", UINT32),
)
_CREATED = Fields(Leaf("name", "name", NAME, needed=True))
FILE_ENTRY, DIRECTORY_ENTRY = "fileDiffEntry", "dirDiffEntry"


def entries(records: Records, strings: StringTable) -> Iterator[str]:
    """Yields the content of the section, one entry at a time."""
    while records:
        entry = records.take(_Section.DiffEntry)
        is_file = entry.type == _Section.DiffEntry.FILEDIFF
        tag = FILE_ENTRY if is_file else DIRECTORY_ENTRY
        diff = _file_diff if is_file else _directory_diff
        diffs = [diff(records, strings) for _ in range(entry.numOfDiff)]
        yield f"<{tag}>{_ENTRY.text(entry, strings)}{''.join(diffs)}</{tag}>"


def _file_diff(records: Records, strings: StringTable) -> str:
    return f"<fileDiff>{_FILE_DIFF.text(records.take(_Section.FileDiff), strings)}</fileDiff>\n"


def _directory_diff(records: Records, strings: StringTable) -> str:
    diff = records.take(_Section.DirectoryDiff)
    text = _DIRECTORY_DIFF.text(diff, strings)
    names = [records.take(_Section.CreatedListEntry) for _ in range(diff.createdListSize)]
    created = [f"<created>{_CREATED.text(name, strings)}</created>\n" for name in names]
    return f"<dirDiff>{text}{''.join(created)}</dirDiff>\n"


def entry_records(tag: str, node: XmlElement, strings: StringNumbers) -> Iterator[bytes]:
    """Yields the records of one entry of the XML. Raises BadXml."""
    is_file = tag == FILE_ENTRY
    if not is_file and tag != DIRECTORY_ENTRY:
        raise BadXml(f"unknown element <{tag}>")
    kind = _Section.DiffEntry.FILEDIFF if is_file else _Section.DiffEntry.DIRECTORYDIFF
    entry = _Section.DiffEntry(type=kind)
    inner = "fileDiff" if is_file else "dirDiff"
    diffs = node.children.pop(inner, [])
    _ENTRY.read(node, entry, strings)
    _check_count("count", entry.numOfDiff, inner, len(diffs))
    yield delimited(entry)
    for diff in diffs:
        if is_file:
            file_diff = _Section.FileDiff()
            _FILE_DIFF.read(diff, file_diff, strings)
            yield delimited(file_diff)
        else:
            yield from _directory_records(diff, strings)


def _directory_records(node: XmlElement, strings: StringNumbers) -> Iterator[bytes]:
    diff = _Section.DirectoryDiff()
    created = node.children.pop("created", [])
    _DIRECTORY_DIFF.read(node, diff, strings)
    _check_count("createdListSize", diff.createdListSize, "created", len(created))
    yield delimited(diff)
    for one in created:
        name = _Section.CreatedListEntry()
        _CREATED.read(one, name, strings)
        yield delimited(name)


def _check_count(counter: str, count: int, tag: str, found: int) -> None:
    if count != found:
        raise BadXml(f"<{counter}> is {count}, but there are {found} elements <{tag}>")
