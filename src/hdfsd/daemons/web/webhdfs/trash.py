"""Core. Where deleted files go: GETTRASHROOT and GETTRASHROOTS.

Each user has a trash directory in the home directory. Encryption zones, and snapshottable
directories if the NameNode enables that, have trash directories of their own, because files can't
leave them (DistributedFileSystem.getTrashRoots).
"""

from __future__ import annotations

import posixpath
from collections.abc import Generator, Iterable, Mapping
from typing import Any

from hdfsd.base.errors import AccessControl
from hdfsd.daemons.web.webhdfs.json_status import MODE, Status, name_text
from hdfsd.daemons.web.webhdfs.steps import Asked, Operation, Rpc, Steps
from hdfsd.protocol.wire.messages import client_namenode, encryption, hdfs

TRASH = ".Trash"
Json = dict[str, Any]
type Found = Generator[Rpc, Any, list[Json]]
type Roots = Generator[Rpc, Any, list[str]]


def _root(asked: Asked) -> Steps:
    return {"Path": (yield from trash_root(asked.path, asked.user, asked.homes))}


def trash_root(path: str, user: str, homes: str) -> Generator[Rpc, Any, str]:
    """Returns the trash to which a user's deletion of a path goes."""
    snapshottable = yield from _snapshottable_roots()
    own = [
        posixpath.join(root, TRASH, user)
        for root in snapshottable
        if posixpath.commonpath((root, path)) == root
    ]
    parent = posixpath.dirname(path)
    response = yield Rpc("getEZForPath", encryption.GetEZForPathRequestProto(src=parent))
    if response.HasField("zone"):
        own.append(posixpath.join(response.zone.path, TRASH, user))
    return max(own, key=len, default=f"{homes}/{user}/{TRASH}")


def _snapshottable_roots() -> Roots:
    """Returns the snapshottable directories that have trash directories of their own."""
    defaults = yield Rpc("getServerDefaults", client_namenode.GetServerDefaultsRequestProto())
    if not defaults.serverDefaults.snapshotTrashRootEnabled:
        return []
    request = client_namenode.GetSnapshottableDirListingRequestProto()
    response = yield Rpc("getSnapshottableDirListing", request)
    rows: Iterable[hdfs.SnapshottableDirectoryStatusProto]
    rows = response.snapshottableDirList.snapshottableDirListing
    return [
        posixpath.join("/", name_text(row.parent_fullpath), name_text(row.dirStatus.path))
        for row in rows
    ]


def _encryption_zones() -> Roots:
    """Returns the encryption zones, or none if the caller is not a superuser and may not list
    them."""
    zones: list[encryption.EncryptionZoneProto] = []
    while True:
        request = encryption.ListEncryptionZonesRequestProto(id=zones[-1].id if zones else 0)
        try:
            response = yield Rpc("listEncryptionZones", request)
        except AccessControl:
            return []
        zones += response.zones
        if not response.hasMore or not response.zones:
            return [zone.path for zone in zones]


def _roots(asked: Asked) -> Steps:
    everybody = asked.values["allusers"]
    if everybody:
        found = yield from _of_everybody(asked.homes)
    else:
        found = yield from _at(f"{asked.homes}/{asked.user}/{TRASH}")
    zones = yield from _encryption_zones()
    directories = yield from _snapshottable_roots()
    for directory in (*zones, *directories):
        trash = posixpath.join(directory, TRASH)
        if everybody:
            found += yield from _children(trash)
        else:
            found += yield from _at(f"{trash}/{asked.user}")
    return {"Paths": found or None}


def _at(path: str) -> Found:
    """Returns the status of a path in a list, which is empty if the path is missing or the user may
    not see it."""
    try:
        response = yield Rpc("getFileInfo", client_namenode.GetFileInfoRequestProto(src=path))
    except AccessControl:
        return []
    return [_shown(path, response.fs)] if response.HasField("fs") else []


def _of_everybody(homes: str) -> Found:
    """Returns the trash directory of each home directory."""
    found = []
    for home in (yield from _children(homes)):
        path = f"{home['path']}/{TRASH}"
        if (yield from _at(path)):
            found.append(home | {"path": path})
    return found


def _children(path: str) -> Found:
    """Returns all entries of a directory; none if it is missing, or if the user may not see
    them."""
    found: list[Json] = []
    after = b""
    while True:
        request = client_namenode.GetListingRequestProto(
            src=path, startAfter=after, needLocation=False
        )
        try:
            response = yield Rpc("getListing", request)
        except AccessControl:
            return found
        rows = response.dirList.partialListing
        found += [_shown(posixpath.join(path, name_text(row.path)), row) for row in rows]
        if not response.dirList.remainingEntries or not rows:
            return found
        after = rows[-1].path


def _shown(path: str, status: Status) -> Json:
    """Describes a path like JsonUtil.toJsonMap of a FileStatus, whose keys differ from those of an
    HdfsFileStatus."""
    return {
        "access_time": status.access_time,
        "block_replication": status.block_replication,
        "blocksize": status.blocksize,
        "group": status.group,
        "isdir": status.fileType == Status.IS_DIR,
        "length": status.length,
        "modification_time": status.modification_time,
        "owner": status.owner,
        "path": path,
        "permission": f"{status.permission.perm & MODE:o}",
    }


TRASH_READS: Mapping[str, Operation] = {
    "GETTRASHROOT": Operation(_root),
    "GETTRASHROOTS": Operation(_roots),
}
"""The GET operations on the trash, by name."""
