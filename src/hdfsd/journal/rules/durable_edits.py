"""Core. Finds the durable transactions in the journals' answers, and their sources. Enforces Q5.

Q5 (P6): a reader is shown a transaction only when no later recovery can remove it: it is in a
finalized segment, or a majority of all journals holds it with identical bytes. (Hadoop's
QuorumJournalManager.selectRpcInputStreams only counts journals; but a journal that was cut off from
a newer writer holds other transactions under the same txids.)
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from hdfsd.base.ids import NodeId, TxId
from hdfsd.journal.editlog.frames import Run


@dataclass(frozen=True, slots=True)
class Tail:
    """The newest transactions that enough journals agree on."""

    run: Run | None
    """The transactions, or None if nothing is durable from the requested txid on or the copies
    disagree."""
    more_possible: bool
    """Whether journals that have not answered yet could extend the run."""
    agreed: bool
    """Whether the journals hold the same bytes for each txid. If not, the reader must use the
    segment files."""


def durable_tail(since_txid: TxId, answers: Sequence[Run], needed: int) -> Tail:
    """Returns the longest answer that `needed` journals agree on; every answer starts at
    `since_txid`.

    An empty answer (count 0) means that the journal has nothing newer.
    """
    ranked = sorted(answers, key=lambda run: run.count, reverse=True)
    if len(ranked) < needed:
        return Tail(None, more_possible=True, agreed=True)
    chosen = ranked[needed - 1]
    more_possible = ranked[0].count > chosen.count
    if chosen.count == 0:
        return Tail(None, more_possible, agreed=True)
    same = sum(run.data.startswith(chosen.data) for run in ranked)
    if same < needed:
        return Tail(None, more_possible, agreed=False)
    return Tail(chosen, more_possible, agreed=True)


@dataclass(frozen=True, slots=True)
class RemoteSegment:
    """A segment as listed in one journal's manifest; `last_txid` is inclusive."""

    first_txid: TxId
    last_txid: TxId
    finalized: bool


@dataclass(frozen=True, slots=True)
class Source:
    """A segment and the journals that hold this copy, in their configured order."""

    segment: RemoteSegment
    journals: tuple[NodeId, ...]


def chain(
    since_txid: TxId, manifests: Mapping[NodeId, Sequence[RemoteSegment]], needed: int
) -> Sequence[Source]:
    """Returns contiguous segments, starting with the one that holds `since_txid`. The last may be
    unfinished.

    All finalized copies of a segment have the same end. An unfinished segment is returned only if
    no journal has finalized it. It ends where `needed` journals reach, and must be read from as
    many journals.
    """
    finalized, unfinished = _by_state(manifests)
    found = _chain_from(since_txid, finalized)
    next_txid = TxId(found[-1].segment.last_txid + 1) if found else since_txid
    for first in sorted(unfinished, reverse=True):
        tail = _majority_end(first, unfinished[first], needed)
        if first <= next_txid and tail is not None and tail.segment.last_txid >= next_txid:
            return [*found, tail]
    return found


def newest_txid(manifests: Mapping[NodeId, Sequence[RemoteSegment]], needed: int) -> TxId:
    """Returns the last durable transaction that these manifests prove; 0 when there is none."""
    finalized, unfinished = _by_state(manifests)
    sources = [*finalized.values(), *(_majority_end(f, c, needed) for f, c in unfinished.items())]
    return max((s.segment.last_txid for s in sources if s is not None), default=TxId(0))


_Copies = list[tuple[TxId, NodeId]]
"""The last txid and the journal of each unfinished copy of one segment."""


def _by_state(
    manifests: Mapping[NodeId, Sequence[RemoteSegment]],
) -> tuple[dict[TxId, Source], dict[TxId, _Copies]]:
    """Returns the finalized segments and those that no journal has finalized, by first txid."""
    finalized: dict[TxId, Source] = {}
    unfinished: dict[TxId, _Copies] = {}
    for journal, segments in manifests.items():
        for segment in segments:
            first = segment.first_txid
            if not segment.finalized:
                unfinished.setdefault(first, []).append((segment.last_txid, journal))
                continue
            known = finalized.get(first)
            journals = (*known.journals, journal) if known else (journal,)
            finalized[first] = Source(segment, journals)
    return finalized, {f: copies for f, copies in unfinished.items() if f not in finalized}


def _majority_end(first_txid: TxId, copies: _Copies, needed: int) -> Source | None:
    """Returns an unfinished segment up to the txid that `needed` journals reach, or None if too few
    journals have it."""
    if len(copies) < needed:
        return None
    end = sorted((last for last, _ in copies), reverse=True)[needed - 1]
    journals = tuple(journal for _, journal in copies)
    return Source(RemoteSegment(first_txid, end, finalized=False), journals)


def _chain_from(since_txid: TxId, finalized: Mapping[TxId, Source]) -> list[Source]:
    found: list[Source] = []
    for first in sorted(finalized):
        source = finalized[first]
        if source.segment.last_txid < since_txid:
            continue
        if found and first != found[-1].segment.last_txid + 1:
            break
        if not found and first > since_txid:
            break
        found.append(source)
    return found
