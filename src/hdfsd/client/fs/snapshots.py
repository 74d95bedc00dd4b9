"""Adapter. Snapshots of one nameservice: the requests of the commands, and the format of lists."""

from __future__ import annotations

import logging
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from hdfsd.base.errors import HdfsdError, NoSuchMethod, Unsupported
from hdfsd.client import snapshot_diff
from hdfsd.client.fs.modes import permission_text
from hdfsd.client.snapshot_diff import Difference, Pages
from hdfsd.protocol.wire.messages import Message, client_namenode, hdfs

log = logging.getLogger(__name__)

PAGES_MAX = 1 << 20
SNAPSHOT_DIRECTORY = ".snapshot"


@dataclass(frozen=True, slots=True)
class Listed:
    """A snapshottable directory, or a snapshot of one."""

    path: str
    mode: int
    owner: str
    group: str
    modified_ms: int
    details: tuple[str, ...]
    """The columns between time and path."""
    file_id: int = 0


class Snapshots:
    """The requests for snapshots (FileSystem, DFSClient). The function `call` makes one RPC."""

    def __init__(self, call: Callable[[str, Message], Any]) -> None:
        self._call = call

    def allow(self, directory: str) -> None:
        """Allows snapshots of a directory."""
        self._call(
            "allowSnapshot", client_namenode.AllowSnapshotRequestProto(snapshotRoot=directory)
        )

    def disallow(self, directory: str) -> None:
        """Disallows snapshots of a directory. The NameNode refuses this while snapshots exist."""
        self._call(
            "disallowSnapshot", client_namenode.DisallowSnapshotRequestProto(snapshotRoot=directory)
        )

    def create(self, directory: str, name: str | None) -> str:
        """Creates a snapshot and returns its path; without a name, the server
        derives one from the time."""
        request = client_namenode.CreateSnapshotRequestProto(
            snapshotRoot=directory, snapshotName=name
        )
        return str(self._call("createSnapshot", request).snapshotPath)

    def delete(self, directory: str, name: str) -> None:
        self._call(
            "deleteSnapshot",
            client_namenode.DeleteSnapshotRequestProto(snapshotRoot=directory, snapshotName=name),
        )

    def rename(self, directory: str, old: str, new: str) -> None:
        request = client_namenode.RenameSnapshotRequestProto(
            snapshotRoot=directory, snapshotOldName=old, snapshotNewName=new
        )
        self._call("renameSnapshot", request)

    def directories(self) -> list[Listed]:
        """Returns the caller's snapshottable directories. The superuser gets those of all users."""
        request = client_namenode.GetSnapshottableDirListingRequestProto()
        found = self._call("getSnapshottableDirListing", request).snapshottableDirList
        return [
            _listed(
                entry.dirStatus,
                _joined(entry.parent_fullpath, entry.dirStatus.path),
                (str(entry.snapshot_number), str(entry.snapshot_quota)),
            )
            for entry in found.snapshottableDirListing
        ]

    def of(self, directory: str) -> list[Listed]:
        """Returns the snapshots of a directory."""
        request = client_namenode.GetSnapshotListingRequestProto(snapshotRoot=directory)
        found = self._call("getSnapshotListing", request).snapshotList
        return [
            _listed(
                entry.dirStatus,
                _joined(
                    entry.parent_fullpath, f"{SNAPSHOT_DIRECTORY}/".encode() + entry.dirStatus.path
                ),
                (str(entry.snapshotID), "DELETED" if entry.isDeleted else "ACTIVE"),
            )
            for entry in found.snapshotListing
        ]

    def difference(self, directory: str, start: str, end: str) -> list[Difference]:
        """Returns the changes between two snapshots, where "" is the current state
        (DFSUtilClient)."""
        if start and end:
            try:
                return self._paged_difference(directory, start, end)
            except (NoSuchMethod, Unsupported) as error:
                log.info("%s: requesting the whole report in one reply", error)
        request = client_namenode.GetSnapshotDiffReportRequestProto(
            snapshotRoot=directory, fromSnapshot=start, toSnapshot=end
        )
        found = self._call("getSnapshotDiffReport", request).diffReport
        return [snapshot_diff.difference_of(entry) for entry in found.diffReportEntries]

    def _paged_difference(self, directory: str, start: str, end: str) -> list[Difference]:
        pages = Pages()
        cursor = hdfs.SnapshotDiffReportCursorProto(startPath=b"", index=snapshot_diff.FIRST_INDEX)
        for _ in range(PAGES_MAX):
            request = client_namenode.GetSnapshotDiffReportListingRequestProto(
                snapshotRoot=directory, fromSnapshot=start, toSnapshot=end, cursor=cursor
            )
            page = self._call("getSnapshotDiffReportListing", request).diffReport
            pages.add(page)
            if snapshot_diff.is_last(page.cursor):
                return snapshot_diff.report(pages)
            if page.cursor == cursor:
                raise HdfsdError(
                    f"{directory}: the server returned the same page of the report twice"
                )
            cursor = page.cursor
        raise HdfsdError(f"{directory}: the report has more than {PAGES_MAX} pages")


def table(rows: Sequence[Listed]) -> str:
    """Formats the output of lsSnapshottableDir and lsSnapshot, which is one empty line without
    rows."""
    if not rows:
        return "\n"
    owner = max(len(row.owner) for row in rows)
    group = max(len(row.group) for row in rows)
    first = max(len(row.details[0]) for row in rows)
    # Numbers are padded to the widest one; words such as ACTIVE are not padded.
    second = max(len(row.details[1]) if row.details[1].isdigit() else 0 for row in rows)
    return "".join(
        f"d{permission_text(row.mode)} 0 {_column(row.owner, owner)}{_column(row.group, group)}0"
        f" {_time(row.modified_ms)} {row.details[0]:>{first}} {row.details[1]:>{second}}"
        f" {row.path}\n"
        for row in rows
    )


def _column(value: str, width: int) -> str:
    return f"{value:<{width}} " if width else ""


def _time(milliseconds: int) -> str:
    return datetime.fromtimestamp(milliseconds / 1000).strftime("%Y-%m-%d %H:%M")


def _listed(status: Any, path: str, details: tuple[str, ...]) -> Listed:
    return Listed(
        path=path,
        mode=status.permission.perm & 0o1777,
        owner=status.owner,
        group=status.group,
        modified_ms=status.modification_time,
        details=details,
        file_id=status.fileId,
    )


def _joined(parent: bytes, name: bytes) -> str:
    """Joins the parent and the name in a reply to a path. Both are empty for the root."""
    return f"{parent.decode().rstrip('/')}/{name.decode()}"
