"""Core. Decides which segments a journal fetches from its peers, and whether it is formatted from
them.

A segment that is finalized on any JournalNode is decided (Q2). It may be copied whatever the state
of the local copy, except for the segment that is being written. If two finalized copies differ or
overlap, at least one is wrong: that is reported and never repaired, and the peers that have such
a copy give no later segments either.

A journal that lost its disk has lost its promises and acknowledgements. If it voted at once, a
transaction that only it and one other journal had acknowledged could be dropped. So it is formatted
only if enough peers answer to include a member of every majority that it belonged to; it takes over
their highest promise (J1); and it takes part in no recovery until it holds what they held at that
moment (P1). Hadoop's own sync (HDFS-16690) formats from the first peer and votes at once.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from itertools import accumulate, pairwise
from statistics import mode

from hdfsd.base.ids import INVALID_TXID, Address, Epoch, StorageInfo, TxId
from hdfsd.journal.history.restore_point import RESTORED_EPOCH
from hdfsd.journal.node.maintenance import AdoptStorage
from hdfsd.journal.node.state import JournalState, Place, Segment
from hdfsd.journal.rules import voters
from hdfsd.journal.rules.members import Membership, cluster_of, newest

RETRY_MS = 10_000
"""The pause after a round that was incomplete."""


@dataclass(frozen=True, slots=True)
class PeerView:
    """The content of a peer's manifest."""

    finalized: tuple[Segment, ...]
    highest_txid: TxId
    """The peer's highest txid, including its unfinished segment."""
    committed: TxId
    """The peer's committed txid, or INVALID_TXID if it has none."""
    http_url: str
    confirmed_txid: TxId = INVALID_TXID
    """The committed txid again, if the peer has it from a writer and not from its file."""


@dataclass(frozen=True, slots=True)
class PeerIdentity:
    """The storage information and the promise of a peer's journal."""

    storage: StorageInfo
    promised: Epoch
    highest_txid: TxId
    membership: Membership | None = None


@dataclass(frozen=True, slots=True)
class Wanted:
    """A segment to fetch, and the peers that have it, in order of preference."""

    segment: Segment
    sources: tuple[Address, ...]


@dataclass(frozen=True, slots=True)
class SyncPlan:
    wanted: tuple[Wanted, ...]
    """The segments to fetch, sorted by first txid."""
    divergent: tuple[str, ...]
    """One sentence for each set of segments that contradict each other."""


def plan(
    ours: Mapping[TxId, Segment],
    open_first: TxId | None,
    views: Mapping[Address, PeerView],
    turn: int,
) -> SyncPlan:
    """Decides which segments to fetch. `turn` rotates the order of the peers to spread the load."""
    order = list(views)
    order = order[turn % len(order) :] + order[: turn % len(order)] if order else order
    offers: dict[TxId, dict[TxId, list[Address]]] = {}
    for address in order:
        for segment in views[address].finalized:
            if segment.last_txid is not None:
                ends = offers.setdefault(segment.first_txid, {})
                ends.setdefault(segment.last_txid, []).append(address)
    wanted, divergent, finalized = [], [], _Finalized(ours.values())
    doubted: set[Address] = set()
    for first in sorted(offers):
        cause = _conflict(first, offers[first], finalized)
        if cause is not None:
            divergent.append(cause)
            for last, holders in offers[first].items():
                if finalized.overlapping(first, last) != [(first, last)]:
                    doubted.update(holders)
            continue
        (last,) = offers[first]
        mine = ours.get(first)
        if mine is not None and mine.finalized and not mine.damage:
            continue
        if open_first is not None and first <= open_first <= last:
            # The open segment will be finalized here soon, or this journal rejoined after the
            # peer's segment had started.
            continue
        if sources := tuple(one for one in offers[first][last] if one not in doubted):
            wanted.append(Wanted(Segment(first, last, True), sources))
    return SyncPlan(tuple(wanted), tuple(divergent))


class _Finalized:
    """A journal's finalized segments, sorted so that a search does not visit all of them."""

    def __init__(self, segments: Iterable[Segment]) -> None:
        self._ranges = sorted(
            (one.first_txid, one.last_txid)
            for one in segments
            if one.finalized and one.last_txid is not None
        )
        # The ends are not sorted if the segments overlap each other, but their maximum is.
        self._reached = list(accumulate((last for _, last in self._ranges), max))

    def overlapping(self, first: TxId, last: TxId) -> list[tuple[TxId, TxId]]:
        start, end = bisect_left(self._reached, first), bisect_left(self._ranges, (last + 1,))
        return [one for one in self._ranges[start:end] if one[1] >= first]


def _conflict(first: TxId, ends: Mapping[TxId, Sequence[Address]], ours: _Finalized) -> str | None:
    if len(ends) > 1:
        copies = ", ".join(f"{first}..{last} on {_names(at)}" for last, at in sorted(ends.items()))
        return f"finalized copies of segment {first} differ: {copies}"
    ((last, at),) = ends.items()
    for own_first, own_last in ours.overlapping(first, last):
        if (own_first, own_last) != (first, last):
            return (
                f"finalized segment {first}..{last} on {_names(at)} overlaps the local segment"
                f" {own_first}..{own_last}"
            )
    return None


def awaits_first_writer(state: JournalState) -> bool:
    """Returns whether a journal was restored and has promised no epoch since. It must not sync yet,
    because a peer that has missed the restore would give it discarded segments (P24)."""
    return state.promised == RESTORED_EPOCH


def answers_needed(journal_count: int) -> int:
    """Returns how many peers must answer to include a member of every majority that this journal
    was in."""
    majority = voters.majority(journal_count)
    return journal_count - majority + 1


@dataclass(frozen=True, slots=True)
class Adoption:
    """The decision about formatting a journal from its peers, with its reason. `adopt` is None if
    the journal can't be formatted now."""

    adopt: AdoptStorage | None
    reason: str


def adoption(
    peers: Mapping[Address, PeerIdentity | str],
    journal_count: int,
    configured: Collection[Address] = (),
) -> Adoption:
    """Decides whether an empty journal may be formatted. `peers` has the identity or the error of
    each peer, and `configured` the JournalNodes of the site file, with this one."""
    known = {address: who for address, who in peers.items() if isinstance(who, PeerIdentity)}
    needed = answers_needed(journal_count)
    if len(known) < needed:
        errors = "; ".join(
            f"{address}: {who}" for address, who in peers.items() if address not in known
        )
        return Adoption(None, f"{needed} formatted peers must answer, {len(known)} did ({errors})")
    clusters = {address: cluster_of(who.storage) for address, who in known.items()}
    usual = mode(clusters.values())
    strangers = {a: known.pop(a).storage for a, cluster in clusters.items() if cluster != usual}
    first = next(iter(known.values())).storage
    if len(known) < needed:
        address, theirs = strangers.popitem()
        return Adoption(
            None,
            f"the peers belong to different namespaces: {first.colon_form()}, but"
            f" {theirs.colon_form()} on {address}",
        )
    promised = max(who.promised for who in known.values())
    until = max(who.highest_txid for who in known.values())
    record, place = newest(*(who.membership for who in known.values())), None
    if record is not None:
        own = [node for node in configured if node not in peers]
        if record.target or set(configured) != set(record.members) or len(own) != 1:
            return Adoption(
                None,
                f"the JournalNodes are {record.describe()}: a change must have ended, and"
                " dfs.namenode.shared.edits.dir must name the members, with this one",
            )
        place, promised = Place(record, str(own[0])), max(promised, Epoch(record.epoch))
    adopt = AdoptStorage(first, promised, until if until > 0 else None, place)
    return Adoption(adopt, f"{_names(list(known))} agree on {first.colon_form()}")


def still_missing(
    ours: Mapping[TxId, Segment],
    until_txid: TxId,
    views: Mapping[Address, PeerView],
    journal_count: int,
) -> str | None:
    """Returns why a journal that was formatted from its peers can't vote yet, or None if it can."""
    if len(views) < answers_needed(journal_count):
        return f"{answers_needed(journal_count)} peers must answer, {len(views)} did"
    firsts = {s.first_txid for view in views.values() for s in view.finalized}
    lacking = sorted(first for first in firsts if first not in ours or not ours[first].finalized)
    if lacking:
        return f"segment {lacking[0]} is not here yet"
    end = None
    for segment in sorted(
        (s for s in ours.values() if s.finalized and s.last_txid is not None),
        key=lambda s: s.first_txid,
    ):
        if end is not None and segment.first_txid != end + 1:
            return f"transactions {end + 1}..{segment.first_txid - 1} are not here yet"
        end = segment.last_txid
        assert end is not None
        if end >= until_txid:
            return None
    return f"transactions up to {until_txid} are not finalized yet"


def compared_txid(views: Iterable[PeerView], open_first: TxId | None) -> TxId:
    """Returns the txid at which the next comparison may begin, after a round that has fetched all
    that it wanted from all peers. A slow peer may still finalize segments after its last one, and
    the open segment was not fetched."""
    ends = [max((one.last_txid or 0 for one in view.finalized), default=0) for view in views]
    return TxId(min(ends if open_first is None else [*ends, open_first], default=0))


def from_first_gap(segments: Sequence[Segment]) -> Sequence[Segment]:
    """Returns the segments from the last one before the first gap on, or from the first unfinished
    one on. If there is neither, returns only the newest segment."""
    for place, (one, following) in enumerate(pairwise(segments)):
        if not one.finalized or one.last_txid != following.first_txid - 1:
            return segments[place:]
    return segments[-1:]


def gap_txns(ours: Mapping[TxId, Segment], settled_txid: TxId) -> int:
    """Counts the transactions that are missing between our segments, ignoring those up to
    `settled_txid`. A segment that is not finalized counts as empty."""
    count, end = 0, None
    segments = sorted(ours.values(), key=lambda segment: segment.first_txid)
    for segment in segments:
        if end is not None:
            count += max(segment.first_txid - 1 - max(end, settled_txid), 0)
        last = segment.last_txid if segment.finalized else None
        end = max(end or 0, last or segment.first_txid - 1)
    return count


def lacking_txns(ours: Mapping[TxId, Segment], wanted: Collection[Segment]) -> int:
    """Counts the transactions of those wanted segments that are not finalized here yet."""
    return sum(
        (one.last_txid or 0) - one.first_txid + 1
        for one in wanted
        if ours.get(one.first_txid) != one
    )


def continues(ours: Mapping[TxId, Segment], first_txid: TxId) -> bool:
    """Returns whether a segment is the first of the journal, or follows a finalized one."""
    return first_txid <= 1 or any(
        one.finalized and one.last_txid == first_txid - 1 for one in ours.values()
    )


def pause_ms(interval_ms: int, *, complete: bool) -> int:
    """Returns the time until the next round, which is shorter if a peer or a segment was
    unavailable."""
    return interval_ms if complete else min(interval_ms, RETRY_MS)


def _names(addresses: Sequence[Address]) -> str:
    return ", ".join(map(str, addresses))
