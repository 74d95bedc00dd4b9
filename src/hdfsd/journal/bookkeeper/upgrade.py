"""Driver. Upgrades and rolls back the edits in BookKeeper together with the NameNode's files.

This implements ports.journal_upgrade.JournalUpgrade. Ledgers stay as they are. The znode `previous`
keeps the old `version` and the last transaction before the upgrade, up to which nothing is deleted.
"""

from __future__ import annotations

from hdfsd.base.errors import HdfsdError, IOFault
from hdfsd.base.ids import NamespaceInfo, TxId
from hdfsd.base.storage.upgrade_states import check_can_roll_back
from hdfsd.journal.bookkeeper.journal import BookKeeperJournal
from hdfsd.journal.bookkeeper.ledger_store import PREVIOUS, VERSION, LedgerStore
from hdfsd.journal.bookkeeper.segments import BeforeUpgrade, decode_version, encode_version
from hdfsd.journal.editlog.files import TXID_MAX


class BookKeeperUpgrade:
    def __init__(self, journal: BookKeeperJournal) -> None:
        self._journal = journal

    @property
    def _store(self) -> LedgerStore:
        return self._journal.client.store

    async def ctime_ms(self) -> int:
        return (await self._current()).storage.ctime_ms

    async def _current(self) -> NamespaceInfo:
        return self._namespace(await self._version())

    async def _version(self) -> bytes:
        found = await self._store.content(VERSION)
        if found is None:
            raise IOFault(f"{self._store.path} is not formatted")
        return found

    def _namespace(self, version: bytes) -> NamespaceInfo:
        return decode_version(version, f"{self._store.path}/{VERSION}")

    async def pre_upgrade(self) -> None:
        if await self._store.before_upgrade() is not None:
            raise IOFault(
                f"{self._store.path} was upgraded before: finalize that upgrade or roll it back"
                " first"
            )
        await self._store.claim()
        ends = [segment.last_txid or 0 for segment in await self._store.segments(TXID_MAX)]
        before = BeforeUpgrade(TxId(max(ends, default=0)), await self._version())
        await self._store.set_content(**{PREVIOUS: before.encode()})

    async def upgrade(self, info: NamespaceInfo) -> None:
        await self._store.set_content(**{VERSION: encode_version(info)})

    async def finalize(self) -> None:
        """Finalizes the upgrade without claiming the journal: the active NameNode calls this, and
        must stay the writer."""
        await self._store.remove(PREVIOUS)

    async def can_roll_back(self, target_layout_version: int) -> bool:
        before = await self._store.before_upgrade()
        if before is None:
            return False
        check_can_roll_back(
            self._namespace(before.version).storage,
            (await self._current()).storage,
            root=self._store.path,
            target_layout_version=target_layout_version,
        )
        return True

    async def roll_back(self) -> None:
        before = await self._store.before_upgrade()
        if before is None:
            return
        await self._store.claim()
        await self._journal.discard_segments(TxId(before.last_txid + 1))
        await self._store.set_content(**{VERSION: before.version, PREVIOUS: None})

    async def undo_pre_upgrade(self) -> str:
        try:
            await self._store.remove(PREVIOUS)
        except HdfsdError as error:
            return (
                f"{self._store.path}/{PREVIOUS} could not be deleted, which does no harm: {error}"
            )
        return ""

    async def close(self) -> None:
        await self._journal.close()
