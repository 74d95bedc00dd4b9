"""Data. Declares each op of the edit log: its class, its bytes and its XML.

A new op needs only a class in this file, unless it has a new type of field. `codec` derives the
binary form from the declarations, and `xml` both directions of the XML of `hdfs oev`.

Class names are those of Hadoop's FSEditLogOp. The fields of a class are in the order of the bytes.
An op that records its RPC ends with `client_id` and `call_id`, which need no `_field`. Times are in
milliseconds since 1970, lengths in bytes. `fields` has the encodings of the fields.

Adding a block to a file takes three operations: ALLOCATE_BLOCK_ID, SET_GENSTAMP_V2, ADD_BLOCK.
CLOSE always has the inode id 0. Ids of striped blocks are negative, and their low 4 bits are 0. A
directory's erasure coding policy and storage policy are extended attributes.

Inotify and `oev` show paths as they were logged (`namespace.edit_paths`). A replay skips the
operations without effect that Hadoop skips, and logs a warning.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import MISSING, dataclass, field, fields
from typing import Any, ClassVar, NamedTuple, cast, dataclass_transform

from hdfsd.base.ids import Block
from hdfsd.base.tokens import DelegationKey as DelegationKey
from hdfsd.base.tokens import DelegationTokenIdentifier as DelegationTokenIdentifier

NO_CLIENT_ID = b""
NO_CALL_ID = -2
"""The `client_id` and `call_id` of an op that no client asked for (Hadoop's RpcConstants)."""

ACL_ACCESS, ACL_DEFAULT = 0, 1
ACL_USER, ACL_GROUP, ACL_MASK, ACL_OTHER = 0, 1, 2, 3
XATTR_USER, XATTR_TRUSTED, XATTR_SECURITY, XATTR_SYSTEM, XATTR_RAW = 0, 1, 2, 3, 4
RENAME_NONE, RENAME_OVERWRITE, RENAME_TO_TRASH = 0, 1, 2
"""The stored numbers of ACL scopes and types, xattr namespaces and rename options."""


class PermissionStatus(NamedTuple):
    """Owner, group and mode bits (with the sticky bit 0o1000) of a new inode."""

    user: str
    group: str
    mode: int


class AclEntry(NamedTuple):
    """One ACL entry. `type` and `scope` are ACL_ ordinals, and `permission` is 0..7 (rwx)."""

    type: int
    scope: int
    permission: int
    name: str | None = None


@dataclass(frozen=True, slots=True)
class XAttr:
    """One extended attribute, whose `namespace` is an XATTR_ ordinal. A missing value (None) and
    an empty one are stored differently."""

    namespace: int
    name: str
    value: bytes | None = None


@dataclass(frozen=True, slots=True)
class CacheDirective:
    """A cache directive. None means that the record lacks the attribute, so a modification leaves
    it unchanged."""

    directive_id: int
    path: str | None
    replication: int | None
    pool: str | None
    expiration: int | None


@dataclass(frozen=True, slots=True)
class CachePool:
    """A cache pool. None means that the record lacks the attribute, so a modification leaves it
    unchanged."""

    name: str
    owner: str | None
    group: str | None
    mode: int | None
    limit: int | None
    max_relative_expiry: int | None
    default_replication: int | None


@dataclass(frozen=True, slots=True)
class ErasureCodingPolicy:
    codec: str
    data_units: int
    parity_units: int
    cell_size: int
    options: tuple[tuple[str, str], ...]


class FieldForm(NamedTuple):
    """The way in which one field of an op is stored."""

    type: str
    """A key of `fields.TYPES` and of `xml_fields.TYPES`. The types "acl_pb" and "xattr_pb" are
    messages that also contain the field before them, the path."""
    tag: str = ""
    """The name of the XML element. Types with several elements have fixed names and need none."""
    since: int | None = None
    """The layout version that introduced the field."""
    optional: bool = False
    """Whether the XML element may be left out."""
    missing: Any = None
    """The field's value if an older layout or the XML does not contain it."""
    is_extra: bool = False
    """Whether Hadoop's XML lacks the field. It is then written only if it is not `missing`."""


class EditOp:
    """Base class of all ops. The decorator `_op` sets the class variables."""

    __slots__ = ()
    OPCODE: ClassVar[int]
    NAME: ClassVar[str]
    FORMS: ClassVar[Mapping[str, FieldForm]]
    XML_ORDER: ClassVar[tuple[str, ...]]
    """The content of the op's XML: names of fields, and constant elements such as `<A/>`."""


_RPC_IDS = {
    "client_id": FieldForm("client_id", "RPC_CLIENTID", optional=True, missing=NO_CLIENT_ID),
    "call_id": FieldForm("call_id", "RPC_CALLID", optional=True, missing=NO_CALL_ID),
}
_declared: list[type[EditOp]] = []


def _field(type_name: str, tag: str = "", *, default: Any = MISSING, **options: Any) -> Any:
    """Declares a field. `default` is for the constructor; the other arguments are a FieldForm."""
    return field(default=default, metadata={"form": FieldForm(type_name, tag, **options)})


@dataclass_transform(frozen_default=True, field_specifiers=(_field,))
def _op[T](
    opcode: int, name: str, *, xml_length: bool = False, xml_order: str = ""
) -> Callable[[type[T]], type[T]]:
    """Declares an op. With `xml_length`, its XML begins with Hadoop's unused LENGTH element.
    `xml_order` is needed only if the XML does not list all fields in their order.

    The dataclass is frozen only for the type checker. Freezing it at run time would double the time
    to create an op, and every call that changes the namespace creates one.
    """

    def declare(plain: type[T]) -> type[T]:
        kind: Any = dataclass(slots=True, unsafe_hash=True)(plain)
        kind.OPCODE, kind.NAME = opcode, name
        kind.FORMS = {f.name: _RPC_IDS.get(f.name) or f.metadata["form"] for f in fields(kind)}
        length = ["<LENGTH>0</LENGTH>"] if xml_length else []
        kind.XML_ORDER = (*length, *(xml_order.split() or kind.FORMS))
        _declared.append(kind)
        return cast(type[T], kind)

    return declare


@_op(
    0,
    "OP_ADD",
    xml_length=True,
    xml_order="inode_id path replication mtime atime block_size client_name client_machine"
    " overwrite blocks permissions acl_entries erasure_coding_policy_id client_id call_id"
    " xattrs storage_policy_id",
)
class AddOp(EditOp):
    """Creates a file (or, in old logs, opens one for append)."""

    inode_id: int = _field("i64", "INODEID")
    path: str = _field("utf8", "PATH")
    replication: int = _field("i16", "REPLICATION")
    mtime: int = _field("i64", "MTIME")
    atime: int = _field("i64", "ATIME")
    block_size: int = _field("i64", "BLOCKSIZE")
    blocks: tuple[Block, ...] = _field("blocks_full")
    permissions: PermissionStatus = _field("permstatus")
    acl_entries: tuple[AclEntry, ...] = _field("acl_list", since=-53, missing=())
    xattrs: tuple[XAttr, ...] = _field("xattr_list", "XATTR", since=-57, missing=(), is_extra=True)
    client_name: str = _field("utf8", "CLIENT_NAME")
    client_machine: str = _field("utf8", "CLIENT_MACHINE")
    overwrite: bool = _field("bool", "OVERWRITE", since=-58, missing=False, optional=True)
    storage_policy_id: int = _field("i8", "STORAGE_POLICY_ID", since=-60, missing=0, is_extra=True)
    erasure_coding_policy_id: int = _field(
        "i8", "ERASURE_CODING_POLICY_ID", since=-64, missing=0, optional=True
    )
    client_id: bytes = NO_CLIENT_ID
    call_id: int = NO_CALL_ID


@_op(1, "OP_RENAME_OLD", xml_length=True)
class RenameOldOp(EditOp):
    src: str = _field("utf8", "SRC")
    dst: str = _field("utf8", "DST")
    timestamp: int = _field("i64", "TIMESTAMP")
    client_id: bytes = NO_CLIENT_ID
    call_id: int = NO_CALL_ID


@_op(2, "OP_DELETE", xml_length=True)
class DeleteOp(EditOp):
    path: str = _field("utf8", "PATH")
    timestamp: int = _field("i64", "TIMESTAMP")
    client_id: bytes = NO_CLIENT_ID
    call_id: int = NO_CALL_ID


@_op(3, "OP_MKDIR", xml_length=True, xml_order="inode_id path mtime permissions acl_entries xattrs")
class MkdirOp(EditOp):
    """Creates one directory; `atime` is a copy of `mtime`."""

    inode_id: int = _field("i64", "INODEID")
    path: str = _field("utf8", "PATH")
    mtime: int = _field("i64", "TIMESTAMP")
    atime: int = _field("i64", "TIMESTAMP")
    permissions: PermissionStatus = _field("permstatus")
    acl_entries: tuple[AclEntry, ...] = _field("acl_list", since=-53, missing=(), default=())
    xattrs: tuple[XAttr, ...] = _field("xattr_list", since=-57, missing=(), default=())


@_op(4, "OP_SET_REPLICATION")
class SetReplicationOp(EditOp):
    path: str = _field("utf8", "PATH")
    replication: int = _field("i16", "REPLICATION")


@_op(7, "OP_SET_PERMISSIONS")
class SetPermissionsOp(EditOp):
    src: str = _field("utf8", "SRC")
    mode: int = _field("u16", "MODE")


@_op(8, "OP_SET_OWNER")
class SetOwnerOp(EditOp):
    """Sets the owner and group. An empty name leaves the owner or group unchanged."""

    src: str = _field("utf8", "SRC")
    username: str = _field("utf8", "USERNAME", missing="", optional=True)
    groupname: str = _field("utf8", "GROUPNAME", missing="", optional=True)


@_op(
    9,
    "OP_CLOSE",
    xml_length=True,
    xml_order="inode_id path replication mtime atime block_size"
    " <CLIENT_NAME/> <CLIENT_MACHINE/> <OVERWRITE>false</OVERWRITE> blocks permissions",
)
class CloseOp(EditOp):
    """Closes a file; `inode_id` is always 0 in logs."""

    inode_id: int = _field("i64", "INODEID")
    path: str = _field("utf8", "PATH")
    replication: int = _field("i16", "REPLICATION")
    mtime: int = _field("i64", "MTIME")
    atime: int = _field("i64", "ATIME")
    block_size: int = _field("i64", "BLOCKSIZE")
    blocks: tuple[Block, ...] = _field("blocks_full")
    permissions: PermissionStatus = _field("permstatus")


@_op(10, "OP_SET_GENSTAMP_V1")
class SetGenstampV1Op(EditOp):
    gen_stamp_v1: int = _field("i64", "GENSTAMP")


@_op(11, "OP_SET_NS_QUOTA")
class SetNSQuotaOp(EditOp):
    """An old op that sets a namespace quota. Hadoop reads it but no longer writes it."""

    src: str = _field("utf8", "SRC")
    ns_quota: int = _field("i64", "NSQUOTA")


@_op(12, "OP_CLEAR_NS_QUOTA")
class ClearNSQuotaOp(EditOp):
    """An old op that clears a namespace quota. Hadoop reads it but no longer writes it."""

    src: str = _field("utf8", "SRC")


@_op(13, "OP_TIMES", xml_length=True)
class TimesOp(EditOp):
    """Sets the modification and access times. A negative time leaves the old one unchanged."""

    path: str = _field("utf8", "PATH")
    mtime: int = _field("i64", "MTIME")
    atime: int = _field("i64", "ATIME")


@_op(14, "OP_SET_QUOTA")
class SetQuotaOp(EditOp):
    """Sets the quotas of a directory. -1 resets a quota, and 2**63-1 leaves it unchanged."""

    src: str = _field("utf8", "SRC")
    ns_quota: int = _field("i64", "NSQUOTA")
    ds_quota: int = _field("i64", "DSQUOTA")


@_op(15, "OP_RENAME", xml_length=True)
class RenameOp(EditOp):
    """Renames a path. `options` has one byte per option, a RENAME_ ordinal."""

    src: str = _field("utf8", "SRC")
    dst: str = _field("utf8", "DST")
    timestamp: int = _field("i64", "TIMESTAMP")
    options: bytes = _field("rename_options")
    client_id: bytes = NO_CLIENT_ID
    call_id: int = NO_CALL_ID


@_op(16, "OP_CONCAT_DELETE", xml_length=True, xml_order="trg timestamp srcs client_id call_id")
class ConcatDeleteOp(EditOp):
    trg: str = _field("utf8", "TRG")
    srcs: tuple[str, ...] = _field("concat_sources")
    timestamp: int = _field("i64", "TIMESTAMP")
    client_id: bytes = NO_CLIENT_ID
    call_id: int = NO_CALL_ID


@_op(17, "OP_SYMLINK", xml_length=True)
class SymlinkOp(EditOp):
    inode_id: int = _field("i64", "INODEID")
    path: str = _field("utf8", "PATH")
    value: str = _field("utf8", "VALUE")
    mtime: int = _field("i64", "MTIME")
    atime: int = _field("i64", "ATIME")
    permissions: PermissionStatus = _field("permstatus")
    client_id: bytes = NO_CLIENT_ID
    call_id: int = NO_CALL_ID


@_op(18, "OP_GET_DELEGATION_TOKEN")
class GetDelegationTokenOp(EditOp):
    token: DelegationTokenIdentifier = _field("dt_identifier")
    expiry_time: int = _field("i64", "EXPIRY_TIME")


@_op(19, "OP_RENEW_DELEGATION_TOKEN")
class RenewDelegationTokenOp(EditOp):
    token: DelegationTokenIdentifier = _field("dt_identifier")
    expiry_time: int = _field("i64", "EXPIRY_TIME")


@_op(20, "OP_CANCEL_DELEGATION_TOKEN")
class CancelDelegationTokenOp(EditOp):
    token: DelegationTokenIdentifier = _field("dt_identifier")


@_op(21, "OP_UPDATE_MASTER_KEY")
class UpdateMasterKeyOp(EditOp):
    key: DelegationKey = _field("delegation_key")


@_op(22, "OP_REASSIGN_LEASE")
class ReassignLeaseOp(EditOp):
    lease_holder: str = _field("utf8", "LEASEHOLDER")
    path: str = _field("utf8", "PATH")
    new_holder: str = _field("utf8", "NEWHOLDER")


@_op(23, "OP_END_LOG_SEGMENT")
class EndLogSegmentOp(EditOp):
    """Marks the end of a segment."""


@_op(24, "OP_START_LOG_SEGMENT")
class StartLogSegmentOp(EditOp):
    """Marks the start of a segment."""


@_op(25, "OP_UPDATE_BLOCKS")
class UpdateBlocksOp(EditOp):
    """Replaces the whole block list of a file with `blocks`."""

    path: str = _field("utf8", "PATH")
    blocks: tuple[Block, ...] = _field("blocks_compact")
    client_id: bytes = NO_CLIENT_ID
    call_id: int = NO_CALL_ID


@_op(26, "OP_CREATE_SNAPSHOT")
class CreateSnapshotOp(EditOp):
    snapshot_root: str = _field("utf8", "SNAPSHOTROOT")
    snapshot_name: str = _field("utf8", "SNAPSHOTNAME")
    mtime: int = _field("i64", "MTIME", since=-66, missing=0)
    client_id: bytes = NO_CLIENT_ID
    call_id: int = NO_CALL_ID


@_op(27, "OP_DELETE_SNAPSHOT")
class DeleteSnapshotOp(EditOp):
    snapshot_root: str = _field("utf8", "SNAPSHOTROOT")
    snapshot_name: str = _field("utf8", "SNAPSHOTNAME")
    mtime: int = _field("i64", "MTIME", since=-66, missing=0)
    client_id: bytes = NO_CLIENT_ID
    call_id: int = NO_CALL_ID


@_op(28, "OP_RENAME_SNAPSHOT")
class RenameSnapshotOp(EditOp):
    snapshot_root: str = _field("utf8", "SNAPSHOTROOT")
    snapshot_old_name: str = _field("utf8", "SNAPSHOTOLDNAME")
    snapshot_new_name: str = _field("utf8", "SNAPSHOTNEWNAME")
    mtime: int = _field("i64", "MTIME", since=-66, missing=0)
    client_id: bytes = NO_CLIENT_ID
    call_id: int = NO_CALL_ID


@_op(29, "OP_ALLOW_SNAPSHOT")
class AllowSnapshotOp(EditOp):
    snapshot_root: str = _field("utf8", "SNAPSHOTROOT")


@_op(30, "OP_DISALLOW_SNAPSHOT")
class DisallowSnapshotOp(EditOp):
    snapshot_root: str = _field("utf8", "SNAPSHOTROOT")


@_op(31, "OP_SET_GENSTAMP_V2")
class SetGenstampV2Op(EditOp):
    gen_stamp_v2: int = _field("i64", "GENSTAMPV2")


@_op(32, "OP_ALLOCATE_BLOCK_ID")
class AllocateBlockIdOp(EditOp):
    block_id: int = _field("i64", "BLOCK_ID")


@_op(33, "OP_ADD_BLOCK")
class AddBlockOp(EditOp):
    """Adds a block to a file. `blocks` holds the previous last block with its committed length, if
    there is one, and then the new block."""

    path: str = _field("utf8", "PATH")
    blocks: tuple[Block, ...] = _field("last_blocks")
    client_id: bytes = NO_CLIENT_ID
    call_id: int = NO_CALL_ID


@_op(34, "OP_ADD_CACHE_DIRECTIVE")
class AddCacheDirectiveInfoOp(EditOp):
    directive: CacheDirective = _field("cache_directive")
    client_id: bytes = NO_CLIENT_ID
    call_id: int = NO_CALL_ID


@_op(35, "OP_REMOVE_CACHE_DIRECTIVE")
class RemoveCacheDirectiveInfoOp(EditOp):
    directive_id: int = _field("i64", "ID")
    client_id: bytes = NO_CLIENT_ID
    call_id: int = NO_CALL_ID


@_op(36, "OP_ADD_CACHE_POOL")
class AddCachePoolOp(EditOp):
    info: CachePool = _field("cache_pool")
    client_id: bytes = NO_CLIENT_ID
    call_id: int = NO_CALL_ID


@_op(37, "OP_MODIFY_CACHE_POOL")
class ModifyCachePoolOp(EditOp):
    info: CachePool = _field("cache_pool")
    client_id: bytes = NO_CLIENT_ID
    call_id: int = NO_CALL_ID


@_op(38, "OP_REMOVE_CACHE_POOL")
class RemoveCachePoolOp(EditOp):
    pool_name: str = _field("utf8", "POOLNAME")
    client_id: bytes = NO_CLIENT_ID
    call_id: int = NO_CALL_ID


@_op(39, "OP_MODIFY_CACHE_DIRECTIVE")
class ModifyCacheDirectiveInfoOp(EditOp):
    directive: CacheDirective = _field("cache_directive")
    client_id: bytes = NO_CLIENT_ID
    call_id: int = NO_CALL_ID


@_op(40, "OP_SET_ACL")
class SetAclOp(EditOp):
    """Replaces the whole ACL with `entries`. An empty list removes the ACL."""

    src: str = _field("utf8", "SRC")
    entries: tuple[AclEntry, ...] = _field("acl_pb")


@_op(41, "OP_ROLLING_UPGRADE_START")
class RollingUpgradeStartOp(EditOp):
    time: int = _field("i64", "STARTTIME")


@_op(42, "OP_ROLLING_UPGRADE_FINALIZE")
class RollingUpgradeFinalizeOp(EditOp):
    time: int = _field("i64", "FINALIZETIME")


@_op(43, "OP_SET_XATTR")
class SetXAttrOp(EditOp):
    src: str = _field("utf8", "SRC")
    xattrs: tuple[XAttr, ...] = _field("xattr_pb")
    client_id: bytes = NO_CLIENT_ID
    call_id: int = NO_CALL_ID


@_op(44, "OP_REMOVE_XATTR")
class RemoveXAttrOp(EditOp):
    src: str = _field("utf8", "SRC")
    xattrs: tuple[XAttr, ...] = _field("xattr_pb")
    client_id: bytes = NO_CLIENT_ID
    call_id: int = NO_CALL_ID


@_op(45, "OP_SET_STORAGE_POLICY")
class SetStoragePolicyOp(EditOp):
    path: str = _field("utf8", "PATH")
    policy_id: int = _field("i8", "POLICYID")


@_op(46, "OP_TRUNCATE")
class TruncateOp(EditOp):
    """Truncates a file. `truncate_block` is None if the new length falls on a block boundary."""

    src: str = _field("utf8", "SRC")
    client_name: str = _field("utf8", "CLIENTNAME")
    client_machine: str = _field("utf8", "CLIENTMACHINE")
    new_length: int = _field("i64", "NEWLENGTH")
    timestamp: int = _field("i64", "TIMESTAMP")
    truncate_block: Block | None = _field("optional_block")


@_op(47, "OP_APPEND")
class AppendOp(EditOp):
    path: str = _field("utf8", "PATH")
    client_name: str = _field("utf8", "CLIENT_NAME")
    client_machine: str = _field("utf8", "CLIENT_MACHINE")
    new_block: bool = _field("bool", "NEWBLOCK")
    client_id: bytes = NO_CLIENT_ID
    call_id: int = NO_CALL_ID


@_op(48, "OP_SET_QUOTA_BY_STORAGETYPE")
class SetQuotaByStorageTypeOp(EditOp):
    """Sets the quota of one storage type. `storage_type` is an ordinal: RAM_DISK 0, SSD 1, DISK 2,
    ARCHIVE 3, PROVIDED 4, NVDIMM 5."""

    src: str = _field("utf8", "SRC")
    storage_type: int = _field("i32", "STORAGETYPE")
    ds_quota: int = _field("i64", "DSQUOTA")


@_op(49, "OP_ADD_ERASURE_CODING_POLICY")
class AddErasureCodingPolicyOp(EditOp):
    policy: ErasureCodingPolicy = _field("ec_policy")
    client_id: bytes = NO_CLIENT_ID
    call_id: int = NO_CALL_ID


@_op(50, "OP_ENABLE_ERASURE_CODING_POLICY")
class EnableErasureCodingPolicyOp(EditOp):
    ec_policy_name: str = _field("utf8", "POLICYNAME")
    client_id: bytes = NO_CLIENT_ID
    call_id: int = NO_CALL_ID


@_op(51, "OP_DISABLE_ERASURE_CODING_POLICY")
class DisableErasureCodingPolicyOp(EditOp):
    ec_policy_name: str = _field("utf8", "POLICYNAME")
    client_id: bytes = NO_CLIENT_ID
    call_id: int = NO_CALL_ID


@_op(52, "OP_REMOVE_ERASURE_CODING_POLICY")
class RemoveErasureCodingPolicyOp(EditOp):
    ec_policy_name: str = _field("utf8", "POLICYNAME")
    client_id: bytes = NO_CLIENT_ID
    call_id: int = NO_CALL_ID


OPCODE_INVALID = 255
"""The byte that ends a segment and pads it. No op has this opcode."""
OPCODES_OBSOLETE = {5: "OP_DATANODE_ADD", 6: "OP_DATANODE_REMOVE"}
"""Opcodes of Hadoop before 0.20, which can no longer be encoded."""

OP_CLASSES = tuple(_declared)
"""Every op that has an encoding, in the order of the opcodes."""
