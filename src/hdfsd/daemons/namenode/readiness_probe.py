"""Driver. Collects the facts that decide whether a started NameNode is ready."""

from __future__ import annotations

import asyncio

from hdfsd.base.config.nameservices import NameNodeAddresses
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.config.web_addresses import url_of
from hdfsd.base.errors import HdfsdError
from hdfsd.base.ports.process import ProcessPorts
from hdfsd.daemons.readiness import (
    REPORTS_PATIENCE_MS,
    Readiness,
    SafeModeWait,
    namenode_readiness,
)
from hdfsd.daemons.web.metrics.jmx_client import read_bean
from hdfsd.namenode.blocks.safemode import SafeModeStatus
from hdfsd.namenode.server import NameNodeServer

STATE_BEAN = "Hadoop:service=NameNode,name=FSNamesystemState"
ANSWER_MS = 5000


class NameNodeProbe:
    def __init__(
        self, daemon: NameNodeServer, settings: NameNodeSettings, ports: ProcessPorts
    ) -> None:
        self._daemon = daemon
        self._peers = settings.peers
        self._ports = ports
        self._blocks = -1
        self._changed_ms = 0
        self._was_ready = False

    async def __call__(self) -> Readiness:
        state = self._daemon.state
        assert state is not None, "not started"
        obstacle, wait = self._daemon.lifecycle.not_ready, None
        safe_mode, now_ms = state.blocks.safe_mode, self._ports.clock.now_ms()
        if safe_mode.is_startup and not obstacle:
            if safe_mode.safe_blocks != self._blocks:
                self._blocks, self._changed_ms = safe_mode.safe_blocks, now_ms
            quiet_ms = now_ms - self._changed_ms
            peers_matter = quiet_ms >= REPORTS_PATIENCE_MS and not self._was_ready
            wait = SafeModeWait(
                safe_mode.message(now_ms),
                quiet_ms,
                is_ending=safe_mode.status is SafeModeStatus.EXTENSION,
                peer_has_blocks=peers_matter
                and any(await asyncio.gather(*map(self._has_left_safe_mode, self._peers))),
            )
        found = namenode_readiness(state.ha_state.value, obstacle, wait)
        self._was_ready |= found.is_ready
        return found

    async def _has_left_safe_mode(self, peer: NameNodeAddresses) -> bool:
        http, url = self._ports.http_client, url_of(peer.http)
        try:
            bean = await read_bean(http, url, STATE_BEAN, timeout_ms=ANSWER_MS)
        except HdfsdError:
            return False
        return bean.get("FSState") == "Operational"
