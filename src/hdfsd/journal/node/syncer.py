"""Driver. Copies segments that a journal lacks from its peers, after downtime or damage.

One round requests the manifest of every peer, fetches the segments that journal.node.catchup
selects, and installs them through the journal's own queue. Hadoop's JournalNodeSyncer asks one peer
per interval. After a complete round, the next one asks only for the newer segments.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Coroutine, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

from hdfsd.base.errors import HdfsdError, IOFault, LinkError, OtherCluster
from hdfsd.base.ids import INVALID_TXID, Address, StorageInfo, TxId
from hdfsd.journal.contact.seat_search import SeatSearch
from hdfsd.journal.contact.tally import credible_committed, outvoted
from hdfsd.journal.editlog.files import TXID_MAX
from hdfsd.journal.history import eras
from hdfsd.journal.history.lineage import contradiction
from hdfsd.journal.node import catchup
from hdfsd.journal.node.catchup import PeerView, Wanted
from hdfsd.journal.node.journal import HostedJournal
from hdfsd.journal.node.maintenance import CaughtUp, CorrectCommitted, FollowPeer, MarkDiverged
from hdfsd.journal.node.node import JournalNode
from hdfsd.journal.node.peers import Peer, reason_of
from hdfsd.journal.node.state import JournalState
from hdfsd.journal.rules import seats
from hdfsd.journal.rules.voters import majority

log = logging.getLogger(__name__)

RETURN_CHECK_MS = 500
"""The pause between attempts to connect to an absent peer, and the time limit of each."""
FULL_ROUND_EVERY = 720
"""The number of rounds after which the old segments are compared again; a day by default."""


@dataclass(frozen=True, slots=True)
class SyncOptions:
    interval_ms: int
    """The value of dfs.journalnode.sync.interval."""
    may_format: bool
    """The value of dfs.journalnode.enable.sync.format."""


@dataclass(frozen=True, slots=True)
class _Compared:
    """The result of a complete round: the journal with this `state` has every segment that `peers`
    have before `txid`."""

    state: JournalState
    peers: frozenset[Address]
    txid: TxId


class JournalSyncer:
    """The syncer of one journal id. `run` returns only when it is cancelled."""

    def __init__(
        self,
        node: JournalNode,
        journal_id: str,
        addresses: Sequence[Address],
        *,
        options: SyncOptions,
        make_peer: Callable[[Address, str], Peer],
        search: SeatSearch | None = None,
    ) -> None:
        """Creates a syncer. `addresses` are the other JournalNodes of the journal. If they share a
        name, `search` finds them in each round instead."""
        self._search = search
        self.journal_id = journal_id
        self._node = node
        self._addresses = tuple(addresses)
        self._options = options
        self._make_peer = make_peer
        self._turn = 0
        self._compared: _Compared | None = None
        self._absent: list[Address] = []
        """The peers that the last round could not reach."""
        self._last_logged: dict[str, str] = {}
        """The last message logged for each subject, to avoid repeating it every round."""

    async def run(self) -> None:
        """Runs a round at once, after each pause, when the journal finds a gap, and when a peer
        returns."""
        gap_found = asyncio.Event()
        self._node.on_gap[self.journal_id] = gap_found.set
        status = self._node.journal(self.journal_id).sync_status
        status.is_first_round = True
        while True:
            gap_found.clear()
            self._absent = []
            complete = await self._try_round()
            status.is_first_round = False
            pause_ms = catchup.pause_ms(self._options.interval_ms, complete=complete)
            with suppress(TimeoutError):
                async with asyncio.timeout(pause_ms / 1000):
                    await self._until_gap_or_return(gap_found)

    async def _until_gap_or_return(self, gap_found: asyncio.Event) -> None:
        while True:
            with suppress(TimeoutError):
                async with asyncio.timeout(RETURN_CHECK_MS / 1000 if self._absent else None):
                    await gap_found.wait()
            if gap_found.is_set() or any(await asyncio.gather(*map(self._is_back, self._absent))):
                return

    async def _is_back(self, address: Address) -> bool:
        peer = self._make_peer(address, self.journal_id)
        try:
            return await peer.is_reachable(RETURN_CHECK_MS)
        finally:
            await peer.close()

    async def _try_round(self) -> bool:
        try:
            return await self.round()
        except (HdfsdError, OSError) as error:
            self._log_change("round", f"journal {self.journal_id}: synchronization failed: {error}")
            return False

    async def round(self) -> bool:
        """Runs one round; returns whether the journal now has everything that its peers offer."""
        journal = self._node.journal(self.journal_id)
        try:
            await journal.open()
        except HdfsdError, OSError:
            return False  # `open` has already logged the error.
        if catchup.awaits_first_writer(journal.acceptor.state):
            return False
        addresses, place = self._addresses, journal.acceptor.state.place
        if place is not None:
            if not place.is_voter:
                return True  # A retired journal stays as it is, and the writer fills a joining one.
            addresses = tuple(node for node in place.record.members if str(node) != place.name)
        elif self._search is not None:
            if not (addresses := await self._peers_behind_name(self._search)):
                return False
        peers = {address: self._make_peer(address, self.journal_id) for address in addresses}
        try:
            if journal.acceptor.state.storage is None:
                return await self._format(journal, peers)
            return await self._fetch_missing(journal, peers)
        finally:
            for peer in peers.values():
                await peer.close()
            self._turn += 1

    async def _peers_behind_name(self, search: SeatSearch) -> tuple[Address, ...]:
        """Returns the addresses of the other JournalNodes behind the shared name, with a
        placeholder for each that is missing. Returns no addresses if the set is not certain."""
        seating = await search.run()
        found = seats.others(seating.nodes, self._node.is_own_address)
        if seating.record is not None:
            why = seating.record.mismatch(search.journal.nodes, self.journal_id)
            if not why:
                return seats.others(seating.record.members, self._node.is_own_address) or ()
        else:
            why = seating.doubt or ("this JournalNode is a spare one" if found is None else "")
        if why:
            self._log_change("seats", f"journal {self.journal_id} is not synchronized: {why}")
        return () if why else found or ()

    # An empty journal

    async def _format(self, journal: HostedJournal, peers: Mapping[Address, Peer]) -> bool:
        if not self._options.may_format or journal.acceptor.state.has_edits:
            return True  # A NameNode has to format this journal.
        found = await self._ask_all(journal, peers, lambda peer: peer.identify())
        self._absent = _absent_among(found)
        decision = catchup.adoption(
            {a: who if not isinstance(who, HdfsdError) else reason_of(who) for a, who in found},
            len(peers) + 1,
            journal.store.configured,
        )
        if decision.adopt is None:
            self._log_change(
                "format",
                f"journal {self.journal_id} can't be formatted from its peers: {decision.reason}",
            )
            return False
        log.warning("formatting journal %s from its peers: %s", self.journal_id, decision.reason)
        journal = self._node.keep(journal)
        await journal.perform("adopt_storage", decision.adopt)
        return await self._fetch_missing(journal, peers)

    # A formatted journal

    def _first_to_compare(self, journal: HostedJournal, peers: Mapping[Address, Peer]) -> int:
        """Returns the txid from which the peers' segments are needed. It is 0 after the journal
        was reloaded, formatted or cut back, because old segments may be missing then."""
        if self._turn % FULL_ROUND_EVERY == 0 or journal.sync_status.settled_txid < 0:
            self._compared = None
        last = self._compared
        if last is None or last.state is not journal.acceptor.state or last.peers != set(peers):
            return 0
        return min([last.txid, *(segment.first_txid for segment in last.state.damaged)])

    async def _fetch_missing(self, journal: HostedJournal, peers: Mapping[Address, Peer]) -> bool:
        before, since_txid = journal.acceptor.state, self._first_to_compare(journal, peers)
        found = await self._ask_all(
            journal, peers, lambda peer: peer.read_segments(since_txid, before.segments)
        )
        if not journal.is_open or journal.acceptor.state is not before:
            return False  # The views leave out segments that the journal may no longer have.
        self._absent = _absent_among(found)
        views = {a: view for a, view in found if isinstance(view, PeerView)}
        for address, error in found:
            if isinstance(error, HdfsdError):
                self._log_change(
                    str(address),
                    f"journal {self.journal_id}: no manifest from {address}: {reason_of(error)}",
                )
            else:
                self._last_logged.pop(str(address), None)
        state, status = journal.acceptor.state, journal.sync_status
        offered = (one.first_txid for view in views.values() for one in view.finalized)
        ours = {one.first_txid: one for one in state.since(min(offered, default=TXID_MAX))}
        open_first = journal.acceptor.open_first
        steps = catchup.plan(ours, open_first, views, self._turn)
        status.divergent = steps.divergent
        for cause in steps.divergent:
            self._log_change(cause, f"journal {self.journal_id}: {cause}", level=logging.ERROR)
        complete = len(views) == len(peers)
        status.wanted = tuple(wanted.segment for wanted in steps.wanted)
        if complete:
            ends = (one.last_txid for view in views.values() for one in view.finalized)
            status.settled_txid = max(filter(None, ends), default=INVALID_TXID)
        journal.count_missing()
        await self._compare_committed(journal, views, len(peers) + 1)
        await self._compare_lineages(journal, peers, views, steps)
        for wanted in steps.wanted:
            assert state.storage is not None, "only a formatted journal fetches segments"
            complete &= await self._fetch(journal, wanted, peers, views, state.storage)
        if steps.wanted:
            async with journal.fetching:
                await journal.store.clear_fetched()
        complete &= await self._end_learning(journal, views, len(peers) + 1)
        if complete and not steps.divergent:
            txid = catchup.compared_txid(views.values(), open_first)
            self._compared = _Compared(state, frozenset(peers), txid)
        status.rounds += 1
        journal.note_lag()
        return complete and not journal.has_gap and not state.damaged

    async def _compare_lineages(
        self,
        journal: HostedJournal,
        peers: Mapping[Address, Peer],
        views: Mapping[Address, PeerView],
        steps: catchup.SyncPlan,
    ) -> None:
        """Learns from the peers that agree with this journal, or records that a majority
        contradicts it (Q9, Q10)."""
        own = journal.acceptor.state.lineage
        causes = [why for peer in peers.values() if (why := contradiction(own, peer.lineage))]
        if len(causes) >= majority(len(peers) + 1) and not own.has_diverged:
            log.error("journal %s has diverged from its peers: %s", self.journal_id, causes[0])
            await journal.perform("mark_diverged", MarkDiverged())
        sources = {source for wanted in steps.wanted for source in wanted.sources}
        is_restarted = journal.is_open and not journal.acceptor.is_committed_confirmed
        for address, view in views.items():
            # A journal that a writer has reached since its start gets the lineage from that writer.
            # It needs a peer's lineage only before it copies that peer's segments.
            if peers[address].lineage and (address in sources or is_restarted):
                request = FollowPeer(peers[address].lineage, view.confirmed_txid)
                await journal.perform("follow_peer", request)

    async def _compare_committed(
        self, journal: HostedJournal, views: Mapping[Address, PeerView], journal_count: int
    ) -> None:
        """Notes the peers' committed txid, and corrects a damaged one of this journal, which would
        stop Hadoop's NameNode (R5)."""
        state, theirs = journal.acceptor.state, [view.committed for view in views.values()]
        end = max([state.highest_txid, *(view.highest_txid for view in views.values())])
        credible = credible_committed([state.committed, *theirs], end, majority(journal_count))
        believed = (txid for txid in theirs if txid <= credible)
        journal.sync_status.peers_committed = max(believed, default=INVALID_TXID)
        journal.note_lag()
        if state.committed > credible and not journal.acceptor.is_committed_confirmed:
            log.warning(
                "journal %s: the stored committed txid %d is wrong, because the edits end at %d",
                self.journal_id,
                state.committed,
                end,
            )
            await journal.perform("correct_committed", CorrectCommitted(credible))

    async def _fetch(
        self,
        journal: HostedJournal,
        wanted: Wanted,
        peers: Mapping[Address, Peer],
        views: Mapping[Address, PeerView],
        storage: StorageInfo,
    ) -> bool:
        first, last = wanted.segment.first_txid, wanted.segment.last_txid
        assert last is not None, "finalized segments have an end"
        for source in wanted.sources:
            url = peers[source].segment_url(views[source], wanted.segment, storage)
            try:
                await journal.copy_segment(url, first, last)
            except (HdfsdError, OSError) as error:
                log.warning("journal %s: can't copy segment %s: %s", self.journal_id, first, error)
                continue
            journal.sync_status.segments_synced += 1
            return True
        return False

    async def _end_learning(
        self, journal: HostedJournal, views: Mapping[Address, PeerView], journal_count: int
    ) -> bool:
        await journal.open()  # An error of the disk may have closed it during this round.
        until = journal.acceptor.state.learn_until
        if until is None:
            return True
        segments: Mapping[TxId, Any] = journal.acceptor.state.segments
        missing = catchup.still_missing(segments, until, views, journal_count)
        if missing is not None:
            self._log_change(
                "learning",
                f"journal {self.journal_id} takes no part in recoveries yet: {missing}",
            )
            return False
        await journal.perform("caught_up", CaughtUp())
        log.warning(
            "journal %s has caught up with its peers and takes part in recoveries",
            self.journal_id,
        )
        return True

    def _log_change(self, what: str, text: str, *, level: int = logging.WARNING) -> None:
        if self._last_logged.get(what) != text:
            self._last_logged[what] = text
            log.log(level, "%s", text)

    async def _ask_all[T](
        self,
        journal: HostedJournal,
        peers: Mapping[Address, Peer],
        ask: Callable[[Peer], Coroutine[Any, Any, T]],
    ) -> list[tuple[Address, T | HdfsdError]]:
        """Returns the answer or error of each peer. An answer counts as an error if the same
        JournalNode has answered under another address, if it comes from this JournalNode itself
        (N3), or if the peer has another history (Q8, Q9)."""
        answered = {self._node.identity: "this one"}
        state = journal.acceptor.state

        async def one(peer: Peer) -> T | HdfsdError:
            try:
                answer = await ask(peer)
            except HdfsdError as error:
                return error
            if peer.identity and peer.identity in answered:
                return IOFault(f"it is the same JournalNode as {answered[peer.identity]}")
            answered[peer.identity] = str(peer.address)
            if not eras.may_follow(state.promised, peer.era):
                return IOFault("it or this one has missed a way back in time: run `hdfsd doctor`")
            if why := contradiction(state.lineage, peer.lineage):
                return IOFault(f"it has another history, as {why}: run `hdfsd doctor`")
            return answer

        answers = await asyncio.gather(*(one(peer) for peer in peers.values()))
        found = dict(zip(peers, answers, strict=True))
        # An empty or outdated journal fits any history, so it follows that of most of its peers.
        voting = {a: peers[a] for a, one in found.items() if not isinstance(one, HdfsdError)}
        for address in outvoted({a: (peer.era, peer.lineage) for a, peer in voting.items()}):
            found[address] = IOFault(eras.OTHER_ERA)
        return list(found.items())


def _absent_among(found: Sequence[tuple[Address, object]]) -> list[Address]:
    unreached = ((address, error) for address, error in found if isinstance(error, LinkError))
    return [address for address, error in unreached if not isinstance(error, OtherCluster)]
