"""Driver. Keeps a JournalNode that has two addresses from counting twice. Enforces N3.

Two channels are twins if their answers carry the same identity.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping
from typing import Any

from hdfsd.base.ids import NodeId
from hdfsd.journal.contact.tally import Tally
from hdfsd.journal.quorum.channel import JournalChannel
from hdfsd.journal.rules.members import identity_in
from hdfsd.protocol.wire.messages import Message

log = logging.getLogger(__name__)


class Twins:
    def __init__(self, channels: Callable[[], Mapping[NodeId, JournalChannel]]) -> None:
        """`channels` returns the channels that are in use."""
        self._channels = channels

    def check(self, channel: JournalChannel) -> None:
        """Stops using a channel while another one is connected to the same JournalNode, because
        their requests would disturb each other."""
        twin, used = "", self._channels()
        for other in used.values() if channel.journal in used else ():
            is_used = other is not channel and not other.twin and other.is_connected
            if is_used and other.identity == channel.identity:
                twin = f"it is the same JournalNode as {other.journal}"
        if twin and not channel.twin:
            log.warning("%s does not count: %s", channel.journal, twin)
        channel.twin = twin

    def earlier_voter(self, votes: Tally[Any], journal: NodeId, answer: Any) -> NodeId | None:
        """Returns the journal under whose name the same JournalNode has voted already (N3)."""

        def identity(name: NodeId, answer: Any) -> str:
            if (channel := self._channels().get(name)) is None:
                return ""
            return (isinstance(answer, Message) and identity_in(answer)) or channel.identity

        if own := identity(journal, answer):
            for name, counted in votes.answers.items():
                if identity(name, counted) == own:
                    return name
        return None
