"""Core. Converts the JSON replies of WebHDFS and HttpFS to the values of the shell.

The functions raise KeyError, TypeError or ValueError for a reply of another form.
"""

from __future__ import annotations

import json
import posixpath
from typing import Any

from hdfsd.base.errors import AccessControl, FileNotFound, IOFault, RemoteFault
from hdfsd.client.file_checksum import FileChecksum
from hdfsd.client.fs.filesystem_types import Capacity, ContentSummary, FileStatus, QuotaUsage
from hdfsd.client.xattr_texts import decode_xattr_value, parse_xattr_name
from hdfsd.protocol.wire.messages import xattr

UNAUTHORIZED, NOT_FOUND = 401, 404


def fault(status: int, reason: str, body: bytes, request: str) -> RemoteFault:
    """Returns the error of a reply whose status is not the expected one."""
    try:
        found = json.loads(body)["RemoteException"]
        java_class = str(found["javaClassName"])
        message = str(found["message"] or java_class)
    except KeyError, TypeError, ValueError:
        kind = AccessControl if status == UNAUTHORIZED else IOFault
        return kind(f"Unexpected HTTP response: code={status}, {request}, message={reason}")
    return FileNotFound(message) if status == NOT_FOUND else RemoteFault.of(java_class, message)


def file_status(row: Any, path: str) -> FileStatus:
    return FileStatus(
        path=path,
        is_directory=row["type"] == "DIRECTORY",
        length=int(row["length"]),
        mode=int(row["permission"], 8) & 0o1777,
        owner=row["owner"] or "",
        group=row["group"] or "",
        modified_ms=int(row["modificationTime"]),
        accessed_ms=int(row["accessTime"]),
        replication=int(row["replication"]),
        block_size=int(row["blockSize"]),
        has_acl=bool(row.get("aclBit")),
        erasure_coding=row.get("ecPolicy", ""),
        file_id=int(row.get("fileId", 0)),
    )


def listing(reply: Any, directory: str) -> list[FileStatus]:
    found = []
    for row in reply["FileStatuses"]["FileStatus"]:
        name = row["pathSuffix"]
        if "/" in name or "\0" in name or name in (".", ".."):
            # A copy would be written outside its destination.
            raise ValueError(f"{name!r} is not the name of a file")
        found.append(file_status(row, posixpath.join(directory, name) if name else directory))
    return found


def content_summary(reply: Any) -> ContentSummary:
    row = reply["ContentSummary"]
    return ContentSummary(
        length=int(row["length"]),
        file_count=int(row["fileCount"]),
        directory_count=int(row["directoryCount"]),
        quota=int(row["quota"]),
        space_consumed=int(row["spaceConsumed"]),
        space_quota=int(row["spaceQuota"]),
        snapshot_length=int(row.get("snapshotLength", 0)),
        snapshot_space_consumed=int(row.get("snapshotSpaceConsumed", 0)),
        snapshot_file_count=int(row.get("snapshotFileCount", 0)),
        snapshot_directory_count=int(row.get("snapshotDirectoryCount", 0)),
        erasure_coding=row.get("ecPolicy", "Replicated") or "",
        missing_field="" if "snapshotLength" in row else "GETCONTENTSUMMARY.snapshotLength",
    )


def quota_usage(reply: Any) -> QuotaUsage:
    row = reply["QuotaUsage"]
    by_type = dict(row.get("typeQuota") or {})
    return QuotaUsage(
        int(row["fileAndDirectoryCount"]),
        int(row["quota"]),
        int(row["spaceConsumed"]),
        int(row["spaceQuota"]),
        {name: (int(one["quota"]), int(one["consumed"])) for name, one in by_type.items()},
    )


def summarized_quota_usage(reply: Any) -> QuotaUsage:
    """Reads the quotas and their usage from a content summary."""
    row = reply["ContentSummary"]
    count = int(row["fileCount"]) + int(row["directoryCount"])
    return quota_usage({"QuotaUsage": {**row, "fileAndDirectoryCount": count}})


def capacity(reply: Any) -> Capacity:
    row = reply["FsStatus"]
    return Capacity(int(row["capacity"]), int(row["used"]), int(row["remaining"]))


def checksum(reply: Any) -> FileChecksum:
    row = reply["FileChecksum"]
    # Servers send their whole buffer, which is longer than the checksum.
    return FileChecksum(row["algorithm"], bytes.fromhex(row["bytes"])[: int(row["length"])])


def block_hosts(reply: Any) -> list[int]:
    return [len(block["hosts"]) for block in reply["BlockLocations"]["BlockLocation"]]


def located_block_hosts(reply: Any) -> list[int]:
    return [len(block["locations"]) for block in reply["LocatedBlocks"]["locatedBlocks"]]


def xattrs(reply: Any) -> list[xattr.XAttrProto]:
    found = []
    for row in reply["XAttrs"] or ():
        namespace, name = parse_xattr_name(row["name"])
        value = decode_xattr_value(row["value"] or "")
        found.append(xattr.XAttrProto(namespace=namespace, name=name, value=value))  # type: ignore[arg-type]
    return found


def boolean(reply: Any) -> bool:
    return bool(reply["boolean"])
