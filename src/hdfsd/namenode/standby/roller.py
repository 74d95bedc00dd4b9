"""Driver. Makes the active NameNode roll its edit log regularly, so that segments are finalized."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Sequence

from hdfsd.base.config.settings.namenode import TailSettings
from hdfsd.base.errors import LinkError, RemoteFault
from hdfsd.base.ids import TxId
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.wire.messages import namenode

log = logging.getLogger(__name__)


class Roller:
    """Sends the request to the other NameNodes in turn; only the active one accepts it."""

    def __init__(
        self,
        *,
        peers: Sequence[RpcClient],
        applied_txid: Callable[[], TxId],
        settings: TailSettings,
    ) -> None:
        self._peers = peers
        self._applied_txid = applied_txid
        self._settings = settings

    async def run(self) -> None:
        """Rolls every period if anything was written since the last roll, until cancelled."""
        if self._settings.log_roll_period_ms < 0:
            return
        rolled_txid = TxId(0)
        while True:
            await asyncio.sleep(self._settings.log_roll_period_ms / 1000)
            if self._applied_txid() > rolled_txid and await self._roll():
                rolled_txid = self._applied_txid()

    async def _roll(self) -> bool:
        request = namenode.RollEditLogRequestProto()
        for peer in self._peers:
            try:
                await peer.call("rollEditLog", request, deadline_ms=self._settings.roll_timeout_ms)
            except (RemoteFault, LinkError) as error:
                log.info("%s did not roll its edit log: %s", peer.address, error)
            else:
                return True
        log.warning("no NameNode rolled its edit log: check whether one is active")
        return False
