"""Core. Tells the torn end of an unfinished segment from damage. Enforces R3 and R4.

Ops are written over padding, and a disk writes each sector completely or not at all. After an
interrupted write, the first invalid op therefore reaches into a sector that still holds padding.
The kernel may also store a page while an op is copied into it, which leaves a shorter gap.
Valid ops may follow a gap, because sectors arrive in any order. An invalid op without a gap was
written completely, and so may have been acknowledged.

hdfsd syncs the padding before it writes over it, so its files end with padding until they are
closed. Hadoop does not, and a fetched or closed copy has none. A file without padding was therefore
shortened only if a record outside the file says that it had some.
"""

from __future__ import annotations

import re
import struct
import zlib
from dataclasses import dataclass, replace
from itertools import islice

from hdfsd.base.errors import CorruptData
from hdfsd.base.ids import TxId
from hdfsd.journal.editlog.codec import CHECKSUM_BYTES, LAYOUT_WITH_LENGTH, OLDEST_LAYOUT_VERSION
from hdfsd.journal.editlog.frames import FRAME_BYTES_MAX, FRAME_BYTES_MIN, FrameScanner, Run, walk
from hdfsd.journal.editlog.segment import HEADER_BYTES, PADDING
from hdfsd.protocol.wire.checksum import ChecksumType, ChunkChecksum

SECTOR_BYTES = 512
TAIL_BYTES_MAX = FRAME_BYTES_MAX + SECTOR_BYTES
"""The number of bytes after the last valid op that `is_torn` can need."""
_SUCCESSORS_MAX = 16
"""The number of places that are tried as the start of the op after an invalid one."""
_FLIP_SEARCH_BYTES_MAX = 1 << 16
"""The size of the largest op in which a flipped bit is searched for."""
_HEAD = struct.Struct(">BIq")
_TXID_OFFSET = 5


@dataclass(frozen=True, slots=True)
class SegmentEnd:
    """The end of a segment's verified ops, and what follows them."""

    last_txid: TxId | None
    offset: int
    torn: bytes = b""
    """The remains of an interrupted write, which was never acknowledged."""
    damage: str = ""
    """The description of anything else that is wrong with the file."""
    lacks_padding: bool = False
    """Whether an unfinished file ends where the padding should be."""


class EndFinder:
    """A scan of one segment. Pass the whole file to `feed`, in pieces, then call `finish`."""

    def __init__(self, where: str, first_txid: TxId) -> None:
        self.scanner = FrameScanner(where)
        self.tail = bytearray()
        """The bytes after the last valid op."""
        self.size_bytes = 0
        self._first_txid = first_txid

    def feed(self, data: bytes) -> Run | None:
        before = self.scanner.end_offset
        run = self.scanner.feed(data)
        self.size_bytes += len(data)
        if len(self.tail) < TAIL_BYTES_MAX:
            self.tail += data
            del self.tail[: self.scanner.end_offset - before]
        return run

    def finish(self, known_txid: TxId | None = None) -> SegmentEnd:
        """Ends the scan. `known_txid` is a transaction that the file is known to have held."""
        scanner = self.scanner
        scanner.finish()
        last, offset = scanner.last_txid, scanner.end_offset
        if LAYOUT_WITH_LENGTH < (scanner.layout_version or 0) <= OLDEST_LAYOUT_VERSION:
            # The ops of these layouts have no length to scan by, so the file stays as it is.
            return SegmentEnd(last, self.size_bytes)
        if scanner.first_txid not in (None, self._first_txid):
            text = f"{scanner.where} begins with txid {scanner.first_txid}"
            return SegmentEnd(None, 0, damage=text)
        if known_txid is not None and (last or 0) < known_txid:
            cause = scanner.damage or f"{scanner.where} ends before txid {known_txid}"
            return SegmentEnd(last, offset, damage=str(cause))
        if known_txid is not None:
            return SegmentEnd(last, offset)
        next_txid = self._first_txid if last is None else last + 1
        return judge_tail(SegmentEnd(last, offset), bytes(self.tail), next_txid, scanner.damage)


def judge_tail(
    end: SegmentEnd, tail: bytes, next_txid: int, flaw: CorruptData | None, fills: bytes = PADDING
) -> SegmentEnd:
    """Adds to `end` what follows the verified ops of an unfinished segment: padding, nothing, a
    torn write or damage. `flaw` is the error that ended the scan, if any. `is_torn` explains the
    other arguments."""
    end = replace(end, lacks_padding=lacks_padding(tail, end.offset, next_txid))
    if flaw is None:
        return end
    if is_torn(tail, end.offset, next_txid, fills):
        return replace(end, torn=tail.rstrip(PADDING))
    return replace(end, damage=str(flaw))


def lacks_padding(tail: bytes, offset: int, next_txid: int) -> bool:
    """Returns whether the file ends within its header or an op, or right after one. The arguments
    are those of `is_torn`. The last bytes do not tell, because ops contain the padding's value."""
    if offset == 0:
        return len(tail) < HEADER_BYTES
    if tail.startswith(PADDING):
        return False
    if len(tail) <= FRAME_BYTES_MIN:
        return True
    _, length, txid = _HEAD.unpack_from(tail)
    return bool(txid == next_txid and 1 + length + CHECKSUM_BYTES >= len(tail))


def is_torn(tail: bytes, offset: int, next_txid: int, fills: bytes = PADDING) -> bool:
    """Returns whether an interrupted write explains why `tail` does not begin with a valid op.

    `tail` is the file from `offset` on, and `offset` is 0 if the header is invalid. `fills` lists
    the byte values that an unwritten sector may hold.
    """
    if offset == 0:
        # The header is synced before any op is written.
        return len(tail) < HEADER_BYTES or _is_unwritten(tail, fills)
    gap = _first_gap(tail, offset, fills)
    written = tail[:gap].rstrip(PADDING)
    if len(written) < _HEAD.size:
        return True
    _, length, txid = _HEAD.unpack_from(tail)
    size = 1 + length + CHECKSUM_BYTES
    return (
        txid == next_txid
        and FRAME_BYTES_MIN <= size <= FRAME_BYTES_MAX
        and (gap < size or _lacks_checksum(tail[:size], len(written)))
        and not _has_wrong_length(tail, len(tail[:gap].rstrip(fills)), txid)
        and not (size <= len(tail) and _has_flipped_bit(tail[:size], gap))
    )


def _lacks_checksum(frame: bytes, written_bytes: int) -> bool:
    """Returns whether the write stopped before the end of the op's checksum, so that all or the
    rest of the checksum is still padding. If the stored checksum is only one bit off, that counts
    as damage."""
    body = frame[:-CHECKSUM_BYTES]
    right, stored = zlib.crc32(body), int.from_bytes(frame[-CHECKSUM_BYTES:])
    whole = body + right.to_bytes(CHECKSUM_BYTES)
    return whole.startswith(frame[:written_bytes]) and (right ^ stored).bit_count() > 1


def _is_unwritten(data: bytes, fills: bytes) -> bool:
    return data[0] in fills and not data.strip(fills + b"\0")


def _first_gap(tail: bytes, offset: int, fills: bytes) -> int:
    """Returns where the first unwritten sector begins, or the length of `tail` if there is none."""
    for start in range(-(offset % SECTOR_BYTES), len(tail), SECTOR_BYTES):
        sector = tail[max(start, 0) : start + SECTOR_BYTES]
        if not sector or _is_unwritten(sector, fills):
            return max(start, 0)
    return len(tail)


def _has_wrong_length(tail: bytes, written_bytes: int, txid: int) -> bool:
    """Returns whether the first op is whole, and only a damaged length makes it reach the gap. Its
    real end is then before the next txid, or close to the end of the written bytes."""
    successors = re.finditer(re.escape((txid + 1).to_bytes(8, "big")), tail)
    sizes = [found.start() - _TXID_OFFSET for found in islice(successors, _SUCCESSORS_MAX)]
    sizes += range(written_bytes - _HEAD.size, written_bytes + CHECKSUM_BYTES + 1)
    for size in sizes:
        if size >= FRAME_BYTES_MIN:
            head = _HEAD.pack(tail[0], size - 1 - CHECKSUM_BYTES, txid)
            if walk(head + tail[_HEAD.size : size], 0, txid)[0]:
                return True
    return False


def _has_flipped_bit(frame: bytes, gap: int) -> bool:
    """Returns whether one flipped bit explains the op's wrong checksum. If so, the op was written
    completely, and the apparent gap is data that looks like padding, such as an xattr's value."""
    if not gap + SECTOR_BYTES <= len(frame) <= _FLIP_SEARCH_BYTES_MAX:
        return False
    body, stored = frame[:-CHECKSUM_BYTES], frame[-CHECKSUM_BYTES:]
    return ChunkChecksum(ChecksumType.CRC32, len(body)).flipped_byte(body, stored) is not None
