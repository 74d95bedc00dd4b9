"""Core. Small namespaces whose usage is known, and their images."""

from __future__ import annotations

import numpy as np

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.ids import Block, BlockId, GenStamp, TxId
from hdfsd.journal.editlog import ops
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader, ImageReader
from hdfsd.namenode.image.usage.inode_table import DAY_MS, InodeTable
from hdfsd.namenode.image.usage.totals import SIZES, Usage
from hdfsd.namenode.namespace.apply import apply
from hdfsd.namenode.namespace.query import status
from hdfsd.namenode.namespace.state.tables.inode import Permission
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.wire.integers import INT64_MAX, saturated
from tests.support.steps import finished

NOW_MS = 1_790_000_000_000
SMALL_BYTES = 100
BLOCK_BYTES = 1 << 27
FIELDS = {
    "files": "fileCount",
    "directories": "directoryCount",
    "bytes": "length",
    "disk_bytes": "spaceConsumed",
}


def image_of(ns: Namespace, txid: int = 9) -> bytes:
    return b"".join(save(ns, ImageHeader(7, TxId(txid))))


def table_of(data: bytes) -> InodeTable:
    return InodeTable(ImageReader(data, "image"), NOW_MS, lambda done, total: None)


def usage_of(data: bytes) -> Usage:
    return Usage(ImageReader(data, "image"), NOW_MS, SMALL_BYTES, lambda done, total: None)


def check_totals(usage: Usage, ns: Namespace) -> None:
    """Compares the totals of every directory with its content summary."""
    current = np.flatnonzero(usage.tree.is_current).tolist()
    for directory in current:
        path = usage.path(directory)
        summary = finished(status.content_summary(ns, None, path))
        for name, field in FIELDS.items():
            assert usage.columns[name][directory] == getattr(summary, field), (path, name)
            kept = getattr(summary, f"snapshot{field[0].upper()}{field[1:]}")
            assert usage.columns[f"snapshot_{name}"][directory] == kept, (path, name)
        owners, ages = usage.by_owner(directory), usage.by_age(directory)
        for name in SIZES:
            total = usage.columns[name][directory]
            assert saturated(sum(owners[name].tolist())) == total
            if name != "disk_bytes" and total < INT64_MAX:
                assert ages[name].sum() == total - usage.columns[f"snapshot_{name}"][directory]
        assert usage.find(path) == directory
    root = usage.tree.root
    in_snapshots = sum(space for _, _, space in usage.by_snapshot(root).values())
    current_space = sum(usage.by_age(root)["disk_bytes"].tolist())
    assert saturated(current_space + in_snapshots) == usage.columns["disk_bytes"][root]


class Planted:
    """A namespace that a test fills. Files have three replicas."""

    def __init__(self, now_ms: int = NOW_MS) -> None:
        self.ns = Namespace(Limits(), Permission("root", "supergroup", 0o755), now_ms)
        self.now_ms = now_ms

    def apply(self, *edits: ops.EditOp) -> None:
        for op in edits:
            apply(self.ns, op)

    def mkdirs(self, path: str, mode: int = 0o755) -> None:
        if self.ns.lookup(path or "/") < 0:
            self.mkdirs(path.rpartition("/")[0])
            owner = ops.PermissionStatus("root", "staff", mode)
            self.apply(ops.MkdirOp(self.ns.last_inode_id + 1, path, self.now_ms, 0, owner))

    def write(
        self, path: str, *sizes: int, owner: str = "ann", days: float = 0, is_open: bool = False
    ) -> None:
        """Adds a file with blocks of these sizes, which was last used `days` ago."""
        self.mkdirs(path.rpartition("/")[0])
        inode_id, then_ms = self.ns.last_inode_id + 1, self.now_ms - round(days * DAY_MS)
        blocks = tuple(
            Block(BlockId(inode_id << 8 | at), size, GenStamp(1001))
            for at, size in enumerate(sizes)
        )
        file = path, 3, then_ms, then_ms, BLOCK_BYTES
        status = ops.PermissionStatus(owner, "staff", 0o644)
        first = blocks if is_open else ()
        self.apply(ops.AddOp(inode_id, *file, first, status, (), (), "c", "m", False, 0, 0))
        if not is_open:
            self.apply(ops.CloseOp(0, *file, blocks, status))

    def snapshot(self, path: str, name: str) -> None:
        self.apply(ops.AllowSnapshotOp(path), ops.CreateSnapshotOp(path, name, self.now_ms))

    def delete(self, path: str) -> None:
        self.apply(ops.DeleteOp(path, self.now_ms))

    def rename(self, source: str, target: str) -> None:
        self.mkdirs(target.rpartition("/")[0])
        self.apply(ops.RenameOp(source, target, self.now_ms, bytes([ops.RENAME_NONE])))

    def image(self, txid: int = 9) -> bytes:
        return image_of(self.ns, txid)

    def usage(self) -> Usage:
        return usage_of(self.image())
