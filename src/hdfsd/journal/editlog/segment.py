"""Core. Segment files: the header, the scan for the last good op, and reading in spite of damage.

Source: docs/reference/protocol.md#edit-segments; Hadoop's EditLogFileInputStream.

Transaction ids rise by 1, and the first one is in the file name. The opcode 0xFF ends the segment;
only 0xFF or only 0x00 may follow. A plain end of the file is also a clean end. Files grow by 1 MiB
of 0xFF. Closing a segment cuts the padding off, but a segment that was finalized by a recovery
keeps it.

A segment starts with START_LOG_SEGMENT (24). It ends with END_LOG_SEGMENT (23), unless a recovery
finalized it.
"""

from __future__ import annotations

import struct
from collections import deque
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace

from hdfsd.base.errors import CorruptData
from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION, TxId
from hdfsd.journal.editlog.codec import (
    CHECKSUM_BYTES,
    FRAME_BYTES_MIN,
    LAYOUT_WITH_LENGTH,
    OLDEST_LAYOUT_VERSION,
    at_clean_end,
    check_layout,
    decode_frame,
    encode,
    frame_end,
)
from hdfsd.journal.editlog.frames import FRAME_BYTES_MAX, walk
from hdfsd.journal.editlog.ops import OPCODE_INVALID, EditOp, EndLogSegmentOp, StartLogSegmentOp

HEADER_BYTES = 8
PREALLOCATION_BYTES = 1 << 20
PIECE_BYTES = 4 << 20
PADDING = b"\xff"
_LAYOUT_WITH_FLAGS = -50
_LAYOUT_VERSION_MIN = -1000
_HEADER = struct.Struct(">ii")
_VERSION = struct.Struct(">i")
_LENGTH = struct.Struct(">xI")
"""The length field, which follows the opcode of an op."""


@dataclass(frozen=True, slots=True)
class Scan:
    """Result of scanning a segment's frames: checksums are verified, fields of ops are not read."""

    layout_version: int
    first_txid: TxId | None
    last_txid: TxId | None
    """Txid of the last good op (inclusive). Both txids are None when there is none."""
    op_count: int
    end_offset: int
    """Offset after the last good op, where padding, damage or the end of the file begins."""
    damage: CorruptData | None
    """The damage that ended the scan; None at a clean end (end of file, or padding to the end of
    file)."""


def header(layout_version: int = NAMENODE_LAYOUT_VERSION) -> bytes:
    """Returns the first bytes of a segment that is being started."""
    return _HEADER.pack(layout_version, 0)


EMPTY_TXNS = 2
"""The number of transactions in a segment that changes nothing."""


def empty_frames(first_txid: int) -> bytes:
    """Returns the transactions of a segment that changes nothing: its start and its end."""
    return encode(StartLogSegmentOp(), first_txid) + encode(EndLogSegmentOp(), first_txid + 1)


def read_header(data: bytes, where: str) -> tuple[int, int]:
    """Returns (layout version, offset of the first op). Raises CorruptData when there is no good
    header.

    Layouts newer than ours are accepted, as in Hadoop, because a JournalNode stores and scans what
    a newer NameNode writes. `codec.check_layout` refuses them where ops have to be decoded.
    """
    try:
        layout_version: int = _VERSION.unpack_from(data, 0)[0]
        if not _LAYOUT_VERSION_MIN <= layout_version <= OLDEST_LAYOUT_VERSION:
            raise CorruptData(
                where,
                0,
                f"layout version {layout_version} is not that of an edit log, or is older than"
                f" {OLDEST_LAYOUT_VERSION}",
            )
        if layout_version > _LAYOUT_WITH_FLAGS:
            return layout_version, 4
        flags_bytes: int = _VERSION.unpack_from(data, 4)[0]
    except struct.error:
        raise CorruptData(
            where, 0, f"the header of the segment is cut short: {len(data)} bytes"
        ) from None
    if flags_bytes != 0:
        raise CorruptData(where, 4, f"unexpected layout flags of {flags_bytes} bytes")
    return layout_version, HEADER_BYTES


def scan(data: bytes, where: str, last_txid_max: int | None = None) -> Scan:
    """Walks the frames until `last_txid_max`, a clean end or the first damage.

    Raises CorruptData only for a bad header. A segment without any op has `first_txid` None.
    Unlike Hadoop's FSEditLogLoader.scanEditLog, it never searches for good ops after damage: they
    can't be replayed without the ones that were lost.
    """
    layout_version, offset = read_header(data, where)
    first_txid: int | None = None
    last_txid = 0
    damage = None
    while not at_clean_end(data, offset):
        if last_txid_max is not None and first_txid is not None and last_txid >= last_txid_max:
            break
        try:
            txid, end = _next_frame(data, offset, layout_version, where)
            if first_txid is None:
                first_txid = txid
            elif txid != last_txid + 1:
                raise CorruptData(where, offset, f"txid {txid} instead of {last_txid + 1}")
        except CorruptData as error:
            # The error's traceback would keep `data` in memory until a garbage collection.
            damage = CorruptData(error.where, error.offset, error.cause)
            break
        last_txid, offset = txid, end
        if 0 < txid == first_txid < 1 << 62 and layout_version <= LAYOUT_WITH_LENGTH:
            end, next_txid = walk(data, offset, txid + 1)  # This is much faster than the loop.
            if last_txid_max is None or next_txid <= last_txid_max + 1:
                last_txid, offset = next_txid - 1, end
    if first_txid is None:
        return Scan(layout_version, None, None, 0, offset, damage)
    count = last_txid - first_txid + 1
    return Scan(layout_version, TxId(first_txid), TxId(last_txid), count, offset, damage)


def scan_in_pieces(
    read: Callable[[int, int], bytes],
    where: str,
    piece_bytes: int = PIECE_BYTES,
    last_txid_max: int | None = None,
) -> Scan:
    """Works like `scan`, but holds only a piece of the file in memory."""
    return deque(pieces(read, where, piece_bytes, last_txid_max), maxlen=1)[0][0]


def pieces(
    read: Callable[[int, int], bytes],
    where: str,
    piece_bytes: int = PIECE_BYTES,
    last_txid_max: int | None = None,
) -> Iterator[tuple[Scan, bytes]]:
    """Splits a segment file. `read` takes an offset and a length.

    Yields the scan so far with each piece. A piece has the file's header and the next good ops, or
    is empty. Only the last scan can have damage. Raises CorruptData for a bad header.
    """
    head = read(0, HEADER_BYTES)
    layout_version, start = read_header(head, where)
    found, is_at_end = Scan(layout_version, None, None, 0, start, None), False
    while not is_at_end:
        data = head[:start] + read(found.end_offset, piece_bytes)
        part, shift = scan(data, where, last_txid_max), found.end_offset - start
        if found.last_txid is not None and part.first_txid not in (None, found.last_txid + 1):
            cause = f"txid {part.first_txid} instead of {found.last_txid + 1}"
            yield replace(found, damage=CorruptData(where, found.end_offset, cause)), b""
            return
        is_at_end = len(data) - start < piece_bytes
        if part.last_txid is None:  # The next op may be longer than the piece.
            is_at_end |= part.damage is not None and piece_bytes >= FRAME_BYTES_MAX
            piece_bytes *= 2
        elif last_txid_max is not None:
            is_at_end |= part.last_txid >= last_txid_max
        damage = part.damage if is_at_end else None
        found = Scan(
            layout_version,
            found.first_txid if found.op_count else part.first_txid,
            part.last_txid if part.op_count else found.last_txid,
            found.op_count + part.op_count,
            part.end_offset + shift,
            damage and CorruptData(where, (damage.offset or 0) + shift, damage.cause),
        )
        data = data[: part.end_offset] if part.op_count else b""
        yield found, data


def _next_frame(data: bytes, offset: int, layout_version: int, where: str) -> tuple[int, int]:
    """Returns the txid of the frame at `offset` and the offset after it."""
    if layout_version <= LAYOUT_WITH_LENGTH:
        txid, end = frame_end(data, offset, where)
        return txid, end + CHECKSUM_BYTES
    check_layout(layout_version, where)
    _, txid, end = decode_frame(data, offset, layout_version, where)
    return txid, end


def recovered_ops(
    data: bytes, layout_version: int, offset: int, where: str
) -> Iterator[tuple[EditOp, TxId] | CorruptData]:
    """Yields the good ops, and one error for each damaged range.

    After damage, the next op may begin at any byte, as in FSEditLogOp.Reader.
    """
    damaged = False
    while not at_clean_end(data, offset):
        try:
            op, txid, offset = decode_frame(data, offset, layout_version, where)
        except CorruptData as error:
            if not damaged:
                yield error
            damaged = True
            offset = _next_candidate(data, offset, layout_version)
            continue
        damaged = False
        yield op, txid


def _next_candidate(data: bytes, offset: int, layout_version: int) -> int:
    """Returns the offset of the next byte that may begin an op or the padding to the end."""
    after = offset + 1
    if layout_version <= LAYOUT_WITH_LENGTH:
        for position in range(after, len(data) - FRAME_BYTES_MIN + 1):
            size = 1 + _LENGTH.unpack_from(data, position)[0] + CHECKSUM_BYTES
            if FRAME_BYTES_MIN <= size <= len(data) - position:
                return position
        return len(data)
    if data[offset] != OPCODE_INVALID:
        return after
    # If the clean end does not begin here, it can't begin later in the same run of terminators.
    while after < len(data) and data[after] == OPCODE_INVALID:
        after += 1
    return after
