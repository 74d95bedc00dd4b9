"""Driver. Keeps a BackupNode registered, so that the NameNode's edits keep arriving."""

from __future__ import annotations

import asyncio
import logging

from hdfsd.base.errors import LinkError, RemoteFault
from hdfsd.base.ids import NamespaceInfo
from hdfsd.base.logs.log_backoff import Absence
from hdfsd.base.ports.clock import Clock
from hdfsd.namenode.backupnode.follower import Follower
from hdfsd.namenode.backupnode.registration import Registration, Rejected
from hdfsd.namenode.backupnode.stream_watch import StreamWatch
from hdfsd.namenode.secondary.primary import PrimaryNameNode

log = logging.getLogger(__name__)

CHECK_MS = 5_000
"""How often to compare what the NameNode has written with what has arrived."""
RETRY_MS = 1_000


class Subscription:
    def __init__(
        self,
        *,
        registration: Registration,
        primary: PrimaryNameNode,
        follower: Follower,
        namespace: NamespaceInfo,
        clock: Clock,
    ) -> None:
        self._registration = registration
        self._primary = primary
        self._follower = follower
        self._namespace = namespace
        self._clock = clock
        self.namenode_txid = self._follower.written_txid
        """The newest transaction of the NameNode at the last check."""

    async def run(self) -> None:
        """Registers, and registers again whenever the stream has ended. Raises Rejected."""
        absence = Absence()
        while True:
            try:
                await self._registration.register(self._namespace)
                # A BackupNode gets the edits of the next segment, not those of the open one.
                await self._primary.roll_edits()
                if absence.over():
                    log.info("the NameNode answers again")
                await self._until_lost()
            except (LinkError, RemoteFault) as error:
                if absence.failed(error, self._clock.now_ms()):
                    log.warning("the NameNode sends no edits: %s; trying again", error)
                await asyncio.sleep(RETRY_MS / 1000)

    async def _until_lost(self) -> None:
        watch = StreamWatch()
        was_ahead = False
        while True:
            arrived_txid = self._follower.written_txid
            self.namenode_txid = await self._primary.last_txid()
            is_ahead = self.namenode_txid < arrived_txid
            if is_ahead and was_ahead:
                raise Rejected(
                    f"the NameNode ends at transaction {self.namenode_txid}, and this BackupNode"
                    f" has {arrived_txid}: the NameNode has lost edits, or was restored from an"
                    " older copy. Keep the directories of this BackupNode if you need those edits,"
                    " and start it with empty ones"
                )
            was_ahead = is_ahead
            if watch.is_lost(self.namenode_txid, arrived_txid):
                log.warning(
                    "the NameNode has written transaction %d, and nothing arrives here after %d:"
                    " registering again",
                    self.namenode_txid,
                    arrived_txid,
                )
                return
            await asyncio.sleep(CHECK_MS / 1000)
