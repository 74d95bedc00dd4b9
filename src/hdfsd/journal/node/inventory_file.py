"""Driver. Keeps the inventory of a journal on its disk, and restores small files from it (R4)."""

from __future__ import annotations

import logging
from contextlib import closing

from hdfsd.base.errors import CorruptData
from hdfsd.base.ports.disk import Disk
from hdfsd.journal.editlog import files
from hdfsd.journal.node import inventory, layout
from hdfsd.journal.node.inventory import Inventory
from hdfsd.journal.node.stored_segments import UNREADABLE

log = logging.getLogger(__name__)


class InventoryFile:
    """The inventory of the directory `current`."""

    def __init__(self, disk: Disk, current: str) -> None:
        self.content = Inventory()
        """The claims that are true now. A caller may add claims here, and `save` writes them."""
        self.was_outdated = False
        """Whether Hadoop's JournalNode had served a later writer when the file was loaded."""
        self._saved = self.content
        self._disk = disk
        self._current = current
        self._path = f"{current}/{layout.INVENTORY}"

    async def load(self) -> None:
        """Reads the inventory, which is empty if it is missing, damaged or outdated."""
        found = Inventory()
        try:
            if self._disk.exists(self._path):
                found = inventory.parse(self._read(layout.INVENTORY), self._path)
        except (CorruptData, OSError) as error:
            if isinstance(error, OSError) and error.errno not in UNREADABLE:
                raise
            log.warning("a damaged file is written again: %s", error)
            await self._disk.remove(self._path)
        if found.is_outdated(self._read(layout.LAST_PROMISED_EPOCH)):
            found, self.was_outdated = Inventory(), found != Inventory()
        self.content = self._saved = found

    async def restore_small_files(self) -> None:
        """Writes the listed files again that are missing or shortened. Raises CorruptData if the
        membership is missing, which is too large to be listed."""
        listed = self.content
        if listed.has_members and not self._disk.exists(f"{self._current}/{layout.MEMBERS}"):
            raise CorruptData(f"{self._current}/{layout.MEMBERS}", None, "the file is missing")
        wanted = {name: layout.render_long(value) for name, value in listed.numbers().items()}
        if (accepted := listed.accepted) is not None:
            # The recovery is obsolete if another program has finalized the segment meanwhile.
            if self._disk.exists(f"{self._current}/{files.inprogress_name(accepted.first_txid)}"):
                wanted[f"{layout.PAXOS}/{accepted.first_txid}"] = layout.render_accepted(accepted)
        for name, whole in wanted.items():
            if inventory.is_shortened(self._read(name), whole):
                path = f"{self._current}/{name}"
                log.warning("%s is missing or shortened, and is restored from %s", path, self._path)
                self._disk.make_dirs(path.rpartition("/")[0])
                await self._disk.write_atomic(path, whole)

    async def renew(self, content: Inventory) -> None:
        """Writes the inventory of a loaded journal, even if it seems unchanged, because a sync may
        have failed (R6). A journal without an inventory can be read and purged on a full disk."""
        try:
            await self.write(content)
        except OSError as error:
            if self._disk.exists(self._path):
                raise
            log.warning("%s can't be created yet: %s", self._path, error)
            self.content = self._saved = content

    async def change(self, content: Inventory) -> None:
        """Makes `content` durable now, if it differs from the present content."""
        if content != self.content:
            await self.write(content)

    async def save(self) -> None:
        if self.content != self._saved:
            await self.write(self.content)

    async def write(self, content: Inventory) -> None:
        """Overwrites the file in place, which takes one sync and works on a full disk."""
        data = inventory.render(content)
        if self._disk.exists(self._path) and self._disk.size(self._path) == len(data):
            with closing(self._disk.open(self._path)) as file:
                file.write_at(0, data)
                await file.sync()
        else:
            await self._disk.write_atomic(self._path, data)
        self.content = self._saved = content

    def _read(self, name: str) -> bytes:
        path = f"{self._current}/{name}"
        exists = self._disk.exists(path)
        return self._disk.read(path, limit=layout.SMALL_FILE_BYTES_MAX) if exists else b""
