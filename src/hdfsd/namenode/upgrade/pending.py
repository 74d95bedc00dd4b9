"""Driver. An upgrade of a running NameNode that is not finalized (FSImage.finalizeUpgrade)."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable

from hdfsd.base.ports.disk import Disk
from hdfsd.base.ports.journal_upgrade import JournalUpgrade
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.namenode.storage.name_directories import NameStorage
from hdfsd.namenode.upgrade.directories import name_directories

log = logging.getLogger(__name__)


class PendingUpgrade:
    def __init__(
        self,
        state: NameNodeState,
        storage: NameStorage,
        disk: Disk,
        open_shared: Callable[[], JournalUpgrade | None],
    ) -> None:
        """`open_shared` returns None without HA."""
        self._state = state
        self._storage = storage
        self._disk = disk
        self._open_shared = open_shared
        self._finalizing = asyncio.Lock()
        state.upgrade_finalized = not name_directories(disk, storage).upgraded()

    async def finalize(self) -> None:
        """Deletes the old state in our directories and, if this NameNode is active, in the shared
        edits. DataNodes follow after their next block report. Raises IOFault."""
        async with self._finalizing:
            storage = self._state.info.storage
            log.info(
                "Finalizing upgrade for local dirs. cur LV = %d; cur CTime = %d",
                storage.layout_version,
                storage.ctime_ms,
            )
            await name_directories(self._disk, self._storage).finalize()
            shared = None
            if self._state.is_active:
                shared = self._open_shared()
            if shared is not None:
                try:
                    await shared.finalize()
                finally:
                    await shared.close()
            self._state.upgrade_finalized = True
