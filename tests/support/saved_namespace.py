"""A small namespace in the form that a backup has."""

from __future__ import annotations

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.ids import NamespaceInfo, StorageInfo, TxId
from hdfsd.journal.editlog import codec, ops, segment
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader
from hdfsd.namenode.namespace.state.tables.inode import Permission
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.tools.backup.manifest import SavedNamespace

INFO = NamespaceInfo(StorageInfo(-67, 7, 1, "CID-a"), "BP-1")
SAVED = SavedNamespace("ns", INFO, TxId(10), ((TxId(11), TxId(14)),), 9000, "ns")
EDITS = (
    ops.StartLogSegmentOp(),
    ops.MkdirOp(16386, "/a", 2000, 2000, ops.PermissionStatus("u", "g", 0o755)),
    ops.SetPermissionsOp("/a", 0o700),
    ops.DeleteOp("/a", 4000),
)


def saved_files() -> dict[str, bytes]:
    """Returns the files of SAVED, whose image was last changed at 1000 ms."""
    namespace = Namespace(Limits(), Permission("u", "g", 0o755), 1000)
    frames = [codec.encode(op, txid) for txid, op in enumerate(EDITS, 11)]
    return {
        SAVED.image_file: b"".join(save(namespace, ImageHeader(7, TxId(10)))),
        SAVED.segment_file(*SAVED.segments[0]): segment.header() + b"".join(frames),
    }
