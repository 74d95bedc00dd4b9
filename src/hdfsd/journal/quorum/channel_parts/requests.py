"""Driver. Sends one request to all JournalNodes that are in use, and repeats it after failures."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection, Container, Mapping
from typing import Any

from hdfsd.base.deadlines import TICK_MS
from hdfsd.base.futures import ignore_failure
from hdfsd.base.ids import NodeId
from hdfsd.journal.contact.tally import Tally
from hdfsd.journal.quorum.channel import BuildRequest, JournalChannel
from hdfsd.journal.quorum.channel_parts.node_set import NodeSet
from hdfsd.journal.quorum.channel_parts.seat_finder import SeatFinder
from hdfsd.journal.rules.members import JournalSize, with_size
from hdfsd.protocol.wire.messages import qjournal

Replies = Mapping[NodeId, asyncio.Future[Any]]
"""The pending replies to one request that was sent to all journals."""
_NAMESERVICE_FIELDS = frozenset(("nameServiceId", "nameserviceId"))
"""The two spellings of the nameservice field in requests. Most requests have the first, doRollback
has the second, and some have neither."""
_WITH_SIZE = (qjournal.FormatRequestProto, qjournal.NewEpochRequestProto)
REPEAT_MS, REPEAT_MS_MAX = 100, 1_000
"""The first and the longest pause before a request is sent again to a journal that has failed."""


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
                self._repeated[journal].add_done_callback(ignore_failure)
        return self._repeated.values(), wait_ms


class Requests:
    """The sender of the requests about one journal. `reply_counter` waits for their replies."""

    def __init__(
        self, journal_id: str, nameservice_id: str | None, nodes: NodeSet, finder: SeatFinder
    ) -> None:
        self._journal_id = journal_id
        self._nameservice_id = nameservice_id
        self._nodes = nodes
        self._finder = finder

    def for_journal(self, request: Any) -> Any:
        """Fills in the fields that name the journal, and returns the request."""
        request.jid.identifier = self._journal_id
        if self._nameservice_id is not None:
            for field in _NAMESERVICE_FIELDS.intersection(request.DESCRIPTOR.fields_by_name):
                setattr(request, field, self._nameservice_id)
        if isinstance(request, _WITH_SIZE) and not self._nodes.membership.version:
            size = len(self._nodes.membership.members)
            has_seats = self._nodes.has_seats
            with_size(request, JournalSize(size) if has_seats else JournalSize(declared=size))
        return request

    def read_all(self, method: str, request: Any, timeout_ms: int) -> Replies:
        """Sends a request that needs no epoch to every journal."""
        self.for_journal(request)
        self._finder.search_soon()
        return Repeatable(
            self._nodes.by_journal,
            lambda channel: asyncio.ensure_future(channel.read(method, request, timeout_ms)),
        )

    def request_all(self, method: str, build: BuildRequest, timeout_ms: int) -> Replies:
        """Queues a writer's request for every journal."""
        return Repeatable(
            self._nodes.by_journal, lambda one: one.request(method, build, timeout_ms)
        )

    def heartbeats(self, timeout_ms: int) -> Replies:
        return self.request_all(
            "heartbeat", lambda info: qjournal.HeartbeatRequestProto(reqInfo=info), timeout_ms
        )

    def notify_others(
        self, left_out: Container[NodeId], method: str, build: BuildRequest, timeout_ms: int
    ) -> None:
        """Queues a writer's request whose outcome does not matter."""
        for journal, channel in self._nodes.by_journal.items():
            if journal not in left_out:
                channel.request(method, build, timeout_ms).add_done_callback(ignore_failure)

    async def journal_state(
        self, channel: JournalChannel, timeout_ms: int
    ) -> qjournal.GetJournalStateResponseProto:
        """Asks one journal for its state. Raises RemoteFault or LinkError."""
        request = self.for_journal(qjournal.GetJournalStateRequestProto())
        state: qjournal.GetJournalStateResponseProto = await channel.read(
            "getJournalState", request, timeout_ms
        )
        return state
