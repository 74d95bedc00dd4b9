"""Core. Lists of snapshottable directories and of snapshots, as protobuf messages."""

from __future__ import annotations

from hdfsd.namenode.namespace.checks.permission import Principal
from hdfsd.namenode.namespace.mutate.snapshots import snapshottable
from hdfsd.namenode.namespace.query.status import directory_status, resolve_readable
from hdfsd.namenode.namespace.state.tables.children import name_order
from hdfsd.namenode.namespace.state.tables.inode import ROOT
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.wire.messages import hdfs


def snapshottable_directories(
    ns: Namespace, who: Principal
) -> hdfs.SnapshottableDirectoryListingProto | None:
    """Answers getSnapshottableDirListing: superusers get all directories, and other callers their
    own. Returns None when no directory is snapshottable."""
    allowed = ns.snapshots.snapshottable()
    if not allowed:
        return None
    answer = hdfs.SnapshottableDirectoryListingProto()
    if not who.is_superuser:
        allowed = [one for one in allowed if ns.permissions[ns.perms[one[0]]].user == who.user]
    placed = [(_parent_path(ns, row), ns.names[row], row, record) for row, record in allowed]
    for parent, name, row, record in sorted(
        placed, key=lambda p: (name_order(p[0]), name_order(p[1]))
    ):
        entry = answer.snapshottableDirListing.add(
            snapshot_quota=record.quota,
            snapshot_number=len(record.snapshots),
            parent_fullpath=parent,
        )
        directory_status(ns, row, name, entry.dirStatus)
    return answer


def _parent_path(ns: Namespace, row: int) -> bytes:
    return b"" if row == ROOT else ns.path_of_row(ns.parents[row]).encode()


def snapshots(ns: Namespace, who: Principal, path: str) -> hdfs.SnapshotListingProto:
    """Answers getSnapshotListing with the snapshots sorted by name. Raises the errors of
    `snapshottable`."""
    at = resolve_readable(ns, who, path)
    record = snapshottable(ns, at)
    answer = hdfs.SnapshotListingProto()
    for snapshot in record.by_name:
        entry = answer.snapshotListing.add(
            snapshotID=snapshot.snapshot_id,
            parent_fullpath=at.path.encode(),
            # An image of Hadoop may hold a snapshot that was deleted only by this change of name.
            isDeleted=snapshot.name.endswith(f"#{snapshot.snapshot_id}"),
        )
        row = ns.snapshots.version_at(at.row, snapshot.snapshot_id)
        directory_status(ns, row, snapshot.name.encode(), entry.dirStatus)
        # Hadoop's listing also shows the current number of children.
        entry.dirStatus.childrenNum = len(ns.children.rows.get(at.row, ()))
    return answer


def snapshot_path(directory: str, name: str) -> str:
    """Returns the path of a snapshot (Snapshot.getSnapshotPath)."""
    return f"{directory.rstrip('/')}/.snapshot/{name}"
