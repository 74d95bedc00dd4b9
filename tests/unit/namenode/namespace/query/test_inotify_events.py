"""The events of each edit operation, as Hadoop's clients get them."""

from __future__ import annotations

from typing import Any

import pytest

from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.journal.editlog import ops
from hdfsd.namenode.namespace.query.inotify_events import events_of
from hdfsd.protocol.wire.messages import inotify as i
from tests.support.sample_ops import add_op

OWNER = ops.PermissionStatus("alice", "users", 0o750)
BLOCKS = (Block(BlockId(1), 100, GenStamp(7)), Block(BlockId(2), 30, GenStamp(7)))
ENTRY = ops.AclEntry(ops.ACL_USER, ops.ACL_ACCESS, 5, "bob")
XATTR = ops.XAttr(ops.XATTR_USER, "k", b"v")
MESSAGES: dict[Any, Any] = {
    i.EVENT_CREATE: i.CreateEventProto,
    i.EVENT_CLOSE: i.CloseEventProto,
    i.EVENT_APPEND: i.AppendEventProto,
    i.EVENT_RENAME: i.RenameEventProto,
    i.EVENT_METADATA: i.MetadataUpdateEventProto,
    i.EVENT_UNLINK: i.UnlinkEventProto,
    i.EVENT_TRUNCATE: i.TruncateEventProto,
}


def created(kind: i.INodeType, **more: Any) -> i.CreateEventProto:
    fields = {"replication": 0, "symlinkTarget": "", "overwrite": False, "defaultBlockSize": 0}
    owner = {"ownerName": "alice", "groupName": "users", "perms": {"perm": 0o750}}
    return i.CreateEventProto(type=kind, path="/p", ctime=5, **(fields | owner | more))


def updated(kind: i.MetadataUpdateType, **more: Any) -> i.MetadataUpdateEventProto:
    numbers = {"mtime": 0, "atime": 0, "replication": 0}
    rest = {"ownerName": "", "groupName": "", "xAttrsRemoved": False}
    return i.MetadataUpdateEventProto(path="/p", type=kind, **(numbers | rest | more))


@pytest.mark.parametrize(
    ("op", "expected"),
    [
        (
            add_op("/p", permissions=OWNER, overwrite=True),
            [
                created(
                    i.I_TYPE_FILE,
                    replication=3,
                    overwrite=True,
                    defaultBlockSize=128,
                    erasureCoded=False,
                )
            ],
        ),
        (add_op("/p", blocks=BLOCKS), [i.AppendEventProto(path="/p", newBlock=False)]),
        (
            ops.CloseOp(0, "/p", 3, 6, 5, 128, BLOCKS, OWNER),
            [i.CloseEventProto(path="/p", fileSize=130, timestamp=6)],
        ),
        (ops.AppendOp("/p", "c", "m", True), [i.AppendEventProto(path="/p", newBlock=True)]),
        (
            ops.ConcatDeleteOp("/p", ("/a", "/b"), 9),
            [
                i.AppendEventProto(path="/p", newBlock=False),
                i.UnlinkEventProto(path="/a", timestamp=9),
                i.UnlinkEventProto(path="/b", timestamp=9),
                i.CloseEventProto(path="/p", fileSize=-1, timestamp=9),
            ],
        ),
        (
            ops.RenameOldOp("/p", "/q", 9),
            [i.RenameEventProto(srcPath="/p", destPath="/q", timestamp=9)],
        ),
        (
            ops.RenameOp("/p", "/q", 9, b"\x01"),
            [i.RenameEventProto(srcPath="/p", destPath="/q", timestamp=9)],
        ),
        (ops.DeleteOp("/p", 9), [i.UnlinkEventProto(path="/p", timestamp=9)]),
        (
            ops.TruncateOp("/p", "c", "m", 70, 9, None),
            [i.TruncateEventProto(path="/p", fileSize=70, timestamp=9)],
        ),
        (ops.MkdirOp(16386, "/p", 5, 5, OWNER), [created(i.I_TYPE_DIRECTORY)]),
        (
            ops.SymlinkOp(16386, "/p", "/target", 4, 5, OWNER),
            [created(i.I_TYPE_SYMLINK, symlinkTarget="/target")],
        ),
        (ops.SetReplicationOp("/p", 2), [updated(i.META_TYPE_REPLICATION, replication=2)]),
        (ops.SetPermissionsOp("/p", 0o700), [updated(i.META_TYPE_PERMS, perms={"perm": 0o700})]),
        (ops.SetOwnerOp("/p", "bob", ""), [updated(i.META_TYPE_OWNER, ownerName="bob")]),
        (ops.TimesOp("/p", 7, -1), [updated(i.META_TYPE_TIMES, mtime=7, atime=-1)]),
        (
            ops.SetAclOp("/p", (ENTRY,)),
            [
                updated(
                    i.META_TYPE_ACLS,
                    acls=[{"type": 0, "scope": 0, "permissions": 5, "name": "bob"}],
                )
            ],
        ),
        (
            ops.SetXAttrOp("/p", (XATTR,)),
            [updated(i.META_TYPE_XATTRS, xAttrs=[{"namespace": 0, "name": "k", "value": b"v"}])],
        ),
        (
            ops.RemoveXAttrOp("/p", (ops.XAttr(ops.XATTR_USER, "k"),)),
            [
                updated(
                    i.META_TYPE_XATTRS, xAttrs=[{"namespace": 0, "name": "k"}], xAttrsRemoved=True
                )
            ],
        ),
        (ops.SetQuotaOp("/p", 1, 2), []),
        (ops.AddBlockOp("/p", BLOCKS), []),
        (ops.StartLogSegmentOp(), []),
    ],
    ids=lambda value: type(value).__name__ if isinstance(value, ops.EditOp) else "",
)
def test_events(op: ops.EditOp, expected: list[Any]) -> None:
    found = [MESSAGES[event.type].FromString(event.contents) for event in events_of(op)]
    assert found == expected


def test_the_records_of_hdfsd_have_no_event() -> None:
    own = (ops.XAttr(ops.XATTR_SYSTEM, "hdfsd.snapshot.sharing", b"0 writes"),)
    assert events_of(ops.SetXAttrOp("/", own)) == events_of(ops.RemoveXAttrOp("/", own)) == []
    assert events_of(ops.SetXAttrOp("/", (ops.XAttr(ops.XATTR_USER, "hdfsd.x", b""),)))
