"""Core. Checks every checksum and txid of a segment file, in pieces and with bounded memory.

Unlike the daemons' scans, this one also searches for good operations after damage.
"""

from __future__ import annotations

import struct
import zlib
from array import array
from collections.abc import Iterator
from dataclasses import dataclass

from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION, TxId
from hdfsd.journal.editlog.codec import LAYOUT_WITH_LENGTH
from hdfsd.journal.editlog.files import SegmentFile
from hdfsd.journal.editlog.frames import FRAME_BYTES_MAX, FRAME_BYTES_MIN, Run
from hdfsd.journal.editlog.segment_end import EndFinder

SEARCH_BYTES = 1 << 20
"""How many bytes after damage are searched for a good operation."""
_TXIDS_AHEAD_MAX = 1 << 20
_LAYOUT_MIN = -1000
_HEAD = struct.Struct(">BIq")
_CHECKSUM_BYTES = 4


@dataclass(frozen=True, slots=True)
class SegmentReport:
    """The name of a segment file and what the file contains."""

    file: SegmentFile
    layout_version: int | None
    first_txid: TxId | None
    last_txid: TxId | None
    """First and last txid of the good operations, which have no gap; None when there are none."""
    checksums: array[int]
    """Checksums of the good operations, in order, to compare copies."""
    size_bytes: int
    damage: str | None
    """Why reading stopped, with the offset; None at a clean end."""
    good_txid_after_damage: TxId | None
    """Txid of a good operation after the damage."""
    is_torn: bool = False
    """Whether the segment is unfinished, and an interrupted write explains its damage."""
    lacks_padding: bool = False

    @property
    def may_have_lost_edits(self) -> bool:
        """Whether a JournalNode would keep this unfinished segment out of a recovery (R4)."""
        return self.file.in_progress and self.damage is not None and not self.is_torn

    @property
    def count(self) -> int:
        return len(self.checksums)

    @property
    def end_txid(self) -> TxId | None:
        """Returns the last valid transaction. Operations after the end in the file's name do not
        count."""
        if self.last_txid is None or self.file.last_txid is None:
            return self.last_txid
        return min(self.last_txid, self.file.last_txid)

    @property
    def _reaches_its_end(self) -> bool:
        """Returns whether the segment holds every transaction up to the end in its name. An open
        segment's name has no end, so the result is False."""
        return self.file.last_txid is not None and self.end_txid == self.file.last_txid

    def problems(self) -> Iterator[str]:
        """Yields the errors of this segment, which no journal should contain."""
        named_first, named_last = self.file.first_txid, self.file.last_txid
        layout = self.layout_version
        if layout is not None and not _LAYOUT_MIN <= layout <= LAYOUT_WITH_LENGTH:
            yield f"has the unsupported layout {layout}"
        if self.first_txid is not None and self.first_txid != named_first:
            yield f"begins with txid {self.first_txid}, its name says {named_first}"
        if self.good_txid_after_damage is not None and not (self._reaches_its_end or self.is_torn):
            yield f"{self.damage}; a valid operation follows, txid {self.good_txid_after_damage}"
        if named_last is not None and not self._reaches_its_end:
            ends = "holds nothing" if self.last_txid is None else f"ends at {self.last_txid}"
            cause = f" ({self.damage})" if self.damage else ""
            yield f"{ends}, its name says {named_last}{cause}"

    def surplus(self) -> str | None:
        """Describes the operations after the end in the file's name, if there are any. In a
        NameNode's directory, a writer that was replaced may leave them (Hadoop's recovery doesn't
        cut a segment either), and every reader stops before them. JournalNodes never have them."""
        named_last = self.file.last_txid
        if named_last is None or not self._reaches_its_end:
            return None
        last = max(self.last_txid or 0, self.good_txid_after_damage or 0)
        if last <= named_last:
            return None
        return f"holds txids up to {last}, after its end {named_last}"

    def notes(self) -> Iterator[str]:
        """Yields the findings that need no repair: results of a crash, or of another version."""
        layout = self.layout_version
        if layout is not None and _LAYOUT_MIN <= layout < NAMENODE_LAYOUT_VERSION:
            yield f"has layout {self.layout_version}, newer than {NAMENODE_LAYOUT_VERSION}"
        if self.damage is not None and (self.good_txid_after_damage is None or self.is_torn):
            if self.file.in_progress or self._reaches_its_end:
                yield f"has an incomplete end, which is ignored: {self.damage}"
        elif self.file.in_progress and self.count == 0:
            yield "holds no transaction yet"


class SegmentCheck:
    """The check of one segment. Pass the whole file to `feed`, in pieces, then call `finish`."""

    def __init__(self, file: SegmentFile) -> None:
        self._file = file
        self._finder = EndFinder(file.name, file.first_txid)
        self._checksums: array[int] = array("I")

    def feed(self, data: bytes) -> None:
        run = self._finder.feed(data)
        if run is not None:
            self._checksums.extend(_checksums(run))

    def finish(self) -> SegmentReport:
        finder = self._finder
        end, scanner = finder.finish(), finder.scanner
        after_damage = bytes(finder.tail[1 : 1 + SEARCH_BYTES]) if scanner.damage else b""
        damage = scanner.damage
        return SegmentReport(
            self._file,
            scanner.layout_version,
            scanner.first_txid,
            scanner.last_txid,
            self._checksums,
            finder.size_bytes,
            None if damage is None else f"at offset {damage.offset}: {damage.cause}",
            _good_txid(after_damage, scanner.last_txid or TxId(0)),
            is_torn=self._file.in_progress and damage is not None and not end.damage,
            lacks_padding=end.lacks_padding,
        )


def _checksums(run: Run) -> Iterator[int]:
    data, position = run.data, 0
    while position < len(data):
        position += 5 + int.from_bytes(data[position + 1 : position + 5], "big")
        yield int.from_bytes(data[position - _CHECKSUM_BYTES : position], "big")


def _good_txid(data: bytes, after: TxId) -> TxId | None:
    """Returns the txid of the first valid operation anywhere in the bytes that may follow
    `after`."""
    for position in range(len(data) - FRAME_BYTES_MIN + 1):
        _, length, txid = _HEAD.unpack_from(data, position)
        if not after < txid <= after + _TXIDS_AHEAD_MAX:
            continue
        end = position + 1 + length
        if not FRAME_BYTES_MIN <= length + 5 <= FRAME_BYTES_MAX or end + 4 > len(data):
            continue
        if zlib.crc32(data[position:end]) == int.from_bytes(data[end : end + 4], "big"):
            return TxId(txid)
    return None
