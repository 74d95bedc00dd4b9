"""Adapter. Edits that Hadoop skips in a replay, and a reader of the edits in a directory."""

from __future__ import annotations

from pathlib import Path

from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION
from hdfsd.journal.editlog import codec, ops, segment

OWNER = ops.PermissionStatus("alice", "staff", 0o755)
TREE = (
    ops.MkdirOp(20001, "/d", 1, 1, OWNER),
    ops.AllowSnapshotOp("/d"),
    ops.AddOp(20002, "/open", 3, 2, 2, 1 << 20, (), OWNER, (), (), "c", "m", False, 0, 0),
    ops.AddOp(20003, "/striped", 1, 3, 3, 1 << 20, (), OWNER, (), (), "c", "m", False, 0, 1),
)
SKIPPED_BY_HADOOP = (
    ops.DeleteOp("/none", 9),
    ops.DeleteOp("/", 9),
    ops.MkdirOp(20000, "/d", 9, 9, OWNER),
    ops.RenameOldOp("/none", "/new", 9),
    ops.RenameOldOp("/", "/new", 9),
    ops.RenameOldOp("/d", "/d/below", 9),
    ops.RenameOldOp("/d", "/open", 9),
    ops.RenameOldOp("/d", "/none/new", 9),
    ops.SetReplicationOp("/none", 2),
    ops.SetReplicationOp("/d", 2),
    ops.SetReplicationOp("/striped", 2),
    ops.AppendOp("/open", "other", "m", False),
    ops.DeleteSnapshotOp("/d", "none", 9),
)


def logged_in(current: Path) -> list[ops.EditOp]:
    found = []
    for file in sorted(current.glob("edits_*")):
        data, offset = file.read_bytes(), len(segment.header())
        while not codec.at_clean_end(data, offset):
            op, _, offset = codec.next_op(data, offset, NAMENODE_LAYOUT_VERSION, file.name, None)
            found.append(op)
    return found
