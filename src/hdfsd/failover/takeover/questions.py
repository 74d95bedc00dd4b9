"""Driver. Asks the NameNodes what a controller must know before an early takeover."""

from __future__ import annotations

from hdfsd.base.config.nameservices import NameNodeAddresses
from hdfsd.base.errors import HdfsdError, RemoteFault
from hdfsd.failover.calls import Clients
from hdfsd.failover.delayed_candidate import obstacle_of, status_of
from hdfsd.protocol.wire.extension_ids import FITNESS

FITNESS_MS = 800
"""The time limit for a standby's answer, which includes its own question to the JournalNodes."""


class NameNodeQuestions:
    def __init__(self, clients: Clients, local: NameNodeAddresses) -> None:
        self._clients = clients
        self._local = local

    async def own_obstacle(self) -> str:
        """Returns why the local NameNode could not serve at once, or "" if it could."""
        extensions = self._clients.extensions(self._local.for_servers)
        try:
            return await extensions.call(FITNESS, deadline_ms=FITNESS_MS)
        except RemoteFault:
            # Hadoop's NameNode rejects the request, but its status reveals safe mode.
            return obstacle_of(await status_of(self._clients, self._local))
        except HdfsdError:
            return obstacle_of(None)
        finally:
            await extensions.close()

    async def misses_journals(self, holder: NameNodeAddresses, limit_ms: int) -> bool:
        """Returns whether the holder's NameNode reports that the JournalNodes do not confirm it."""
        service = self._clients.ha_service(holder.for_servers)
        try:
            return (await service.status(deadline_ms=limit_ms)).misses_journals
        except HdfsdError:
            return False
        finally:
            await service.close()
