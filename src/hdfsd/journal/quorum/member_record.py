"""Driver. Stores a writer's membership records on the JournalNodes. Enforces M3 and M4.

JournalNodes that have left can't serve an outdated writer. Before a writer leaves a set, the record
`joint` is on a majority of that set (M3, M4). Every later majority of the set contains a
JournalNode with this record or a higher one, which refuses a writer that knows only a lower record
(M1, M2). A writer that knows `joint` also needs a majority of the target set, so its quorums
overlap with those of every writer that uses only the target set.

A record that has reached only a minority never takes effect later. A writer may die when `joint` is
on a minority, and its successor may not see that record. The successor stores `copying` in its
higher epoch before it writes (M3), which outranks the record that it has missed. So a takeover
finishes a change only if nothing was written since the target set was complete.
"""

from __future__ import annotations

import asyncio
import logging
from contextlib import suppress
from typing import Any

from hdfsd.base.errors import NoSuchMethod
from hdfsd.base.futures import ignore_failure
from hdfsd.base.ids import Epoch
from hdfsd.journal.quorum.channel import JournalChannel
from hdfsd.journal.quorum.channel_parts.requests import Repeatable
from hdfsd.journal.quorum.channels import JournalChannels
from hdfsd.journal.rules.members import Membership, attach
from hdfsd.protocol.wire.messages import qjournal

log = logging.getLogger(__name__)


class MemberRecord:
    """The record under which one writer works. The writer must stop if a method fails."""

    def __init__(self, channels: JournalChannels) -> None:
        self._channels = channels
        self.current = channels.nodes.membership
        self.is_settled = True
        """Whether `current` is known to be on a quorum."""
        self.farewells: dict[Any, asyncio.Future[Any]] = {}
        """The pending replies of the JournalNodes that have just left the set. They get the new
        record too, so that they can direct outdated NameNodes to the members."""
        self._informed: dict[JournalChannel, Membership] = {}

    async def take_over(self, epoch: Epoch) -> None:
        """Stores the record that the takeover has found, and finishes a joint change."""
        self.current = self._channels.nodes.membership.in_epoch(epoch)
        if self.current.version:
            await self.store(self.current)
        if self.current.is_joint:
            await self.store(self.current.ended())

    async def switch(self) -> None:
        """Makes the target set the members. No segment may be open."""
        await self.store(self.current.joint())
        await self.store(self.current.ended())

    async def store(self, record: Membership) -> None:
        """Returns when a quorum of the record has stored it. Raises QuorumLost."""
        assert self.is_settled, "the previous record is not on a quorum"
        channels, former = self._channels, self.current
        self.current, self.is_settled = record, False
        channels.nodes.use(record)
        replies = Repeatable(channels.nodes.by_journal, self._send)
        await channels.counter.wait_for_majority(
            "storeMembership", replies, channels.settings.write_ms
        )
        self.is_settled = True
        channels.known.note(record)
        log.info("the JournalNodes are %s (version %d)", record.describe(), record.version)
        if not record.target:
            left = [node for node in former.members + former.joining if node not in record.members]
            self.farewells = {node: self._send(channels.nodes.channel_to(node)) for node in left}

    def remind(self) -> None:
        """Sends the record to the members that have missed it."""
        if self.current.version:
            for channel in self._channels.nodes.by_journal.values():
                if self._informed.get(channel) is not self.current:
                    self._send(channel)

    def _send(self, channel: JournalChannel) -> asyncio.Future[None]:
        record, details = self.current, {"name": channel.journal}
        if channel.epoch != record.epoch:
            channel.begin_epoch(Epoch(record.epoch))
        reply = channel.request(
            "storeMembership",
            lambda info: attach(qjournal.HeartbeatRequestProto(reqInfo=info), record, details),
            self._channels.settings.write_ms,
        )

        async def stored() -> None:
            # Hadoop's JournalNode stores no record, and may take part unless a change is under way.
            with suppress(*(() if record.target else (NoSuchMethod,))):
                await reply
            self._informed[channel] = record

        task = asyncio.ensure_future(stored())
        task.add_done_callback(ignore_failure)
        return task
