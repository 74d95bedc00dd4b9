"""Driver. A world that has only JournalNodes, writers and a reader, to test the quorum journal.

The servers and the quorum driver are the production code. There are no NameNodes, so a scenario
takes hundredths of a second. A writer takes over the journal and writes small segments until it
loses the quorum; then it is started again. There is no election: the writers compete whenever both
are running.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.nameservices import JournalAddress
from hdfsd.base.config.settings.journalnode import JournalNodeSettings
from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION, Address, NamespaceInfo, StorageInfo
from hdfsd.daemons.web.daemons.journalnode_pages import JournalNodePages
from hdfsd.journal.node.node import JournalNode
from hdfsd.journal.node.server import JournalNodeServer
from hdfsd.journal.node.service import JournalService
from hdfsd.journal.quorum.channels import JournalChannels
from hdfsd.journal.quorum.journal import QuorumJournal
from hdfsd.protocol.wire.messages import Message, qjournal
from simulator.checkers import CheckedService, Copy, Violation, copies, history
from simulator.journal_clients import JournalClients, JournalWorkload, frames_of
from simulator.ports.clock import EPOCH_MS
from simulator.ports.world import Machine, Process, SimWorld

JOURNALS = ("jn1", "jn2", "jn3")
WRITERS = ("nn1", "nn2")
READER = "nn3"
JOURNAL_ID = "ns1"
RPC_PORT, HTTP_PORT = 8485, 8480
CURRENT_DIR = f"/journal/{JOURNAL_ID}/current"
RESTART_SOON_S = 0.003
MAJORITY = len(JOURNALS) // 2 + 1
INFO = NamespaceInfo(
    StorageInfo(NAMENODE_LAYOUT_VERSION, 7, EPOCH_MS, "CID-simulated"), "BP-1-10.0.0.1-1"
)


class Journals(JournalClients):
    """The machines, their processes, and the record of their transactions."""

    names: tuple[str, ...] = JOURNALS
    """All JournalNodes. The site file of writers and readers always names JOURNALS."""
    address = JournalAddress(JOURNAL_ID, tuple(Address(name, RPC_PORT) for name in JOURNALS))

    def __init__(
        self, world: SimWorld, workload: JournalWorkload, majority: int = MAJORITY
    ) -> None:
        super().__init__(world, workload, majority)
        self.checker.current_dir = CURRENT_DIR
        self._majority = majority
        self.machines: dict[str, Machine] = {}
        self.running: dict[str, Process | None] = {}
        self.services: dict[str, CheckedService] = {}
        """The last service of each JournalNode."""
        self._may_run: dict[str, asyncio.Event] = {}
        self._restart_now: dict[str, asyncio.Event] = {}
        for name in (*self.names, *WRITERS, READER):
            self.machines[name] = world.add_machine(name)
            self.running[name] = None
            self._restart_now[name] = asyncio.Event()
            self._may_run[name] = asyncio.Event()
            self._may_run[name].set()
        for name in self.names:
            self.checker.platters[name] = self.machines[name].platter
        self._settings = {name: _journalnode_settings(name, workload) for name in self.names}
        self._quorum_settings = workload.quorum_settings()
        self._dice = world.dice.fork("supervisors")

    # Processes

    def connect(self, process: Process) -> QuorumJournal:
        return QuorumJournal(
            JournalChannels(
                self.address.nodes,
                JOURNAL_ID,
                INFO,
                network=process.network,
                clock=process.clock,
                dice=process.dice,
                user="hdfs",
                settings=replace(self._quorum_settings, sizes=process.machine.sizes_of("client")),
                names=self.address,
            ),
            process.http_client,
        )

    async def journalnode(self, process: Process) -> None:
        name = process.machine.name

        def make_service(node: JournalNode) -> JournalService:
            self.services[name] = CheckedService(node, name, self.checker)
            return self.services[name]

        server = JournalNodeServer(
            replace(self._settings[name], sizes=process.machine.sizes_of("journalnode")),
            process,
            make_handler=lambda node: JournalNodePages(node, process.clock).handle,
            arrives_at=lambda host, _: self.world.fabric.resolve(host) is process.machine.host,
            make_service=make_service,
        )
        server.node.identity = self.identity_of(name)
        server.node.preallocation_bytes = self.workload.preallocation_bytes
        try:
            await server.startup()
            await server.run()
        finally:
            await server.shutdown()

    def identity_of(self, name: str) -> str:
        """Returns the identity in a JournalNode's answers. Hadoop's JournalNodes have none."""
        return ""

    async def format(self, process: Process) -> None:
        journal = self.connect(process)
        try:
            await journal.format(INFO)
        finally:
            await journal.close()

    # Starting and stopping

    def supervise(self) -> list[asyncio.Task[None]]:
        """Starts the JournalNodes, and restarts them whenever they end."""
        loop = self.world.loop
        return [loop.create_task(self._supervise(name)) for name in self.names]

    def start_writers(self) -> list[asyncio.Task[None]]:
        """Starts writers and the reader."""
        names = [*WRITERS[: self.workload.writers], READER]
        return [self.world.loop.create_task(self._supervise(name)) for name in names]

    async def _supervise(self, name: str) -> None:
        while not self.stopping or name in self.names:
            await self._may_run[name].wait()
            machine = self.machines[name]
            if name in self.names:
                process = machine.start("journalnode", self.journalnode)
            else:
                main = self.reader if name == READER else self.writer
                process = machine.start("reader" if name == READER else "writer", main)
            self.running[name] = process
            await process.ended
            self.checker.process_ended(process.lane.name, process.outcome)
            await self._pause_before_restart(name)

    async def _pause_before_restart(self, name: str) -> None:
        if name in self.names:
            await asyncio.sleep(self.workload.restart_ms / 1000)
            return
        rest_s = self.workload.takeover_ms * 2 * self._dice.fraction() / 1000
        self._restart_now[name].clear()
        with suppress(TimeoutError):
            async with asyncio.timeout(rest_s):
                await self._restart_now[name].wait()

    def restart_soon(self, name: str) -> None:
        """Shortens the pause before a writer is started again."""
        self.world.loop.call_later(RESTART_SOON_S, self._restart_now[name].set)

    def kill(self, name: str) -> None:
        process = self.running[name]
        if process is not None:
            process.kill()

    def repeat(self, name: str, method: str, request: Message, caller: str) -> None:
        """Delivers a request to a JournalNode again; it is lost if none is running there."""
        process = self.running[name]
        if process is not None and process.running and name in self.services:
            again, journal_id = (
                self.services[name].again,
                qjournal.JournalIdProto(identifier=JOURNAL_ID),
            )
            self.world.loop.note(f"{method} arrives at {name} once more")
            self.world.loop.call_soon(
                again, method, journal_id, request, caller, context=process.lane.context
            )

    def power_off(self, name: str) -> bool:
        """Cuts a machine's power. Returns False if it is off already."""
        if self.machines[name].host.down_since_s is not None:
            return False
        self._may_run[name].clear()
        self.machines[name].power_off()
        return True

    def power_on(self, name: str) -> None:
        self.machines[name].power_on()
        self._may_run[name].set()

    # The final check

    def check(self, *, without: str = "") -> None:
        """Compares the platters with the record, ignoring the corrupted journal `without`. Raises
        Violation."""
        platters = {n: p for n, p in self.checker.platters.items() if n != without}
        held: dict[int, bytes] = {}
        for copy in history(copies(platters, CURRENT_DIR), self._majority, purged=False):
            held.update(_frames(copy))
        wrong = self.record.first_difference(held)
        if wrong:
            raise Violation(wrong)


def _journalnode_settings(name: str, workload: JournalWorkload) -> JournalNodeSettings:
    key = (name, workload.cache_bytes, workload.timeout_ms)
    known = _SETTINGS.get(key)
    if known is None:
        options = {
            "dfs.journalnode.edits.dir": "/journal",
            "dfs.journalnode.rpc-address": f"{name}:{RPC_PORT}",
            "dfs.journalnode.http-address": f"{name}:{HTTP_PORT}",
            "dfs.journalnode.enable.sync": "false",
            "dfs.journalnode.edit-cache-size.bytes": str(workload.cache_bytes),
            "dfs.edit.log.transfer.timeout": str(workload.timeout_ms),
        }
        conf = Configuration.parse([], options)
        known = _SETTINGS[key] = JournalNodeSettings.from_configuration(conf)
    return known


_SETTINGS: dict[tuple[str, int, int], JournalNodeSettings] = {}
"""The cache of parsed settings, which stays small because seeds choose from few values."""


def _frames(copy: Copy) -> Iterator[tuple[int, bytes]]:
    return frames_of(copy.first_txid, copy.last_txid - copy.first_txid + 1, copy.frames)
