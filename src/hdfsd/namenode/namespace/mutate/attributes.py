"""Core. Builds the edit ops that change attributes of files and directories (FSDirAttrOp,
FSDirAclOp, FSDirXAttrOp)."""

from __future__ import annotations

from collections.abc import Sequence

from hdfsd.base import paths
from hdfsd.base.errors import (
    AccessControl,
    AclFault,
    FileNotFound,
    HadoopIllegalArgument,
    IllegalArgument,
    IOFault,
    UnsupportedAction,
)
from hdfsd.base.ids import InodeId
from hdfsd.base.twins import restated_in
from hdfsd.journal.editlog import ops
from hdfsd.journal.editlog.ops import (
    ACL_DEFAULT,
    XATTR_RAW,
    XATTR_SECURITY,
    XATTR_TRUSTED,
    XATTR_USER,
    AclEntry,
    EditOp,
    XAttr,
)
from hdfsd.namenode.namespace.checks import permission, quota
from hdfsd.namenode.namespace.checks.open_paths import fits_into_edit
from hdfsd.namenode.namespace.checks.permission import STICKY, WRITE, Principal
from hdfsd.namenode.namespace.checks.resolve import (
    Resolved,
    invalid_path,
    require_any,
    require_directory,
    resolve,
)
from hdfsd.namenode.namespace.mutate.files import check_replication, require_policy
from hdfsd.namenode.namespace.mutate.requests import XATTR_CREATE, XATTR_REPLACE, RequestInfo
from hdfsd.namenode.namespace.mutate.zones import check_raw_xattr
from hdfsd.namenode.namespace.state import acl, attributes
from hdfsd.namenode.namespace.state.tables.inode import (
    DIRECTORY,
    FILE,
    QUOTA_DONT_SET,
    QUOTA_RESET,
    ROOT,
)
from hdfsd.namenode.namespace.state.tables.storage_policy import UNSPECIFIED_ID
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.namenode.namespace.state.usage_of_files import Planned
from hdfsd.protocol.wire.storage_policies import POLICY_BY_ID

_UNREADABLE_BY_SUPERUSER = "hdfs.unreadable.by.superuser"
_NO_DEFAULT_ACL = "Invalid ACL: only directories may have a default ACL."
XATTR_PREFIXES = ("user", "trusted", "security", "system", "raw")
"""The prefixes of xattr names, indexed by `XAttr.namespace`."""


@restated_in("writes::set_permission")
def _owned(ns: Namespace, request: RequestInfo, path: str) -> Resolved:
    """Resolves a path that the caller must own (FSDirectory.checkOwner). It also checks EXECUTE on
    the ancestors, which `resolve` skips when permissions are disabled."""
    who = request.who
    at = resolve(ns, who, path)
    if at.row < 0:
        raise FileNotFound(f"Directory/File does not exist {at.path}")
    if not who.permissions_enabled and not who.is_superuser:
        permission.check_traverse(ns, who, at.directory)
    permission.check_owner(ns, who, at.row)
    return at


@restated_in("writes::set_permission")
def _refuse_reserved(path: str) -> None:
    if path == paths.RESERVED:
        raise invalid_path(path)


# ---- permission, owner, times, replication


@restated_in("writes::set_permission")
def set_permission(ns: Namespace, request: RequestInfo, path: str, mode: int) -> list[EditOp]:
    """Returns the op that sets a mode, or no op when the inode already has it."""
    _refuse_reserved(path)
    at = _owned(ns, request, path)
    mode &= 0o1777
    if ns.permissions[ns.perms[at.row]].mode == mode:
        return []
    return [ops.SetPermissionsOp(at.path, mode)]


def set_owner(
    ns: Namespace, request: RequestInfo, path: str, user: str | None, group: str | None
) -> list[EditOp]:
    """Returns the op that sets the owner and group, or no op when nothing changes. None keeps the
    user or group."""
    _refuse_reserved(path)
    at = _owned(ns, request, path)
    who = request.who
    if not who.is_superuser:
        if user is not None and user != who.user:
            raise AccessControl(
                f"User {who.user} is not a super user (non-super user cannot change owner)."
            )
        if group is not None and group not in who.groups:
            raise AccessControl(f"User {who.user} does not belong to {group}")
    old = ns.permissions[ns.perms[at.row]]
    if (user or old.user) == old.user and (group or old.group) == old.group:
        return []
    return [ops.SetOwnerOp(at.path, user or "", group or "")]


def set_times(
    ns: Namespace, request: RequestInfo, path: str, mtime_ms: int, atime_ms: int
) -> list[EditOp]:
    """Returns the op that sets the times of an inode. A negative time leaves the old one."""
    mtime_ms, atime_ms = max(mtime_ms, -1), max(atime_ms, -1)
    if not ns.limits.access_time_precision_ms and atime_ms != -1:
        raise IOFault(
            "Access time for hdfs is not configured.  Please set"
            " dfs.namenode.accesstime.precision configuration parameter."
        )
    at = resolve(ns, request.who, path)
    if at.row >= 0:
        permission.check(ns, request.who, at.row, WRITE)
    if at.row < 0:
        raise FileNotFound(f"File/Directory {at.path} does not exist.")
    if mtime_ms == -1 and atime_ms == -1:
        return []
    return [ops.TimesOp(at.path, mtime_ms, atime_ms)]


def touch(ns: Namespace, now_ms: int, inode_id: InodeId) -> list[EditOp]:
    """Returns the op that sets the access time after a read. The read must not fail, so there is no
    op if the file is gone or its path is too long for an edit."""
    row = ns.row_of(inode_id)
    if row < 0:
        return []
    path = ns.path_of_row(row)
    return [ops.TimesOp(path, -1, now_ms)] if fits_into_edit(path) else []


def set_replication(
    ns: Namespace, request: RequestInfo, path: str, replication: int
) -> list[EditOp] | None:
    """Returns the op that sets the replication, or None for a missing path, a directory or a
    striped file; the RPC then answers false."""
    check_replication(ns, path, replication, None)
    at = resolve(ns, request.who, path)
    if at.row < 0:
        return None
    permission.check(ns, request.who, at.row, WRITE)
    layout = ns.layouts[ns.layout_of[at.row]] if ns.kinds[at.row] == FILE else None
    if layout is None or layout.ec_policy_id:
        return None
    quota.verify_change(ns, at.row, Planned(replication=replication))
    return [ops.SetReplicationOp(at.path, replication)]


# ---- quotas, storage policy


def set_quota(
    ns: Namespace,
    request: RequestInfo,
    path: str,
    namespace_quota: int,
    space_quota: int,
    storage_type: int | None = None,
) -> list[EditOp]:
    """Returns the op that sets quotas, or no op when nothing changes. With `storage_type` (the edit
    log's ordinal), `space_quota` is the quota for that type."""
    if not ns.limits.owners_set_quotas:
        permission.check_superuser(request.who, _quota_command(namespace_quota, space_quota))
    at = resolve(ns, request.who, path)
    if not request.who.is_superuser:
        _check_parent_owner(ns, request.who.user, at.directory)
    for value in (namespace_quota, space_quota):
        if value < 0 and value != QUOTA_RESET:
            raise IllegalArgument(
                f"Illegal value for nsQuota or ssQuota : {namespace_quota} and {space_quota}"
            )
    enabled = ns.limits.policies.type_quotas_enabled
    if storage_type is not None and (not enabled or namespace_quota != QUOTA_DONT_SET):
        raise UnsupportedAction(
            "Failed to set quota by storage type because either"
            f"dfs.quota.by.storage.type.enabled is set to {str(enabled).lower()} or nsQuota value"
            f" is illegal {namespace_quota}"
        )
    row = require_directory(ns, at)
    return _quota_change(ns, row, at.path, namespace_quota, space_quota, storage_type)


def _check_parent_owner(ns: Namespace, user: str, directory: int) -> None:
    if directory < 0 or ns.permissions[ns.perms[directory]].user != user:
        raise AccessControl(
            f"Access denied for user {user}. Superuser or owner of parent folder privilege is"
            " required"
        )


def _quota_command(namespace_quota: int, space_quota: int) -> str:
    """Returns the operation's name for the error message (FSNamesystem.getQuotaCommand)."""
    if (namespace_quota, space_quota) == (QUOTA_RESET, QUOTA_DONT_SET):
        return "clearQuota"
    if (namespace_quota, space_quota) == (QUOTA_DONT_SET, QUOTA_RESET):
        return "clearSpaceQuota"
    return "setQuota" if space_quota == QUOTA_DONT_SET else "setSpaceQuota"


def _quota_change(
    ns: Namespace, row: int, path: str, namespace_quota: int, space_quota: int, kind: int | None
) -> list[EditOp]:
    old = attributes.quotas_of(ns, row)
    if space_quota == QUOTA_DONT_SET:
        # Hadoop takes the total space quota even if the call is about one storage type
        # (FSDirAttrOp.unprotectedSetQuota).
        space_quota = old.space
    if kind is not None:
        if row in ns.quotas and old.types[kind] == space_quota:
            return []
        return [ops.SetQuotaByStorageTypeOp(path, kind, space_quota)]
    if row == ROOT and namespace_quota == QUOTA_RESET:
        namespace_quota = QUOTA_DONT_SET
    elif namespace_quota == QUOTA_DONT_SET:
        namespace_quota = old.namespace
    if (namespace_quota, space_quota) == old[:2]:
        return []
    return [ops.SetQuotaOp(path, namespace_quota, space_quota)]


def set_storage_policy(ns: Namespace, request: RequestInfo, path: str, policy: str) -> list[EditOp]:
    """Returns the op that sets a storage policy, whose name is case-insensitive. A file created
    under LAZY_PERSIST keeps that policy."""
    check_policies_enabled(ns, "set storage policy")
    _check_policy_rights(ns, request.who, "setStoragePolicy")
    wanted = require_policy(policy)
    at = _policy_target(ns, request, path)
    if ns.kinds[at.row] == FILE and wanted.copy_on_create_file:
        raise HadoopIllegalArgument(f"Policy {wanted} cannot be set after file creation.")
    return _policy_op(ns, at, wanted.policy_id)


def unset_storage_policy(ns: Namespace, request: RequestInfo, path: str) -> list[EditOp]:
    check_policies_enabled(ns, "unset storage policy")
    _check_policy_rights(ns, request.who, "unsetStoragePolicy")
    return _policy_op(ns, _policy_target(ns, request, path), UNSPECIFIED_ID)


def check_policies_enabled(ns: Namespace, doing: str) -> None:
    if not ns.limits.policies.enabled:
        raise IOFault(f"Failed to {doing} since dfs.storage.policy.enabled is set to false.")


def _check_policy_rights(ns: Namespace, who: Principal, operation: str) -> None:
    if ns.limits.policies.superuser_only and not who.is_unrestricted:
        permission.check_superuser(who, operation)


def _policy_target(ns: Namespace, request: RequestInfo, path: str) -> Resolved:
    at = resolve(ns, request.who, path)
    if at.row < 0:
        raise FileNotFound(f"File/Directory does not exist: {at.path}")
    permission.check(ns, request.who, at.row, WRITE)
    return at


def _policy_op(ns: Namespace, at: Resolved, policy_id: int) -> list[EditOp]:
    if ns.kinds[at.row] == FILE:
        own = POLICY_BY_ID.get(ns.layouts[ns.layout_of[at.row]].storage_policy_id)
        if own is not None and own.copy_on_create_file:
            raise HadoopIllegalArgument(
                f"Existing policy {own.name} cannot be changed after file creation."
            )
    return [ops.SetStoragePolicyOp(at.path, policy_id)]


# ---- ACLs


def check_acls_enabled(ns: Namespace) -> None:
    if not ns.limits.acls_enabled:
        raise AclFault(
            "The ACL operation has been rejected.  Support for ACLs has been disabled by setting"
            " dfs.namenode.acls.enabled to false."
        )


def _change_acl(
    ns: Namespace, request: RequestInfo, path: str, change: acl.Change, *spec: tuple[AclEntry, ...]
) -> list[EditOp]:
    """Returns the op that changes an ACL. `change` maps the old logical ACL to the new one."""
    check_acls_enabled(ns)
    at = _owned(ns, request, path)
    mode = ns.permissions[ns.perms[at.row]].mode
    try:
        entries = acl.changed(ns.acls.get(at.row, ()), mode, change, *spec)
        if ns.kinds[at.row] != DIRECTORY and any(e.scope == ACL_DEFAULT for e in entries):
            raise AclFault(f"{_NO_DEFAULT_ACL} Path: {at.path}")
    except AclFault as wrong:
        raise AclFault(f"{wrong.message} Path: {at.path}") from None
    return [ops.SetAclOp(at.path, entries)]


def modify_acl_entries(
    ns: Namespace, request: RequestInfo, path: str, spec: Sequence[AclEntry]
) -> list[EditOp]:
    return _change_acl(ns, request, path, acl.merge, tuple(spec))


def remove_acl_entries(
    ns: Namespace, request: RequestInfo, path: str, spec: Sequence[AclEntry]
) -> list[EditOp]:
    return _change_acl(ns, request, path, acl.remove, tuple(spec))


def remove_default_acl(ns: Namespace, request: RequestInfo, path: str) -> list[EditOp]:
    return _change_acl(ns, request, path, acl.without_default)


def remove_acl(ns: Namespace, request: RequestInfo, path: str) -> list[EditOp]:
    return _change_acl(ns, request, path, acl.remove_all)


def set_acl(
    ns: Namespace, request: RequestInfo, path: str, spec: Sequence[AclEntry]
) -> list[EditOp]:
    """Returns the op that replaces an ACL. An empty spec removes the ACL."""
    if not spec:
        return remove_acl(ns, request, path)
    return _change_acl(ns, request, path, acl.replace_all, tuple(spec))


# ---- extended attributes


def xattr_text(attribute: XAttr) -> str:
    """Returns the name with its prefix, such as `user.name` (XAttrHelper.getPrefixedName)."""
    return f"{XATTR_PREFIXES[attribute.namespace]}.{attribute.name}"


def check_xattr_api(who: Principal, attribute: XAttr, raw: bool) -> None:
    """Raises AccessControl unless the caller may use this xattr
    (XAttrPermissionFilter.checkPermissionForApi)."""
    kind = attribute.namespace
    if kind == XATTR_USER or (kind == XATTR_TRUSTED and who.is_superuser):
        return
    if kind == XATTR_RAW and raw:
        return
    if kind == XATTR_SECURITY and attribute.name == _UNREADABLE_BY_SUPERUSER:
        if attribute.value:
            raise AccessControl(
                f"Attempt to set a value for '{xattr_text(attribute)}'."
                " Values are not allowed for this xattr."
            )
        return
    raise AccessControl(f"User doesn't have permission for xattr: {xattr_text(attribute)}")


def may_see_xattr(who: Principal, attribute: XAttr, raw: bool) -> bool:
    """Returns whether the caller may see this xattr (XAttrPermissionFilter.filterXAttrsForApi)."""
    kind = attribute.namespace
    return (
        kind == XATTR_USER
        or (kind == XATTR_TRUSTED and who.is_superuser)
        or (kind == XATTR_RAW and raw)
        or (kind == XATTR_SECURITY and attribute.name == _UNREADABLE_BY_SUPERUSER)
    )


def is_raw(path: str) -> bool:
    return path.startswith(paths.RESERVED_RAW)


def check_xattrs_enabled(ns: Namespace) -> None:
    if not ns.limits.xattrs_enabled:
        raise IOFault(
            "The XAttr operation has been rejected.  Support for XAttrs has been disabled by"
            " setting dfs.namenode.xattrs.enabled to false."
        )


def _xattr_target(ns: Namespace, request: RequestInfo, path: str, attribute: XAttr) -> Resolved:
    """Resolves a path, and checks that the caller may change this xattr of it
    (FSDirXAttrOp.checkXAttrChangeAccess)."""
    at = resolve(ns, request.who, path)
    if attribute.namespace == XATTR_USER and at.row >= 0 and request.who.permissions_enabled:
        sticky = ns.permissions[ns.perms[at.row]].mode & STICKY
        if ns.kinds[at.row] == DIRECTORY and sticky:
            permission.check_owner(ns, request.who, at.row)
        else:
            permission.check(ns, request.who, at.row, WRITE)
    require_any(at)
    return at


def _same_name(first: XAttr, second: XAttr) -> bool:
    return first.namespace == second.namespace and first.name == second.name


def _check_xattr_size(ns: Namespace, attribute: XAttr) -> None:
    size = len(attribute.name.encode()) + len(attribute.value or b"")
    limit = ns.limits.xattr_size_max
    if size > limit:
        raise HadoopIllegalArgument(
            "The XAttr is too big. The maximum combined size of the name and value is"
            f" {limit}, but the total size is {size}"
        )


def set_xattr(
    ns: Namespace, request: RequestInfo, path: str, attribute: XAttr, flags: int
) -> list[EditOp]:
    """Returns the op that sets an xattr. `flags` has the bits of XAttrSetFlagProto: 1 CREATE, 2
    REPLACE."""
    check_xattrs_enabled(ns)
    _check_xattr_size(ns, attribute)
    check_xattr_api(request.who, attribute, is_raw(path))
    at = _xattr_target(ns, request, path, attribute)
    existing = ns.xattrs.get(at.row, ())
    exists = any(_same_name(old, attribute) for old in existing)
    if not flags:
        raise HadoopIllegalArgument("A flag must be specified.")
    if exists and not flags & XATTR_REPLACE:
        raise IOFault(
            f"XAttr: {attribute.name} already exists. The REPLACE flag must be specified."
        )
    if not exists and not flags & XATTR_CREATE:
        raise IOFault(f"XAttr: {attribute.name} does not exist. The CREATE flag must be specified.")
    check_xattr_count(ns, existing, attribute, exists)
    if attribute.namespace == XATTR_SECURITY and ns.kinds[at.row] != FILE:
        raise IOFault(f"Can only set '{xattr_text(attribute)}' on a file.")
    check_raw_xattr(ns, at.row, attribute)
    return [ops.SetXAttrOp(at.path, (attribute,), request.client_id, request.call_id)]


def check_xattr_count(
    ns: Namespace, existing: Sequence[XAttr], attribute: XAttr, exists: bool
) -> None:
    visible = (XATTR_USER, XATTR_TRUSTED)
    count = sum(a.namespace in visible for a in existing)
    count += attribute.namespace in visible and not exists
    limit = ns.limits.xattrs_per_inode_max
    if count > limit:
        raise IOFault(f"Cannot add additional XAttr to inode, would exceed limit of {limit}")


def remove_xattr(ns: Namespace, request: RequestInfo, path: str, attribute: XAttr) -> list[EditOp]:
    check_xattrs_enabled(ns)
    check_xattr_api(request.who, attribute, is_raw(path))
    at = _xattr_target(ns, request, path, attribute)
    if attribute.namespace == XATTR_SECURITY:
        raise AccessControl(f"The xattr '{xattr_text(attribute)}' can not be deleted.")
    if attributes.is_zone(attribute) and at.row in ns.zones:
        raise IllegalArgument("The encryption zone xattr should never be deleted.")
    if not any(_same_name(old, attribute) for old in ns.xattrs.get(at.row, ())):
        raise IOFault("No matching attributes found for remove operation")
    return [ops.RemoveXAttrOp(at.path, (attribute,), request.client_id, request.call_id)]
