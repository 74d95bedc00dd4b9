"""Driver. Looks up the shared name of a journal, and asks the JournalNodes behind it."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from typing import Any

from hdfsd.base.config.nameservices import JournalAddress
from hdfsd.base.errors import LinkError, PeerError, RemoteFault
from hdfsd.base.ids import Address, StorageInfo
from hdfsd.base.ports.network import Network
from hdfsd.base.ports.randomness import Dice
from hdfsd.journal.contact.strangers import StrangerCheck
from hdfsd.journal.rules import seats
from hdfsd.journal.rules.members import Membership, identity_in, newest, record_in, size_in
from hdfsd.journal.rules.seats import Seating, Sighting
from hdfsd.journal.rules.voters import majority
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.wire.messages import qjournal
from hdfsd.protocol.wire.services import QJOURNAL_PROTOCOL

ANSWER_MS = 5_000
LAST_ANSWERS_SHARE = 0.05
"""The part of the time limit that the remaining JournalNodes get once a majority has answered."""


@dataclass(frozen=True, slots=True)
class SeatSearch:
    journal: JournalAddress
    network: Network
    dice: Dice
    user: str
    answer_ms: int = ANSWER_MS
    storage: Callable[[], StorageInfo | None] = lambda: None
    """The function that returns the cluster whose JournalNodes count, or None for any (Q11)."""

    async def nodes(self) -> tuple[Address, ...]:
        """Returns the JournalNodes for a tool that counts no votes: the listed ones, or the seats
        if the journal has a shared name."""
        return (await self.run()).nodes if self.journal.is_resolved else self.journal.nodes

    async def run(self, former: Seating | None = None) -> Seating:
        """Fills the seats. The addresses of a `former` seating stay in use if the name service
        no longer lists them, so that an outage of the name service removes no JournalNode."""
        listed = await self._addresses()
        seated = [node for node in former.nodes if not seats.is_vacant(node)] if former else []
        if former is not None and set(listed) <= set(seated):
            return former
        found = {node: Sighting(node, node in listed) for node in (*seated, *listed)}
        records: list[Membership | None] = []
        refusals: list[str] = []
        has_majority = asyncio.Event()

        def result() -> Seating:
            size = len(former.nodes) if former else 0
            return seats.seating(self.journal, list(found.values()), size)

        async def ask(node: Address) -> None:
            try:
                found[node], record = await self._sight(found[node])
            except (LinkError, RemoteFault, PeerError) as error:
                refusals.append(str(error))
                return
            records.append(record)
            now = result()
            if not now.doubt and len(now.formatted) >= majority(len(now.nodes)):
                has_majority.set()

        asking: asyncio.Future[Any] = asyncio.gather(*map(ask, list(found)))
        waiting = asyncio.ensure_future(has_majority.wait())
        try:
            await asyncio.wait([asking, waiting], return_when=asyncio.FIRST_COMPLETED)
            await asyncio.wait([asking], timeout=LAST_ANSWERS_SHARE * self.answer_ms / 1000)
            if asking.done():
                asking.result()
        finally:
            asking.cancel()
            waiting.cancel()
            await asyncio.gather(asking, waiting, return_exceptions=True)
        seating = replace(result(), record=newest(*records))
        if seating.doubt and refusals:
            return replace(seating, doubt=f"{seating.doubt} ({'; '.join(refusals)})")
        return seating

    async def _addresses(self) -> Sequence[Address]:
        names = self.journal.nodes
        hosts = await asyncio.gather(*(self.network.hosts_of(name.host) for name in names))
        return [Address(host, name.port) for name, some in zip(names, hosts) for host in some]

    async def _sight(self, unasked: Sighting) -> tuple[Sighting, Membership | None]:
        jid = qjournal.JournalIdProto(identifier=self.journal.journal_id)
        client = RpcClient(
            self.network, unasked.address, QJOURNAL_PROTOCOL, user=self.user, dice=self.dice
        )
        client.vet = StrangerCheck(self.journal.journal_id, self.storage)
        try:
            request = qjournal.IsFormattedRequestProto(jid=jid)
            answer = await client.call("isFormatted", request, deadline_ms=self.answer_ms)
            sighting = replace(
                unasked,
                identity=identity_in(answer) or client.peer,
                is_formatted=answer.isFormatted,
                size=size_in(answer),
            )
            return sighting, record_in(answer)
        finally:
            await client.close()
