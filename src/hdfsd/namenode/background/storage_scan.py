"""Driver. Slowly verifies the files of the name directories, and has them repaired (R7)."""

from __future__ import annotations

import asyncio
import logging

from hdfsd.base.config.settings.metadata_scan import MetadataScanSettings
from hdfsd.base.errors import CorruptData, StorageError
from hdfsd.base.storage.name_version import VERSION, in_current_layout, parse_version
from hdfsd.base.storage.upgrade_states import CURRENT
from hdfsd.base.storage.version_file import VERSION_BYTES_MAX
from hdfsd.journal.editlog import files
from hdfsd.namenode.background.storage_repair import StorageRepair
from hdfsd.namenode.storage.damage import is_damage
from hdfsd.namenode.storage.file_checks import verify
from hdfsd.namenode.storage.name_directories import UNFINISHED
from hdfsd.namenode.storage.stored_segments import names_in

log = logging.getLogger(__name__)

FIRST_SCAN_MS = 600_000
"""The longest wait for the first scan, so that frequent restarts do not prevent all scans."""
FIRST_RETRY_S, RETRY_S_MAX = 1.0, 3600.0


class StorageScan:
    def __init__(self, settings: MetadataScanSettings, repair: StorageRepair) -> None:
        self._settings = settings
        self._repair = repair
        self._disk = repair.disk
        self._storage = repair.storage
        self._found = asyncio.Event()

    async def keep_scanning(self) -> None:
        pause_ms = min(self._settings.period_ms, FIRST_SCAN_MS)
        while pause_ms:
            await asyncio.sleep(pause_ms / 1000)
            for directory in self._storage.all_dirs:
                try:
                    await self._scan(f"{directory}/{CURRENT}")
                except OSError as error:
                    log.warning("the files of %s can't be verified: %s", directory, error)
            self._storage.damage.scans += 1
            pause_ms = self._settings.period_ms

    async def keep_repairing(self) -> None:
        """Repairs what the start or a scan has found. The pause doubles while damage remains."""
        while True:
            pause_s = FIRST_RETRY_S
            while self._storage.damage.remaining:
                await asyncio.sleep(pause_s)
                await self._repair.repair_all()
                pause_s = min(2 * pause_s, RETRY_S_MAX)
            self._found.clear()
            await self._found.wait()

    async def _scan(self, current: str) -> None:
        damage = self._storage.damage
        for name in filter(_is_scanned, await names_in(self._disk, current)):
            path = f"{current}/{name}"
            # A file may be replaced while it is read, so only a second failure counts.
            if path not in damage.remaining and await self._damage_of(path):
                if error := await self._damage_of(path):
                    log.error("a stored file is damaged: %s", error)
                    damage.add(path, error)
                    self._found.set()

    async def _damage_of(self, path: str) -> Exception | None:
        try:
            await self._disk.in_thread(path, lambda: self._disk.size(path))
            if path.endswith(VERSION):
                await self._verify_version(path)
            else:
                await verify(self._disk, path, self._settings.bytes_per_s)
        except FileNotFoundError:
            return None  # The file has been purged.
        except (CorruptData, StorageError) as error:
            return error
        except OSError as error:
            if is_damage(error):
                return error
            log.warning("a stored file can't be verified: %s", error)
        return None

    async def _verify_version(self, path: str) -> None:
        raw = await self._disk.read_uncached(path, offset=0, limit=VERSION_BYTES_MAX)
        info = parse_version(raw, path.rpartition("/")[0])
        if in_current_layout(info) != in_current_layout(self._repair.state.info):
            raise CorruptData(path, None, "it no longer names this namespace")


def _is_scanned(name: str) -> bool:
    if (image := files.parse_image(name)) is not None:
        return image.kind != UNFINISHED
    segment = files.parse_segment(name)
    return name == VERSION or (segment is not None and not segment.in_progress)
