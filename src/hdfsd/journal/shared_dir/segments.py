"""Core. Works out which segments a shared directory holds, from the names of its files and from the
recorded end, which is the content of `committed-txid` (P2, P6).

The directory has Hadoop's files, and others that Hadoop ignores:

- `hdfsd-writer`: the epoch of the writer and a random token;
- `committed-txid`: the last transaction that was acknowledged, and the first one of its segment;
- `VERSION.moved` in place of VERSION after the edits were moved elsewhere: where they are, then the
  content of VERSION. Hadoop's NameNodes with HA do not start without VERSION;
- `edits_inprogress_TXID.TOKEN.moving`: an open segment that the recovery with this token is moving
  aside.

Another machine may see a new name, a new end or a new content later than the others. So a reader
applies `committed-txid` only to the segment that this file names. In an earlier segment that still
seems open, the same txids may be those of a writer that was replaced.
"""

from __future__ import annotations

import re
import struct
from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from hdfsd.base.ids import Epoch, TxId
from hdfsd.base.ports.journal import SegmentInfo
from hdfsd.journal.editlog import files
from hdfsd.journal.editlog.files import SegmentFile

WRITER = "hdfsd-writer"
COMMITTED = "committed-txid"
MOVED = "VERSION.moved"
_TRASH = ".trash"
_END = struct.Struct(">qq")
_OLD_END = struct.Struct(">q")
_MOVING = re.compile(r"edits_inprogress_(\d+)\.\w+\.moving")


@dataclass(frozen=True, slots=True)
class DurableEnd:
    """The last transaction that was acknowledged."""

    last_txid: TxId
    segment_txid: TxId | None
    """The first transaction of its segment. It is 0 if the segment is finalized, and None if it was
    not recorded, as in hdfsd 0.1."""

    def pack(self) -> bytes:
        return _END.pack(self.last_txid, self.segment_txid or 0)

    @classmethod
    def parse(cls, data: bytes | None) -> DurableEnd:
        """Parses `committed-txid`. If the file is missing or incomplete, nothing is known to be
        durable."""
        if data is not None and len(data) == _END.size:
            last, first = _END.unpack(data)
            return cls(TxId(last), TxId(first))
        if data is not None and len(data) == _OLD_END.size:
            return cls(TxId(_OLD_END.unpack(data)[0]), None)
        return cls(TxId(0), None)


def claim(epoch: int, token: bytes) -> bytes:
    """Returns the content of `hdfsd-writer`."""
    return b"%d %s\n" % (epoch, token.hex().encode())


def claimed_epoch(data: bytes | None) -> Epoch:
    """Returns the epoch in `hdfsd-writer`, or 0 if there is none."""
    words = (data or b"").split()
    return Epoch(int(words[0])) if words and words[0].isdigit() else Epoch(0)


def moved_version(successor: str, version: bytes) -> bytes:
    """Returns the content of `VERSION.moved`."""
    return b"#%s\n%s" % (successor.encode(), version)


def successor_in(data: bytes) -> str:
    """Returns the new location of the edits from `VERSION.moved`."""
    return data.partition(b"\n")[0].removeprefix(b"#").decode(errors="replace")


def recent_names(names: Sequence[str], since_txid: int = files.TXID_MAX) -> list[str]:
    """Drops the finalized segments that end before `since_txid` from sorted names. The newest one
    stays, because it shows how far the journal reaches, and so do those after an open segment."""
    others = files.segments_in(names, files.TXID_MAX)
    newest = next((s for s in map(files.parse_segment, reversed(names)) if s and s.last_txid), None)
    firsts = [segment.first_txid for segment in (*others, newest) if segment is not None]
    return files.skip_finalized(names, min([since_txid, *firsts]))


def segments_of(names: Iterable[str]) -> list[SegmentFile]:
    """Returns the segments sorted by first txid. A finalized segment replaces an open one with the
    same first txid."""
    found: dict[TxId, SegmentFile] = {}
    for name in names:
        segment = files.parse_segment(name)
        if segment is not None:
            known = found.get(segment.first_txid)
            if known is None or known.in_progress:
                found[segment.first_txid] = segment
    return [found[first] for first in sorted(found)]


def left_over(names: Iterable[str]) -> list[str]:
    """Returns the open segments that also exist under their final name, because a crash interrupted
    the rename."""
    segments = [s for name in names if (s := files.parse_segment(name)) is not None]
    finalized = {s.first_txid for s in segments if not s.in_progress}
    return [s.name for s in segments if s.in_progress and s.first_txid in finalized]


def moving_name(first_txid: TxId, token: str) -> str:
    """Returns the first name that a recovery gives to a segment which it takes for empty. No other
    recovery uses that name, so a rename that has hung can't replace a segment."""
    return f"{files.inprogress_name(first_txid)}.{token}.moving"


def moved_aside(names: Iterable[str], last_txid: int) -> list[SegmentFile]:
    """Returns the segments after `last_txid` that a recovery took for empty.

    If that recovery hung meanwhile, it may have moved a new segment of the same name, with
    acknowledged transactions. Those transactions count only if no other segment has the same first
    txid; otherwise a writer that was replaced has written them. Segments with a `moving_name` come
    first, because only earlier releases can move acknowledged transactions to a name such as
    `.empty`.
    """
    moving, aside = [], []
    for name in names:
        if match := _MOVING.fullmatch(name):
            moving.append(SegmentFile(TxId(int(match[1])), None, name))
        elif parsed := files.parse_set_aside(name):
            aside.append(SegmentFile(parsed[0], None, name))
    return [segment for segment in (*moving, *aside) if segment.first_txid > last_txid]


def readable(segments: Sequence[SegmentFile], end: DurableEnd) -> list[SegmentInfo]:
    """Returns the segments with their durable transactions."""
    found = []
    for segment in segments:
        first, last = segment.first_txid, segment.last_txid
        if last is None:
            # An open segment before another one was left by a crash: a recovery will close it.
            if segment is not segments[-1] or end.segment_txid not in (None, first):
                continue
            last = end.last_txid
        if last >= first:
            found.append(SegmentInfo(first, last, segment.in_progress))
    return found


def is_discarded(end: DurableEnd, names: Iterable[str]) -> bool:
    """Returns whether a rollback has discarded the recorded end. Hadoop's rollback does not
    change `committed-txid`."""
    discarded = (files.parse_segment(n.removesuffix(_TRASH)) for n in names if n.endswith(_TRASH))
    return any(one and one.first_txid <= end.last_txid <= (one.last_txid or 0) for one in discarded)


def missing_end(last_txid: int, end: DurableEnd, seen_txid: bytes | None) -> str | None:
    """Returns the reason why the segments can't be complete if they end at `last_txid`, or None if
    they may be."""
    if last_txid < end.last_txid:
        return f"txid {end.last_txid} was acknowledged, but the segments end at {last_txid}"
    begun = int(seen_txid) if seen_txid is not None and seen_txid.strip().isdigit() else 0
    if last_txid < begun - 1:
        return f"a segment was begun at txid {begun}, but the segments end at {last_txid}"
    return None
