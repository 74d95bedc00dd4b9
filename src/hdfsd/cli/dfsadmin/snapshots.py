"""Adapter. `hdfsd dfsadmin`: allows and disallows snapshots, and creates their trash (DFSAdmin)."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from hdfsd.base.command_syntax import (
    SNAPSHOT_DIRECTORY,
    Option,
    Syntax,
)
from hdfsd.base.errors import IOFault, UsageError
from hdfsd.client.fs import snapshot_trash
from hdfsd.client.fs.filesystem_types import status_or_none
from hdfsd.client.fs.filesystems import FileSystems, HdfsFileSystem
from hdfsd.protocol.wire.messages import client_namenode, hdfs
from hdfsd.tools.console.daemon_calls import Command, default_hdfs
from hdfsd.tools.console.paths_and_commands import absolute

TRASH_HELP = (
    """Creates the trash of a directory with snapshots, or of all with -all, for all users."""
)
ALL = Option("-all")
PROVISIONED = "Successfully provisioned snapshot trash at"


def _allow_snapshot(filesystems: FileSystems, words: Sequence[str]) -> None:
    filesystem, path = _hdfs_path(filesystems, words[0])
    filesystem.snapshots.allow(path)
    if filesystem.has_snapshot_trash():
        _provision(filesystem, path)
    print(f"Allowing snapshot on {words[0]} succeeded")


def _disallow_snapshot(filesystems: FileSystems, words: Sequence[str]) -> None:
    filesystem, path = _hdfs_path(filesystems, words[0])
    if filesystem.has_snapshot_trash():
        _remove_empty_trash(filesystem, path)
    filesystem.snapshots.disallow(path)
    print(f"Disallowing snapshot on {words[0]} succeeded")


def _remove_empty_trash(filesystem: HdfsFileSystem, path: str) -> None:
    """Raises IOFault if the trash has content, which nothing would empty any more
    (DistributedFileSystem.checkTrashRootAndRemoveIfEmpty)."""
    trash = snapshot_trash.trash_of(path)
    status = status_or_none(filesystem, trash)
    if status is None or not status.is_directory:
        return
    if any(True for _ in filesystem.children(trash)):
        raise IOFault(
            f"Found non-empty trash root at {trash}. Rename or delete it, then try again."
        )
    filesystem.delete(trash, False)


def _hdfs_path(filesystems: FileSystems, text: str) -> tuple[HdfsFileSystem, str]:
    filesystem = filesystems.of(text)
    if not isinstance(filesystem, HdfsFileSystem):
        raise UsageError(f"'{text}' is not an HDFS URI.")
    return filesystem, absolute(filesystem, text)


def _provision_trash(filesystems: FileSystems, words: Sequence[str]) -> None:
    if words[0] != ALL.name:
        print(PROVISIONED, _provision(*_hdfs_path(filesystems, words[0])))
        return
    filesystem = default_hdfs(filesystems)
    request = client_namenode.GetSnapshottableDirListingRequestProto()
    found = filesystem.call_active("getSnapshottableDirListing", request)
    for one in found.snapshottableDirList.snapshottableDirListing:
        parent = one.parent_fullpath.decode().rstrip("/")
        print(PROVISIONED, _provision(filesystem, f"{parent}/{one.dirStatus.path.decode()}"))


def _provision(filesystem: HdfsFileSystem, path: str) -> str:
    """Creates the trash unless it is there, and returns its path
    (DistributedFileSystem.provisionSnapshotTrash)."""
    row = filesystem.row(path)
    if row.HasField("flags"):
        is_snapshottable = bool(row.flags & hdfs.HdfsFileStatusProto.SNAPSHOT_ENABLED)
    else:  # Hadoop 2 sends no flags.
        is_snapshottable = any(one.path == path for one in filesystem.snapshots.directories())
    if not is_snapshottable:
        raise UsageError(f"{path} is not a snapshottable directory.")
    snapshot_trash.provision(filesystem, path)
    return snapshot_trash.trash_of(path)


COMMANDS: Mapping[str, Command] = {
    "-allowSnapshot": Command(
        Syntax(SNAPSHOT_DIRECTORY), _allow_snapshot, "Allow snapshots to be taken on a directory."
    ),
    "-disallowSnapshot": Command(
        Syntax(SNAPSHOT_DIRECTORY),
        _disallow_snapshot,
        "Do not allow snapshots to be taken on a directory any more.",
    ),
    "-provisionSnapshotTrash": Command(
        Syntax(SNAPSHOT_DIRECTORY, ALL), _provision_trash, TRASH_HELP, word_counts=range(1, 2)
    ),
}
