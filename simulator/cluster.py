"""Driver. A simulated HA cluster: the production servers on simulated ports.

It has three JournalNodes, two or three NameNodes with a failover controller each, perhaps an
observer, and a lock service. This module adds what an operator's machine provides: restarts of
processes that end, the fencing command, and the writing of images without a second process.
"""

from __future__ import annotations

import asyncio
import hashlib
from collections.abc import AsyncIterator, Callable, Coroutine, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.failover import FailoverSettings
from hdfsd.base.config.settings.journalnode import JournalNodeSettings
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.config.sizes import Sizes
from hdfsd.base.errors import HdfsdError
from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION, Address, NamespaceInfo, StorageInfo, TxId
from hdfsd.base.ports.disk import Disk
from hdfsd.base.ports.forked_writer import SnapshotFailed, WrittenFile
from hdfsd.base.ports.http import Handler
from hdfsd.base.ports.shell import ShellResult
from hdfsd.daemons.web.daemons.journalnode_pages import JournalNodePages
from hdfsd.daemons.web.namenode.routes import NameNodePages
from hdfsd.failover import server as failover_server
from hdfsd.journal.node.node import JournalNode
from hdfsd.journal.node.server import JournalNodeServer
from hdfsd.journal.node.service import JournalService
from hdfsd.namenode.calls.handler_context import HandlerContext
from hdfsd.namenode.calls.operator_files import OperatorFiles
from hdfsd.namenode.edits.shared_journal import open_journal
from hdfsd.namenode.ha.lifecycle import Lifecycle
from hdfsd.namenode.image.load import load
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.namenode.server import NameNodeServer
from hdfsd.namenode.state.allowed_calls import HAState
from hdfsd.namenode.state.state import NameNodeState, new_namespace
from hdfsd.namenode.storage.name_directories import NameStorage
from simulator.checkers import CheckedService, InvariantChecker
from simulator.drawn_sizes import describe, with_drawn_sizes
from simulator.ports.clock import EPOCH_MS
from simulator.ports.coordination import LockService, SimCoordination
from simulator.ports.key_provider import SimKeyProvider
from simulator.ports.world import Machine, Process, SimWorld
from simulator.restart_checks import restarted, state_differences

USER = "hdfs"
NAMESERVICE = "ns1"
JOURNALNODES = ("jn1", "jn2", "jn3")
RPC_PORT, HTTP_PORT, JOURNAL_PORT, CONTROLLER_PORT = 8020, 9870, 8485, 8019
PREALLOCATION_BYTES = 4096
"""The preallocation of a JournalNode's segments. Copying the usual MiB for each would take most of
a seed's time."""
JOURNAL_DIR = f"/journal/{NAMESERVICE}/current"
INFO = NamespaceInfo(
    StorageInfo(NAMENODE_LAYOUT_VERSION, 7, EPOCH_MS, "CID-simulated"), "BP-1-10.0.0.1-1"
)

Main = Callable[[Process], Coroutine[Any, Any, None]]


@dataclass(frozen=True, slots=True)
class Layout:
    """The NameNodes and JournalNodes of a cluster."""

    voters: tuple[str, ...] = ("nn1", "nn2")
    """The NameNodes that have a controller."""
    observers: tuple[str, ...] = ()
    journalnodes: tuple[str, ...] = JOURNALNODES
    spares: tuple[str, ...] = ()
    """Further JournalNodes, which run but are not in the site file."""

    @property
    def all_journalnodes(self) -> tuple[str, ...]:
        return (*self.journalnodes, *self.spares)

    @property
    def namenodes(self) -> tuple[str, ...]:
        return (*self.voters, *self.observers)


PAIR = Layout()


def base_options(layout: Layout) -> dict[str, str]:
    """Returns the configuration of every node; seeds add their own limits."""
    journals = ";".join(f"{name}:{JOURNAL_PORT}" for name in layout.journalnodes)
    options = {
        "dfs.nameservices": NAMESERVICE,
        f"dfs.ha.namenodes.{NAMESERVICE}": ",".join(layout.namenodes),
        "dfs.namenode.shared.edits.dir": f"qjournal://{journals}/{NAMESERVICE}",
        "dfs.namenode.name.dir": "/name",
        "dfs.journalnode.edits.dir": "/journal",
        "dfs.ha.automatic-failover.enabled": "true",
        "dfs.ha.fencing.methods": "shell(true)",
        "dfs.namenode.safemode.extension": "0",
        "hdfsd.namenode.edits.gather.delay": "0",
        "hdfsd.ha.standby.hold.timeout": "0",
        "hdfsd.ha.takeover.silence": "0",
        "hdfsd.namenode.edits.local-roll.timeout": "0",
        "dfs.namenode.state.context.enabled": "true" if layout.observers else "false",
    }
    for name in layout.namenodes:
        options[f"dfs.namenode.rpc-address.{NAMESERVICE}.{name}"] = f"{name}:{RPC_PORT}"
        options[f"dfs.namenode.http-address.{NAMESERVICE}.{name}"] = f"{name}:{HTTP_PORT}"
    return options


class Node:
    """A process that is restarted whenever it ends, unless `may_run` is cleared."""

    def __init__(self, machine: Machine, role: str, main: Main) -> None:
        self.machine = machine
        self.role = role
        self.main = main
        self.process: Process | None = None
        self.may_run = asyncio.Event()
        self.may_run.set()

    @property
    def name(self) -> str:
        return f"{self.machine.name}/{self.role}"

    @property
    def running(self) -> bool:
        return self.process is not None and self.process.running


class Cluster:
    """The machines and nodes of a cluster. A node that has ended is restarted after
    `restart_ms`."""

    _base_options = staticmethod(base_options)
    info, lock_machine = INFO, "zk"

    def __init__(
        self,
        world: SimWorld,
        options: Mapping[str, str],
        *,
        session_ms: int,
        restart_ms: int,
        layout: Layout = PAIR,
    ) -> None:
        self.world = world
        self.layout = layout
        self.checker = InvariantChecker(world.loop, len(layout.journalnodes) // 2 + 1)
        self.checker.name_of = world.name_of
        self.locks = LockService(world, self.lock_machine, session_ms=session_ms)
        self.options = {**self._base_options(layout), **options}
        self.namenodes: dict[str, NameNodeServer] = {}
        """The last server of each NameNode, whether it is still running or not."""
        self.contexts: dict[str, HandlerContext] = {}
        """This maps each NameNode to the context that the RPC handlers of its last server use."""
        self.first_image = b""
        self._loaded: dict[str, int] = {}
        """The txid of the image that each NameNode's last server started with."""
        self.on_image: Callable[[str], None] | None = None
        """The function to call with a NameNode's name after it has written an image."""
        self.on_fenced: Callable[[str], None] = lambda name: None
        """The function to call with a NameNode's name when a fencing command kills it."""
        self.operator_files = OperatorFiles()
        self.kms: SimKeyProvider | None = None
        self.fixed_sizes: Sizes | None = None
        """The sizes of all daemons in a story that measures costs. Otherwise each draws its own."""
        self.exit_ms = 0
        """The time for which a NameNode that has failed still has its ports open."""
        self._restart_ms = restart_ms
        names = dict.fromkeys((*layout.all_journalnodes, *layout.namenodes))
        self.machines = {
            name: world.machines.get(name) or world.add_machine(name) for name in names
        }
        self.nodes: dict[str, Node] = {}
        for name in layout.all_journalnodes:
            self._add(name, "journalnode", self._journalnode)
            self.checker.platters[name] = self.machines[name].platter
        for name in layout.namenodes:
            self._add(name, "namenode", self._namenode)
        for name in layout.voters:
            self._add(name, "zkfc", self._controller)
        self.checker.current_dir = JOURNAL_DIR
        self._settings = {name: self._namenode_settings(name) for name in layout.namenodes}

    def _add(self, machine: str, role: str, main: Main) -> None:
        node = Node(self.machines[machine], role, main)
        self.nodes[node.name] = node

    def _namenode_settings(self, name: str) -> NameNodeSettings:
        conf = Configuration.parse([], self.options)
        return NameNodeSettings.from_configuration(conf, lambda host: host == name)

    def settings_of(self, process: Process) -> NameNodeSettings:
        """Returns the settings for a command on the machine of a NameNode."""
        return self._settings[process.machine.name]

    def _sizes_of(self, process: Process) -> Sizes:
        return self.fixed_sizes or process.machine.sizes_of(process.name)

    def _with_sizes(self, settings: NameNodeSettings, process: Process) -> NameNodeSettings:
        """Gives a NameNode its sizes. Each start draws new ones, as an upgrade may change them."""
        if self.fixed_sizes is not None:
            return settings.with_sizes(self.fixed_sizes)
        drawn = with_drawn_sizes(settings, process.dice.fork("sizes"))
        self.world.loop.note(f"sizes of {process.lane.name}: {describe(drawn.sizes, drawn.limits)}")
        return drawn

    # --- the main functions of processes, like the wiring in daemons, on simulated ports ---

    async def _journalnode(self, process: Process) -> None:
        name = process.machine.name
        own = {
            "dfs.journalnode.rpc-address": f"{name}:{JOURNAL_PORT}",
            "dfs.journalnode.http-address": f"{name}:8480",
        }
        conf = Configuration.parse([], {**self.options, **own})

        def make_service(node: JournalNode) -> JournalService:
            return CheckedService(node, name, self.checker)

        server = JournalNodeServer(
            replace(JournalNodeSettings.from_configuration(conf), sizes=self._sizes_of(process)),
            process,
            make_handler=lambda node: JournalNodePages(node, process.clock).handle,
            arrives_at=lambda host, bound: host == bound,
            make_service=make_service,
        )
        server.node.preallocation_bytes = PREALLOCATION_BYTES
        try:
            await server.startup()
            await server.run()
        finally:
            await server.shutdown()

    async def _namenode(self, process: Process) -> None:
        name = process.machine.name
        settings = self._with_sizes(self._settings[name], process)

        def make_handler(
            context: HandlerContext, storage: NameStorage, lifecycle: Lifecycle
        ) -> Handler:
            self.contexts[name] = context
            self._loaded[name] = context.state.applied_txid
            return NameNodePages(
                settings=settings,
                state=context.state,
                storage=storage,
                lifecycle=lifecycle,
                disk=process.disk,
                clock=process.clock,
            ).handle

        server = self.namenodes[name] = NameNodeServer(
            settings,
            process,
            user=USER,
            groups=NoGroups(),
            snapshots=InlineSnapshots(
                process.disk,
                lambda: self._written(name),
                lambda image: self._check_image(name, image),
            ),
            make_handler=make_handler,
            files=self.operator_files,
            keys=self.kms,
        )
        try:
            await server.startup()
            await server.run()
        except HdfsdError:
            if self.exit_ms and server.state is not None:
                await self._exit_slowly(name, server.state)
            raise
        finally:
            await server.shutdown()

    async def _exit_slowly(self, name: str, state: NameNodeState) -> None:
        """Checks that a NameNode that has failed leaves its namespace alone."""
        txid = state.applied_txid
        await asyncio.sleep(self.exit_ms / 1000)
        if state.applied_txid != txid:
            self.checker.report_violation("P4", f"{name} applies edits while it exits")

    def _check_image(self, name: str, image: bytes) -> None:
        """Checks that a restart from the image would give the state from which it was made."""
        state = self.namenodes[name].state
        if state is None:
            return
        loaded = restarted(state, image, self.world.dice.fork(f"{name} at {state.applied_txid}"))
        if difference := state_differences(state, loaded):
            limits = loaded.namespace.limits
            self.world.loop.note(f"sizes of the restart: {describe(limits.sizes, limits)}")
            self.checker.report_violation("S5", f"in {name}, {difference}")

    def _written(self, name: str) -> None:
        if self.on_image is not None:
            self.on_image(name)

    async def _controller(self, process: Process) -> None:
        name = process.machine.name
        conf = Configuration.parse([], self.options)
        await failover_server.serve(
            FailoverSettings.from_configuration(conf, lambda host: host == name),
            process,
            coordination=SimCoordination(self.locks, process),
            shell=FencingShell(self),
            user=USER,
            hostname=name,
        )

    # --- starting and stopping ---

    async def format(self) -> None:
        """Formats the journals, the lock and the name directories, like `-format`, `-formatZK` and
        `-bootstrapStandby`. The JournalNodes must be running."""
        namespace = self.new_namespace()
        self.first_image = b"".join(
            save(namespace, ImageHeader(self.info.storage.namespace_id, TxId(0)))
        )
        for name in self.layout.namenodes:
            process = self.machines[name].start("format", self._format)
            await process.ended
            if isinstance(process.outcome, BaseException):
                raise process.outcome
        self.locks.formatted = True

    async def _format(self, process: Process) -> None:
        settings = self._settings[process.machine.name]
        if process.machine.name == self.layout.voters[0]:
            journal = open_journal(settings, self.info, process, USER)
            await journal.format(self.info)
            await journal.close()
        storage = NameStorage(
            disk=process.disk, image_dirs=settings.name_dirs, edits_dirs=settings.edits_dirs
        )
        storage.lock()
        await storage.format(self.info, "")

        async def body() -> AsyncIterator[bytes]:
            yield self.first_image

        await storage.receive_image(TxId(0), body(), size=len(self.first_image), md5_hex=None)

    def supervise(self, *roles: str) -> list[asyncio.Task[None]]:
        """Starts every node with these roles, and restarts it whenever it ends."""
        loop = self.world.loop
        nodes = [node for node in self.nodes.values() if node.role in roles]
        return [loop.create_task(self._supervise(node)) for node in nodes]

    async def _supervise(self, node: Node) -> None:
        while True:
            await node.may_run.wait()
            node.process = node.machine.start(node.role, node.main)
            await node.process.ended
            self.checker.process_ended(node.name, node.process.outcome)
            await asyncio.sleep(self._restart_ms / 1000)

    async def restart_journalnodes(self, gap_ms: int) -> None:
        """Restarts the JournalNodes in turn: each is killed `gap_ms` after the previous one is up
        again."""
        for name in self.layout.all_journalnodes:
            node = self.nodes[f"{name}/journalnode"]
            if node.process is not None:
                node.process.kill()
            while not node.running:  # noqa: ASYNC110 - there is no event for this
                await asyncio.sleep(0.005)
            await asyncio.sleep(gap_ms / 1000)

    def nodes_of(self, machine: str) -> list[Node]:
        return [node for node in self.nodes.values() if node.machine.name == machine]

    def power_off(self, machine: str) -> None:
        for node in self.nodes_of(machine):
            node.may_run.clear()
        self.machines[machine].power_off()

    def power_on(self, machine: str) -> None:
        self.machines[machine].power_on()
        for node in self.nodes_of(machine):
            node.may_run.set()

    # --- state as seen from outside ---

    def state_of(self, name: str) -> NameNodeState | None:
        """Returns the state of a running NameNode, or None while it is down or loading."""
        if not self.nodes[f"{name}/namenode"].running or name not in self.namenodes:
            return None
        return self.namenodes[name].state

    def actives(self) -> list[str]:
        """Returns the NameNodes that consider themselves active."""
        found = []
        for name in self.layout.namenodes:
            state = self.state_of(name)
            if state is not None and state.ha_state is HAState.ACTIVE:
                found.append(name)
        return found

    def new_namespace(self) -> Namespace:
        return new_namespace(self._settings[self.layout.voters[0]], USER, EPOCH_MS)

    def formatted_namespace(self) -> Namespace:
        """Returns a namespace loaded from the first image, for replaying the journal."""
        namespace = self.new_namespace()
        load(self.first_image, namespace, "the first image")
        return namespace

    def loaded_txid(self, name: str) -> int:
        """Returns the txid of the image that a NameNode's last server started with."""
        return self._loaded.get(name, 0)

    def addresses(self) -> Sequence[Address]:
        """Returns the addresses of the NameNodes that may become active."""
        return [Address(name, RPC_PORT) for name in self.layout.voters]


class NoGroups:
    """An implementation of ports.groups in which no user has groups; the superuser needs none."""

    async def of(self, user: str) -> tuple[str, ...]:
        return ()


class InlineSnapshots:
    """An implementation of ports.forked_writer that collects all data at once, so the state need
    not be frozen."""

    def __init__(
        self,
        disk: Disk,
        on_written: Callable[[], None],
        on_collected: Callable[[bytes], None] = lambda image: None,
    ) -> None:
        self._on_collected = on_collected
        self._disk = disk
        self._on_written = on_written

    async def write(
        self, paths: Sequence[str], chunks: Callable[[], Iterator[bytes]]
    ) -> WrittenFile:
        data = b"".join(chunks())
        self._on_collected(data)
        try:
            for path in paths:
                await self._disk.remove(path)
                file = self._disk.create(path)
                file.write_at(0, data)
                await file.sync()
                file.close()
        except OSError as error:
            for path in paths:
                await self._disk.remove(path)
            raise SnapshotFailed(f"cannot write {paths[0]}: {error}", "OSError") from error
        self._on_written()
        return WrittenFile(len(data), hashlib.md5(data, usedforsecurity=False).hexdigest())

    async def look(self, check: Callable[[], None]) -> None:
        check()


class FencingShell:
    """An implementation of ports.shell in which `kill` kills the NameNode's process and `true` only
    reports success."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster

    async def run(
        self, command: str, *, environment: Mapping[str, str], deadline_ms: int
    ) -> ShellResult:
        await asyncio.sleep(self._cluster.world.fabric.latency_s())
        if command.endswith("kill"):
            node = self._cluster.nodes[f"{environment['target_namenodeid']}/namenode"]
            if node.running:
                self._cluster.on_fenced(node.machine.name)
            if node.process is not None:
                node.process.kill()
        return ShellResult(0, "")
