"""Driver. The connections of a writer or a reader to all JournalNodes of a quorum.

`JournalChannels` holds the settings and joins five objects of `channel_parts`, each with one job:

- `nodes` knows which JournalNodes are in use, and has one channel to each;
- `seats` searches for the JournalNodes behind a shared name;
- `twins` notices two addresses of one JournalNode;
- `requests` sends a request to all JournalNodes;
- `counter` waits until enough of them have replied.
"""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Callable, Sequence
from functools import partial
from typing import Any

from hdfsd.base.config.nameservices import USUAL_JOURNAL_SIZE, JournalAddress
from hdfsd.base.config.settings.namenode import QuorumSettings
from hdfsd.base.errors import (
    ConfigError,
    CorruptData,
    LinkError,
    QuorumLost,
    RemoteFault,
)
from hdfsd.base.ids import Address, NamespaceInfo, StorageInfo
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.network import Network
from hdfsd.base.ports.randomness import Dice
from hdfsd.journal.contact import seat_search
from hdfsd.journal.contact.tally import Tally
from hdfsd.journal.history.lineage import UNKNOWN
from hdfsd.journal.quorum.channel import JournalChannel
from hdfsd.journal.quorum.channel_parts.node_set import KnownMembers, NodeSet
from hdfsd.journal.quorum.channel_parts.reply_counter import ReplyCounter
from hdfsd.journal.quorum.channel_parts.requests import Requests
from hdfsd.journal.quorum.channel_parts.seat_finder import SeatFinder
from hdfsd.journal.quorum.channel_parts.twins import Twins
from hdfsd.journal.quorum.former_writer import FormerWriter
from hdfsd.journal.rules import seats
from hdfsd.journal.rules.members import Membership
from hdfsd.protocol.wire.messages import qjournal

log = logging.getLogger(__name__)

LAST_RECORDS_MS = 1_000
"""How long a command waits for the remaining journals, one of which may know newer members."""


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
        `namespace` are used (Q11). If `names.is_resolved`, each of `addresses` is a name that
        several JournalNodes share."""
        if not journal_id or "/" in journal_id or journal_id.startswith("."):
            raise ConfigError(f"bad journal id {journal_id!r}: write qjournal://HOSTS/<name>")
        if len(set(addresses)) != len(addresses) or not addresses:
            raise ConfigError(f"qjournal:// needs distinct JournalNodes, not {list(addresses)}")
        search = None
        if names is not None and names.is_resolved:
            answer_ms = min(seat_search.ANSWER_MS, settings.journal_state_ms)
            search = seat_search.SeatSearch(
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
        """Whether the JournalNodes are about to be formatted, so that any namespace is accepted."""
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
        """Whether the writer adds its own timeline to the lineage. A command that only fills the
        journal with existing edits adds none."""
        self.read_lineage = UNKNOWN
        """The lineage of the quorum that has answered the last read of edits or manifests."""
        self.journal_id = journal_id
        self._new_channel = partial(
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
        first = self.configured
        if search is not None:
            # Until the seats are filled, every request fails.
            first = seats.padded(search.journal, (), USUAL_JOURNAL_SIZE)
        self.twins: Twins = Twins(lambda: self.nodes.by_journal)
        self.nodes = NodeSet(
            Membership(first), self.known, self._open_channel, shares_name=search is not None
        )
        self.seats = SeatFinder(
            str(addresses[0]), search, self.nodes, self.known, clock, settings.write_ms
        )
        self.requests = Requests(journal_id, nameservice_id, self.nodes, self.seats)
        self.counter = ReplyCounter(self.nodes, self.known, self.seats, self.twins, clock)

    async def close(self) -> None:
        await self.seats.close()
        await self.nodes.close()

    def _own_storage(self) -> StorageInfo | None:
        return None if self.is_formatting else self.namespace.storage

    def _open_channel(self, address: Address) -> JournalChannel:
        channel = self._new_channel(address)
        channel.on_record = self.known.note
        channel.on_identity = self.twins.check
        channel.lineage = lambda: self.lineage
        return channel

    async def following[T](self, read: Callable[[], Awaitable[T]]) -> T:
        """Returns the result of `read` from the current JournalNodes. If an answer reveals a newer
        membership record than the one in use, switches to it and calls `read` again (M6)."""
        while True:
            await self.seats.find()
            record = self.known.record
            if record is not None and self.nodes.is_outdated:
                if set(record.voters) != set(self.nodes.membership.voters):
                    if self.nodes.is_pinned:
                        raise QuorumLost("another writer has changed the JournalNodes", {})
                    log.info("the JournalNodes are now %s", record.describe())
                self.nodes.use(record)
            used = self.nodes.membership
            self.nodes.followers += 1
            try:
                result = await read()
            except QuorumLost, CorruptData, RemoteFault, LinkError:
                if not self.nodes.is_outdated and used is self.nodes.membership:
                    raise
            else:
                if not self.nodes.is_outdated and used is self.nodes.membership:
                    return result
            finally:
                self.nodes.followers -= 1

    async def locate(self, timeout_ms: int) -> None:
        """Finds the current members. Raises QuorumLost."""

        async def ask() -> None:
            replies = self.requests.read_all(
                "isFormatted", qjournal.IsFormattedRequestProto(), timeout_ms
            )
            votes = await self.counter.collect_majority(replies, timeout_ms)
            await self.counter.collect_more(votes, replies, LAST_RECORDS_MS)
            votes.require("isFormatted", timeout_ms)

        await self.following(ask)

    def note_read(self, votes: Tally[Any]) -> None:
        lineage, is_complete = votes.lineage()
        self.read_lineage = lineage if is_complete else UNKNOWN
