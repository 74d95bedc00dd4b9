"""Core. Which calls the audit log shows, and with which command, paths and permission.

A call is logged when it succeeds and when access is denied. Other errors leave no line. Source:
the calls of logAuditEvent in Hadoop's FSNamesystem and NameNodeRpcServer.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from functools import partial
from operator import attrgetter
from typing import Any, TypeAlias

from hdfsd.base.errors import AccessControl, RemoteFault
from hdfsd.base.java.formats import duration_text, iso_date_text
from hdfsd.erasure.policies import completed
from hdfsd.namenode.calls.audit_lines import NULL, permission_text
from hdfsd.namespace.checks.resolve import resolve
from hdfsd.namespace.state.inode import NO_ROW, QUOTA_DONT_SET, QUOTA_RESET
from hdfsd.namespace.state.tree import Namespace
from hdfsd.security.tokens.encoding import parse_identifier, summarize_identifier
from hdfsd.wire import services
from hdfsd.wire.integers import int64
from hdfsd.wire.messages import client_namenode, encryption

Entry: TypeAlias = tuple[bool, str, str | None, str | None, str]
"""The fields `allowed`, `cmd`, `src`, `dst` and `perm`. The paths are not escaped yet."""
Rule: TypeAlias = Callable[[Any, Any, Namespace], Iterable[Entry]]
"""A function that takes a request, its reply and the namespace after the call. The reply is None if
access was denied."""
_Text: TypeAlias = Callable[[Any], str | None]

_src, _path, _root = attrgetter("src"), attrgetter("path"), attrgetter("snapshotRoot")


def permission_at(ns: Namespace, path: str) -> str:
    """Returns the field `perm` for the inode at a path."""
    parent, _, name = path.rpartition("/")
    directory = NO_ROW if "/." in path or path[:1] != "/" else ns.directory_row(parent)
    row = NO_ROW if directory < 0 else ns.children.find(directory, name.encode())
    if row < 0:  # Only a path that is not in its plain form needs the slower resolution.
        try:
            row = resolve(ns, None, path, follow=False, reading=True).row
        except RemoteFault:
            return NULL
    return NULL if row < 0 else permission_text(*ns.permissions[ns.perms[row]])


@dataclass(frozen=True, slots=True)
class PathRule:
    """The rule of the most frequent calls, which have one path. Its fields let the driver write
    their usual lines by a shorter way."""

    command: str
    path_of: Callable[[Any], Any]
    shows_permission: bool = False

    def __call__(self, request: Any, reply: Any, ns: Namespace) -> Iterable[Entry]:
        path, allowed = self.path_of(request), reply is not None
        shown = permission_at(ns, path) if allowed and self.shows_permission else NULL
        return ((allowed, self.command, path, None, shown),)


def _nothing(request: Any) -> None:
    return None


def _plain(command: str, source: _Text = _nothing) -> Rule:
    return lambda request, reply, ns: ((reply is not None, command, source(request), None, NULL),)


def _pair(command: str, source: _Text, target: _Text) -> Rule:
    return lambda request, reply, ns: (
        (reply is not None, command, source(request), target(request), NULL),
    )


def _with_permission(command: str) -> Rule:
    return PathRule(command, _src, shows_permission=True)


def _named_by(command: Callable[[Any], str], source: _Text = _nothing) -> Rule:
    return lambda request, reply, ns: (
        (reply is not None, command(request), source(request), None, NULL),
    )


def _only_denied(command: str, source: _Text = _nothing) -> Rule:
    return lambda request, reply, ns: (
        ((False, command, source(request), None, NULL),) if reply is None else ()
    )


def _only_if_done(rule: Rule) -> Rule:
    """Leaves out the calls whose reply is `false`."""
    return lambda request, reply, ns: (
        rule(request, reply, ns) if reply is None or reply.result else ()
    )


# --- files ---


def _delete(request: Any, reply: Any, ns: Namespace) -> Iterable[Entry]:
    # Hadoop logs the deletion of a missing path as not allowed.
    return ((reply is not None and reply.result, "delete", request.src, None, NULL),)


def _before_rename(request: Any, ns: Namespace) -> Rule:
    """Reads the permission first, because the inode may end up at the target or below it."""
    shown = permission_at(ns, request.src)
    return _only_if_done(
        lambda request, reply, ns: (
            (
                reply is not None,
                "rename",
                request.src,
                request.dst,
                NULL if reply is None else shown,
            ),
        )
    )


def _rename2(request: Any, reply: Any, ns: Namespace) -> Iterable[Entry]:
    chosen = ("OVERWRITE", request.overwriteDest), ("TO_TRASH", request.moveToTrash)
    options = ", ".join(name for name, is_set in chosen if is_set) or "NONE"
    shown = NULL if reply is None else permission_at(ns, request.dst)
    return ((reply is not None, f"rename (options=[{options}])", request.src, request.dst, shown),)


def _concat(request: Any, reply: Any, ns: Namespace) -> Iterable[Entry]:
    shown = NULL if reply is None else permission_at(ns, request.trg)
    return ((reply is not None, "concat", f"[{', '.join(request.srcs)}]", request.trg, shown),)


def _batched_listing(request: Any, reply: Any, ns: Namespace) -> Iterator[Entry]:
    """Yields the denied paths, and then all paths as allowed, as Hadoop does."""
    parts = () if reply is None else reply.listings
    for part in parts:
        if part.exception.className == AccessControl.java_class:
            yield False, "listStatus", request.paths[part.parentIdx], None, NULL
    for part in parts:
        yield True, "listStatus", request.paths[part.parentIdx], None, NULL


def _located_command(request: Any) -> str:
    return "open" if request.needBlockToken else "getfileinfo"


def _quota_command(request: Any) -> str:
    names, space = int64(request.namespaceQuota), int64(request.storagespaceQuota)
    if space == QUOTA_DONT_SET:
        return "clearQuota" if names == QUOTA_RESET else "setQuota"
    is_cleared = (names, space) == (QUOTA_DONT_SET, QUOTA_RESET)
    return "clearSpaceQuota" if is_cleared else "setSpaceQuota"


# --- snapshots ---


def _snapshot(field: str) -> _Text:
    """Makes a function that returns the path of a snapshot; an empty name is the present state."""

    def path(request: Any) -> str:
        root: str = request.snapshotRoot
        name = getattr(request, field)
        return f"{root.removesuffix('/')}/.snapshot/{name}" if name else root

    return path


def _create_snapshot(request: Any, reply: Any, ns: Namespace) -> Iterable[Entry]:
    made = None if reply is None else reply.snapshotPath
    return ((reply is not None, "createSnapshot", request.snapshotRoot, made, NULL),)


# --- encryption zones ---


def _reencrypt(request: Any, reply: Any, ns: Namespace) -> Iterable[Entry]:
    if reply is None:
        return ((False, "reencryptEncryptionZone", request.zone, None, NULL),)
    action = "START" if request.action == encryption.START_REENCRYPT else "CANCEL"
    return ((True, f"{action}reencryption", request.zone, None, NULL),)


# --- caching ---


def _given(message: Any, field: str) -> Any:
    return getattr(message, field) if message.HasField(field) else None


def _directive_text(info: Any) -> str:
    """Formats a directive like CacheDirectiveInfo.toString."""
    values = {name: _given(info, name) for name in ("id", "path", "replication", "pool")}
    if info.HasField("expiration"):
        text_of = duration_text if info.expiration.isRelative else iso_date_text
        values["expiration"] = text_of(info.expiration.millis)
    return "{" + ", ".join(f"{k}: {v}" for k, v in values.items() if v is not None) + "}"


def _pool_text(info: Any) -> str:
    """Formats a pool like CachePoolInfo.toString."""
    values = {name: _given(info, name) for name in ("poolName", "ownerName", "groupName")}
    values["mode"] = f"0{info.mode:03o}" if info.HasField("mode") else None
    values |= {name: _given(info, name) for name in ("limit", "defaultReplication")}
    values["maxRelativeExpiryMs"] = _given(info, "maxRelativeExpiry")
    return "{" + ", ".join(f"{k}:{NULL if v is None else v}" for k, v in values.items()) + "}"


def _add_directive(request: Any, reply: Any, ns: Namespace) -> Iterable[Entry]:
    if reply is None:
        return ((False, "addCacheDirective", None, None, NULL),)
    added, info = ns.retained.cache_directives[reply.id], type(request.info)()
    info.CopyFrom(request.info)
    info.id, info.replication = reply.id, added.replication or 0
    info.expiration.millis, info.expiration.isRelative = added.expiration or 0, False
    return ((True, "addCacheDirective", _directive_text(info), None, NULL),)


def _add_pool(request: Any, reply: Any, ns: Namespace) -> Iterable[Entry]:
    name = request.info.poolName
    if reply is None:
        return ((False, "addCachePool", name, None, NULL),)
    added = ns.retained.cache_pools[name]
    info = client_namenode.CachePoolInfoProto(
        poolName=name,
        ownerName=added.owner,
        groupName=added.group,
        mode=added.mode,
        limit=added.limit,
        defaultReplication=added.default_replication,
        maxRelativeExpiry=added.max_relative_expiry,
    )
    return ((True, "addCachePool", _pool_text(info), None, NULL),)


def _modify_pool(request: Any, reply: Any, ns: Namespace) -> Iterable[Entry]:
    name, changes = f"{{poolName: {request.info.poolName}}}", _pool_text(request.info)
    return ((reply is not None, "modifyCachePool", name, None if reply is None else changes, NULL),)


# --- delegation tokens ---

TOKEN_METHODS = frozenset(("getDelegationToken", "renewDelegationToken", "cancelDelegationToken"))


def token_rule(command: str, short_name: Callable[[str], str]) -> Rule:
    """Makes the rule of one of TOKEN_METHODS, whose `src` describes the token."""

    def rule(request: Any, reply: Any, ns: Namespace) -> Iterator[Entry]:
        carrier = reply if command == "getDelegationToken" else request
        if carrier is not None and carrier.HasField("token"):
            identifier = parse_identifier(carrier.token.identifier)
            yield (
                reply is not None,
                command,
                summarize_identifier(identifier, short_name),
                None,
                NULL,
            )

    return rule


# --- administration ---


def _safe_mode_command(request: Any) -> str:
    return client_namenode.SafeModeActionProto.Name(request.action).lower()


def _failed_storage_command(request: Any) -> str:
    verb = {"check": "check", "true": "enable"}.get(request.arg, "disable")
    return f"{verb}RestoreFailedStorage"


def _rolling_upgrade(request: Any, reply: Any, ns: Namespace) -> Iterator[Entry]:
    if reply is None or reply.HasField("rollingUpgradeInfo"):
        action = client_namenode.RollingUpgradeActionProto.Name(request.action).lower()
        yield reply is not None, f"{action}RollingUpgrade", None, None, NULL


def _before_policy_change(command: str, request: Any, ns: Namespace) -> Rule:
    """Makes the rule of a call that is logged only if it changes an erasure coding policy."""
    before = ns.retained.version

    def rule(request: Any, reply: Any, ns: Namespace) -> Iterator[Entry]:
        if reply is None:
            yield False, command, None, None, NULL
        elif ns.retained.version != before:
            yield True, command, request.ecPolicyName, None, NULL

    return rule


def _add_policies(request: Any, reply: Any, ns: Namespace) -> Iterable[Entry]:
    if reply is None:
        return ((False, "addErasureCodingPolicies", None, None, NULL),)
    names = ", ".join(completed(each.policy).name for each in reply.responses if each.succeed)
    return ((True, "addErasureCodingPolicies", f"[{names}]", None, NULL),)


def _remove_policy(request: Any, reply: Any, ns: Namespace) -> Iterable[Entry]:
    name = None if reply is None else request.ecPolicyName
    return ((reply is not None, "removeErasureCodingPolicy", name, None, NULL),)


def _with_path_if_denied(command: str, source: _Text) -> Rule:
    return lambda request, reply, ns: (
        (reply is not None, command, source(request) if reply is None else None, None, NULL),
    )


def _same_names(names: str, make: Callable[..., Rule], *arguments: _Text) -> dict[str, Rule]:
    """Makes the rules of methods whose command is their name."""
    return {name: make(name, *arguments) for name in names.split()}


_snapshot_diff = _pair("computeSnapshotDiff", _snapshot("fromSnapshot"), _snapshot("toSnapshot"))
_CLIENT_RULES: Mapping[str, Rule] = {
    "getBlockLocations": PathRule("open", _src),
    "getFileInfo": PathRule("getfileinfo", _src),
    "getFileLinkInfo": PathRule("getfileinfo", _src),
    "getLocatedFileInfo": _named_by(_located_command, _src),
    "getListing": PathRule("listStatus", _src),
    "getBatchedListing": _batched_listing,
    "getContentSummary": PathRule("contentSummary", _path),
    "getQuotaUsage": PathRule("quotaUsage", _path),
    "checkAccess": PathRule("checkAccess", _path),
    **_same_names(
        "append isFileClosed getAclStatus getXAttrs listXAttrs getErasureCodingPolicy",
        PathRule,
        _src,
    ),
    **_same_names(
        """create mkdirs truncate setPermission setOwner setTimes setStoragePolicy
        unsetStoragePolicy setAcl modifyAclEntries removeAclEntries removeDefaultAcl removeAcl
        setXAttr removeXAttr getEZForPath setErasureCodingPolicy unsetErasureCodingPolicy
        createEncryptionZone satisfyStoragePolicy""",
        _with_permission,
    ),
    "setReplication": _only_if_done(_plain("setReplication", _src)),
    "setQuota": _named_by(_quota_command, _path),
    "delete": _delete,
    "rename2": _rename2,
    "concat": _concat,
    "createSymlink": _pair("createSymlink", attrgetter("link"), attrgetter("target")),
    **_same_names("allowSnapshot disallowSnapshot", _plain, _root),
    "createSnapshot": _create_snapshot,
    "renameSnapshot": _pair(
        "renameSnapshot", _snapshot("snapshotOldName"), _snapshot("snapshotNewName")
    ),
    "deleteSnapshot": _plain("deleteSnapshot", _snapshot("snapshotName")),
    "getSnapshottableDirListing": _plain("listSnapshottableDirectory"),
    "getSnapshotListing": _plain("ListSnapshot", _root),
    "getSnapshotDiffReport": _snapshot_diff,
    "getSnapshotDiffReportListing": _snapshot_diff,
    "addCacheDirective": _add_directive,
    "modifyCacheDirective": _pair(
        "modifyCacheDirective",
        lambda request: f"{{id: {request.info.id}}}",
        lambda request: _directive_text(request.info),
    ),
    "removeCacheDirective": _plain("removeCacheDirective", lambda request: f"{{id: {request.id}}}"),
    "listCacheDirectives": _plain(
        "listCacheDirectives", lambda request: _directive_text(request.filter)
    ),
    "addCachePool": _add_pool,
    "modifyCachePool": _modify_pool,
    "removeCachePool": _plain(
        "removeCachePool", lambda request: f"{{poolName: {request.poolName}}}"
    ),
    "addErasureCodingPolicies": _add_policies,
    "removeErasureCodingPolicy": _remove_policy,
    "setSafeMode": _named_by(_safe_mode_command),
    "restoreFailedStorage": _named_by(_failed_storage_command),
    "rollingUpgrade": _rolling_upgrade,
    "getDatanodeReport": _plain("datanodeReport"),
    "getSlowDatanodeReport": _plain("slowDataNodesReport"),
    "rollEdits": _plain("rollEditLog"),
    "reencryptEncryptionZone": _reencrypt,
    "listOpenFiles": _with_path_if_denied("listOpenFiles", _path),
    **_same_names(
        "listEncryptionZones listReencryptionStatus", _with_path_if_denied, lambda request: "/"
    ),
    **_same_names(
        """listCachePools getDatanodeStorageReport saveNamespace finalizeUpgrade refreshNodes
        setBalancerBandwidth metaSave getErasureCodingPolicies getErasureCodingCodecs
        getECTopologyResultForPolicies""",
        _plain,
    ),
    "listCorruptFileBlocks": _only_denied("listCorruptFileBlocks", _path),
    **_same_names("getCurrentEditLogTxid getEditsFromTxid", _only_denied),
}
RULES: Mapping[str, Mapping[str, Rule]] = {
    services.CLIENT_PROTOCOL: _CLIENT_RULES,
    services.NAMENODE_PROTOCOL: {
        "rollEditLog": _plain("rollEditLog"),
        "getTransactionId": _only_denied("getTransactionID"),
        **_same_names(
            """getBlocks getBlockKeys errorReport registerSubordinateNamenode startCheckpoint
            endCheckpoint getMostRecentCheckpointTxId getEditLogManifest isUpgradeFinalized
            isRollingUpgrade""",
            _only_denied,
        ),
    },
    services.HA_SERVICE_PROTOCOL: _same_names(
        "monitorHealth transitionToActive transitionToStandby transitionToObserver", _only_denied
    ),
    services.RECONFIGURATION_PROTOCOL: {
        "startReconfiguration": _plain("startNamenodeReconfiguration"),
        "getReconfigurationStatus": _plain("getNamenodeReconfigurationStatus"),
        "listReconfigurableProperties": _plain("listNamenodeReconfigurableProperties"),
    },
    services.REFRESH_AUTHORIZATION_POLICY_PROTOCOL: _same_names("refreshServiceAcl", _plain),
    services.REFRESH_CALL_QUEUE_PROTOCOL: _same_names("refreshCallQueue", _plain),
    services.REFRESH_USER_MAPPINGS_PROTOCOL: _same_names(
        "refreshUserToGroupsMappings refreshSuperUserGroupsConfiguration", _plain
    ),
}
"""The rules by protocol and method."""

RULE_MAKERS: Mapping[str, Callable[[Any, Namespace], Rule]] = {
    "rename": _before_rename,
    **{
        name: partial(_before_policy_change, name)
        for name in ("enableErasureCodingPolicy", "disableErasureCodingPolicy")
    },
}
"""The further methods of ClientProtocol, whose rules depend on the namespace before the call."""

RUN_COMMANDS: Mapping[str, str] = {
    "getFileInfo": "getfileinfo",
    "getListing": "listStatus",
    "getBlockLocations": "open",
    "getContentSummary": "contentSummary",
    **{name: name for name in ("create", "mkdirs", "delete")},
}
"""The commands of the methods that the extension answers. It answers only calls that succeed."""
