"""Core. The files that a restore puts into `current` of a name directory and of a journal."""

from __future__ import annotations

import hashlib
from collections.abc import Iterator

from hdfsd.archive.history import Read
from hdfsd.archive.manifest import SavedNamespace
from hdfsd.base.ids import TxId
from hdfsd.editlog import files, segment
from hdfsd.editlog.frames import offset_of
from hdfsd.journal import layout
from hdfsd.storage import name_version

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
    yield "seen_txid", b"%d\n" % last_txid
    yield name_version.VERSION, name_version.render_version(saved.info, COMMENT)


def journal_files(saved: SavedNamespace, read: Read, last_txid: TxId) -> Files:
    """Yields the files of a journal. It stores no members, so those of the site file count."""
    yield from _segments(saved, read, last_txid)
    yield f"{layout.PAXOS}/", b""
    yield layout.VERSION, layout.render_version(saved.info.storage, COMMENT).encode()


def _segments(saved: SavedNamespace, read: Read, last_txid: TxId) -> Files:
    if last_txid == saved.image_txid:
        # A journal that ends before the image can't continue, so it gets a segment without changes.
        first, last = last_txid + 1, last_txid + segment.EMPTY_TXNS
        head = segment.header(name_version.written_layout(saved.info))
        yield files.finalized_name(first, last), head + segment.empty_frames(first)
    for first, last in saved.segments:
        if first > last_txid:
            return
        data = read(saved.segment_file(first, last))
        if last > last_txid:
            size = offset_of(data[segment.HEADER_BYTES :], first, last_txid + 1)
            data = data[: segment.HEADER_BYTES + size]
        yield files.finalized_name(first, min(last, last_txid)), data
