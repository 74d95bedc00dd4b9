"""Driver. Replaces the damaged small files of name directories with other copies (R7)."""

from __future__ import annotations

import logging
import re
from collections.abc import Awaitable, Callable
from contextlib import suppress

from hdfsd.base.errors import CorruptData
from hdfsd.base.ids import NamespaceInfo
from hdfsd.base.ports.disk import Disk
from hdfsd.base.storage.name_version import VERSION, parse_version, render_version
from hdfsd.base.storage.small_files import read_healed, seal_of, unflipped_unless_edited
from hdfsd.base.storage.upgrade_states import CURRENT, RESTORED, SEEN_TXID
from hdfsd.namenode.history.ways_back import WayBack
from hdfsd.namenode.storage.damage import is_damage
from hdfsd.namenode.storage.name_directories import NameStorage

log = logging.getLogger(__name__)

FILE_BYTES_MAX = 1 << 16
FOREIGN = re.compile(rb"storageType\s*=\s*(DATA|JOURNAL)_NODE")


class SmallFileRepair:
    """The repairs at the start of a NameNode. A file without another copy stays as it is, and its
    reader reports it."""

    def __init__(self, disk: Disk, storage: NameStorage) -> None:
        self._disk = disk
        self._storage = storage

    async def run(
        self, ask_peers: Callable[[], Awaitable[NamespaceInfo | None]], *, has_journal: bool
    ) -> None:
        """Repairs what it can. `ask_peers` returns the namespace of another NameNode."""
        good, damaged = await self._sort(VERSION, parse_version)
        if damaged and not good and (info := await ask_peers()) is not None:
            good = [render_version(info, "repaired")]
        await self._replace(VERSION, damaged, good)
        good, damaged = await self._sort(SEEN_TXID, lambda raw, _: int(raw))
        # With a shared journal, seen_txid only detects that the journal was rewound
        # (P19), so a NameNode can start with 0.
        good += [b"0\n"] if has_journal else []
        await self._replace(SEEN_TXID, damaged, sorted(good, key=int, reverse=True))
        good, damaged = await self._sort(RESTORED, lambda raw, _: WayBack.decode(raw))
        await self._replace(RESTORED, damaged, good)

    async def _sort(
        self, name: str, check: Callable[[bytes, str], object]
    ) -> tuple[list[bytes], dict[str, Exception]]:
        """Returns the good contents of a file, and the error of each directory with a bad one."""
        good: list[bytes] = []
        damaged: dict[str, Exception] = {}
        for directory in self._storage.all_dirs:
            path = f"{directory}/{CURRENT}/{name}"
            try:
                if name == SEEN_TXID:
                    raw = await read_healed(self._disk, path, FILE_BYTES_MAX)
                else:
                    raw = await self._read_sealed(path)
                if FOREIGN.search(raw):
                    continue  # The directory is another daemon's, which its reader reports.
                check(raw, f"{directory}/{CURRENT}")
                good.append(raw)
                if name != SEEN_TXID:
                    self._disk.keep_spare(path, seal_of(raw))
            except (CorruptData, OSError, TypeError, ValueError) as error:
                if not isinstance(error, OSError) or is_damage(error):
                    damaged[directory] = error
        return good, damaged

    async def _read_sealed(self, path: str) -> bytes:
        """Reads a file, and undoes a bit that has flipped since the last start."""
        raw = self._disk.read(path, limit=FILE_BYTES_MAX)
        content = unflipped_unless_edited(self._disk, path, raw)
        if content != raw:
            directory, _, name = path.rsplit("/", 2)
            await self._replace(name, {directory: ValueError("a bit has flipped")}, [content])
        return content

    async def _replace(self, name: str, damaged: dict[str, Exception], good: list[bytes]) -> None:
        for directory, cause in damaged.items() if good else ():
            path = f"{directory}/{CURRENT}/{name}"
            log.warning("replacing the damaged file %s: %s", path, cause)
            self._storage.damage.add(path, cause)
            with suppress(OSError):  # The damaged file is kept only for an investigation.
                self._disk.link(path, f"{path}.corrupt")
            try:
                await self._disk.write_atomic(path, good[0])
            except OSError as error:
                self._storage.set_aside(directory, str(error))
                self._storage.require_one()
            self._storage.damage.resolve(path)
