"""Driver. A simulated NameNode without HA, and a machine that makes checkpoints of it."""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable, Coroutine
from typing import Any

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.ids import Address, TxId
from hdfsd.base.ports.http import Handler
from hdfsd.daemons.web.namenode.routes import NameNodePages
from hdfsd.journal.editlog import files
from hdfsd.namenode.calls.handler_context import HandlerContext
from hdfsd.namenode.ha.lifecycle import Lifecycle
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader
from hdfsd.namenode.secondary.primary import PrimaryNameNode
from hdfsd.namenode.secondary.storage import CheckpointStorage
from hdfsd.namenode.secondary.workflow import CheckpointWorkflow, Report
from hdfsd.namenode.server import NameNodeServer
from hdfsd.namenode.standby.checkpoints import Outcome
from hdfsd.namenode.state.state import new_namespace
from hdfsd.namenode.storage.name_directories import IMAGE, NameStorage
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.wire.messages import acl, client_namenode
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, NAMENODE_PROTOCOL
from simulator.cluster import InlineSnapshots, NoGroups
from simulator.ports.disk import DiskFaults
from simulator.ports.network import NetworkFaults
from simulator.ports.world import Process, SimWorld
from tests.support.fakes.small_namenode import INFO

KEYS = {
    "fs.defaultFS": "hdfs://nn:8020",
    "dfs.namenode.http-address": "nn:9870",
    "dfs.namenode.name.dir": "/name",
    "dfs.namenode.safemode.extension": "0",
    "dfs.namenode.resource.du.reserved": "0",
    "dfs.namenode.num.extra.edits.retained": "0",
}
CURRENT = "/checkpoints/current"


class SingleNameNode:
    """Machines `nn` and `snn`. Their processes run until they end or are killed."""

    def __init__(self, seed: str = "single", **keys: str) -> None:
        calm_disk, calm_network = DiskFaults(stall_chance=0), NetworkFaults(slow_chance=0)
        self.world = SimWorld(seed, disk_faults=calm_disk, network_faults=calm_network)
        self.nn = self.world.add_machine("nn")
        self.snn = self.world.add_machine("snn")
        self.client = self.world.add_machine("client")
        more = {name.replace("__", ".").replace("_", "-"): value for name, value in keys.items()}
        self.conf = Configuration.parse([], KEYS | more)
        self.settings = NameNodeSettings.from_configuration(self.conf, lambda host: host == "nn")
        self.server: NameNodeServer | None = None
        self.namenode: Process | None = None

    def play[T](self, story: Callable[[], Coroutine[Any, Any, T]]) -> T:
        """Runs a story with a formatted NameNode that is up."""

        async def run() -> T:
            await self.run(self.nn.start("format", self._format))
            await self.start()
            return await story()

        return self.world.run(run())

    @staticmethod
    async def run(process: Process) -> None:
        """Waits until a process ends; raises what ended it."""
        await process.ended
        if isinstance(process.outcome, BaseException):
            raise process.outcome

    async def _format(self, process: Process) -> None:
        names, edits = self.settings.name_dirs, self.settings.edits_dirs
        storage = NameStorage(disk=process.disk, image_dirs=names, edits_dirs=edits)
        await storage.format(INFO, "a date")
        namespace = new_namespace(self.settings, "hdfs", process.clock.wall_ms())
        data = b"".join(save(namespace, ImageHeader(INFO.storage.namespace_id, TxId(0))))

        async def body() -> AsyncIterator[bytes]:
            yield data

        await storage.receive_image(TxId(0), body(), size=len(data), md5_hex=None)

    # --- the NameNode ---

    async def start(self) -> None:
        """Starts the NameNode and waits until it answers."""
        self.namenode = self.nn.start("namenode", self._serve)
        await self.mkdirs("/up")

    async def _serve(self, process: Process) -> None:
        settings = self.settings

        def make_handler(
            context: HandlerContext, storage: NameStorage, lifecycle: Lifecycle
        ) -> Handler:
            return NameNodePages(
                settings=settings,
                state=context.state,
                storage=storage,
                lifecycle=lifecycle,
                disk=process.disk,
                clock=process.clock,
            ).handle

        server = self.server = NameNodeServer(
            settings,
            process,
            user="hdfs",
            groups=NoGroups(),
            snapshots=InlineSnapshots(process.disk, lambda: None),
            make_handler=make_handler,
        )
        try:
            await server.startup()
            await server.run()
        finally:
            await server.shutdown()

    async def mkdirs(self, path: str) -> None:
        """Creates a directory as soon as the NameNode can."""
        request = client_namenode.MkdirsRequestProto(
            src=path, masked=acl.FsPermissionProto(perm=0o755), createParent=True
        )

        async def call(process: Process) -> None:
            client = RpcClient(
                process.network,
                Address("nn", 8020),
                CLIENT_PROTOCOL,
                user="hdfs",
                dice=process.dice,
            )
            await client.call("mkdirs", request, deadline_ms=5_000)
            await client.close()

        for _ in range(500):
            process = self.client.start("client", call)
            await process.ended
            if process.outcome is None:
                return
            if self.namenode is not None and not self.namenode.running:
                break
        raise AssertionError(
            f"{path}: {process.outcome}; {self.namenode and self.namenode.outcome}"
        )

    def names(self) -> list[str]:
        """The files of the NameNode."""
        return sorted(self.nn.platter.directory("/name/current").entries)

    def checkpoint_names(self) -> list[str]:
        """The files of the other machine."""
        return sorted(self.snn.platter.directory(CURRENT).entries)

    # --- checkpoints ---

    async def workflow(
        self, process: Process, report: Report = lambda step, done, total: None
    ) -> tuple[PrimaryNameNode, CheckpointWorkflow]:
        """The workflow on opened checkpoint directories."""
        storage = CheckpointStorage(
            disk=process.disk,
            clock=process.clock,
            image_dirs=["/checkpoints"],
            edits_dirs=["/checkpoints"],
        )
        await storage.open()
        primary = PrimaryNameNode(
            RpcClient(
                process.network,
                Address("nn", 8020),
                NAMENODE_PROTOCOL,
                user="hdfs",
                dice=process.dice,
            ),
            process.http_client,
            Address("nn", 9870),
            call_timeout_ms=10_000,
            transfer_timeout_ms=10_000,
        )
        return primary, CheckpointWorkflow(
            primary=primary,
            storage=storage,
            snapshots=InlineSnapshots(process.disk, lambda: None),
            settings=self.settings.checkpoint,
            clock=process.clock,
            disk=process.disk,
            http=process.http_client,
            report=report,
        )

    def checkpoint(
        self, report: Report = lambda step, done, total: None
    ) -> Callable[[Process], Coroutine[Any, Any, None]]:
        """The main function of a process that makes one checkpoint."""

        async def main(process: Process) -> None:
            primary, workflow = await self.workflow(process, report)
            image = await workflow.make_image(await primary.roll_edits())
            upload = await workflow.send(image)
            assert upload.outcome is Outcome.TAKEN, upload

        return main


def images(names: list[str]) -> list[int]:
    """The transactions of the images among these files."""
    found = [image for name in names if (image := files.parse_image(name))]
    return [image.txid for image in found if image.kind == IMAGE]
