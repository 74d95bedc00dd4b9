"""Data. The declarations of RPC methods: one row holds all that the .proto files do not say.

Clients read from a row how to retry and where to send the call. A NameNode reads the HA category
(namenode.state.allowed_calls), the checks before the handler (namenode.calls.checks), the audit
line (namenode.calls.audit_rules) and the metrics (web.namenode). Sources: the annotations of
Hadoop's interfaces, FSNamesystem and NameNodeRpcServer.

The version on the wire is 1 for all protocols, whatever the Java interface's `versionID` is.
"""

# Annotations are not postponed here: NamedTuple would compile each one at the start of a command.
from collections.abc import Mapping
from enum import Enum
from functools import partial
from typing import NamedTuple


class RetryClass(Enum):
    """Whether a client may repeat a call whose reply it did not receive."""

    IDEMPOTENT = "idempotent"
    AT_MOST_ONCE = "at-most-once"
    """The call is safe to send again with the same client id and call id, because the retry cache
    answers it."""
    NONE = "none"


class Memory(Enum):
    """Which NameNodes remember a call, so that its repetition only gets the same reply (P4)."""

    NONE = "none"
    """A repetition is executed again, and changes no file."""
    LOCAL = "local"
    """The call concerns only the NameNode that executes it, and only that process remembers it."""
    JOURNAL = "journal"
    """All NameNodes learn the call from the journal. They refuse a repetition that they have
    forgotten."""
    LEASE = "lease"
    """Like JOURNAL, but a forgotten call is executed again: its writer still waits for it, and the
    lease keeps all others from changing the file."""


class Category(Enum):
    """The kind of operation, which decides in which HA states a NameNode accepts a call."""

    UNCHECKED = "UNCHECKED"
    READ = "READ"
    WRITE = "WRITE"
    CHECKPOINT = "CHECKPOINT"
    JOURNAL = "JOURNAL"


class Access(Enum):
    """Who may make a call to a NameNode."""

    HANDLER = "handler"
    """The handler decides, usually by the permissions of files."""
    SUPERUSER = "superuser"
    """Only superusers may call, or everyone if permissions are disabled."""
    ADMINISTRATOR = "administrator"
    """Only superusers may call, even if permissions are disabled, because data can be lost."""


class Audit(NamedTuple):
    """The line of a method in the audit log."""

    command: str = ""
    """Hadoop's name for the operation, if that is not the name of the method."""
    src: str = ""
    """The field of the request that the line shows as `src`; likewise `dst`."""
    dst: str = ""
    shows_permission: bool = False
    only_denied: bool = False
    """Whether successful calls leave no line."""
    is_ranked: bool = True
    """Whether the calls count in TopUserOpCounts."""


class Facts(NamedTuple):
    """The declaration of one method."""

    safe_mode: str = ""
    """If set, safe mode refuses the call with this text, in which `{0}` is the request. A handler
    that must check something else first calls `refuse_in_safe_mode` itself."""
    retry: RetryClass = RetryClass.IDEMPOTENT
    memory: Memory = Memory.NONE
    answers_repeats: bool = False
    """Whether the handler asks and fills the retry cache itself. Otherwise the cache is asked
    before all other checks, and keeps the handler's reply."""
    category: Category = Category.UNCHECKED
    access: Access = Access.HANDLER
    audit: Audit | None = None
    metric: str = ""
    """The attribute of NameNodeActivity that counts the calls."""
    read_only: bool = False
    """This flag and the next two are explained in wire.services.Method."""
    coordinated: bool = False
    active_only: bool = False
    keeps_caller_waiting: bool = False
    """Whether Hadoop's client makes this long call without retries, so that the server must keep it
    from timing out by sending part of the reply early (protocol.rpc.long_calls.early_frame). Only a
    call that addresses one particular NameNode may do so, because the wait would delay a failover.
    Its reply must be small."""
    waits_for_journal: bool = True
    """Whether the reply is held until all earlier edits are durable."""

    @property
    def has_cached_reply(self) -> bool:
        return self.memory is not Memory.NONE and not self.answers_repeats


_ONCE = RetryClass.AT_MOST_ONCE
_SUPERUSER, _ADMINISTRATOR = Access.SUPERUSER, Access.ADMINISTRATOR

_read = partial(Facts, category=Category.READ, read_only=True, coordinated=True)
_report = partial(Facts, read_only=True)
_on_active = partial(Facts, category=Category.WRITE)
_change = partial(_on_active, memory=Memory.JOURNAL)
_change_once = partial(_change, retry=_ONCE)
_write = partial(_on_active, memory=Memory.LEASE)
_local = partial(Facts, memory=Memory.LOCAL)
_long_admin = partial(_local, access=_ADMINISTRATOR, keeps_caller_waiting=True)

_unranked = partial(Audit, is_ranked=False)
_LOGGED, _UNRANKED, _IF_DENIED = Audit(), _unranked(), _unranked(only_denied=True)
_SRC = Audit(src="src")
_INODE = Audit(src="src", shows_permission=True)
_UNRANKED_INODE = _unranked(src="src", shows_permission=True)

CLIENT: Mapping[str, Facts] = {
    # Reading
    "getBlockLocations": _read(audit=Audit("open", "src"), metric="GetBlockLocations"),
    "getFileInfo": _read(audit=Audit("getfileinfo", "src"), metric="FileInfoOps"),
    "getFileLinkInfo": _read(audit=Audit("getfileinfo", "src"), metric="FileInfoOps"),
    "getLocatedFileInfo": _read(audit=_UNRANKED, metric="FileInfoOps"),
    "getListing": _read(audit=Audit("listStatus", "src"), metric="GetListingOps"),
    "getBatchedListing": _read(audit=Audit("listStatus"), metric="GetListingOps"),
    "getContentSummary": _read(audit=Audit("contentSummary", "path")),
    "getQuotaUsage": _read(coordinated=False, active_only=True, audit=Audit("quotaUsage", "path")),
    "getPreferredBlockSize": _read(),
    "getLinkTarget": _read(metric="GetLinkTargetOps"),
    "isFileClosed": _read(audit=_SRC),
    "checkAccess": _read(audit=Audit(src="path")),
    "getAclStatus": _read(audit=_SRC),
    "getXAttrs": _read(audit=_SRC),
    "listXAttrs": _read(audit=_SRC),
    "getStoragePolicy": _read(),
    "getStoragePolicies": _read(),
    "getServerDefaults": _read(),
    "getDataEncryptionKey": _read(),
    "listOpenFiles": _read(access=_SUPERUSER, audit=_LOGGED),
    "listCorruptFileBlocks": _read(access=_SUPERUSER, audit=Audit(src="path", only_denied=True)),
    "getCurrentEditLogTxid": _read(access=_SUPERUSER, audit=_IF_DENIED),
    "getEditsFromTxid": _read(access=_SUPERUSER, audit=_IF_DENIED),
    # msync only reads, but only the active NameNode has the latest transaction id.
    "msync": _on_active(read_only=True, active_only=True),
    # Writing files
    "create": _change_once("Cannot create file{0.src}", audit=_INODE, metric="CreateFileOps"),
    "append": _change_once(answers_repeats=True, audit=_SRC, metric="FilesAppended"),
    "truncate": _change("Cannot truncate for {0.src}", audit=_INODE, metric="FilesTruncated"),
    "concat": _change_once("Cannot concat {0.trg}", audit=_LOGGED),
    "addBlock": _write("Cannot add block to {0.src}", answers_repeats=True, metric="AddBlockOps"),
    "abandonBlock": _write(),
    "getAdditionalDatanode": _on_active(metric="GetAdditionalDatanodeOps"),
    "complete": _write("Cannot complete file {0.src}"),
    "fsync": _write("Cannot fsync file {0.src}"),
    "reportBadBlocks": _on_active(memory=Memory.LOCAL),
    "updateBlockForPipeline": _on_active(),
    "updatePipeline": _change_once("Pipeline not updated"),
    "renewLease": _on_active("Cannot renew lease for {0.clientName}"),
    "recoverLease": _change("Cannot recover the lease of {0.src}"),
    # Names and attributes
    "mkdirs": _change("Cannot create directory {0.src}", audit=_INODE),
    "rename": _change_once("Cannot rename {0.src}", audit=_LOGGED, metric="FilesRenamed"),
    "rename2": _change_once("Cannot rename {0.src}", audit=Audit("rename"), metric="FilesRenamed"),
    "delete": _change_once("Cannot delete {0.src}", audit=_LOGGED, metric="DeleteFileOps"),
    "createSymlink": _change_once(audit=Audit(src="link", dst="target"), metric="CreateSymlinkOps"),
    "setPermission": _change("Cannot set permission for {0.src}", audit=_INODE),
    "setOwner": _change("Cannot set owner for {0.src}", audit=_INODE),
    "setTimes": _change("Cannot set times {0.src}", audit=_INODE),
    "setReplication": _change("Cannot set replication for {0.src}", audit=_LOGGED),
    "setQuota": _change("Cannot set quota on {0.path}", audit=_UNRANKED),
    "setStoragePolicy": _change("Cannot set storage policy for {0.src}", audit=_INODE),
    "unsetStoragePolicy": _change("Cannot unset storage policy for {0.src}", audit=_INODE),
    "satisfyStoragePolicy": _change_once("Cannot satisfy storage policy for {0.src}", audit=_INODE),
    "modifyAclEntries": _change("Cannot modify ACL entries on {0.src}", audit=_INODE),
    "removeAclEntries": _change("Cannot remove ACL entries on {0.src}", audit=_INODE),
    "removeDefaultAcl": _change("Cannot remove default ACL entries on {0.src}", audit=_INODE),
    "removeAcl": _change("Cannot remove ACL on {0.src}", audit=_INODE),
    "setAcl": _change("Cannot set ACL on {0.src}", audit=_INODE),
    "setXAttr": _change_once("Cannot set XAttr on {0.src}", audit=_INODE),
    "removeXAttr": _change_once("Cannot remove XAttr entry on {0.src}", audit=_INODE),
    # Snapshots
    "allowSnapshot": _change(
        "Cannot allow snapshot for {0.snapshotRoot}",
        access=_SUPERUSER,
        audit=Audit(src="snapshotRoot"),
        metric="AllowSnapshotOps",
    ),
    "disallowSnapshot": _change(
        "Cannot disallow snapshot for {0.snapshotRoot}",
        access=_SUPERUSER,
        audit=Audit(src="snapshotRoot"),
        metric="DisallowSnapshotOps",
    ),
    "createSnapshot": _change_once(
        "Cannot create snapshot for {0.snapshotRoot}", audit=_LOGGED, metric="CreateSnapshotOps"
    ),
    "deleteSnapshot": _change_once(
        "Cannot delete snapshot for {0.snapshotRoot}", audit=_LOGGED, metric="DeleteSnapshotOps"
    ),
    "renameSnapshot": _change_once(
        "Cannot rename snapshot for {0.snapshotRoot}", audit=_LOGGED, metric="RenameSnapshotOps"
    ),
    "getSnapshottableDirListing": _read(
        audit=Audit("listSnapshottableDirectory"), metric="ListSnapshottableDirOps"
    ),
    "getSnapshotListing": _read(
        audit=Audit("ListSnapshot", "snapshotRoot"), metric="ListSnapshotOps"
    ),
    "getSnapshotDiffReport": _read(
        audit=Audit("computeSnapshotDiff"), metric="SnapshotDiffReportOps"
    ),
    "getSnapshotDiffReportListing": _read(
        audit=Audit("computeSnapshotDiff"), metric="SnapshotDiffReportOps"
    ),
    # Caching
    "addCachePool": _change_once(audit=_LOGGED),
    "modifyCachePool": _change_once(
        "Cannot modify cache pool{0.info.poolName}", access=_ADMINISTRATOR, audit=_LOGGED
    ),
    "removeCachePool": _change_once(
        "Cannot modify cache pool{0.poolName}", access=_ADMINISTRATOR, audit=_LOGGED
    ),
    "listCachePools": _read(audit=_LOGGED),
    "addCacheDirective": _change_once("Cannot add cache directive", audit=_LOGGED),
    "modifyCacheDirective": _change_once("Cannot add cache directive", audit=_LOGGED),
    "removeCacheDirective": _change_once("Cannot remove cache directives", audit=_LOGGED),
    "listCacheDirectives": _read(audit=_LOGGED),
    # Erasure coding
    "getErasureCodingPolicies": _read(audit=_UNRANKED),
    "getErasureCodingPolicy": _read(audit=_unranked(src="src")),
    "getErasureCodingCodecs": _read(audit=_UNRANKED),
    "getECTopologyResultForPolicies": _report(access=_SUPERUSER, audit=_UNRANKED),
    "addErasureCodingPolicies": _change_once(
        answers_repeats=True, access=_ADMINISTRATOR, audit=_UNRANKED
    ),
    "removeErasureCodingPolicy": _change_once(
        "Cannot remove erasure coding policy {0.ecPolicyName}",
        access=_ADMINISTRATOR,
        audit=_UNRANKED,
    ),
    "enableErasureCodingPolicy": _change_once(
        "Cannot enable erasure coding policy {0.ecPolicyName}",
        access=_ADMINISTRATOR,
        audit=_UNRANKED,
    ),
    "disableErasureCodingPolicy": _change_once(
        "Cannot disable erasure coding policy {0.ecPolicyName}",
        access=_ADMINISTRATOR,
        audit=_UNRANKED,
    ),
    "setErasureCodingPolicy": _change_once(
        "Cannot set erasure coding policy on {0.src}", audit=_UNRANKED_INODE
    ),
    "unsetErasureCodingPolicy": _change_once(
        "Cannot unset erasure coding policy on {0.src}", audit=_UNRANKED_INODE
    ),
    # Encryption zones
    "createEncryptionZone": _change_once(access=_SUPERUSER, audit=_UNRANKED_INODE),
    "reencryptEncryptionZone": _change_once(access=_SUPERUSER, audit=_UNRANKED),
    "getEZForPath": _read(audit=_UNRANKED_INODE),
    "getEnclosingRoot": _read(),
    "listEncryptionZones": _read(access=_SUPERUSER, audit=_UNRANKED),
    "listReencryptionStatus": _read(access=_SUPERUSER, audit=_UNRANKED),
    # Delegation tokens
    "getDelegationToken": _change(answers_repeats=True, audit=_UNRANKED),
    "renewDelegationToken": _change(audit=_UNRANKED),
    "cancelDelegationToken": _change(audit=_UNRANKED),
    # Administration
    "getFsStats": _report(),
    "getFsReplicatedBlockStats": _report(),
    "getFsECBlockGroupStats": _report(),
    "getHAServiceState": _report(),
    "getDatanodeReport": _report(access=_SUPERUSER, audit=Audit("datanodeReport")),
    "getDatanodeStorageReport": _report(access=_SUPERUSER, audit=_LOGGED),
    "getSlowDatanodeReport": _report(audit=Audit("slowDataNodesReport")),
    "setSafeMode": _local(audit=_UNRANKED),
    "restoreFailedStorage": _local(audit=_UNRANKED),
    "setBalancerBandwidth": _local(audit=_LOGGED),
    "upgradeStatus": Facts(),
    "rollingUpgrade": _change(answers_repeats=True, audit=_UNRANKED),
    "rollEdits": _local(
        category=Category.JOURNAL, access=_ADMINISTRATOR, audit=Audit("rollEditLog")
    ),
    "saveNamespace": _long_admin(retry=_ONCE, audit=_LOGGED),
    "finalizeUpgrade": _long_admin(audit=_LOGGED),
    "refreshNodes": _long_admin(audit=_LOGGED),
    "metaSave": _long_admin(audit=_LOGGED),
}

_peer = partial(Facts, access=_SUPERUSER, audit=_IF_DENIED)
_checkpoint = partial(_peer, category=Category.CHECKPOINT)

NAMENODE: Mapping[str, Facts] = {
    "versionRequest": _peer(audit=None),
    "errorReport": _peer(),
    "getTransactionId": _peer(audit=_unranked("getTransactionID", only_denied=True)),
    "getMostRecentCheckpointTxId": _peer(),
    "getMostRecentNameNodeFileTxId": _peer(audit=None),
    "isUpgradeFinalized": _peer(),
    "isRollingUpgrade": _peer(),
    "rollEditLog": _peer(category=Category.JOURNAL, audit=_LOGGED, keeps_caller_waiting=True),
    "getEditLogManifest": _peer(category=Category.READ),
    "getBlocks": _peer("Cannot execute getBlocks", category=Category.READ, read_only=True),
    "getBlockKeys": _peer(category=Category.READ),
    "getNextSPSPath": _on_active(retry=_ONCE, access=_SUPERUSER),
    "registerSubordinateNamenode": _checkpoint(),
    "startCheckpoint": _checkpoint(retry=_ONCE, keeps_caller_waiting=True),
    "endCheckpoint": _checkpoint(retry=_ONCE),
}

# These replies do not wait for a slow journal, or a controller would take the NameNode for dead.
_control = partial(_peer, waits_for_journal=False)

HA_SERVICE: Mapping[str, Facts] = {
    "monitorHealth": _control(),
    "getServiceStatus": _control(audit=None),
    "transitionToActive": _control(),
    "transitionToStandby": _control(),
    "transitionToObserver": _control(),
}
DATANODE: Mapping[str, Facts] = {
    "blockReport": Facts(keeps_caller_waiting=True),
    # The reply says nothing about the namespace, and the DataNode's next report waits for it.
    "blockReceivedAndDeleted": Facts(waits_for_journal=False),
    "commitBlockSynchronization": Facts("Cannot commitBlockSynchronization while in safe mode"),
}
RECONFIGURATION: Mapping[str, Facts] = {
    "startReconfiguration": Facts(audit=_unranked("startNamenodeReconfiguration")),
    "getReconfigurationStatus": Facts(audit=_unranked("getNamenodeReconfigurationStatus")),
    "listReconfigurableProperties": Facts(audit=_unranked("listNamenodeReconfigurableProperties")),
}
GENERIC_REFRESH = {"refresh": Facts(access=_SUPERUSER, keeps_caller_waiting=True)}
REFRESH_CALL_QUEUE = {"refreshCallQueue": Facts(audit=_UNRANKED)}
REFRESH_AUTHORIZATION_POLICY = {"refreshServiceAcl": Facts(audit=_UNRANKED)}
REFRESH_USER_MAPPINGS = {
    "refreshUserToGroupsMappings": Facts(audit=_UNRANKED),
    "refreshSuperUserGroupsConfiguration": Facts(audit=_UNRANKED),
}
QJOURNAL = {"discardSegments": Facts(retry=RetryClass.IDEMPOTENT)}
