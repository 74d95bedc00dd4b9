"""Driver. The set of JournalNodes to which requests go, with one channel for each.

The set comes from the site file, from the addresses behind a shared name (`rules.seats`), or from a
membership record that the JournalNodes have stored (`rules.members`). A record takes precedence.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable

from hdfsd.base.ids import Address, Epoch
from hdfsd.journal.quorum.channel import JournalChannel
from hdfsd.journal.rules import seats
from hdfsd.journal.rules.members import JournalSize, Membership, newest
from hdfsd.journal.rules.voters import Voters, majority


class KnownMembers:
    """The newest facts that a process has about the set of JournalNodes. All of its channels share
    one instance."""

    def __init__(self, timeout_ms: int = 0) -> None:
        """`timeout_ms` is how long a read that has found no majority waits for the remaining
        answers, one of which may name newer members."""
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


class NodeSet:
    """The JournalNodes that are in use. They may lag behind those that the process knows of."""

    def __init__(
        self,
        first: Membership,
        known: KnownMembers,
        open_channel: Callable[[Address], JournalChannel],
        *,
        shares_name: bool,
    ) -> None:
        """Begins with the record in `known`, or with `first` if the process knows none."""
        self.is_pinned = False
        """Whether a writer uses the channels, so that only this writer may change the set."""
        self.followers = 0
        """The number of running reads that start again if the set turns out to be outdated."""
        self.seating: seats.Seating | None = None
        """The seating that is in use, if the JournalNodes share a name."""
        self._known = known
        self._open_channel = open_channel
        self._shares_name = shares_name
        self._opened: dict[Address, JournalChannel] = {}
        self.use(known.record or first)

    async def close(self) -> None:
        for channel in tuple(self._opened.values()):
            await channel.close()

    def channel_to(self, address: Address) -> JournalChannel:
        if address not in self._opened:
            self._opened[address] = self._open_channel(address)
        return self._opened[address]

    def use(self, record: Membership) -> None:
        """Sends further requests to the voters of this record."""
        self.membership = record
        self.by_journal = {c.journal: c for c in map(self.channel_to, record.voters)}
        self.voters = Voters(record.quorums)
        self.majority = majority(len(record.voters))
        self.copies_needed = len(record.voters) + 1 if record.is_joint else self.majority
        """How many equal copies prove that the edits of an unfinished segment are durable. While
        the membership is joint, this exceeds the number of JournalNodes, so none are read."""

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
        if self._known.record is None:
            return self.has_new_seats and not self.is_pinned
        return self._known.record.rank > self.membership.rank

    @property
    def has_seats(self) -> bool:
        """Whether the JournalNodes are those behind a shared name, and not stored members."""
        return self._shares_name and self._known.record is None and not self.membership.version

    @property
    def has_new_seats(self) -> bool:
        return self.has_seats and self._known.seating is not self.seating

    def take_new_seats(self) -> bool:
        """Switches to the newest seating, and returns whether that is a change. A writer calls this
        only between two segments."""
        if not self.has_new_seats:
            return False
        former, self.seating = list(self.by_journal.values()), self._known.seating
        assert self.seating is not None
        self.use(Membership(self.seating.nodes))
        for channel in self.by_journal.values():
            channel.size = JournalSize(len(self.seating.nodes))
            if self.is_pinned and channel not in former:
                channel.continue_epoch(former)
        return True
