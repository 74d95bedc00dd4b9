"""Adapter. Hadoop's NameNode on our images, and complete dumps of a namespace, ours or Hadoop's."""

from __future__ import annotations

import hashlib
import shutil
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.ids import TxId
from hdfsd.journal.editlog import codec, files, segment
from hdfsd.journal.editlog.ops import EditOp, EndLogSegmentOp, StartLogSegmentOp
from hdfsd.namenode.image.load import load
from hdfsd.namenode.image.sections import ImageHeader
from hdfsd.namenode.namespace.query import status as query
from hdfsd.namenode.namespace.state.tables.inode import FILE, NO_ROW, Permission
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.wire.integers import int64
from hdfsd.protocol.wire.messages import client_namenode, hdfs
from tests.interop.clusters import SingleCluster
from tests.interop.hadoop import HADOOP, Hadoop
from tests.interop.snapshot_side import Side

NO_DATANODE = {"dfs.namenode.safemode.threshold-pct": "0"}
COMPLAINTS = ("Exception", " ERROR ", " FATAL ", "at org.apache.hadoop")


# ---- directories of a NameNode


def newest_image(name_dir: Path) -> Path:
    """The image that a NameNode would load."""
    return max(p for p in (name_dir / "current").glob("fsimage_*") if files.parse_image(p.name))


def loaded(image: Path) -> tuple[Namespace, ImageHeader]:
    """An image as our loader reads it."""
    namespace = Namespace(Limits(), Permission("nobody", "nogroup", 0), 0)
    return namespace, load(image.read_bytes(), namespace, image.name)


def made_name_dir(
    target: Path, like: Path, image: bytes, txid: int, edits: Sequence[EditOp] = ()
) -> None:
    """Creates a NameNode's directory with an image and the edits that follow it."""
    current = target / "current"
    current.mkdir(parents=True)
    shutil.copy(like / "current/VERSION", current / "VERSION")
    name = files.image_name(TxId(txid))
    (current / name).write_bytes(image)
    (current / files.md5_name(name)).write_text(
        files.md5_line(hashlib.md5(image).hexdigest(), name)
    )
    last = txid
    if edits:
        ops = [StartLogSegmentOp(), *edits, EndLogSegmentOp()]
        last = txid + len(ops)
        frames = b"".join(codec.encode(op, TxId(txid + i)) for i, op in enumerate(ops, 1))
        segment_name = files.finalized_name(TxId(txid + 1), TxId(last))
        (current / segment_name).write_bytes(segment.header() + frames)
    (current / "seen_txid").write_text(f"{last}\n")


@dataclass(slots=True)
class HadoopNameNode:
    """A Hadoop NameNode without DataNodes."""

    conf: Path
    log: Path
    name_dir: Path

    def complaints(self) -> list[str]:
        """The lines of its log that report a fault."""
        lines = self.log.read_text(errors="replace").splitlines()
        return [line for line in lines if any(word in line for word in COMPLAINTS)]


@contextmanager
def hadoop_on(lib: Path, root: Path) -> Iterator[HadoopNameNode]:
    """Starts Hadoop's NameNode on the directory `root`/name."""
    with SingleCluster(Hadoop(lib, root), {"nn": HADOOP}, NO_DATANODE) as cluster:
        cluster.own_settings["nn"]["dfs.namenode.name.dir"] = f"file://{root}/name"
        cluster.start("nn")
        yield HadoopNameNode(cluster.conf, cluster.processes["nn"].log, root / "name")


# ---- dumps


async def save_namespace(side: Side) -> None:
    """Makes the server write an image."""
    await side.call("setSafeMode", action=client_namenode.SAFEMODE_ENTER)
    await side.call("saveNamespace")
    await side.call("setSafeMode", action=client_namenode.SAFEMODE_LEAVE)


async def shown_by(side: Side) -> list[str]:
    """One line per inode, of the current tree and of every snapshot."""
    lines = await _below(side, "", [])
    listing = (await side.call("getSnapshottableDirListing")).snapshottableDirList
    for entry in listing.snapshottableDirListing:
        parent = entry.parent_fullpath.decode().rstrip("/")
        root = f"{parent}/{entry.dirStatus.path.decode()}".rstrip("/")
        lines.append(f"{root} holds {entry.snapshot_number} of {entry.snapshot_quota}")
        lines += await _below(side, f"{root}/.snapshot", [])
    return sorted(lines)


async def _below(side: Side, top: str, lines: list[str]) -> list[str]:
    answer = await side.call("getListing", src=top or "/", startAfter=b"", needLocation=True)
    assert not answer.dirList.remainingEntries, f"{top}: more than one page"
    for status in answer.dirList.partialListing:
        path = f"{top}/{status.path.decode()}"
        lines.append(_line(path, status, [int64(b.b.blockId) for b in status.locations.blocks]))
        if status.fileType == hdfs.HdfsFileStatusProto.IS_DIR:
            await _below(side, path, lines)
    return lines


def shown(namespace: Namespace) -> list[str]:
    """The same dump for one of our namespaces."""
    lines = _ours_below(namespace, "", [])
    for row, record in namespace.snapshots.directories.items():
        if record.quota:
            root = namespace.path_of_row(row).rstrip("/")
            lines.append(f"{root} holds {len(record.snapshots)} of {record.quota}")
            _ours_below(namespace, f"{root}/.snapshot", lines)
    return sorted(lines)


def _ours_below(namespace: Namespace, top: str, lines: list[str]) -> list[str]:
    listing = query.listing(namespace, None, top or "/", b"")
    assert listing is not None, top
    for status, row in zip(listing.statuses, listing.rows, strict=True):
        path = f"{top}/{status.path.decode()}"
        is_file = row != NO_ROW and namespace.kinds[row] == FILE
        blocks = namespace.blocks.of(row) if is_file else ()
        lines.append(_line(path, status, [block.block_id for block in blocks]))
        if status.fileType == hdfs.HdfsFileStatusProto.IS_DIR:
            _ours_below(namespace, path, lines)
    return lines


def _line(path: str, status: Any, blocks: Sequence[int]) -> str:
    told = hdfs.HdfsFileStatusProto()
    told.CopyFrom(status)
    told.ClearField("locations")
    told.ClearField("path")
    for name in ("ecPolicy", "fileEncryptionInfo", "symlink", "namespace"):
        if not status.HasField(name):
            told.ClearField(name)
    return f"{path}: {' '.join(str(told).split())} blocks={list(blocks)}"
