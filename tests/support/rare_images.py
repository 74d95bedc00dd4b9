"""A namespace and damaged images with the cases that random ones reach too seldom for the gate."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.ids import ROOT_INODE_ID, Block, BlockId, GenStamp, InodeId
from hdfsd.journal.editlog import ops
from hdfsd.namenode.image import sections
from hdfsd.namenode.image.inodes import DELETED_BLOCK_BYTES
from hdfsd.namenode.namespace.apply import apply
from hdfsd.namenode.namespace.state.tables.inode import Permission
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.wire.messages import hdfs
from tests.support.contradictions import Records
from tests.support.random_snapshots import OWNER
from tests.support.varied_files import ACL

_DIRECTORIES = ("/d", "/d/left", "/d/gone", "/detached")
_FILES = (
    *("/d/plain", "/d/cut", "/d/grown", "/d/unfinished", "/d/renamed"),
    *("/d/left/moved", "/d/left/stayed", "/d/gone/f", "/detached/f", "/detached/g"),
)
_IDS = {path: InodeId(n) for n, path in enumerate((*_DIRECTORIES, *_FILES, "/link"), 17_000)}
_PLAIN, _TOP = _IDS["/d/plain"], _IDS["/d"]


def _closed(path: str, length: int) -> ops.CloseOp:
    block = Block(BlockId((1 << 30) + _IDS[path]), length, GenStamp(1000 + length))
    return ops.CloseOp(InodeId(0), path, 2, 1, 1, 100, (block,), OWNER)


def _edits() -> Iterator[ops.EditOp]:
    for path in _DIRECTORIES:
        yield ops.MkdirOp(_IDS[path], path, 1, 1, OWNER)
    for path in _FILES:
        yield ops.AddOp(
            _IDS[path], path, 2, 1, 1, 100, (), OWNER, (), (), "writer", "m", False, 0, 0
        )
        yield _closed(path, 50)
    yield ops.SymlinkOp(_IDS["/link"], "/link", "/d", 1, 1, OWNER)
    yield ops.SetAclOp("/d", ACL)
    yield ops.SetQuotaByStorageTypeOp("/d/gone", 1, 1000)
    yield ops.AllowSnapshotOp("/d")
    yield ops.CreateSnapshotOp("/d", "first", 2)
    yield ops.SetPermissionsOp("/d/plain", 0o600)
    yield ops.TruncateOp(
        "/d/cut", "writer", "m", 20, 3, Block(BlockId(1 << 31), 20, GenStamp(1100))
    )
    yield ops.AppendOp("/d/grown", "writer", "m", False)
    yield _closed("/d/grown", 70)
    yield ops.AppendOp("/d/unfinished", "writer", "m", False)
    yield ops.RenameOp("/d/left/moved", "/d/moved", 3, bytes([ops.RENAME_NONE]))
    yield ops.RenameOp("/d/renamed", "/d/new", 3, bytes([ops.RENAME_NONE]))
    for path in ("/d/grown", "/d/unfinished", "/d/left", "/d/gone"):
        yield ops.DeleteOp(path, 4)
    yield ops.CreateSnapshotOp("/d", "second", 5)
    yield ops.DeleteOp("/d/new", 6)


def rare_namespace() -> Namespace:
    """Returns a namespace with recoveries, with inodes that were changed or renamed before their
    deletion, and with a deleted tree that waits to be freed."""
    ns = Namespace(Limits(), Permission("ann", "staff", 0o755), 0)
    for op in _edits():
        apply(ns, op, 0)
    ns.limits = replace(ns.limits, deletion_step=1)
    apply(ns, ops.DeleteOp("/detached", 7), 0)
    return ns


_DAMAGES: tuple[Callable[[Records], object], ...] = (
    lambda r: setattr(r.parts[sections.INODE][0], "lastInodeId", _TOP),
    lambda r: setattr(r.inodes[_TOP], "id", ROOT_INODE_ID),
    lambda r: setattr(r.inodes[_PLAIN], "name", b""),
    lambda r: setattr(r.inodes[_PLAIN], "name", b"plain/"),
    lambda r: r.inodes[_PLAIN].ClearField("file"),
    lambda r: setattr(r.inodes[_PLAIN].file, "blockType", hdfs.STRIPED),
    lambda r: setattr(r.inodes[_PLAIN].file.blocks[0], "numBytes", DELETED_BLOCK_BYTES),
    lambda r: setattr(r.entries[_TOP], "parent", 1),
    lambda r: setattr(r.entries[_TOP], "parent", _PLAIN),
    lambda r: setattr(r.entries[_TOP], "parent", ROOT_INODE_ID),
    lambda r: r.entries[_TOP].children.append(1),
    lambda r: r.entries[_TOP].children.append(_TOP),
    lambda r: r.entries[_TOP].children.reverse(),
    lambda r: r.entries[_TOP].ClearField("children"),
    lambda r: r.diffs[_PLAIN][0][0].ClearField("snapshotCopy"),
    lambda r: setattr(r.diffs[_PLAIN][0][0], "fileSize", 0),
    lambda r: setattr(r.diffs[_PLAIN][0][0], "fileSize", 51),
    lambda r: r.diffs.clear(),
    lambda r: setattr(r.diffs[_PLAIN][0][0], "snapshotId", 9),
    lambda r: setattr(r.diffs[_PLAIN][0][0], "snapshotId", (1 << 32) - 1),
    # The entry of the diffs gets its type from `inodes`, so a directory gets those of a file.
    lambda r: (r.diffs.update({_TOP: r.diffs[_PLAIN]}), r.inodes.update({_TOP: r.inodes[_PLAIN]})),
)


def rare_damages(image: bytes) -> Iterator[bytes]:
    """Yields copies of the image of `rare_namespace`, each with one damage."""
    yield image.replace(b"writer", b"\xffriter")
    for damage in _DAMAGES:
        damage(records := Records(image))
        yield records.encoded()
