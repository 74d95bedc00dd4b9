"""Core. The files that a restore puts into `current` of a name directory and of a journal."""

from __future__ import annotations

import hashlib
from collections.abc import Iterator

from hdfsd.base.ids import TxId
from hdfsd.base.storage import name_version
from hdfsd.base.storage.upgrade_states import RESTORED, SEEN_TXID
from hdfsd.journal.editlog import codec, files, ops, segment
from hdfsd.journal.editlog.frames import offset_of
from hdfsd.journal.history.restore_point import RESTORED_EPOCH, restore_segment
from hdfsd.journal.node import layout
from hdfsd.tools.backup.history import Read
from hdfsd.tools.backup.manifest import SavedNamespace
from hdfsd.tools.backup.restore_plan import way_back

Files = Iterator[tuple[str, bytes]]
"""Names with their content. A name that ends with a slash is an empty directory."""
COMMENT = "Restored from a backup"


def name_files(
    saved: SavedNamespace, read: Read, last_txid: TxId, *, image: bool = True, edits: bool = True
) -> Files:
    """Yields the files of a directory for images, for edits, or for both."""
    if image:
        name, data = files.image_name(saved.image_txid), read(saved.image_file)
        yield name, data
        digest = hashlib.md5(data, usedforsecurity=False).hexdigest()
        yield files.md5_name(name), files.md5_line(digest, name).encode()
    if edits:
        yield from _segments(saved, read, last_txid)
    yield RESTORED, way_back(saved, read, last_txid).encode()
    yield SEEN_TXID, b"%d\n" % last_txid
    yield name_version.VERSION, name_version.render_version(saved.info, COMMENT)


def journal_files(saved: SavedNamespace, read: Read, last_txid: TxId) -> Files:
    """Yields the files of a journal. It stores no members, so those of the site file count."""
    yield from _segments(saved, read, last_txid)
    yield f"{layout.PAXOS}/", b""
    yield layout.LAST_PROMISED_EPOCH, layout.render_long(RESTORED_EPOCH)
    yield layout.VERSION, layout.render_version(saved.info.storage, COMMENT).encode()


def _segments(saved: SavedNamespace, read: Read, last_txid: TxId) -> Files:
    """Yields the edits up to `last_txid`, and a segment that records the restore."""
    own = restore_segment(last_txid)
    edits = ops.StartLogSegmentOp(), way_back(saved, read, last_txid).op, ops.EndLogSegmentOp()
    frames = (codec.encode(op, txid) for txid, op in enumerate(edits, own.first_txid))
    head = segment.header(name_version.written_layout(saved.info))
    yield files.finalized_name(own.first_txid, own.last_txid), head + b"".join(frames)
    for first, last in saved.segments:
        if first > last_txid:
            return
        data = read(saved.segment_file(first, last))
        if last > last_txid:
            size = offset_of(data[segment.HEADER_BYTES :], first, last_txid + 1)
            data = data[: segment.HEADER_BYTES + size]
        yield files.finalized_name(first, min(last, last_txid)), data
