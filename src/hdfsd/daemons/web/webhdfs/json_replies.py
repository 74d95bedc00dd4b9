"""Core. Replies of WebHDFS as JSON, in the form of Hadoop's hdfs.web.JsonUtil.

Keys within an object are sorted, as in Hadoop's sorted maps.
"""

from __future__ import annotations

import json
from typing import Any

from hdfsd.base.errors import (
    FileNotFound,
    HadoopIllegalArgument,
    IllegalArgument,
    InvalidPath,
    RemoteFault,
    Unsupported,
)
from hdfsd.daemons.web.webhdfs.json_status import file_status, name_text
from hdfsd.protocol.wire.messages import hdfs

SNAPSHOT_DIRECTORY = ".snapshot"
DIFFERENCES = {"+": "CREATE", "-": "DELETE", "M": "MODIFY", "R": "RENAME"}
STATUSES: tuple[tuple[tuple[type[RemoteFault], ...], int], ...] = (
    ((FileNotFound,), 404),
    ((IllegalArgument, HadoopIllegalArgument, InvalidPath, Unsupported), 400),
)
"""The HTTP status of each kind of error (hdfs.web.resources.ExceptionHandler)."""
IO_STATUS, BUG_STATUS = 403, 500
"""The statuses of all other errors: IOExceptions, and the errors of the package java.lang."""

Json = dict[str, Any]


def encoded(value: Any) -> bytes:
    """Encodes a value as the body of a reply."""
    return json.dumps(value, ensure_ascii=False, sort_keys=True, separators=(",", ":")).encode()


def fault(error: RemoteFault) -> tuple[int, Json]:
    """Returns the HTTP status and the JSON object for an exception."""
    otherwise = BUG_STATUS if error.wire_class.startswith("java.lang.") else IO_STATUS
    status = next((number for kinds, number in STATUSES if isinstance(error, kinds)), otherwise)
    exception = {
        "exception": error.wire_class.rpartition(".")[2].rpartition("$")[2],
        "javaClassName": error.wire_class,
        "message": error.message,
    }
    return status, {"RemoteException": exception}


def snapshottable_directories(found: hdfs.SnapshottableDirectoryListingProto | None) -> Json:
    """Builds the reply to GETSNAPSHOTTABLEDIRECTORYLIST. None means that no directory is
    snapshottable."""
    if found is None:
        return {"SnapshottableDirectoryList": None}
    rows = [
        {
            "dirStatus": file_status(entry.dirStatus),
            "parentFullPath": name_text(entry.parent_fullpath),
            "snapshotNumber": entry.snapshot_number,
            "snapshotQuota": entry.snapshot_quota,
        }
        for entry in found.snapshottableDirListing
    ]
    return {"SnapshottableDirectoryList": rows}


def snapshots(found: hdfs.SnapshotListingProto) -> Json:
    """Builds the reply to GETSNAPSHOTLIST."""
    rows = [
        {
            "deletionStatus": "DELETED" if entry.isDeleted else "ACTIVE",
            "dirStatus": file_status(entry.dirStatus),
            "fullPath": f"{name_text(entry.parent_fullpath).rstrip('/')}/{SNAPSHOT_DIRECTORY}/"
            + name_text(entry.dirStatus.path),
            "snapshotID": entry.snapshotID,
        }
        for entry in found.snapshotListing
    ]
    return {"SnapshotList": rows}


def difference(report: hdfs.SnapshotDiffReportProto) -> Json:
    """Builds the reply to GETSNAPSHOTDIFF."""
    # Without any snapshot name nothing was compared, and Hadoop reports no names.
    compared = bool(report.fromSnapshot or report.toSnapshot)
    shown = {
        "diffList": [_difference(entry) for entry in report.diffReportEntries],
        "fromSnapshot": report.fromSnapshot if compared else None,
        "snapshotRoot": report.snapshotRoot,
        "toSnapshot": report.toSnapshot if compared else None,
    }
    return {"SnapshotDiffReport": shown}


def _difference(entry: hdfs.SnapshotDiffReportEntryProto) -> Json:
    shown = {
        "sourcePath": name_text(entry.fullpath),
        "type": DIFFERENCES[entry.modificationLabel],
    }
    return shown | _target(entry)


def difference_page(page: hdfs.SnapshotDiffReportListingProto) -> Json:
    """Builds the reply to GETSNAPSHOTDIFFLISTING."""
    shown = {
        "createList": [_listed_difference(entry) for entry in page.createdEntries],
        "deleteList": [_listed_difference(entry) for entry in page.deletedEntries],
        "isFromEarlier": page.isFromEarlier,
        "lastIndex": page.cursor.index,
        "lastPath": name_text(page.cursor.startPath),
        "modifyList": [_listed_difference(entry) for entry in page.modifiedEntries],
    }
    return {"SnapshotDiffReportListing": shown}


def _listed_difference(entry: hdfs.SnapshotDiffReportListingEntryProto) -> Json:
    shown = {
        "dirId": entry.dirId,
        "fileId": entry.fileId,
        "isReference": entry.isReference,
        "sourcePath": name_text(entry.fullpath),
    }
    return shown | _target(entry)


def _target(
    entry: hdfs.SnapshotDiffReportEntryProto | hdfs.SnapshotDiffReportListingEntryProto,
) -> Json:
    return {"targetPath": name_text(entry.targetPath)} if entry.HasField("targetPath") else {}
