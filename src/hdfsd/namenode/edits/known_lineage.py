"""Driver. Remembers the timelines from which a namespace has its edits. Enforces P24.

This reveals a journal that was put back and written again while this NameNode was away, even if no
command has announced that.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress

from hdfsd.base.ids import TxId
from hdfsd.namenode.storage.name_directories import NameStorage
from hdfsd.namespace.histories import OtherHistory
from hdfsd.ports.disk import Disk
from hdfsd.ports.journal import EditsChunk
from hdfsd.storage.lineage import UNKNOWN, Lineage, foreign_timeline, newest_lineage
from hdfsd.storage.lineage_file import read_lineage, write_lineage
from hdfsd.storage.upgrade_states import CURRENT


class KnownLineage:
    """The lineage of one NameNode's namespace, in memory and in its name directories."""

    def __init__(self, disk: Disk, storage: NameStorage) -> None:
        self._disk = disk
        self._storage = storage
        self._own = self._saved = UNKNOWN
        self._saving = asyncio.Lock()

    async def load(self, image_txid: TxId) -> None:
        """Reads the lineage, and forgets the transactions after the image. They will come from the
        journal again, which may have other ones by now."""
        self._saved = newest_lineage(read_lineage(self._disk, one) for one in self._directories())
        self._own = self._saved.up_to(image_txid)
        await self.save()

    def check(self, chunk: EditsChunk, journal: Lineage) -> None:
        """Raises OtherHistory unless a chunk that was read with this lineage may be applied."""
        own = self._own.up_to(chunk.first_txid - 1)
        if foreign := foreign_timeline(own, journal, is_continued=chunk.count > 0):
            raise OtherHistory(
                f"the namespace has transaction {own.decided.txid} from another writer than the"
                f" journal, in which epoch {foreign.epoch} began at transaction"
                f" {foreign.first_txid}. One of them has missed a way back in time, such as the"
                " return to a copy of the JournalNodes' directories"
            )
        if chunk.count:
            self.advance(journal, chunk.last_txid)

    def advance(self, journal: Lineage, txid: TxId) -> None:
        """Records that the namespace has the journal's durable transactions up to `txid`."""
        if journal:
            self._own = journal.with_decided(txid)

    async def save(self) -> None:
        """Stores the lineage in every directory that takes it."""
        async with self._saving:
            if (own := self._own) != self._saved:
                for current in self._directories():
                    with suppress(OSError):
                        await write_lineage(self._disk, current, own)
                        self._saved = own

    def _directories(self) -> list[str]:
        return [f"{directory}/{CURRENT}" for directory in self._storage.all_dirs]
