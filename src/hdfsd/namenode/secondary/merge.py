"""Core. Loads an image, applies segments to it, and encodes the result as a new image.

Everything is lazy, so that a child process can do it (ports.forked_writer): its memory is free
again when the image is written. The merge needs only as much memory as the loaded image, because
segments are read in pieces, and the bytes of the old image are no longer needed when the new one is
encoded.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.config.sizes import ORDINARY, Sizes
from hdfsd.base.errors import CorruptData
from hdfsd.base.ids import NamespaceInfo, TxId
from hdfsd.journal.editlog.frames import FrameScanner
from hdfsd.journal.editlog.ops import EditOp
from hdfsd.namenode.image.load import load
from hdfsd.namenode.image.repairs import reported
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader
from hdfsd.namenode.namespace.apply import apply, free_next
from hdfsd.namenode.namespace.state import removal
from hdfsd.namenode.namespace.state.tables.inode import Permission
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.namenode.standby.replay import replay


@dataclass(frozen=True, slots=True)
class SegmentToMerge:
    path: str
    last_txid: TxId
    pieces: Callable[[], Iterator[bytes]]
    """Reads the file from its start."""


def merged(
    info: NamespaceInfo,
    image_path: str,
    read_image: Callable[[], bytes],
    segments: Sequence[SegmentToMerge],
    codec: str,
    warn: Callable[[str], None] = lambda _: None,
    sizes: Sizes = ORDINARY,
) -> Iterator[bytes]:
    """Yields the chunks of the new image, which ends with the last segment. While nothing is ready,
    it yields empty chunks to show progress. `warn` receives the repairs of the old image.

    Raises CorruptData, NotBuilt or InvariantBroken if the files can't be merged.
    """
    # The NameNode's limit is unknown here, and a lower one would disable its policies.
    namespace = Namespace(Limits(ec_cell_bytes_max=1 << 32, sizes=sizes), Permission("", "", 0), 0)
    with reported(image_path, warn) as repaired:
        header = load(read_image(), namespace, image_path, repaired)
    if header.namespace_id != info.storage.namespace_id:
        raise CorruptData(image_path, None, f"the image belongs to namespace {header.namespace_id}")
    yield b""
    txid = header.txid
    for segment in segments:
        yield from _apply(namespace, segment, txid)
        txid = segment.last_txid
    while removal.is_waiting(namespace):
        free_next(namespace)
        yield b""
    yield from save(namespace, ImageHeader(header.namespace_id, txid), codec)


def _apply(namespace: Namespace, segment: SegmentToMerge, applied_txid: TxId) -> Iterator[bytes]:
    """Applies the transactions after `applied_txid`."""
    scanner = FrameScanner(segment.path)
    for piece in segment.pieces():
        run = scanner.feed(piece)
        if scanner.damage is not None:
            raise scanner.damage
        if run is None:
            continue
        steps = replay(
            run.data,
            scanner.layout_version or 0,
            next_txid=applied_txid + 1,
            where=segment.path,
            apply=lambda op, txid: _apply_one(namespace, op, txid),
            last_txid=segment.last_txid,
        )
        for _ in steps:
            yield b""
        applied_txid = max(applied_txid, min(run.last_txid, segment.last_txid))
        if applied_txid == segment.last_txid:
            return
    raise CorruptData(
        segment.path, None, f"it ends with transaction {applied_txid}, not {segment.last_txid}"
    )


def _apply_one(namespace: Namespace, op: EditOp, _txid: TxId) -> None:
    apply(namespace, op)
