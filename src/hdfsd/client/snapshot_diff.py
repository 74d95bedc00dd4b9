"""Core. The differences between two snapshots, assembled from the pages of a server's report.

A page lists changed directories and files, and the entries that were added to and removed from
directories. A renamed inode is in both lists (Hadoop's SnapshotDiffReportGenerator).
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field

from hdfsd.protocol.wire.messages import hdfs

MODIFIED, CREATED, DELETED, RENAMED = "M", "+", "-", "R"
FIRST_INDEX = -1
"""The index that, together with an empty path, forms the cursor before the first page and after the
last one."""


@dataclass(frozen=True, slots=True)
class Difference:
    """One line of a report; paths are relative to the directory."""

    label: str
    path: bytes
    target: bytes | None = None
    """The new path of a renamed entry."""


@dataclass(slots=True)
class Pages:
    """The pages received so far."""

    modified: list[hdfs.SnapshotDiffReportListingEntryProto] = field(default_factory=list)
    created: list[hdfs.SnapshotDiffReportListingEntryProto] = field(default_factory=list)
    deleted: list[hdfs.SnapshotDiffReportListingEntryProto] = field(default_factory=list)
    forward: bool = True
    """Whether the first snapshot is the older one."""

    def add(self, page: hdfs.SnapshotDiffReportListingProto) -> None:
        self.modified += page.modifiedEntries
        self.created += page.createdEntries
        self.deleted += page.deletedEntries
        self.forward = page.isFromEarlier


def is_last(cursor: hdfs.SnapshotDiffReportCursorProto) -> bool:
    """Returns whether a page with this cursor is the last one."""
    return not cursor.startPath and cursor.index == FIRST_INDEX


def difference_of(entry: hdfs.SnapshotDiffReportEntryProto) -> Difference:
    """Converts an entry of a report that was sent in one piece."""
    target = entry.targetPath if entry.HasField("targetPath") else None
    return Difference(entry.modificationLabel, entry.fullpath, target)


def report(pages: Pages) -> list[Difference]:
    """Returns the lines of all pages: each changed entry, followed by what was added and removed
    below it."""
    moves = {
        entry.fileId: entry
        for entry in pages.deleted
        if entry.isReference and entry.HasField("targetPath")
    }
    created_in, deleted_from = _by_directory(pages.created), _by_directory(pages.deleted)
    lines = []
    for entry in sorted(pages.modified, key=_sort_key):
        lines.append(Difference(MODIFIED, entry.fullpath))
        if not entry.isReference:
            continue
        for created in created_in.get(entry.dirId, ()):
            if created.fileId not in moves:
                lines.append(Difference(CREATED if pages.forward else DELETED, created.fullpath))
        for deleted in deleted_from.get(entry.dirId, ()):
            move = moves.get(deleted.fileId)
            lines.append(
                _rename(move, pages.forward)
                if move is not None
                else Difference(DELETED if pages.forward else CREATED, deleted.fullpath)
            )
    return lines


def text(directory: str, start: str, end: str, lines: Sequence[Difference]) -> str:
    """Returns the report in the format of `hdfs snapshotDiff`."""
    head = f"Difference between {_label(start)} and {_label(end)} under directory {directory}:\n"
    return head + "".join(f"{_line(difference)}\n" for difference in lines)


def _rename(entry: hdfs.SnapshotDiffReportListingEntryProto, forward: bool) -> Difference:
    ways = (entry.fullpath, entry.targetPath)
    source, target = ways if forward else reversed(ways)
    return Difference(RENAMED, source, target)


def _by_directory(
    entries: Sequence[hdfs.SnapshotDiffReportListingEntryProto],
) -> dict[int, list[hdfs.SnapshotDiffReportListingEntryProto]]:
    found: dict[int, list[hdfs.SnapshotDiffReportListingEntryProto]] = {}
    for entry in entries:
        found.setdefault(entry.dirId, []).append(entry)
    return found


def _sort_key(entry: hdfs.SnapshotDiffReportListingEntryProto) -> list[list[int]]:
    """Returns the sort key: components as signed bytes, as in Java; the directory itself comes
    first."""
    if not entry.fullpath:
        return []
    components = entry.fullpath.split(b"/")
    return [[byte - 256 if byte > 127 else byte for byte in name] for name in components]


def _label(snapshot: str) -> str:
    return f"snapshot {snapshot}" if snapshot else "current directory"


def _line(difference: Difference) -> str:
    line = f"{difference.label}\t{_display(difference.path)}"
    if difference.label == RENAMED:
        line += f" -> {_display(difference.target or b'')}"
    return line


def _display(path: bytes) -> str:
    return f"./{path.decode('utf-8', 'replace')}" if path else "."
