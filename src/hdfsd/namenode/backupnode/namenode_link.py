"""Driver. The NameNode that a CheckpointNode or BackupNode copies: one connection for all calls."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable

from hdfsd.base.config.settings.backup import BackupSettings
from hdfsd.base.errors import LinkError
from hdfsd.base.ids import NamespaceInfo, TxId
from hdfsd.base.logs.log_backoff import Absence
from hdfsd.base.ports.process import ProcessPorts
from hdfsd.namenode.backupnode.registration import CALL_MS, Registration
from hdfsd.namenode.backupnode.roles import Role
from hdfsd.namenode.secondary.primary import PrimaryNameNode

log = logging.getLogger(__name__)

RETRY_S = 1.0


class NameNodeLink:
    def __init__(
        self, role: Role, settings: BackupSettings, ports: ProcessPorts, user: str
    ) -> None:
        address, own = settings.namenode, settings.own.addresses
        self._clock = ports.clock
        self.primary = PrimaryNameNode.at(
            address,
            ports,
            user,
            call_timeout_ms=CALL_MS,
            transfer_timeout_ms=settings.own.checkpoint.transfer_timeout_ms,
        )
        self.registration = Registration(self.primary.rpc, role, own.for_servers, own.http)

    # --- these wait while the NameNode does not answer; they raise RemoteFault ---

    async def namespace(self) -> NamespaceInfo:
        return await self._persist(self.primary.namespace)

    async def newest_txid(self) -> TxId:
        return await self._persist(self.primary.last_txid)

    async def register(self, namespace: NamespaceInfo) -> None:
        """Registers with the NameNode. Raises Rejected."""
        await self._persist(lambda: self.registration.register(namespace))

    async def _persist[T](self, attempt: Callable[[], Awaitable[T]]) -> T:
        absence = Absence()
        while True:
            try:
                return await attempt()
            except LinkError as error:
                if absence.failed(error, self._clock.now_ms()):
                    log.warning("waiting for the NameNode: %s", error)
                await asyncio.sleep(RETRY_S)

    async def close(self) -> None:
        """Tells the NameNode that this node is shutting down, and closes the connection."""
        await self.registration.leave()
        await self.primary.rpc.close()
