"""Adapter. Stores, finds and ends the policies of directories. All of this needs a superuser."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress

from hdfsd.base import paths
from hdfsd.base.errors import (
    AccessControl,
    FileAlreadyExists,
    FileNotFound,
    HdfsdError,
    IOFault,
    UsageError,
    XAttrNotFound,
)
from hdfsd.base.snapshot_policy import POLICY_XATTR, Policy
from hdfsd.client.fs import snapshot_trash
from hdfsd.client.fs.mount_table import is_within
from hdfsd.protocol.wire.messages import xattr
from hdfsd.tools.copying.handles import HdfsHandle
from hdfsd.tools.copying.places import Place, snapshots_of, status_at
from hdfsd.tools.mirror.nesting import allow_snapshots, mirror_into
from hdfsd.tools.snapshots import capacity
from hdfsd.tools.snapshots.directories import (
    Snapshottable,
    mount_points,
    snapshottable_beside,
    snapshottable_within,
    unless_unmounted,
)

AT_MOUNT_POINT = (
    "a router takes no snapshots at or above its mount points: use the directory's URI in its own"
    " nameservice"
)
_KEY = xattr.XAttrProto(namespace="TRUSTED", name=POLICY_XATTR)


def administered(place: Place, *, must_exist: bool = True) -> Place:
    """Returns the directory of HDFS that a place stands for. Raises HdfsdError unless the caller
    can see its policies."""
    place = place.resolved()
    if not isinstance(place.handle, HdfsHandle) or is_within(place.path, paths.RESERVED):
        raise HdfsdError(f"{place}: policies need plain directories of hdfs://")
    if must_exist and not ((status := status_at(place)) and status.is_directory):
        raise HdfsdError(f"{place} is not a directory")
    _require_superuser(place)
    return place


def _require_superuser(place: Place) -> None:
    """Asks for the policy by its name. In a list of all attributes, the NameNode would hide it
    from other users and report no error."""
    try:
        # Hadoop 2 has no class for a missing attribute.
        with suppress(XAttrNotFound, IOFault, FileNotFound), unless_unmounted():
            place.hdfs.attributes.xattrs(place.path, [_KEY])
    except AccessControl:
        raise HdfsdError(
            f"policies need a superuser of {place.root}, and {place.hdfs.user} is none"
        ) from None


def candidates_within(top: Place) -> list[Place]:
    """Returns the directories at or below `top` that may have a policy."""
    mounts = mount_points(top)
    for mount in mounts:
        if mount != top and is_within(mount.path, top.path):
            _require_superuser(mount)
    return [one.place for one in snapshottable_within(top, mounts)]


def stored_policy(directory: Place) -> bytes | None:
    for one in directory.hdfs.attributes.xattrs(directory.path):
        if (one.namespace, one.name) == (_KEY.namespace, _KEY.name):
            return one.value
    return None


def refuse_mount_points(directory: Place) -> None:
    mounts = [one.path for one in mount_points(directory) if one.path != "/"]
    if any(is_within(mount, directory.path) for mount in mounts):
        raise HdfsdError(f"{directory}: {AT_MOUNT_POINT}")


def changed_policy(directory: Place, counts: Mapping[str, int]) -> Policy:
    """Returns the directory's policy with these counts, and with its present ones for the rest."""
    stored, policy = stored_policy(directory), Policy()
    if stored is not None and len(counts) < len(policy):
        policy = Policy.decoded(stored)
    policy = policy._replace(**counts)
    if not counts or not any(policy):
        raise UsageError("give --hourly, --daily or --weekly; `hdfsd snapshots end` ends a policy")
    return policy


def check_room(directory: Place, policy: Policy, limits: capacity.Limits) -> None:
    """Raises HdfsdError if the limits can't hold the policy beside the other snapshots."""
    demands = {one.place: _demand(one, limits) for one in snapshottable_beside(directory)}
    names = snapshots_of(directory) if directory in demands else []
    before = demands.pop(directory, 0)
    wanted = capacity.needed(policy, names, limits)
    if reason := capacity.refusal(limits, wanted, before, sum(demands.values())):
        raise HdfsdError(f"{directory} can't keep {policy} snapshots: {reason}")


def _demand(directory: Snapshottable, limits: capacity.Limits) -> int:
    """Returns how many snapshots a directory will have with its present policy, or without one."""
    stored = stored_policy(directory.place)
    try:
        policy = Policy.decoded(stored or b"")
    except HdfsdError:
        return directory.snapshots
    return capacity.needed(policy, snapshots_of(directory.place), limits)


def set_policy(directory: Place, policy: Policy) -> None:
    """Allows snapshots, creates their trash if the NameNode uses one, and stores the policy."""
    _refuse_target(directory)
    needs_trash = directory.hdfs.has_snapshot_trash() and not _has_trash(directory)
    allow_snapshots(directory, "set the policy on")
    if needs_trash:
        snapshot_trash.provision(directory.hdfs, directory.path)
    value = xattr.XAttrProto(namespace=_KEY.namespace, name=_KEY.name, value=policy.encoded())
    directory.hdfs.attributes.set_xattr(directory.path, value)


def end_policy(directory: Place) -> None:
    """Removes the policy, and leaves its snapshots."""
    if stored_policy(directory) is None:
        raise HdfsdError(f"{directory} has no policy; `hdfsd snapshots list` shows all")
    _refuse_target(directory)
    directory.hdfs.attributes.remove_xattr(directory.path, _KEY)


def _has_trash(directory: Place) -> bool:
    try:
        return snapshot_trash.is_provisioned(directory.hdfs, directory.path)
    except FileAlreadyExists:
        raise HdfsdError(
            f"{snapshot_trash.trash_of(str(directory))} must become the trash of all users: rename"
            " it, or make it a directory with the mode 1777 (`hdfsd dfs -chmod`)"
        ) from None


def _refuse_target(directory: Place) -> None:
    if source := mirror_into(directory):
        raise HdfsdError(
            f"{directory} is the target of a mirror of {source}, which a change of its policy would"
            " stop. `hdfsd mirror --keep` chooses the mirror's snapshots; change the policy after"
            " `hdfsd mirror promote`"
        )
