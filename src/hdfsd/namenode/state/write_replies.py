"""Core. The replies to create and append, also for retries on another NameNode. Enforces P4.

A NameNode that read a call from the journal must answer its retry as the first NameNode did, even
if the file has changed since. Most replies only confirm success. The replies to create and append
are recorded when their edit is applied (the payloads of Hadoop's FSEditLogLoader): the reply to
append as it is; for create, which is called thousands of times and hardly ever retried, only the
values that the reply is made from.
"""

from __future__ import annotations

from typing import NamedTuple

from hdfsd.base.errors import LeaseExpired, RetriableError
from hdfsd.base.ids import BlockId
from hdfsd.base.tokens import DelegationTokenIdentifier, Token
from hdfsd.journal.editlog import ops
from hdfsd.journal.editlog.ops import EditOp
from hdfsd.journal.editlog.receipts import Outcome, Receipt, encode_error
from hdfsd.namenode.blocks.manager import BlockManager
from hdfsd.namenode.namespace.checks import zones
from hdfsd.namenode.namespace.checks.resolve import is_raw_path
from hdfsd.namenode.namespace.query import status as query
from hdfsd.namenode.namespace.query.snapshots import snapshot_path
from hdfsd.namenode.namespace.state import attributes
from hdfsd.namenode.namespace.state.acl import split
from hdfsd.namenode.namespace.state.tables.inode import NO_ROW, FileLayout, Permission
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.security.tokens.encoding import HDFS_KIND, to_proto, write_identifier
from hdfsd.protocol.wire.integers import int64
from hdfsd.protocol.wire.messages import Message, acl, client_namenode, hdfs, security
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, NAMENODE_PROTOCOL, PROTOCOLS

NO_OFFSET = (1 << 64) - 1
"""The value -1 as an unsigned number. It is the offset in a located block that describes a
pipeline, not a part of a file."""


class Created(NamedTuple):
    """The attributes of a file when it was created."""

    inode_id: int
    mtime: int
    atime: int
    permission: Permission
    layout: FileLayout
    policy_id: int
    has_acl: bool

    def answer(self) -> client_namenode.CreateResponseProto:
        """Returns the reply to the client that created the file."""
        return client_namenode.CreateResponseProto(
            fs=hdfs.HdfsFileStatusProto(
                fileType=hdfs.HdfsFileStatusProto.IS_FILE,
                path=b"",
                length=0,
                permission=acl.FsPermissionProto(perm=self.permission.mode),
                owner=self.permission.user,
                group=self.permission.group,
                modification_time=self.mtime,
                access_time=self.atime,
                block_replication=self.layout.replication,
                blocksize=self.layout.block_size,
                fileId=self.inode_id,
                childrenNum=0,
                storagePolicy=self.policy_id,
                flags=hdfs.HdfsFileStatusProto.HAS_ACL if self.has_acl else 0,
            )
        )


_KINDS: tuple[type[Message], ...] = tuple(
    dict.fromkeys(
        method.response
        for protocol in (CLIENT_PROTOCOL, NAMENODE_PROTOCOL)
        for method in PROTOCOLS[protocol].methods.values()
    )
)
_MARK_BYTES = 2
_MARKS = {kind: number.to_bytes(_MARK_BYTES, "big") for number, kind in enumerate(_KINDS)}


def packed(answer: Message) -> bytes:
    """Returns a reply in serialized form; as a message object it would take a kilobyte more."""
    return _MARKS[type(answer)] + answer.SerializeToString()


def unpacked(data: bytes) -> Message:
    return _KINDS[int.from_bytes(data[:_MARK_BYTES], "big")].FromString(data[_MARK_BYTES:])


Remembered = bytes | Created | Receipt | None
"""A packed reply, the values that it can be made from, a receipt with the reply or the error, or
None if the reply has no content."""


def known_from(op: EditOp, namespace: Namespace, blocks: BlockManager) -> Remembered:
    """Returns the retry-cache payload of a call whose edit has just been applied."""
    if isinstance(op, ops.AddOp):
        row = namespace.row_of(op.inode_id)
        # In logs so old that they have no inode ids, an OP_ADD may be an append as well.
        return _completed(created(namespace, row), op, namespace) if row >= 0 else None
    if isinstance(op, ops.AppendOp):
        return _known_append(op, namespace, blocks)
    if isinstance(op, ops.CreateSnapshotOp):
        return packed(snapshot_created(op))
    if isinstance(op, ops.AddCacheDirectiveInfoOp):
        number = op.directive.directive_id
        return packed(client_namenode.AddCacheDirectiveResponseProto(id=number))
    if isinstance(op, ops.GetDelegationTokenOp):
        return packed(token_issued(op.token))
    return None


def _known_append(op: ops.AppendOp, namespace: Namespace, blocks: BlockManager) -> Remembered:
    """Returns the payload of an append. Long after the edit, the reply can be made only while its
    client has the file open. Otherwise a repetition gets an error, and opens no file."""
    record = namespace.open_files.get(namespace.lookup(op.path))
    if record is not None and record.client_name == op.client_name:
        return packed(appended(op, namespace, blocks))
    error = LeaseExpired(f"This call has opened {op.path}, which was closed or moved since")
    return Receipt(op.client_id, op.call_id, 0, Outcome.REFUSED, encode_error(error))


def recalled_from(op: EditOp, namespace: Namespace, blocks: BlockManager) -> Remembered:
    """Returns the retry-cache payload of an earlier call, even if its file has changed since."""
    if not isinstance(op, ops.AddOp) or not op.inode_id:
        return known_from(op, namespace, blocks)
    row, (user, group, mode) = namespace.row_of(op.inode_id), op.permissions
    if op.acl_entries:
        _, mode = split(op.acl_entries, mode)
    layout = FileLayout(
        op.replication, op.block_size, op.storage_policy_id, op.erasure_coding_policy_id
    )
    file = Created(
        op.inode_id,
        op.mtime,
        op.atime,
        namespace.permissions[namespace.intern_permission(user, group, mode)],
        namespace.layouts[namespace.intern_layout(layout)],
        attributes.effective_policy(namespace, row) if row >= 0 else op.storage_policy_id,
        bool(op.acl_entries),
    )
    return _completed(file, op, namespace)


def _completed(file: Created, op: ops.AddOp, namespace: Namespace) -> Remembered:
    """Adds the policy of a striped file, and the key of an existing file in a zone. Without them,
    the client would write replicas, or plain text."""
    row = namespace.row_of(op.inode_id) if op.xattrs else NO_ROW
    root = NO_ROW if row == NO_ROW else zones.zone_above(namespace, row)
    info = None if root == NO_ROW else zones.encryption_info(namespace.zones[root], op.xattrs)
    if info is None and not op.erasure_coding_policy_id:
        return file
    answer = file.answer()
    if op.erasure_coding_policy_id:
        query.add_ec_policy(answer.fs, namespace.retained.ec_policy(op.erasure_coding_policy_id))
    if info is not None:
        answer.fs.flags |= hdfs.HdfsFileStatusProto.HAS_CRYPT
        answer.fs.fileEncryptionInfo.CopyFrom(info)
    return packed(answer)


def snapshot_created(op: EditOp) -> client_namenode.CreateSnapshotResponseProto:
    """Returns the reply to the call that this edit belongs to."""
    assert isinstance(op, ops.CreateSnapshotOp)
    return client_namenode.CreateSnapshotResponseProto(
        snapshotPath=snapshot_path(op.snapshot_root, op.snapshot_name)
    )


def token_issued(identifier: DelegationTokenIdentifier) -> security.GetDelegationTokenResponseProto:
    """Returns the reply with a new token, but without the password. The retry cache does not record
    users, so the token is signed again for a caller who may have it."""
    token = Token(write_identifier(identifier), b"", HDFS_KIND)
    return security.GetDelegationTokenResponseProto(token=to_proto(token))


def created(ns: Namespace, row: int) -> Created:
    """Returns the attributes of a file that has just been created."""
    return Created(
        ns.ids[row],
        ns.mtimes[row],
        ns.atimes[row],
        ns.permissions[ns.perms[row]],
        ns.layouts[ns.layout_of[row]],
        attributes.effective_policy(ns, row),
        row in ns.acls,
    )


def appended(
    op: ops.AppendOp, namespace: Namespace, blocks: BlockManager
) -> client_namenode.AppendResponseProto:
    """Returns the reply to an append: the file's status, and the last block, which is either
    reopened or followed by a new one that the client requests. It has no locations: `located` adds
    them when the reply is sent."""
    row = namespace.lookup(op.path)
    answer = client_namenode.AppendResponseProto()
    query.status_by_id(namespace, namespace.ids[row], answer.stat)
    found = namespace.blocks.of(row)
    if found and op.new_block:
        answer.block.CopyFrom(blocks.locations.new_located_block(found[-1], (), NO_OFFSET))
    elif found and not blocks.status.is_complete(found[-1].block_id):
        offset = sum(block.num_bytes for block in found[:-1])
        answer.block.CopyFrom(blocks.locations.new_located_block(found[-1], (), offset))
    return answer


def located(
    answer: client_namenode.AppendResponseProto, blocks: BlockManager, path: str
) -> client_namenode.AppendResponseProto:
    """Adds the replicas that are known now. A block after which the client requests a new one gets
    none: the client only passes it to addBlock as the previous block. The client can't append to
    any other block without replicas; after a failover, the DataNodes may not have reported it
    yet. An append below /.reserved/raw gets no key."""
    if is_raw_path(path):
        answer.stat.ClearField("fileEncryptionInfo")
    if not answer.HasField("block") or answer.block.offset == NO_OFFSET:
        return answer
    block_id = BlockId(int64(answer.block.b.blockId))
    if blocks.status.inode_of(block_id) is None:
        return answer
    whole = client_namenode.AppendResponseProto(stat=answer.stat)
    blocks.locations.located_block(block_id, answer.block.offset, into=whole.block)
    if not whole.block.locs:
        raise RetriableError(f"no DataNode has reported the last block of {path} yet")
    return whole
