"""Driver. Runs the cores of one JournalNode for the replay, with a directory in memory."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from hdfsd.base.ids import INVALID_TXID, Address, StorageInfo, TxId
from hdfsd.journal.history.lineage import UNKNOWN, Lineage, contradiction, diverged
from hdfsd.journal.node import catchup
from hdfsd.journal.node.acceptor import Acceptor
from hdfsd.journal.node.effects import FetchSegment, InstallSynced, OpenSegment, Reply
from hdfsd.journal.node.maintenance import FollowPeer, InstallSegment, MarkDiverged
from hdfsd.journal.node.requests import Request, step
from hdfsd.journal.node.state import JournalState, Segment
from hdfsd.journal.rules.members import Membership

STORAGE = StorageInfo(-67, 7, 1, "CID")
ADDRESSES = tuple(Address.parse(f"jn{number}:8485") for number in range(4))
CONFIGURED = Membership(ADDRESSES[:3])

Log = tuple[int, ...]
"""The token of the writer of each transaction, from txid 1 on."""


def describe_log(log: Log) -> str:
    return "log=" + ("".join(map(str, reversed(log))) or "0")


def describe_lineage(lineage: Lineage) -> str:
    decided = ":".join(f"{one:d}" for one in lineage.decided)
    head = f"from={lineage.complete_from} decided={decided} diverged={lineage.has_diverged:d}"
    timelines = [f"({t.epoch},{t.token},{t.first_txid})" for t in lineage.timelines]
    proposals = [
        f"{e}:{32 * first + 8 * last + seen}" for e, first, last, seen in lineage.proposals
    ]
    return " ".join([head, *timelines, *proposals])


class Node:
    """An acceptor, and the log that each of its segments ends."""

    def __init__(self, *, is_formatted: bool) -> None:
        self.acceptor = Acceptor("ns", "/ns", JournalState(STORAGE if is_formatted else None))
        self.logs: dict[int, Log] = {}

    @property
    def state(self) -> JournalState:
        return self.acceptor.state

    @property
    def record(self) -> Membership:
        return self.state.membership or CONFIGURED

    @property
    def is_restarted(self) -> bool:
        return self.acceptor.next_txid == INVALID_TXID

    @property
    def finalized(self) -> tuple[Segment, ...]:
        return tuple(one for one in self.state.segments.values() if one.finalized)

    def directory(self) -> tuple[JournalState, dict[int, Log]]:
        segments, accepted = dict(self.state.segments), dict(self.state.accepted)
        return replace(self.state, segments=segments, accepted=accepted), dict(self.logs)

    def perform(self, method: str, request: Request, source: Node | None = None) -> Any:
        """Returns the answer, or None after a refusal or a failed download from `source`."""
        before, _ = self.directory()
        self.acceptor.source_is_us = source is self
        for effect in step(self.acceptor, method, request):
            match effect:
                case OpenSegment(first):
                    self.logs[first] = ()
                case FetchSegment(first, last) | InstallSynced(first, last):
                    assert source is not None
                    offer = (before if source is self else source.state).segments.get(first)
                    if offer is None or offer.last_txid != last or offer.damage:
                        self.state.segments, self.state.accepted = before.segments, before.accepted
                        own = before.segments.get(first)
                        if isinstance(effect, FetchSegment) and own and own.is_empty:
                            del self.state.segments[first]  # An earlier effect has set it aside.
                        return None
                    self.logs[first] = source.logs[first]
                case Reply(message):
                    return message
        return None

    def restart(self) -> None:
        """Loads the state again, as JournalStore does."""
        state, lineage = self.state, self.state.lineage
        is_current = lineage.epoch > state.writer_epoch or lineage.begun_epoch == state.writer_epoch
        lineage = lineage.up_to(state.highest_txid, ends_segment=state.ends_finalized)
        state.lineage = lineage if is_current else UNKNOWN
        self.acceptor.reset(state)

    def damage(self, first: TxId) -> None:
        segment = self.state.segments.get(first)
        if segment is not None and segment.last_txid:
            last = segment.last_txid if segment.finalized else None
            self.state.put(replace(segment, last_txid=last, damage="wrong checksum"))

    def install(self, segment: Segment, source: Node) -> bool:
        """Copies a finalized segment, and returns whether this JournalNode now has it."""
        assert segment.last_txid is not None
        request = InstallSegment(segment.first_txid, segment.last_txid)
        return self.perform("install_segment", request, source) is not None

    def sync(self, peers: Mapping[Address, Node]) -> None:
        """Calls the cores in the order of one round of JournalSyncer."""
        lineages = {address: peer.state.lineage for address, peer in peers.items()}
        agreeing = {
            a: one for a, one in lineages.items() if not contradiction(self.state.lineage, one)
        }
        if len(peers) - len(agreeing) >= 2:
            self.perform("mark_diverged", MarkDiverged())
        views = {a: peers[a].view() for a in agreeing if a not in diverged(agreeing)}
        wanted = catchup.plan(self.state.segments, self.acceptor.open_first, views, 0).wanted
        for address, view in views.items():
            is_source = any(address in one.sources for one in wanted)
            if lineages[address] and (is_source or not self.acceptor.is_committed_confirmed):
                request = FollowPeer(lineages[address], view.confirmed_txid)
                if self.perform("follow_peer", request) is None:
                    return
        for one in wanted:
            for address in one.sources:
                self.install(one.segment, peers[address])

    def view(self) -> catchup.PeerView:
        state = self.state
        confirmed = state.committed if self.acceptor.is_committed_confirmed else INVALID_TXID
        return catchup.PeerView(self.finalized, state.highest_txid, state.committed, "", confirmed)

    def describe(self) -> str:
        state, acceptor = self.state, self.acceptor
        parts = [
            f"promised={state.promised} writer={state.writer_epoch}",
            f"committed={max(state.committed, 0)}:{acceptor.is_committed_confirmed:d}",
            f"open={acceptor.open_first or 0}:{not self.is_restarted:d}",
            f"record={self.record.epoch}:{self.record.version}",
        ]
        for first, one in state.segments.items():
            accepted = state.accepted.get(first)
            proposal = f"{accepted.epoch}:{not accepted.in_progress:d}" if accepted else "0:0"
            parts.append(
                f"[{first}-{one.last_txid or 0} {describe_log(self.logs[first])}"
                f" final={one.finalized:d} damaged={bool(one.damage):d} accepted={proposal}]"
            )
        return " ".join([*parts, describe_lineage(state.lineage)])
