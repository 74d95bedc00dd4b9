"""Core. Quotas, storage and erasure coding policies, encryption zones and xattrs of inodes."""

from __future__ import annotations

from collections.abc import Iterable

from google.protobuf.message import DecodeError

from hdfsd.base.paths import ZONE_XATTR
from hdfsd.base.twins import restated_in
from hdfsd.journal.editlog.ops import XATTR_RAW, XATTR_SYSTEM, XAttr
from hdfsd.namenode.namespace.state.containing_snapshots import newest_snapshot
from hdfsd.namenode.namespace.state.stored_names import XATTR
from hdfsd.namenode.namespace.state.tables.inode import (
    DIRECTORY,
    FILE,
    NO_QUOTAS,
    NO_ROW,
    ROOT,
    FileLayout,
    Quotas,
)
from hdfsd.namenode.namespace.state.tables.retained import EcPolicyRecord
from hdfsd.namenode.namespace.state.tables.snapshot import NO_SNAPSHOT
from hdfsd.namenode.namespace.state.tables.storage_policy import (
    STRIPING_POLICY_IDS,
    asks_satisfier,
    policy_of_xattrs,
)
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.erasure.layout import Layout
from hdfsd.protocol.wire.messages import hdfs
from hdfsd.protocol.wire.storage_policies import POLICY_BY_ID, POLICY_BY_NAME, BlockStoragePolicy

EC_XATTR = "hdfs.erasurecoding.policy"
_LENGTH_BYTES = 4


def quotas_of(ns: Namespace, row: int) -> Quotas:
    """Returns the quotas of a directory, or of one of its snapshot copies."""
    return ns.quotas.get(row) or ns.snapshots.copied_quotas.get(row, NO_QUOTAS)


def set_quotas(ns: Namespace, row: int, quotas: Quotas) -> None:
    if quotas.is_any or row == ROOT:
        ns.quotas[row] = quotas
    else:
        ns.quotas.pop(row, None)


@restated_in("status::own_policy")
def own_policy(ns: Namespace, row: int) -> int:
    """Returns the id of the storage policy that is set on the inode itself, or 0."""
    if ns.kinds[row] == FILE:
        return ns.layouts[ns.layout_of[row]].storage_policy_id
    return ns.directory_policies.get(row, 0)


@restated_in("status::policy_below")
def effective_policy(ns: Namespace, row: int) -> int:
    """Returns the storage policy id of the row or of its nearest ancestor that has one, or 0."""
    if ns.kinds[row] == FILE:
        _, _, own, is_striped = layout = ns.layouts[ns.layout_of[row]]
        if own or is_striped:
            return file_policy(layout, 0 if own else effective_policy(ns, ns.parents[row]))
        row = ns.parents[row]
    policies = ns.directory_policies
    if not policies:
        return 0
    directory = ns.policy_search.nearest(row)
    return 0 if directory == NO_ROW else policies[directory]


@restated_in("status::policy_below")
def file_policy(layout: FileLayout, inherited: int) -> int:
    """Returns the storage policy that applies to a file, given the policy of its directory."""
    policy_id = layout.storage_policy_id or inherited
    return _for_striped(policy_id) if layout.ec_policy_id else policy_id


@restated_in("striping::for_striped")
def _for_striped(policy_id: int) -> int:
    return policy_id if policy_id in STRIPING_POLICY_IDS else 0


def latest_own_policy(ns: Namespace, inode_id: int) -> int:
    """Returns the policy that is set on an inode now, or in its newest snapshot if it was deleted.
    Snapshots show this policy, because they share their blocks with the present tree."""
    if (row := ns.row_of(inode_id)) != NO_ROW:
        return own_policy(ns, row)
    row = ns.newest_row(inode_id)
    return 0 if row == NO_ROW else own_policy(ns, _last_shown(ns, row)[1])


@restated_in("past::latest_policy")
def latest_policy(ns: Namespace, inode_id: int) -> int:
    """Returns the effective policy of an inode at its latest place, also of one that only snapshots
    contain (INode.getStoragePolicyID)."""
    if (row := ns.row_of(inode_id)) != NO_ROW:
        return effective_policy(ns, row)
    if (row := ns.newest_row(inode_id)) == NO_ROW:
        return 0
    place, state = _last_shown(ns, row)
    policy_id = own_policy(ns, state) or _policy_above_deleted(ns, place)
    return _for_striped(policy_id) if policy_id and striping(ns, row) else policy_id


def _is_cleanup_waiting(ns: Namespace) -> bool:
    return bool(ns.detached) or not ns.snapshots.is_clean


def _last_shown(ns: Namespace, row: int) -> tuple[int, int]:
    """Returns the place and the state of a deleted inode in the newest snapshot that contains it.
    While a cleanup waits, the inode may still have later places and states that no snapshot
    shows."""
    snapshots = ns.snapshots
    if _is_cleanup_waiting(ns):
        newest, place = max((newest_snapshot(ns, one), one) for one in snapshots.all_rows(row))
        if newest != NO_SNAPSHOT:
            return place, snapshots.version_at(place, newest)
    return row, snapshots.last_copy(row)


def _policy_above_deleted(ns: Namespace, row: int) -> int:
    while ns.directory_policies:
        row = ns.parents[row]
        if not _is_cleanup_waiting(ns):
            row = ns.kept_policy_search.nearest(row)
        if row == NO_ROW:
            break
        if (present := ns.row_of(ns.ids[row])) != NO_ROW:
            return effective_policy(ns, present)
        row, state = _last_shown(ns, ns.newest_row(ns.ids[row]))
        if own := own_policy(ns, state):
            return own
    return 0


def snapshot_root_policy(ns: Namespace, directory: int, snapshot_id: int) -> int:
    """Returns the policy of a snapshot's root, which alone keeps the one it had at that time."""
    own = own_policy(ns, ns.snapshots.version_at(directory, snapshot_id))
    return own or effective_policy(ns, directory)


def default_policy(ns: Namespace) -> BlockStoragePolicy:
    return POLICY_BY_NAME[ns.limits.policies.default_policy]


def policy_or_default(ns: Namespace, policy_id: int) -> BlockStoragePolicy:
    return POLICY_BY_ID.get(policy_id) or default_policy(ns)


def placement_policy(ns: Namespace, inode_id: int) -> BlockStoragePolicy:
    """Returns the policy that places the blocks of a file."""
    return policy_or_default(ns, latest_policy(ns, inode_id))


def ec_policy_id(ns: Namespace, row: int) -> int:
    """Returns the erasure coding policy of a file, or 0. The row that a renamed or deleted file
    leaves behind may have its layout only in its snapshot copies."""
    versions = ns.snapshots.versions
    if versions and (own := versions.get(row)):
        row = own[0][1]
    return ns.layouts[ns.layout_of[row]].ec_policy_id


def striping(ns: Namespace, row: int) -> Layout | None:
    """Returns the layout of a file's block groups, or None for any inode but a striped file."""
    policy_id = ec_policy_id(ns, row) if ns.kinds[row] == FILE else 0
    return ns.retained.ec_policy(policy_id).layout if policy_id else None


def ec_policy_name_above(ns: Namespace, row: int) -> str:
    """Returns the erasure coding policy of the nearest directory at or above a row, or ""."""
    holder = ns.ec_policy_search.nearest(row) if ns.directory_ec_policies else NO_ROW
    return "" if holder == NO_ROW else ns.directory_ec_policies[holder]


def ec_policy(ns: Namespace, row: int, inherited: str) -> EcPolicyRecord | None:
    """Returns the erasure coding policy of an inode. A file keeps the one that it was created with;
    a directory without its own has the `inherited` one."""
    if ns.kinds[row] == FILE:
        policy_id = ns.layouts[ns.layout_of[row]].ec_policy_id
        return ns.retained.ec_policy(policy_id) if policy_id else None
    if ns.kinds[row] != DIRECTORY:
        return None
    return ns.retained.ec_policies.get(ns.directory_ec_policies.get(row, inherited))


def ec_xattr(name: str) -> XAttr:
    """Returns the xattr that gives a directory an erasure coding policy."""
    text = name.encode()
    return XAttr(XATTR_SYSTEM, EC_XATTR, len(text).to_bytes(_LENGTH_BYTES, "big") + text)


def is_ec_xattr(attribute: XAttr) -> bool:
    return attribute.namespace == XATTR_SYSTEM and attribute.name == EC_XATTR


def ec_policy_name_of_xattrs(xattrs: Iterable[XAttr]) -> str:
    """Returns the name of the erasure coding policy in a directory's xattrs, or ""."""
    attribute = next(filter(is_ec_xattr, xattrs), None)
    value = attribute.value if attribute is not None else None
    return (value or b"")[_LENGTH_BYTES:].decode(errors="replace")


def is_zone(attribute: XAttr) -> bool:
    """Returns whether an xattr is the one that makes a directory an encryption zone."""
    return attribute.namespace == XATTR_RAW and attribute.name == ZONE_XATTR


def zone_of_xattrs(xattrs: tuple[XAttr, ...]) -> hdfs.ZoneEncryptionInfoProto | None:
    """Returns the zone that a directory's xattrs describe. A malformed xattr gives a zone with an
    unknown cipher, in which no file can be created."""
    attribute = next(filter(is_zone, xattrs), None)
    if attribute is None:
        return None
    try:
        zone = hdfs.ZoneEncryptionInfoProto.FromString(attribute.value or b"")
    except DecodeError:
        zone = hdfs.ZoneEncryptionInfoProto()
    progress = zone.reencryptionProto
    # Protobuf returns bytes for a text that is not UTF-8.
    texts = (zone.keyName, progress.ezKeyVersionName, progress.lastFile)
    if zone.IsInitialized() and all(isinstance(text, str) for text in texts):
        return zone
    return hdfs.ZoneEncryptionInfoProto(
        suite=hdfs.UNKNOWN, cryptoProtocolVersion=hdfs.UNKNOWN_PROTOCOL_VERSION, keyName=""
    )


def set_xattrs(ns: Namespace, row: int, xattrs: tuple[XAttr, ...]) -> None:
    if not asks_satisfier(xattrs):
        ns.satisfier_queue.pop(row, None)
        ns.satisfier_taken.pop(row, None)
    elif row not in ns.satisfier_taken and not ns.is_deleted(row):
        ns.satisfier_queue[row] = None
    if xattrs:
        ns.xattrs[row] = xattrs
        ns.stored_names.add([(XATTR, one.name) for one in xattrs])
    else:
        ns.xattrs.discard(row)
    if ns.kinds[row] == DIRECTORY:
        policy = policy_of_xattrs(xattrs)
        if policy != ns.directory_policies.get(row, 0):
            ns.totals.update_below(row)
            ns.shape.changes += 1
        if policy:
            ns.directory_policies[row] = policy
        else:
            ns.directory_policies.pop(row, None)
        ec_name = ec_policy_name_of_xattrs(xattrs)
        if bool(ec_name) != (row in ns.directory_ec_policies):
            ns.shape.changes += 1
        if ec_name:
            ns.directory_ec_policies[row] = ec_name
        else:
            ns.directory_ec_policies.pop(row, None)
        zone = zone_of_xattrs(xattrs)
        if (zone is not None) != (row in ns.zones):
            ns.shape.changes += 1
        if zone is not None:
            ns.zones[row] = zone
        else:
            ns.zones.pop(row, None)
