"""Adapter. Takes the snapshots that a directory's policy asks for, and deletes the expired ones.

Several machines may do this at once, without a lock. A call that fails because another machine was
faster, or because a failover has repeated it, counts as done if a new listing shows its effect.
"""

from __future__ import annotations

from collections.abc import Callable

from hdfsd.base.errors import SnapshotFault
from hdfsd.base.snapshot_policy import Policy
from hdfsd.tools.copying.places import Place, snapshots_of
from hdfsd.tools.snapshots import retention

Report = Callable[[str, Place], None]
"""A function that gets a verb, and the snapshot to which it applies."""


def take_due(directory: Place, policy: Policy, now_ms: int, report: Report) -> None:
    if name := retention.due(policy, snapshots_of(directory), now_ms):
        try:
            directory.hdfs.snapshots.create(directory.path, name)
            report("took", directory.in_snapshot(name))
        except SnapshotFault:
            if retention.due(policy, snapshots_of(directory), now_ms) == name:
                raise


def run(directory: Place, policy: Policy, now_ms: int, report: Report) -> None:
    """Applies a policy once. Raises HdfsdError."""
    try:
        take_due(directory, policy, now_ms, report)
    except SnapshotFault:
        # The directory may have reached a limit of snapshots, which only deletions can cure.
        _delete_expired(directory, policy, report)
        take_due(directory, policy, now_ms, report)
    _delete_expired(directory, policy, report)


def rehearse(directory: Place, policy: Policy, now_ms: int, report: Report) -> None:
    """Reports what `run` would do."""
    names = snapshots_of(directory)
    if name := retention.due(policy, names, now_ms):
        names.append(name)
        report("would take", directory.in_snapshot(name))
    for name in retention.expired(policy, names):
        report("would delete", directory.in_snapshot(name))


def _delete_expired(directory: Place, policy: Policy, report: Report) -> None:
    for name in retention.expired(policy, snapshots_of(directory)):
        try:
            directory.hdfs.snapshots.delete(directory.path, name)
            report("deleted", directory.in_snapshot(name))
        except SnapshotFault:
            if name in snapshots_of(directory):
                raise
