"""Driver. A CheckpointNode: makes checkpoints of a NameNode's namespace, and keeps none in memory.

It does the work of a SecondaryNameNode (secondary.workflow), but registers with the NameNode. Its
RPC address refuses all reads and writes.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable

from hdfsd.base.config.settings.backup import BackupSettings
from hdfsd.base.errors import one_error
from hdfsd.base.ids import TxId
from hdfsd.base.ports.forked_writer import SnapshotWriter
from hdfsd.base.ports.http import Handler
from hdfsd.base.ports.network import Listener
from hdfsd.base.ports.process import ProcessPorts
from hdfsd.namenode.backupnode.namenode_link import NameNodeLink
from hdfsd.namenode.backupnode.registration import Rejected
from hdfsd.namenode.backupnode.roles import Role, gate_of
from hdfsd.namenode.backupnode.storage import NodeStorage
from hdfsd.namenode.rpc_servers import start_servers
from hdfsd.namenode.secondary.workflow import CheckpointWorkflow
from hdfsd.namenode.standby.checkpointer import Checkpointer
from hdfsd.namenode.standby.image_upload import SavedImage
from hdfsd.namenode.state.tasks import Tasks
from hdfsd.protocol.rpc.policy import CallPolicy, Stages
from hdfsd.protocol.rpc.server import RpcServer
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL

log = logging.getLogger(__name__)


class CheckpointNode:
    """A CheckpointNode daemon. Call `startup`, `run` and `shutdown`, in this order."""

    role = Role.CHECKPOINT.value

    def __init__(
        self,
        settings: BackupSettings,
        ports: ProcessPorts,
        *,
        user: str,
        snapshots: SnapshotWriter,
        make_handler: Callable[[CheckpointNode], Handler],
        policy: CallPolicy,
    ) -> None:
        self.settings = settings
        self._ports = ports
        self._snapshots = snapshots
        self._make_handler = make_handler
        self._policy = policy
        policy.stages = Stages(check_state=gate_of(Role.CHECKPOINT))
        self._link = NameNodeLink(Role.CHECKPOINT, settings, ports, user)
        self.storage = NodeStorage.of(settings.own, ports)
        self._tasks = Tasks()
        self._servers: list[RpcServer] = []
        self._http: Listener | None = None
        self.namenode_txid = TxId(0)
        """The newest transaction of the NameNode at the last check."""

    async def startup(self) -> None:
        """Opens directories and addresses, and registers. Raises StorageError, ConfigError,
        WrongNameNode or Rejected; waits while the NameNode does not answer."""
        ports, storage, checkpoint = self._ports, self.storage, self.settings.own.checkpoint
        await storage.open()
        self.info = info = await self._link.namespace()
        storage.check(info)
        self._workflow = CheckpointWorkflow(
            primary=self._link.primary,
            storage=storage,
            snapshots=self._snapshots,
            settings=checkpoint,
            clock=ports.clock,
            disk=ports.disk,
            http=ports.http_client,
            sizes=self.settings.own.sizes,
        )
        self.checkpointer = Checkpointer(
            clock=ports.clock,
            disk=ports.disk,
            http=ports.http_client,
            peers=[self.settings.namenode.http],
            storage=lambda: info.storage,
            settings=checkpoint,
            applied_txid=lambda: self.namenode_txid,
            image_txid=lambda: storage.newest_image_txid() or TxId(0),
            image_age_ms=storage.image_age_ms(checkpoint.period_ms),
            save=self._checkpoint,
            on_sent=self._link.registration.end_checkpoint,
        )
        self._http = await ports.http_server.serve(
            self.settings.http_bind, self._make_handler(self), self.settings.https_bind
        )
        self._servers = await start_servers(
            {CLIENT_PROTOCOL: object()}, self.settings.own, ports, self._policy
        )

    async def run(self) -> None:
        """Works until cancelled. Raises Rejected, or the error of a server."""
        with one_error():
            async with asyncio.TaskGroup() as group:
                group.create_task(self._tasks.run())
                group.create_task(self._follow())
                for server in self._servers:
                    group.create_task(server.run())

    async def shutdown(self) -> None:
        await self._link.close()
        for server in self._servers:
            await server.stop()
        await self._tasks.end_all()
        if self._http is not None:
            await self._http.close()
        self.storage.unlock()

    # --- work ---

    async def _follow(self) -> None:
        await self._link.register(self.info)
        self.namenode_txid = await self._link.newest_txid()
        await self.checkpointer.check()
        with one_error():
            async with asyncio.TaskGroup() as group:
                group.create_task(self.checkpointer.run())
                group.create_task(self._count_transactions())

    async def _count_transactions(self) -> None:
        """Keeps `namenode_txid` up to date, which determines when checkpoints are due."""
        while True:
            await asyncio.sleep(self.settings.own.checkpoint.check_period_ms / 2000)
            self.namenode_txid = await self._link.newest_txid()

    async def _checkpoint(self) -> SavedImage:
        try:
            signature = await self._link.registration.start_checkpoint()
        except Rejected as error:
            self._tasks.fail(error)
            raise
        return await self._workflow.make_image(signature)
