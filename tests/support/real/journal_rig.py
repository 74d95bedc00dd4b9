"""Three JournalNodes in this process, with real sockets and files."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from pathlib import Path

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.journalnode import JournalNodeSettings
from hdfsd.base.config.settings.namenode import QuorumSettings
from hdfsd.base.ids import Address, NamespaceInfo, StorageInfo, TxId
from hdfsd.daemons.journalnode import JournalNodeDaemon
from hdfsd.daemons.real_ports import RealPorts
from hdfsd.journal.quorum.channels import JournalChannels
from hdfsd.journal.quorum.journal import QuorumJournal
from tests.support.edit_frames import frames
from tests.support.real.ports import free_ports

NAMESPACE = NamespaceInfo(StorageInfo(-67, 4711, 1700000000000, "CID-a"), "BP-1-127.0.0.1-1")
SETTINGS = QuorumSettings.from_configuration(Configuration.parse([], {}))


class Rig:
    """JournalNodes that tests can stop and start, and journals to write to and read from them."""

    def __init__(self, root: Path, *, tailing: bool = True) -> None:
        self.root = root
        self.tailing = tailing
        self.nodes: dict[int, JournalNodeDaemon] = {}
        # An outgoing connection could take a port of the system's choice while its node is stopped.
        self.addresses = [Address("127.0.0.1", port) for port in free_ports(3)]
        self.http = free_ports(3)
        self.opened: list[QuorumJournal] = []
        self.world = RealPorts()

    async def start(self, *indexes: int) -> None:
        for index in indexes or range(3):
            keys = {
                "dfs.journalnode.rpc-address": str(self.addresses[index]),
                "dfs.journalnode.http-address": f"127.0.0.1:{self.http[index]}",
                "dfs.journalnode.edits.dir": f"{self.root}/jn{index}",
                "dfs.ha.tail-edits.in-progress": str(self.tailing).lower(),
            }
            settings = JournalNodeSettings.from_configuration(Configuration.parse([], keys))
            node = JournalNodeDaemon(settings, RealPorts())
            await node.startup()
            self.nodes[index] = node

    async def stop(self, *indexes: int) -> None:
        for index in indexes:
            await self.nodes.pop(index).shutdown()

    def journal(self, settings: QuorumSettings = SETTINGS) -> QuorumJournal:
        journal = QuorumJournal(
            JournalChannels(
                self.addresses,
                "ns1",
                NAMESPACE,
                network=self.world.network,
                clock=self.world.clock,
                dice=self.world.dice,
                user="tester",
                settings=settings,
            ),
            self.world.http_client,
        )
        self.opened.append(journal)
        return journal

    async def writer(self, first: int | None = None) -> QuorumJournal:
        """A writer that has recovered and started a segment."""
        journal = self.journal()
        last = await journal.recover()
        await journal.start_segment(TxId(last + 1 if first is None else first))
        return journal

    def current(self, index: int) -> Path:
        return self.root / f"jn{index}/ns1/current"

    async def close(self) -> None:
        for journal in self.opened:
            await journal.close()
        await self.world.http_client.close()
        await self.stop(*list(self.nodes))


def play(
    root: Path,
    story: Callable[[Rig], Awaitable[None]],
    *,
    formatted: bool = True,
    tailing: bool = True,
) -> None:
    async def run() -> None:
        rig = Rig(root, tailing=tailing)
        try:
            await rig.start()
            if formatted:
                await rig.journal().format(NAMESPACE)
            await story(rig)
        finally:
            await rig.close()

    asyncio.run(run())


async def write(journal: QuorumJournal, first: int, last: int) -> None:
    await journal.write(TxId(first), last - first + 1, frames(first, last))


async def settled(journal: QuorumJournal) -> None:
    """Waits until every journal, not only a majority, has acknowledged everything."""
    async with asyncio.timeout(20):
        while any(row.lag_txns for row in journal.health()):  # noqa: ASYNC110 - there is no event
            await asyncio.sleep(0.001)


async def read_all(journal: QuorumJournal, since: int = 1, max_txns: int = 5000) -> bytes:
    data, txid = b"", since
    while (chunk := await journal.edits(TxId(txid), max_txns)).count:
        assert chunk.first_txid == txid
        assert chunk.layout_version == -67
        data, txid = data + chunk.data, chunk.last_txid + 1
    return data
