"""Driver. Saves an image after a crash, so that the next start can use the fast paths again.

The image must contain the edits that have caused the crash, or the next start would replay them.
Some of them may be in a segment that only the next active NameNode recovers. So a standby waits
until another NameNode is active, and then reads the journal to its end.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Sequence
from contextlib import suppress

from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.config.settings.namespace import PLAIN_RULES_KEY
from hdfsd.base.errors import HdfsdError, InvariantBroken, LinkError, QuorumLost, RemoteFault
from hdfsd.base.ports.process import ProcessPorts
from hdfsd.namenode.background.monitors import Monitors
from hdfsd.namenode.ha.held_retries import state_of_peer
from hdfsd.namenode.ha.lifecycle import Lifecycle
from hdfsd.namenode.ha.takeover_wait import PeerState
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.namenode.storage.crash_mark import remove_mark
from hdfsd.namenode.storage.name_directories import NameStorage
from hdfsd.protocol.rpc.calling.client import RpcClient

log = logging.getLogger(__name__)

POLL_S = 1


class CrashRecovery:
    def __init__(
        self,
        *,
        settings: NameNodeSettings,
        ports: ProcessPorts,
        state: NameNodeState,
        storage: NameStorage,
        lifecycle: Lifecycle,
        monitors: Monitors,
        ha_peers: Sequence[RpcClient],
    ) -> None:
        self._settings = settings
        self._ports = ports
        self._state = state
        self._storage = storage
        self._lifecycle = lifecycle
        self._monitors = monitors
        self._ha_peers = ha_peers
        self.awaits_image = bool(settings.last_crash)

    async def run(self) -> None:
        """Removes the mark of the crash as soon as a checked image has all edits so far."""
        if not self.awaits_image:
            return
        while not await self._has_all_edits():  # noqa: ASYNC110 - a peer sends no event
            await asyncio.sleep(POLL_S)
        needed_txid, clock = self._state.applied_txid, self._ports.clock
        due_ms = clock.now_ms()
        while (checked_txid := self._storage.last_loaded or 0) < needed_txid:
            if clock.now_ms() >= due_ms and self._may_save():
                await self._save()
                # If the save or its check fails, the next attempt follows a checkpoint period
                # later.
                due_ms = clock.now_ms() + self._settings.checkpoint.period_ms
            else:
                await asyncio.sleep(POLL_S)
        await remove_mark(self._settings, self._ports.disk)
        self.awaits_image = False
        log.info(
            "the checked image %d contains the edits before the crash. This process keeps the"
            " plain rules; the next start uses the fast paths again%s",
            checked_txid,
            f" once {PLAIN_RULES_KEY} is unset" if self._settings.plain_rules else "",
        )

    async def _has_all_edits(self) -> bool:
        if self._state.is_active:
            return True
        if self._lifecycle.not_ready is None:
            if PeerState.ACTIVE in await asyncio.gather(*map(state_of_peer, self._ha_peers)):
                with suppress(QuorumLost, LinkError, RemoteFault):  # The tailer logs these.
                    await self._lifecycle.catch_up()
                    return self._state.unfit is None
        return False

    def _may_save(self) -> bool:
        return not self._state.in_transition and self._monitors.unhealthy is None

    async def _save(self) -> None:
        try:
            # This image is not uploaded, so other NameNodes may still need the journal's edits.
            await self._lifecycle.images.save(purges_journal=False)
        except InvariantBroken:
            raise
        except (HdfsdError, OSError) as error:
            log.error("can't save the image that ends the use of the plain rules: %s", error)
