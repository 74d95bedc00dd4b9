"""Core. The bean SnapshotInfo with the snapshottable directories and snapshots
(SnapshotStatsMXBean), and the number of overdue policies."""

from __future__ import annotations

from collections.abc import Generator
from typing import Any

from hdfsd.base.snapshot_policy import POLICY_XATTR, is_overdue
from hdfsd.daemons.web.metrics.beans import Work
from hdfsd.journal.editlog.ops import XATTR_TRUSTED
from hdfsd.namenode.namespace.state.tree import Namespace


def attributes(ns: Namespace) -> Work:
    """Collects the attributes in steps, because there may be thousands of snapshots. Whatever is
    deleted meanwhile is left out."""
    directories: list[dict[str, Any]] = []
    snapshots: list[dict[str, Any]] = []
    for row, record in ns.snapshots.snapshottable():
        if ns.snapshots.directories.get(row) is not record:
            continue
        path = ns.path_of_row(row)
        permission = ns.permissions[ns.perms[row]]
        directories.append(
            {
                "group": permission.group,
                "modificationTime": ns.mtimes[row],
                "owner": permission.user,
                "path": path,
                # The octal digits are read as a decimal number, as in Hadoop.
                "permission": int(f"{permission.mode:o}"),
                "snapshotNumber": len(record.snapshots),
                "snapshotQuota": record.quota,
            }
        )
        for snapshot in list(record.snapshots):
            if not ns.snapshots.exists(snapshot.snapshot_id):
                continue
            version = ns.snapshots.version_at(row, snapshot.snapshot_id)
            snapshots.append(
                {
                    "modificationTime": ns.mtimes[version],
                    "snapshotDirectory": f"{path.rstrip('/')}/.snapshot/{snapshot.name}",
                    "snapshotID": snapshot.snapshot_id,
                    "status": "ACTIVE",
                }
            )
            if len(snapshots) % ns.sizes.listed_snapshots_step == 0:
                yield
        if len(directories) % ns.sizes.listed_snapshots_step == 0:
            yield
    return {
        "modelerType": "org.apache.hadoop.hdfs.server.namenode.snapshot.SnapshotManager",
        "SnapshottableDirectories": directories,
        "Snapshots": snapshots,
    }


def overdue_policies(ns: Namespace, now_ms: int) -> Generator[None, None, int]:
    """Counts in steps the policies of `hdfsd snapshots` that are overdue. The command can't report
    them itself, because the usual cause is that it no longer runs."""
    overdue = 0
    for row, record in ns.snapshots.snapshottable():
        for one in ns.xattrs.get(row, ()) if ns.snapshots.directories.get(row) is record else ():
            if (one.namespace, one.name) == (XATTR_TRUSTED, POLICY_XATTR):
                names = [snapshot.name for snapshot in record.snapshots]
                overdue += is_overdue(one.value or b"", names, now_ms)
                yield
    return overdue
