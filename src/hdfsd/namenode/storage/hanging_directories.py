"""Driver. Notices name directories that hang, and continues without them if it can (R8)."""

from __future__ import annotations

import asyncio
import logging

from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.namenode.storage.name_directories import NameStorage

log = logging.getLogger(__name__)

CHECKS_PER_TIMEOUT = 10


async def watch_for_hangs(storage: NameStorage, settings: NameNodeSettings) -> None:
    """Keeps `storage.hanging_dirs` up to date until it is cancelled."""
    limit_ms = settings.disk_hang_ms
    check_ms = limit_ms // CHECKS_PER_TIMEOUT + 1
    waited_ms: dict[str, int] = {}
    while limit_ms:
        await asyncio.sleep(check_ms / 1000)
        # A wait grows by at most `check_ms` per check, so a pause of this process is no hang.
        waited_ms = {
            d: min(storage.watches[d].waiting_ms(), waited_ms.get(d, 0) + check_ms)
            for d in storage.all_dirs
        }
        hanging = [d for d, ms in waited_ms.items() if ms >= limit_ms]
        for directory in hanging:
            if directory not in storage.hanging_dirs:
                log.error("name directory %s has not answered for %d ms", directory, limit_ms)
        for directory in storage.hanging_dirs:
            if directory not in hanging and directory in waited_ms:
                log.info("name directory %s answers again", directory)
        slow = [d for d, ms in waited_ms.items() if ms >= limit_ms // 2]
        if hanging and storage.can_spare(slow):
            while hanging:
                directory = hanging.pop()
                storage.set_aside(directory, f"it has not answered for {limit_ms} ms")
                storage.watches[directory].give_up()
        storage.hanging_dirs = hanging
