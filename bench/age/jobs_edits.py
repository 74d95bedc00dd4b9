"""Measures the periodic jobs of edit logs with ten times the retained segments.

One directory of empty segment files serves as a journal, a name directory and a shared directory.
The JournalNode is its own peer, so a sync includes the work of both sides.
"""

from __future__ import annotations

import asyncio
import gc
import tempfile
import time
from collections.abc import AsyncIterator, Awaitable, Iterator
from pathlib import Path
from typing import Any
from unittest.mock import patch

from bench.age.job_cost import JobCost, cost_of_call
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.journalnode import JournalNodeSettings
from hdfsd.base.config.settings.namenode import QuorumSettings
from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION, NamespaceInfo, StorageInfo, TxId
from hdfsd.base.ports.znodes import Znode
from hdfsd.base.storage.name_version import render_version
from hdfsd.daemons.real_ports import RealPorts
from hdfsd.daemons.web.daemons.journalnode_pages import JournalNodePages
from hdfsd.journal.bookkeeper.ledger_store import LedgerStore
from hdfsd.journal.bookkeeper.segments import Segment
from hdfsd.journal.editlog import files
from hdfsd.journal.editlog.segment import empty_frames
from hdfsd.journal.node import layout
from hdfsd.journal.node.peers import Peer
from hdfsd.journal.node.server import JournalNodeServer
from hdfsd.journal.node.syncer import JournalSyncer, SyncOptions
from hdfsd.journal.quorum.channels import JournalChannels
from hdfsd.journal.quorum.journal import QuorumJournal
from hdfsd.journal.shared_dir.writer import DirectoryJournal
from hdfsd.namenode.storage.name_directories import NameStorage, Retention

SEGMENTS = 100_000
PURGED = 30
"""The number of segments that an hourly purge deletes."""
TIMEOUT_MS = 120_000
INFO = NamespaceInfo(StorageInfo(NAMENODE_LAYOUT_VERSION, 7, 1, "CID-age"), "BP-1-127.0.0.1-1")


def measure(scale: float = 1.0) -> Iterator[JobCost]:
    async def run(jobs: _Jobs) -> list[JobCost]:
        parts = (jobs.quorum, jobs.shared_directory, jobs.name_directory, jobs.bookkeeper)
        return [cost for part in parts async for cost in part()]

    with tempfile.TemporaryDirectory() as directory:
        jobs = _Jobs(Path(directory) / "ns1", max(4 * PURGED, int(SEGMENTS * scale)))
        yield from asyncio.run(run(jobs))


class _Jobs:
    def __init__(self, root: Path, count: int) -> None:
        self._root, self._count, self._size = root, count, f"{count:,} segments"
        self._current = root / "current"
        self._ports = RealPorts()
        (self._current / layout.PAXOS).mkdir(parents=True)
        for first in range(1, 2 * count, 2):
            (self._current / files.finalized_name(first, first + 1)).write_bytes(b"")

    async def _cost(self, job: str, work: Awaitable[object]) -> JobCost:
        """Times every callback of the event loop until the work is done."""
        holds: list[float] = []
        run = asyncio.Handle._run

        def timed(handle: asyncio.Handle) -> None:
            began = time.thread_time()
            run(handle)
            holds.append(time.thread_time() - began)

        gc.collect()
        with patch.object(asyncio.Handle, "_run", timed):
            await asyncio.ensure_future(work)
        return JobCost(job, self._size, sum(holds), max(holds))

    async def quorum(self) -> AsyncIterator[JobCost]:
        ports = self._ports
        (self._current / layout.VERSION).write_text(layout.render_version(INFO.storage, ""))
        keys = {
            "dfs.journalnode.rpc-address": "127.0.0.1:0",
            "dfs.journalnode.http-address": "127.0.0.1:0",
            "dfs.journalnode.edits.dir": str(self._root.parent),
            "dfs.journalnode.enable.sync": "false",
        }
        conf = Configuration.parse([], keys)
        server = JournalNodeServer(
            JournalNodeSettings.from_configuration(conf),
            ports,
            make_handler=lambda node: JournalNodePages(node, ports.clock).handle,
            arrives_at=lambda host, bound: host == bound,
        )
        await server.startup()
        nodes, http = [server.rpc.address], ports.http_client
        link: dict[str, Any] = {"network": ports.network, "dice": ports.dice, "user": "hdfs"}
        settings = QuorumSettings.from_configuration(conf)
        journal = QuorumJournal(
            JournalChannels(nodes, "ns1", INFO, clock=ports.clock, settings=settings, **link), http
        )
        syncer = JournalSyncer(
            server.node,
            "ns1",
            nodes,
            options=SyncOptions(TIMEOUT_MS, may_format=False),
            make_peer=lambda at, name: Peer(at, name, http=http, timeout_ms=TIMEOUT_MS, **link),
        )
        try:
            yield await self._cost("JournalNode: daily full sync with a peer", syncer.round())
            yield await self._cost("JournalNode: sync with a peer", syncer.round())
            async for cost in self._journal("JournalNode", journal, PURGED):
                yield cost
        finally:
            await journal.close()
            await server.shutdown()

    async def shared_directory(self) -> AsyncIterator[JobCost]:
        """Measures the NameNode's side. A helper process reads the directory."""
        ports = self._ports
        (self._current / layout.VERSION).write_bytes(render_version(INFO, ""))
        shared = ports.shared_files(TIMEOUT_MS)
        journal = DirectoryJournal(
            str(self._root), INFO, files=shared, clock=ports.clock, dice=ports.dice
        )
        try:
            async for cost in self._journal("Shared directory", journal, 2 * PURGED):
                yield cost
        finally:
            await journal.close()

    async def _journal(
        self, name: str, journal: QuorumJournal | DirectoryJournal, purged: int
    ) -> AsyncIterator[JobCost]:
        first = TxId(await journal.recover() + 1)
        following = TxId(first + 2)

        async def roll() -> None:
            await journal.write(first, 2, empty_frames(first))
            await journal.finalize_segment(first, TxId(first + 1))
            await journal.start_segment(following)

        async def purge() -> None:
            await journal.purge(TxId(2 * purged + 1))
            await journal.confirm()  # A JournalNode answers this after the purge.

        await journal.start_segment(first)
        yield await self._cost(f"{name}: roll", roll())
        yield await self._cost(f"{name}: tail after a roll", journal.edits(first))
        yield await self._cost(f"{name}: tail", journal.edits(following))
        yield await self._cost(f"{name}: purge", purge())

    async def name_directory(self) -> AsyncIterator[JobCost]:
        roots, txid = [str(self._root)], 2 * self._count
        (self._current / files.image_name(txid)).touch()
        storage = NameStorage(disk=self._ports.disk, image_dirs=roots, edits_dirs=roots)
        storage.lock()
        try:
            storage.images()  # A start lists the images once.
            yield cost_of_call(
                "NameNode: is a checkpoint due", self._size, storage.newest_image_txid
            )
            listing = storage.segments_in_steps(txid - 2 * PURGED)
            yield await self._cost("NameNode: list edits for a SecondaryNameNode", listing)
            purge = storage.purge(Retention(2, txid, self._count - 3 * PURGED))
            yield await self._cost("NameNode: purge of a name directory", purge)
        finally:
            storage.unlock()

    async def bookkeeper(self) -> AsyncIterator[JobCost]:
        znodes: Any = _SegmentZnodes(self._count)
        store = LedgerStore("/j", "/ledgers", znodes=znodes, dice=self._ports.dice, name="nn1")
        after_roll, purge = store.segments(2 * self._count, 1), store.ending_between(0, 2 * PURGED)
        yield await self._cost("BookKeeper: find the segment after a roll", after_roll)
        yield await self._cost("BookKeeper: find the segments to purge", purge)


class _SegmentZnodes:
    """The znodes of closed segments, in memory. ZooKeeper's client has a thread of its own, whose
    time is not measured."""

    def __init__(self, count: int) -> None:
        ends = map(TxId, range(2, 2 * count + 1, 2))
        closed = (Segment(TxId(last - 1), last, last, NAMENODE_LAYOUT_VERSION) for last in ends)
        self._segments = {one.name: one for one in closed}

    async def children(self, path: str) -> list[str]:
        return list(self._segments)

    async def get(self, path: str) -> Znode:
        return Znode(self._segments[path.rpartition("/")[2]].encode(), 0)
