"""Driver. Keeps track of the JournalNodes behind a shared name, whose addresses may change.

`rules.seats` explains seats, and `contact.seat_search` runs one search. This module decides when to
search. If the site file lists the JournalNodes, it does nothing.
"""

from __future__ import annotations

import asyncio
import logging
import math

from hdfsd.base.errors import (
    QuorumLost,
)
from hdfsd.base.futures import ignore_failure
from hdfsd.base.ports.clock import Clock
from hdfsd.journal.contact import seat_search
from hdfsd.journal.quorum.channel import JournalChannel
from hdfsd.journal.quorum.channel_parts.node_set import KnownMembers, NodeSet
from hdfsd.journal.rules.members import Membership

log = logging.getLogger(__name__)

SEARCH_MS = 1_000
"""The pause between two look-ups of a shared name while a JournalNode is missing."""
IDLE_SEARCHES = 30
"""The factor by which that pause is longer while all JournalNodes are connected."""


class SeatFinder:
    """The searches for the JournalNodes behind `name`, of which one runs at a time."""

    def __init__(
        self,
        name: str,
        search: seat_search.SeatSearch | None,
        nodes: NodeSet,
        known: KnownMembers,
        clock: Clock,
        write_ms: int,
    ) -> None:
        self._name = name
        self._search = search
        self._nodes = nodes
        self._known = known
        self._clock = clock
        self._pause_ms = min(SEARCH_MS, write_ms)
        self._searching: asyncio.Task[str] | None = None
        self._searched_ms = -math.inf

    async def close(self) -> None:
        self._searched_ms = math.inf
        if self._searching is not None:
            self._searching.cancel()
            await asyncio.wait([self._searching])

    async def find(self) -> None:
        """Finds the JournalNodes behind a shared name, and starts to use them unless a writer is
        active. This waits only until the process has found them once. Raises QuorumLost if their
        number is not certain (N2)."""
        if self._nodes.has_seats and self._known.seating is None:
            await asyncio.wait([search := self._start_search()])
            if doubt := "the connections were closed" if search.cancelled() else search.result():
                name = self._name
                raise QuorumLost("the search for the JournalNodes", {name: doubt})
        if not self._nodes.is_pinned:
            self._nodes.take_new_seats()

    def search_soon(self) -> None:
        """Looks for JournalNodes with new addresses in the background, unless it is too early."""
        if self._nodes.seating is None or not self._nodes.has_seats:
            return
        pause_ms = self._pause_ms
        channels = self._nodes.by_journal.values()
        if all(channel.is_connected and not channel.twin for channel in channels):
            pause_ms *= IDLE_SEARCHES
        if self._clock.now_ms() - self._searched_ms >= pause_ms:
            self._start_search()

    def _start_search(self) -> asyncio.Task[str]:
        if self._searching is None or self._searching.done():
            self._searching = asyncio.ensure_future(self._run_search())
            self._searching.add_done_callback(ignore_failure)
        return self._searching

    async def _run_search(self) -> str:
        """Runs a search and stores its result in `known`. Returns `Seating.doubt`."""
        assert self._search is not None
        try:
            found = await self._search.run(self._known.seating)
        finally:
            self._searched_ms = max(self._searched_ms, self._clock.now_ms())
        if found.record is not None:
            self._known.note(found.record)
            return ""
        former = self._known.seating
        if not found.doubt and (former is None or found.improves(former)):
            log.info("the JournalNodes are %s", Membership(found.nodes).describe())
            self._known.seating = found
        return found.doubt

    def successor_of(self, channel: JournalChannel) -> JournalChannel:
        """Returns the channel to the new address that will replace `channel` in the next seating,
        or `channel` itself if there is none."""
        self.search_soon()
        found = self._known.seating
        if found is None or not self._nodes.has_new_seats or channel.address in found.nodes:
            return channel
        new = (node for node in found.formatted if node not in self._nodes.membership.members)
        return self._nodes.channel_to(next(new, channel.address))
