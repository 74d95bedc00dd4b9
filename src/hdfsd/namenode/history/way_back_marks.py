"""Driver. Keeps the marker files with which a command tells the next start that it has rewound the
name directories. The code calls a rewind a way back. Enforces P23 and P24."""

from __future__ import annotations

from contextlib import suppress

from hdfsd.base.errors import CorruptData, StorageError
from hdfsd.base.ports.disk import Disk
from hdfsd.base.storage.upgrade_states import CURRENT, RESTORED, SEEN_TXID, WENT_BACK
from hdfsd.namenode.history.ways_back import WayBack
from hdfsd.namenode.storage.name_directories import NameStorage

MARK_BYTES_MAX = 1 << 16


async def mark_way_back(disk: Disk, storage: NameStorage) -> None:
    """Makes this NameNode skip ids when it next becomes active. Call this before the change."""
    for directory in storage.all_dirs:
        await disk.write_atomic(f"{directory}/{WENT_BACK}", b"")


def is_way_back_marked(disk: Disk, storage: NameStorage) -> bool:
    return any(disk.exists(f"{directory}/{WENT_BACK}") for directory in storage.all_dirs)


class WayBackMarks:
    """The marker files that a NameNode has found at its start, or has added since."""

    def __init__(self, disk: Disk, storage: NameStorage) -> None:
        self._disk = disk
        self._storage = storage
        self.went_back = False
        self.restored: WayBack | None = None
        """The restore that has not been compared with the shared journal yet."""

    async def read(self) -> None:
        """Raises StorageError if the directories are from different restores, and CorruptData."""
        await self.note_accepted_loss()
        self.went_back = is_way_back_marked(self._disk, self._storage)
        restores = {path: self._restore_in(path) for path in self._paths(f"{CURRENT}/{RESTORED}")}
        self.restored = next(iter(restores.values()), None)
        if any(one != self.restored for one in restores.values()):
            found = ", ".join(
                f"{path} has transaction {one.txid}" for path, one in restores.items()
            )
            raise StorageError(f"the name directories are from different restores: {found}")

    async def note_accepted_loss(self) -> None:
        """Marks a rewind if the operator has removed `seen_txid` to accept a loss (P19)."""
        if not self._paths(f"{CURRENT}/{SEEN_TXID}"):
            await mark_way_back(self._disk, self._storage)
            self.went_back = True

    async def clear_went_back(self) -> None:
        self.went_back = False
        await self._remove(WENT_BACK)

    async def clear_restored(self) -> None:
        self.restored = None
        await self._remove(f"{CURRENT}/{RESTORED}")

    def _restore_in(self, path: str) -> WayBack:
        try:
            return WayBack.decode(self._disk.read(path, limit=MARK_BYTES_MAX))
        except (TypeError, ValueError) as error:
            raise CorruptData(path, None, f"not the record of a restore: {error}") from None

    def _paths(self, name: str) -> list[str]:
        return list(filter(self._disk.exists, (f"{d}/{name}" for d in self._storage.all_dirs)))

    async def _remove(self, name: str) -> None:
        for directory in self._storage.all_dirs:
            with suppress(OSError):  # A mark that stays only makes the next start repeat the work.
                await self._disk.remove(f"{directory}/{name}")
