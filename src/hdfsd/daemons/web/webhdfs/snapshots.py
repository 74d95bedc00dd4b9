"""Core. The operations of WebHDFS on snapshots."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from hdfsd.daemons.web.webhdfs import json_replies as webhdfs_json
from hdfsd.daemons.web.webhdfs.steps import Asked, Operation, Reply, changes, reads
from hdfsd.protocol.wire.messages import Message, client_namenode, hdfs

_protocol = client_namenode


def _create(asked: Asked) -> Message:
    return _protocol.CreateSnapshotRequestProto(
        snapshotRoot=asked.path, snapshotName=asked.values["snapshotname"]
    )


def _rename(asked: Asked) -> Message:
    return _protocol.RenameSnapshotRequestProto(
        snapshotRoot=asked.path,
        snapshotOldName=asked.values["oldsnapshotname"],
        snapshotNewName=asked.values["snapshotname"],
    )


def _compared(asked: Asked) -> dict[str, str]:
    return {
        "snapshotRoot": asked.path,
        "fromSnapshot": asked.values["oldsnapshotname"] or "",
        "toSnapshot": asked.values["snapshotname"] or "",
    }


def _difference_page(asked: Asked) -> Message:
    cursor = hdfs.SnapshotDiffReportCursorProto(
        startPath=asked.values["snapshotdiffstartpath"].encode(),
        index=asked.values["snapshotdiffindex"],
    )
    return _protocol.GetSnapshotDiffReportListingRequestProto(**_compared(asked), cursor=cursor)


def _directories(response: Any, asked: Asked) -> Reply:
    found = response.HasField("snapshottableDirList")
    return webhdfs_json.snapshottable_directories(response.snapshottableDirList if found else None)


SNAPSHOT_READS: Mapping[str, Operation] = {
    "GETSNAPSHOTDIFF": reads(
        "getSnapshotDiffReport",
        lambda asked: _protocol.GetSnapshotDiffReportRequestProto(**_compared(asked)),
        lambda response, asked: webhdfs_json.difference(response.diffReport),
    ),
    "GETSNAPSHOTDIFFLISTING": reads(
        "getSnapshotDiffReportListing",
        _difference_page,
        lambda response, asked: webhdfs_json.difference_page(response.diffReport),
    ),
    "GETSNAPSHOTTABLEDIRECTORYLIST": reads(
        "getSnapshottableDirListing",
        lambda asked: _protocol.GetSnapshottableDirListingRequestProto(),
        _directories,
    ),
    "GETSNAPSHOTLIST": reads(
        "getSnapshotListing",
        lambda asked: _protocol.GetSnapshotListingRequestProto(snapshotRoot=asked.path),
        lambda response, asked: webhdfs_json.snapshots(response.snapshotList),
    ),
}
"""The GET operations on snapshots, by name."""
SNAPSHOT_PUTS: Mapping[str, Operation] = {
    "ALLOWSNAPSHOT": changes(
        "allowSnapshot",
        lambda asked: _protocol.AllowSnapshotRequestProto(snapshotRoot=asked.path),
    ),
    "DISALLOWSNAPSHOT": changes(
        "disallowSnapshot",
        lambda asked: _protocol.DisallowSnapshotRequestProto(snapshotRoot=asked.path),
    ),
    "CREATESNAPSHOT": reads(
        "createSnapshot", _create, lambda response, asked: {"Path": response.snapshotPath}
    ),
    "RENAMESNAPSHOT": changes("renameSnapshot", _rename, "oldsnapshotname", "snapshotname"),
}
SNAPSHOT_DELETES: Mapping[str, Operation] = {
    "DELETESNAPSHOT": changes(
        "deleteSnapshot",
        lambda asked: _protocol.DeleteSnapshotRequestProto(
            snapshotRoot=asked.path, snapshotName=asked.values["snapshotname"]
        ),
        "snapshotname",
    ),
}
