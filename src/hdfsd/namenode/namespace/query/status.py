"""Core. Answers reads with protobuf messages: file status, listing, content summary, quota usage.

All functions raise RemoteFault with Hadoop's class and text. Permissions are not checked if `who`
is None. (FSDirStatAndListingOp; for ACLs and xattrs the reads of FSDirAclOp and FSDirXAttrOp.)
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Collection, Generator, Sequence
from contextlib import closing
from functools import lru_cache
from typing import NamedTuple

from hdfsd.base import paths
from hdfsd.base.containers.name_column import names_of
from hdfsd.base.containers.sized_cache import sized_cache
from hdfsd.base.errors import (
    AccessControl,
    FileNotFound,
    IOFault,
    ListingStartAfterNotFound,
    SnapshotFault,
    XAttrNotFound,
)
from hdfsd.base.ids import Block, BlockId, InodeId
from hdfsd.base.twins import restated_in
from hdfsd.journal.editlog.ops import XATTR_SECURITY, AclEntry, XAttr
from hdfsd.namenode.namespace.checks import permission, zones
from hdfsd.namenode.namespace.checks.permission import EXECUTE, READ, STICKY, Principal
from hdfsd.namenode.namespace.checks.resolve import (
    Resolved,
    ec_policy_name_at,
    is_raw_path,
    plain,
    require_any,
    require_file,
    resolve,
)
from hdfsd.namenode.namespace.mutate.attributes import (
    check_acls_enabled,
    check_xattr_api,
    check_xattrs_enabled,
    is_raw,
    may_see_xattr,
)
from hdfsd.namenode.namespace.query import tree_counts
from hdfsd.namenode.namespace.state import attributes, removal, usage
from hdfsd.namenode.namespace.state.former_paths import cost_of, search_below
from hdfsd.namenode.namespace.state.growing_copies import growing_block
from hdfsd.namenode.namespace.state.tables.children import name_order
from hdfsd.namenode.namespace.state.tables.inode import (
    DIRECTORY,
    FILE,
    NO_ROW,
    SYMLINK,
    FileLayout,
    Permission,
)
from hdfsd.namenode.namespace.state.tables.retained import EcPolicyRecord
from hdfsd.namenode.namespace.state.tables.snapshot import CURRENT, Snapshot
from hdfsd.namenode.namespace.state.tables.storage_policy import (
    PROVIDED,
    QUOTA_STORAGE_TYPES,
    TYPE_OF_ORDINAL,
)
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.wire.framing import delimited
from hdfsd.protocol.wire.integers import UINT64_MAX, saturated
from hdfsd.protocol.wire.messages import acl, client_namenode, hdfs, xattr

_READ_EXECUTE = READ | EXECUTE
_U64 = (1 << 64) - 1
"""Quotas of -1 are sent as unsigned 64-bit numbers."""
_IS_DIR = hdfs.HdfsFileStatusProto.IS_DIR
_TYPE_OF_KIND = {
    DIRECTORY: _IS_DIR,
    FILE: hdfs.HdfsFileStatusProto.IS_FILE,
    SYMLINK: hdfs.HdfsFileStatusProto.IS_SYMLINK,
}
_HAS_ACL, _HAS_CRYPT, _HAS_EC, _SNAPSHOT_ENABLED = 1, 2, 4, 8
"""Bits of HdfsFileStatusProto.Flags."""
_ENTRY_TAG = b"\x0a"
"""The tag of DirectoryListingProto.partialListing."""
_SNAPSHOT_SUFFIX = f"/{paths.SNAPSHOT_DIRECTORY}"
_DOT_INODES_ID, _RAW_ID = 16387, 16388
_REPLICATED_POLICY_NAME = "Replicated"
_BLOCK_TEST_COST = 5


class LocatedFile(NamedTuple):
    """The namespace's part of a getBlockLocations reply; the service adds the locations."""

    inode_id: InodeId
    length: int
    """The length of the file without the block that is being written."""
    blocks: tuple[Block, ...]
    under_construction: bool
    """Whether the file is open. If so, its last block is still being written unless it is complete
    in the block map."""
    atime_due: bool
    """Whether the access time is due for an update (dfs.namenode.accesstime.precision). If so, the
    caller logs `mutate.touch` after replying."""
    last_open: bool = False
    """Whether the last block is left out of `length`, so that readers must ask its DataNodes for
    its length."""
    encryption: hdfs.FileEncryptionInfoProto | None = None
    ec_policy: EcPolicyRecord | None = None


class Listing(NamedTuple):
    statuses: list[hdfs.HdfsFileStatusProto]
    rows: Sequence[int]
    """Rows of the statuses, in order (for locations); NO_ROW for entries that are not inodes."""
    remaining: int
    in_snapshot: bool = False
    """Whether the listing is from a snapshot, where no file is being written."""


class ListedRows(NamedTuple):
    rows: Sequence[int]
    remaining: int
    policy_id: int
    """The storage policy of entries that have none of their own."""


# ---- status


@lru_cache(maxsize=4096)
@restated_in("status::write")
def _template(
    kind: int,
    permitted: Permission,
    layout: FileLayout | None,
    policy_id: int,
    flags: int,
    coding: EcPolicyRecord | None,
) -> hdfs.HdfsFileStatusProto:
    """Returns a message with the fields that files of one owner and layout share. Copy the message,
    never change it.

    Copying is six times as fast as building a message field by field.
    """
    status = hdfs.HdfsFileStatusProto(
        fileType=_TYPE_OF_KIND[kind],
        path=b"",
        length=0,
        permission=acl.FsPermissionProto(perm=permitted.mode),
        owner=permitted.user,
        group=permitted.group,
        modification_time=0,
        access_time=0,
        block_replication=layout.replication if layout else 0,
        blocksize=layout.block_size if layout else 0,
        childrenNum=0,
        storagePolicy=policy_id,
        flags=flags,
    )
    add_ec_policy(status, coding)
    return status


@restated_in("status::of")
def _status(
    ns: Namespace, row: int, policy_id: int, into: hdfs.HdfsFileStatusProto | None = None
) -> hdfs.HdfsFileStatusProto:
    """Returns the status with an empty path. If `into` is given, that message is filled, for
    example one inside a reply."""
    status = hdfs.HdfsFileStatusProto() if into is None else into
    status.CopyFrom(_template_of(ns, row, policy_id))
    status.modification_time = ns.mtimes[row] & UINT64_MAX
    status.access_time = ns.atimes[row] & UINT64_MAX
    status.fileId = ns.ids[row]
    _add_content(ns, row, status)
    return status


@restated_in("status::of")
def _template_of(ns: Namespace, row: int, policy_id: int) -> hdfs.HdfsFileStatusProto:
    kind = ns.kinds[row]
    flags = _HAS_ACL if row in ns.acls else 0
    if row in ns.snapshots.directories:
        flags |= _SNAPSHOT_ENABLED
    layout = ns.layouts[ns.layout_of[row]] if kind == FILE else None
    coding = ns.retained.ec_policy(layout.ec_policy_id) if layout and layout.ec_policy_id else None
    return _template(kind, ns.permissions[ns.perms[row]], layout, policy_id, flags, coding)


@restated_in("status::of")
def _add_content(ns: Namespace, row: int, status: hdfs.HdfsFileStatusProto) -> None:
    """Adds a file's length, a directory's number of children, or a link's target."""
    kind = ns.kinds[row]
    if kind == FILE:
        status.length = saturated(ns.blocks.length(row))
    elif kind == DIRECTORY:
        status.childrenNum = len(ns.children.rows.get(row, ()))
    else:
        status.symlink = ns.symlinks[row]


@restated_in("listing::copy")
def _named_statuses(
    ns: Namespace, rows: Sequence[int], policy_id: int, into: hdfs.DirectoryListingProto
) -> list[hdfs.HdfsFileStatusProto]:
    """Fills an empty listing with the statuses of children that inherit a storage policy."""
    into.MergeFromString(_encoded_templates(ns, rows, policy_id))
    statuses = into.partialListing[:]
    names, ids, kinds, mtimes, atimes = ns.names, ns.ids, ns.kinds, ns.mtimes, ns.atimes
    block_ids, lengths = ns.blocks.ids, ns.blocks.lengths
    for status, row, name in zip(statuses, rows, names_of(names, rows), strict=True):
        status.path = name
        status.modification_time = mtimes[row] & UINT64_MAX
        status.access_time = atimes[row] & UINT64_MAX
        status.fileId = ids[row]
        if kinds[row] == FILE and block_ids[row] > 0:
            status.length = lengths[row]  # The file has exactly one block.
        elif kinds[row] != FILE or block_ids[row]:
            _add_content(ns, row, status)
    return statuses


@restated_in("status::write")
def _encoded_templates(ns: Namespace, rows: Sequence[int], policy_id: int) -> bytes:
    """Encodes a listing with the template of each row. Parsing it creates all statuses at once,
    which is several times as fast as copying each template."""
    kinds, perms, layout_of, acls = ns.kinds, ns.perms, ns.layout_of, ns.acls.slots_of(rows)
    policies, snapshottable = ns.directory_policies, ns.snapshots.directories
    known: dict[tuple[int, ...], bytes] = {}
    parts = []
    for row, entries in zip(rows, acls):
        key: tuple[int, ...] = (perms[row], layout_of[row], entries is None)
        if kinds[row] != FILE:
            key += (kinds[row], policies.get(row, 0), row in snapshottable)
        if (part := known.get(key)) is None:
            template = _template_of(ns, row, attributes.own_policy(ns, row) or policy_id)
            part = known[key] = _ENTRY_TAG + delimited(template.SerializeToString())
        parts.append(part)
    return b"".join(parts)


@restated_in("status::write")
def add_ec_policy(status: hdfs.HdfsFileStatusProto, policy: EcPolicyRecord | None) -> None:
    if policy is not None:
        status.flags |= _HAS_EC
        status.ecPolicy.CopyFrom(policy.message())


@restated_in("file_keys::write_info")
def _add_encryption(
    ns: Namespace, row: int, root: int, status: hdfs.HdfsFileStatusProto, path: str = ""
) -> None:
    """Marks the status of an inode that is a zone or lies in the zone at `root`, and adds the key
    of a file. `path` is the path in the request."""
    if root == NO_ROW and row not in ns.zones:
        return
    status.flags |= _HAS_CRYPT
    if (info := _encryption(ns, row, root, path)) is not None:
        status.fileEncryptionInfo.CopyFrom(info)


@restated_in("file_keys::write_info")
def _encryption(
    ns: Namespace, row: int, root: int, path: str
) -> hdfs.FileEncryptionInfoProto | None:
    """Returns the key of a file in a zone. Below /.reserved/raw, clients get no key, and so read
    and write the stored bytes."""
    if root == NO_ROW or ns.kinds[row] != FILE or is_raw_path(path):
        return None
    return zones.encryption_info(ns.zones[root], ns.xattrs.get(row, ()))


def directory_status(ns: Namespace, row: int, name: bytes, into: hdfs.HdfsFileStatusProto) -> None:
    """Fills in the status of a snapshottable directory or a snapshot as their listings show it,
    without flags."""
    _status(ns, row, 0, into)
    into.path = name
    into.flags = 0


@restated_in("reads::get_file_info")
def file_status(
    namespace: Namespace,
    who: Principal | None,
    path: str,
    *,
    follow: bool = True,
    into: hdfs.HdfsFileStatusProto | None = None,
) -> hdfs.HdfsFileStatusProto | None:
    """Answers getFileInfo, or getFileLinkInfo with follow=False. Returns None when there is no such
    file.

    If `into` is given, that message is filled instead of a new one.
    """
    try:
        at = resolve(namespace, who, path, follow=follow, reading=True)
    except AccessControl:
        # A superuser gets this error only if an ancestor is a file, so the path does not exist.
        if who is None or who.is_superuser:
            return None
        raise
    if at.row < 0:
        virtual = _virtual_status(at)
        if virtual is not None and into is not None:
            into.CopyFrom(virtual)
        return virtual
    status = _status(namespace, at.row, _policy(namespace, at), into)
    if namespace.directory_ec_policies and namespace.kinds[at.row] == DIRECTORY:
        add_ec_policy(status, _ec_policy(namespace, at))
    if namespace.zones:
        _add_encryption(namespace, at.row, zones.zone_at(namespace, at), status, path)
    return status


@restated_in("reads::missing")
def _virtual_status(at: Resolved) -> hdfs.HdfsFileStatusProto | None:
    """Returns the status of a directory that is not an inode, or None for any other path."""
    if at.path == paths.RESERVED:
        return _virtual(b"", 0o1770, "", 0)
    if at.snapshots_of >= 0:
        return _virtual(b"", 0o777, "", 0)
    return None


def _virtual(name: bytes, mode: int, group: str, inode_id: int) -> hdfs.HdfsFileStatusProto:
    return hdfs.HdfsFileStatusProto(
        fileType=_IS_DIR,
        path=name,
        length=0,
        permission=acl.FsPermissionProto(perm=mode),
        owner="",
        group=group,
        modification_time=0,
        access_time=0,
        block_replication=0,
        blocksize=0,
        fileId=inode_id,
        childrenNum=0,
        storagePolicy=0,
        flags=0,
    )


@restated_in("creation::write_created")
def status_by_id(
    namespace: Namespace, inode_id: int, into: hdfs.HdfsFileStatusProto | None = None
) -> hdfs.HdfsFileStatusProto:
    """Returns the status of a live inode, such as one that was just created. Its `path` is empty,
    as in getFileInfo.

    If `into` is given, that message is filled instead of a new one.
    """
    row = namespace.row_of(inode_id)
    if row < 0:
        raise KeyError(inode_id)
    status = _status(namespace, row, attributes.effective_policy(namespace, row), into)
    if namespace.zones:
        _add_encryption(namespace, row, zones.zone_above(namespace, row), status)
    return status


@restated_in("listing::copy")
def listing(
    namespace: Namespace,
    who: Principal | None,
    path: str,
    start_after: bytes,
    *,
    into: hdfs.DirectoryListingProto | None = None,
) -> Listing | None:
    """Answers getListing, or returns None for a missing path. A file is listed as one entry with an
    empty name. If `into` is given, it must be empty, and the statuses are built inside it."""
    ns = namespace
    at = resolve(ns, who, path, reading=True)
    if start_after.startswith(b"/"):
        start_after = _start_name(ns, start_after)
    into = hdfs.DirectoryListingProto() if into is None else into
    found = _listing(ns, who, at, start_after, into)
    if found is None:
        return None
    into.remainingEntries = found.remaining
    if ns.zones and at.path != paths.RESERVED:
        root = zones.zone_at(ns, at)
        for status, row in zip(found.statuses, found.rows, strict=True):
            _add_encryption(ns, row, root, status, path)
    if ns.directory_ec_policies:
        is_of_snapshots = at.snapshots_of >= 0
        above = attributes.ec_policy_name_above
        inherited = (
            above(ns, ns.parents[at.directory]) if is_of_snapshots else ec_policy_name_at(ns, at)
        )
        for status, row in zip(found.statuses, found.rows, strict=True):
            if row != NO_ROW and ns.kinds[row] == DIRECTORY:
                add_ec_policy(status, attributes.ec_policy(ns, row, inherited))
    return found


@restated_in("listing::copy")
def _listing(
    ns: Namespace,
    who: Principal | None,
    at: Resolved,
    start_after: bytes,
    into: hdfs.DirectoryListingProto,
) -> Listing | None:
    if at.row < 0:
        if (virtual := _virtual_listing(ns, at, start_after)) is None:
            return None
        into.partialListing.extend(virtual.statuses)
        return virtual._replace(statuses=into.partialListing[:])
    policy, in_snapshot = _policy(ns, at), at.snapshot_id != CURRENT
    if ns.kinds[at.row] != DIRECTORY:
        status = _status(ns, at.row, policy, into.partialListing.add())
        return Listing([status], [at.row], 0, in_snapshot)
    chosen, remaining = _page(ns, who, at, start_after)
    statuses = _named_statuses(ns, chosen, policy, into)
    if in_snapshot:
        for status, row in zip(statuses, chosen, strict=True):
            status.storagePolicy = _latest_own_policy(ns, row) or policy
    return Listing(statuses, chosen, remaining, in_snapshot)


def _latest_own_policy(ns: Namespace, row: int) -> int:
    return attributes.latest_own_policy(ns, ns.ids[row])


@restated_in("listing::copy")
def _page(
    ns: Namespace, who: Principal | None, at: Resolved, start_after: bytes
) -> tuple[Sequence[int], int]:
    """Returns the next children of a directory, and how many follow."""
    if who is not None:
        permission.check(ns, who, at.row, _READ_EXECUTE, at.path)
    rows = ns.children.rows.get(at.row)
    if rows is None:
        return [], 0
    first = ns.children.index_after(at.row, start_after) if start_after else 0
    chosen: Sequence[int] = rows[first : first + ns.limits.list_limit]
    if at.snapshot_id != CURRENT:
        chosen = [ns.snapshots.version_at(row, at.snapshot_id) for row in chosen]
    return chosen, len(rows) - first - len(chosen)


def listed_rows(
    namespace: Namespace, who: Principal | None, path: str, start_after: bytes
) -> ListedRows | None:
    """Returns the inodes that `listing` shows, or None unless the path is a directory that is an
    inode, none of them is encrypted or a directory with an erasure coding policy, and none has
    changed its storage policy since its snapshot."""
    at = resolve(namespace, who, path, reading=True)
    if at.row < 0 or namespace.kinds[at.row] != DIRECTORY or start_after.startswith(b"/"):
        return None
    chosen, remaining = _page(namespace, who, at, start_after)
    if namespace.zones and (
        zones.zone_at(namespace, at) != NO_ROW or not namespace.zones.keys().isdisjoint(chosen)
    ):
        return None
    if (coded := namespace.directory_ec_policies) and (
        ec_policy_name_at(namespace, at) or not coded.keys().isdisjoint(chosen)
    ):
        return None
    if at.snapshot_id != CURRENT and any(
        _latest_own_policy(namespace, row) != attributes.own_policy(namespace, row)
        for row in chosen
    ):
        return None
    return ListedRows(chosen, remaining, _policy(namespace, at))


def unnamed_status(namespace: Namespace, row: int, policy_id: int) -> hdfs.HdfsFileStatusProto:
    """Returns the status of an inode as `listing` shows it, without its name."""
    return _status(namespace, row, policy_id)


@restated_in("reads::missing")
def _virtual_listing(ns: Namespace, at: Resolved, start_after: bytes) -> Listing | None:
    if at.path == paths.RESERVED:
        names = ((b".inodes", _DOT_INODES_ID), (b"raw", _RAW_ID))
        group = ns.limits.supergroup
        found = [_virtual(name, 0o770, group, inode_id) for name, inode_id in names]
        return Listing(found, [NO_ROW] * len(names), 0)
    if at.snapshots_of >= 0:
        return _snapshots(ns, at.snapshots_of, start_after)
    parent = at.path.removesuffix(_SNAPSHOT_SUFFIX)
    if parent != at.path and ns.directory_row(parent) >= 0:
        raise SnapshotFault(f"Directory is not a snapshottable directory: {parent}")
    return None


def _snapshots(ns: Namespace, directory: int, start_after: bytes) -> Listing:
    """Lists the `.snapshot` of a snapshottable directory: its snapshots by name, each with the
    attributes that the directory had."""
    by_name = ns.snapshots.directories[directory].by_name
    first = bisect_right(by_name, name_order(start_after), key=Snapshot.name_key)
    chosen = by_name[first : first + ns.limits.list_limit]
    rows = [ns.snapshots.version_at(directory, snapshot.snapshot_id) for snapshot in chosen]
    statuses = [_status(ns, row, 0) for row in rows]
    for status, snapshot in zip(statuses, chosen, strict=True):
        status.path = snapshot.name.encode()
        # Hadoop's listing also shows the current number of children.
        status.childrenNum = len(ns.children.rows.get(directory, ()))
    return Listing(statuses, rows, len(by_name) - first - len(chosen))


@restated_in("reads::policy_of")
def _policy(ns: Namespace, at: Resolved) -> int:
    """Returns the effective storage policy of an existing inode."""
    return attributes.effective_policy(ns, at.row) if at.snapshot_id == CURRENT else at.policy_id


def _ec_policy(ns: Namespace, at: Resolved) -> EcPolicyRecord | None:
    return attributes.ec_policy(ns, at.row, ec_policy_name_at(ns, at))


def _start_name(ns: Namespace, start_after: bytes) -> bytes:
    """Returns the name to start after when the client sends an inode path, as NFS gateways do."""
    text = start_after.decode(errors="replace")
    if not paths.is_reserved(text):
        return start_after
    try:
        return plain(ns, text).rpartition("/")[2].encode()
    except FileNotFound:
        raise ListingStartAfterNotFound(f"Can't find startAfter {text}") from None


# ---- files


@restated_in("locations::look_up")
def located_file(
    namespace: Namespace, who: Principal | None, path: str, now_ms: int
) -> LocatedFile:
    """Returns the namespace part of getBlockLocations. Requires READ; raises FileNotFound."""
    ns = namespace
    at = resolve(ns, None, path, reading=True)
    row = require_file(ns, at)
    if who is not None and who.permissions_enabled:
        if at.snapshot_id != CURRENT:
            # Directories in a snapshot have their own permissions.
            resolve(ns, who, path, reading=True)
        elif not who.is_superuser:
            permission.check_traverse(ns, who, at.directory)
        check_readable(ns, who, row, at.path)
    precision = ns.limits.access_time_precision_ms
    due = precision > 0 and now_ms > ns.atimes[row] + precision
    found = _located(
        ns, row, due and at.snapshot_id == CURRENT, in_snapshot=at.snapshot_id != CURRENT
    )
    if ns.zones:
        return found._replace(encryption=_encryption(ns, row, zones.zone_at(ns, at), path))
    return found


@restated_in("locations::look_up")
def check_readable(ns: Namespace, who: Principal, row: int, path: str = "") -> None:
    """Raises AccessControl unless the caller may read the file. Its directories have already been
    checked."""
    if who.is_superuser and who.permissions_enabled:
        _refuse_superuser(ns, who, row)
    permission.check(ns, who, row, READ, path)


@restated_in("locations::require_no_security_xattr")
def _refuse_superuser(ns: Namespace, who: Principal, row: int) -> None:
    """Raises AccessControl if the file is marked as unreadable by superusers
    (FSDirectory.checkUnreadableBySuperuser)."""
    if ns.xattrs and any(a.namespace == XATTR_SECURITY for a in ns.xattrs.get(row, ())):
        raise AccessControl(
            f"Access is denied for {who.user} since the superuser is not allowed to perform"
            " this operation."
        )


def located_row(namespace: Namespace, row: int, *, in_snapshot: bool) -> LocatedFile:
    """Works like `located_file`, for a file of a `Listing`."""
    return _located(namespace, row, False, in_snapshot=in_snapshot)


@restated_in("listing::copy")
def only_block(namespace: Namespace, row: int) -> BlockId | None:
    """Returns the block of a closed, replicated file that has exactly one, and otherwise None."""
    block_id = namespace.blocks.ids[row]
    return BlockId(block_id) if block_id > 0 and row not in namespace.open_files else None


@restated_in("locations::look_up")
def _located(ns: Namespace, row: int, atime_due: bool, *, in_snapshot: bool = False) -> LocatedFile:
    """Builds the LocatedFile of a row. With `in_snapshot`, the file counts as open only while the
    snapshot waits for the end of its last block, whose length only the DataNodes know."""
    blocks = ns.blocks.of(row)
    length = ns.blocks.length(row)
    record = None if in_snapshot else ns.open_files.get(row)
    last_open = record is not None and record.last_open and bool(blocks)
    if last_open:
        length -= blocks[-1].num_bytes
    elif in_snapshot and (growing := growing_block(ns, row)) is not None:
        blocks = (*(one for one in blocks if one.block_id != growing.block_id), growing)
        length, last_open = sum(one.num_bytes for one in blocks[:-1]), True
    is_open = record is not None or last_open
    policy = attributes.ec_policy(ns, row, "")
    inode_id = InodeId(ns.ids[row])
    return LocatedFile(
        inode_id, saturated(length), blocks, is_open, atime_due, last_open, None, policy
    )


def resolve_readable(namespace: Namespace, who: Principal, path: str) -> Resolved:
    """Resolves a path, and requires READ on the inode if there is one."""
    at = resolve(namespace, who, path, reading=True)
    if at.row >= 0:
        permission.check(namespace, who, at.row, READ, at.path)
    return at


def erasure_coding_policy(namespace: Namespace, who: Principal, path: str) -> EcPolicyRecord | None:
    """Answers getErasureCodingPolicy, which accepts `/.reserved` and any `.snapshot`."""
    if path == paths.RESERVED:
        return None
    at = resolve_readable(namespace, who, path)
    if at.row < 0 and not at.path.endswith(_SNAPSHOT_SUFFIX):
        raise FileNotFound(f"Path not found: {path}")
    return _ec_policy(namespace, at) if at.row >= 0 else None


def preferred_block_size(namespace: Namespace, who: Principal | None, path: str) -> int:
    row = require_file(namespace, resolve(namespace, who, path, follow=False, reading=True))
    return namespace.layouts[namespace.layout_of[row]].block_size


def is_file_closed(namespace: Namespace, who: Principal | None, path: str) -> bool:
    return (
        require_file(namespace, resolve(namespace, who, path, reading=True))
        not in namespace.open_files
    )


def check_access(namespace: Namespace, who: Principal, path: str, bits: int) -> None:
    """Answers checkAccess. The bits are 4 for read, 2 for write and 1 for execute."""
    at = resolve(namespace, who, path, reading=True)
    if at.row < 0:
        raise FileNotFound(f"Path not found: {at.path}")
    permission.check(namespace, who, at.row, bits, at.path)


def open_files(
    namespace: Namespace,
    path: str,
    after: int,
    count_max: int,
    *,
    only: Collection[int] | None = None,
    with_block: Callable[[BlockId], bool] | None = None,
) -> Generator[None, None, list[client_namenode.OpenFilesBatchResponseProto]]:
    """Answers listOpenFiles in steps: the open files at or below a path, in ascending order of
    inode id, starting above `after`. If `only` is given, it holds the ids of the inodes to choose
    from. If `with_block` is given, a file must have a block that passes this test."""
    below = search_below(namespace, path)
    found: list[client_namenode.OpenFilesBatchResponseProto] = []
    cost = 0
    for inode_id, holder in namespace.leased_files(after):
        is_listed = (only is None or inode_id in only) and below.covers(namespace.row_of(inode_id))
        if is_listed and with_block is not None:
            is_listed = False
            for block in reversed(namespace.blocks_of(inode_id)):
                cost += _BLOCK_TEST_COST
                if cost >= namespace.sizes.open_files_step:
                    cost = 0
                    yield
                if with_block(block.block_id):
                    # The file may have been closed or deleted during a pause.
                    is_listed = namespace.has(inode_id) and bool(namespace.writer_of(inode_id))
                    break
        if is_listed:
            full = namespace.path_of(inode_id)
            cost += cost_of(full) - 1
            writer = namespace.writer_of(inode_id)
            found.append(
                client_namenode.OpenFilesBatchResponseProto(
                    id=inode_id,
                    path=full,
                    clientName=holder,
                    clientMachine=writer[1] if writer else "",
                )
            )
            if len(found) == count_max:
                break
        cost += 1
        if cost >= namespace.sizes.open_files_step:
            cost = 0
            yield
    return found


def link_target(namespace: Namespace, who: Principal | None, path: str) -> str:
    """Returns the target of a symlink (getLinkTarget). Raises FileNotFound when nothing is there,
    and IOFault for other inodes."""
    at = resolve(namespace, who, path, follow=False, reading=True)
    if at.row < 0 and _virtual_status(at) is None:
        raise FileNotFound(f"File does not exist: {at.path}")
    if at.row < 0 or namespace.kinds[at.row] != SYMLINK:
        raise IOFault(f"Path {at.path} is not a symbolic link")
    return namespace.symlinks[at.row].decode()


def storage_policy(namespace: Namespace, who: Principal | None, path: str) -> int:
    """Returns the effective policy id of the path, or 0 when none is set (getStoragePolicy)."""
    at = resolve(namespace, who, path, follow=False, reading=True)
    if at.row < 0:
        raise FileNotFound(f"File/Directory does not exist: {at.path}")
    if who is not None:
        permission.check(namespace, who, at.row, READ, at.path)
    return _policy(namespace, at)


# ---- counts


@restated_in("summary::write_types")
def _add_type_quotas(
    infos: hdfs.StorageTypeQuotaInfosProto, quotas: tuple[int, ...], consumed: Sequence[int]
) -> None:
    if max(quotas) < 0 and not any(consumed):
        infos.SetInParent()
        return
    for ordinal in QUOTA_STORAGE_TYPES:
        quota, used = quotas[ordinal], saturated(consumed[ordinal])
        # Old clients can't parse a reply that names PROVIDED (Hadoop 3.1) or NVDIMM (3.4).
        if ordinal < PROVIDED or (max(quota, -1), used) != (-1, 0):
            infos.typeQuotaInfo.add(
                type=TYPE_OF_ORDINAL[ordinal], quota=quota & _U64, consumed=used
            )


@restated_in("summary::handle")
def count_depends_on_cleanup(namespace: Namespace, who: Principal | None, path: str) -> bool:
    """Returns whether the summary of a path has to wait for the cleanup of snapshots. An earlier
    summary would count inodes and blocks that no snapshot contains any more."""
    if not removal.is_snapshot_cleanup_waiting(namespace):
        return False
    at = resolve(namespace, who, path, follow=False, reading=True)
    return at.row >= 0 and tree_counts.depends_on_cleanup(namespace, at)


@restated_in("summary::handle")
def content_summary(
    namespace: Namespace,
    who: Principal | None,
    path: str,
    into: hdfs.ContentSummaryProto | None = None,
) -> Generator[None, None, hdfs.ContentSummaryProto]:
    """Answers getContentSummary by walking the tree in steps, and fills `into` if it is given.
    Requires READ_EXECUTE on every directory."""
    at = resolve(namespace, who, path, follow=False, reading=True)
    if who is not None and namespace.limits.summary_checks_first:
        at = yield from _checked_listable(namespace, who, path, at)
    if at.row < 0:
        raise FileNotFound(f"File does not exist: {at.path}")
    if who is not None:
        _check_snapshot_root(namespace, who, at)
    ec_policy_name = _summarized_ec_policy(namespace, at)
    limits = attributes.quotas_of(namespace, at.row)  # The row may be freed during the count.
    counts, deleted = yield from tree_counts.count(namespace, who, at)
    summary = hdfs.ContentSummaryProto() if into is None else into
    summary.snapshotLength = saturated(deleted.length)
    summary.snapshotFileCount = deleted.files
    summary.snapshotDirectoryCount = deleted.directories
    summary.snapshotSpaceConsumed = saturated(deleted.space)
    counts.add(deleted)
    summary.length = saturated(counts.length)
    summary.fileCount = counts.files
    summary.directoryCount = counts.directories
    summary.spaceConsumed = saturated(counts.space)
    summary.quota = limits.namespace & _U64
    summary.spaceQuota = limits.space & _U64
    summary.erasureCodingPolicy = ec_policy_name
    _add_type_quotas(summary.typeQuotaInfos, limits.types, counts.types)
    return summary


@restated_in("summary::ec_policy_of")
def _summarized_ec_policy(ns: Namespace, at: Resolved) -> str:
    """Returns the policy that a content summary names. A directory may show `replication`."""
    if ns.kinds[at.row] == DIRECTORY:
        return ec_policy_name_at(ns, at)
    if ns.kinds[at.row] != FILE:
        return ""
    policy = attributes.ec_policy(ns, at.row, "")
    return _REPLICATED_POLICY_NAME if policy is None else policy.name


@restated_in("summary::handle")
def _check_snapshot_root(ns: Namespace, who: Principal, at: Resolved) -> None:
    """Checks the root of a snapshot before a walk. Hadoop's error names that root by its snapshot
    path, but does not do so for inodes below it."""
    if at.snapshot_id != CURRENT and ns.ids[at.row] == ns.ids[at.directory]:
        permission.check(ns, who, at.row, _READ_EXECUTE, at.path)


def _checked_listable(
    ns: Namespace, who: Principal, path: str, at: Resolved
) -> Generator[None, None, Resolved]:
    """Requires READ_EXECUTE on all directories of a tree, which may be in a snapshot. Returns the
    path as it is resolved at the end. If it names another tree after a pause, the check starts
    again."""
    while at.row >= 0 and not who.is_unrestricted:
        tree = ns.ids[at.row], at.snapshot_id
        steps: Generator[None, None, object]
        if at.snapshot_id == CURRENT:
            steps = permission.check_subtree_in_steps(
                ns, who, at.row, _READ_EXECUTE, ignore_empty=False
            )
        else:
            _check_snapshot_root(ns, who, at)
            steps = permission.check_snapshot_subtree(ns, who, at.row, tree[1], _READ_EXECUTE)
        with closing(steps):
            for _ in steps:
                yield
                at = resolve(ns, who, path, follow=False, reading=True)
                if at.row < 0 or (ns.ids[at.row], at.snapshot_id) != tree:
                    break
            else:
                break
    return at


def quota_usage(
    namespace: Namespace, who: Principal | None, path: str
) -> Generator[None, None, hdfs.QuotaUsageProto]:
    """Answers getQuotaUsage from the stored counts when the directory has a quota, else by walking
    the tree in steps."""
    ns = namespace
    at = resolve(ns, who, path, follow=False, reading=True)
    if who is not None:
        at = yield from _checked_listable(ns, who, path, at)
    if at.row < 0:
        raise FileNotFound(f"File/Directory does not exist: {at.path}")
    quotas = attributes.quotas_of(ns, at.row)
    if at.row not in ns.quotas:  # A snapshot's copy of a directory has quotas, but no counts.
        counts, deleted = yield from tree_counts.count(ns, who, at)
        counts.add(deleted)
        inodes, space = counts.files + counts.directories, counts.space
        types = tuple(counts.types)
    else:
        used = usage.of_tree(ns, at.row)
        inodes, space = used.inodes, usage.charged_space(ns, at.row, used)
        types = usage.types_at(ns, at.row, used)
    answer = hdfs.QuotaUsageProto(
        fileAndDirectoryCount=inodes,
        quota=quotas.namespace & _U64,
        spaceConsumed=saturated(space),
        spaceQuota=quotas.space & _U64,
    )
    _add_type_quotas(answer.typeQuotaInfos, quotas.types, types)
    return answer


# ---- ACLs and extended attributes


def acl_status(
    namespace: Namespace, who: Principal | None, path: str, into: acl.AclStatusProto | None = None
) -> acl.AclStatusProto:
    """Answers getAclStatus with the stored entries. The entries of owner, mask and other are in the
    permission. If `into` is given, that message is filled instead of a new one."""
    into = acl.AclStatusProto() if into is None else into
    check_acls_enabled(namespace)
    at = resolve(namespace, who, path, reading=True)
    if at.snapshots_of >= 0:
        into.owner, into.group, into.sticky = "", "", False
        return into
    row = require_any(at)
    into.CopyFrom(
        _acl_status(namespace.permissions[namespace.perms[row]], namespace.acls.get(row, ()))
    )
    return into


@sized_cache
def _acl_status(permitted: Permission, entries: tuple[AclEntry, ...]) -> acl.AclStatusProto:
    user, group, mode = permitted
    return acl.AclStatusProto(
        owner=user,
        group=group,
        sticky=bool(mode & STICKY),
        entries=map(acl_entry_message, entries),
        permission=acl.FsPermissionProto(perm=mode),
    )


def acl_entry_message(entry: AclEntry) -> acl.AclEntryProto:
    return acl.AclEntryProto(
        type=entry.type,  # type: ignore[arg-type]
        scope=entry.scope,  # type: ignore[arg-type]
        permissions=entry.permission,  # type: ignore[arg-type]
        name=entry.name,
    )


def _visible_xattrs(ns: Namespace, who: Principal, path: str) -> list[XAttr]:
    row = require_any(resolve_readable(ns, who, path))
    return [a for a in ns.xattrs.get(row, ()) if may_see_xattr(who, a, is_raw(path))]


def xattr_message(attribute: XAttr) -> xattr.XAttrProto:
    return xattr.XAttrProto(
        namespace=attribute.namespace,  # type: ignore[arg-type]
        name=attribute.name,
        value=attribute.value,
    )


def get_xattrs(
    namespace: Namespace, who: Principal, path: str, wanted: list[xattr.XAttrProto]
) -> list[xattr.XAttrProto]:
    """Answers getXAttrs with all xattrs that the caller may see, or exactly the wanted ones. Raises
    XAttrNotFound if one of those is missing."""
    check_xattrs_enabled(namespace)
    for message in wanted:
        value = message.value if message.HasField("value") else None
        check_xattr_api(who, XAttr(message.namespace, message.name, value), is_raw(path))
    visible = _visible_xattrs(namespace, who, path)
    if not wanted:
        return [xattr_message(attribute) for attribute in visible]
    by_name = {(a.namespace, a.name): a for a in visible}
    found = [by_name.get((int(m.namespace), m.name)) for m in wanted]
    if any(attribute is None for attribute in found):
        raise XAttrNotFound("At least one of the attributes provided was not found.")
    return [xattr_message(attribute) for attribute in found if attribute is not None]


def list_xattrs(namespace: Namespace, who: Principal, path: str) -> list[xattr.XAttrProto]:
    """Answers listXAttrs with all xattrs that the caller may see."""
    check_xattrs_enabled(namespace)
    return [xattr_message(attribute) for attribute in _visible_xattrs(namespace, who, path)]
