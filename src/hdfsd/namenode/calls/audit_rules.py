"""Core. Makes the lines of the audit log from the declarations in wire.methods.

A call is logged when it succeeds and when access is denied. Other errors leave no line. Most lines
follow from the declaration alone; the others have a function here. Source: the calls of
logAuditEvent in Hadoop's FSNamesystem and NameNodeRpcServer.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from functools import partial
from operator import attrgetter
from typing import Any

from hdfsd.base.errors import AccessControl, RemoteFault
from hdfsd.base.java.formats import duration_text, iso_date_text
from hdfsd.namenode.calls.audit_lines import NULL, permission_text
from hdfsd.namenode.namespace.checks.resolve import resolve
from hdfsd.namenode.namespace.state.tables.inode import NO_ROW, QUOTA_DONT_SET, QUOTA_RESET
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.erasure.policies import completed
from hdfsd.protocol.security.tokens.encoding import parse_identifier, summarize_identifier
from hdfsd.protocol.wire.integers import int64
from hdfsd.protocol.wire.messages import client_namenode, encryption
from hdfsd.protocol.wire.methods import Audit
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, Method, declared_methods

type Entry = tuple[bool, str, str | None, str | None, str]
"""The fields `allowed`, `cmd`, `src`, `dst` and `perm`. The paths are not escaped yet."""
type Rule = Callable[[Any, Any, Namespace], Iterable[Entry]]
"""A function that takes a request, its reply and the namespace after the call. The reply is None if
access was denied."""
type _Lines = Callable[[str, Any, Any, Namespace], Iterable[Entry]]
"""A rule that takes the declared command as its first argument."""
type _Text = Callable[[Any], str | None]

_src, _path = attrgetter("src"), attrgetter("path")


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


def _paths(source: _Text, target: _Text = _nothing) -> _Lines:
    return lambda command, request, reply, ns: (
        (reply is not None, command, source(request), target(request), NULL),
    )


def _named_by(name: Callable[[Any], str], source: _Text = _nothing) -> _Lines:
    return lambda command, request, reply, ns: (
        (reply is not None, name(request), source(request), None, NULL),
    )


def _only_denied(source: _Text) -> _Lines:
    return lambda command, request, reply, ns: (
        ((False, command, source(request), None, NULL),) if reply is None else ()
    )


def _path_if_denied(source: _Text) -> _Lines:
    return lambda command, request, reply, ns: (
        (reply is not None, command, source(request) if reply is None else None, None, NULL),
    )


# --- files ---


def _delete(command: str, request: Any, reply: Any, ns: Namespace) -> Iterable[Entry]:
    # Hadoop logs the deletion of a missing path as not allowed.
    return ((reply is not None and reply.result, command, request.src, None, NULL),)


def _before_rename(request: Any, ns: Namespace) -> Rule:
    """Reads the permission first, because the inode may end up at the target or below it."""
    shown = permission_at(ns, request.src)

    def rule(request: Any, reply: Any, ns: Namespace) -> Iterator[Entry]:
        if reply is None:
            yield False, "rename", request.src, request.dst, NULL
        elif reply.result:
            yield True, "rename", request.src, request.dst, shown

    return rule


def _set_replication(command: str, request: Any, reply: Any, ns: Namespace) -> Iterator[Entry]:
    if reply is None or reply.result:
        yield reply is not None, command, request.src, None, NULL


def _rename2(command: str, request: Any, reply: Any, ns: Namespace) -> Iterable[Entry]:
    chosen = ("OVERWRITE", request.overwriteDest), ("TO_TRASH", request.moveToTrash)
    options = ", ".join(name for name, is_set in chosen if is_set) or "NONE"
    shown = NULL if reply is None else permission_at(ns, request.dst)
    return (
        (reply is not None, f"{command} (options=[{options}])", request.src, request.dst, shown),
    )


def _concat(command: str, request: Any, reply: Any, ns: Namespace) -> Iterable[Entry]:
    shown = NULL if reply is None else permission_at(ns, request.trg)
    return ((reply is not None, command, f"[{', '.join(request.srcs)}]", request.trg, shown),)


def _batched_listing(command: str, request: Any, reply: Any, ns: Namespace) -> Iterator[Entry]:
    """Yields the denied paths, and then all paths as allowed, as Hadoop does."""
    parts = () if reply is None else reply.listings
    for part in parts:
        if part.exception.className == AccessControl.java_class:
            yield False, command, request.paths[part.parentIdx], None, NULL
    for part in parts:
        yield True, command, request.paths[part.parentIdx], None, NULL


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


def _create_snapshot(command: str, request: Any, reply: Any, ns: Namespace) -> Iterable[Entry]:
    made = None if reply is None else reply.snapshotPath
    return ((reply is not None, command, request.snapshotRoot, made, NULL),)


# --- encryption zones ---


def _reencrypt(command: str, request: Any, reply: Any, ns: Namespace) -> Iterable[Entry]:
    if reply is None:
        return ((False, command, request.zone, None, NULL),)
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


def _add_directive(command: str, request: Any, reply: Any, ns: Namespace) -> Iterable[Entry]:
    if reply is None:
        return ((False, command, None, None, NULL),)
    added, info = ns.retained.cache_directives[reply.id], type(request.info)()
    info.CopyFrom(request.info)
    info.id, info.replication = reply.id, added.replication or 0
    info.expiration.millis, info.expiration.isRelative = added.expiration or 0, False
    return ((True, command, _directive_text(info), None, NULL),)


def _add_pool(command: str, request: Any, reply: Any, ns: Namespace) -> Iterable[Entry]:
    name = request.info.poolName
    if reply is None:
        return ((False, command, name, None, NULL),)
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
    return ((True, command, _pool_text(info), None, NULL),)


def _modify_pool(command: str, request: Any, reply: Any, ns: Namespace) -> Iterable[Entry]:
    name, changes = f"{{poolName: {request.info.poolName}}}", _pool_text(request.info)
    return ((reply is not None, command, name, None if reply is None else changes, NULL),)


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


def _rolling_upgrade(command: str, request: Any, reply: Any, ns: Namespace) -> Iterator[Entry]:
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


def _add_policies(command: str, request: Any, reply: Any, ns: Namespace) -> Iterable[Entry]:
    if reply is None:
        return ((False, command, None, None, NULL),)
    names = ", ".join(completed(each.policy).name for each in reply.responses if each.succeed)
    return ((True, command, f"[{names}]", None, NULL),)


def _remove_policy(command: str, request: Any, reply: Any, ns: Namespace) -> Iterable[Entry]:
    name = None if reply is None else request.ecPolicyName
    return ((reply is not None, command, name, None, NULL),)


_snapshot_diff = _paths(_snapshot("fromSnapshot"), _snapshot("toSnapshot"))
_IRREGULAR: Mapping[str, _Lines] = {
    "getLocatedFileInfo": _named_by(_located_command, _src),
    "getBatchedListing": _batched_listing,
    "setReplication": _set_replication,
    "setQuota": _named_by(_quota_command, _path),
    "delete": _delete,
    "rename2": _rename2,
    "concat": _concat,
    "createSnapshot": _create_snapshot,
    "renameSnapshot": _paths(_snapshot("snapshotOldName"), _snapshot("snapshotNewName")),
    "deleteSnapshot": _paths(_snapshot("snapshotName")),
    "getSnapshotDiffReport": _snapshot_diff,
    "getSnapshotDiffReportListing": _snapshot_diff,
    "addCacheDirective": _add_directive,
    "modifyCacheDirective": _paths(
        lambda request: f"{{id: {request.info.id}}}", lambda request: _directive_text(request.info)
    ),
    "removeCacheDirective": _paths(lambda request: f"{{id: {request.id}}}"),
    "listCacheDirectives": _paths(lambda request: _directive_text(request.filter)),
    "addCachePool": _add_pool,
    "modifyCachePool": _modify_pool,
    "removeCachePool": _paths(lambda request: f"{{poolName: {request.poolName}}}"),
    "addErasureCodingPolicies": _add_policies,
    "removeErasureCodingPolicy": _remove_policy,
    "setSafeMode": _named_by(_safe_mode_command),
    "restoreFailedStorage": _named_by(_failed_storage_command),
    "rollingUpgrade": _rolling_upgrade,
    "reencryptEncryptionZone": _reencrypt,
    "listOpenFiles": _path_if_denied(_path),
    "listEncryptionZones": _path_if_denied(lambda request: "/"),
    "listReencryptionStatus": _path_if_denied(lambda request: "/"),
}
"""The methods of ClientProtocol whose lines need more than the fields of their requests."""

RULE_MAKERS: Mapping[str, Callable[[Any, Namespace], Rule]] = {
    "rename": _before_rename,
    **{
        name: partial(_before_policy_change, name)
        for name in ("enableErasureCodingPolicy", "disableErasureCodingPolicy")
    },
}
"""The methods of ClientProtocol whose rules depend on the namespace before the call."""


def _rule(method: Method, audit: Audit) -> Rule:
    source, target = (attrgetter(field) if field else _nothing for field in (audit.src, audit.dst))
    if method.protocol == CLIENT_PROTOCOL and method.name in _IRREGULAR:
        return partial(_IRREGULAR[method.name], method.operation)
    if audit.only_denied:
        return partial(_only_denied(source), method.operation)
    if audit.src and not audit.dst:
        return PathRule(method.operation, source, audit.shows_permission)
    return partial(_paths(source, target), method.operation)


def _rules() -> dict[str, dict[str, Rule]]:
    rules: dict[str, dict[str, Rule]] = {}
    for method in declared_methods():
        if (audit := method.facts.audit) and method.name not in (*RULE_MAKERS, *TOKEN_METHODS):
            rules.setdefault(method.protocol, {})[method.name] = _rule(method, audit)
    return rules


RULES: Mapping[str, Mapping[str, Rule]] = _rules()
"""The rules by protocol and method, except for RULE_MAKERS and TOKEN_METHODS."""
