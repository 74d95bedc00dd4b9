"""Adapter. Makes a directory snapshottable, or explains the conflict with one above or below it."""

from __future__ import annotations

from hdfsd.base.errors import SnapshotFault
from hdfsd.client.fs.mount_table import is_within
from hdfsd.tools.copying.places import Place, snapshots_of
from hdfsd.tools.copying.tally import reason_of
from hdfsd.tools.mirror.records import Records
from hdfsd.tools.mirror.state import NeedsOperator


def mirror_into(directory: Place) -> str | None:
    """Returns the source of the mirror whose target this directory is, if there is one."""
    state = Records(directory).load()
    return None if state is None or state.is_promoted else state.source


def allow_snapshots(directory: Place, action: str) -> None:
    """Raises NeedsOperator if the NameNode refuses. `action` is what the caller wants to do with
    the directory, such as "mirror"."""
    try:
        directory.hdfs.snapshots.allow(directory.path)
    except SnapshotFault as error:
        for path in sorted(one.path for one in directory.hdfs.snapshots.directories()):
            if is_within(path, directory.path) != is_within(directory.path, path):
                raise NeedsOperator(_conflict(directory, directory.at(path), action)) from None
        raise NeedsOperator(reason_of(error)) from None


def _conflict(directory: Place, other: Place, action: str) -> str:
    is_inside = is_within(directory.path, other.path)
    instead = f"{action} {other.path} instead"
    freeing = (
        f"end any policy of {other.path} (`hdfsd snapshots end`), delete its snapshots and run"
        f" `hdfsd dfsadmin -disallowSnapshot {other.path}`"
    )
    if source := mirror_into(other):
        role = f"is the target of a mirror of {source}"
        instead = "choose a directory beside it (`hdfsd mirror --keep` sets its own snapshots)"
        freeing = f"end that mirror (`hdfsd mirror promote`), {freeing}"
    elif any(name.startswith("mirror-") for name in snapshots_of(other)):
        role = "has the snapshots of a mirror"
        freeing = f"give up that mirror, {freeing}"
    else:
        role = "is snapshottable"
    return (
        f"{directory} {'lies in' if is_inside else 'contains'} {other.path}, which {role}, and"
        f" HDFS forbids nested snapshottable directories. Either {instead}, or {freeing}"
    )
