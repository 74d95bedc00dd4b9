"""Core. A second record of a journal's files, which shows that one is missing or shortened (R4).

A journal that has lost a file, or the end of one, looks like a journal that never had it. The
inventory therefore lists the files and values that the journal's answers rely on. Each such entry
is a claim. The inventory never claims more than is durable, or a crash would look like a loss: a
claim is saved after the disk has changed and before the reply, and removed before the disk changes
again. The promised epoch is the exception, and is saved here before its own file. A higher epoch in
that file therefore shows that a program which ignores the inventory has used the journal.

Hadoop's JournalNode and earlier releases ignore the file. If they have promised a later epoch, the
inventory is outdated. If they have only written later segments, its claims no longer matter.

The file is one sector, which is overwritten in place: a CRC-32 in hex, a blank, and a JSON array
with the fields of `Inventory`. A loss has these consequences:

- The newest segment is listed with its length, or with the fact that it ends with padding. If it is
  shortened or missing, it is damaged.
- The epochs, the accepted recovery and `learning-until` are repeated here, so their files are
  restored.
- Without its membership or `VERSION`, which the inventory or the segments show, the journal takes
  no part until it is replaced.
- The loss of a finalized segment shows in its name, or in the gap before the next one. Another copy
  is then used.
"""

from __future__ import annotations

import json
import zlib
from collections.abc import Collection, Iterator, Mapping
from dataclasses import astuple, dataclass, replace

from hdfsd.base.errors import CorruptData
from hdfsd.base.ids import Epoch, TxId
from hdfsd.journal.editlog import files
from hdfsd.journal.editlog.segment_end import SECTOR_BYTES
from hdfsd.journal.node import effects, layout
from hdfsd.journal.node.state import NO_EPOCH, Accepted, JournalState, Segment

LISTED_SEGMENTS = 2
"""A recovery asks only for the newest segment with transactions, which an empty one may follow."""


@dataclass(frozen=True, slots=True)
class Listed:
    """The claim that the file of a segment exists."""

    first_txid: TxId
    size_bytes: int | None = None
    """The minimum size of the file. None means that it is open and must end with padding."""


@dataclass(frozen=True, slots=True)
class Inventory:
    promised: Epoch = NO_EPOCH
    writer_epoch: Epoch = NO_EPOCH
    learn_until: int = 0
    has_members: bool = False
    segments: tuple[Listed, ...] = ()
    accepted: Accepted | None = None
    """The last accepted recovery, until it is dropped."""

    def before(self, effect: effects.Effect, written_bytes: int) -> Inventory:
        """Returns the inventory that must be durable before an effect begins. `written_bytes` is
        the length of the open segment without its padding."""
        match effect:
            case effects.PersistPromise(epoch):
                return replace(self, promised=epoch)
            case effects.CloseSegment(first_txid, trim=True):
                return self._with(first_txid, written_bytes)
            case effects.OpenSegment(first_txid) | effects.KeepVerified(first_txid):
                return self.without([first_txid])
            case effects.SetAside(segment, suffix) if suffix != ".stale":
                return self.without([segment.first_txid])
            case effects.DropAccepted(first) if self.accepted and self.accepted.first_txid == first:
                return replace(self, accepted=None)
            case effects.EndLearning():
                return replace(self, learn_until=0)
        return self

    def after(self, effect: effects.Effect) -> Inventory:
        """Returns the inventory with the claims that a completed effect adds."""
        match effect:
            case effects.PersistWriterEpoch(epoch):
                return replace(self, writer_epoch=epoch)
            case effects.PersistPlace():
                return replace(self, has_members=True)
            case effects.PersistAccepted(accepted):
                return replace(self, accepted=accepted)
            case effects.OpenSegment(first_txid):
                return self._with(first_txid, None)
            case effects.InstallFetched(first_txid) | effects.InstallSynced(first_txid):
                # The accepted recovery, or the name of the finalized file, shows the end.
                return self._with(first_txid, 0)
        return self

    def renewed(self, state: JournalState, sizes: Mapping[TxId, int]) -> Inventory:
        """Returns the inventory of a journal that was just loaded. `sizes` has the verified length
        of each undamaged, unfinished segment. A damaged segment keeps its claim."""
        former = {one.first_txid: one.size_bytes for one in self.segments}
        listed = [
            Listed(first, former.get(first, 0) if segment.damage else sizes.get(first, 0))
            for first, segment in list(state.segments.items())[-LISTED_SEGMENTS:]
        ]
        return Inventory(
            state.promised,
            state.writer_epoch,
            state.learn_until or 0,
            state.place is not None,
            tuple(listed),
            state.accepted[max(state.accepted)] if state.accepted else None,
        )

    def _with(self, first_txid: TxId, size_bytes: int | None) -> Inventory:
        listed = [*self.without([first_txid]).segments, Listed(first_txid, size_bytes)]
        listed.sort(key=lambda one: one.first_txid)
        return replace(self, segments=tuple(listed[-LISTED_SEGMENTS:]))

    def without(self, first_txids: Collection[int]) -> Inventory:
        kept = (one for one in self.segments if one.first_txid not in first_txids)
        return replace(self, segments=tuple(kept))

    def numbers(self) -> Mapping[str, int]:
        """Returns the content of each file that holds a number, by its name."""
        found = {
            layout.LAST_PROMISED_EPOCH: self.promised,
            layout.LAST_WRITER_EPOCH: self.writer_epoch,
            layout.LEARNING_UNTIL: self.learn_until,
        }
        return {name: value for name, value in found.items() if value}

    def is_outdated(self, promised: bytes) -> bool:
        """Returns whether Hadoop or an earlier release has promised a later epoch. `promised` is
        the content of the file last-promised-epoch."""
        return promised.strip().isdigit() and int(promised) > self.promised


@dataclass(frozen=True, slots=True)
class FileEnd:
    """The end of an unfinished segment's file."""

    size_bytes: int
    lacks_padding: bool


def is_shortened(data: bytes, whole: bytes) -> bool:
    """Returns whether `data` is a proper prefix of the expected content `whole`. Other differences
    are left alone, because an administrator may have edited the file."""
    return data != whole and whole.startswith(data)


def losses(
    inventory: Inventory,
    segments: Mapping[TxId, Segment],
    ends: Mapping[TxId, FileEnd],
    accepted: Mapping[TxId, TxId],
) -> Iterator[Segment]:
    """Yields the segments that may have lost acknowledged edits, each with its damage. `segments`
    are those that were found, and `ends` describes the unfinished ones among them. `accepted` has
    the last txid of each accepted recovery."""
    newest = max((first for first, one in segments.items() if one.last_txid is not None), default=0)
    for listed in inventory.segments:
        first, found = listed.first_txid, segments.get(listed.first_txid)
        if first < newest or (found is not None and (found.finalized or found.damage)):
            continue
        if found is None:
            yield Segment(first, None, False, f"the file of segment {first} is missing")
            continue
        end = ends[first]
        if first in accepted:  # The recovery may have replaced the file that is listed.
            is_short = (found.last_txid or 0) < accepted[first]
        elif listed.size_bytes is None:
            is_short = end.lacks_padding
        else:
            is_short = end.size_bytes < listed.size_bytes
        if is_short:
            cause = f"{files.inprogress_name(first)} was shortened to {end.size_bytes} bytes"
            yield replace(found, damage=cause)


def render(inventory: Inventory) -> bytes:
    """Returns the file's content. It fills one sector, so that it can be overwritten in place."""
    body = json.dumps(astuple(inventory)).encode()
    return (b"%08x %s" % (zlib.crc32(body), body)).ljust(SECTOR_BYTES - 1) + b"\n"


def parse(data: bytes, where: str) -> Inventory:
    """Parses the file. Raises CorruptData."""
    checksum, _, body = data.rstrip().partition(b" ")
    if checksum != b"%08x" % zlib.crc32(body):
        raise CorruptData(where, 0, "the inventory has a wrong checksum")
    try:
        promised, writer_epoch, learn_until, has_members, segments, accepted = json.loads(body)
        listed = tuple(Listed(*one) for one in segments)
        recovery = Accepted(*accepted) if accepted else None
    except (TypeError, ValueError) as error:
        raise CorruptData(where, 0, f"not an inventory: {error}") from None
    return Inventory(promised, writer_epoch, learn_until, has_members, listed, recovery)
