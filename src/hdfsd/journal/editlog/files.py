"""Core. Names of edit segments and images in a storage directory.

Source: docs/reference/protocol.md#storage-file-names; Hadoop's NNStorage.

A `.md5` file is one line: 32 hexadecimal digits, ` *`, and the name of the image.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass

from hdfsd.base.ids import TxId

TXID_MAX = (1 << 63) - 1
_DASH, _END = slice(25, -19), slice(26, None)
"""The places of the dash and of the last txid in the name of a finalized segment."""
_SEGMENT = re.compile(r"edits_(\d+)-(\d+)")
_INPROGRESS = re.compile(r"edits_inprogress_(\d+)")
_INPROGRESS_ASIDE = re.compile(r"edits_inprogress_(\d+)\.(empty|corrupt|stale|trash)")
_IMAGE = re.compile(r"(fsimage|fsimage\.ckpt|fsimage_rollback)_(\d+)")
_MD5_LINE = re.compile(r"([0-9a-f]{32}) [ *](.+)")


@dataclass(frozen=True, slots=True)
class SegmentFile:
    """A segment as its file name describes it. `last_txid` (inclusive) is None while it is in
    progress."""

    first_txid: TxId
    last_txid: TxId | None
    name: str

    @property
    def in_progress(self) -> bool:
        return self.last_txid is None


@dataclass(frozen=True, slots=True)
class ImageFile:
    """An image as its file name describes it. `kind` is "fsimage", "fsimage.ckpt" or
    "fsimage_rollback"."""

    kind: str
    txid: TxId
    name: str


def finalized_name(first_txid: int, last_txid: int) -> str:
    return f"edits_{first_txid:019d}-{last_txid:019d}"


def inprogress_name(first_txid: int) -> str:
    return f"edits_inprogress_{first_txid:019d}"


def download_name(first_txid: int, last_txid: int, now_ms: int) -> str:
    """Returns the name of a finalised segment while it is being fetched from a peer."""
    return f"edits_tmp_{first_txid:019d}-{last_txid:019d}_{now_ms}"


def image_name(txid: int) -> str:
    return f"fsimage_{txid:019d}"


def checkpoint_name(txid: int) -> str:
    """Returns the name of an image while it is being written or received."""
    return f"fsimage.ckpt_{txid:019d}"


def rollback_image_name(txid: int) -> str:
    return f"fsimage_rollback_{txid:019d}"


def parse_segment(name: str) -> SegmentFile | None:
    """Parses the name of a finalised or in-progress segment. Returns None for any other name
    (.empty, .corrupt, …)."""
    if match := _SEGMENT.fullmatch(name):
        first_txid, last_txid = TxId(int(match[1])), TxId(int(match[2]))
        return SegmentFile(first_txid, last_txid, name) if first_txid <= last_txid else None
    if match := _INPROGRESS.fullmatch(name):
        return SegmentFile(TxId(int(match[1])), None, name)
    return None


def skip_finalized(names: Iterable[str], before_txid: int = TXID_MAX) -> list[str]:
    """Returns all names except those of finalized segments that end before `before_txid`. It only
    compares text, which is ten times as fast as parsing thousands of names."""
    bound = f"{before_txid:019d}"
    return [name for name in names if name[_DASH] != "-" or name[_END] >= bound]


def skip_retained(names: Iterable[str], min_txid: int) -> list[str]:
    """Returns all names except those of finalized segments that reach `min_txid`."""
    bound = f"{min_txid:019d}"
    return [name for name in names if name[_DASH] != "-" or name[_END] < bound]


def segments_in(names: Iterable[str], since_txid: int = 0) -> list[SegmentFile]:
    """Parses the names of the segments that are in progress or reach `since_txid`."""
    found = filter(None, map(parse_segment, skip_finalized(names, since_txid)))
    return [one for one in found if one.last_txid is None or one.last_txid >= since_txid]


def longest_copies[T](segments: Iterable[tuple[SegmentFile, T]]) -> list[tuple[SegmentFile, T]]:
    """Returns the copy of each segment that has the most transactions, in order, each with its
    associated value.

    A directory that failed for a while has shorter copies than the others, or none.
    """
    longest: dict[TxId, tuple[SegmentFile, T]] = {}
    for segment, more in segments:
        known = longest.get(segment.first_txid)
        if known is None or (known[0].last_txid or 0) < (segment.last_txid or 0):
            longest[segment.first_txid] = (segment, more)
    found: list[tuple[SegmentFile, T]] = []
    for _, copy in sorted(longest.items()):
        end = found[-1][0].last_txid if found else None
        if end is None or copy[0].last_txid is None or copy[0].last_txid > end:
            found.append(copy)
    return found


def parse_set_aside(name: str) -> tuple[TxId, str] | None:
    """Returns the first txid and suffix ("empty", "corrupt", "stale", "trash") of a segment moved
    aside."""
    match = _INPROGRESS_ASIDE.fullmatch(name)
    return (TxId(int(match[1])), match[2]) if match else None


def parse_image(name: str) -> ImageFile | None:
    """Parses the name of an image file. Returns None for any other name, such as an .md5 file's."""
    match = _IMAGE.fullmatch(name)
    return ImageFile(match[1], TxId(int(match[2])), name) if match else None


def md5_name(name: str) -> str:
    return f"{name}.md5"


def md5_line(digest_hex: str, name: str) -> str:
    """Returns the content of an .md5 file: the digest of the file `name`, in lower-case hex."""
    return f"{digest_hex} *{name}\n"


def parse_md5_line(text: str) -> tuple[str, str] | None:
    """Returns (digest in hex, file name), or None when the text has another form."""
    match = _MD5_LINE.fullmatch(text.rstrip("\r\n"))
    return (match[1], match[2]) if match else None
