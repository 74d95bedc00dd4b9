"""Driver. Waits for the replies to a request, and counts them in a `contact.tally.Tally`.

While a request waits for a silent JournalNode, those that have failed are asked again, because one
of them may be back long before the silent one (Q7).
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Collection, Mapping, Sequence
from typing import Any

from hdfsd.base.deadlines import TICK_MS, Deadline
from hdfsd.base.errors import (
    InvariantBroken,
    QuorumLost,
)
from hdfsd.base.futures import ignore_failure
from hdfsd.base.ids import NodeId
from hdfsd.base.ports.clock import Clock
from hdfsd.journal.contact.tally import Tally, VoteResult
from hdfsd.journal.history import eras
from hdfsd.journal.history.lineage import UNKNOWN, lineage_in
from hdfsd.journal.quorum.channel_parts.node_set import KnownMembers, NodeSet
from hdfsd.journal.quorum.channel_parts.requests import Repeatable, Replies
from hdfsd.journal.quorum.channel_parts.seat_finder import SeatFinder
from hdfsd.journal.quorum.channel_parts.twins import Twins
from hdfsd.journal.rules.failures import failure_of
from hdfsd.protocol.wire.messages import Message, qjournal

log = logging.getLogger(__name__)

_WITH_ERA = (qjournal.GetJournalStateResponseProto, qjournal.GetEditLogManifestResponseProto)
LONG_WAIT_MS = 2_000
"""The time after which a wait for a majority is logged."""


class ReplyCounter:
    def __init__(
        self, nodes: NodeSet, known: KnownMembers, finder: SeatFinder, twins: Twins, clock: Clock
    ) -> None:
        self._nodes = nodes
        self._known = known
        self._finder = finder
        self._twins = twins
        self._clock = clock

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
        late_ms = self._clock.now_ms() + LONG_WAIT_MS
        log_at_ms = late_ms if what else None

        def is_over(votes: Tally[Any]) -> bool:
            nonlocal log_at_ms
            if votes.verdict is VoteResult.WON or gives_up(votes):
                return True
            if votes.verdict is VoteResult.LOST and not may_heal(votes):
                return True
            if self._nodes.has_new_seats and self._clock.now_ms() >= late_ms:
                return True  # A new writer can use the JournalNode that has moved (Q7).
            if log_at_ms is not None and self._clock.now_ms() >= log_at_ms:
                log_at_ms = None
                log.warning("still waiting: %s", QuorumLost(what, votes.reasons("no answer yet")))
            return False

        votes = _tally_of(replies, self._nodes.majority, self._nodes.voters.groups)
        await self.collect_more(votes, replies, timeout_ms, is_over, unless, outlasts_failures=True)
        if votes.verdict is VoteResult.LOST and self._nodes.followers and self._known.timeout_ms:
            await self.collect_more(votes, replies, self._known.timeout_ms)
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
        deadline = Deadline(self._clock.now_ms(), timeout_ms)
        repeatable = replies if until is not None and isinstance(replies, Repeatable) else None
        while True:
            if repeatable is not None:
                repeatable.recount(votes, self._clock.now_ms())
            self._count_done(votes, replies)
            if (until and until(votes)) or (unless and unless.done()):
                return
            if votes.complete and not (repeatable and outlasts_failures and votes.failures):
                return
            if self._nodes.followers and not self._nodes.is_pinned and self._nodes.is_outdated:
                return
            self._finder.search_soon()
            wait_ms = deadline.check(self._clock.now_ms())
            if wait_ms == 0:
                return
            pending = [
                future for future in (*replies.values(), unless) if future and not future.done()
            ]
            if repeatable is not None:
                repeated, due_ms = repeatable.repeat(votes, self._clock.now_ms())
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
            elif twin := self._twins.earlier_voter(votes, journal, future.result()):
                votes.fail(journal, f"it is the same JournalNode as {twin}")
            else:
                answer = future.result()
                era = eras.era_in(answer) if isinstance(answer, _WITH_ERA) else None
                is_voter = journal in self._nodes.by_journal and isinstance(answer, Message)
                votes.answer(journal, answer, era, lineage_in(answer) if is_voter else UNKNOWN)


def _tally_of(replies: Replies, needed: int, groups: Sequence[Collection[str]]) -> Tally[Any]:
    for future in replies.values():
        # This must happen before the first await: the caller may be cancelled while waiting.
        future.add_done_callback(ignore_failure)
    return Tally(list(replies), needed, groups)


def is_decided(votes: Tally[Any]) -> bool:
    return votes.verdict is not VoteResult.PENDING
