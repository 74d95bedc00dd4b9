"""Core. Decides whether two name directories have received different edits under the same txids,
which messages call going on separately. Enforces P1 without a shared journal.

A NameNode that starts without one of its directories may reuse transaction ids that only this
directory has. The segments show that, whichever program wrote them. Checkpoints purge segments,
so each directory also lists the starts of the NameNode that its files descend from.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import combinations, permutations
from typing import NamedTuple
from zlib import crc32

from hdfsd.journal.editlog import segment

STARTS_MAX = 1000
Read = Callable[[int, int], bytes]
"""A function that reads a file, given an offset and a length."""


class Start(NamedTuple):
    """A start of the NameNode, with its first transaction and a random id."""

    txid: int
    token: str


class Segment(NamedTuple):
    first_txid: int
    last_txid: int
    path: str


class Divergence(NamedTuple):
    """Two directories, and the first transaction of the segment in which they differ."""

    one: str
    other: str
    txid: int

    def describe(self) -> str:
        return (
            f"{self.one} and {self.other} went on separately at or after transaction {self.txid},"
            " so each may have acknowledged edits that the other lacks. Stop the NameNode, move"
            " `current` out of the directory whose edits you give up, and keep it; the next start"
            " fills that directory from the others. `hdfsd oev` shows the edits of a segment"
        )


@dataclass(frozen=True, slots=True)
class Content:
    """The files of one directory. Each list is sorted."""

    path: str
    segments: Sequence[Segment] = ()
    images: Sequence[tuple[int, str]] = ()
    """The transaction and the digest of each image."""
    starts: Sequence[Start] = ()

    @property
    def last_txid(self) -> int:
        ends = [one.last_txid for one in self.segments] + [txid for txid, _ in self.images]
        return max(ends, default=0)

    def holding(self, txid: int) -> Segment | None:
        """Returns the latest segment that has this transaction."""
        place = bisect_right(self.segments, txid, key=lambda one: one.first_txid)
        found = self.segments[place - 1] if place else None
        return found if found and txid <= found.last_txid else None


def encode_starts(starts: Iterable[Start]) -> bytes:
    lines = "".join(f"{txid} {token}\n" for txid, token in sorted(starts)[-STARTS_MAX:]).encode()
    return b"%08x\n%b" % (crc32(lines), lines)


def decode_starts(raw: bytes) -> list[Start]:
    """Returns no starts for a damaged list, which proves nothing."""
    checksum, _, lines = raw.partition(b"\n")
    if checksum != b"%08x" % crc32(lines):
        return []
    return [Start(int(txid), token) for txid, token in map(str.split, lines.decode().splitlines())]


def divergences(found: Sequence[Content]) -> Iterator[Divergence]:
    """Yields the differences that show without a comparison of edits."""
    settled_txid = _settled_txid(found)
    for one, other in permutations(found, 2):
        for first, _, _ in one.segments:
            if first > settled_txid and (same := other.holding(first)) and same.first_txid < first:
                yield Divergence(one.path, other.path, first)
    starts = {start for one in found for start in one.starts}
    for other in found:
        for start in sorted(starts.difference(other.starts)):
            present = [one for one in found if start in one.starts]
            furthest = max(present, key=lambda one: one.last_txid)
            if furthest.last_txid > start.txid and _went_past(other, start, present):
                yield Divergence(furthest.path, other.path, start.txid)


def _went_past(other: Content, start: Start, present: Sequence[Content]) -> bool:
    """Returns whether `other`, which has missed a start, has used that start's txids itself.

    `present` has the directories that list this start. Hadoop and older releases copy files between
    directories, but not the lists. So a file proves nothing if it may be a copy from `present`.
    Missing a start also proves nothing if it is older than the first entry in the directory's list.
    """
    if not other.starts or start.txid < other.starts[0].txid:
        return False
    if other.images and other.images[-1][0] >= start.txid:
        return not any(other.images[-1] in one.images for one in present)
    return bool(other.holding(start.txid)) and not any(one.holding(start.txid) for one in present)


def copies_to_compare(found: Sequence[Content]) -> Iterator[tuple[Segment, Segment, Divergence]]:
    """Yields the pairs of segments that must agree, each with the result if they do not."""
    settled_txid = _settled_txid(found)
    for one, other in combinations(found, 2):
        for own in one.segments:
            same = other.holding(own.first_txid)
            if own.last_txid > settled_txid and same and same.first_txid == own.first_txid:
                yield own, same, Divergence(one.path, other.path, own.first_txid)


def _settled_txid(found: Sequence[Content]) -> int:
    """Returns the transaction up to which segments need no comparison: all directories have an
    identical image at that transaction, and have begun a later segment."""
    images = [set(one.images) for one in found if one.images]
    common = images[0].intersection(*images) if images else set()
    begun = (one.segments[-1].first_txid - 1 for one in found if one.segments)
    return min([max((txid for txid, _ in common), default=0), *begun])


def have_other_edits(one: Read, other: Read, last_txid: int) -> bool:
    """Returns whether two copies of a segment differ in an intact edit up to `last_txid`. A torn
    end or damage is no such difference. Raises CorruptData for a bad header."""
    end, step = segment.HEADER_BYTES, segment.PIECE_BYTES
    while (piece := one(end, step)) == other(end, step):
        if not piece:
            return False
        end += len(piece)
    scans = (segment.scan_in_pieces(read, "", last_txid_max=last_txid) for read in (one, other))
    intact_bytes = min(step, *(scan.end_offset - end for scan in scans))
    return intact_bytes > 0 and piece[:intact_bytes] != other(end, intact_bytes)
