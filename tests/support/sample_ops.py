"""An edit that creates a file; tests name only the fields that matter to them."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from hdfsd.journal.editlog.ops import AddOp, PermissionStatus

OWNER = PermissionStatus("hdfs", "supergroup", 0o644)


def add_op(path: str = "/f", inode_id: int = 16386, **changes: Any) -> AddOp:
    op = AddOp(
        inode_id=inode_id,
        path=path,
        replication=3,
        mtime=5,
        atime=5,
        block_size=128,
        blocks=(),
        permissions=OWNER,
        acl_entries=(),
        xattrs=(),
        client_name="c1",
        client_machine="h1",
        overwrite=False,
        storage_policy_id=0,
        erasure_coding_policy_id=0,
    )
    return replace(op, **changes)
