"""Core. Decides whether the local copies of an unfinished segment hold all acknowledged edits.

A torn copy has everything that was synced. A damaged one is no witness, so without a shared journal
another copy must reach at least as far as it is known to have reached (R3, R4).
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass

from hdfsd.base.errors import CorruptData
from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION, TxId
from hdfsd.journal.editlog import segment
from hdfsd.journal.editlog.codec import CHECKSUM_BYTES, LAYOUT_WITH_LENGTH
from hdfsd.journal.editlog.segment_end import TAIL_BYTES_MAX, SegmentEnd, judge_tail
from hdfsd.namenode.storage.damage import is_damage


@dataclass(frozen=True, slots=True)
class Copy:
    path: str
    last_txid: TxId | None
    """The end of the verified ops, or None if there are none."""
    flaw: CorruptData | None = None
    """The error that ended the scan, or None if only padding follows the verified ops."""
    is_damaged: bool = False
    size_bytes: int = 0
    """How far the file was written, including what follows any damage."""
    outlived: int = 0
    """The number of other copies that the writer had given up while it still wrote this one."""


def examine(
    read: Callable[[int, int], bytes],
    path: str,
    first_txid: TxId,
    *,
    was_begun: bool,
    was_padded: bool = False,
) -> Copy:
    """Scans one copy. `was_begun` says that its header is known to have been synced, and
    `was_padded` that it is known to have ended with padding."""
    # EndFinder can't do this scan, because it does not decode the ops of old layouts.
    scan = segment.Scan(NAMENODE_LAYOUT_VERSION, None, None, 0, 0, None)
    try:
        try:
            for scan, _ in segment.pieces(read, path):  # noqa: B007 - an error keeps the last scan
                pass
        except CorruptData as error:
            fills = segment.PADDING if was_begun else segment.PADDING + b"\0"
            tail = read(0, TAIL_BYTES_MAX)
            end = judge_tail(SegmentEnd(None, 0), tail, first_txid, error, fills)
            return Copy(path, None, error, was_padded or bool(end.damage), _written_bytes(tail))
        if scan.layout_version > LAYOUT_WITH_LENGTH:
            return Copy(path, scan.last_txid, scan.damage, size_bytes=scan.end_offset)
        tail = read(scan.end_offset, TAIL_BYTES_MAX)
    except OSError as error:
        if not is_damage(error):
            raise
        return Copy(path, scan.last_txid, CorruptData(path, None, str(error.strerror)), True)
    offset, next_txid = scan.end_offset, first_txid + scan.op_count
    end = judge_tail(SegmentEnd(scan.last_txid, offset), tail, next_txid, scan.damage)
    if was_padded and end.lacks_padding:
        flaw = CorruptData(path, offset, f"the file was shortened to {offset + len(tail)} bytes")
        return Copy(path, scan.last_txid, flaw, True, offset)
    size_bytes = offset + (_written_bytes(tail) if scan.damage else 0)
    return Copy(path, scan.last_txid, scan.damage, bool(end.damage), size_bytes)


def _written_bytes(tail: bytes) -> int:
    """Returns the length without the padding, in which a few damaged bytes can't be an op."""
    written = tail.rstrip(segment.PADDING + b"\0")
    return len(written) if len(written) - written.count(segment.PADDING) > CHECKSUM_BYTES else 0


def _replaces(good: Copy, damaged: Copy) -> bool:
    """Returns whether nothing suggests that the damaged copy had edits which the good one lacks."""
    return (
        not good.is_damaged
        and good.outlived >= damaged.outlived
        and good.size_bytes >= damaged.size_bytes
        and (good.last_txid or 0) >= (damaged.last_txid or 1)
    )


def require_witness(copies: Sequence[Copy], known_txid: int) -> None:
    """Raises CorruptData if only a damaged copy may have the last edits. `known_txid` is the end of
    a finalized copy, or 0."""
    for copy in copies:
        if not copy.is_damaged or copy.flaw is None or known_txid >= (copy.last_txid or 1):
            continue
        if not any(_replaces(other, copy) for other in copies):
            raise CorruptData(
                copy.path,
                copy.flaw.offset,
                f"{copy.flaw.cause}. No crash explains this, and no other directory has these"
                " edits: restore the file, or run `hdfsd namenode -recover` to skip the damage",
            )
