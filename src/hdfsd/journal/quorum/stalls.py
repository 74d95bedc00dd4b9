"""Driver. Ends a writer's wait for silent JournalNodes if a new epoch could do without them (Q7).

A JournalNode that has missed one request often can't carry out the next ones of that epoch, so a
request may wait for a silent JournalNode although a quorum is running. Takeovers and writers watch
their requests for that. Once a request is late, all voters are probed. The request has stalled if
the voters that a new epoch could use are a quorum.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping, Set
from dataclasses import dataclass
from typing import Any

from hdfsd.base.errors import HdfsdError
from hdfsd.base.ids import NodeId
from hdfsd.journal.contact.tally import Progress, Tally
from hdfsd.journal.quorum.channel import JournalChannel
from hdfsd.journal.quorum.channel_parts.requests import Replies
from hdfsd.journal.quorum.channels import JournalChannels
from hdfsd.journal.rules.failures import Refused, Stalled, failure_of

RETRY_S = 0.1
"""The pause before an unreachable journal or quorum is tried again."""

Outcomes = tuple[Set[NodeId], Mapping[NodeId, str]]
"""The journals that have carried out a request, and the errors of those that have failed."""


@dataclass(frozen=True)
class StallWatch:
    """The watch over one request, whose name is `what`. The request is late after `stall_ms`; if
    that is None, it is never late."""

    channels: JournalChannels
    what: str
    stall_ms: int | None
    usable_in_new_epoch: Callable[[Progress], Set[NodeId]]

    async def require_quorum(
        self,
        replies: Replies,
        timeout_ms: int,
        gives_up: Callable[[], bool] = lambda: False,
        may_heal: Callable[[Tally[Any]], bool] = lambda votes: False,
    ) -> Tally[Any]:
        """Returns the replies of a quorum. Raises QuorumLost, which may be Stalled."""
        watch = asyncio.ensure_future(self.until_stalled(lambda: _outcomes(replies), timeout_ms))
        try:
            votes = await self.channels.counter.collect_majority(
                replies,
                timeout_ms,
                what=self.what,
                gives_up=lambda _: gives_up(),
                unless=watch,
                may_heal=may_heal,
            )
            if watch.done() and not votes.is_won_without(()):
                raise watch.result()
        finally:
            watch.cancel()
        votes.require(self.what, timeout_ms)
        return votes

    async def until_stalled(
        self, outcomes: Callable[[], Outcomes], timeout_ms: int, waited_ms: int = 0
    ) -> Stalled:
        """Waits until the request has stalled, and returns the error to raise. If it never stalls,
        this waits until the caller cancels it."""
        if self.stall_ms is None or self.stall_ms >= timeout_ms:
            return await asyncio.Future[Stalled]()
        channels, answer_ms = self.channels, self.stall_ms // 2
        await asyncio.sleep(max(answer_ms - waited_ms, 0) / 1000)
        alive_until_ms: dict[NodeId, int] = {}
        probes = [
            asyncio.ensure_future(self._probe(channel, answer_ms, alive_until_ms))
            for channel in channels.nodes.by_journal.values()
        ]
        try:
            await asyncio.sleep(answer_ms / 1000)
            while True:
                now_ms = channels.clock.now_ms()
                progress = Progress(
                    *outcomes(), {j for j, ms in alive_until_ms.items() if ms > now_ms}
                )
                usable, is_quorum = (
                    self.usable_in_new_epoch(progress),
                    channels.nodes.voters.is_quorum,
                )
                if is_quorum(usable) and not is_quorum(progress.served):
                    waiting = (j for j in channels.nodes.by_journal if j not in progress.served)
                    return Stalled(self.what, {j: _reason(j, progress) for j in waiting})
                await asyncio.sleep(RETRY_S)
        finally:
            for probe in probes:
                probe.cancel()

    async def _probe(
        self, channel: JournalChannel, answer_ms: int, alive_until_ms: dict[NodeId, int]
    ) -> None:
        """Keeps asking a journal for its state. Each answer counts as a sign of life for twice
        `answer_ms`, and an error withdraws that at once."""
        channels = self.channels
        while True:
            try:
                await channels.requests.journal_state(
                    channels.seats.successor_of(channel), channels.settings.journal_state_ms
                )
            except HdfsdError:
                alive_until_ms.pop(channel.journal, None)
                await asyncio.sleep(RETRY_S)
            else:
                alive_until_ms[channel.journal] = channels.clock.now_ms() + 2 * answer_ms
                await asyncio.sleep(answer_ms / 1000)


def _outcomes(replies: Replies) -> Outcomes:
    ended = {j: one.exception() for j, one in replies.items() if one.done() and not one.cancelled()}
    failures = {journal: failure_of(error) for journal, error in ended.items() if error}
    return ended.keys() - failures.keys(), failures


def _reason(journal: NodeId, progress: Progress) -> str:
    failure = progress.failures.get(journal)
    is_back = failure and not isinstance(failure, Refused) and journal in progress.alive
    return "it is back" if is_back else failure or "no answer"
