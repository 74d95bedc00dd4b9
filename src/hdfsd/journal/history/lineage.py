"""Core. Decides whether two copies of the quorum journal have the same past. Enforces Q9.

A timeline is the part of the log that one epoch has written, and a lineage is the list of the
timelines so far. Each writer adds its own, and every JournalNode and name directory keeps a copy. A
proposal records which copy of an unfinished segment a recovery has chosen. Two lineages contradict
each other only if directories were put back to an earlier state. Missing knowledge is never a
contradiction, because Hadoop's daemons keep no lineage. docs/contributors/quorum-journal.md
explains their use.

Two lineages contradict each other in these cases, none of which can arise in one history:

1. A timeline begins at or before a txid that was final in an earlier epoch.
2. One epoch has two tokens.
3. A timeline with a first txid is missing in a later lineage, although a majority had stored it.
4. A timeline has written a final transaction, but has no first txid in a later lineage.
5. A later proposal for a final segment is longer, is finalized with an earlier end, or is stale:
   older than the segment's timeline. A JournalNode sets stale copies aside before a new writer
   epoch hides their age.

If no majority has a lineage, the new one is complete only from its own epoch on, and rules 3 and 4
ignore earlier epochs. Two weaker rules cover such gaps and the limit of 128 timelines. A diverged
JournalNode refuses lineages that do not reach back to its own. A syncer takes no later segments
from a peer whose finalized segments overlap its own.

A NameNode agrees with the journal if both lineages put the NameNode's last transaction into the
same timeline, and no later recovery has chosen a segment that reaches across that timeline's start.
"""

from __future__ import annotations

import json
import zlib
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from functools import cached_property, lru_cache
from itertools import takewhile
from typing import NamedTuple

from hdfsd.base.errors import CorruptData, IllegalArgument
from hdfsd.base.ids import era_of
from hdfsd.protocol.wire.attachments import field_in, with_field
from hdfsd.protocol.wire.messages import Message

LINEAGE_FILE = "hdfsd-lineage"
"""The name of the file in `current` of a journal or a name directory. Hadoop ignores it."""
TIMELINES_MAX = 128
LINEAGE_BYTES_MAX = 1 << 15
TOKEN_LIMIT = 1 << 48


class Timeline(NamedTuple):
    """The part of the log that belongs to one epoch."""

    epoch: int
    token: int
    """A random number, because JournalNodes that were put back grant their epochs again."""
    first_txid: int = 0
    """The txid after the recovered log, or 0 if the recovery is not known to have decided."""


class Decided(NamedTuple):
    """The fact that the log up to `txid` was final by the end of `epoch`."""

    epoch: int = 0
    txid: int = 0
    ends_segment: bool = False
    """Whether a segment is known to end at `txid`."""


class Proposal(NamedTuple):
    """The copy of a segment that the recovery of `epoch` has chosen."""

    epoch: int
    first_txid: int
    last_txid: int
    seen_epoch: int
    """The epoch in which the copy was written or accepted, or 0 if it is finalized."""


NOTHING_DECIDED = Decided()


@dataclass(frozen=True)
class Lineage:
    """The knowledge that one copy has of its past. A lineage without timelines is false, and means
    that nothing is known."""

    timelines: tuple[Timeline, ...] = ()
    complete_from: int = 0
    """The first epoch from which `timelines` is known to list every writer that has changed the
    log."""
    decided: Decided = NOTHING_DECIDED
    has_diverged: bool = False
    """Whether the lineage of a writer, or of a majority of the JournalNodes, has contradicted this
    one. A later writer that agrees with it clears the flag."""
    proposals: tuple[Proposal, ...] = ()
    images: tuple[str, ...] = ()
    """A name directory lists here the digests of the images that this lineage describes."""

    def __bool__(self) -> bool:
        return bool(self.timelines)

    @property
    def epoch(self) -> int:
        return self.timelines[-1].epoch if self else 0

    @property
    def begun_epoch(self) -> int:
        """The epoch of the newest timeline that has a first txid."""
        return max((one.epoch for one in self.timelines if one.first_txid), default=0)

    def shares_era(self, other: Lineage) -> bool:
        """Returns whether the two can be compared. A command that rewinds the journal begins a new
        era, which journal.history.eras guards."""
        return bool(self and other) and era_of(self.epoch) == era_of(other.epoch)

    def timeline_at(self, txid: int) -> Timeline | None:
        """Returns the timeline to which a durable transaction belongs, if that is known."""
        for one in reversed(self.timelines):
            if 0 < one.first_txid <= txid:
                return one if one.epoch >= self.complete_from else None
        return None

    def splits(self, first_txid: int, last_txid: int) -> bool:
        """Returns whether a timeline begins after the first of these transactions, and no later
        than the last. A timeline begins with a new segment, so no valid segment holds both."""
        timeline = self.timeline_at(last_txid)
        return timeline is not None and timeline.first_txid > first_txid

    def is_stale(self, first_txid: int, seen_epoch: int) -> bool:
        """Returns whether a copy is older than the timeline of its segment. A later writer has then
        started that segment again."""
        timeline = self.timeline_at(first_txid)
        return timeline is not None and 0 < seen_epoch < timeline.epoch

    def followed_by(self, timeline: Timeline, *, is_complete: bool) -> Lineage:
        """Returns the lineage of a new writer. `is_complete` says that this lineage is the newest
        of a quorum in which every JournalNode has one."""
        alone = Lineage((timeline,), timeline.epoch)
        if not self.shares_era(alone):
            return alone
        kept = (*self.timelines, timeline)[-TIMELINES_MAX:]
        complete_from = self.complete_from if is_complete else timeline.epoch
        return Lineage(kept, max(complete_from, kept[0].epoch)).with_proposals(self.proposals)

    def begun_at(self, first_txid: int) -> Lineage:
        """Gives the newest timeline its first txid, unless it has one."""
        if not self or self.timelines[-1].first_txid:
            return self
        *earlier, own = self.timelines
        return replace(self, timelines=(*earlier, own._replace(first_txid=first_txid)))

    def with_proposals(self, proposals: Iterable[Proposal]) -> Lineage:
        """Adds proposals, and forgets those that are older than all timelines."""
        if not self:
            return self
        by_epoch = {one.epoch: one for one in sorted((*self.proposals, *proposals))}
        kept = [one for one in by_epoch.values() if one.epoch >= self.timelines[0].epoch]
        return replace(self, proposals=tuple(kept[-TIMELINES_MAX:]))

    def with_decided(self, txid: int, *, ends_segment: bool = False) -> Lineage:
        return replace(self, decided=Decided(self.epoch, txid, ends_segment)) if txid > 0 else self

    def up_to(self, txid: int, *, ends_segment: bool = False) -> Lineage:
        """Returns the lineage of a copy that holds nothing after `txid`."""
        if txid >= self.decided.txid:
            return self
        return replace(self, decided=Decided(self.decided.epoch, txid, ends_segment))

    def merged(self, other: Lineage) -> Lineage:
        """Returns what this copy knows after it has agreed with `other`."""
        newer = newest_lineage([self, other])
        facts = [self.decided, other.decided] if self.shares_era(other) else [newer.decided]
        epoch, txid, _ = max(facts, key=lambda one: (one.txid, -one.epoch))
        decided = Decided(epoch, txid, any(one.ends_segment for one in facts if one.txid == txid))
        proposals = self.proposals + other.proposals
        return Lineage(newer.timelines, newer.complete_from, decided).with_proposals(proposals)

    @cached_property
    def encoded(self) -> bytes:
        """The form in messages and files: a CRC-32, a blank and a line of JSON."""
        fields = self.timelines, self.complete_from, self.decided, self.has_diverged, self.proposals
        body = json.dumps(
            (*fields, self.images) if self.images else fields, separators=(",", ":")
        ).encode()
        return b"%08x %s\n" % (zlib.crc32(body), body)


UNKNOWN = Lineage()


@lru_cache(maxsize=16)
def parse_lineage(data: bytes, where: str) -> Lineage:
    """Parses `Lineage.encoded`. Raises CorruptData."""
    checksum, _, body = data[:LINEAGE_BYTES_MAX].rstrip().partition(b" ")
    if checksum != b"%08x" % zlib.crc32(body):
        raise CorruptData(where, 0, "the lineage has a wrong checksum")
    try:
        rows, complete_from, (epoch, txid, is_end), has_diverged, chosen, *more = json.loads(body)
        timelines = tuple(Timeline(*map(int, row)) for row in rows)
        proposals = tuple(Proposal(*map(int, row)) for row in chosen)
        fact = Decided(int(epoch), int(txid), bool(is_end))
        images = tuple(map(str, more[0])) if more else ()
        return Lineage(timelines, int(complete_from), fact, bool(has_diverged), proposals, images)
    except (TypeError, ValueError, OverflowError, RecursionError) as error:
        raise CorruptData(where, 0, f"not a lineage: {error}") from None


def newest_lineage(lineages: Iterable[Lineage]) -> Lineage:
    def progress(one: Lineage) -> tuple[int, int, int]:
        return one.epoch, one.timelines[-1].first_txid, one.decided.txid

    return max(filter(None, lineages), key=progress, default=UNKNOWN)


def contradiction(one: Lineage, other: Lineage) -> str:
    """Returns why two copies can't belong to the same history, or "" if they can."""
    if one is other:
        return ""
    return (
        _ignored_by(one, other)
        or _ignored_by(other, one)
        or _recovered_otherwise(one, other)
        or _recovered_otherwise(other, one)
    )


def _ignored_by(one: Lineage, other: Lineage) -> str:
    """Describes something that `one` records and `other` contradicts or lacks, although the writers
    of `other` would have known it in the same history. Returns "" if there is nothing."""
    if one.has_diverged and one.epoch < other.complete_from:
        return f"the histories have diverged before epoch {other.complete_from}"
    if not one.shares_era(other):
        return ""
    epoch, txid, _ = one.decided
    for later in reversed(other.timelines):
        if later.epoch <= epoch:
            break
        if 0 < later.first_txid <= txid:
            return (
                f"epoch {later.epoch} began at txid {later.first_txid}, although epoch {epoch} had"
                f" reached txid {txid}"
            )
    if one.timelines == other.timelines:
        return ""
    tokens = {timeline.epoch: timeline.token for timeline in other.timelines}
    for epoch, token, first_txid in one.timelines:
        if tokens.get(epoch, token) != token:
            return f"epoch {epoch} had two writers"
        was_on_majority = first_txid and epoch > one.complete_from
        if was_on_majority and epoch not in tokens and other.complete_from < epoch < other.epoch:
            return f"epoch {other.epoch} did not know of epoch {epoch}"
    written = one.timeline_at(txid)
    if written and one.decided.epoch < other.epoch and written.epoch >= other.complete_from:
        if written not in other.timelines:
            return f"epoch {other.epoch} did not know that epoch {written.epoch} had written"
    return ""


def _recovered_otherwise(one: Lineage, other: Lineage) -> str:
    """Describes a recovery in `other` that has chosen another copy of a segment than the one that
    was already final in `one`, or returns "". In the same history, every later recovery finds the
    final copy on its quorum (P3)."""
    decided = one.decided
    for proposal in reversed(other.proposals):
        epoch, first, last, seen_epoch = proposal
        if epoch <= decided.epoch or not one.shares_era(other):
            break
        if first > decided.txid:
            continue
        spans_timelines = one.splits(first, min(last, decided.txid))
        is_longer = decided.ends_segment and last > decided.txid
        # A shorter copy is a contradiction only once it is finalized. Until then, a later recovery
        # can still replace it with the full copy of a JournalNode that was away.
        is_shorter = seen_epoch and last < decided.txid and other.decided == (epoch, last, True)
        if spans_timelines or is_longer or is_shorter or one.is_stale(first, seen_epoch):
            return f"epoch {epoch} recovered another copy of the final segment {first}"
    return ""


def diverged[K](lineages: Mapping[K, Lineage]) -> list[K]:
    """Returns the copies that must be left out, so that the others agree. The copy that contradicts
    the most others is left out first. In a tie, that is one that is marked as diverged, and
    otherwise the one with the lower epoch."""
    left = dict(lineages)

    def doubt(name: K) -> tuple[int, bool, int]:
        one = left[name]
        opponents = sum(bool(contradiction(one, other)) for other in left.values())
        return opponents, one.has_diverged, -one.epoch

    while len(left) > 1 and doubt(worst := max(left, key=doubt))[0]:
        del left[worst]
    return [name for name in lineages if name not in left]


def foreign_timeline(own: Lineage, journal: Lineage, *, is_continued: bool) -> Timeline | None:
    """Returns the timeline in which the journal has other edits than a namespace, or None.

    The namespace has the transactions up to `own.decided`, and `is_continued` says that the journal
    has later ones. A journal that is only shorter has not diverged; P19 covers that case.
    """
    ours, theirs = own.timeline_at(own.decided.txid), journal.timeline_at(own.decided.txid)
    if ours is None or theirs is None or not own.shares_era(journal):
        return None
    if ours == theirs:
        # `is_stale` is not asked here. A standby may have read these edits from copies of an
        # earlier writer with the same bytes, and a recovery may then rightly choose such a copy.
        later = takewhile(lambda one: one.epoch > own.decided.epoch, reversed(journal.proposals))
        is_spanned = any(one.first_txid < ours.first_txid <= one.last_txid for one in later)
        return theirs if is_spanned else None
    if is_continued or journal.decided.txid >= own.decided.txid:
        return theirs
    written = journal.timeline_at(journal.decided.txid)
    is_foreign = written and written.epoch >= own.complete_from and written not in own.timelines
    return written if is_foreign else None


def with_lineage[M: Message](message: M, lineage: Lineage) -> M:
    return with_field(message, "lineage", lineage.encoded) if lineage else message


def lineage_in(message: Message) -> Lineage:
    """Returns the lineage that is attached to a message, or UNKNOWN. Raises IllegalArgument."""
    data = field_in(message, "lineage")
    try:
        return UNKNOWN if data is None else parse_lineage(data, "the message")
    except CorruptData as error:
        raise IllegalArgument(str(error)) from None
