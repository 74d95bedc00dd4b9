"""Driver. The connections to all JournalNodes of a quorum, and requests that need a majority.

While a request waits for a silent journal, those that have failed are asked again, because one of
them may be back long before the silent one (Q7).
"""

from __future__ import annotations

import asyncio
import logging
import math
from collections.abc import Awaitable, Callable, Collection, Container, Mapping, Sequence
from functools import partial
from typing import Any, TypeVar

from hdfsd.base.config.nameservices import USUAL_JOURNAL_SIZE, JournalAddress
from hdfsd.base.config.settings.namenode import QuorumSettings
from hdfsd.base.deadlines import TICK_MS, Deadline
from hdfsd.base.errors import (
    ConfigError,
    CorruptData,
    InvariantBroken,
    LinkError,
    QuorumLost,
    RemoteFault,
)
from hdfsd.base.ids import Address, Epoch, NamespaceInfo, NodeId, StorageInfo
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.network import Network
from hdfsd.base.ports.randomness import Dice
from hdfsd.journal.contact import seat_search
from hdfsd.journal.contact.tally import Tally, VoteResult
from hdfsd.journal.history import eras
from hdfsd.journal.history.lineage import UNKNOWN, lineage_in
from hdfsd.journal.quorum.channel import BuildRequest, JournalChannel
from hdfsd.journal.quorum.former_writer import FormerWriter
from hdfsd.journal.rules import seats
from hdfsd.journal.rules.failures import failure_of
from hdfsd.journal.rules.members import JournalSize, Membership, identity_in, newest, with_size
from hdfsd.journal.rules.voters import Voters, majority
from hdfsd.protocol.wire.messages import Message, qjournal

log = logging.getLogger(__name__)

Replies = Mapping[NodeId, asyncio.Future[Any]]
"""The pending replies to one request that was sent to all journals."""
_NAMESERVICE_FIELDS = frozenset(("nameServiceId", "nameserviceId"))
"""The two spellings of the nameservice field in requests. Most requests have the first, doRollback
has the second, and some have neither."""
_WITH_SIZE = (qjournal.FormatRequestProto, qjournal.NewEpochRequestProto)
_WITH_ERA = (qjournal.GetJournalStateResponseProto, qjournal.GetEditLogManifestResponseProto)

T = TypeVar("T")
LAST_RECORDS_MS = 1_000
"""How long a command waits for the remaining journals, one of which may know newer members."""
SEARCH_MS = 1_000
"""The pause between two look-ups of a shared name while a JournalNode is missing."""
IDLE_SEARCHES = 30
"""The factor by which that pause is longer while all JournalNodes are connected."""
REPEAT_MS, REPEAT_MS_MAX = 100, 1_000
"""The first and the longest pause before a request is sent again to a journal that has failed."""
LONG_WAIT_MS = 2_000
"""The time after which a wait for a majority is logged."""


class Repeatable(dict[NodeId, asyncio.Future[Any]]):
    """The replies to a request that a journal may safely get more than once."""

    def __init__(
        self,
        channels: Mapping[NodeId, JournalChannel],
        send: Callable[[JournalChannel], asyncio.Future[Any]],
    ) -> None:
        super().__init__({journal: send(channel) for journal, channel in channels.items()})
        self._channels = channels
        self._send = send
        self._repeated: dict[NodeId, asyncio.Future[Any]] = {}
        """The repeated requests in flight. A journal counts as failed until its request ends."""
        self._schedule: dict[NodeId, tuple[int, int]] = {}
        """When each failed journal is asked again, and the pause before that."""

    def recount(self, votes: Tally[Any], now_ms: int) -> None:
        """Withdraws the failure of each journal whose repeated request has ended, so that the
        caller counts the new outcome."""
        for journal, reply in list(self._repeated.items()):
            if reply.done():
                self[journal] = self._repeated.pop(journal)
                votes.forget_failure(journal)
                pause_ms = min(2 * self._schedule[journal][1], REPEAT_MS_MAX)
                self._schedule[journal] = now_ms + pause_ms, pause_ms

    def repeat(self, votes: Tally[Any], now_ms: int) -> tuple[Collection[asyncio.Future[Any]], int]:
        """Asks the failed journals again whose pause is over. Returns the repeated requests that
        have no outcome yet, and the time until the next one is due."""
        wait_ms = TICK_MS
        for journal in votes.failures:
            due_ms, _ = self._schedule.setdefault(journal, (now_ms + REPEAT_MS, REPEAT_MS))
            if due_ms > now_ms:
                wait_ms = min(wait_ms, due_ms - now_ms)
            elif journal not in self._repeated:
                self._repeated[journal] = self._send(self._channels[journal])
                self._repeated[journal].add_done_callback(_ignore_failure)
        return self._repeated.values(), wait_ms


class KnownMembers:
    """The highest membership record that a process has seen, and its last seating."""

    def __init__(self, timeout_ms: int = 0) -> None:
        """`timeout_ms` is how long a request without a majority waits for further records."""
        self.timeout_ms = timeout_ms
        self.record: Membership | None = None
        self.seating: seats.Seating | None = None
        """The JournalNodes that were last found behind a shared name."""
        self.changed = asyncio.Event()
        """An event that each higher record sets, and that its one listener clears."""

    def note(self, record: Membership) -> None:
        if newest(self.record, record) is not self.record:
            self.record = record
            self.changed.set()


class JournalChannels:
    """One channel for each JournalNode, used by a writer, a reader or both."""

    def __init__(
        self,
        addresses: Sequence[Address],
        journal_id: str,
        namespace: NamespaceInfo,
        *,
        network: Network,
        clock: Clock,
        dice: Dice,
        user: str,
        settings: QuorumSettings,
        nameservice_id: str | None = None,
        known: KnownMembers | None = None,
        names: JournalAddress | None = None,
    ) -> None:
        """Creates the channels, or raises ConfigError for a bad id. Only JournalNodes of this
        `namespace` are used (Q11). If `names` is resolved, `addresses` are shared names."""
        if not journal_id or "/" in journal_id or journal_id.startswith("."):
            raise ConfigError(f"bad journal id {journal_id!r}: write qjournal://HOSTS/<name>")
        if len(set(addresses)) != len(addresses) or not addresses:
            raise ConfigError(f"qjournal:// needs distinct JournalNodes, not {list(addresses)}")
        self._search = None
        if names is not None and names.is_resolved:
            answer_ms = min(seat_search.ANSWER_MS, settings.journal_state_ms)
            self._search = seat_search.SeatSearch(
                names, network, dice, user, answer_ms, self._own_storage
            )
        elif len(addresses) % 2 == 0:
            log.warning(
                "%d JournalNodes tolerate no more failures than %d: use an odd number",
                len(addresses),
                len(addresses) - 1,
            )
        self.namespace = namespace
        self.is_formatting = False
        """Whether a command asks in order to format, so that strangers are admitted too."""
        self.settings = settings
        self.clock = clock
        self.dice = dice
        self.known = known or KnownMembers()
        self.configured = tuple(addresses)
        self.former_writer: FormerWriter | None = None
        """The evidence about earlier writers that came with the promises of the epoch."""
        self.lineage = UNKNOWN
        """The lineage of the writer that uses the channels (Q9)."""
        self.keeps_lineage = True
        """Whether the writer adds a timeline. One that copies the edits of others adds none."""
        self.read_lineage = UNKNOWN
        """The lineage of the quorum that has answered the last read of edits or manifests."""
        self.is_pinned = False
        """Whether a writer uses the channels, so that only this writer may change the set."""
        self._following = 0
        self.journal_id = journal_id
        self._nameservice_id = nameservice_id
        self._opened: dict[Address, JournalChannel] = {}
        self._open = partial(
            JournalChannel,
            journal_id=journal_id,
            network=network,
            dice=dice,
            user=user,
            nameservice_id=nameservice_id,
            queue_bytes_max=settings.queue_bytes_max,
            write_ms=settings.write_ms,
            sizes=settings.sizes,
            storage=self._own_storage,
        )
        self._seating: seats.Seating | None = None
        self._searching: asyncio.Task[str] | None = None
        self._searched_ms = -math.inf
        nodes = self.configured
        if self._search is not None:
            # Until the seats are filled, every request fails.
            nodes = seats.padded(self._search.journal, (), USUAL_JOURNAL_SIZE)
        self.use(self.known.record or Membership(nodes))

    async def close(self) -> None:
        self._searched_ms = math.inf
        if self._searching is not None:
            self._searching.cancel()
            await asyncio.wait([self._searching])
        for channel in tuple(self._opened.values()):
            await channel.close()

    # The set of JournalNodes

    def _own_storage(self) -> StorageInfo | None:
        return None if self.is_formatting else self.namespace.storage

    def channel_to(self, address: Address) -> JournalChannel:
        if address not in self._opened:
            self._opened[address] = self._open(address)
            self._opened[address].on_record = self.known.note
            self._opened[address].on_identity = self._check_twin
            self._opened[address].lineage = lambda: self.lineage
        return self._opened[address]

    def use(self, record: Membership) -> None:
        """Sends further requests to the voters of this record."""
        self.membership = record
        self.by_journal = {c.journal: c for c in map(self.channel_to, record.voters)}
        self.voters = Voters(record.quorums)
        self.majority = majority(len(record.voters))
        self.copies_needed = len(record.voters) + 1 if record.is_joint else self.majority
        """The number of copies that prove unfinished edits; no number does in a joint state."""

    def begin_epoch(self, epoch: Epoch) -> None:
        """Sends further requests in this epoch. Only its writer may change the set from now on."""
        self.is_pinned = True
        for channel in self.by_journal.values():
            channel.begin_epoch(epoch)

    def leave_epoch(self) -> None:
        """Follows the changes that other writers make to the set again."""
        self.is_pinned = False

    @property
    def is_outdated(self) -> bool:
        if self.known.record is None:
            return self._has_new_seats and not self.is_pinned
        return self.known.record.rank > self.membership.rank

    async def following(self, read: Callable[[], Awaitable[T]]) -> T:
        """Repeats `read` until no answer has shown a higher record than the one in use (M6)."""
        while True:
            await self.find_seats()
            record = self.known.record
            if record is not None and self.is_outdated:
                if set(record.voters) != set(self.membership.voters):
                    if self.is_pinned:
                        raise QuorumLost("another writer has changed the JournalNodes", {})
                    log.info("the JournalNodes are now %s", record.describe())
                self.use(record)
            used = self.membership
            self._following += 1
            try:
                result = await read()
            except (QuorumLost, CorruptData, RemoteFault, LinkError):
                if not self.is_outdated and used is self.membership:
                    raise
            else:
                if not self.is_outdated and used is self.membership:
                    return result
            finally:
                self._following -= 1

    async def locate(self, timeout_ms: int) -> None:
        """Finds the current members. Raises QuorumLost."""

        async def ask() -> None:
            replies = self.read_all("isFormatted", qjournal.IsFormattedRequestProto(), timeout_ms)
            votes = await self.collect_majority(replies, timeout_ms)
            await self.collect_more(votes, replies, LAST_RECORDS_MS)
            votes.require("isFormatted", timeout_ms)

        await self.following(ask)

    # JournalNodes that share a name

    @property
    def has_seats(self) -> bool:
        """Whether the JournalNodes are those behind a shared name, and not stored members."""
        return (
            self._search is not None and self.known.record is None and not self.membership.version
        )

    @property
    def _has_new_seats(self) -> bool:
        return self.has_seats and self.known.seating is not self._seating

    async def find_seats(self) -> None:
        """Fills the seats if the JournalNodes share a name. Only the first search of a process is
        awaited. Raises QuorumLost if the number of JournalNodes is not certain (N2)."""
        if self.has_seats and self.known.seating is None:
            await asyncio.wait([search := self._start_search()])
            if doubt := "the connections were closed" if search.cancelled() else search.result():
                name = str(self.configured[0])
                raise QuorumLost("the search for the JournalNodes", {name: doubt})
        if not self.is_pinned:
            self.take_new_seats()

    def take_new_seats(self) -> bool:
        """Switches to the newest seating, and returns whether that is a change. A writer calls this
        only between two segments."""
        if not self._has_new_seats:
            return False
        former, self._seating = list(self.by_journal.values()), self.known.seating
        assert self._seating is not None
        self.use(Membership(self._seating.nodes))
        for channel in self.by_journal.values():
            channel.size = JournalSize(len(self._seating.nodes))
            if self.is_pinned and channel not in former:
                channel.continue_epoch(former)
        return True

    def _search_soon(self) -> None:
        """Looks for JournalNodes with new addresses in the background, unless it is too early."""
        if self._seating is None or not self.has_seats:
            return
        pause_ms = min(SEARCH_MS, self.settings.write_ms)
        if all(channel.is_connected and not channel.twin for channel in self.by_journal.values()):
            pause_ms *= IDLE_SEARCHES
        if self.clock.now_ms() - self._searched_ms >= pause_ms:
            self._start_search()

    def _start_search(self) -> asyncio.Task[str]:
        if self._searching is None or self._searching.done():
            self._searching = asyncio.ensure_future(self._run_search())
            self._searching.add_done_callback(_ignore_failure)
        return self._searching

    async def _run_search(self) -> str:
        """Runs a search and stores its result in `known`. Returns `Seating.doubt`."""
        assert self._search is not None
        try:
            found = await self._search.run(self.known.seating)
        finally:
            self._searched_ms = max(self._searched_ms, self.clock.now_ms())
        if found.record is not None:
            self.known.note(found.record)
            return ""
        former = self.known.seating
        if not found.doubt and (former is None or found.improves(former)):
            log.info("the JournalNodes are %s", Membership(found.nodes).describe())
            self.known.seating = found
        return found.doubt

    def successor_of(self, channel: JournalChannel) -> JournalChannel:
        """Returns the channel to the new address that will replace `channel` in the next seating,
        or `channel` itself if there is none."""
        self._search_soon()
        found = self.known.seating
        if found is None or not self._has_new_seats or channel.address in found.nodes:
            return channel
        new = (node for node in found.formatted if node not in self.membership.members)
        return self.channel_to(next(new, channel.address))

    # Two addresses of one JournalNode

    def _check_twin(self, channel: JournalChannel) -> None:
        """Stops using a channel while another one is connected to the same JournalNode, because
        their requests would disturb each other."""
        twin = ""
        for other in self.by_journal.values() if channel.journal in self.by_journal else ():
            is_used = other is not channel and not other.twin and other.is_connected
            if is_used and other.identity == channel.identity:
                twin = f"it is the same JournalNode as {other.journal}"
        if twin and not channel.twin:
            log.warning("%s does not count: %s", channel.journal, twin)
        channel.twin = twin

    def _twin_in(self, votes: Tally[Any], journal: NodeId, answer: Any) -> NodeId | None:
        """Returns the journal under whose name the same JournalNode has voted already (N3)."""

        def identity(name: NodeId, answer: Any) -> str:
            if (channel := self.by_journal.get(name)) is None:
                return ""
            return (isinstance(answer, Message) and identity_in(answer)) or channel.identity

        if own := identity(journal, answer):
            for name, counted in votes.answers.items():
                if identity(name, counted) == own:
                    return name
        return None

    # Requests

    def for_journal(self, request: Any) -> Any:
        """Fills in the fields that name the journal, and returns the request."""
        request.jid.identifier = self.journal_id
        if self._nameservice_id is not None:
            for field in _NAMESERVICE_FIELDS.intersection(request.DESCRIPTOR.fields_by_name):
                setattr(request, field, self._nameservice_id)
        if isinstance(request, _WITH_SIZE) and not self.membership.version:
            size = len(self.membership.members)
            with_size(request, JournalSize(size) if self.has_seats else JournalSize(declared=size))
        return request

    def read_all(self, method: str, request: Any, timeout_ms: int) -> Replies:
        """Sends a request that needs no epoch to every journal."""
        self.for_journal(request)
        self._search_soon()
        return Repeatable(
            self.by_journal,
            lambda channel: asyncio.ensure_future(channel.read(method, request, timeout_ms)),
        )

    def request_all(self, method: str, build: BuildRequest, timeout_ms: int) -> Replies:
        """Queues a writer's request for every journal."""
        return Repeatable(self.by_journal, lambda one: one.request(method, build, timeout_ms))

    def heartbeats(self, timeout_ms: int) -> Replies:
        return self.request_all(
            "heartbeat", lambda info: qjournal.HeartbeatRequestProto(reqInfo=info), timeout_ms
        )

    def notify_others(
        self, left_out: Container[NodeId], method: str, build: BuildRequest, timeout_ms: int
    ) -> None:
        """Queues a writer's request whose outcome does not matter."""
        for journal, channel in self.by_journal.items():
            if journal not in left_out:
                channel.request(method, build, timeout_ms).add_done_callback(_ignore_failure)

    async def journal_state(
        self, channel: JournalChannel, timeout_ms: int
    ) -> qjournal.GetJournalStateResponseProto:
        """Asks one journal for its state. Raises RemoteFault or LinkError."""
        request = self.for_journal(qjournal.GetJournalStateRequestProto())
        state: qjournal.GetJournalStateResponseProto = await channel.read(
            "getJournalState", request, timeout_ms
        )
        return state

    # Replies

    async def wait_for_majority(
        self, what: str, replies: Replies, timeout_ms: int
    ) -> Mapping[NodeId, Any]:
        """Returns the replies of a majority. Raises QuorumLost with `what` and all reasons."""
        votes = await self.collect_majority(replies, timeout_ms, what=what)
        return votes.require(what, timeout_ms)

    async def collect_majority(
        self,
        replies: Replies,
        timeout_ms: int,
        *,
        what: str = "",
        gives_up: Callable[[Tally[Any]], bool] = lambda votes: False,
        unless: asyncio.Future[Any] | None = None,
        may_heal: Callable[[Tally[Any]], bool] = lambda votes: False,
    ) -> Tally[Any]:
        """Counts replies until a quorum of the membership has answered or no longer can, until
        `gives_up` returns true, or until `unless` is done. If the request has a name `what`, a long
        wait is logged. While `may_heal` returns true, the count goes on even if a majority has
        failed."""
        late_ms = self.clock.now_ms() + LONG_WAIT_MS
        log_at_ms = late_ms if what else None

        def is_over(votes: Tally[Any]) -> bool:
            nonlocal log_at_ms
            if votes.verdict is VoteResult.WON or gives_up(votes):
                return True
            if votes.verdict is VoteResult.LOST and not may_heal(votes):
                return True
            if self._has_new_seats and self.clock.now_ms() >= late_ms:
                return True  # A new writer can use the JournalNode that has moved (Q7).
            if log_at_ms is not None and self.clock.now_ms() >= log_at_ms:
                log_at_ms = None
                log.warning("still waiting: %s", QuorumLost(what, votes.reasons("no answer yet")))
            return False

        votes = _tally_of(replies, self.majority, self.voters.groups)
        await self.collect_more(votes, replies, timeout_ms, is_over, unless, outlasts_failures=True)
        if votes.verdict is VoteResult.LOST and self._following and self.known.timeout_ms:
            await self.collect_more(votes, replies, self.known.timeout_ms)
        return votes

    async def collect(
        self,
        replies: Replies,
        timeout_ms: int,
        needed: int | None = None,
        until: Callable[[Tally[Any]], bool] | None = None,
        groups: Sequence[Collection[str]] = (),
    ) -> Tally[Any]:
        """Counts replies until `needed` have arrived (None: all) or can no longer arrive, until
        `until` returns true, or until the time is up."""
        votes = _tally_of(replies, len(replies) if needed is None else needed, groups)
        if until is None and needed is not None:
            until = is_decided
        await self.collect_more(votes, replies, timeout_ms, until)
        return votes

    async def collect_more(
        self,
        votes: Tally[Any],
        replies: Replies,
        timeout_ms: int,
        until: Callable[[Tally[Any]], bool] | None = None,
        unless: asyncio.Future[Any] | None = None,
        *,
        outlasts_failures: bool = False,
    ) -> None:
        """Adds later replies to `votes`. While it waits for `until`, it sends a Repeatable request
        again to the journals that have failed; with `outlasts_failures` even if none is silent."""
        deadline = Deadline(self.clock.now_ms(), timeout_ms)
        repeatable = replies if until is not None and isinstance(replies, Repeatable) else None
        while True:
            if repeatable is not None:
                repeatable.recount(votes, self.clock.now_ms())
            self._count_done(votes, replies)
            if (until and until(votes)) or (unless and unless.done()):
                return
            if votes.complete and not (repeatable and outlasts_failures and votes.failures):
                return
            if self._following and not self.is_pinned and self.is_outdated:
                return
            self._search_soon()
            wait_ms = deadline.check(self.clock.now_ms())
            if wait_ms == 0:
                return
            pending = [
                future for future in (*replies.values(), unless) if future and not future.done()
            ]
            if repeatable is not None:
                repeated, due_ms = repeatable.repeat(votes, self.clock.now_ms())
                pending, wait_ms = [*pending, *repeated], min(wait_ms, due_ms)
            await asyncio.wait(
                pending or [asyncio.Future()],
                timeout=min(wait_ms, TICK_MS) / 1000,
                return_when=asyncio.FIRST_COMPLETED,
            )

    def _count_done(self, votes: Tally[Any], replies: Replies) -> None:
        for journal, future in replies.items():
            if not future.done() or votes.has_result(journal):
                continue
            error = None if future.cancelled() else future.exception()
            if isinstance(error, InvariantBroken):
                raise error
            if error is not None or future.cancelled():
                votes.fail(journal, failure_of(error))
            elif twin := self._twin_in(votes, journal, future.result()):
                votes.fail(journal, f"it is the same JournalNode as {twin}")
            else:
                answer = future.result()
                era = eras.era_in(answer) if isinstance(answer, _WITH_ERA) else None
                is_voter = journal in self.by_journal and isinstance(answer, Message)
                votes.answer(journal, answer, era, lineage_in(answer) if is_voter else UNKNOWN)

    def note_read(self, votes: Tally[Any]) -> None:
        lineage, is_complete = votes.lineage()
        self.read_lineage = lineage if is_complete else UNKNOWN


def _tally_of(replies: Replies, needed: int, groups: Sequence[Collection[str]]) -> Tally[Any]:
    for future in replies.values():
        # This must happen before the first await: the caller may be cancelled while waiting.
        future.add_done_callback(_ignore_failure)
    return Tally(list(replies), needed, groups)


def is_decided(votes: Tally[Any]) -> bool:
    return votes.verdict is not VoteResult.PENDING


def _ignore_failure(future: asyncio.Future[Any]) -> None:
    # Replies may arrive after the decision; asyncio logs exceptions that were never retrieved.
    if not future.cancelled():
        future.exception()
